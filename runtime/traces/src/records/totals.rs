//! Notices a line of totals near the end of a table.
//!
//! Such a row shows two of three signs: a label such as `Total`, a number that is the sum of those above it, and a *gap*, which is an
//! empty cell in a column that all other rows fill. The last two are cheap to see, so only a row that has one is searched for a label.

use super::cells::Cells;
use crate::doubt::{Cause, Doubt};
use crate::spelling::as_argument;

const LABELS: [&str; 14] = [
    "total",
    "totals",
    "subtotal",
    "grandtotal",
    "sum",
    "summe",
    "gesamt",
    "gesamtsumme",
    "gesamtbetrag",
    "insgesamt",
    "zwischensumme",
    "totaal",
    "totale",
    "totalt",
];
/// How many rows count as near the end.
const LAST_ROWS: u64 = 5;

#[derive(Default)]
pub(super) struct Totals {
    rows: u64,
    /// A bit for each column that was empty in an ordinary row.
    empty_columns: u64,
    suspects: Vec<Suspect>,
}

struct Suspect {
    /// Its number among the rows.
    row: u64,
    line: u64,
    /// The gaps of a row without a label. Later rows with the same gaps clear it.
    gaps: Option<u64>,
    /// A value for `--footer`.
    start: String,
}

impl Totals {
    /// One of the row's numbers is the sum of `summed_terms` earlier ones, unless that is 0.
    #[inline]
    pub(super) fn push(&mut self, cells: &Cells, line: u64, summed_terms: u64) {
        self.rows += 1;
        let gaps = cells.empty_columns() & !self.empty_columns;
        if gaps != 0 || summed_terms > 0 {
            self.examine(cells, line, summed_terms, gaps);
        }
    }

    #[cold]
    fn examine(&mut self, cells: &Cells, line: u64, summed_terms: u64, gaps: u64) {
        let first = cells
            .iter()
            .find(|cell| !cell.is_empty())
            .unwrap_or_default();
        // After a date or an id, `Total` may be the name of a shop. And short sums match by chance, as in the ids 1, 2 and 3.
        let has_label = is_label(first) || summed_terms > 1 && cells.iter().any(is_label);
        let starts_with_gap = gaps & 1 == 1;
        let is_bare_sum = gaps != 0 && summed_terms > 2 || starts_with_gap && summed_terms > 1;
        if self.rows == 1 || !(has_label || is_bare_sum) {
            self.empty_columns |= gaps;
            return;
        }
        let start = match cells.row().split_once(first) {
            _ if is_label(first) => first,
            Some((empty_cells, _)) if starts_with_gap => empty_cells,
            _ => cells.row(),
        };
        self.suspects
            .retain(|suspect| self.rows - suspect.row < LAST_ROWS);
        self.suspects.push(Suspect {
            row: self.rows,
            line,
            gaps: (!has_label).then_some(gaps),
            start: as_argument(start),
        });
    }

    pub(super) fn doubt_at_end(&self, file: &str) -> Option<Doubt> {
        let Suspect { line, start, .. } = self.suspects.iter().find(|suspect| {
            self.rows - suspect.row < LAST_ROWS
                && suspect
                    .gaps
                    .is_none_or(|gaps| gaps & !self.empty_columns != 0)
        })?;
        let text = format!(
            "{file}:{line}: this row looks like a line of totals, but was read as a record; to end the table before it, add `--footer {start}`"
        );
        Some(Doubt::new(Cause::TotalsRow, text))
    }
}

pub(super) fn is_label(cell: &str) -> bool {
    let mut words = cell.split(|char: char| !char.is_alphanumeric());
    words.any(|word| LABELS.iter().any(|label| label.eq_ignore_ascii_case(word)))
}
