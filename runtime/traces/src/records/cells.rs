//! Splits the lines of a table into cells.
//!
//! csv-core finds where each cell ends. It accepts any input, so this file adds the check that a stray quote swallows no rows.

use super::{MAX_RECORD_BYTES, TableOptions};
use crate::records::members::MAX_MEMBERS;
use csv_core::{ReadFieldResult, ReaderBuilder, Terminator};
use std::ops::Range;

/// Stands for the delimiter of a table with one column. UTF-8 never contains it.
const NO_DELIMITER: u8 = 0xff;

/// One row at a time.
pub(super) struct Cells {
    parser: csv_core::Reader,
    delimiter: u8,
    has_quotes: bool,
    keeps_spaces: bool,
    /// The lines of the row, followed by the cells that had doubled quotes.
    text: String,
    /// Where the lines end.
    row_bytes: usize,
    cells: Vec<Range<usize>>,
    /// The start of a quoted cell that continues on the next line.
    open_cell: Option<usize>,
    /// The cells that lost spaces, in all rows.
    pub(super) trimmed: u64,
}

/// Why a row cannot be split.
#[derive(Clone, Copy)]
pub(super) enum Flaw {
    StrayQuote,
    TooLong,
    TooWide,
}

impl Flaw {
    pub(super) fn text(self) -> String {
        const ADVICE: &str = "if quotes are ordinary characters in this file, add `--no-quotes`";
        match self {
            Flaw::StrayQuote => {
                format!("a quote opens a cell here, but no quote closes that cell; {ADVICE}")
            }
            Flaw::TooLong => format!(
                "too large; a record has at most {} MiB, and a quote in this one is still open; {ADVICE}",
                MAX_RECORD_BYTES >> 20
            ),
            Flaw::TooWide => format!("too large; a row has at most {MAX_MEMBERS} cells"),
        }
    }
}

impl Cells {
    pub(super) fn new(delimiter: Option<u8>, options: &TableOptions) -> Cells {
        let delimiter = delimiter.unwrap_or(NO_DELIMITER);
        Cells {
            parser: ReaderBuilder::new()
                .delimiter(delimiter)
                .terminator(Terminator::Any(b'\n'))
                .build(),
            delimiter,
            has_quotes: !options.has_no_quotes,
            keeps_spaces: options.keeps_spaces,
            text: String::new(),
            row_bytes: 0,
            cells: Vec::new(),
            open_cell: None,
            trimmed: 0,
        }
    }

    /// Takes a line without its `\n`. The row is complete unless [`Cells::continues`].
    pub(super) fn push_line(&mut self, mut line: &str) -> Result<(), Flaw> {
        if !self.continues() {
            self.text.clear();
            self.cells.clear();
            line = line.trim_start_matches('\u{feff}');
        }
        let start = self.text.len();
        if start > 0 && start + line.len() > MAX_RECORD_BYTES {
            return Err(Flaw::TooLong);
        }
        self.text.reserve(line.len() + 1);
        self.text.push_str(line);
        self.text.push('\n');
        if self.continues() || self.has_quotes && memchr::memchr(b'"', line.as_bytes()).is_some() {
            self.split_quoted(start)?;
        } else {
            self.split_plain()?;
        }
        if !self.continues() {
            self.row_bytes = self.text.len() - 1;
            for index in 0..self.cells.len() {
                self.cells[index] = self.content(self.cells[index].clone())?;
            }
        }
        Ok(())
    }

    fn split_plain(&mut self) -> Result<(), Flaw> {
        let mut start = 0;
        for (block, bytes) in self.text.as_bytes().chunks(8).enumerate() {
            let mut found = positions(bytes, self.delimiter);
            while found != 0 {
                let at = 8 * block + found.trailing_zeros() as usize / 8;
                self.cells.push(start..at);
                start = at + 1;
                found &= found - 1;
            }
            if self.cells.len() >= MAX_MEMBERS {
                return Err(Flaw::TooWide);
            }
        }
        self.cells.push(start..self.text.len() - 1);
        Ok(())
    }

    fn split_quoted(&mut self, mut at: usize) -> Result<(), Flaw> {
        let bytes = self.text.as_bytes();
        let mut unused = [0; 256];
        while at < bytes.len() {
            let start = *self.open_cell.get_or_insert_with(|| {
                // A quote also opens a cell after the space that people type behind a comma.
                let spaces = bytes[at..].iter().take_while(|byte| **byte == b' ').count();
                if bytes[at + spaces] == b'"' && self.delimiter != b' ' {
                    at += spaces;
                }
                at
            });
            let (result, read, _) = self.parser.read_field(&bytes[at..], &mut unused);
            at += read;
            if let ReadFieldResult::Field { .. } = result {
                if self.cells.len() == MAX_MEMBERS {
                    return Err(Flaw::TooWide);
                }
                self.cells.push(start..at - 1);
                self.open_cell = None;
            }
        }
        Ok(())
    }

    /// A cell without its quotes, or without the spaces around it.
    fn content(&mut self, cell: Range<usize>) -> Result<Range<usize>, Flaw> {
        let bytes = &self.text.as_bytes()[cell.clone()];
        if !matches!(bytes, [b'"' | b' ', ..] | [.., b' ']) {
            return Ok(cell);
        }
        let written = self.text[cell.clone()].trim_end_matches(' ');
        let Some(opened) = written.strip_prefix('"').filter(|_| self.has_quotes) else {
            if self.keeps_spaces || !matches!(bytes, [b' ', ..] | [.., b' ']) {
                return Ok(cell);
            }
            self.trimmed += 1;
            let end = cell.start + written.len();
            return Ok(end - written.trim_start_matches(' ').len()..end);
        };
        let inner = opened.strip_suffix('"');
        match inner {
            Some(inner) if !inner.contains('"') => Ok(cell.start + 1..cell.start + 1 + inner.len()),
            Some(inner) if inner.split("\"\"").all(|part| !part.contains('"')) => {
                let content = inner.replace("\"\"", "\"");
                self.text += &content;
                Ok(self.text.len() - content.len()..self.text.len())
            }
            _ if written.contains('\n') => Err(Flaw::StrayQuote),
            // These quotes belong to the text, as in `"Best" coffee`.
            _ => Ok(cell),
        }
    }

    pub(super) fn continues(&self) -> bool {
        self.open_cell.is_some()
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &str> + DoubleEndedIterator + Clone {
        self.cells.iter().map(|cell| &self.text[cell.clone()])
    }

    /// The row as it is written.
    pub(super) fn row(&self) -> &str {
        &self.text[..self.row_bytes]
    }

    /// A row such as `""` or `"",,` is not blank: that is how a record with only empty fields is written.
    pub(super) fn is_blank(&self) -> bool {
        let is_record = || {
            self.row()
                .strip_prefix('"')
                .is_some_and(|rest| rest.matches('"').count() == 1)
        };
        self.iter().all(|cell| cell.trim().is_empty()) && !is_record()
    }

    /// A bit for each of the first 64 columns, which is set if the row has no value there.
    #[inline]
    pub(super) fn empty_columns(&self) -> u64 {
        let mut bits = u64::MAX;
        for cell in self.cells.iter().rev() {
            bits = bits << 1 | u64::from(cell.start == cell.end);
        }
        bits
    }

    /// The last cell, if all others are empty.
    #[inline]
    pub(super) fn lone_last(&self) -> Option<&str> {
        let (last, others) = self.cells.split_last()?;
        others
            .iter()
            .all(Range::is_empty)
            .then(|| &self.text[last.clone()])
    }

    /// The number of cells up to the last one that is not empty.
    pub(super) fn used(&self) -> usize {
        self.iter()
            .rposition(|cell| !cell.is_empty())
            .map_or(0, |last| last + 1)
    }
}

/// A word that has the top bit set in each of up to eight bytes that equals `wanted`. Cells are too short for a call to `memchr` to pay.
fn positions(bytes: &[u8], wanted: u8) -> u64 {
    const LOW_BITS: u64 = u64::from_le_bytes([0x7f; 8]);
    let padded = || std::array::from_fn(|index| bytes.get(index).copied().unwrap_or(!wanted));
    let word = u64::from_le_bytes(bytes.try_into().unwrap_or_else(|_| padded()));
    let differences = word ^ u64::from_le_bytes([wanted; 8]);
    !(((differences & LOW_BITS) + LOW_BITS) | differences | LOW_BITS)
}
