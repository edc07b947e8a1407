//! Source text and places in it.
//!
//! A place is one number, even in a program of many files. Offsets count through the main file, and then through each
//! of its [modules](SourceFile::modules) in turn, with one byte between two files.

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
    /// Whether it is a part of a larger program, whose main file decides the order of handlers in different files.
    pub is_part: bool,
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
            is_part: false,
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

    /// How the name of a test file ends. The first file that a test file uses is the program that it tests.
    pub const TEST_ENDING: &str = "_test.pasc";

    /// Whether this is a [test file](SourceFile::TEST_ENDING).
    pub fn is_test_file(&self) -> bool {
        self.name.ends_with(Self::TEST_ENDING)
    }

    /// This file and its modules, each with the offset at which it starts.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&SourceFile, usize)> {
        let files = std::iter::once(self).chain(&self.modules);
        files.scan(0, |next, file| {
            let start = *next;
            *next += file.text.len() + 1;
            Some((file, start))
        })
    }

    /// The file that a span lies in, and the span within that file.
    pub(crate) fn find(&self, span: Span) -> (&SourceFile, Span) {
        let mut files = self.files();
        let found = files.find(|(file, start)| span.start as usize <= start + file.text.len());
        let (file, start) = found.unwrap_or((self, 0));
        let [start, end] = [span.start, span.end].map(|at| at.saturating_sub(start as u32));
        (file, Span { start, end })
    }

    /// Where a span of a diagnostic lies: in this file, or in one of its modules.
    pub fn locate(&self, span: Span) -> Location<'_> {
        let (file, span) = self.find(span);
        let name = match std::ptr::eq(file, self) {
            true => self.name.clone(),
            false => self.path_of(&file.name),
        };
        Location { name, file, span }
    }

    /// The path of a module, written from the same folder as the name of this file.
    pub fn path_of(&self, module: &str) -> String {
        // Some names start with a scheme such as `builtin:`, which `..` must not remove.
        let scheme = self
            .name
            .split_once(':')
            .filter(|(scheme, _)| !scheme.contains('/'));
        let (scheme, name) = self.name.split_at(scheme.map_or(0, |(it, _)| it.len() + 1));
        let root = if name.starts_with(['/', '\\']) {
            "/"
        } else {
            ""
        };
        format!(
            "{scheme}{root}{}",
            resolved(&name.replace('\\', "/"), module)
        )
    }

    /// Makes the runtime errors of a program that was compiled from this file name its files as diagnostics do.
    pub fn name_files(&self, program: &mut pasc_vm::Program) {
        program.debug.source_name.clone_from(&self.name);
        for module in &mut program.debug.modules {
            if self.modules.iter().any(|file| file.name == module.name) {
                module.name = self.path_of(&module.name);
            }
        }
    }

    /// The text between the two ends of `span`.
    pub fn slice(&self, span: Span) -> &str {
        let (file, span) = self.find(span);
        file.text
            .get(span.start as usize..span.end as usize)
            .unwrap_or("")
    }

    /// Line and column of a byte offset within its file, both from 1; a column counts characters.
    pub fn position(&self, offset: u32) -> Position {
        let (file, span) = self.find(Span::new(offset as usize, offset as usize));
        let mut end = (span.start as usize).min(file.text.len());
        while !file.text.is_char_boundary(end) {
            end -= 1;
        }
        let before = &file.text[..end];
        let line_start = before.rfind('\n').map_or(0, |at| at + 1);
        Position {
            line: before.bytes().filter(|&byte| byte == b'\n').count() as u32 + 1,
            column: before[line_start..].chars().count() as u32 + 1,
        }
    }
}

/// A range of bytes in one of the files of a program.
#[derive(Clone, Debug)]
pub struct Location<'s> {
    /// The path of the file, as diagnostics show it.
    pub name: String,
    /// The file.
    pub file: &'s SourceFile,
    /// The range, counted from the start of that file.
    pub span: Span,
}

/// A path from the folder of the file `base`, without `.`, and with `..` only at its start.
pub(crate) fn resolved(base: &str, path: &str) -> String {
    let folder = base.rsplit_once('/').map_or("", |(folder, _)| folder);
    let mut steps: Vec<&str> = Vec::new();
    for step in folder.split('/').chain(path.split('/')) {
        match step {
            "" | "." => {}
            ".." if steps.last().is_some_and(|last| *last != "..") => drop(steps.pop()),
            step => steps.push(step),
        }
    }
    steps.join("/")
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

/// A range of bytes in the files of a program; `end` is the first byte after it. See [`SourceFile::locate`].
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span {
    /// First byte.
    pub start: u32,
    /// First byte after the range.
    pub end: u32,
}

impl Span {
    /// A span from byte offsets, which [`MAX_SOURCE_BYTES`] keeps within 32 bits.
    pub(crate) fn new(start: usize, end: usize) -> Self {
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

    /// The empty span at its end.
    pub(crate) fn after(self) -> Span {
        Span {
            start: self.end,
            ..self
        }
    }

    pub(crate) fn contains(self, inner: Span) -> bool {
        self.start <= inner.start && inner.end <= self.end
    }

    /// The shortest span that holds both.
    pub(crate) fn to(self, other: Span) -> Span {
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
