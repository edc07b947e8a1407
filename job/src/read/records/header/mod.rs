//! Finds the delimiter and the header of a table, below any title.
//!
//! The header is the first row that names the program's fields. That needs no later row, so a pipe is not held up. If no row clearly
//! does, or there is no program yet, the header is the first full row that is as wide as the rows below it.

mod title;

use super::TableOptions;
use super::cells::Cells;
use pasc_traces::bytes::window::Window;
use pasc_traces::phrase;
use pasc_traces::phrase::option;
use pasc_traces::spelling::numbers::Number;
use pasc_traces::spelling::{Spelling, Unreadable, names, times};
use pasc_traces::unusable::Unusable;
use std::collections::BTreeMap;
use std::io::{self, BufRead};

/// How far the search goes.
const MAX_LINES: u64 = 1000;
const MAX_BYTES: usize = 1 << 20;
const MAX_WIDE_TITLE_ROWS: usize = 30;
/// If several fit equally well, the last wins, because it is the least likely to be part of a value.
const DELIMITERS: [u8; 4] = *b",|;\t";

/// A column that the program reads.
pub struct Wanted {
    pub(crate) name: String,
    pub(crate) is_required: bool,
    /// Whether an empty cell is an error.
    pub(crate) needs_value: bool,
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
    /// Whether that row names a column that the program reads.
    pub(super) is_named: bool,
    /// The line on which another table starts among the skipped lines, from 1.
    pub(super) skipped_table: Option<u64>,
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
    /// Whether it starts with a label such as `Account:`.
    is_labelled: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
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
        let bytes = &window.bytes()[offset..end.min(offset + MAX_BYTES)];
        offset = end + 1;
        let line = String::from_utf8_lossy(bytes);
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
            return Ok(title::examine(&trials, layout));
        }
    }
    let empty = Layout {
        skipped_lines: first_line,
        ..Layout::default()
    };
    Ok(by_shapes(&trials, is_fixed).map_or(empty, |layout| title::examine(&trials, layout)))
}

/// For a table whose header names no wanted column. Fails if it would do so with another delimiter than the given one.
pub(super) fn check_delimiter(
    window: &mut Window,
    input: &mut impl BufRead,
    options: &TableOptions,
    wanted: &[Wanted],
) -> io::Result<()> {
    let free = TableOptions {
        delimiter: None,
        ..options.clone()
    };
    let layout = find(window, input, &free, Some(wanted))?;
    let Some(found) = layout
        .delimiter
        .filter(|it| layout.is_named && Some(*it) != options.delimiter)
    else {
        return Ok(());
    };
    let found = found.escape_ascii();
    let text = phrase!(
        "it has `{found}` between its columns, but {} says otherwise; change that setting, or remove it",
        option("delimiter")
    );
    Err(Unusable::io_error(io::ErrorKind::InvalidData, text))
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
            && row.named == wanted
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
    // Decimal commas split as many lines as the real delimiter does, but leave no header.
    let score = |(trial, (start, count)): &(&Trial, (usize, usize))| {
        let values = |row: usize| trial.rows.get(row).map_or(0, |row| row.count(Kind::Value));
        let weight = 1 + usize::from(values(*start) == 0 && values(start + 1) > 0);
        (trial.rows[*start].named, weight * count)
    };
    let Some((trial, (start, _))) = tables.max_by_key(score) else {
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
        let start = if is_fixed {
            0
        } else {
            let first = self.rows.iter().position(|row| fits(row) && is_full(row))?;
            self.start_near(first, &fits)
        };
        let count = self.rows[start..].iter().filter(|row| fits(row)).count();
        let is_wide_header = start + 1 == self.rows.len() && self.rows[start].count(Kind::Text) > 3;
        // Remarks below a short table can outnumber its rows.
        let is_table = count * width >= self.rows.len() - start
            && (count > 1 || start == 0 || self.rows[start].named > 0 || is_wide_header);
        is_table.then_some((start, count))
    }

    /// Corrects the choice of the first full row. If in doubt, it goes up: a title that is taken for the header leads to an error,
    /// but data that is taken for a title would be lost.
    fn start_near(&self, first: usize, fits: &dyn Fn(&Shape) -> bool) -> usize {
        let rows = &self.rows;
        let has_no_values = |index: &usize| rows[*index].count(Kind::Value) == 0;
        let follows_gap = |index: &usize| rows[*index - 1].line + 1 < rows[*index].line;
        let named = (0..first)
            .filter(has_no_values)
            .chain([first])
            .max_by_key(|index| rows[*index].named);
        if let Some(named) = named.filter(|index| rows[*index].named > 0) {
            return named;
        }
        // A title can be as wide as the table, but then an empty line follows it.
        let after_gap = (first + 1..rows.len().min(MAX_WIDE_TITLE_ROWS))
            .filter(follows_gap)
            .filter(has_no_values);
        let is_header = |index: &usize| {
            fits(&rows[*index])
                && rows[*index].filled() >= rows[first].filled()
                && self.names_values(*index, first)
        };
        if let Some(header) = after_gap.chain([first]).find(is_header) {
            return header;
        }
        let mut start = first;
        while start > 0 && !follows_gap(&start) && !self.names_values(start, start) {
            let above = &rows[start - 1];
            let is_title = has_no_values(&(start - 1))
                && !has_no_values(&start)
                && above.width() < rows[start].width()
                && !fits(above);
            if above.filled() < 2 || above.is_comment || is_title {
                break;
            }
            start -= 1;
        }
        start
    }

    /// Whether a column has text in this row, and numbers or times in nearly all rows below it, but in none from `top` down to it.
    fn names_values(&self, index: usize, top: usize) -> bool {
        let row = &self.rows[index];
        let below = || {
            self.rows[index + 1..]
                .iter()
                .filter(|other| 2 * other.width() > row.width())
        };
        let is_value = |row: &Shape, column: usize| {
            matches!(row.kinds.get(column), Some(Kind::Value | Kind::Year))
        };
        let count = below().count();
        (0..row.width())
            .filter(|column| row.kinds[*column] == Kind::Text)
            .any(|column| {
                10 * below().filter(|other| is_value(other, column)).count() > 9 * count
                    && !self.rows[top..index]
                        .iter()
                        .any(|above| is_value(above, column))
            })
    }

    fn layout(&self, index: usize) -> Layout {
        let row = &self.rows[index];
        Layout {
            delimiter: (row.width() > 1).then_some(self.delimiter),
            skipped_lines: row.line,
            starts_with_data: row.count(Kind::Value) > 0 && !self.names_values(index, index),
            is_named: row.named > 0,
            skipped_table: None,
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
            is_labelled: cells
                .iter()
                .next()
                .is_some_and(|cell| cell.contains(": ") || cell.ends_with(':')),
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
    pub(super) fn of(cell: &str) -> Kind {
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
