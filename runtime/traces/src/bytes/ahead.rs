//! Looking ahead in a file: what follows can be examined before it is taken.

use crate::bounded::{reserve, too_large};
use std::io::{self, BufRead, ErrorKind};

/// How far a search for the next record goes.
const MAX_SEARCH_BYTES: usize = 64 << 20;
/// From this size on, there may be no memory for copies of a record.
const LARGE_BYTES: usize = 16 << 20;

/// Bytes of a file that were read and not taken yet.
#[derive(Default)]
pub(crate) struct Ahead {
    /// Those before `start` are taken.
    bytes: Vec<u8>,
    start: usize,
    /// Where in the file `start` is.
    offset: u64,
    /// How many bytes in a row were skipped one by one, as a search does.
    searched: usize,
}

impl Ahead {
    /// Where in the file the next byte is.
    pub(crate) fn offset(&self) -> u64 {
        self.offset
    }

    /// Whether the next byte has to be read first.
    pub(crate) fn is_empty(&self) -> bool {
        self.start == self.bytes.len()
    }

    /// Up to `count` bytes that begin `at` bytes from here; fewer only at the end of the file.
    pub(crate) fn look(
        &mut self,
        input: &mut impl BufRead,
        at: usize,
        count: usize,
    ) -> io::Result<&[u8]> {
        if self.searched > MAX_SEARCH_BYTES {
            return Err(too_large("a damaged part of a trace", MAX_SEARCH_BYTES));
        }
        let from = self.start + at;
        while self.bytes.len() < from + count {
            // Grows as bytes arrive: a wrong length costs no memory.
            let read = match input.fill_buf() {
                Ok([]) => break,
                Ok(bytes) => {
                    let held = self.bytes.len();
                    if self.bytes.capacity() - held < bytes.len() {
                        reserve(&mut self.bytes, bytes.len() + held.min(from + count - held))?;
                    }
                    self.bytes.extend_from_slice(bytes);
                    bytes.len()
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            input.consume(read);
            if count > LARGE_BYTES && self.bytes.len() >= from + count {
                // The reader and both lanes each copy the record, and would abort if that failed.
                reserve(
                    std::hint::black_box(&mut Vec::new()),
                    count.saturating_mul(3),
                )?;
            }
        }
        let end = self.bytes.len().min(from + count);
        Ok(self.bytes.get(from..end).unwrap_or_default())
    }

    /// Takes the next `count` bytes, which were looked at.
    pub(crate) fn skip(&mut self, count: usize) {
        self.start += count;
        self.offset += count as u64;
        self.searched = if count == 1 { self.searched + 1 } else { 0 };
        // Each byte that is moved here stands for one that is dropped.
        if self.is_empty() || self.start > (self.bytes.len() / 2).max(1 << 16) {
            self.bytes.drain(..self.start);
            self.start = 0;
        }
    }
}
