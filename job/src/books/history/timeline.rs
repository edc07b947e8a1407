//! The runs that make up the books, once all undos and recounts are applied.

use super::{History, Missing, Run, Start};
use pasc_console::exit::Failed;
use std::collections::BTreeSet;

#[derive(Clone, Default, PartialEq)]
pub struct Timeline {
    pub start: Start,
    /// Those after the start, in their order.
    pub runs: Vec<Run>,
    /// The runs after the start that were taken back or recounted, latest first.
    pub replaced: Vec<Run>,
    /// See [`Entry::missing`](super::Entry::missing).
    pub(crate) missing: Option<Vec<Missing>>,
}

impl History {
    /// The timeline after an entry, or after the last. It reads no entry that is older than all kept runs and their start.
    pub fn timeline(&self, after: Option<u64>) -> Result<Timeline, Failed> {
        let last = self.last.as_ref().map_or(0, |entry| entry.number);
        if let Some(number) = after.filter(|number| !(1..=last).contains(number)) {
            return Err(Failed::usage(format!(
                "there is no entry {number}; the last is {last}"
            )));
        }
        let mut timeline = Timeline::default();
        let mut start = self.start.clone();
        // The last run that an earlier entry can add.
        let mut limit = u64::MAX;
        for entry in self.entries() {
            let entry = entry?;
            if after.is_some_and(|after| entry.number > after) {
                continue;
            }
            if entry.number == after.unwrap_or(last) {
                timeline.missing = entry.missing;
            }
            for run in entry.runs.into_iter().rev() {
                let list = if run.number <= limit {
                    &mut timeline.runs
                } else {
                    &mut timeline.replaced
                };
                list.push(run);
            }
            limit = limit.min(entry.keeps_runs);
            start = start.or(entry.start);
            if start.as_ref().is_some_and(|start| limit <= start.runs) {
                break;
            }
        }
        timeline.start = start.unwrap_or_default();
        let first = timeline.first();
        timeline.runs.retain(|run| run.number >= first);
        timeline.replaced.retain(|run| run.number >= first);
        timeline.runs.reverse();
        if (first..)
            .zip(&timeline.runs)
            .any(|(number, run)| run.number != number)
        {
            return Err(Failed::file(
                self.folder.display(),
                "the runs in its entries do not follow each other",
            ));
        }
        Ok(timeline)
    }
}

impl Timeline {
    /// The number of the first kept run, or of the next run if none is kept.
    pub fn first(&self) -> u64 {
        self.start.runs + 1
    }

    pub fn last(&self) -> u64 {
        self.start.runs + self.runs.len() as u64
    }

    /// The place of a run among [`Timeline::runs`].
    pub fn index_of(&self, run: u64) -> Result<usize, Failed> {
        if (self.first()..=self.last()).contains(&run) {
            return Ok((run - self.first()) as usize);
        }
        Err(Failed::usage(format!(
            "the history has no run {run}; it keeps {}",
            self.kept()
        )))
    }

    /// As in "runs 3 to 9".
    pub fn kept(&self) -> String {
        runs_text(self.first(), self.last())
    }

    /// The SHA-256 of each copy that must be there.
    pub(crate) fn copies(&self) -> BTreeSet<&String> {
        let runs = self.runs.iter().chain(&self.replaced);
        runs.flat_map(Run::copies)
            .chain(self.start.copies())
            .collect()
    }
}

pub(crate) fn runs_text(first: u64, last: u64) -> String {
    match last.checked_sub(first) {
        None => "no runs".to_owned(),
        Some(0) => format!("run {first}"),
        Some(_) => format!("runs {first} to {last}"),
    }
}
