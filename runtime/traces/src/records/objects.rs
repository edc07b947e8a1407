//! The JSON objects of a file, one at a time: one on each line, several on one, each on several lines, or all in an array.
//!
//! Only the current object is in memory, whatever the layout. Valid JSON is read by its grammar alone. Indentation
//! matters only after a syntax error, to find where the malformed object ends and the next one starts.

use super::scan::Object;
use crate::bytes::window::{Peek, Window};
use crate::doubt::Place;
use crate::notation::parse::{self, SyntaxError};
use crate::phrase;
use crate::phrase::Phrase;
use crate::text::BYTE_ORDER_MARK;
use crate::unusable::{Problem, Unusable};
use serde::de::IgnoredAny;
use serde_json::Value as Json;
use std::io::{self, BufRead};

/// What may come next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// An array or an object, at the start of the file or after an array.
    Start,
    /// An object, outside of an array.
    Bare,
    /// In an array: an element or `]`.
    Opened,
    /// In an array: `,` or `]`.
    AfterElement,
    /// In an array: an element.
    AfterComma,
    /// In an array, after an error: any of these.
    AfterError,
}

/// What follows the punctuation.
pub enum Next {
    Value,
    /// An array has ended.
    Closed,
    End,
}

/// Why there is no next object.
pub enum Fault {
    /// The line, and what is wrong in it.
    Malformed(u64, Phrase),
    Read(io::Error),
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Fault {
        Fault::Read(error)
    }
}

/// Splits a stream into JSON values, in any encoding that [`crate::text`] knows.
pub struct Objects {
    name: String,
    pub window: Window,
    state: State,
    /// The line on which the last value starts.
    line: u64,
    /// The last line that had more than white space, and its indentation.
    indented: (u64, usize),
    /// The last line on which one object directly follows another, as after `cat`. It can be long, so its end is not looked for again.
    joined_line: u64,
    /// The text of the last value, if that is wanted. Parsing rounds its numbers to floats.
    pub text: Option<Vec<u8>>,
}

impl Objects {
    /// A reader before its first byte. `name` is that of the file in messages.
    pub fn new(name: &str) -> Objects {
        Objects::with_window(name, Window::default())
    }

    pub fn with_window(name: &str, window: Window) -> Objects {
        Objects {
            name: name.to_owned(),
            window,
            text: None,
            state: State::Start,
            line: 0,
            indented: (0, 0),
            joined_line: 0,
        }
    }

    /// The line on which the last value starts, from 1.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The next value; `None` at the end. After [`Problem::Malformed`], reading continues with the value after it.
    pub fn read(&mut self, input: &mut impl BufRead) -> Result<Option<Json>, Problem> {
        self.next(input).map_err(|fault| self.problem(fault))
    }

    /// Skips the next line without parsing it, if it is exactly this JSON text. Returns whether it was.
    pub fn skip_line(&mut self, input: &mut impl BufRead, text: &str) -> Result<bool, Problem> {
        let skipped = self.read_line(input, |line| (line == text.as_bytes()).then_some(()));
        skipped.map(|it| it.is_some())
    }

    /// Lets `read` try the next line outside of an array. The line stays unread if that gives `None`.
    pub fn read_line<T>(
        &mut self,
        input: &mut impl BufRead,
        read: impl FnOnce(&[u8]) -> Option<T>,
    ) -> Result<Option<T>, Problem> {
        if self.state != State::Bare || self.joined_line == self.window.line() {
            return Ok(None);
        }
        self.line = self.window.line();
        let length = self.window.line_length(input);
        let length = length.map_err(|error| self.problem(error.into()))?;
        Ok(read(&self.window.bytes()[..length]).inspect(|_| self.window.skip_line(length)))
    }

    pub fn problem(&self, fault: Fault) -> Problem {
        let name = &self.name;
        match fault {
            Fault::Malformed(line, text) => Problem::malformed(Place::line(name, line), text),
            Fault::Read(error) => {
                let place = format!("{name}:{}", self.window.line());
                Problem::Broken(Unusable::read(place, &error))
            }
        }
    }

    fn next(&mut self, input: &mut impl BufRead) -> Result<Option<Json>, Fault> {
        loop {
            match self.seek(input)? {
                Next::Value if self.state == State::Bare => return self.bare(input).map(Some),
                Next::Value => return self.element(input).map(Some),
                Next::Closed => {}
                Next::End => return Ok(None),
            }
        }
    }

    /// Continues inside an array whose `[` the caller has skipped.
    pub fn open_array(&mut self) {
        self.state = State::Opened;
    }

    /// Skips an object that the caller has scanned.
    #[inline]
    pub fn skip_object(&mut self, object: &Object) {
        if object.may_have_breaks {
            self.window.skip(object.length);
        } else {
            self.window.skip_in_line(object.length);
        }
        if self.state == State::AfterError {
            self.state = State::AfterElement;
        }
    }

    /// Skips punctuation. An element of an array counts as malformed until it has been parsed.
    pub fn seek(&mut self, input: &mut impl BufRead) -> Result<Next, Fault> {
        use State::{AfterComma, AfterElement, AfterError, Bare, Opened, Start};
        loop {
            let byte = self.skip_space(input)?;
            self.line = self.window.line();
            self.state = match (self.state, byte) {
                (Start | Bare, None) => return Ok(Next::End),
                (Start, Some(b'[')) if self.opens_array(input)? => Opened,
                (Start | Bare, _) => Bare,
                (_, None) => return Err(self.misplaced(Bare, "the array has no closing `]`")),
                (AfterElement | AfterError, Some(b',')) => AfterComma,
                (Opened | AfterElement | AfterError, Some(b']')) => Start,
                (AfterElement, _) => return Err(self.misplaced(AfterError, "expected `,` or `]`")),
                (_, Some(b',' | b']')) => return Err(self.misplaced(AfterError, "extra comma")),
                _ => AfterError,
            };
            if matches!(self.state, Bare | AfterError) {
                return Ok(Next::Value);
            }
            self.window.skip(1);
            if self.state == Start {
                return Ok(Next::Closed);
            }
        }
    }

    /// Skips white space, and byte order marks, which files keep when they are joined. Returns the next byte.
    pub fn skip_space(&mut self, input: &mut impl BufRead) -> io::Result<Option<u8>> {
        let mut skipped = 0;
        while let Some(byte) = self.window.at(input, 0)? {
            self.window.check_gap(skipped)?;
            if is_space(byte) {
                let space = self.window.bytes().iter().take_while(|b| is_space(**b));
                let count = space.count();
                self.window.skip(count);
                skipped += count;
            } else if byte == BYTE_ORDER_MARK[0]
                && self.window.at(input, BYTE_ORDER_MARK.len() - 1)?.is_some()
                && self.window.bytes().starts_with(BYTE_ORDER_MARK)
            {
                self.window.advance(BYTE_ORDER_MARK.len());
                skipped += BYTE_ORDER_MARK.len();
            } else {
                if self.indented.0 != self.window.line() {
                    self.indented = (self.window.line(), self.window.column());
                }
                return Ok(Some(byte));
            }
        }
        Ok(None)
    }

    /// The first byte from an offset on that is not white space, and its offset.
    fn peek(&mut self, input: &mut impl BufRead, mut at: usize) -> io::Result<(Option<u8>, usize)> {
        loop {
            match self.window.at(input, at)? {
                Some(byte) if is_space(byte) => at += 1,
                byte => return Ok((byte, at)),
            }
        }
    }

    /// Whether the `[` here opens an array of objects, unlike that of a stray line such as `[info] started`.
    fn opens_array(&mut self, input: &mut impl BufRead) -> io::Result<bool> {
        let is_alone = self.window.at(input, 1)? == Some(b'\n');
        Ok(is_alone || matches!(self.peek(input, 1)?.0, Some(b'{' | b']')))
    }

    /// An error in the punctuation of an array. Nothing is skipped.
    fn misplaced(&mut self, next: State, problem: &str) -> Fault {
        self.state = next;
        Fault::Malformed(self.indented.0, phrase!("malformed JSON: {problem}"))
    }

    /// A value outside of an array. Most fill exactly one line, which is the fastest to parse.
    fn bare(&mut self, input: &mut impl BufRead) -> Result<Json, Fault> {
        if self.joined_line == self.line {
            return self.spread(input);
        }
        let length = self.window.line_length(input)?;
        match self.parse(length) {
            Ok(json) => {
                self.window.skip_line(length);
                Ok(json)
            }
            Err(error) if error.is_incomplete => self.spread(input),
            Err(_) if has_joined_objects(&self.window.bytes()[..length]) => {
                self.joined_line = self.line;
                self.spread(input)
            }
            Err(_) => self.salvage(input),
        }
    }

    fn element(&mut self, input: &mut impl BufRead) -> Result<Json, Fault> {
        let json = self.spread(input)?;
        self.state = State::AfterElement;
        Ok(json)
    }

    /// An object that may take any number of lines.
    fn spread(&mut self, input: &mut impl BufRead) -> Result<Json, Fault> {
        if self.window.bytes().first() != Some(&b'{') {
            return self.salvage(input);
        }
        let mut peek = Peek {
            window: &mut self.window,
            input,
            count: 0,
        };
        let (parsed, length) = (parse::first_object(&mut peek)?, peek.count);
        match parsed {
            Some(mut json) => {
                crate::numbers::check_json(&mut json, self.window.bytes());
                self.keep_text(length);
                self.window.skip(length);
                Ok(json)
            }
            None => self.salvage(input),
        }
    }

    /// Takes what is not a valid object. Parsing it apart from the lines after it gives the error in the right place.
    fn salvage(&mut self, input: &mut impl BufRead) -> Result<Json, Fault> {
        let length = self.malformed_length(input)?;
        let (parsed, column) = (self.parse(length), self.window.column());
        self.window.skip(length);
        parsed.map_err(|mut error| {
            if error.line == 1 {
                error.column += column;
            }
            Fault::Malformed(self.line + error.line as u64 - 1, error.in_line().into())
        })
    }

    fn keep_text(&mut self, length: usize) {
        if let Some(text) = &mut self.text {
            self.window.bytes()[..length].clone_into(text);
        }
    }

    fn parse(&mut self, length: usize) -> Result<Json, SyntaxError> {
        self.keep_text(length);
        parse::bytes(&self.window.bytes()[..length], self.window.encoding())
    }

    /// Where the malformed value at the start of the window most likely ends. It takes at least one byte.
    pub fn malformed_length(&mut self, input: &mut impl BufRead) -> io::Result<usize> {
        let (in_array, indent) = (self.state != State::Bare, self.indented.1);
        let is_object = self.window.bytes().first() == Some(&b'{');
        let mut nesting = Nesting::default();
        let (mut at, mut line_indent, mut is_indented) = (0, indent, false);
        while let Some(byte) = self.window.at(input, at)? {
            let is_outer = line_indent <= indent;
            if byte != b'\n' {
                let is_syntax = nesting.take(byte);
                let is_closed = is_syntax && is_outer && nesting.depth <= 0;
                match byte {
                    b',' if is_closed && in_array => return Ok(at.max(1)),
                    b']' if is_closed && in_array && nesting.depth < 0 => return Ok(at.max(1)),
                    b'}' if is_closed && (in_array || is_indented) => return Ok(at + 1),
                    _ => at += 1,
                }
                continue;
            }
            if !(is_object || in_array) || (is_outer && nesting.depth <= 0) {
                break;
            }
            let (first, next) = self.peek(input, at)?;
            let gap = self.window.bytes()[at..next].iter().rev();
            line_indent = gap.take_while(|byte| **byte != b'\n').count();
            match (first, line_indent > indent) {
                (Some(b'{'), true) if !is_indented && !nesting.awaits_value() => break,
                (Some(b'}'), false) if is_indented => return Ok(next + 1),
                (Some(b'"' | b'}'), false) => {}
                (Some(_), true) => is_indented = true,
                _ => break,
            }
            (nesting.in_string, at) = (false, next);
        }
        Ok(at)
    }
}

/// Follows brackets and strings in text that may not be valid JSON.
#[derive(Default)]
pub struct Nesting {
    pub depth: i64,
    in_string: bool,
    is_escaped: bool,
    /// The last byte outside of strings that is not white space.
    last: u8,
}

impl Nesting {
    /// Takes the next byte. Returns whether it stands outside of strings.
    pub fn take(&mut self, byte: u8) -> bool {
        if self.in_string {
            self.in_string = self.is_escaped || byte != b'"';
            self.is_escaped = !self.is_escaped && byte == b'\\';
            return false;
        }
        match byte {
            b'"' => (self.in_string, self.is_escaped) = (true, false),
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => self.depth -= 1,
            _ if is_space(byte) => return true,
            _ => {}
        }
        self.last = byte;
        true
    }

    fn awaits_value(&self) -> bool {
        matches!(self.last, b'[' | b',' | b':')
    }
}

/// Whether a line starts with an object, and then with another.
fn has_joined_objects(line: &[u8]) -> bool {
    let mut values = serde_json::Deserializer::from_slice(line).into_iter::<IgnoredAny>();
    if !line.starts_with(b"{") || !matches!(values.next(), Some(Ok(_))) {
        return false;
    }
    let rest = line[values.byte_offset()..].trim_ascii_start();
    rest.strip_prefix(BYTE_ORDER_MARK)
        .unwrap_or(rest)
        .starts_with(b"{")
}

fn is_space(byte: u8) -> bool {
    byte.is_ascii_whitespace()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufReader, Read};

    /// What a file holds: `LINE=N` for an object whose key `n` is `N`, and `LINE!` for an error. The result must not depend
    /// on the encoding, on the line endings, or on the pieces in which the bytes arrive.
    #[track_caller]
    fn assert_read(text: &str, expected: &str) {
        let utf16 =
            |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let forms: [Vec<u8>; 5] = [
            text.into(),
            text.replace('\n', "\r").into(),
            utf16(&windows, u16::to_le_bytes),
            utf16(&format!("\u{feff}{text}"), u16::to_be_bytes),
            windows.into(),
        ];
        for (form, bytes) in forms.iter().enumerate() {
            for piece in [1, 3, 4096] {
                let mut input = BufReader::with_capacity(piece, bytes.as_slice());
                let (mut objects, mut found) = (Objects::new("t"), Vec::new());
                while let Some(next) = objects.next(&mut input).transpose() {
                    found.push(match next {
                        Ok(json) => format!("{}={}", objects.line(), json["n"]),
                        Err(Fault::Malformed(line, _)) => format!("{line}!"),
                        Err(Fault::Read(error)) => panic!("{error}"),
                    });
                }
                let found = found.join(" ");
                assert_eq!(found, expected, "form {form}, pieces of {piece}:\n{text}");
            }
        }
    }

    fn first_error(bytes: impl Read) -> String {
        let (mut input, mut objects) = (BufReader::new(bytes), Objects::new("t"));
        loop {
            match objects.read(&mut input) {
                Ok(next) => assert!(next.is_some(), "no error"),
                Err(problem) => return problem.to_string(),
            }
        }
    }

    /// A text with `'` in place of `"`.
    fn quoted(text: &str) -> String {
        text.replace('\'', "\"")
    }

    #[test]
    fn every_layout_gives_its_objects_with_their_lines() {
        for (text, expected) in [
            ("{'n':1}\n\n  {'n':'😀]}'}", "1=1 3=\"😀]}\""),
            ("[{'n':1},{'n':2}]", "1=1 1=2"),
            ("\n[\n  {'n':1},\n  {'n':2}\n]\n", "3=1 4=2"),
            ("[{\n  'n':1\n}, {\n  'n':2\n}]", "1=1 3=2"),
            (
                "{'n':1}\n{\n  'n':2\n}{\n  'n':3\n}\n{'n':4}",
                "1=1 2=2 4=3 7=4",
            ),
            ("{\n'a':[\n{\n}\n],\n'n':1\n}\n{\n'n':2\n}", "1=1 8=2"),
            (
                "[{'n':1}]\n\u{feff}[{'n':2}]\n\u{feff}{'n':3}",
                "1=1 2=2 3=3",
            ),
            (
                "{'n':1}{'n':2} \u{feff}{'n':3}{\n'n':4}{'n':5}\n{'n':6}{'n'\n{'n':7}",
                "1=1 1=2 1=3 1=4 2=5 3=6 3! 4=7",
            ),
            ("[ ]\n", ""),
        ] {
            assert_read(&quoted(text), expected);
        }
    }

    #[test]
    fn a_malformed_line_takes_no_other_line_with_it() {
        for line in [
            "oops",
            "[info] started",
            "{",
            "{'n",
            "{'n':",
            "{'n':1,",
            "{'n':[",
            "{'n':[1,",
            "{'n':1},",
            "{'n':1} 'n':1}",
            "}",
        ] {
            let text = format!("{line}\n{{'n':2}}\n{line}\n{line}\n\n{{'n':6}}\n{line}");
            assert_read(&quoted(&text), "1! 2=2 3! 4! 6=6 7!");
        }
        assert_read(&quoted("{'n':1\n  {'n':2}"), "1! 2=2");
    }

    #[test]
    fn a_malformed_object_of_several_lines_is_one_error() {
        let good = "{\n  'a': [\n    {'b': 1},\n    {'b': 2}\n  ],\n  'n': 1\n}";
        for (old, new, line) in [
            ("'a'", "a", 2),
            ("'a'", "'a", 2),
            ("1},", "1}", 4),
            ("1},", "1,", 4),
            ("2}", "2}}", 4),
            ("],", ",", 6),
            ("'n': 1", "'n': 1,", 7),
            ("\n}", "\n", 6),
        ] {
            let bad = good.replace(old, new);
            let bare = format!("{good}\n{bad}\n{good}\n");
            assert_read(&quoted(&bare), &format!("1=1 {}! 15=1", 7 + line));
            let array = format!("[\n{good},\n{bad},\n{good}").replace('\n', "\n  ") + "\n]";
            assert_read(&quoted(&array), &format!("2=1 {}! 16=1", 8 + line));
        }
    }

    #[test]
    fn an_array_continues_after_an_error() {
        for (text, expected) in [
            ("[{'n':1},{'n':x,'a':['}']},{'n':3}]", "1=1 1! 1=3"),
            ("[{'n':1},oops,{'n':3},oops]", "1=1 1! 1=3 1!"),
            ("[\n{'n':1},\n{'n':2,\n{'n':3}\n]", "2=1 3! 4=3"),
            ("[\n{'n':1}\n{'n':2}\n]", "2=1 3! 3=2"),
            ("[{'n':1},,{'n':2},]", "1=1 1! 1=2 1!"),
            ("[\n{'n':1},\n{'n':2}\n", "2=1 3=2 3!"),
            ("[{\n  'n':[\n}, {\n  'n':2\n}]", "3! 3=2"),
        ] {
            assert_read(&quoted(text), expected);
        }
    }

    #[test]
    fn errors_name_the_column_in_the_file() {
        let cases: [(&[u8], &str); 4] = [
            (
                b"[{}, {\"n\": x}]",
                "t:1: malformed JSON: expected value at column 12",
            ),
            (
                b"  {\n    \"n\": x\n  }",
                "t:2: malformed JSON: expected value at column 10",
            ),
            (
                b"{\n \"\xf6\": 1\n}",
                "t:2: byte 3 of the line is not UTF-8 text",
            ),
            (
                b"\xff\xfe{\0}\0\n\0{",
                "t:2: byte 1 of the line is not UTF-16LE text",
            ),
        ];
        for (bytes, expected) in cases {
            let error = first_error(bytes);
            assert!(error.starts_with(expected), "{error}");
        }
    }

    #[test]
    fn an_object_is_returned_before_the_next_line_is_read() {
        for text in ["{'n':1}\r\n", "{\n  'n':1\n}\n", "[\n  {'n':1},\n"] {
            let text = quoted(text) + "next";
            let (mut input, mut objects) = (text.as_bytes(), Objects::new("t"));
            assert!(matches!(objects.read(&mut input), Ok(Some(_))));
            assert_eq!(input, b"next");
        }
    }
}
