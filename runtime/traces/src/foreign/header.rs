//! Finds the delimiter and the header of a table, below any title.
//!
//! The header is the first row that names the program's fields. That needs no later row, so a pipe is not held up. If no row clearly
//! does, or there is no program yet, the header is the first full row that is as wide as the rows below it.

use super::TableOptions;
use super::cells::Cells;
use crate::spelling::numbers::Number;
use crate::spelling::{Spelling, Unreadable, names, times};
use crate::window::Window;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, BufRead};

/// How far the search goes.
const MAX_LINES: u64 = 1000;
const MAX_BYTES: usize = 1 << 20;
/// If several fit equally well, the last wins, because it is the least likely to be part of a value.
const DELIMITERS: [u8; 4] = *b",|;\t";

/// A column that the program reads.
pub struct Wanted {
    pub(super) name: String,
    pub(super) is_required: bool,
}

/// Where a table starts, and how its rows are split.
#[derive(Clone, Copy, Default, Debug)]
pub struct Layout {
    /// `None` if there is one column.
    pub delimiter: Option<u8>,
    /// The lines above the table.
    pub skipped_lines: u64,
    /// Whether the first row looks like data rather than names.
    pub starts_with_data: bool,
}

/// What a row looks like with one delimiter.
struct Shape {
    /// The number of lines above it.
    line: u64,
    kinds: Vec<Kind>,
    /// How many of the wanted columns it names.
    named: usize,
    has_required: bool,
    is_comment: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Empty,
    Text,
    /// A number or a time.
    Value,
    /// This can be a value or the name of a column.
    Year,
}

/// The rows that one delimiter gives.
struct Trial {
    delimiter: u8,
    /// `None` once a row could not be split.
    cells: Option<Cells>,
    row_start: u64,
    rows: Vec<Shape>,
}

/// Looks at the first lines of the window, and leaves them there.
pub(super) fn find(
    window: &mut Window,
    input: &mut impl BufRead,
    options: &TableOptions,
    wanted: Option<&[Wanted]>,
) -> io::Result<Layout> {
    let first_line = window.line() - 1;
    let is_fixed = options.skipped_lines.is_some() || options.has_no_header;
    let trials_of = |delimiters: &[u8]| {
        Vec::from_iter(
            delimiters
                .iter()
                .map(|delimiter| Trial::new(*delimiter, options)),
        )
    };
    let mut trials = trials_of(
        options
            .delimiter
            .as_ref()
            .map_or(&DELIMITERS, std::slice::from_ref),
    );
    let mut offset = 0;
    for number in first_line..first_line + MAX_LINES {
        if offset > MAX_BYTES || window.at(input, offset)?.is_none() {
            break;
        }
        let end = window.line_end(input, offset)?;
        let bytes = &window.bytes()[offset..end];
        offset = end + 1;
        let line = str::from_utf8(bytes).map_or_else(
            |_| {
                encoding_rs::WINDOWS_1252
                    .decode_without_bom_handling(bytes)
                    .0
            },
            Cow::Borrowed,
        );
        // Excel takes the delimiter from such a first line.
        if let (0, [b's', b'e', b'p', b'=', delimiter]) =
            (number, line.trim_matches(['\u{feff}', '"']).as_bytes())
        {
            trials = trials_of(&[options.delimiter.unwrap_or(*delimiter)]);
            continue;
        }
        for trial in &mut trials {
            trial.push_line(number, &line, wanted.unwrap_or_default());
        }
        if let Some(layout) = wanted.and_then(|wanted| by_names(&trials, wanted.len(), is_fixed)) {
            return Ok(layout);
        }
    }
    let empty = Layout {
        skipped_lines: first_line,
        ..Layout::default()
    };
    Ok(by_shapes(&trials, is_fixed).unwrap_or(empty))
}

/// The layout, if the latest row is clearly the first of the table.
fn by_names(trials: &[Trial], wanted: usize, is_fixed: bool) -> Option<Layout> {
    let rows = trials
        .iter()
        .filter_map(|trial| Some((trial, trial.rows.last()?)));
    let splits = rows.clone().filter(|(_, row)| row.width() > 1).count();
    let (trial, row) = rows.max_by_key(|(_, row)| (row.named, row.width()))?;
    let is_first = trial.rows.len() == 1;
    let is_unfinished = trials
        .iter()
        .any(|trial| trial.cells.as_ref().is_some_and(Cells::continues));
    let is_clear = if is_fixed {
        is_first && (row.named > 1 || splits <= 1 && !is_unfinished)
    } else {
        // One name alone could also be a label in the title, or a value in the table.
        let is_plausible = is_first
            && splits <= 1
            && row.count(Kind::Text) == row.width()
            && row.width() + row.named > 1;
        row.has_required
            && 2 * row.named >= wanted
            && (row.named > 1 || is_plausible && !is_unfinished)
    };
    is_clear.then(|| trial.layout(trial.rows.len() - 1))
}

fn by_shapes(trials: &[Trial], is_fixed: bool) -> Option<Layout> {
    let tables = trials
        .iter()
        .filter_map(|trial| Some((trial, trial.table(is_fixed)?)));
    let Some((trial, (start, _))) =
        tables.max_by_key(|(trial, (start, count))| (trial.rows[*start].named, *count))
    else {
        let trial = trials
            .iter()
            .filter(|trial| !trial.rows.is_empty())
            .max_by_key(|trial| trial.rows[0].width())?;
        let named = trial.rows.iter().position(|row| row.named > 0 && !is_fixed);
        return Some(trial.layout(named.unwrap_or(0)));
    };
    let layout = trial.layout(start);
    // Below a single name, `1,5` is more likely one number than a table without a header.
    let is_one_column = start > 0
        && trial.delimiter == b','
        && trial.rows[start].width() == 2
        && layout.starts_with_data;
    Some(if is_one_column {
        trial.layout(0)
    } else {
        layout
    })
}

impl Trial {
    fn new(delimiter: u8, options: &TableOptions) -> Trial {
        Trial {
            delimiter,
            cells: Some(Cells::new(Some(delimiter), options)),
            row_start: 0,
            rows: Vec::new(),
        }
    }

    fn push_line(&mut self, number: u64, line: &str, wanted: &[Wanted]) {
        let Some(cells) = &mut self.cells else {
            return;
        };
        if !cells.continues() {
            self.row_start = number;
        }
        if cells.push_line(line).is_err() {
            self.cells = None;
        } else if !cells.continues()
            && !cells
                .row()
                .bytes()
                .all(|byte| b" \"".contains(&byte) || DELIMITERS.contains(&byte))
        {
            self.rows.push(Shape::of(cells, self.row_start, wanted));
        }
    }

    /// The index of the table's first row, and how many rows have its width. `None` unless there is a table with several columns.
    fn table(&self, is_fixed: bool) -> Option<(usize, usize)> {
        let mut weights = BTreeMap::<usize, usize>::new();
        for row in self.rows.iter().take(if is_fixed { 1 } else { usize::MAX }) {
            *weights.entry(row.width()).or_default() += row.width() - 1;
        }
        let (width, _) = weights
            .into_iter()
            .max_by_key(|(_, weight)| *weight)
            .filter(|(_, weight)| *weight > 0)?;
        let ends_empty = self
            .rows
            .iter()
            .all(|row| row.width() != width || row.kinds.ends_with(&[Kind::Empty]));
        let fits = |row: &Shape| match row.kinds.get(width..) {
            Some(extra) => extra.iter().all(|kind| *kind == Kind::Empty),
            None => ends_empty && row.width() + 1 == width && row.width() > 1,
        };
        let fullest = self
            .rows
            .iter()
            .filter(|row| fits(row))
            .map(Shape::filled)
            .max()?;
        let is_full = |row: &Shape| {
            3 * (row.filled() + usize::from(row.kinds[0] == Kind::Empty)) > 2 * fullest
        };
        let mut start = self
            .rows
            .iter()
            .position(|row| is_fixed || fits(row) && is_full(row))?;
        // A row of data is never taken for the header just because the real header has another width, or has gaps.
        let above = self.rows[..start]
            .iter()
            .enumerate()
            .filter(|(_, row)| row.named > self.rows[start].named);
        if let Some((index, _)) = above
            .filter(|(_, row)| row.count(Kind::Value) == 0)
            .max_by_key(|(_, row)| row.named)
        {
            start = index;
        }
        if self.layout(start).starts_with_data {
            let is_wide_header = |row: &Shape| {
                row.count(Kind::Text) >= width && row.count(Kind::Value) == 0 && !row.is_comment
            };
            start = self.rows[..start]
                .iter()
                .rposition(is_wide_header)
                .unwrap_or(start);
        }
        let count = self.rows[start..].iter().filter(|row| fits(row)).count();
        // Remarks below a short table can outnumber its rows.
        let is_table = count * width >= self.rows.len() - start
            && (count > 1 || start == 0 || self.rows[start].named > 0);
        is_table.then_some((start, count))
    }

    fn layout(&self, index: usize) -> Layout {
        let row = &self.rows[index];
        let below = &self.rows[index + 1..];
        let names_values = |column: usize| {
            let values = below
                .iter()
                .filter(|row| matches!(row.kinds.get(column), Some(Kind::Value | Kind::Year)));
            row.kinds[column] == Kind::Text && 10 * values.count() > 9 * below.len()
        };
        Layout {
            delimiter: (row.width() > 1).then_some(self.delimiter),
            skipped_lines: row.line,
            starts_with_data: row.count(Kind::Value) > 0 && !(0..row.width()).any(names_values),
        }
    }
}

impl Shape {
    fn of(cells: &Cells, line: u64, wanted: &[Wanted]) -> Shape {
        let is_named = |wanted: &&Wanted| {
            let outer = wanted.name.split('.').next().unwrap_or_default();
            cells
                .iter()
                .any(|cell| names::alike(cell, &wanted.name) || cell == outer)
        };
        let (named, missing): (Vec<_>, Vec<_>) = wanted.iter().partition(is_named);
        Shape {
            line,
            kinds: cells.iter().map(|cell| Kind::of(cell.trim())).collect(),
            named: named.len(),
            is_comment: cells.row().starts_with('#'),
            has_required: missing.iter().all(|wanted| !wanted.is_required),
        }
    }

    fn width(&self) -> usize {
        self.kinds.len()
    }

    fn count(&self, kind: Kind) -> usize {
        self.kinds.iter().filter(|own| **own == kind).count()
    }

    fn filled(&self) -> usize {
        self.width() - self.count(Kind::Empty)
    }
}

impl Kind {
    fn of(cell: &str) -> Kind {
        let spelling = Spelling::default();
        if cell.is_empty() {
            Kind::Empty
        } else if matches!(cell.parse(), Ok(1800..=2100_u16)) {
            Kind::Year
        } else if Number::parse(cell, &spelling, true).err() != Some(Unreadable::NotNumber)
            || times::time(cell, &spelling) != Err(Unreadable::NotTime)
        {
            Kind::Value
        } else {
            Kind::Text
        }
    }
}
