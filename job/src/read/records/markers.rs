//! Leaves out the lines that `--footer` and `--skip-row` mark, and notices if the footer is missing, or if the table goes on below it.
//!
//! A row that only starts like a marker is still a record if it looks like one, as `Total Garden Care` does.

use super::cells::Cells;
use super::header::Kind;
use super::{TableOptions, counted};
use crate::read::odd_rows::is_date;
use crate::read::odd_rows::labels::{Label, head, words};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option};
use pasc_traces::plan::binding::position;
use pasc_traces::spelling::{cited, names};

/// How many rows show what a row of the table can hold.
const SAMPLED_ROWS: u64 = 200;
/// This many wide lines can be remarks even below a shorter table.
const MAX_REMARKS: u64 = 5;
/// In a table of names and numbers, only such a word tells a remark such as `Average,5` from a row.
const FIGURES: [&str; 10] = [
    "average",
    "mean",
    "median",
    "minimum",
    "maximum",
    "count",
    "anzahl",
    "durchschnitt",
    "tax",
    "vat",
];

pub(super) struct Markers {
    footer: Option<String>,
    /// The column that the footer's text must be in.
    footer_column: Option<usize>,
    /// Each text, and the column that it must be in.
    skipped: Vec<(Option<usize>, String)>,
    delimiter: Option<u8>,
    /// Splits the lines that may belong to the footer.
    cells: Cells,
    rows: u64,
    /// What each column holds in the first rows, without repeats.
    columns: Vec<Vec<Kind>>,
    pub(super) skipped_rows: u64,
    pub(super) footer_lines: u64,
    /// The last line that starts as the footer does, but was read as a record.
    lookalike: Option<u64>,
    /// The lines after the first that are as wide as a row.
    wide_lines: u64,
    /// Those of them that name no figure, such as an average.
    unexplained_lines: u64,
    /// The first line that holds what a row does, or with which the wide lines outnumber the rows.
    lost_line: Option<u64>,
}

impl Markers {
    /// `None` if no option marks a line.
    pub(super) fn new(
        delimiter: Option<u8>,
        options: &TableOptions,
        header: &[String],
    ) -> Result<Option<Markers>, Phrase> {
        let index_of = |column: &str| {
            let is_named = |name: &String| name == column || names::alike(name, column);
            let named = header.iter().position(is_named);
            named.or(position(column.trim_start_matches(super::table::NUMBERED)))
        };
        let mut skipped = Vec::new();
        for marker in &options.skipped_rows {
            let Some((column, text)) = marker.split_once('=') else {
                skipped.push((None, marker.clone()));
                continue;
            };
            let index = index_of(column).ok_or_else(|| {
                let column = cited(column);
                phrase!("there is no column {column} for {}", option("skip-row"))
            })?;
            skipped.push((Some(index), text.to_owned()));
        }
        // A line can also start with a text such as `Total = 5`.
        let footer = options.footer.as_deref();
        let in_column = footer.and_then(|footer| {
            let (column, text) = footer.split_once('=')?;
            Some((index_of(column)?, text))
        });
        Ok(
            (options.footer.is_some() || !skipped.is_empty()).then(|| Markers {
                footer: in_column
                    .map(|(_, text)| text)
                    .or(footer)
                    .map(str::to_owned),
                footer_column: in_column.map(|(column, _)| column),
                skipped,
                delimiter,
                cells: Cells::new(delimiter, options),
                rows: 0,
                columns: vec![Vec::new(); header.len()],
                skipped_rows: 0,
                footer_lines: 0,
                lookalike: None,
                wide_lines: 0,
                unexplained_lines: 0,
                lost_line: None,
            }),
        )
    }

    pub(super) fn note_row(&mut self, row: &Cells) {
        self.rows += 1;
        if self.rows > SAMPLED_ROWS {
            return;
        }
        let width = self.columns.len().max(row.iter().len());
        self.columns.resize_with(width, Vec::new);
        for (kinds, kind) in self.columns.iter_mut().zip(row.iter().map(kind)) {
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
    }

    /// Whether `--skip-row` leaves a row out. Only a marker that names its column can take a row with a date.
    #[inline]
    pub(super) fn skips(&mut self, row: &Cells) -> bool {
        let is_marked = self.skipped.iter().any(|(column, text)| match column {
            Some(column) => is_labelled(row.get(*column), text),
            None if row.row() == text => true,
            None => {
                self.starts_with(row.row(), text)
                    && !row.iter().any(is_date)
                    && (is_whole(first_value(row), text) || !self.resembles_record(row, text))
            }
        });
        self.skipped_rows += u64::from(is_marked);
        is_marked
    }

    /// Whether a line is the footer, or below it.
    #[inline]
    pub(super) fn is_in_footer(&mut self, line: &str, number: u64, header: Option<&str>) -> bool {
        let starts_so = self
            .footer
            .as_ref()
            .is_some_and(|text| match self.footer_column {
                Some(_) => line.contains(text),
                None => self.starts_with(line, text),
            });
        (starts_so || self.footer_lines > 0)
            && self.take_footer_line(line, number, header, starts_so)
    }

    #[cold]
    fn take_footer_line(
        &mut self,
        line: &str,
        number: u64,
        header: Option<&str>,
        starts_so: bool,
    ) -> bool {
        let is_split = self.cells.split_alone(line);
        let text = self.footer.as_deref().unwrap_or_default();
        let is_footer = starts_so
            && match self.footer_column {
                Some(column) => is_split && is_labelled(self.cells.get(column), text),
                None => is_whole(first_value(&self.cells), text),
            };
        if self.footer_lines > 0 {
            self.check_remark(number, is_footer || header == Some(line), is_split);
        } else if self.footer_column.is_some() && !is_footer {
            return false;
        } else if is_split
            && !is_footer
            && (self.resembles_record(&self.cells, text)
                || self.is_wide() && self.cells.iter().any(is_date))
        {
            self.lookalike = Some(number);
            return false;
        }
        self.footer_lines += 1;
        true
    }

    /// A marker's text may come after empty cells, and in quotes.
    fn starts_with(&self, line: &str, marker: &str) -> bool {
        let text = line.trim_start_matches([' ', '"', self.delimiter.map_or(' ', char::from)]);
        let starts_in_quotes = || {
            text.split_once('"').is_some_and(|(cell, rest)| {
                marker
                    .strip_prefix(cell)
                    .is_some_and(|end| rest.starts_with(end))
            })
        };
        line.starts_with(marker)
            || text.starts_with(marker)
            || line.contains('"') && starts_in_quotes()
    }

    /// Whether a row holds what the rows before it have held. The first row must be full.
    fn fits(&self, row: &Cells) -> bool {
        let mut columns = self.columns.iter().zip(row.iter().map(kind));
        row.iter().len() >= self.columns.len()
            && columns
                .all(|(kinds, kind)| kinds.contains(&kind) || self.rows == 0 && kind != Kind::Empty)
    }

    /// A payment that is still pending lacks only the date at its start. A marker that starts with the delimiter takes such a row too.
    fn resembles_record(&self, row: &Cells, marker: &str) -> bool {
        let mut rest = self.columns.iter().zip(row.iter().map(kind)).skip(1);
        self.fits(row)
            || row.get(0).is_empty()
                && !row.row().starts_with(marker)
                && row.iter().len() >= self.columns.len().max(3)
                && rest.all(|(kinds, kind)| {
                    kinds.contains(&kind) || self.rows == 0 && kind != Kind::Empty
                })
    }

    /// Whether the last line has the cells of a row, and fills more than half of them.
    fn is_wide(&self) -> bool {
        let filled = self.cells.iter().filter(|cell| !cell.is_empty()).count();
        self.cells.iter().len() >= self.columns.len() && 2 * filled > self.columns.len()
    }

    /// Examines a line below the footer.
    fn check_remark(&mut self, number: u64, is_repeated: bool, is_split: bool) {
        let is_figure = self.cells.iter().any(|cell| {
            Label::of(cell) > Label::None || words(cell).any(|word| FIGURES.contains(&&*word))
        });
        let is_wide = self.is_wide();
        self.wide_lines += u64::from(is_wide);
        self.unexplained_lines += u64::from(is_wide && !is_figure);
        let is_dated = self.cells.iter().any(is_date);
        let is_row = is_split && self.fits(&self.cells) && (is_dated || is_wide && !is_figure)
            || is_dated && self.rows == 0 && self.cells.iter().len() >= self.columns.len();
        if is_repeated || is_row || self.wide_lines > self.rows.max(MAX_REMARKS) {
            self.lost_line.get_or_insert(number);
        }
    }

    pub(super) fn doubt(&self, file: &str, last_line: u64) -> Option<Doubt> {
        if let Some(footer) = self.footer.as_deref().filter(|_| self.footer_lines == 0) {
            let (name, footer) = (option("footer"), cited(footer));
            let finding = phrase!(
                "{file} seems to be cut off, because it lacks its {} {footer}",
                name
            );
            let mut advice = phrase!("export it again");
            if let Some(line) = self.lookalike {
                advice += phrase!(
                    "; if line {line} is the footer, give {} its whole first cell",
                    name
                );
            }
            return Some(Doubt::new(Cause::CutOff, Place::file(file), finding).with_advice(advice));
        }
        match (self.lost_line, self.unexplained_lines) {
            (Some(line), _) => {
                let finding = phrase!(
                    "the table goes on here, after {} has ended it",
                    option("footer")
                );
                let advice = phrase!(
                    "leave out subtotals with {} instead, or give each table its own file",
                    option("skip-row")
                );
                Some(
                    Doubt::at(Cause::SkippedTable, Place::line(file, line), finding)
                        .with_advice(advice),
                )
            }
            (None, 0) => None,
            (None, lines) => {
                let lines = counted(lines, "further line");
                let finding = phrase!(
                    "{} ended the table after line {last_line}, and skipped {lines} that could be data",
                    option("footer")
                );
                Some(
                    Doubt::at(Cause::SkippedTable, Place::file(file), finding)
                        .with_advice("if so, give it a longer text"),
                )
            }
        }
    }
}

fn first_value(row: &Cells) -> &str {
    row.iter().find(|cell| !cell.is_empty()).unwrap_or_default()
}

fn is_labelled(cell: &str, marker: &str) -> bool {
    cell.starts_with(marker) && is_whole(cell, marker)
}

/// Whether a marker is a cell's whole label, or goes on beyond the cell.
fn is_whole(cell: &str, marker: &str) -> bool {
    let marker = marker.trim_start_matches('"');
    !cell.is_empty() && marker.starts_with(cell)
        || !marker.is_empty() && head(cell) == marker.trim_end()
}

fn kind(cell: &str) -> Kind {
    match Kind::of(cell) {
        Kind::Year => Kind::Value,
        other => other,
    }
}
