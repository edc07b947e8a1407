//! Selects the rows that led to a violation.

use super::{Chart, MOST_ROWS, What};
use crate::log::Sort;
use std::collections::{BTreeMap, BTreeSet};

/// How many inputs are shown as the causes of one row.
const MAX_CAUSES: usize = 8;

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
            inputs.extend(self.causes_of(blamed));
        }
        chosen.extend(&inputs);
        let (first, last) = (*chosen.first()?, *chosen.last()?);
        let involved = self.columns_of(&chosen);
        chosen.extend((first..last).filter(|index| {
            match self.rows[*index].what {
                What::Lost { row, .. } => self
                    .possible_inputs(row)
                    .iter()
                    .any(|it| inputs.contains(it)),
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

    /// The inputs that led to a row, from the nearest backwards.
    fn causes_of(&self, row: usize) -> Selection {
        let mut causes = Selection::new();
        let mut pending = Selection::from_iter(self.possible_inputs(row));
        while causes.len() < MAX_CAUSES
            && let Some(input) = pending.pop_last()
        {
            causes.insert(input);
            if let What::Message { row, .. } = self.rows[input].what {
                pending.extend(self.possible_inputs(row));
            }
        }
        causes
    }

    /// The inputs whose handlers can have made a row. A message that leaves after the time of the last input has waited for the
    /// disk. The log does not say which handler sent it, so all inputs since the process last sent something count.
    fn possible_inputs(&self, row: usize) -> Vec<usize> {
        let Some(last) = self.input_before(row) else {
            return Vec::new();
        };
        let sender = match self.rows[row].what {
            What::Sent { from, .. } if self.rows[last].time < self.rows[row].time => from,
            _ => return vec![last],
        };
        let is_sending =
            |row: &usize| matches!(self.rows[*row].what, What::Sent { from, .. } if from == sender);
        let since = (0..=last).rev().take_while(|row| !is_sending(row));
        since
            .filter(|row| self.is_input_of(sender, *row))
            .take(MAX_CAUSES)
            .collect()
    }

    /// The last input of a process before it sent a message or made a mark.
    fn input_before(&self, row: usize) -> Option<usize> {
        let process = self.rows[row].what.ends().next()?;
        (0..row).rfind(|row| self.is_input_of(process, *row))
    }

    fn is_input_of(&self, process: usize, row: usize) -> bool {
        match self.rows[row].what {
            What::Message { to, .. } => to == process,
            What::Mark {
                at,
                sort: Sort::Timer | Sort::Asked | Sort::Up,
                ..
            } => at == process,
            _ => false,
        }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chart::Row;

    #[test]
    fn a_message_that_waited_for_the_disk_keeps_its_cause() {
        let sent = |from| What::Sent {
            from,
            to: Some(1 - from),
            label: String::new(),
        };
        let came = |row| What::Message {
            from: 0,
            to: 1,
            sent: 0,
            row,
            label: String::new(),
        };
        let causes = |time| {
            let rows = [
                (0, sent(0)),
                (0, sent(0)),
                (1, came(0)),
                (2, came(1)),
                (time, sent(1)),
            ];
            let rows = rows.map(|(time, what)| Row { time, what }).to_vec();
            Vec::from_iter(
                Chart {
                    names: Vec::new(),
                    rows,
                }
                .causes_of(4),
            )
        };
        assert_eq!(causes(2), [3]);
        assert_eq!(causes(3), [2, 3]);
    }
}
