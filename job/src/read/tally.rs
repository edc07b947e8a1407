//! Counts, hashes and verifies the bytes of a file as they pass, after unpacking and before any change of encoding.

use crate::shared::Shared;
use pasc_traces::FAILURE_LINE;
use pasc_traces::checksums::Follower;
use sha2::{Digest, Sha256};
use std::io::{self, Read};

#[derive(Default)]
pub(crate) struct Tally {
    pub(crate) bytes: u64,
    pub(crate) ends_inside_line: bool,
    hasher: Option<Sha256>,
    pub(crate) checks: Follower,
    /// The last bytes, as many as [`FAILURE_LINE`] has.
    tail: Vec<u8>,
}

pub(crate) type SharedTally = Shared<Tally>;

impl Tally {
    pub(crate) fn shared(takes_digest: bool) -> SharedTally {
        Shared::new(Tally {
            hasher: takes_digest.then(Sha256::new),
            ..Tally::default()
        })
    }

    pub(crate) fn digest(&self) -> Option<[u8; 32]> {
        Some(self.hasher.clone()?.finalize().into())
    }
}

/// A source that keeps a tally up to date.
pub(crate) struct Tallied {
    pub(crate) source: Box<dyn Read + Send>,
    pub(crate) tally: SharedTally,
}

impl Read for Tallied {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        let tally = &mut *self.tally.lock();
        let length = FAILURE_LINE.len();
        tally
            .tail
            .extend(&buffer[count.saturating_sub(length)..count]);
        tally.tail.drain(..tally.tail.len().saturating_sub(length));
        if tally.tail == FAILURE_LINE.as_bytes() {
            return Err(io::Error::other(
                "it is incomplete, because the run of pasc that wrote it has failed",
            ));
        }
        tally.bytes += count as u64;
        if let Some(last) = buffer[..count].last() {
            // In UTF-16, a line can end with a zero.
            tally.ends_inside_line = !b"\n\r\0".contains(last);
        }
        if let Some(hasher) = &mut tally.hasher {
            hasher.update(&buffer[..count]);
        }
        tally.checks.push(&buffer[..count]);
        if count == 0 && !buffer.is_empty() {
            tally.checks.finish();
        }
        Ok(count)
    }
}
