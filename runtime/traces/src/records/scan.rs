//! Checks a JSON object and finds its keys and values, in one pass. It converts nothing.
//!
//! It accepts the same objects as [`Members`](super::members::Members), and leaves it to that slower parser to say what is wrong with
//! any other text.

use super::block::{BLOCK_BYTES, Block};
use super::members::MAX_MEMBERS;
use serde::de::IgnoredAny;
use std::ops::Range;

/// A member that is nested deeper gets no nodes for its parts. Nor does one that would take a record past [`MAX_MEMBERS`] nodes.
const MAX_DEPTH: usize = 32;

/// A member of an object, or an element of an array. The nodes of its parts follow it.
#[derive(Clone)]
pub struct Node {
    /// Without its quotes.
    pub key: Range<usize>,
    pub value: Range<usize>,
    /// The number of its parts, at any depth.
    pub parts: usize,
    /// Whether the value is a string without escapes.
    pub(super) is_plain_string: bool,
}

/// A valid object.
pub struct Object {
    pub length: usize,
    /// The index of the node of its last member.
    pub last_member: Option<usize>,
    pub(super) may_have_breaks: bool,
}

/// Fills `nodes` with the parts of the object that `bytes` start with. The caller checks that they are UTF-8.
pub fn object(bytes: &[u8], nodes: &mut Vec<Node>) -> Option<Object> {
    nodes.clear();
    let mut scanner = Scanner {
        bytes,
        nodes,
        members: 0,
        last_member: None,
        may_have_breaks: false,
    };
    let (start, b'{') = scanner.token(0)? else {
        return None;
    };
    Some(Object {
        length: scanner.object(start, 0)?,
        last_member: scanner.last_member,
        may_have_breaks: scanner.may_have_breaks,
    })
}

/// Its functions take the offset at which something starts, and return the one after it.
struct Scanner<'s> {
    bytes: &'s [u8],
    nodes: &'s mut Vec<Node>,
    /// Those of the outermost object so far.
    members: usize,
    last_member: Option<usize>,
    may_have_breaks: bool,
}

impl Scanner<'_> {
    /// The next byte that is not white space, after its offset.
    #[inline(always)]
    fn token(&mut self, at: usize) -> Option<(usize, u8)> {
        match *self.bytes.get(at)? {
            b' ' if let Some(&byte @ b'!'..) = self.bytes.get(at + 1) => Some((at + 1, byte)),
            ..=b' ' => self.token_after_space(at),
            byte => Some((at, byte)),
        }
    }

    #[inline(never)]
    fn token_after_space(&mut self, mut at: usize) -> Option<(usize, u8)> {
        self.may_have_breaks = true;
        loop {
            let byte = *self.bytes.get(at)?;
            if !matches!(byte, b' ' | b'\n' | b'\t' | b'\r') {
                return Some((at, byte));
            }
            at += 1;
        }
    }

    fn object(&mut self, start: usize, depth: usize) -> Option<usize> {
        let mut next = self.token(start + 1)?;
        if let (end, b'}') = next {
            return Some(end + 1);
        }
        loop {
            let (key_start, b'"') = next else {
                return None;
            };
            let (key_end, is_plain) = self.string(key_start)?;
            if !is_plain && !is_unicode(&self.bytes[key_start..key_end]) {
                return None;
            }
            let (colon, b':') = self.token(key_end)? else {
                return None;
            };
            let end = self.part(key_start + 1..key_end - 1, colon + 1, depth)?;
            match self.token(end)? {
                (comma, b',') => next = self.token(comma + 1)?,
                (end, b'}') => return Some(end + 1),
                _ => return None,
            }
        }
    }

    fn array(&mut self, mut at: usize, depth: usize) -> Option<usize> {
        if let (end, b']') = self.token(at + 1)? {
            return Some(end + 1);
        }
        loop {
            let end = self.part(0..0, at + 1, depth)?;
            match self.token(end)? {
                (comma, b',') => at = comma,
                (end, b']') => return Some(end + 1),
                _ => return None,
            }
        }
    }

    #[inline(always)]
    fn part(&mut self, key: Range<usize>, at: usize, depth: usize) -> Option<usize> {
        let index = self.nodes.len();
        if depth == 0 {
            self.members += 1;
            self.last_member = Some(index);
        }
        if index >= MAX_MEMBERS && (depth > 0 || self.members > MAX_MEMBERS) {
            return None;
        }
        let (start, first) = self.token(at)?;
        let mut is_plain_string = false;
        let end = match first {
            b'"' => {
                let end;
                (end, is_plain_string) = self.string(start)?;
                end
            }
            b'{' | b'[' => return self.container(key, start, depth),
            b't' => self.word(start, b"true")?,
            b'f' => self.word(start, b"false")?,
            b'n' => self.word(start, b"null")?,
            _ => self.number(start)?,
        };
        self.nodes.push(Node {
            key,
            value: start..end,
            parts: 0,
            is_plain_string,
        });
        Some(end)
    }

    #[inline(never)]
    fn container(&mut self, key: Range<usize>, start: usize, depth: usize) -> Option<usize> {
        let index = self.nodes.len();
        self.nodes.push(Node {
            key,
            value: start..start,
            parts: 0,
            is_plain_string: false,
        });
        let end = match self.bytes[start] {
            _ if depth == MAX_DEPTH => None,
            b'{' => self.object(start, depth + 1),
            _ => self.array(start, depth + 1),
        };
        let end = match end {
            None if depth == 0 => {
                self.nodes.truncate(index + 1);
                self.skip_value(start)?
            }
            end => end?,
        };
        self.nodes[index].value.end = end;
        self.nodes[index].parts = self.nodes.len() - index - 1;
        Some(end)
    }

    /// Takes a value of any size and depth.
    #[cold]
    fn skip_value(&mut self, start: usize) -> Option<usize> {
        self.may_have_breaks = true;
        let parser = serde_json::Deserializer::from_slice(&self.bytes[start..]);
        let mut values = parser.into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        Some(start + values.byte_offset())
    }

    /// Also tells whether the string is free of escapes.
    #[inline(always)]
    fn string(&self, start: usize) -> Option<(usize, bool)> {
        // Most strings end within one block.
        if let Some(block) = self.bytes.get(start + 1..start + 1 + BLOCK_BYTES) {
            let length = Block::of(block).string_stops().trailing_zeros() as usize;
            if block.get(length) == Some(&b'"') {
                return Some((start + length + 2, true));
            }
        }
        self.any_string(start)
    }

    #[inline(never)]
    fn any_string(&self, start: usize) -> Option<(usize, bool)> {
        let mut at = start + 1;
        let mut is_plain = true;
        loop {
            let stops = Block::of(self.bytes.get(at..)?).string_stops();
            if stops == 0 {
                at += BLOCK_BYTES;
                continue;
            }
            at += stops.trailing_zeros() as usize;
            if *self.bytes.get(at)? == b'"' {
                return Some((at + 1, is_plain));
            }
            is_plain = false;
            at += escape_length(&self.bytes[at..])?;
        }
    }

    #[inline(always)]
    fn word<const LENGTH: usize>(&self, start: usize, word: &[u8; LENGTH]) -> Option<usize> {
        (self.bytes[start..].first_chunk() == Some(word)).then_some(start + LENGTH)
    }

    #[inline(always)]
    fn number(&self, start: usize) -> Option<usize> {
        let mut at = start + usize::from(self.bytes[start] == b'-');
        at = match self.bytes.get(at)? {
            b'0' => at + 1,
            _ => self.digits(at)?,
        };
        if *self.bytes.get(at)? == b'.' {
            at = self.digits(at + 1)?;
        }
        match self.bytes[at..] {
            [b'e' | b'E', b'+' | b'-', ..] => self.digits(at + 2),
            [b'e' | b'E', ..] => self.digits(at + 1),
            _ => Some(at),
        }
    }

    /// Takes at least one.
    #[inline(always)]
    fn digits(&self, start: usize) -> Option<usize> {
        let mut rest = self.bytes[start..].iter();
        let count = rest.position(|byte| !byte.is_ascii_digit())?;
        (count > 0).then_some(start + count)
    }
}

/// Whether a string has no half of a surrogate pair. That matters for any key, but only for the values that are read.
#[cold]
fn is_unicode(string: &[u8]) -> bool {
    let is_surrogate = |start: &[u8]| start.eq_ignore_ascii_case(br"\ud");
    !string.windows(3).any(is_surrogate) || serde_json::from_slice::<String>(string).is_ok()
}

fn escape_length(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [b'\\', b'u', rest @ ..] if rest.get(..4)?.iter().all(u8::is_ascii_hexdigit) => Some(6),
        [b'\\', escaped, ..] if br#""\/bfnrt"#.contains(escaped) => Some(2),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::records::fields::{Fields, Parts};
    use crate::records::members::{Member, Members};
    use pasc_vm::seeded::SplitMix64 as Random;

    /// Compares with serde_json, and returns whether both accept the text.
    #[track_caller]
    fn is_object(text: &str) -> bool {
        let shown = |members: Vec<Member>| format!("{members:?}");
        let expected = Members::parse(text).map(|members| shown(members.0));
        let mut nodes = Vec::new();
        let found = Parts::of_object(text, &mut nodes);
        let found = found.map(|parts| shown(Fields::Object(parts).members()));
        assert_eq!(found, expected, "{text}");
        found.is_ok()
    }

    #[test]
    fn the_scanner_agrees_with_a_parser_on_damaged_objects() {
        const OBJECT: &str = r#"{"a":[0,-1.5e+3,{"b\ud83d\ude00":null,"":[[],{}]}], "é\"\\" : "0123456789€😀\u00e9\ud800\n","c":{"d":true},"e":false,"f":10}"#;
        let others = Vec::from_iter("\"\\{}[]:, \n\t\u{c}\u{1f}\u{7f}0-+.eEué".chars());
        let mut random = Random(1);
        let mut valid = 0;
        for _ in 0..5000 {
            let mut chars = Vec::from_iter(OBJECT.chars());
            for _ in 0..=random.below(2) {
                let at = random.below(chars.len() as u64) as usize;
                let removed = at..at + random.below(2) as usize;
                let added = (0..random.below(2)).map(|_| random.pick(&others));
                chars.splice(removed, added);
            }
            valid += u32::from(is_object(&String::from_iter(chars)));
        }
        assert!((1000..4000).contains(&valid), "{valid}");
    }

    #[test]
    fn a_member_of_any_size_or_depth_takes_bounded_memory() {
        let long = format!("[{}1]", "1,".repeat(2 * super::MAX_MEMBERS));
        let deep = "[".repeat(10_000) + &"]".repeat(10_000);
        for value in [long, deep] {
            let text = format!(r#"{{"a":{value},"b":[2]}}"#);
            assert!(is_object(&text));
            assert!(!is_object(&text.replacen(']', "", 1)));
            let mut nodes = Vec::new();
            assert!(super::object(text.as_bytes(), &mut nodes).is_some());
            assert_eq!(nodes.len(), 3);
        }
    }
}
