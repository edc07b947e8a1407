//! Lays a result out for a terminal: a header, a rule, and columns in which the numbers are aligned on their decimal marks.

use unicode_width::UnicodeWidthStr;

/// A longer cell runs into its neighbours, so that it does not widen every row.
const MAX_WIDTH: usize = 60;
const GAP: &str = "  ";

/// The widths of a column.
#[derive(Clone, Default)]
struct Widths {
    all: usize,
    /// Of its numbers, before and from their decimal marks.
    whole: usize,
    fraction: usize,
    has_text: bool,
}

/// Takes a header and rows, with tabs between their cells.
pub(crate) fn aligned(text: &str) -> String {
    let header = text.lines().next().unwrap_or_default();
    let mut columns = Vec::from_iter(header.split('\t').map(|name| Widths {
        all: name.width(),
        ..Widths::default()
    }));
    for row in text.lines().skip(1) {
        for (cell, widths) in row.split('\t').zip(&mut columns) {
            let (whole, fraction) = split_number(cell).unwrap_or_default();
            widths.has_text |= whole.is_empty() && !cell.is_empty();
            widths.whole = widths.whole.max(whole.len());
            widths.fraction = widths.fraction.max(fraction.len());
            let needed = if widths.has_text {
                cell.width()
            } else {
                widths.whole + widths.fraction
            };
            widths.all = widths.all.max(needed.min(MAX_WIDTH));
        }
    }
    let mut out = String::new();
    for (number, row) in text.lines().enumerate() {
        let mut line = String::new();
        for (cell, widths) in row.split('\t').zip(&columns) {
            let spare = widths.all.saturating_sub(cell.width());
            let after = match split_number(cell) {
                _ if widths.has_text => spare,
                Some((_, fraction)) if number > 0 => spare.min(widths.fraction - fraction.len()),
                _ => 0,
            };
            line.extend([&" ".repeat(spare - after), cell, &" ".repeat(after), GAP]);
        }
        out.extend([line.trim_end_matches(' '), "\n"]);
        if number == 0 {
            let rules = Vec::from_iter(columns.iter().map(|widths| "─".repeat(widths.all)));
            out.extend([&rules.join(GAP), "\n"]);
        }
    }
    out
}

/// The part of a number before its decimal mark, and the rest.
fn split_number(cell: &str) -> Option<(&str, &str)> {
    let (whole, fraction) = cell.split_at(cell.find(['.', ',']).unwrap_or(cell.len()));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_number = whole.ends_with(|char: char| char.is_ascii_digit())
        && is_digits(whole.strip_prefix('-').unwrap_or(whole))
        && is_digits(fraction.get(1..).unwrap_or_default());
    is_number.then_some((whole, fraction))
}
