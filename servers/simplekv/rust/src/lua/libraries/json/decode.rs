//! `cjson.decode`

use crate::lua::resp::parse;
use crate::lua::sandbox::Lua;

pub(super) fn decode(lua: &mut Lua) -> i32 {
    super::expect_one_argument(lua, "decode");
    let text = lua.bytes_argument(1);
    lua.charge(text.len());
    let mut parser = Parser {
        lua,
        text,
        at: 0,
        start: 0,
    };
    let first = parser.next();
    parser.value(first, 1);
    parser.expect(Token::End, "the end");
    1
}

/// A string, number, boolean or null is pushed when it is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Token {
    Mark(u8),
    String,
    /// With its name in error messages.
    Scalar(&'static str),
    Invalid(&'static str),
    End,
}

impl Token {
    fn name(self) -> &'static str {
        match self {
            Token::Mark(b'{') => "T_OBJ_BEGIN",
            Token::Mark(b'}') => "T_OBJ_END",
            Token::Mark(b'[') => "T_ARR_BEGIN",
            Token::Mark(b']') => "T_ARR_END",
            Token::Mark(b':') => "T_COLON",
            Token::Mark(_) => "T_COMMA",
            Token::String => "T_STRING",
            Token::Scalar(name) | Token::Invalid(name) => name,
            Token::End => "T_END",
        }
    }
}

struct Parser<'p> {
    lua: &'p Lua,
    text: &'p [u8],
    at: usize,
    /// Where the last token begins, or what is wrong with it.
    start: usize,
}

impl<'p> Parser<'p> {
    fn refuse(&self, expected: &str, found: Token) -> ! {
        let (found, place) = (found.name(), self.start + 1);
        self.lua.raise(format_args!(
            "Expected {expected} but found {found} at character {place}"
        ))
    }

    fn expect(&mut self, wanted: Token, name: &str) {
        let found = self.next();
        if found != wanted {
            self.refuse(name, found);
        }
    }

    fn value(&mut self, first: Token, depth: i32) {
        let close = match first {
            Token::String | Token::Scalar(_) => return,
            Token::Mark(b'[') => Token::Mark(b']'),
            Token::Mark(b'{') => Token::Mark(b'}'),
            _ => self.refuse("value", first),
        };
        if depth > self.lua.settings().decode_max_depth || !self.lua.has_room() {
            let place = self.at;
            self.lua.raise(format_args!(
                "Found too many nested data structures ({depth}) at character {place}"
            ));
        }
        self.lua.push_table(0);
        let mut token = self.next();
        if token == close {
            return;
        }
        for position in 1.. {
            let expected = if close == Token::Mark(b']') {
                self.value(token, depth + 1);
                self.lua.set_item(position);
                "comma or array end"
            } else {
                self.entry(token, depth + 1);
                "comma or object end"
            };
            match self.next() {
                Token::Mark(b',') => token = self.next(),
                end if end == close => return,
                other => self.refuse(expected, other),
            }
        }
    }

    fn entry(&mut self, key: Token, depth: i32) {
        if key != Token::String {
            self.refuse("object key string", key);
        }
        self.expect(Token::Mark(b':'), "colon");
        let first = self.next();
        self.value(first, depth);
        self.lua.set_entry();
    }

    fn take_while(&mut self, belongs: impl Fn(u8) -> bool) -> &'p [u8] {
        let rest = &self.text[self.at..];
        let size = rest.iter().take_while(|byte| belongs(**byte)).count();
        self.at += size;
        &rest[..size]
    }

    fn skip(&mut self, word: &[u8]) -> bool {
        let is_there = self.text[self.at..].starts_with(word);
        self.at += if is_there { word.len() } else { 0 };
        is_there
    }

    fn next(&mut self) -> Token {
        self.lua.charge(8);
        self.take_while(|byte| b" \t\r\n".contains(&byte));
        self.start = self.at;
        match self.text.get(self.at).copied() {
            None | Some(0) => Token::End,
            Some(mark @ (b'{' | b'}' | b'[' | b']' | b':' | b',')) => {
                self.at += 1;
                Token::Mark(mark)
            }
            _ if self.skip(b"\"") => self.string(),
            _ if self.skip(b"null") => {
                self.lua.push_null();
                Token::Scalar("T_NULL")
            }
            Some(first) if self.skip(b"true") || self.skip(b"false") => {
                self.lua.push_boolean(first == b't');
                Token::Scalar("T_BOOLEAN")
            }
            _ => self.number(),
        }
    }

    fn number(&mut self) -> Token {
        let word = self.take_while(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
        self.lua.charge(20 + 8 * word.len());
        let unsigned = word.strip_prefix(b"-").unwrap_or(word);
        let is_standard = matches!(
            unsigned,
            [b'1'..=b'9', ..] | [b'0'] | [b'0', b'.' | b'e' | b'E', ..]
        );
        let is_allowed =
            is_standard || self.lua.settings().decode_invalid_numbers && !word.starts_with(b".");
        match parse(word).filter(|_| is_allowed) {
            Some(number) => {
                self.lua.push_number(number);
                Token::Scalar("T_NUMBER")
            }
            None if matches!(word, [b'0'..=b'9' | b'-', ..]) => Token::Invalid("invalid number"),
            None => Token::Invalid("invalid token"),
        }
    }

    fn string(&mut self) -> Token {
        self.lua.clear_output();
        loop {
            let plain = self.take_while(|byte| !matches!(byte, b'"' | b'\\' | 0));
            self.lua.write(plain);
            if self.skip(b"\"") {
                self.lua.push_output();
                return Token::String;
            }
            let place = self.at;
            if let Err(problem) = self.escape() {
                self.start = place;
                return Token::Invalid(problem);
            }
        }
    }

    fn escape(&mut self) -> Result<(), &'static str> {
        let character = if self.skip(b"\\u") {
            self.unicode().ok_or("invalid unicode escape code")?
        } else if self.skip(b"\\") {
            let which = b"\"\\/bfnrt"
                .iter()
                .position(|letter| self.skip(&[*letter]));
            char::from(b"\"\\/\x08\x0c\n\r\t"[which.ok_or("invalid escape code")?])
        } else {
            return Err("unexpected end of string");
        };
        self.lua.charge(10);
        self.lua
            .write(character.encode_utf8(&mut [0; 4]).as_bytes());
        Ok(())
    }

    fn unicode(&mut self) -> Option<char> {
        let first = self.hexadecimal()?;
        let is_pair = (0xd800..0xdc00).contains(&first) && self.skip(b"\\u");
        let second = if is_pair { self.hexadecimal()? } else { 0 };
        char::decode_utf16([first, second]).next()?.ok()
    }

    fn hexadecimal(&mut self) -> Option<u16> {
        let digits = self.text.get(self.at..self.at + 4)?;
        self.at += 4;
        let add = |sum: u16, digit: &u8| Some(sum << 4 | char::from(*digit).to_digit(16)? as u16);
        digits.iter().try_fold(0, add)
    }
}
