//! Skips the lines from `--footer` on, and notices if the table goes on among them.

use super::cells::Cells;
use super::header::Kind;
use super::totals::is_label;
use super::{TableOptions, counted};
use crate::doubt::{Cause, Doubt};

pub(super) struct Footer {
    start: String,
    delimiter: Option<u8>,
    cells: Cells,
    /// What the first row of the table holds.
    kinds: Vec<Kind>,
    pub(super) lines: u64,
    /// The lines after the first that are as wide as a row.
    wide_lines: u64,
    /// The first of these that also holds what a row does.
    lost_line: Option<u64>,
}

impl Footer {
    pub(super) fn new(delimiter: Option<u8>, options: &TableOptions) -> Option<Footer> {
        Some(Footer {
            start: options.footer.clone()?,
            delimiter,
            cells: Cells::new(delimiter, options),
            kinds: Vec::new(),
            lines: 0,
            wide_lines: 0,
            lost_line: None,
        })
    }

    pub(super) fn note_row(&mut self, row: &Cells) {
        if self.kinds.is_empty() {
            self.kinds.extend(row.iter().map(kind));
        }
    }

    /// A footer's text may come after empty cells, and in quotes.
    pub(super) fn includes(&self, line: &str) -> bool {
        let text = line.trim_start_matches([' ', '"', self.delimiter.map_or(' ', char::from)]);
        self.lines > 0 || line.starts_with(&self.start) || text.starts_with(&self.start)
    }

    pub(super) fn skip(&mut self, line: &str, number: u64, width: usize, header: Option<&str>) {
        self.lines += 1;
        let cells = line.split(self.delimiter.map_or('\n', char::from));
        let is_wide = cells.clone().count() >= width
            && 2 * cells.filter(|cell| !cell.is_empty()).count() > width;
        if is_wide && self.lines > 1 {
            self.wide_lines += 1;
            if self.lost_line.is_none() && (header == Some(line) || self.is_row(line)) {
                self.lost_line = Some(number);
            }
        }
    }

    fn is_row(&mut self, line: &str) -> bool {
        // In a table of names and numbers, a remark such as `Average,5` looks like any row.
        let is_distinct = self.kinds.first() == Some(&Kind::Value)
            || self
                .kinds
                .iter()
                .filter(|kind| **kind == Kind::Text)
                .count()
                > 1;
        is_distinct
            && self.cells.push_line(line).is_ok()
            && !self.cells.continues()
            && self.cells.iter().map(kind).eq(self.kinds.iter().copied())
            && !self.cells.iter().any(is_label)
    }

    pub(super) fn doubt(&self, file: &str) -> Option<Doubt> {
        let line = self.lost_line?;
        let text = format!(
            "{file}:{line}: the table goes on here, after `--footer` has ended it; give `--footer` a longer text, or give each table its own file"
        );
        Some(Doubt::new(Cause::SkippedTable, text))
    }

    /// For lines that are too unlike the rows to raise a doubt.
    pub(super) fn warning(&self, file: &str, last_line: u64) -> Option<String> {
        if self.wide_lines == 0 || self.lost_line.is_some() {
            return None;
        }
        let lines = counted(self.wide_lines, "further line");
        Some(format!(
            "warning: {file}: `--footer` ended the table after line {last_line}, and skipped {lines} that could be data; if so, give it a longer text"
        ))
    }
}

fn kind(cell: &str) -> Kind {
    match Kind::of(cell) {
        Kind::Year => Kind::Value,
        other => other,
    }
}
