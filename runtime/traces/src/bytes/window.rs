//! The part of a text stream that is being parsed, decoded to UTF-8 with `\n` as the only line ending.
//!
//! The window never waits for more than the parser needs.

use crate::bounded::{reserve, too_large};
use crate::phrase;
use crate::phrase::setting;
use crate::text::{decode_into, starts_with_zero};
use crate::unusable::Unusable;
use encoding_rs::{Decoder, Encoding, UTF_8};
use memchr::{memchr, memchr_iter, memrchr};
use std::collections::VecDeque;
use std::io::{self, BufRead, ErrorKind, Read};

/// The most bytes of one JSON value.
pub(crate) const MAX_JSON_BYTES: usize = 1 << 28;
/// How many bytes are taken from the input at once.
const PIECE_BYTES: usize = 1 << 16;
const FIRST_BYTES: usize = 2;
/// Room for a piece after decoding.
const ROOM_BYTES: usize = 2 * PIECE_BYTES;

/// Decoded bytes that were read and not yet skipped.
pub struct Window {
    decoder: Decoder,
    /// The start of the input, which shows whether it is text.
    first: Vec<u8>,
    /// The bytes that were skipped and dropped.
    dropped: u64,
    /// Whether the first line has ended with a bare `\n`. If so, `returns` has the offset and the spelling of each other ending.
    is_unix: Option<bool>,
    returns: VecDeque<(u64, &'static str)>,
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

impl Default for Window {
    fn default() -> Window {
        Window {
            decoder: UTF_8.new_decoder(),
            first: Vec::new(),
            dropped: 0,
            is_unix: None,
            returns: VecDeque::new(),
            bytes: Vec::new(),
            start: 0,
            position: (0, 0),
            after_return: false,
            has_ended: false,
            is_greedy: false,
            record_limit: None,
        }
    }
}

impl Window {
    /// A byte order mark overrides the encoding.
    pub fn greedy(encoding: Option<&'static Encoding>) -> Window {
        Window {
            decoder: encoding.unwrap_or(UTF_8).new_decoder(),
            is_greedy: true,
            ..Window::default()
        }
    }

    /// A window for another system's file. It takes whatever its input has ready, so that a record of many lines is parsed once.
    pub fn for_records(encoding: Option<&'static Encoding>, limit_bytes: usize) -> Window {
        Window {
            record_limit: Some(limit_bytes),
            ..Window::greedy(encoding)
        }
    }

    /// Refuses endless white space in another system's file.
    #[inline]
    pub fn check_gap(&self, bytes: usize) -> io::Result<()> {
        match self.record_limit {
            Some(limit) if bytes > limit => Err(too_large("a gap between two records", limit)),
            _ => Ok(()),
        }
    }

    /// What was read and not yet skipped.
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes[self.start..]
    }

    /// The line of the first byte, from 1.
    #[inline]
    pub fn line(&self) -> u64 {
        self.position.0 + 1
    }

    /// How many bytes of its line come before the first byte.
    pub fn column(&self) -> usize {
        self.position.1
    }

    pub fn encoding(&self) -> &'static Encoding {
        self.decoder.encoding()
    }

    /// How the line that was skipped last has ended, in a file whose lines usually end with `\n`.
    pub fn last_ending(&self) -> &'static str {
        let after = self.dropped + self.start as u64;
        let found = self.returns.binary_search_by_key(&after, |(at, _)| at + 1);
        found.map_or("\n", |index| self.returns[index].1)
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

    /// Like [`Window::skip`], for bytes without a line break.
    #[inline]
    pub(crate) fn skip_in_line(&mut self, count: usize) {
        self.position.1 = self.position.1.saturating_add(count);
        self.advance(count);
    }

    /// Drops the first line, of the length that [`Window::line_length`] gave, and its `\n` if it has one.
    #[inline]
    pub fn skip_line(&mut self, length: usize) {
        self.position = (self.position.0 + 1, 0);
        self.advance(self.bytes().len().min(length + 1));
    }

    /// Drops bytes without changing the position, as for a byte order mark.
    #[inline]
    pub(crate) fn advance(&mut self, count: usize) {
        self.start += count;
    }

    fn drop_skipped(&mut self) {
        self.dropped += self.start as u64;
        let passed = self
            .returns
            .partition_point(|(at, _)| at + 1 < self.dropped);
        self.returns.drain(..passed);
        self.bytes.drain(..self.start);
        self.bytes.shrink_to(4 * ROOM_BYTES);
        self.start = 0;
    }

    /// Reads the next piece. Returns false at the end of the input.
    fn grow(&mut self, input: &mut impl BufRead) -> io::Result<bool> {
        if self.has_ended {
            return Ok(false);
        }
        // Each byte that is moved here stands for one that is dropped.
        if self.start >= self.bytes().len() {
            self.drop_skipped();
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
        let piece = match input.fill_buf() {
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(true),
            piece => piece?,
        };
        let mut used = piece.len().min(PIECE_BYTES);
        if !self.is_greedy {
            used = memchr(b'\n', &piece[..used]).map_or(used, |at| at + 1);
        }
        self.has_ended = piece.is_empty();
        decode_into(
            &mut self.decoder,
            &piece[..used],
            self.has_ended,
            &mut self.bytes,
        );
        input.consume(used);
        let lacking = FIRST_BYTES - self.first.len();
        self.first.extend(self.bytes[held..].iter().take(lacking));
        if lacking > 0 && starts_with_zero(&self.first) {
            let problem = phrase!(
                "it starts with a zero byte, so it is not text; UTF-16 without a byte order mark needs {} or `utf-16be`",
                setting("encoding", "utf-16le")
            );
            return Err(Unusable::io_error(ErrorKind::InvalidData, problem));
        }
        self.unify_line_endings(held);
        Ok(true)
    }

    /// Replaces `\r\n` and `\r` by `\n` from an index on. JSON allows neither in a string.
    fn unify_line_endings(&mut self, from: usize) {
        if self.is_unix.is_none() {
            let first = memchr::memchr2(b'\n', b'\r', &self.bytes[from..]);
            self.is_unix = first.map(|at| self.bytes[from + at] == b'\n');
        }
        let mut at = from;
        let mut end = from;
        while at < self.bytes.len() {
            if self.after_return && self.bytes[at] == b'\n' {
                at += 1;
                if let Some((_, ending)) = self.returns.back_mut() {
                    *ending = "\r\n";
                }
            }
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
                let ending = (self.dropped + end as u64 - 1, "\r");
                self.returns
                    .extend((self.is_unix == Some(true)).then_some(ending));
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
