//! Splits the lines of a table into cells.
//!
//! Most lines have no quote or space next to a delimiter. Such a *plain* line is split in chunks, and any other cell by cell.

use super::{MAX_RECORD_BYTES, TableOptions};
use memchr::{memchr, memchr2};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, switch};
use pasc_traces::records::block::{Block, CHUNK_BYTES, Chunk};
use pasc_traces::records::fields::Row;
use pasc_traces::records::members::MAX_MEMBERS;
use pasc_traces::spelling::numbers::{Number, unit_of};
use pasc_traces::spelling::{Spelling, Unreadable};
use std::ops::Range;

/// Stands for the delimiter of a table with one column. UTF-8 never contains it.
const NO_DELIMITER: u8 = 0xff;

/// One row at a time.
pub(super) struct Cells {
    delimiter: u8,
    has_quotes: bool,
    has_backslashes: bool,
    /// If so, a backslash also escapes the ends of lines.
    is_sheet: bool,
    keeps_spaces: bool,
    /// The lines of the row, followed by the content of the cells that have escapes.
    text: String,
    /// Where the lines end.
    row_bytes: usize,
    cells: Vec<Range<usize>>,
    pub(super) is_plain: bool,
    /// Whether the row is known to have no empty cell.
    is_filled: bool,
    /// The indexes of the cells that have escapes.
    escaped: Vec<usize>,
    /// A quoted cell that continues on the next line.
    open_cell: Option<Quoted>,
    /// The first cell of the row that goes on after its closing quote, as in `"Best" coffee`. Such a cell keeps its quotes.
    pub(super) misquoted: Option<usize>,
    /// The cells that lost spaces, in all rows.
    pub(super) trimmed: u64,
}

#[derive(Clone, Copy)]
struct Quoted {
    /// The offset of the opening quote.
    start: usize,
    has_escapes: bool,
}

/// Why a row cannot be split.
#[derive(Clone, Copy)]
pub(super) enum Flaw {
    StrayQuote,
    TooLong,
    TooWide,
}

impl Cells {
    pub(super) fn new(delimiter: Option<u8>, options: &TableOptions) -> Cells {
        Cells {
            delimiter: delimiter.unwrap_or(NO_DELIMITER),
            has_quotes: !options.has_no_quotes,
            has_backslashes: options.has_backslash_escapes,
            is_sheet: options.is_sheet,
            keeps_spaces: options.keeps_spaces,
            text: String::new(),
            row_bytes: 0,
            cells: Vec::new(),
            is_plain: false,
            is_filled: false,
            escaped: Vec::new(),
            open_cell: None,
            misquoted: None,
            trimmed: 0,
        }
    }

    /// Takes a line without its `\n`. The row is complete unless [`Cells::continues`].
    pub(super) fn push_line(&mut self, line: &str) -> Result<(), Flaw> {
        self.push_line_after("\n", line)
    }

    /// `ending` is that of the line before, for a cell that goes on.
    pub(super) fn push_line_after(&mut self, ending: &str, mut line: &str) -> Result<(), Flaw> {
        if !self.continues() {
            self.start_row();
            while let Some(rest) = line.strip_prefix("\u{feff}") {
                line = rest;
            }
        } else if self.text.len() + line.len() > MAX_RECORD_BYTES {
            return Err(Flaw::TooLong);
        } else {
            self.text.push_str(ending);
        }
        let start = self.text.len();
        self.text.push_str(line);
        self.row_bytes = self.text.len();
        self.is_plain = false;
        self.is_filled = false;
        self.split_carefully(start)?;
        if !self.continues() {
            self.resolve_escapes();
        }
        Ok(())
    }

    /// Takes a line that continues no other. Returns whether it is a whole row.
    pub(super) fn split_alone(&mut self, line: &str) -> bool {
        self.open_cell = None;
        self.push_line(line).is_ok() && !self.continues()
    }

    #[inline(always)]
    fn start_row(&mut self) {
        self.text.clear();
        self.cells.clear();
        self.escaped.clear();
        self.misquoted = None;
    }

    /// Takes the first line of a [batch](super::batch) if it is a plain row, and returns its length. Otherwise, push that line next.
    #[inline(always)]
    pub(super) fn take_plain(&mut self, lines: &str) -> Option<usize> {
        if self.continues() || lines.starts_with('\u{feff}') {
            return None;
        }
        self.start_row();
        let mut start = 0;
        let mut offset = 0;
        let mut empty = 0;
        // Each mask continues the one before it by a bit. The start and the end of the line count as delimiters.
        let mut after_edge = 1;
        let mut after_blank = 0;
        loop {
            let chunk = Chunk(lines.as_bytes().get(offset..)?.first_chunk()?);
            let breaks = chunk.equal_to(b'\n');
            let in_line = breaks ^ breaks.wrapping_sub(1);
            let mut edges = (chunk.equal_to(self.delimiter) | breaks) & in_line;
            let blanks = chunk.quotes_and_blanks() & !edges & in_line;
            after_edge |= edges << 1;
            after_blank |= blanks << 1;
            if blanks & after_edge | edges & after_blank != 0
                || self.cells.len() + CHUNK_BYTES >= MAX_MEMBERS
            {
                return None;
            }
            empty |= edges & after_edge;
            after_edge = edges >> (CHUNK_BYTES - 1);
            after_blank = blanks >> (CHUNK_BYTES - 1);
            // With a known count, the room is checked only once.
            self.cells.extend((0..edges.count_ones()).map(|_| {
                let end = offset + edges.trailing_zeros() as usize;
                edges &= edges - 1;
                std::mem::replace(&mut start, end + 1)..end
            }));
            if breaks != 0 {
                break;
            }
            offset += CHUNK_BYTES;
        }
        self.row_bytes = start - 1;
        self.text.push_str(lines.get(..self.row_bytes)?);
        self.is_plain = true;
        self.is_filled = empty == 0;
        Some(self.row_bytes)
    }

    #[inline(never)]
    fn split_carefully(&mut self, mut at: usize) -> Result<(), Flaw> {
        while at <= self.text.len() {
            if self.cells.len() == MAX_MEMBERS {
                return Err(Flaw::TooWide);
            }
            if !self.continues() {
                let start = self.skip_blanks(at);
                if !self.has_quotes || self.text.as_bytes().get(start) != Some(&b'"') {
                    at = self.push_bare(at) + 1;
                    continue;
                }
                self.open_cell = Some(Quoted {
                    start,
                    has_escapes: false,
                });
                at = start + 1;
            }
            let Some((cell, quote)) = self.close_quote(at) else {
                break;
            };
            at = self.push_quoted(cell, quote)? + 1;
        }
        Ok(())
    }

    fn skip_blanks(&self, at: usize) -> usize {
        let is_blank = |byte: &&u8| matches!(**byte, b' ' | b'\t') && **byte != self.delimiter;
        let blanks = self.text.as_bytes()[at..].iter().take_while(is_blank);
        at + blanks.count()
    }

    #[inline]
    fn next_delimiter(&self, at: usize) -> usize {
        let rest = &self.text.as_bytes()[at..];
        match Block::of(rest).equal_to(self.delimiter) {
            0 => at + memchr(self.delimiter, rest).unwrap_or(rest.len()),
            found => at + found.trailing_zeros() as usize,
        }
    }

    /// Returns the end of the cell.
    fn push_bare(&mut self, start: usize) -> usize {
        let end = self.next_delimiter(start);
        let mut cell = start..end;
        if !self.keeps_spaces && matches!(self.text.as_bytes()[start..end], [b' ', ..] | [.., b' '])
        {
            self.trimmed += 1;
            let written = self.text[start..end].trim_end_matches(' ');
            cell.end = start + written.len();
            cell.start = cell.end - written.trim_start_matches(' ').len();
        }
        self.cells.push(cell);
        end
    }

    /// Takes the open cell, if it ends in this line. Also gives the offset of its closing quote.
    fn close_quote(&mut self, mut at: usize) -> Option<(Quoted, usize)> {
        let bytes = self.text.as_bytes();
        let escape = if self.has_backslashes { b'\\' } else { b'"' };
        loop {
            at += memchr2(b'"', escape, &bytes[at..])?;
            match bytes[at..] {
                [_, b'"', ..] | [b'\\', b'\\', ..] => {
                    self.open_cell.as_mut()?.has_escapes = true;
                    at += 2;
                }
                [b'\\', ..] if self.is_sheet => {
                    self.open_cell.as_mut()?.has_escapes = true;
                    at += 2;
                }
                [b'"', ..] => return Some((self.open_cell.take()?, at)),
                _ => at += 1,
            }
        }
    }

    /// Returns the end of the cell.
    fn push_quoted(&mut self, cell: Quoted, quote: usize) -> Result<usize, Flaw> {
        let after = self.skip_blanks(quote + 1);
        let end = self.next_delimiter(after);
        if end > after {
            if self.text[cell.start..end].contains('\n') {
                return Err(Flaw::StrayQuote);
            }
            self.misquoted.get_or_insert(self.cells.len());
            self.cells.push(cell.start..end);
            return Ok(end);
        }
        if cell.has_escapes {
            self.escaped.push(self.cells.len());
        }
        self.cells.push(cell.start + 1..quote);
        Ok(end)
    }

    #[inline(never)]
    fn resolve_escapes(&mut self) {
        let escape = if self.has_backslashes { b'\\' } else { b'"' };
        for index in &self.escaped {
            let Range { mut start, end } = self.cells[*index];
            let content = self.text.len();
            while let Some(found) = memchr2(b'"', escape, &self.text.as_bytes()[start..end]) {
                let at = start + found;
                let is_escape = matches!(self.text.as_bytes()[at..end], [_, b'"' | b'\\', ..]);
                self.text.extend_from_within(start..at);
                if self.is_sheet && !is_escape {
                    let is_return = self.text.as_bytes()[at + 1] == b'r';
                    self.text.push(if is_return { '\r' } else { '\n' });
                    start = at + 2;
                    continue;
                }
                start = at + usize::from(is_escape);
                self.text.extend_from_within(start..=start);
                start += 1;
            }
            self.text.extend_from_within(start..end);
            self.cells[*index] = content..self.text.len();
        }
    }

    pub(super) fn drop_first_byte(&mut self, cell: usize) {
        self.cells[cell].start += 1;
    }

    pub(super) fn explain(&self, flaw: Flaw) -> Phrase {
        let (advice, most) = (self.advice_on_quotes(), MAX_RECORD_BYTES >> 20);
        match flaw {
            Flaw::StrayQuote => phrase!(
                "a quote opens a cell here, but no quote closes that cell; {}",
                advice
            ),
            Flaw::TooLong => phrase!(
                "too large; a record has at most {most} MiB, and a quote in this one is still open; {}",
                advice
            ),
            Flaw::TooWide => phrase!("too large; a row has at most {MAX_MEMBERS} cells"),
        }
    }

    pub(super) fn advice_on_quotes(&self) -> Phrase {
        if !self.has_backslashes && self.row().contains("\\\"") {
            phrase!(
                "if `\\\"` stands for a quote in this file, add {}",
                switch("backslash-escapes")
            )
        } else {
            phrase!(
                "if quotes are ordinary characters in this file, add {}",
                switch("no-quotes")
            )
        }
    }

    pub(super) fn continues(&self) -> bool {
        self.open_cell.is_some()
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &str> + DoubleEndedIterator + Clone {
        self.cells.iter().map(|cell| &self.text[cell.clone()])
    }

    /// The cells under the names of their columns.
    #[inline]
    pub(super) fn under<'t>(&'t self, names: &'t [String]) -> Row<'t> {
        Row {
            names,
            text: &self.text,
            cells: &self.cells,
            between_commas: self.delimiter == b',',
            is_filled: self.is_filled,
            sheet_bytes: if self.is_sheet { self.row_bytes } else { 0 },
        }
    }

    /// A cell that a short row lacks is empty.
    #[inline]
    pub(super) fn get(&self, index: usize) -> &str {
        self.cells
            .get(index)
            .map_or("", |cell| &self.text[cell.clone()])
    }

    /// Whether a cell has this text, in any case.
    #[inline]
    pub(super) fn contains(&self, text: &str) -> bool {
        self.cells.iter().any(|cell| {
            cell.end - cell.start == text.len()
                && self.text.as_bytes()[cell.clone()].eq_ignore_ascii_case(text.as_bytes())
        })
    }

    /// The row as it is written.
    pub(super) fn row(&self) -> &str {
        &self.text[..self.row_bytes]
    }

    /// A row such as `""` or `"",,` is not blank: that is how a record with only empty fields is written.
    #[inline]
    pub(super) fn is_blank(&self) -> bool {
        let first = self.cells.first().filter(|cell| cell.start < cell.end);
        let has_value =
            first.is_some_and(|cell| self.text.as_bytes()[cell.start].is_ascii_graphic());
        !has_value && self.has_only_space()
    }

    fn has_only_space(&self) -> bool {
        let is_record = || {
            self.row()
                .strip_prefix('"')
                .is_some_and(|rest| rest.matches('"').count() == 1)
        };
        self.iter().all(|cell| cell.trim().is_empty()) && !is_record()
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
    #[inline]
    pub(super) fn used(&self) -> usize {
        let last = self.cells.iter().rposition(|cell| !cell.is_empty());
        last.map_or(0, |last| last + 1)
    }

    /// Whether two neighbours without quotes look like one value, as in `1,250.00`, or `Smith, Ann` unless the table `is_spaced`.
    #[cold]
    pub(super) fn may_have_split_value(&self, is_spaced: bool) -> bool {
        self.cells.array_windows().any(|[left, right]| {
            let Some(joined) = self.text.get(left.start..right.end) else {
                return false;
            };
            let Some((_, rest)) = joined.split_once(char::from(self.delimiter)) else {
                return false;
            };
            let is_phrase = !is_spaced
                && rest
                    .strip_prefix(' ')
                    .is_some_and(|word| word.starts_with(char::is_alphabetic));
            !joined.contains('"') && (is_phrase || self.delimiter == b',' && is_amount(joined))
        })
    }
}

/// Whether a text is one number with a comma in it, perhaps with a sign or a unit.
fn is_amount(text: &str) -> bool {
    let digits = text.trim_matches(|char: char| !char.is_ascii_digit());
    let number = Number::parse(digits, &Spelling::default(), true);
    digits.contains(',')
        && !matches!(number, Err(Unreadable::NotNumber))
        && (unit_of(text).is_some() || !text.contains(char::is_alphabetic))
}
