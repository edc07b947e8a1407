//! Decides what a [`Doubt`] does to a run. One tally feeds the messages, the statistics and the exit code.

use crate::describe::allowance::Allowance;
use crate::describe::job::Job;
use crate::describe::options::DoubtArgs;
use pasc_console::exit::Failed;
use pasc_console::report::count_grouped;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_traces::phrase::{Wording, setting};
use std::collections::BTreeMap;

/// Further doubts with the same cause are only counted.
const MAX_SHOWN: u64 = 10;
pub(crate) const MAX_NAMED_FILES: usize = 3;

/// The first doubt that is not allowed fails the run.
#[derive(Clone, Default)]
pub struct Policy {
    allowed: Vec<Allowance>,
    pub wording: Wording,
    /// The command that saves an option for the test that is running.
    pub recording: Option<String>,
}

impl Policy {
    pub(crate) fn of(job: &Job) -> Policy {
        let mut policy = Policy::allowing(&job.args.recorded.doubts);
        for it in &mut policy.allowed {
            if let Some(exact) = it.respelt(job.folder(), job.files()) {
                *it = exact;
            }
        }
        if job.file.is_some() {
            policy.wording = Wording::Keys;
        }
        policy
    }

    pub fn allowing(args: &DoubtArgs) -> Policy {
        let malformed = args.skip_malformed.then_some(Allowance {
            cause: Cause::Malformed,
            place: None,
        });
        Policy {
            allowed: args.allow.iter().cloned().chain(malformed).collect(),
            ..Policy::default()
        }
    }

    /// For a run that only answers a question, because a doubt must not keep anybody from looking for its cause.
    pub fn allow_all_that_read(&mut self) {
        let others = Cause::ALL
            .iter()
            .filter(|cause| **cause != Cause::Malformed);
        self.allowed
            .extend(others.map(|&cause| Allowance { cause, place: None }));
    }

    pub fn allows(&self, doubt: &Doubt) -> bool {
        self.allowed.iter().any(|it| it.covers(doubt))
    }

    pub fn allows_everywhere(&self, cause: Cause) -> bool {
        self.allowed
            .iter()
            .any(|it| it.cause == cause && it.place.is_none())
    }

    pub fn allows_somewhere(&self, cause: Cause) -> bool {
        self.allowed.iter().any(|it| it.cause == cause)
    }

    /// Fails unless the doubt is allowed.
    pub fn judge(&self, doubt: &Doubt) -> Result<(), Failed> {
        if self.allows(doubt) {
            return Ok(());
        }
        let cause = doubt.cause;
        let (effect, narrower) = (cause.effect(), Allowance::narrower(cause));
        let offer = setting("allow", cause.name());
        let mut text = phrase!("{}\n   = {} {effect}{narrower}", doubt.text(), offer);
        if let Some(command) = &self.recording {
            text += format!(
                "\n   = to save it for this test: `{command} --allow {}`",
                cause.name()
            );
        }
        Err(Failed::new(cause.code(), text))
    }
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

/// Names a few files, or the first and the last of many.
pub fn some_of(names: &[impl AsRef<str>]) -> Option<String> {
    let names = Vec::from_iter(names.iter().map(AsRef::as_ref));
    match &names[..] {
        [] => None,
        [first, .., last] if names.len() > MAX_NAMED_FILES => Some(format!("{first} to {last}")),
        all => Some(all.join(", ")),
    }
}
