//! Takes the tokens of JSON one by one, for a reader that knows what should come next.

use super::block::{BLOCK_BYTES, Block};
use crate::notation::words::{Word, any_word, are_equal};
use serde::de::{DeserializeSeed, IgnoredAny};

/// After a method has returned `None`, only white space has been taken.
#[derive(Clone, Copy)]
pub(crate) struct Tokens<'t> {
    /// What is left of a text in UTF-8.
    bytes: &'t [u8],
}

impl<'t> Tokens<'t> {
    /// Returns `None` if the bytes are not UTF-8.
    #[inline]
    pub(crate) fn new(bytes: &'t [u8]) -> Option<Tokens<'t>> {
        // simdutf8 leaves a shorter text to the standard library, which is slower than this search.
        let is_short_ascii = bytes.len() < 64 && !any_word(bytes, Word::beyond_ascii);
        (is_short_ascii || simdutf8::basic::from_utf8(bytes).is_ok()).then_some(Tokens { bytes })
    }

    /// The bytes from the next token on.
    #[inline(always)]
    fn rest(&mut self) -> &'t [u8] {
        if let [b' ', after @ ..] = self.bytes {
            self.bytes = after;
        }
        if let [..=b' ', ..] = self.bytes {
            self.bytes = without_white_space(self.bytes);
        }
        self.bytes
    }

    pub(crate) fn is_at_end(mut self) -> bool {
        self.rest().is_empty()
    }

    #[inline(always)]
    pub(crate) fn take(&mut self, punctuation: u8) -> Option<()> {
        if self.bytes.first() != Some(&punctuation) && self.rest().first() != Some(&punctuation) {
            return None;
        }
        self.bytes = &self.bytes[1..];
        Some(())
    }

    /// Takes a key that needs no escapes, if its colon follows at once.
    #[inline(always)]
    pub(crate) fn key(&mut self, name: &str) -> Option<()> {
        let (token, after) = self.rest().split_at_checked(name.len() + 3)?;
        let [b'"', key @ .., b'"', b':'] = token else {
            return None;
        };
        are_equal(key, name.as_bytes()).then(|| self.bytes = after)
    }

    /// The content of a string without escapes, in UTF-8.
    #[inline(always)]
    pub(crate) fn plain_string(&mut self) -> Option<&'t [u8]> {
        let content = self.rest().strip_prefix(b"\"")?;
        let mut length = 0;
        loop {
            let stops = Block::of(content.get(length..)?).string_stops();
            if stops != 0 {
                length += stops.trailing_zeros() as usize;
                break;
            }
            length += BLOCK_BYTES;
        }
        let (text, [b'"', after @ ..]) = content.split_at_checked(length)? else {
            return None;
        };
        self.bytes = after;
        Some(text)
    }

    /// Takes an integer of up to 18 digits, except `-0`. It uses no table, so the result needs no check but the other side's.
    #[inline(always)]
    pub(crate) fn short_integer(&mut self) -> Option<i64> {
        const MAX_DIGITS: usize = 18;
        let (sign, digits) = match self.rest() {
            [b'-', b'0', ..] => return None,
            [b'-', digits @ ..] => (-1, digits),
            digits => (1, digits),
        };
        let mut after = digits;
        let mut size = 0_i64;
        while let [digit @ b'0'..=b'9', others @ ..] = after {
            size = size.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
            after = others;
        }
        let count = digits.len() - after.len();
        if !(1..=MAX_DIGITS).contains(&count)
            || count > 1 && digits[0] == b'0'
            || matches!(after, [b'.' | b'e' | b'E', ..])
        {
            return None;
        }
        self.bytes = after;
        Some(sign * size)
    }

    /// Leaves the next value to serde.
    #[inline(never)]
    pub(crate) fn deserialize<S: DeserializeSeed<'t>>(&mut self, seed: S) -> Option<S::Value> {
        let mut parser = serde_json::Deserializer::from_slice(self.bytes);
        let value = seed.deserialize(&mut parser).ok()?;
        self.bytes = &self.bytes[parser.into_iter::<IgnoredAny>().byte_offset()..];
        Some(value)
    }
}

#[cold]
fn without_white_space(mut bytes: &[u8]) -> &[u8] {
    while let [b' ' | b'\t' | b'\n' | b'\r', after @ ..] = bytes {
        bytes = after;
    }
    bytes
}
