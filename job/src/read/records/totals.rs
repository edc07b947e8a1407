//! Notices a line of totals among the rows of a table.
//!
//! Near the end, such a row shows two of three signs: a label such as `Total`, a number that is the sum of those above it, and a *gap*,
//! which is an empty cell in a column that all other rows fill. The last two are cheap to see, so only a row that has one is searched for
//! a label. Further up, chance has more rows to work with, so it takes a label and an exact sum.

use super::cells::Cells;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use pasc_traces::records::SummedTerms;
use pasc_traces::spelling::{Spelling, Unreadable, brief_start, times};

/// In lower case.
const LABELS: [&str; 32] = [
    "total",
    "totals",
    "subtotal",
    "grandtotal",
    "sum",
    "summe",
    "gesamt",
    "gesamtsumme",
    "gesamtbetrag",
    "gesamtergebnis",
    "ergebnis",
    "endsumme",
    "insgesamt",
    "zwischensumme",
    "totaal",
    "eindtotaal",
    "totale",
    "totalt",
    "totaux",
    "summa",
    "suma",
    "razem",
    "celkem",
    "összesen",
    "toplam",
    "yhteensä",
    "итого",
    "всего",
    "合計",
    "合计",
    "总计",
    "합계",
];
/// How many rows count as near the end.
const LAST_ROWS: u64 = 5;

#[derive(Default)]
pub(super) struct Totals {
    rows: u64,
    /// A bit for each column that was empty in an ordinary row.
    empty_columns: u64,
    /// The line of the first row, if it starts with a label.
    labelled_top: Option<u64>,
    /// The first row that has a label and an exact sum.
    certain: Option<Suspect>,
    suspects: Vec<Suspect>,
}

#[derive(Clone)]
struct Suspect {
    /// Its number among the rows.
    row: u64,
    line: u64,
    /// The gaps, if the row is suspected only with them. Later rows with the same gaps clear it.
    gaps: Option<u64>,
    /// A value for `--footer`.
    start: String,
}

impl Totals {
    #[inline]
    pub(super) fn push(&mut self, cells: &Cells, line: u64, terms: SummedTerms) {
        self.rows += 1;
        let gaps = cells.empty_columns() & !self.empty_columns;
        if gaps != 0 || terms.close > 0 || self.rows == 1 {
            self.examine(cells, line, terms, gaps);
        }
    }

    #[cold]
    fn examine(&mut self, cells: &Cells, line: u64, terms: SummedTerms, gaps: u64) {
        let first = cells
            .iter()
            .find(|cell| !cell.is_empty())
            .unwrap_or_default();
        let starts_with_label = is_label(first);
        if self.rows == 1 && starts_with_label {
            self.labelled_top = Some(line);
        }
        // After a date or an id, `Total` may be the name of a shop. And short sums match by chance, as in the ids 1, 2 and 3.
        let is_certain = terms.exact > 1 && cells.iter().any(is_label);
        let has_sum = terms.exact > 0 || terms.close > 1;
        let has_label = starts_with_label && (has_sum || gaps != 0 && !is_payment(first, cells));
        let is_clear = is_certain || has_label || terms.has_two_sums;
        let starts_with_gap = gaps & 1 == 1;
        let is_bare_sum = gaps != 0 && terms.exact > 2 || starts_with_gap && terms.exact > 1;
        if self.rows == 1 || !(is_clear || is_bare_sum) {
            self.empty_columns |= gaps;
            return;
        }
        let start = match cells.row().split_once(first) {
            _ if starts_with_label => first,
            Some((empty_cells, _)) if starts_with_gap => empty_cells,
            _ => cells.row(),
        };
        let suspect = Suspect {
            row: self.rows,
            line,
            gaps: (!is_clear).then_some(gaps),
            start: brief_start(start),
        };
        if is_certain && self.certain.is_none() {
            self.certain = Some(suspect.clone());
        }
        self.suspects
            .retain(|suspect| self.rows - suspect.row < LAST_ROWS);
        self.suspects.push(suspect);
    }

    pub(super) fn doubt_at_end(&self, file: &str, starts_with_sum: bool) -> Option<Doubt> {
        let filter = phrase!(
            "skip such rows in the handler, and add {}",
            setting("allow", "totals-row")
        );
        let (line, advice) = match (self.labelled_top, self.first_suspect()) {
            (Some(line), _) if starts_with_sum => (line, filter),
            (_, None) => return None,
            (_, Some(suspect)) => {
                let mut advice = phrase!(
                    "to end the table before it, add {}",
                    setting("footer", &suspect.start)
                );
                if suspect.row < self.rows {
                    advice += phrase!("; if records follow it, {}", filter);
                }
                (suspect.line, advice)
            }
        };
        let text = phrase!(
            "{file}:{line}: this row looks like a line of totals, but was read as a record; {}",
            advice
        );
        Some(Doubt::new(Cause::TotalsRow, text))
    }

    pub(super) fn is_last_row_suspect(&self) -> bool {
        let last = self.suspects.last();
        last.is_some_and(|suspect| suspect.row == self.rows)
    }

    fn first_suspect(&self) -> Option<&Suspect> {
        let near_end = self.suspects.iter().filter(|suspect| {
            self.rows - suspect.row < LAST_ROWS
                && suspect
                    .gaps
                    .is_none_or(|gaps| gaps & !self.empty_columns != 0)
        });
        near_end
            .chain(&self.certain)
            .min_by_key(|suspect| suspect.row)
    }
}

/// Whether a label is more likely a name, as in `Total Wine,2030-01-05`.
fn is_payment(label: &str, cells: &Cells) -> bool {
    let is_date = |cell| times::time(cell, &Spelling::default()) != Err(Unreadable::NotTime);
    words(label).any(|word| !is_label(word)) && cells.iter().any(is_date)
}

fn words(cell: &str) -> impl Iterator<Item = &str> {
    let words = cell.split(|char: char| !char.is_alphanumeric());
    words.filter(|word| !word.is_empty())
}

/// Whether a cell has one of these words, which are in lower case.
pub(super) fn has_word(cell: &str, wanted: &[&str]) -> bool {
    words(cell).any(|word| wanted.contains(&&*word.to_lowercase()))
}

pub(super) fn is_label(cell: &str) -> bool {
    has_word(cell, &LABELS)
}
