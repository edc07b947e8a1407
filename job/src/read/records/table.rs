//! The records of a CSV or TSV file: its rows, under the names of its header.

use super::Malformed;
use super::batch::Batch;
use super::cells::{Cells, Flaw};
use super::header::{self, Layout, Wanted};
use super::markers::Markers;
use super::quotes::{Quotes, Separator};
use super::sheet::Errors;
use super::width::Width;
use super::{Checks, Options, Scanned, counted, text_of};
use crate::read::odd_rows::is_date;
use crate::write::formulas;
use memchr::{memchr, memchr2_iter};
use pasc_traces::bytes::window::Window;
use pasc_traces::checksums::{self, is_closing};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting, switch};
use pasc_traces::records::fields::Fields;
use pasc_traces::spelling::cited;
use pasc_traces::spelling::names::alike;
use pasc_traces::spelling::numbers::has_decimal_comma;
use pasc_traces::unusable::{Problem, Unusable};
use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;
use std::io::BufRead;

/// The start of the name of a column that has none.
pub(crate) const NUMBERED: &str = "column_";
/// Looking for a header in another order takes quadratic time.
const MAX_COMPARED_NAMES: usize = 200;
/// The lines that are searched for a decimal comma.
const EARLY_LINES: u64 = 200;

pub(crate) struct Table {
    name: String,
    pub(super) window: Window,
    batch: Batch,
    cells: Cells,
    pub(super) layout: Layout,
    names: Vec<String>,
    /// The header as it is written. Joined files repeat it.
    pub(super) header: Option<String>,
    /// The index of the longest name. Few values are as long, so it quickly tells a row from a repeated header.
    longest_name: Option<usize>,
    /// No shorter row can hold all the names.
    least_header_bytes: usize,
    distinct_names: usize,
    width: Width,
    quotes: Quotes,
    markers: Option<Markers>,
    /// The line on which the last row starts.
    pub(super) line: u64,
    /// If they are seen, they are in the last column.
    pub(super) checks: Checks,
    pub(super) malformed: Option<Malformed>,
    empty_rows: u64,
    repeated_headers: u64,
    pub(super) is_in_footer: bool,
    /// The rows with a line break inside quotes.
    joined_rows: u64,
    /// Whether neither the program nor an option confirms the header.
    is_header_assumed: bool,
    /// An early cell with a decimal comma, in a table with commas between its columns.
    pub(super) decimal_comma: Option<String>,
    unescapes: bool,
    /// The first line of each column that has one.
    escaped_formulas: BTreeMap<usize, u64>,
    /// Set if it is a sheet of a workbook.
    errors: Option<Errors>,
}

/// What a row of a table is.
enum Sort {
    Data,
    /// It has a label that a setting names.
    Labelled,
    /// A blank row, a repeated header, or the closing line of checksums.
    Filler,
}

impl Table {
    pub(super) fn open(
        name: &str,
        mut window: Window,
        input: &mut impl BufRead,
        options: &Options,
        wanted: Option<&[Wanted]>,
        checks: Checks,
    ) -> Result<Table, Unusable> {
        let unreadable = |error| Unusable::read(name, &error);
        let mut layout =
            header::find(&mut window, input, &options.table, wanted).map_err(unreadable)?;
        layout.delimiter = options.table.delimiter.or(layout.delimiter);
        if let Some(names) = wanted.filter(|names| !layout.is_named && !names.is_empty())
            && options.table.delimiter.is_some()
            && !options.table.is_sheet
        {
            header::check_delimiter(&mut window, input, &options.table, names)
                .map_err(unreadable)?;
        }
        while window.line() <= layout.skipped_lines {
            let length = window.line_length(input).map_err(unreadable)?;
            window.skip_line(length);
        }
        let length = window.line_length(input).map_err(unreadable)?;
        if window.bytes()[..length].contains(&0) && !options.table.has_no_header {
            return Err(Unusable::file(
                name,
                "this is neither CSV nor JSON, because it contains zero bytes",
            ));
        }
        let is_header_assumed = wanted.is_some()
            && !layout.is_named
            && options.table.skipped_lines.is_none()
            && !options.table.has_no_header;
        if is_header_assumed && layout.starts_with_data {
            let skipped = layout.skipped_lines;
            let text = phrase!(
                "this row looks like data; if the table has no header, add {}, and if this is its header, add {}",
                switch("no-header"),
                setting("skip-lines", skipped)
            );
            return Err(Unusable::file(format_args!("{name}:{}", skipped + 1), text));
        }
        let mut table = Table {
            name: name.to_owned(),
            window,
            batch: Batch::default(),
            cells: Cells::new(layout.delimiter, &options.table),
            layout,
            names: Vec::new(),
            header: None,
            longest_name: None,
            least_header_bytes: 0,
            distinct_names: 0,
            width: Width::new(&options.table),
            quotes: Quotes::default(),
            markers: None,
            line: 0,
            checks,
            malformed: None,
            empty_rows: 0,
            repeated_headers: 0,
            is_in_footer: false,
            joined_rows: 0,
            is_header_assumed,
            decimal_comma: None,
            unescapes: options.table.unescapes,
            escaped_formulas: BTreeMap::new(),
            errors: Errors::of(options),
        };
        if !options.table.has_no_header && table.next_row(input)? {
            let names = table
                .cells
                .iter()
                .enumerate()
                .map(|(index, cell)| match cell.trim() {
                    "" => numbered(index),
                    name => name.to_owned(),
                });
            table.names = names.collect();
            table.width.columns = table.names.len();
            table.width.named = table.cells.used();
            let last = table.names.last().map_or("", String::as_str);
            table.width.needs_last_value = wanted
                .into_iter()
                .flatten()
                .any(|column| column.needs_value && alike(&column.name, last));
            let names = table.names[..table.width.named].iter().enumerate();
            table.longest_name = names
                .filter(|(_, name)| !name.starts_with(NUMBERED))
                .max_by_key(|(_, name)| name.len())
                .map(|(index, _)| index);
            let names = table
                .names
                .iter()
                .filter(|name| !name.starts_with(NUMBERED));
            let distinct =
                HashSet::<String>::from_iter(names.map(|name| name.to_ascii_lowercase()));
            table.least_header_bytes = distinct.iter().map(String::len).sum();
            table.distinct_names = distinct.len();
            table.header = Some(table.cells.row().to_owned());
            table.width.is_spaced = table.cells.trimmed > 0;
            table.cells.trimmed = 0;
            let is_check = |name: &String| name == checksums::NAME;
            if checks == Checks::Unseen && table.names.iter().any(is_check) {
                let is_last = table.names.last().is_some_and(is_check);
                table.checks = if is_last { Checks::Seen } else { Checks::Moved };
            }
        }
        table.markers = Markers::new(layout.delimiter, &options.table, &table.names)
            .map_err(|why| Unusable::file(name, why))?;
        Ok(table)
    }

    #[inline]
    pub(super) fn read<T>(
        &mut self,
        input: &mut impl BufRead,
        take: impl FnOnce(&Scanned) -> T,
    ) -> Result<Option<T>, Problem> {
        if !self.next_row(input).map_err(Problem::Broken)? {
            return Ok(None);
        }
        if self.names.is_empty() {
            self.names = (0..self.cells.iter().len()).map(numbered).collect();
            self.width.columns = self.names.len();
            self.width
                .check_first(&self.name)
                .map_err(Problem::Broken)?;
        }
        if let Err(expected) = self.width.check(&self.cells, self.line) {
            return Err(self.wrong_width(expected));
        }
        if let Some(errors) = &self.errors {
            if let Some(reason) = errors.find(&self.cells.under(&self.names)) {
                return Err(self.refuse(reason.clone(), reason).into());
            }
        } else if !self.cells.is_plain {
            self.check_quotes();
            if memchr(b'\'', self.cells.row().as_bytes()).is_some() {
                self.check_formulas();
            }
        }
        if self.line <= self.layout.skipped_lines + EARLY_LINES {
            self.look_for_decimal_comma();
        }
        if let Some(markers) = &mut self.markers {
            markers.note_row(&self.cells);
        }
        Ok(Some(take(&Scanned {
            fields: Fields::Row(self.cells.under(self.own_names())),
            text: self.without_check(self.cells.row()).as_bytes(),
            line: self.line,
        })))
    }

    /// The first column in which the last row has this text.
    pub(crate) fn column_with(&self, text: &[u8]) -> Option<usize> {
        self.cells.iter().position(|cell| cell.as_bytes() == text)
    }

    /// Guesses a cell of the row after the next one, without reading on.
    #[inline]
    pub(crate) fn later_cell(&self, column: usize) -> Option<&[u8]> {
        let lines = self.batch.later_lines();
        let mut ends = memchr2_iter(self.layout.delimiter.unwrap_or(b'\n'), b'\n', lines);
        let start = match column {
            0 => 0,
            _ => ends.nth(column - 1)? + 1,
        };
        let cell = &lines[start..ends.next()?];
        Some(cell.strip_circumfix(b"\"", b"\"").unwrap_or(cell))
    }

    /// The names of the columns, without that of the checks.
    #[inline]
    pub(super) fn own_names(&self) -> &[String] {
        match (self.checks, &self.names[..]) {
            (Checks::Seen, [names @ .., _]) | (_, names) => names,
        }
    }

    #[inline]
    pub(super) fn without_check<'r>(&self, row: &'r str) -> &'r str {
        match (self.checks, self.layout.delimiter) {
            (Checks::Seen, Some(delimiter)) => row
                .rsplit_once(char::from(delimiter))
                .map_or(row, |(cells, _)| cells),
            _ => row,
        }
    }

    pub(super) fn doubt_at_start(&self) -> Option<Doubt> {
        let line = self.layout.skipped_table?;
        let skipped = self.layout.skipped_lines;
        let header = skipped + 1;
        let finding = format!(
            "rows of a table start here, above the header in line {header}, and were left out"
        );
        let advice = phrase!(
            "if they are records, move the header to the top, or give each table its own file; if they are only a title, add {}",
            setting("skip-lines", skipped)
        );
        Some(
            Doubt::at(Cause::SkippedTable, Place::line(&self.name, line), finding)
                .with_advice(advice),
        )
    }

    pub(super) fn doubts_at_end(&self) -> Vec<Doubt> {
        let markers = self.markers.iter();
        markers
            .filter_map(|markers| markers.doubt(&self.name, self.line))
            .chain(self.quotes.doubts())
            .chain(self.width.doubt(&self.name))
            .collect()
    }

    /// Removes each `'` that pasc would have put in front of a formula, or remembers it for a doubt.
    #[inline(never)]
    fn check_formulas(&mut self) {
        let cells = self.cells.iter().enumerate();
        let escaped = cells.filter(|(_, cell)| formulas::is_escaped(cell));
        for index in Vec::from_iter(escaped.map(|(index, _)| index)) {
            if self.unescapes || self.checks == Checks::Seen {
                self.cells.drop_first_byte(index);
            } else {
                self.escaped_formulas.entry(index).or_insert(self.line);
            }
        }
    }

    pub(super) fn escaped_formula(&self, is_unused: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        let (column, line) = self.escaped_formulas.iter().find_map(|(index, line)| {
            Some((
                self.names.get(*index).filter(|name| !is_unused(name))?,
                line,
            ))
        })?;
        let column = cited(column);
        let finding = format!(
            "a cell of {column} has a `'` in front of a formula's sign, as pasc and spreadsheets write such text"
        );
        let advice = phrase!("{} removes it", switch("unescape"));
        Some(
            Doubt::at(
                Cause::EscapedFormula,
                Place::line(&self.name, *line),
                finding,
            )
            .with_advice(advice),
        )
    }

    #[cold]
    fn look_for_decimal_comma(&mut self) {
        if self.layout.delimiter == Some(b',') && self.decimal_comma.is_none() {
            let found = self.cells.iter().find(|cell| has_decimal_comma(cell));
            self.decimal_comma = found.map(str::to_owned);
        }
    }

    #[cold]
    fn wrong_width(&mut self, expected: usize) -> Problem {
        let found = self.cells.iter().len();
        let mut advice = if found > expected {
            "a cell that contains the delimiter needs quotes".into()
        } else if found == self.width.columns
            && let Some(line) = self.width.doubtful_line()
        {
            phrase!(
                "if this row is right, line {line} has too many cells; a cell that contains the delimiter needs quotes"
            )
        } else if self.cells.iter().any(is_date) {
            phrase!(
                "if the missing cells are empty, add {}; otherwise, export the file again",
                switch("short-rows")
            )
        } else {
            phrase!(
                "if the table ends here, add {} with the start of this line, or else {}; if the missing cells are empty, add {}",
                setting("footer", "TEXT"),
                setting("skip-row", "TEXT"),
                switch("short-rows")
            )
        };
        if self.cells.misquoted.is_some() {
            advice = self.cells.advice_on_quotes();
        } else if self.width.first.is_none() {
            let header = self.layout.skipped_lines + 1;
            advice += phrase!(
                "; if line {header} is not the header, use {}",
                setting("skip-lines", "COUNT")
            );
        }
        let reason = format!(
            "expected {}, found {found}",
            counted(expected as u64, "cell")
        );
        let finding = format!("{reason} in {}", cited(self.cells.row())).into();
        self.refuse(reason.into(), finding)
            .with_advice(advice)
            .into()
    }

    #[cold]
    fn refuse(&mut self, reason: Phrase, finding: Phrase) -> Doubt {
        self.malformed = Some(Malformed {
            line: self.line,
            text: self.cells.row().into(),
            reason,
        });
        Doubt::at(
            Cause::Malformed,
            Place::line(&self.name, self.line),
            finding,
        )
    }

    #[inline(never)]
    fn check_quotes(&mut self) {
        if let Some(index) = self.cells.misquoted {
            self.quotes
                .note_misquoted(&self.cells, index, &self.name, self.line);
        }
        if self.window.line() == self.line + 1 {
            return;
        }
        self.joined_rows += 1;
        if let Some(delimiter) = self.layout.delimiter.map(char::from) {
            let mut names = self
                .header
                .iter()
                .flat_map(|header| header.split(delimiter).skip(1));
            let separator = Separator {
                delimiter,
                has_space: names.any(|name| name.starts_with(' ')),
            };
            self.quotes
                .note_lines(&self.cells, separator, &self.name, self.line);
        }
    }

    /// Reads the next row that holds data. Returns false at the end.
    #[inline(always)]
    fn next_row(&mut self, input: &mut impl BufRead) -> Result<bool, Unusable> {
        self.is_in_footer = false;
        let start = self.window.line();
        let Some(length) = self.take_line(input, start)? else {
            return Ok(false);
        };
        let needs_no_look = self.markers.is_none()
            && !self.cells.continues()
            && !self.cells.is_blank()
            && !self.cells.lone_last().is_some_and(is_closing)
            && !self.has_only_names();
        if needs_no_look {
            self.line = start;
            return Ok(true);
        }
        self.find_row(input, start, length)
    }

    /// Splits a line of the row that begins in line `start`, and returns its length. `None` at the end, and in the footer.
    #[inline(always)]
    fn take_line(
        &mut self,
        input: &mut impl BufRead,
        start: u64,
    ) -> Result<Option<usize>, Unusable> {
        let lines = self.batch.lines(self.window.bytes());
        let length = match lines.and_then(|lines| self.cells.take_plain(lines)) {
            Some(length) => {
                self.is_in_footer = self.markers.as_mut().is_some_and(|markers| {
                    markers.is_in_footer(self.cells.row(), start, self.header.as_deref())
                });
                length
            }
            None if let Some(length) = self.take_any_line(input, start)? => length,
            None => return Ok(None),
        };
        self.batch.skip_line(length);
        self.window.skip_line(length);
        Ok((!self.is_in_footer).then_some(length))
    }

    /// Goes on from a line of this length, past all rows that hold no data.
    #[inline(never)]
    fn find_row(
        &mut self,
        input: &mut impl BufRead,
        mut start: u64,
        mut length: usize,
    ) -> Result<bool, Unusable> {
        let mut skipped_bytes = 0;
        loop {
            if !self.cells.continues() {
                match self.sort_row(start)? {
                    Sort::Data => break,
                    Sort::Labelled => skipped_bytes = length + 1,
                    Sort::Filler => skipped_bytes += length + 1,
                }
                start = self.window.line();
            }
            self.window
                .check_gap(skipped_bytes)
                .map_err(|error| Unusable::read(self.place(start), &error))?;
            let Some(next) = self.take_line(input, start)? else {
                return Ok(false);
            };
            length = next;
        }
        self.line = start;
        Ok(true)
    }

    /// Counts a whole row, unless it holds data.
    fn sort_row(&mut self, start: u64) -> Result<Sort, Unusable> {
        if self.cells.is_blank() && !self.is_quoted_record() {
            self.empty_rows += 1;
        } else if self.cells.lone_last().is_some_and(is_closing) && self.checks != Checks::Declared
        {
            self.checks = Checks::Seen;
        } else if self
            .markers
            .as_mut()
            .is_some_and(|markers| markers.skips(&self.cells))
        {
            return Ok(Sort::Labelled);
        } else if self.has_only_names() && !self.is_quoted_record() {
            if !self
                .cells
                .iter()
                .zip(&self.names)
                .all(|(cell, name)| cell.is_empty() || name.eq_ignore_ascii_case(cell.trim()))
            {
                return Err(Unusable::file(
                    self.place(start),
                    "another table starts here, with its columns in a different order; give each table its own file",
                ));
            }
            self.repeated_headers += 1;
        } else {
            return Ok(Sort::Data);
        }
        Ok(Sort::Filler)
    }

    fn place(&self, line: u64) -> impl Display {
        std::fmt::from_fn(move |f| write!(f, "{}:{line}", self.name))
    }

    /// [`Table::take_line`] for a line that is not plain. It does not skip the line, and also gives the length of one in the footer.
    #[inline(never)]
    fn take_any_line(
        &mut self,
        input: &mut impl BufRead,
        start: u64,
    ) -> Result<Option<usize>, Unusable> {
        let length = self.window.line_length(input);
        let length = length.map_err(|error| Unusable::read(self.place(start), &error))?;
        if self.window.bytes().is_empty() && self.cells.continues() {
            let problem = self.cells.explain(Flaw::StrayQuote);
            return Err(Unusable::file(self.place(start), problem));
        } else if self.window.bytes().is_empty() {
            return Ok(None);
        }
        let line = text_of(&self.window, length, self.place(start))?;
        if let Some(markers) = &mut self.markers
            && !self.cells.continues()
            && markers.is_in_footer(line, start, self.header.as_deref())
        {
            self.is_in_footer = true;
            return Ok(Some(length));
        }
        // pasc writes a text with its own line endings.
        let is_exact = self.cells.continues() && (self.unescapes || self.checks == Checks::Seen);
        let ending = if is_exact {
            self.window.last_ending()
        } else {
            "\n"
        };
        self.cells
            .push_line_after(ending, line)
            .map_err(|flaw| Unusable::file(self.place(start), self.cells.explain(flaw)))?;
        Ok(Some(length))
    }

    /// Whether a quote sets the row apart from the header. That is how pasc writes a record that looks blank, or like the header.
    #[cold]
    fn is_quoted_record(&self) -> bool {
        self.cells.row().starts_with('"')
            && self.cells.used() > 0
            && self
                .header
                .as_ref()
                .is_none_or(|header| !header.starts_with('"'))
    }

    /// Whether the row is a header again, in any case and order.
    #[inline(always)]
    fn has_only_names(&self) -> bool {
        let is_in_row = |index: usize| self.cells.contains(&self.names[index]);
        // With one cell for each name, a plain row has no room for anything else.
        let (cells, bytes) = (self.cells.iter().len(), self.cells.row().len());
        let is_longer = self.cells.is_plain
            && cells == self.distinct_names
            && bytes >= self.least_header_bytes + cells;
        self.width.named > 1
            && bytes >= self.least_header_bytes
            && (self.header.as_deref() == Some(self.cells.row())
                || !is_longer && self.longest_name.is_some_and(is_in_row) && self.has_all_names())
    }

    #[cold]
    fn has_all_names(&self) -> bool {
        let names = &self.names[..self.width.named];
        let mut named = names.iter().filter(|name| !name.starts_with(NUMBERED));
        names.len() <= MAX_COMPARED_NAMES
            && named.clone().all(|name| self.cells.contains(name))
            && named.nth(1).is_some()
    }

    pub(super) fn notes(&self) -> Vec<Phrase> {
        let mut parts = Vec::new();
        match self.layout.delimiter {
            _ if self.errors.is_some() => {}
            None | Some(b',') => {}
            Some(b';') => parts.push("semicolons between columns".into()),
            Some(b'\t') => parts.push("tabs between columns".into()),
            Some(other) => parts.push(format!("`{}` between columns", other.escape_ascii()).into()),
        }
        if self.is_header_assumed {
            let line = self.layout.skipped_lines + 1;
            parts.push(phrase!(
                "took line {line} for the header ({} reads it as data)",
                switch("no-header")
            ));
        }
        let [footer_lines, skipped_rows] = self
            .markers
            .as_ref()
            .map_or([0; 2], |it| [it.footer_lines, it.skipped_rows]);
        let counts = [
            (
                "read",
                self.joined_rows,
                "row",
                " with a line break inside quotes",
            ),
            (
                "skipped",
                self.layout.skipped_lines,
                "line",
                " above the table",
            ),
            ("skipped", self.empty_rows, "empty row", ""),
            ("skipped", self.repeated_headers, "repeated header", ""),
            ("skipped", skipped_rows, "row", " with a label"),
            ("skipped", footer_lines, "line", " below the table"),
        ];
        for (verb, count, noun, rest) in counts.into_iter().filter(|(_, count, ..)| *count > 0) {
            parts.push(format!("{verb} {}{rest}", counted(count, noun)).into());
        }
        if self.cells.trimmed > 0 {
            let cells = counted(self.cells.trimmed, "cell");
            parts.push(phrase!(
                "trimmed the spaces around {cells} ({} keeps them)",
                switch("keep-spaces")
            ));
        }
        let name = &self.name;
        let note =
            (!parts.is_empty()).then(|| phrase!("note: {name}: {}", Phrase::joined(&parts, "; ")));
        Vec::from_iter(note)
    }
}

/// The name of a column that has none.
fn numbered(index: usize) -> String {
    format!("{NUMBERED}{}", index + 1)
}
