//! The records of a CSV or TSV file: its rows, under the names of its header.

use super::cells::{Cells, Flaw};
use super::header::{self, Layout, Wanted};
use super::{Found, Member, Options, Raw};
use crate::spelling::{cited, names};
use crate::text::Encoding;
use crate::unusable::{Problem, Unusable};
use crate::window::Window;
use smallvec::SmallVec;
use std::borrow::Cow;
use std::io::BufRead;

/// The labels of a row that sums up the others, without case and punctuation.
const TOTALS: [&str; 8] = [
    "total",
    "totals",
    "grandtotal",
    "sum",
    "summe",
    "gesamt",
    "totaal",
    "totale",
];

/// The start of the name of a column that has none.
pub(super) const NUMBERED: &str = "column_";
/// Looking for a header in another order takes quadratic time.
const MAX_COMPARED_NAMES: usize = 200;

pub(super) struct Table {
    name: String,
    window: Window,
    charset: Charset,
    cells: Cells,
    pub(super) layout: Layout,
    pub(super) names: Vec<String>,
    /// The header as it is written. Joined files repeat it.
    pub(super) header: Option<String>,
    /// The columns up to the last one that has a name.
    named_width: usize,
    /// The cells of each row. The first row decides whether rows end with a delimiter.
    width: Option<usize>,
    has_short_rows: bool,
    footer: Option<String>,
    /// The line on which the last row starts.
    pub(super) line: u64,
    /// The first cell of the last record that is not empty.
    last_label: String,
    empty_rows: u64,
    repeated_headers: u64,
    footer_lines: u64,
    pub(super) is_in_footer: bool,
    /// The lines after the start of the footer that are as wide as a row.
    rows_in_footer: u64,
    /// The rows with a line break inside quotes.
    joined_rows: u64,
    /// Whether neither the program nor an option confirms the header.
    is_header_assumed: bool,
}

/// The first line that is not ASCII decides between UTF-8 and Windows-1252, and later lines must agree.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Charset {
    Unknown,
    Unicode,
    Windows,
}

impl Charset {
    fn decode<'l>(&mut self, line: &'l [u8]) -> Result<Cow<'l, str>, &'static str> {
        match (*self, str::from_utf8(line)) {
            (Charset::Unicode, Ok(text)) => Ok(text.into()),
            (_, Ok(text)) if text.is_ascii() => Ok(text.into()),
            (Charset::Windows, Ok(_)) => Err("this line is UTF-8, but earlier lines are not"),
            (_, Ok(text)) => {
                *self = Charset::Unicode;
                Ok(text.into())
            }
            (Charset::Unicode, Err(_)) => Err("this line is not valid in the encoding of the file"),
            (_, Err(_)) => {
                // Western languages have few special letters in a row, and leave these five bytes unused.
                let has_run = line
                    .windows(4)
                    .any(|run| run.iter().all(|byte| !byte.is_ascii()) && run[0] != run[1]);
                if has_run
                    || line
                        .iter()
                        .any(|byte| b"\x81\x8d\x8f\x90\x9d".contains(byte))
                {
                    return Err("this line is not UTF-8, and does not look like Windows-1252");
                }
                *self = Charset::Windows;
                Ok(encoding_rs::WINDOWS_1252
                    .decode_without_bom_handling(line)
                    .0)
            }
        }
    }
}

impl Table {
    pub(super) fn open(
        name: &str,
        mut window: Window,
        input: &mut impl BufRead,
        options: &Options,
        wanted: Option<&[Wanted]>,
    ) -> Result<Table, Unusable> {
        let unreadable = |error| Unusable::read(name, &error);
        let mut layout =
            header::find(&mut window, input, &options.table, wanted).map_err(unreadable)?;
        layout.delimiter = options.table.delimiter.or(layout.delimiter);
        let is_unicode = options.encoding.is_some() || window.encoding() != Encoding::Utf8;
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
            let text = format!(
                "this row looks like data; if the table has no header, add `--no-header`, and if this is its header, add `--skip-lines {skipped}`"
            );
            return Err(Unusable::file(format_args!("{name}:{}", skipped + 1), text));
        }
        let mut table = Table {
            name: name.to_owned(),
            window,
            charset: if is_unicode {
                Charset::Unicode
            } else {
                Charset::Unknown
            },
            cells: Cells::new(layout.delimiter, &options.table),
            layout,
            names: Vec::new(),
            header: None,
            named_width: 0,
            width: None,
            has_short_rows: options.table.has_short_rows,
            footer: None,
            line: 0,
            last_label: String::new(),
            empty_rows: 0,
            repeated_headers: 0,
            footer_lines: 0,
            is_in_footer: false,
            rows_in_footer: 0,
            joined_rows: 0,
            is_header_assumed,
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
            table.named_width = table.cells.used();
            table.header = Some(table.cells.row().to_owned());
            table.cells.trimmed = 0;
        }
        table.footer.clone_from(&options.table.footer);
        Ok(table)
    }

    pub(super) fn read<T>(
        &mut self,
        input: &mut impl BufRead,
        take: impl FnOnce(Found) -> T,
    ) -> Result<Option<T>, Problem> {
        if !self.next_row(input).map_err(Problem::Broken)? {
            return Ok(None);
        }
        self.check_width()?;
        let label = self.cells.iter().find(|cell| !cell.is_empty());
        label.unwrap_or_default().clone_into(&mut self.last_label);
        let between_commas = self.layout.delimiter == Some(b',');
        let members = self
            .names
            .iter()
            .zip(self.cells.iter().chain(std::iter::repeat("")))
            .map(|(name, text)| Member {
                name: name.into(),
                value: Raw::Cell {
                    text,
                    between_commas,
                },
            });
        Ok(Some(take(Found {
            members: &SmallVec::<[Member; 16]>::from_iter(members),
            text: self.cells.row().as_bytes(),
        })))
    }

    fn check_width(&mut self) -> Result<(), Problem> {
        let found = self.cells.iter().len();
        if self.names.is_empty() {
            self.names = (0..found).map(numbered).collect();
        }
        let fits = self
            .width
            .map_or(found >= self.named_width, |width| found == width);
        if (fits || self.has_short_rows) && self.cells.used() <= self.names.len() {
            self.width = Some(found);
            return Ok(());
        }
        let expected = self
            .width
            .filter(|width| *width != found)
            .unwrap_or(self.names.len());
        let mut advice = String::from(if found > expected {
            "a cell that contains the delimiter needs quotes"
        } else {
            "if the table ends here, add `--footer TEXT` with the start of this line; if the missing cells are empty, add `--short-rows`"
        });
        if self.width.is_none() {
            advice += &format!(
                "; if line {} is not the header, use `--skip-lines COUNT`",
                self.layout.skipped_lines + 1
            );
        }
        Err(Problem::Malformed(format!(
            "{}:{}: expected {}, found {found} in {}; {advice}",
            self.name,
            self.line,
            counted(expected as u64, "cell"),
            cited(self.cells.row())
        )))
    }

    /// Reads the next row that holds data. Returns false at the end.
    fn next_row(&mut self, input: &mut impl BufRead) -> Result<bool, Unusable> {
        self.is_in_footer = false;
        let mut skipped_bytes = 0;
        let mut start = 0;
        loop {
            if !self.cells.continues() {
                start = self.window.line();
            }
            let place = std::fmt::from_fn(|f| write!(f, "{}:{start}", self.name));
            self.window
                .check_gap(skipped_bytes)
                .map_err(|error| Unusable::read(&place, &error))?;
            let length = self
                .window
                .line_length(input)
                .map_err(|error| Unusable::read(&place, &error))?;
            if self.window.bytes().is_empty() {
                return if self.cells.continues() {
                    Err(Unusable::file(place, Flaw::StrayQuote.text()))
                } else {
                    Ok(false)
                };
            }
            let line = self.charset.decode(&self.window.bytes()[..length]).map_err(|problem| {
                Unusable::file(&place, format!("{problem}; name the encoding, as in `--encoding windows-1251` or `--encoding shift_jis`"))
            })?;
            let starts_footer = |footer: &str| {
                !self.cells.continues() && is_footer(&line, footer, self.layout.delimiter)
            };
            if self.footer_lines > 0 || self.footer.as_deref().is_some_and(starts_footer) {
                let cells = line.split(self.layout.delimiter.map_or('\n', char::from));
                let is_row = cells.clone().count() >= self.names.len()
                    && 2 * cells.filter(|cell| !cell.is_empty()).count() > self.names.len();
                self.rows_in_footer += u64::from(is_row && self.footer_lines > 0);
                self.footer_lines += 1;
                self.is_in_footer = true;
                self.window.skip_line(length);
                return Ok(false);
            }
            self.cells
                .push_line(&line)
                .map_err(|flaw| Unusable::file(&place, flaw.text()))?;
            self.window.skip_line(length);
            if self.cells.continues() {
                continue;
            } else if self.cells.is_blank() {
                self.empty_rows += 1;
            } else if self.has_only_names() {
                if !self
                    .cells
                    .iter()
                    .zip(&self.names)
                    .all(|(cell, name)| cell.is_empty() || name.eq_ignore_ascii_case(cell.trim()))
                {
                    return Err(Unusable::file(
                        place,
                        "another table starts here, with its columns in a different order; give each table its own `--trace`",
                    ));
                }
                self.repeated_headers += 1;
            } else {
                self.line = start;
                self.joined_rows += u64::from(self.window.line() > start + 1);
                return Ok(true);
            }
            skipped_bytes += length + 1;
        }
    }

    /// Whether the row is a header again, in any case and order.
    fn has_only_names(&self) -> bool {
        let mut named = self.names[..self.named_width]
            .iter()
            .filter(|name| !name.starts_with(NUMBERED));
        let is_in_row = |name: &String| {
            self.cells
                .iter()
                .any(|cell| name.eq_ignore_ascii_case(cell))
        };
        let is_same = self.header.as_deref() == Some(self.cells.row());
        self.named_width > 1
            && (is_same
                || self.named_width <= MAX_COMPARED_NAMES
                    && named.clone().all(is_in_row)
                    && named.nth(1).is_some())
    }

    pub(super) fn notes(&self) -> Vec<String> {
        let mut parts = Vec::new();
        match self.layout.delimiter {
            None | Some(b',') => {}
            Some(b';') => parts.push("semicolons between columns".to_owned()),
            Some(b'\t') => parts.push("tabs between columns".to_owned()),
            Some(other) => parts.push(format!("`{}` between columns", other.escape_ascii())),
        }
        if self.charset == Charset::Windows {
            parts.push("read as Windows-1252 (`--encoding` names another encoding)".to_owned());
        } else if self.window.encoding() != Encoding::Utf8 {
            parts.push("read as UTF-16".to_owned());
        }
        if self.is_header_assumed {
            parts.push(format!(
                "took line {} for the header (`--no-header` reads it as data)",
                self.layout.skipped_lines + 1
            ));
        }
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
            ("skipped", self.footer_lines, "line", " below the table"),
            (
                "trimmed the spaces around",
                self.cells.trimmed,
                "cell",
                " (`--keep-spaces` keeps them)",
            ),
        ];
        for (verb, count, noun, rest) in counts.into_iter().filter(|(_, count, ..)| *count > 0) {
            parts.push(format!("{verb} {}{rest}", counted(count, noun)));
        }
        let mut notes = Vec::from_iter(
            (!parts.is_empty()).then(|| format!("note: {}: {}", self.name, parts.join("; "))),
        );
        if self.rows_in_footer > 0 {
            let lines = counted(self.rows_in_footer, "further line");
            notes.push(format!("warning: {}: `--footer` ended the table after line {}, and skipped {lines} that could be data; if so, give it a longer text", self.name, self.line));
        }
        if TOTALS.contains(&&*names::folded(&self.last_label)) {
            let label = cited(&self.last_label);
            notes.push(format!("warning: {}:{}: this row looks like a line of totals; to leave it out, add `--footer` with the text {label}", self.name, self.line));
        }
        notes
    }
}

/// A footer's text may come after empty cells, and in quotes.
fn is_footer(line: &str, footer: &str, delimiter: Option<u8>) -> bool {
    let text = line.trim_start_matches([' ', '"', delimiter.map_or(' ', char::from)]);
    line.starts_with(footer) || text.starts_with(footer)
}

/// The name of a column that has none.
fn numbered(index: usize) -> String {
    format!("{NUMBERED}{}", index + 1)
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
