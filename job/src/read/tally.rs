//! Counts, hashes and verifies the bytes of a file as they pass, after unpacking and before any change of encoding.

use crate::run::shared::Shared;
use encoding_rs::{Decoder, Encoding, UTF_8};
use pasc_traces::FAILURE_LINE;
use pasc_traces::checksums::Follower;
use pasc_traces::text::decode_into;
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
    /// As a setting or the file itself names it.
    pub(crate) encoding: Option<&'static Encoding>,
    /// Set while a file in another encoding is also valid UTF-8.
    utf8: Option<Decoder>,
    is_beyond_ascii: bool,
}

pub(crate) type SharedTally = Shared<Tally>;

impl Tally {
    pub(crate) fn shared(takes_digest: bool, encoding: Option<&'static Encoding>) -> SharedTally {
        let mut tally = Tally {
            hasher: takes_digest.then(Sha256::new),
            ..Tally::default()
        };
        tally.expect(encoding);
        Shared::new(tally)
    }

    /// The first encoding counts.
    pub(crate) fn expect(&mut self, encoding: Option<&'static Encoding>) {
        self.encoding = self.encoding.or(encoding);
        let other = self.encoding.filter(|it| *it != UTF_8);
        self.utf8 = other.map(|_| UTF_8.new_decoder());
    }

    /// Other encodings hardly ever give valid UTF-8 by chance.
    pub(crate) fn is_unexpected_utf8(&self) -> bool {
        self.utf8.is_some() && self.is_beyond_ascii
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
            // The line counts only at the end, wherever a read happens to stop.
            let mut next = Vec::new();
            if self.source.by_ref().take(1).read_to_end(&mut next)? == 0 {
                return Err(io::Error::other(
                    "it is incomplete, because the run of pasc that wrote it has failed",
                ));
            }
            let rest = std::mem::replace(&mut self.source, Box::new(io::empty()));
            self.source = Box::new(io::Cursor::new(next).chain(rest));
        }
        tally.bytes += count as u64;
        if let Some(last) = buffer[..count].last() {
            // In UTF-16, a line can end with a zero.
            tally.ends_inside_line = !b"\n\r\0".contains(last);
        }
        if let Some(hasher) = &mut tally.hasher {
            hasher.update(&buffer[..count]);
        }
        if let Some(decoder) = &mut tally.utf8 {
            let mut text = Vec::new();
            decode_into(decoder, &buffer[..count], false, &mut text);
            tally.is_beyond_ascii |= !text.is_ascii();
            tally.utf8.take_if(|_| str::from_utf8(&text).is_err());
        }
        tally.checks.push(&buffer[..count]);
        if count == 0 && !buffer.is_empty() {
            tally.checks.finish();
        }
        Ok(count)
    }
}
