//! Selects the rows that led to a violation.

use super::{Chart, MOST_ROWS, What};
use crate::log::Sort;
use std::collections::{BTreeMap, BTreeSet};

/// How many messages back a chain of causes goes.
const MAX_HOPS: usize = 8;

/// Indices of rows.
pub(super) type Selection = BTreeSet<usize>;

impl Chart {
    /// Whether a failed check is about this row.
    pub(super) fn is_blamed(&self, row: usize) -> bool {
        let next = self.rows.get(row + 1).map(|next| &next.what);
        matches!(
            next,
            Some(What::Mark {
                sort: Sort::Wrong,
                ..
            })
        )
    }

    fn blamed(&self) -> impl Iterator<Item = usize> {
        (0..self.rows.len()).filter(|row| self.is_blamed(*row))
    }

    fn violations(&self) -> impl Iterator<Item = usize> {
        (0..self.rows.len()).filter(|row| {
            matches!(
                self.rows[*row].what,
                What::Band {
                    sort: Sort::Wrong,
                    ..
                }
            )
        })
    }

    /// The blamed rows, the input that caused each, the input that caused that one, and so on. With them come the lost messages
    /// of the same handlers, the faults of the same processes in that time, and the partitions.
    pub(super) fn direct_causes(&self) -> Option<Selection> {
        let (mut chosen, mut inputs) = (Selection::new(), Selection::new());
        for blamed in self.blamed() {
            chosen.extend([blamed, blamed + 1]);
            let earlier = |input: &usize| match self.rows[*input].what {
                What::Message { row, .. } => self.input_before(row),
                _ => None,
            };
            inputs.extend(std::iter::successors(self.input_before(blamed), earlier).take(MAX_HOPS));
        }
        chosen.extend(&inputs);
        let (first, last) = (*chosen.first()?, *chosen.last()?);
        let involved = self.columns_of(&chosen);
        chosen.extend((first..last).filter(|index| {
            match self.rows[*index].what {
                What::Lost { row, .. } => self
                    .input_before(row)
                    .is_some_and(|it| inputs.contains(&it)),
                What::Mark {
                    sort: Sort::Timer | Sort::Asked | Sort::Answered,
                    ..
                } => false,
                What::Mark { at, .. } => involved.contains(&at),
                What::Band { .. } => true,
                What::Message { .. } | What::Sent { .. } => false,
            }
        }));
        chosen.extend(self.partitions_at(first).chain(self.violations()));
        Some(chosen)
    }

    /// Everything that can have influenced the blamed rows, or else the processes that the report names.
    pub(super) fn influences(&self, report: &str) -> Option<Selection> {
        // Each process matters before this row.
        let mut horizon = vec![0; self.names.len()];
        for blamed in self.blamed() {
            horizon[self.rows[blamed].what.ends().next()?] = blamed + 2;
        }
        if self.blamed().next().is_none() {
            let violation = self.violations().next()?;
            let words: BTreeSet<_> = report.split([' ', '\n', ':', ',', ';', '`']).collect();
            for (name, horizon) in self.names.iter().zip(&mut horizon) {
                *horizon = if words.contains(name.as_str()) {
                    violation
                } else {
                    0
                };
            }
        }
        let end = horizon.iter().copied().max().filter(|end| *end > 0)?;
        let past = (0..end).rev().filter(|&index| match self.rows[index].what {
            What::Message { from, to, row, .. } if index < horizon[to] => {
                horizon[from] = horizon[from].max(row);
                true
            }
            What::Lost { to: Some(at), .. } | What::Mark { at, .. } => index < horizon[at],
            What::Band { .. } => true,
            _ => self.is_blamed(index),
        });
        Some(past.chain(self.violations()).collect())
    }

    /// All rows. A message appears where it arrives or is lost.
    pub(super) fn everything(&self) -> Selection {
        let is_sending = |row: usize| matches!(self.rows[row].what, What::Sent { .. });
        (0..self.rows.len())
            .filter(|row| !is_sending(*row) || self.is_blamed(*row))
            .collect()
    }

    /// The last rows of a selection. Blamed rows and their marks stay, however early they are.
    pub(super) fn abridge(&self, rows: &Selection) -> Selection {
        let blamed = self.blamed().flat_map(|row| [row, row + 1]);
        let last = rows.iter().rev().take(MOST_ROWS).copied();
        last.chain(blamed.filter(|row| rows.contains(row)))
            .collect()
    }

    pub(super) fn columns_of(&self, rows: &Selection) -> BTreeSet<usize> {
        rows.iter()
            .flat_map(|row| self.rows[*row].what.ends())
            .collect()
    }

    /// The input that a process was handling when it sent a message or made a mark.
    fn input_before(&self, row: usize) -> Option<usize> {
        let process = self.rows[row].what.ends().next()?;
        self.rows[..row].iter().rposition(|row| match row.what {
            What::Message { to, .. } => to == process,
            What::Mark {
                at,
                sort: Sort::Timer | Sort::Asked | Sort::Up,
                ..
            } => at == process,
            _ => false,
        })
    }

    /// The beginnings of the partitions that are in force. Both rows of a partition begin with its number.
    fn partitions_at(&self, row: usize) -> impl Iterator<Item = usize> {
        let mut open = BTreeMap::new();
        for (index, row) in self.rows[..row].iter().enumerate() {
            if let What::Band {
                sort: Sort::Cut,
                text,
            } = &row.what
                && let Some((number, _)) = text.split_once(' ')
                && open.remove(number).is_none()
            {
                open.insert(number, index);
            }
        }
        open.into_values()
    }
}
