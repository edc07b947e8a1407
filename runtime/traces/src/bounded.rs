//! Reading a whole file that has a size limit.
//!
//! A file that is too large is refused by its size, and a pipe or device as soon as it passes the limit. Running out of
//! memory is an error, not an abort.

use crate::text;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

/// The least that a buffer grows by.
const STEP_BYTES: usize = 1 << 16;

/// A file or stream that will be read whole. Its first bytes can decide which limit applies.
pub struct Bounded {
    input: Box<dyn Read>,
    /// The size of a regular file; 0 if it is not known.
    size: u64,
    bytes: Vec<u8>,
}

impl Bounded {
    /// Opens a file.
    pub fn open(path: &Path) -> io::Result<Bounded> {
        let file = File::open(path)?;
        crate::inputs::note(path);
        let size = file.metadata().map_or(0, |found| found.len());
        Ok(Bounded {
            size,
            ..Bounded::stream(file)
        })
    }

    /// Reads from a stream of unknown size.
    pub fn stream(input: impl Read + 'static) -> Bounded {
        Bounded {
            input: Box::new(input),
            size: 0,
            bytes: Vec::new(),
        }
    }

    /// Whether the input starts with these bytes.
    pub fn starts_with(&mut self, magic: &[u8]) -> io::Result<bool> {
        self.fill(magic.len())?;
        Ok(self.bytes.starts_with(magic))
    }

    /// All bytes, or an error of the kind [`ErrorKind::FileTooLarge`]. `what` names the kind of file in that error, as in
    /// "a source file".
    pub fn read(mut self, limit_bytes: usize, what: &str) -> io::Result<Vec<u8>> {
        let size = usize::try_from(self.size).unwrap_or(usize::MAX);
        if size > limit_bytes {
            return Err(too_large(what, limit_bytes));
        }
        let mut wanted = size.saturating_add(STEP_BYTES);
        while self.bytes.len() <= limit_bytes {
            if !self.fill(wanted.min(limit_bytes.saturating_add(1)))? {
                return Ok(self.bytes);
            }
            wanted = wanted.saturating_mul(2);
        }
        Err(too_large(what, limit_bytes))
    }

    /// Reads until there are `count` bytes. Returns false if the input ends before.
    fn fill(&mut self, count: usize) -> io::Result<bool> {
        let missing = count.saturating_sub(self.bytes.len());
        reserve(&mut self.bytes, missing)?;
        let mut next = self.input.by_ref().take(missing as u64);
        Ok(next.read_to_end(&mut self.bytes)? == missing)
    }
}

/// Reads a text file of at most `limit_bytes`, in any form that [`text::decode`] accepts.
pub fn read_text(path: &Path, limit_bytes: usize, what: &str) -> io::Result<String> {
    let bytes = Bounded::open(path)?.read(limit_bytes, what)?;
    let decoded = text::decode(&bytes).map_err(|why| io::Error::new(ErrorKind::InvalidData, why));
    Ok(decoded?.0)
}

/// The error for input that passes a limit.
pub fn too_large(what: &str, limit_bytes: usize) -> io::Error {
    let rounded = match limit_bytes.trailing_zeros() {
        30.. => format!(" ({} GiB)", limit_bytes >> 30),
        20.. => format!(" ({} MiB)", limit_bytes >> 20),
        _ => String::new(),
    };
    let text = format!("too large; {what} has at most {limit_bytes} bytes{rounded}");
    io::Error::new(ErrorKind::FileTooLarge, text)
}

/// Makes room for exactly `more` bytes.
pub fn reserve(bytes: &mut Vec<u8>, more: usize) -> io::Result<()> {
    bytes.try_reserve_exact(more).map_err(|_| {
        let needed = bytes.len().saturating_add(more).div_ceil(1 << 20);
        let text = format!("out of memory; this process cannot allocate {needed} MiB");
        io::Error::new(ErrorKind::OutOfMemory, text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_read_up_to_the_limit_and_no_further() {
        const LIMIT: usize = 1 << 20;
        let read = |length: u64| {
            let mut input = Bounded::stream(io::repeat(7).take(length));
            assert_eq!(input.starts_with(&[7, 7]).ok(), Some(length >= 2));
            let bytes = input.read(LIMIT, "a test").map_err(|why| why.to_string());
            bytes.map(|bytes| bytes.len())
        };
        for length in [0, 1, STEP_BYTES, LIMIT] {
            assert_eq!(read(length as u64), Ok(length));
        }
        let refusal = "too large; a test has at most 1048576 bytes (1 MiB)";
        for length in [LIMIT as u64 + 1, u64::MAX] {
            assert_eq!(read(length), Err(refusal.to_owned()));
        }
    }
}
