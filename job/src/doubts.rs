//! Decides what a [`Doubt`] does to a run. One tally feeds the messages, the statistics and the exit code.

use crate::job::Job;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::count_grouped;
use pasc_traces::doubt::{Cause, Doubt};
use std::collections::BTreeMap;

/// Further doubts with the same cause are only counted.
const MAX_SHOWN: u64 = 10;

#[derive(Clone, Default)]
pub struct Policy {
    /// Whether the first doubt that is not allowed fails the run.
    pub is_strict: bool,
    pub(crate) allowed: Vec<Cause>,
    /// Whether advice names the keys of a job file instead of options.
    pub(crate) names_keys: bool,
}

impl Policy {
    pub(crate) fn of(job: &Job) -> Policy {
        let args = &job.args.recorded;
        let is_allowed = |cause: &Cause| {
            args.allow.iter().any(|name| name == cause.name())
                || *cause == Cause::Malformed && args.schedule.skip_malformed
        };
        Policy {
            is_strict: args.strict || job.file.is_some(),
            allowed: Cause::ALL.iter().copied().filter(is_allowed).collect(),
            names_keys: job.file.is_some(),
        }
    }

    pub fn allows(&self, cause: Cause) -> bool {
        self.allowed.contains(&cause)
    }

    pub(crate) fn fails_on(&self, cause: Cause) -> bool {
        self.is_strict && !self.allows(cause)
    }

    pub(crate) fn respell(&self, message: String) -> String {
        if self.names_keys {
            crate::file::keys::respell(&message)
        } else {
            message
        }
    }
}

/// The end of a run that does not allow this doubt.
pub(crate) fn failure(doubt: &Doubt) -> Failed {
    let code = match doubt.cause {
        Cause::Failed => Code::Runtime,
        Cause::Refused | Cause::Malformed => Code::Io,
        _ => Code::Found,
    };
    let text = format!(
        "{}\n   = if the result is right all the same, `--allow {}` accepts this",
        doubt.text,
        doubt.cause.name()
    );
    Failed::new(code, text)
}

/// The doubts of a run, by cause.
#[derive(Default)]
pub struct Tally(BTreeMap<Cause, Count>);

#[derive(Default)]
struct Count {
    all: u64,
    shown: u64,
}

impl Tally {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Counts a doubt that is not worth showing.
    pub(crate) fn count(&mut self, cause: Cause) {
        self.0.entry(cause).or_default().all += 1;
    }

    /// Counts a doubt, and returns whether to show it.
    pub fn add(&mut self, cause: Cause) -> bool {
        let count = self.0.entry(cause).or_default();
        let is_shown = count.shown < MAX_SHOWN;
        count.all += 1;
        count.shown += u64::from(is_shown);
        is_shown
    }

    pub(crate) fn counts(&self) -> impl Iterator<Item = (Cause, u64)> {
        self.0.iter().map(|(cause, count)| (*cause, count.all))
    }

    /// A line for each cause that has more doubts than were shown.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let cut = self.0.iter().filter(|(_, count)| count.all > count.shown);
        cut.map(|(cause, count)| {
            let more = count_grouped(count.all - count.shown, "more doubt");
            format!("note: {more} with the cause `{}`, not shown", cause.name())
        })
    }
}
