//! Checks the number of cells in each row of a table.
//!
//! Some programs end every row with a delimiter, but not the header. So a row may have more cells than the header, if those are empty
//! and the other rows agree. But a *long* row also arises if a delimiter splits a value and the last column is empty, as in
//! `Bob,1,250.00,`. So long rows raise a doubt unless some of them are unambiguous.

use super::TableOptions;
use super::cells::Cells;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase::option;
use pasc_traces::{Unusable, phrase};

/// Once a table has this many votes, its long rows are no longer examined.
const ENOUGH_VOTES: i64 = 100;

#[derive(Default)]
pub(super) struct Width {
    /// The cells of the header, or else of the first row.
    pub(super) columns: usize,
    /// The columns up to the last one that has a name.
    pub(super) named: usize,
    /// Whether the program cannot read an empty cell in the last column.
    pub(super) needs_last_value: bool,
    /// Whether the header has spaces next to its delimiters.
    pub(super) is_spaced: bool,
    allows_short_rows: bool,
    required: Option<u64>,
    /// The cells of the first row.
    pub(super) first: Option<usize>,
    /// Whether a row has ended with a value, rather than with a delimiter.
    has_bare_end: bool,
    /// The line of the first row that has more cells than the header.
    long_line: Option<u64>,
    /// The line of the first such row that is also longer than the first row.
    longer_line: Option<u64>,
    /// The long rows that have no split value, minus the rows that were refused for being as wide as the header.
    votes: i64,
}

impl Width {
    pub(super) fn new(options: &TableOptions) -> Width {
        Width {
            allows_short_rows: options.has_short_rows,
            required: options.width,
            ..Width::default()
        }
    }

    /// Without a header, only their number shows that the columns have changed.
    pub(super) fn check_first(&self, file: &str) -> Result<(), Unusable> {
        let found = self.columns;
        let Some(required) = self.required.filter(|it| *it != found as u64) else {
            return Ok(());
        };
        let text = phrase!(
            "it has {found} columns, but {} says {required}; check which column has each field now",
            option("width")
        );
        Err(Unusable::file(file, text))
    }

    /// The error is the expected number of cells.
    #[inline]
    pub(super) fn check(&mut self, cells: &Cells, line: u64) -> Result<(), usize> {
        let found = cells.iter().len();
        if cells.used() > self.columns {
            return Err(self.expected(found));
        }
        if self.allows_short_rows {
            self.check_uneven(cells, line)?;
        } else if self
            .first
            .map_or(found >= self.named, |first| found == first)
        {
            self.first = Some(found);
        } else {
            self.votes -= i64::from(found == self.columns);
            return Err(self.expected(found));
        }
        if found > self.columns && self.votes < ENOUGH_VOTES {
            self.long_line.get_or_insert(line);
            self.votes +=
                i64::from(self.needs_last_value || !cells.may_have_split_value(self.is_spaced));
        }
        Ok(())
    }

    fn check_uneven(&mut self, cells: &Cells, line: u64) -> Result<(), usize> {
        let found = cells.iter().len();
        if found > self.columns && self.has_bare_end {
            return Err(self.columns);
        }
        let first = *self.first.get_or_insert(found);
        if found > self.columns.max(first) {
            self.longer_line.get_or_insert(line);
        }
        self.has_bare_end |= cells.used() == found;
        Ok(())
    }

    fn expected(&self, found: usize) -> usize {
        match self.first {
            Some(first) if first != found && !self.allows_short_rows => first,
            _ => self.columns,
        }
    }

    /// A long row that was read, because the rows before it did not contradict it, but that may have shifted.
    pub(super) fn doubtful_line(&self) -> Option<u64> {
        if self.has_bare_end || self.votes <= 0 {
            self.long_line
        } else {
            self.longer_line
        }
    }

    pub(super) fn doubt(&self, file: &str) -> Option<Doubt> {
        let line = self.doubtful_line()?;
        let finding =
            "this row has more cells than the table has columns, so its values may have shifted";
        Some(
            Doubt::at(Cause::LongRow, Place::line(file, line), finding)
                .with_advice("a cell that contains the delimiter needs quotes"),
        )
    }
}
