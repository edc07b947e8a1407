//! Counts, hashes and verifies the bytes of a file as they pass, after unpacking and before any change of encoding.

use crate::shared::Shared;
use pasc_traces::checksums::Follower;
use sha2::{Digest, Sha256};
use std::io::{self, Read};

#[derive(Default)]
pub(crate) struct Tally {
    pub(crate) bytes: u64,
    pub(crate) ends_inside_line: bool,
    hasher: Option<Sha256>,
    pub(crate) checks: Follower,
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
