//! Notices a line of totals by its *label*, by a *sum* of the numbers above it, or by a *gap*: an empty cell in a column that all other
//! rows fill. Sums and gaps are cheap to see, so only a row that has one, or a label, gets a closer look.

use super::labels::{Label, is_account_balance, is_plain, may_be_plain, may_start_label};
use super::{MAX_SUSPECTS, OddRow, Row};
use crate::read::records::Scanned;
use pasc_traces::doubt::Cause;
use pasc_traces::plan::Rules;
use pasc_traces::records::SummedTerms;
use pasc_traces::records::fields::{self, Fields};
use pasc_traces::records::members::Raw;

/// How many rows count as near the end.
const LAST_ROWS: u64 = 5;

#[derive(Default)]
pub(super) struct Totals {
    /// A bit for each column that was empty in an ordinary row.
    empty_columns: u64,
    /// The columns that may have a label in a row with a date: those with a word in the first row.
    wordy_columns: Vec<usize>,
    /// Whether a row was an account's balance. The one at the other end may have a label that is less clear.
    has_balance: bool,
    /// The first row and its signs, if it has a label.
    top: Option<(OddRow, Signs)>,
    suspects: Vec<Suspect>,
}

/// Where a row must be for its signs to count. Further up, chance has more rows to work with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Nowhere,
    Last,
    NearEnd,
    Anywhere,
}

struct Suspect {
    row: OddRow,
    place: Place,
    /// Its empty cells, and its place if one of them turns out to be a gap.
    empty: u64,
    place_with_gap: Place,
}

impl Totals {
    #[inline]
    pub(super) fn push(&mut self, scanned: &Scanned, number: u64, empty: u64, rules: &Rules) {
        let terms = rules.summed_terms.get();
        let empty = empty & !self.empty_columns;
        let has_label = || match &scanned.fields {
            Fields::Row(row) => {
                let first = row.cells.iter().position(|cell| !cell.is_empty());
                first.is_some_and(|first| has_label_in(row, &[first]))
                    || has_label_in(row, &self.wordy_columns)
            }
            fields => starts_with_label(fields),
        };
        let has_sum = terms.exact > 0 || terms.close > 0 || terms.is_near;
        if empty != 0 || has_sum || number == 1 || has_label() {
            self.examine(&Row::of(scanned, number), empty, rules);
        }
    }

    #[cold]
    fn examine(&mut self, row: &Row, empty: u64, rules: &Rules) {
        let terms = rules.summed_terms.get();
        let signs = Signs {
            leading: row.leading_label(),
            label: row.label(),
            has_key: row.has_id() || row.dates() != 0,
            is_balance: row.cells.iter().any(|cell| is_account_balance(cell))
                || self.has_balance && row.label() > Label::None && terms.exact > 1,
            terms,
        };
        self.has_balance |= signs.is_balance;
        if row.number == 1 {
            let is_wordy = |it: &usize| row.cells[*it].starts_with(char::is_alphabetic);
            self.wordy_columns = (1..row.cells.len()).filter(is_wordy).collect();
        }
        if row.number == 1 && signs.label > Label::None {
            self.top = Some((row.odd(Cause::TotalsRow, signs.label.is_plain()), signs));
        }
        if signs.label > Label::None && terms.exact > 0 {
            rules.end_section();
        }
        let place = signs.place();
        let place_with_gap = match empty {
            0 => Place::Nowhere,
            _ if row.number == 1 && signs.label == Label::Balance => Place::Anywhere,
            _ => signs.place_with_gap(empty),
        };
        if place.max(place_with_gap) == Place::Nowhere {
            self.empty_columns |= empty;
            return;
        }
        let kept = |it: &Suspect| it.counts(row.number, self.empty_columns);
        self.suspects.retain(kept);
        if self.suspects.len() < MAX_SUSPECTS {
            let is_certain =
                signs.label.is_plain() || signs.is_balance || !signs.has_key && terms.exact > 1;
            let row = row.odd(Cause::TotalsRow, is_certain);
            self.suspects.push(Suspect {
                row,
                place,
                empty,
                place_with_gap,
            });
        }
    }

    pub(super) fn finish(&mut self, rows: u64, leading: SummedTerms) -> Vec<OddRow> {
        let top = self.top.take().and_then(|(mut row, signs)| {
            let is_balance = signs.is_balance || self.has_balance && leading.exact > 1;
            row.is_certain |= is_balance;
            (is_balance || signs.is_total_at_top(leading)).then_some(row)
        });
        let suspects = self
            .suspects
            .drain(..)
            .filter(|it| it.counts(rows, self.empty_columns));
        top.into_iter().chain(suspects.map(|it| it.row)).collect()
    }
}

#[inline(always)]
fn has_label_in(row: &fields::Row, columns: &[usize]) -> bool {
    for column in columns {
        // A short cell gets the bytes after it, which only leads to a closer look.
        if let Some(cell) = row.cells.get(*column)
            && let Some(&[first, second]) = row.text.as_bytes().get(cell.start..cell.start + 2)
            && may_start_label([first, second])
            && may_be_plain(row.bytes(*column))
            && is_plain(row.cell(*column))
        {
            return true;
        }
    }
    false
}

#[inline(never)]
fn starts_with_label(fields: &Fields) -> bool {
    let mut values = fields.indexes().map(|index| fields.value(index).raw);
    let first = values.find_map(|raw| match raw {
        Raw::Cell { text: "", .. } => None,
        Raw::Cell { text, .. } => Some(text),
        Raw::Json(json) => Some(json.strip_prefix('"').unwrap_or_default()),
    });
    first.is_some_and(|cell| may_be_plain(cell.as_bytes()) && is_plain(cell))
}

impl Suspect {
    /// Whether it would be a doubt if the file ended after this many rows.
    fn counts(&self, rows: u64, empty_columns: u64) -> bool {
        let needed = match rows - self.row.number {
            0 => Place::Last,
            1..LAST_ROWS => Place::NearEnd,
            _ => Place::Anywhere,
        };
        self.place >= needed || self.empty & !empty_columns != 0 && self.place_with_gap >= needed
    }
}

#[derive(Clone, Copy)]
struct Signs {
    /// The label of the first cell that is not empty, and the most telling one of any cell.
    leading: Label,
    label: Label,
    /// Whether the row has a date or an id.
    has_key: bool,
    is_balance: bool,
    terms: SummedTerms,
}

impl Signs {
    /// Whether the row has a sum of several terms that is more than a small count.
    fn has_clear_sum(&self) -> bool {
        self.terms.exact > 1 && (self.terms.is_substantial || self.terms.exact >= LAST_ROWS)
    }

    fn is_total_at_top(&self, terms: SummedTerms) -> bool {
        let has_sum = terms.exact > 0 || terms.is_near;
        match self.label {
            Label::Total | Label::Balance => has_sum,
            _ if !self.has_key => self.leading > Label::None && has_sum && terms.is_substantial,
            label => {
                label == Label::AtEdge
                    && (terms.has_fraction || terms.close > 0 && terms.is_substantial)
            }
        }
    }

    fn place(&self) -> Place {
        let Signs {
            leading,
            label,
            has_key,
            is_balance,
            terms,
        } = *self;
        if has_key {
            // Beside a date or an id, `Total` may be the name of a shop.
            return match label {
                Label::Total | Label::Balance if self.has_clear_sum() => Place::Anywhere,
                _ if is_balance => Place::NearEnd,
                Label::AtEdge if terms.exact < 2 || terms.is_double => Place::Nowhere,
                Label::AtEdge if terms.has_fraction => Place::Anywhere,
                Label::AtEdge if terms.is_substantial => Place::Last,
                _ => Place::Nowhere,
            };
        }
        let is_rounded_sum = terms.close > 0 && terms.is_substantial;
        if label.is_plain() && terms.exact > 0 || label > Label::None && self.has_clear_sum() {
            Place::Anywhere
        } else if leading.is_plain() && (terms.is_near || terms.close > 0)
            || leading > Label::None && is_rounded_sum
            || terms.has_two_sums
        {
            Place::NearEnd
        } else if leading.is_plain() || leading > Label::None && terms.exact > 0 {
            Place::Last
        } else {
            Place::Nowhere
        }
    }

    fn place_with_gap(&self, empty: u64) -> Place {
        let has_label = self.leading.is_plain() && (self.terms.is_near || empty.count_ones() > 1)
            || self.leading > Label::None && !self.has_key
            || self.label == Label::Balance;
        let has_sum = self.terms.exact > 2 && self.has_clear_sum()
            || self.terms.exact > 1 && empty & 1 == 1
            || self.terms.has_two_sums;
        if self.label > Label::Inside && self.has_clear_sum() {
            Place::Anywhere
        } else if has_label || has_sum {
            Place::NearEnd
        } else {
            Place::Nowhere
        }
    }
}
