//! Skips the lines from `--footer` on, and notices if the table goes on among them.

use super::cells::Cells;
use super::header::Kind;
use super::totals::{has_word, is_label};
use super::{TableOptions, counted};
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_traces::phrase::option;

/// How many rows show what a row of the table can hold.
const SAMPLED_ROWS: u64 = 200;
/// This many wide lines can be remarks even below a shorter table.
const MAX_REMARKS: u64 = 5;
/// In a table of names and numbers, only such a word tells a remark such as `Average,5` from a row.
const FIGURES: [&str; 12] = [
    "average",
    "mean",
    "median",
    "minimum",
    "maximum",
    "count",
    "balance",
    "saldo",
    "anzahl",
    "durchschnitt",
    "tax",
    "vat",
];

pub(super) struct Footer {
    start: String,
    delimiter: Option<u8>,
    cells: Cells,
    rows: u64,
    /// What each column holds in the first rows, without repeats.
    columns: Vec<Vec<Kind>>,
    pub(super) lines: u64,
    /// The lines after the first that are as wide as a row.
    wide_lines: u64,
    /// Those of them that name no figure, such as an average.
    unexplained_lines: u64,
    /// The first line that holds what a row does, or with which the wide lines outnumber the rows.
    lost_line: Option<u64>,
}

impl Footer {
    pub(super) fn new(delimiter: Option<u8>, options: &TableOptions) -> Option<Footer> {
        Some(Footer {
            start: options.footer.clone()?,
            delimiter,
            cells: Cells::new(delimiter, options),
            rows: 0,
            columns: Vec::new(),
            lines: 0,
            wide_lines: 0,
            unexplained_lines: 0,
            lost_line: None,
        })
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

    /// A footer's text may come after empty cells, and in quotes.
    pub(super) fn includes(&self, line: &str) -> bool {
        let text = line.trim_start_matches([' ', '"', self.delimiter.map_or(' ', char::from)]);
        let starts_in_quotes = text.split_once('"').is_some_and(|(cell, rest)| {
            let end = self.start.strip_prefix(cell);
            end.is_some_and(|end| rest.starts_with(end))
        });
        self.lines > 0
            || line.starts_with(&self.start)
            || text.starts_with(&self.start)
            || starts_in_quotes
    }

    pub(super) fn skip(&mut self, line: &str, number: u64, width: usize, header: Option<&str>) {
        self.lines += 1;
        let cells = line.split(self.delimiter.map_or('\n', char::from));
        if self.lines == 1 || cells.clone().count() < width {
            return;
        }
        let is_wide = 2 * cells.filter(|cell| !cell.is_empty()).count() > width;
        self.wide_lines += u64::from(is_wide);
        self.unexplained_lines += u64::from(is_wide && !has_word(line, &FIGURES));
        let outnumbers_rows = self.wide_lines > self.rows.max(MAX_REMARKS);
        if self.lost_line.is_none()
            && (header == Some(line) || outnumbers_rows || self.is_row(line))
        {
            self.lost_line = Some(number);
        }
    }

    fn is_row(&mut self, line: &str) -> bool {
        if self.cells.push_line(line).is_err()
            || self.cells.continues()
            || self.cells.iter().any(is_label)
        {
            return false;
        }
        let shape = Vec::from_iter(self.cells.iter().map(kind));
        let texts = shape.iter().filter(|kind| **kind == Kind::Text).count();
        let has_value = shape.contains(&Kind::Value);
        let is_figure = self.cells.iter().any(|cell| has_word(cell, &FIGURES));
        let is_distinct = shape.first() == Some(&Kind::Value)
            || texts > 1
            || texts == 1 && has_value && !is_figure;
        if self.rows == 0 {
            // Without any row above it, the footer is probably in the wrong place.
            return is_distinct && has_value;
        }
        let mut columns = self.columns.iter().zip(&shape);
        is_distinct && columns.all(|(kinds, kind)| kinds.contains(kind))
    }

    pub(super) fn doubt(
        &self,
        file: &str,
        last_line: u64,
        ends_inside_line: bool,
    ) -> Option<Doubt> {
        if self.lines == 0 && self.rows > 0 && ends_inside_line {
            let text = phrase!(
                "{file} seems to be cut off: it ends without its {}, and its last line has no end; export it again",
                option("footer")
            );
            return Some(Doubt::new(Cause::CutOff, text));
        }
        let text = match (self.lost_line, self.unexplained_lines) {
            (Some(line), _) => phrase!(
                "{file}:{line}: the table goes on here, after {} has ended it; give {} a longer text, or give each table its own file",
                option("footer"),
                option("footer")
            ),
            (None, 0) => return None,
            (None, lines) => {
                let lines = counted(lines, "further line");
                phrase!(
                    "{file}: {} ended the table after line {last_line}, and skipped {lines} that could be data; if so, give it a longer text",
                    option("footer")
                )
            }
        };
        Some(Doubt::new(Cause::SkippedTable, text))
    }
}

fn kind(cell: &str) -> Kind {
    match Kind::of(cell) {
        Kind::Year => Kind::Value,
        other => other,
    }
}
