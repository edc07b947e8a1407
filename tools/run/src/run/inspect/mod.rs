//! `--explain` and `--changes`: a run that prints why something happened, instead of its outputs.
//!
//! Both use a build of the program that reports to the run. Such a run only informs people, so one side writes its text.

mod explanation;
mod path;
mod watch;

use super::input::PresentInput;
use explanation::Explanation;
use pasc_console::exit::Failed;
use pasc_console::report::{count_grouped, say};
use pasc_job::books::state::Carried;
use pasc_job::run::machine::{Process, Subject};
use pasc_job::schedule::Schedule;
use pasc_traces::Record;
use pasc_vm::process::{Failure, Handled};
use std::str::FromStr;
use watch::Watch;

/// The most inputs that one line of a trace gets explained.
const MAX_EXPLAINED: u64 = 100;
/// The most source lines, changes or messages that are shown of one input.
const MAX_LINES: usize = 200;

/// What a run is asked.
#[derive(Clone, PartialEq)]
pub(crate) enum Question {
    Explain(Selector),
    /// Which inputs changed a path in the state of the process with this index.
    Changes(usize, String),
}

/// Which inputs to explain.
#[derive(Clone, PartialEq)]
pub(crate) enum Selector {
    /// A line of the named file, or of the first one.
    Line(Option<String>, u64),
    /// By its number in the run, from 1.
    Input(u64),
    /// `on end`, and what follows from it.
    End,
}

impl FromStr for Selector {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Selector, &'static str> {
        let number = |digits: &str| {
            digits
                .parse()
                .map_err(|_| "expected LINE, FILE:LINE, input:NUMBER or `end`")
        };
        Ok(match text.rsplit_once(':') {
            Some(("input", digits)) => Selector::Input(number(digits)?),
            Some((file, digits)) => Selector::Line(Some(file.to_owned()), number(digits)?),
            None if text == "end" => Selector::End,
            None => Selector::Line(None, number(text)?),
        })
    }
}

pub(super) struct Inspector<'a> {
    question: &'a Question,
    /// The inputs that were selected, or that changed the path.
    found: u64,
    /// Whether no later input can matter.
    pub(super) is_done: bool,
    /// Of the input that is running.
    explanation: Option<Explanation>,
    /// With the index of its process.
    watch: Option<(usize, Watch<'a>)>,
}

impl<'a> Inspector<'a> {
    pub(super) fn new(question: &'a Question, subjects: &[Subject]) -> Inspector<'a> {
        Inspector {
            question,
            found: 0,
            is_done: false,
            explanation: None,
            watch: match question {
                Question::Explain(_) => None,
                Question::Changes(process, path) => Some((
                    *process,
                    Watch::new(path, subjects[*process].options.limits),
                )),
            },
        }
    }

    /// The text that comes before all inputs.
    pub(super) fn begin<'p>(&mut self, machines: &mut [Process<'p>]) -> Result<String, Failed> {
        match &mut self.watch {
            Some((process, watch)) => watch.begin(&mut machines[*process]),
            None => Ok(String::new()),
        }
    }

    /// Runs the present input.
    pub(super) fn run<'m>(
        &mut self,
        schedule: &Schedule,
        machine: &'m mut Process,
        record: &Record,
    ) -> Result<Handled<'m>, Failure> {
        if let Question::Explain(selector) = self.question {
            let is_selected = schedule.is_selected(selector);
            self.is_done = !is_selected && self.found > 0;
            self.found += u64::from(is_selected);
            if is_selected && self.found <= MAX_EXPLAINED {
                return Explanation::record(machine, record, &mut self.explanation);
            }
        }
        machine.run(record)
    }

    /// The text about the input that has just run.
    pub(super) fn describe<'p>(
        &mut self,
        schedule: &Schedule,
        machine: &mut Process<'p>,
    ) -> Result<String, Failed> {
        let run = schedule.plan.state.as_ref().and_then(Carried::replayed_run);
        let run = run
            .map(|number| format!("run {number}: "))
            .unwrap_or_default();
        match (&mut self.watch, self.explanation.take()) {
            (_, Some(explanation)) => {
                let gap = if self.found > 1 { "\n" } else { "" };
                Ok(gap.to_owned() + &run + &explanation.text(schedule, machine)?)
            }
            (Some((process, watch)), _) if *process == schedule.input.process => {
                let changes = watch.changes(machine)?;
                self.found += u64::from(!changes.is_empty());
                let left_out = changes.len().saturating_sub(MAX_LINES);
                let lines = changes.iter().take(MAX_LINES).map(ToString::to_string);
                let lines = lines.chain((left_out > 0).then(|| format!("… and {left_out} more")));
                Ok(lines
                    .map(|line| {
                        format!(
                            "{run}{}: {line}, by {}\n",
                            schedule.cause().place,
                            schedule.input_text()
                        )
                    })
                    .collect())
            }
            _ => Ok(String::new()),
        }
    }

    pub(super) fn finish(&self, schedule: &Schedule) -> Result<(), Failed> {
        let inputs = count_grouped(self.found, "input");
        match self.question {
            Question::Explain(_) if self.found == 0 => {
                return Err(Failed::usage(format!(
                    "`--explain` names no input; name the line on which a record starts. The run ended at {} after {}",
                    schedule.feed.place(),
                    count_grouped(schedule.counts.inputs, "input")
                )));
            }
            Question::Explain(_) if self.found > MAX_EXPLAINED => say(format!(
                "note: {inputs} belong to this line, and only the first {MAX_EXPLAINED} are shown; `--explain input:NUMBER` shows any one"
            )),
            Question::Explain(_) => {}
            Question::Changes(_, path) => say(format!("{inputs} changed `{path}`")),
        }
        Ok(())
    }
}
