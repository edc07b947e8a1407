//! The part of a text stream that is being parsed, decoded to UTF-8 with `\n` as the only line ending.
//!
//! The window never waits for more than the parser needs.

use crate::bounded::{reserve, too_large};
use crate::text::{Decoder, Encoding, NotText};
use memchr::{memchr, memchr_iter, memrchr};
use std::io::{self, BufRead, ErrorKind, Read};

/// The most bytes of one JSON value.
pub(crate) const MAX_JSON_BYTES: usize = 1 << 28;
/// How many bytes are taken from the input at once.
const PIECE_BYTES: usize = 1 << 16;
/// Room for a piece after decoding.
const ROOM_BYTES: usize = 2 * PIECE_BYTES;

/// Decoded bytes that were read and not yet skipped.
#[derive(Default)]
pub struct Window {
    /// `None` until the first bytes have told the encoding.
    decoder: Option<Decoder>,
    /// Those before `start` are skipped.
    bytes: Vec<u8>,
    start: usize,
    /// Line and column of `start`, both from 0.
    position: (u64, usize),
    /// The last byte was `\r`, so a `\n` after it ends no further line.
    after_return: bool,
    has_ended: bool,
    /// Whether it takes all that its input has ready. Otherwise it takes one line, and leaves the rest for the owner of the input.
    is_greedy: bool,
    /// The most bytes of a record, in another system's file.
    record_limit: Option<usize>,
}

impl Window {
    pub fn greedy() -> Window {
        Window {
            is_greedy: true,
            ..Window::default()
        }
    }

    /// A window for another system's file. It takes whatever its input has ready, so that a record of many lines is parsed once.
    pub fn for_records(limit_bytes: usize) -> Window {
        Window {
            record_limit: Some(limit_bytes),
            ..Window::greedy()
        }
    }

    /// Refuses endless white space in another system's file.
    pub fn check_gap(&self, bytes: usize) -> io::Result<()> {
        match self.record_limit {
            Some(limit) if bytes > limit => Err(too_large("a gap between two records", limit)),
            _ => Ok(()),
        }
    }

    /// What was read and not yet skipped.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes[self.start..]
    }

    /// The line of the first byte, from 1.
    pub fn line(&self) -> u64 {
        self.position.0 + 1
    }

    /// How many bytes of its line come before the first byte.
    pub fn column(&self) -> usize {
        self.position.1
    }

    pub fn encoding(&self) -> Encoding {
        self.decoder.as_ref().map_or(Encoding::Utf8, |d| d.encoding)
    }

    /// The byte at an offset; `None` past the end of the input.
    pub fn at(&mut self, input: &mut impl BufRead, at: usize) -> io::Result<Option<u8>> {
        while self.start + at >= self.bytes.len() {
            if !self.grow(input)? {
                return Ok(None);
            }
        }
        Ok(Some(self.bytes[self.start + at]))
    }

    /// The length of the first line, without its `\n`.
    pub fn line_length(&mut self, input: &mut impl BufRead) -> io::Result<usize> {
        self.line_end(input, 0)
    }

    /// The offset of the first `\n` from an offset on, or else of the end of the input.
    pub fn line_end(&mut self, input: &mut impl BufRead, mut searched: usize) -> io::Result<usize> {
        loop {
            if let Some(at) = memchr(b'\n', &self.bytes()[searched..]) {
                return Ok(searched + at);
            }
            searched = self.bytes().len();
            if !self.grow(input)? {
                return Ok(searched);
            }
        }
    }

    /// Drops the first `count` bytes, which were read.
    pub fn skip(&mut self, count: usize) {
        let skipped = &self.bytes()[..count];
        let (line, column) = self.position;
        let last_break = match skipped {
            [.., b'\n'] => Some(count - 1),
            _ => memrchr(b'\n', skipped),
        };
        self.position = match last_break {
            Some(0) => (line + 1, count - 1),
            Some(last) => {
                let lines = memchr_iter(b'\n', skipped).count() as u64;
                (line + lines, count - last - 1)
            }
            None => (line, column.saturating_add(count)),
        };
        self.advance(count);
    }

    /// Drops the first line, of the length that [`Window::line_length`] gave, and its `\n` if it has one.
    pub fn skip_line(&mut self, length: usize) {
        self.position = (self.position.0 + 1, 0);
        self.advance(self.bytes().len().min(length + 1));
    }

    /// Drops bytes without changing the position, as for a byte order mark.
    #[inline]
    pub(crate) fn advance(&mut self, count: usize) {
        self.start += count;
        // Each byte that is moved here stands for one that is dropped.
        if self.start >= self.bytes().len() {
            self.drop_skipped();
        }
    }

    #[cold]
    fn drop_skipped(&mut self) {
        self.bytes.drain(..self.start);
        self.bytes.shrink_to(4 * ROOM_BYTES);
        self.start = 0;
    }

    /// Reads the next piece. Returns false at the end of the input.
    fn grow(&mut self, input: &mut impl BufRead) -> io::Result<bool> {
        if self.has_ended {
            return Ok(false);
        }
        let held = self.bytes.len();
        let (what, limit) = self
            .record_limit
            .map_or(("a JSON object", MAX_JSON_BYTES), |limit| {
                ("a record", limit)
            });
        if held - self.start > limit {
            return Err(too_large(what, limit));
        }
        if self.bytes.capacity() - held < ROOM_BYTES {
            let more = held.min(limit.saturating_sub(held));
            reserve(&mut self.bytes, more + 2 * ROOM_BYTES)?;
        }
        match (&mut self.decoder, input.fill_buf()) {
            (_, Err(error)) if error.kind() == ErrorKind::Interrupted => {}
            (_, Err(error)) => return Err(error),
            (decoder, Ok([])) => {
                decoder.iter_mut().for_each(|d| d.finish(&mut self.bytes));
                self.has_ended = true;
            }
            (Some(decoder), Ok(piece)) => {
                let piece = &piece[..piece.len().min(PIECE_BYTES)];
                let used = if self.is_greedy {
                    decoder.all(piece, &mut self.bytes);
                    piece.len()
                } else {
                    decoder.line(piece, &mut self.bytes)
                };
                input.consume(used);
            }
            (None, Ok(_)) => self.detect_encoding(input)?,
        }
        self.unify_line_endings(held);
        Ok(true)
    }

    fn detect_encoding(&mut self, input: &mut impl BufRead) -> io::Result<()> {
        let mut first = Vec::new();
        let mut sample = input.take(Encoding::SAMPLE_BYTES as u64);
        sample.read_to_end(&mut first)?;
        let encoding = Encoding::of(&first)
            .ok_or_else(|| io::Error::new(ErrorKind::InvalidData, NotText::utf32().problem))?;
        let decoder = self.decoder.insert(Decoder::new(encoding));
        decoder.all(&first, &mut self.bytes);
        Ok(())
    }

    /// Replaces `\r\n` and `\r` by `\n` from an index on. JSON allows neither in a string.
    fn unify_line_endings(&mut self, from: usize) {
        let mut at = from;
        let mut end = from;
        while at < self.bytes.len() {
            at += usize::from(self.after_return && self.bytes[at] == b'\n');
            let found = memchr(b'\r', &self.bytes[at..]);
            let next = found.map_or(self.bytes.len(), |found| at + found + 1);
            if end < at {
                self.bytes.copy_within(at..next, end);
            }
            end += next - at;
            at = next;
            self.after_return = found.is_some();
            if self.after_return {
                self.bytes[end - 1] = b'\n';
            }
        }
        self.bytes.truncate(end);
    }
}

/// Reads through a window without skipping anything.
pub struct Peek<'w, R> {
    pub window: &'w mut Window,
    pub input: &'w mut R,
    /// How many bytes were read.
    pub count: usize,
}

impl<R: BufRead> Read for Peek<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let next = self.window.at(self.input, self.count)?;
        let (Some(byte), Some(first)) = (next, buffer.first_mut()) else {
            return Ok(0);
        };
        *first = byte;
        self.count += 1;
        Ok(1)
    }
}
