//! Notices the rows of a table that lack the date or id of all others, whatever they say. The first rows show which columns have those.

use super::labels::Label;
use super::{MAX_SUSPECTS, OddRow, Row, is_date, is_id, names_id};
use crate::read::records::Scanned;
use pasc_traces::doubt::Cause;
use pasc_traces::records::fields;

/// How many rows are searched for dates in every cell.
const FIRST_ROWS: usize = 40;
/// If more rows between the others lack their date, the table is meant to be like that.
const FEW: usize = 4;

#[derive(Default)]
pub(super) struct Undated {
    /// `None` while the first rows are among the candidates.
    key: Option<Key>,
    candidates: Vec<Candidate>,
    is_overflowing: bool,
    keyed_rows: u64,
    /// A bit for each column that was empty in one of those.
    empty_columns: u64,
    id_runs: IdRuns,
}

/// Finds an id that all rows have except the first and the last ones, as when dated balances stand around the payments.
/// Each mask has a bit for each column.
#[derive(Default)]
struct IdRuns {
    first_row: Option<OddRow>,
    /// The columns that are named like an id, and have had at most one run of values, which did not start in the first row.
    columns: u64,
    /// Those with at least one, two and three values.
    filled: [u64; 3],
    ended: u64,
}

impl IdRuns {
    #[inline]
    fn push(&mut self, scanned: &Scanned, row: &fields::Row, number: u64, empty: u64) {
        if number == 1 {
            let names = row.names.iter().take(64).rev();
            self.columns =
                empty & names.fold(0, |bits, name| bits << 1 | u64::from(names_id(name)));
            let odd = Row::of(scanned, number).odd(Cause::UndatedRow, false);
            self.first_row = Some(OddRow {
                setting: Some("COLUMN=TEXT".to_owned()),
                ..odd
            });
        }
        if self.columns == 0 {
            return;
        }
        let [one, two, three] = self.filled;
        self.columns &= !self.ended | empty;
        self.ended |= one & empty;
        self.filled = [one | !empty, two | one & !empty, three | two & !empty];
    }

    fn finish(&mut self) -> Option<OddRow> {
        self.first_row
            .take()
            .filter(|_| self.columns & self.ended & self.filled[2] != 0)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Key {
    /// A bit for each column of dates.
    Dates(u64),
    /// In the first column.
    Id,
    None,
}

struct Candidate {
    row: OddRow,
    dates: u64,
    empty: u64,
    has_id: bool,
    label: Label,
}

impl Undated {
    #[inline]
    pub(super) fn push(&mut self, scanned: &Scanned, row: &fields::Row, number: u64, empty: u64) {
        self.id_runs.push(scanned, row, number, empty);
        let has_key = match self.key {
            Some(Key::None) => return,
            Some(Key::Dates(columns)) => has_date(row, columns),
            Some(Key::Id) => is_id(row.cell(0)),
            None => false,
        };
        if has_key {
            self.keyed_rows += 1;
            self.empty_columns |= empty;
        } else {
            self.examine(scanned, number, empty);
        }
    }

    #[cold]
    fn examine(&mut self, scanned: &Scanned, number: u64, empty: u64) {
        if self.candidates.len() == MAX_SUSPECTS {
            self.is_overflowing = true;
            return;
        }
        let row = Row::of(scanned, number);
        if row.first().is_empty() {
            return;
        }
        let label = row.label();
        // A text in the first column and one number say the same as a label, in any language.
        let is_pair = empty & 1 == 0 && empty.count_zeros() == 2 && row.cells.len() > 3;
        let has = |sort: fn(char) -> bool| row.cells.iter().any(|cell| cell.contains(sort));
        let is_certain = is_pair
            || empty.count_zeros() == 1
            || !has(char::is_numeric)
            || !has(char::is_alphabetic);
        let cause = if label.is_plain() {
            Cause::TotalsRow
        } else {
            Cause::UndatedRow
        };
        let mut odd = row.odd(cause, is_certain);
        // The first word also fits the next file, and keeps names out of the job file.
        if let Some(text) = odd.setting.as_mut().filter(|it| {
            !label.is_plain()
                && empty & 1 == 0
                && !it.contains('=')
                && it.starts_with(char::is_alphabetic)
        }) {
            text.truncate(text.find(' ').unwrap_or(text.len()));
        }
        self.candidates.push(Candidate {
            row: odd,
            dates: row.dates(),
            empty,
            has_id: row.has_id(),
            label,
        });
        if self.key.is_none() && self.candidates.len() == FIRST_ROWS {
            self.choose_key();
        }
    }

    /// A column has the key if a third of the first rows have it there. Lines with a single cell do not count.
    fn choose_key(&mut self) {
        let rows = &self.candidates;
        let wide = rows
            .iter()
            .filter(|row| row.empty.count_zeros() > 1)
            .count();
        let is_usual = |has: &dyn Fn(&Candidate) -> bool| {
            3 * rows.iter().filter(|row| has(row)).count() >= wide.max(1)
        };
        let bits = (0..64).map(|column| 1 << column);
        let key = match bits
            .filter(|bit| is_usual(&|row| row.dates & bit != 0))
            .sum()
        {
            0 if is_usual(&|row| row.has_id) => Key::Id,
            0 => Key::None,
            columns => Key::Dates(columns),
        };
        self.key = Some(key);
        self.candidates.retain(|row| {
            let has_key = match key {
                Key::Dates(columns) => row.dates & columns != 0,
                Key::Id => row.has_id,
                Key::None => true,
            };
            self.keyed_rows += u64::from(has_key);
            self.empty_columns |= if has_key { row.empty } else { 0 };
            !has_key
        });
    }

    pub(super) fn finish(&mut self, rows: u64) -> Vec<OddRow> {
        if self.key.is_none() {
            self.choose_key();
        }
        let all = std::mem::take(&mut self.candidates);
        let count = all.len();
        let is_at_edge = |(index, it): (usize, &Candidate)| {
            it.row.number == index as u64 + 1 || rows - it.row.number == (count - index - 1) as u64
        };
        let are_at_edges = all.iter().enumerate().all(is_at_edge);
        // An unpaid invoice has everything but its date of payment.
        let lacks_only_date = |it: &Candidate| {
            let gaps = it.empty & !self.empty_columns;
            matches!(self.key, Some(Key::Dates(columns)) if it.empty & columns != 0 && gaps & (!columns | 1) == 0)
        };
        let is_rare = |it: &Candidate| match lacks_only_date(it) {
            true => {
                !it.has_id
                    && (count == 1 || count == 2 && are_at_edges)
                    && self.keyed_rows > count as u64
            }
            false => {
                let gaps = (it.empty & !self.empty_columns).count_ones();
                (count <= FEW || are_at_edges) && (self.keyed_rows > 1 || gaps > 1)
            }
        };
        let is_odd = |it: &Candidate| {
            it.label.is_plain()
                || it.label == Label::AtEdge && !lacks_only_date(it)
                || !self.is_overflowing && is_rare(it)
        };
        let odd = all.into_iter().filter(is_odd).map(|it| {
            let has_gap = it.empty & !self.empty_columns & !1 != 0 && !lacks_only_date(&it);
            let has_label_for_date = it.label == Label::AtEdge
                && matches!(self.key, Some(Key::Dates(columns)) if columns & !it.empty & 1 == 1);
            OddRow {
                is_certain: it.label.is_plain()
                    || has_label_for_date
                    || it.row.is_certain && has_gap,
                ..it.row
            }
        });
        let mut odd = Vec::from_iter(odd);
        if odd.is_empty() {
            odd.extend(self.id_runs.finish());
        }
        odd
    }
}

/// In a column of dates, a start such as `2030-0` or `31.01.` is enough.
#[inline]
fn has_date(row: &fields::Row, mut columns: u64) -> bool {
    while columns != 0 {
        let column = columns.trailing_zeros() as usize;
        let start = row.bytes(column).first_chunk::<6>();
        if start.is_some_and(|start| start.iter().all(|byte| (b'-'..=b'9').contains(byte)))
            || is_date(row.cell(column))
        {
            return true;
        }
        columns &= columns - 1;
    }
    false
}
