//! Tells a title above the header from the rows of another table.
//!
//! Titles often have pairs such as `Account;123`, so a few lines of equal width prove nothing. The less a row looks like data, the more
//! of its sort it takes to make a table.

use super::{Kind, Layout, Shape, Trial};

/// Fills in [`Layout::skipped_table`]. The lines that `--skip-lines` skips are in no trial.
pub(super) fn examine(trials: &[Trial], mut layout: Layout) -> Layout {
    let starts = trials.iter().filter_map(|trial| {
        let count = trial
            .rows
            .partition_point(|row| row.line < layout.skipped_lines);
        let (title, table) = trial.rows.split_at(count);
        let width = table.first().map_or(0, Shape::width);
        let mut runs = title.chunk_by(|row, next| row.width() == next.width());
        let is_header = |row: &&Shape| row.width() == width && row.named > 0;
        let fitting = table
            .first()
            .filter(is_header)
            .and_then(|header| first_fitting(title, header));
        fitting
            .into_iter()
            .chain(runs.find_map(|run| first_of_table(run, width)))
            .min_by_key(|row| row.line)
    });
    layout.skipped_table = starts.map(|row| row.line + 1).min();
    layout
}

/// The first row that could stand under the header, as after `sort`. One without a number or a time must also be right above it.
fn first_fitting<'t>(title: &'t [Shape], header: &Shape) -> Option<&'t Shape> {
    title.iter().find(|row| {
        let has_values = row.filled() > row.count(Kind::Text);
        row.may_be_row()
            && row.width() == header.width()
            && 3 * row.filled() > 2 * header.filled()
            && (has_values || row.line + 1 == header.line)
    })
}

/// The rows have equal width. `width` is that of the real table.
fn first_of_table(rows: &[Shape], width: usize) -> Option<&Shape> {
    if let Some([header, _]) = rows
        .windows(2)
        .find(|pair| pair[0].named > 1 && pair.iter().all(Shape::may_be_row) && pair[1].named == 0)
    {
        return Some(header);
    }
    rows.chunk_by(|row, next| row.rows_needed(width) == next.rows_needed(width))
        .find(|run| {
            run[0]
                .rows_needed(width)
                .is_some_and(|needed| run.len() >= needed)
        })?
        .first()
}

impl Shape {
    fn may_be_row(&self) -> bool {
        !self.is_comment && !self.is_labelled && self.filled() > 1
    }

    /// How many rows of this sort form a table without a header.
    fn rows_needed(&self, width: usize) -> Option<usize> {
        let has_values = self.filled() > self.count(Kind::Text);
        match (self.kinds[0], self.filled()) {
            _ if !self.may_be_row() => None,
            (Kind::Value, filled) if filled == width => Some(1),
            (Kind::Value | Kind::Year, _) => Some(2),
            (_, 3..) if has_values => Some(3),
            (_, 3..) => Some(5),
            _ if has_values => Some(12),
            _ => None,
        }
    }
}
