//! Source text and places in it.

use std::fmt;

/// The longest source file that the compiler reads, in bytes.
pub const MAX_SOURCE_BYTES: usize = 1 << 20;

/// One file of source text with the name that diagnostics show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceFile {
    /// Name of the file, as the user wrote it.
    pub name: String,
    /// The whole text.
    pub text: String,
    /// The files that it uses, and those that they use; each is named as [`crate::used_files`] says.
    pub modules: Vec<SourceFile>,
    /// CRC-32 of name and text when they were read.
    crc: u32,
}

impl SourceFile {
    /// A file from its name and text.
    pub fn new(name: impl Into<String>, text: impl Into<String>) -> Self {
        let mut file = SourceFile {
            name: name.into(),
            text: text.into(),
            modules: Vec::new(),
            crc: 0,
        };
        file.crc = file.calculated();
        file
    }

    /// The same file, compared with the result of reading it a second time: if they differ, a program compiled
    /// from it does not start.
    #[must_use]
    pub fn read_again(mut self, again: &SourceFile) -> Self {
        self.crc = again.crc;
        self
    }

    /// Whether this file and those that it uses are as they were read.
    pub(crate) fn is_intact(&self) -> bool {
        self.calculated() == self.crc && self.modules.iter().all(SourceFile::is_intact)
    }

    fn calculated(&self) -> u32 {
        let mut hasher = crc32fast::Hasher::new();
        // No UTF-8 text contains this byte, so it ends the name.
        for part in [self.name.as_bytes(), &[0xff], self.text.as_bytes()] {
            hasher.update(part);
        }
        hasher.finalize()
    }

    /// The same file with the files that it uses.
    #[must_use]
    pub fn with_modules(mut self, modules: Vec<SourceFile>) -> Self {
        self.modules = modules;
        self
    }

    /// The text between the two ends of `span`.
    pub fn slice(&self, span: Span) -> &str {
        self.text
            .get(span.start as usize..span.end as usize)
            .unwrap_or("")
    }

    /// Line and column of a byte offset, both from 1; a column counts characters.
    pub fn position(&self, offset: u32) -> Position {
        let mut end = (offset as usize).min(self.text.len());
        while !self.text.is_char_boundary(end) {
            end -= 1;
        }
        let before = &self.text[..end];
        let line_start = before.rfind('\n').map_or(0, |at| at + 1);
        Position {
            line: before.bytes().filter(|&byte| byte == b'\n').count() as u32 + 1,
            column: before[line_start..].chars().count() as u32 + 1,
        }
    }
}

/// Where the lines of a text begin, for many questions about one text.
pub(crate) struct Lines {
    starts: Vec<u32>,
}

impl Lines {
    pub(crate) fn new(text: &str) -> Self {
        let newlines = text.bytes().enumerate().filter(|&(_, byte)| byte == b'\n');
        let starts = newlines.map(|(at, _)| at as u32 + 1);
        Lines {
            starts: starts.collect(),
        }
    }

    /// The line of a byte offset, from 1.
    pub(crate) fn line(&self, offset: u32) -> u32 {
        self.starts.partition_point(|&start| start <= offset) as u32 + 1
    }
}

/// A line and a column, both from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// Line, from 1.
    pub line: u32,
    /// Column in characters, from 1.
    pub column: u32,
}

/// A range of bytes of one source file; `end` is the first byte after it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span {
    /// First byte.
    pub start: u32,
    /// First byte after the range.
    pub end: u32,
}

impl Span {
    /// A span from byte offsets, which [`MAX_SOURCE_BYTES`] keeps within 32 bits.
    pub fn new(start: usize, end: usize) -> Self {
        debug_assert!(start <= end && end <= u32::MAX as usize);
        Span {
            start: start as u32,
            end: end as u32,
        }
    }

    /// The span of the keyword with which this span begins.
    pub(crate) fn keyword(self, keyword: &str) -> Span {
        let end = self.start + keyword.len() as u32;
        Span { end, ..self }
    }

    /// The span of the last byte, such as the closing brace of a block.
    pub(crate) fn last_byte(self) -> Span {
        let start = self.end.saturating_sub(1);
        Span { start, ..self }
    }

    /// The shortest span that holds both.
    pub fn to(self, other: Span) -> Span {
        Span {
            start: self.start.min(other.start),
            end: self.end.max(other.end),
        }
    }
}

impl fmt::Debug for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.start, self.end)
    }
}
