//! Checks the options that say what a run reads and prints.

use super::RunArgs;
use crate::process::{Subject, TimersBy};
use crate::run::{Format, Job, Printing, StatsForm};
use clap::ValueEnum;
use pasc_console::exit::Failed;
use pasc_console::review::Review;
use pasc_traces::spelling::times::{self, Durations};
use std::path::PathBuf;

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(super) enum DurationForm {
    /// A time if it is longer than a year, and otherwise seconds
    Auto,
    /// `2030-01-31T08:00:00Z`
    Time,
    /// `1.5s`
    Seconds,
    /// A number of microseconds
    Micros,
}

impl RunArgs {
    pub(super) fn traces(&self) -> impl Iterator<Item = &PathBuf> {
        self.trace.iter().chain(&self.more)
    }

    fn is_service(&self) -> bool {
        self.as_service || self.advance.is_some() || self.files.is_foreign()
    }

    pub(super) fn usual_timers(&self) -> TimersBy {
        if self.is_service() {
            TimersBy::Auto
        } else {
            TimersBy::Trace
        }
    }

    pub(super) fn job(&self, subjects: &[Subject], review: &Review) -> Result<Job, Failed> {
        let advance = self.advance.as_deref().unwrap_or("0");
        let advance_us = times::span(advance).and_then(|micros| micros.try_into().ok());
        Ok(Job {
            files: self.traces().cloned().collect(),
            reading: self.files.options_for(&Vec::from_iter(
                subjects.iter().map(|subject| &subject.program),
            ))?,
            is_service: self.is_service(),
            advance_us: advance_us.ok_or_else(|| {
                Failed::usage(format!(
                    "`--advance`: expected a duration such as `90s` or `1d`, found `{advance}`"
                ))
            })?,
            printing: Printing {
                format: self.output,
                only: self.only.clone(),
                durations: match self.durations {
                    None | Some(DurationForm::Auto) => Durations::Auto,
                    Some(DurationForm::Time) => Durations::Time,
                    Some(DurationForm::Seconds) => Durations::Seconds,
                    Some(DurationForm::Micros) => Durations::Micros,
                },
                keeps_formulas: self.no_escape,
                has_checksums: self.checksums,
            },
            // A command that writes files has its own handler, which removes the unfinished ones.
            defers_interrupt: !review.may_accept()
                && review.project_command.is_none()
                && !self.coverage.is_wanted(),
            question: self.inspect.question(&Vec::from_iter(
                subjects.iter().map(|subject| subject.whose().own),
            )),
        })
    }

    pub(super) fn conflict(&self) -> Option<&'static str> {
        let is_csv = self.output == Format::Csv;
        let is_program = |file: &PathBuf| {
            file.extension()
                .is_some_and(|extension| extension == "pasc" || extension == "pascb")
        };
        let prints_more = self.output != Format::Jsonl
            || self.checksums
            || self.state.is_some()
            || self.stats.is_some()
            || self.coverage.is_wanted();
        if self.more.iter().any(is_program) {
            Some(
                "name one program, in front of the files to read; `--process ADDRESS=PROGRAM` adds another",
            )
        } else if self.trace.len() > 1 && !self.more.is_empty() {
            Some(
                "the order of the files is unclear; put them all after one `--trace`, or give each its own",
            )
        } else if self
            .traces()
            .filter(|trace| trace.as_os_str() == "-")
            .count()
            > 1
        {
            Some("stdin can be read only once")
        } else if is_csv && (self.state.is_some() || self.stats == Some(StatsForm::Json)) {
            Some(
                "`--state` and `--stats=json` print JSON, which does not fit into CSV; use `--output bodies`",
            )
        } else if self.inspect.is_given() && (self.accept || self.compare || prints_more) {
            Some(
                "`--explain` and `--changes` print only their answer; leave out `--accept`, `--compare`, and the options that choose or add output",
            )
        } else if self.checksums && self.output == Format::Frames {
            Some(
                "`--checksums` needs lines of text; each frame already has its number and a checksum of all its bytes",
            )
        } else if self.checksums && self.mode.len() > 1 {
            Some("`--checksums` takes one `--mode`")
        } else if self.checksums && self.coverage.uses_stdout() {
            Some("`--checksums` cannot cover `--lcov -`; write the coverage to a file")
        } else if self.no_escape && !is_csv {
            Some("`--no-escape` needs `--output csv`")
        } else if self.durations.is_some() && !is_csv && self.output != Format::Bodies {
            Some("`--durations` needs `--output bodies` or `--output csv`")
        } else {
            None
        }
    }
}
