//! Takes the tokens of JSON one by one, for a reader that knows what should come next.

use super::block::{BLOCK_BYTES, Block};
use serde::de::{DeserializeSeed, IgnoredAny};

/// After a method has returned `None`, only white space has been taken.
#[derive(Clone, Copy)]
pub(crate) struct Tokens<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> Tokens<'t> {
    pub(crate) fn new(text: &'t str) -> Tokens<'t> {
        Tokens { text, at: 0 }
    }

    /// The bytes from the next token on.
    #[inline]
    fn rest(&mut self) -> &'t [u8] {
        let mut rest = self.text.as_bytes().get(self.at..).unwrap_or_default();
        while let [b' ' | b'\t' | b'\n' | b'\r', after @ ..] = rest {
            rest = after;
            self.at += 1;
        }
        rest
    }

    pub(crate) fn is_at_end(mut self) -> bool {
        self.rest().is_empty()
    }

    #[inline]
    pub(crate) fn take(&mut self, punctuation: u8) -> Option<()> {
        (self.rest().first() == Some(&punctuation)).then(|| self.at += 1)
    }

    /// Takes a key that needs no escapes, if its colon follows at once.
    #[inline]
    pub(crate) fn key(&mut self, name: &str) -> Option<()> {
        let [b'"', key @ .., b'"', b':'] = self.rest().get(..name.len() + 3)? else {
            return None;
        };
        (key == name.as_bytes()).then(|| self.at += name.len() + 3)
    }

    /// The content of a string without escapes.
    #[inline(always)]
    pub(crate) fn plain_string(&mut self) -> Option<&'t str> {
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
        content.get(length).filter(|stop| **stop == b'"')?;
        let text = self.text.get(self.at + 1..self.at + 1 + length)?;
        self.at += length + 2;
        Some(text)
    }

    /// Takes a minus and digits, and whatever else a number can have. The result may be empty.
    #[inline]
    pub(crate) fn digits(&mut self) -> &'t str {
        let is_part = |byte: &&u8| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E');
        let length = self.rest().iter().take_while(is_part).count();
        self.at += length;
        &self.text[self.at - length..self.at]
    }

    /// Leaves the next value to serde.
    #[inline(never)]
    pub(crate) fn deserialize<S: DeserializeSeed<'t>>(&mut self, seed: S) -> Option<S::Value> {
        let mut parser = serde_json::Deserializer::from_str(self.text.get(self.at..)?);
        let value = seed.deserialize(&mut parser).ok()?;
        self.at += parser.into_iter::<IgnoredAny>().byte_offset();
        Some(value)
    }
}
