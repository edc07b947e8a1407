//! The end of a run: the last checks, the last lines, failures, notes and counts.

use super::side::Side;
use super::{Watcher, World, agreed, stats};
use crate::describe::plan::Delivery;
use crate::read::Parser;
use crate::run::code_check;
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt;
use pasc_console::report::{clear_progress, say};
use pasc_host::guard::Damaged;
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use std::time::{Duration, Instant};

/// If the reader takes longer than this for the last lines, the machine code is checked once more.
const SLOW_FLUSH: Duration = Duration::from_millis(10);

impl<'a> World<'a> {
    /// Delivers the results, and prints the final states, failures and counts. Returns the highest exit code.
    pub(super) fn finish(
        mut self,
        ended: Result<(), Failed>,
        watcher: &mut dyn Watcher<'a>,
    ) -> Code {
        clear_progress();
        let mut failures = Vec::from_iter(ended.err());
        let is_believed = if failures.is_empty() {
            self.has_ended()
        } else {
            self.has_reason_to_fail()
        };
        if is_believed
            && !self.is_abandoned
            && !failures.iter().any(|failed| self.is_real_damage(failed))
        {
            failures.extend(self.print_totals().err());
        }
        failures.extend(self.flush_if_code_is_intact().err());
        watcher.finish(&mut self, is_believed && failures.is_empty(), &mut failures);
        let has_stopped = self
            .schedule()
            .members
            .iter()
            .any(|member| member.has_stopped);
        if failures.is_empty() && !has_stopped && self.has_ended() {
            failures.extend(self.deliver().and_then(|()| self.close()).err());
        } else if (!is_believed || !self.has_reason_to_fail())
            && !failures
                .iter()
                .any(|failed| matches!(failed.code, Code::Trap | Code::Io))
        {
            failures.push(Damaged("the end of the run").into());
        }

        // Each write to a full disk fails in the same way.
        failures.dedup();
        let codes = failures
            .iter()
            .map(|failed| failed.report_in(self.schedule().plan.policy.wording))
            .chain(self.sides.iter().map(Side::code));
        let mut code = codes.fold(self.code, Code::max);
        if failures.iter().any(|failed| self.is_real_damage(failed)) {
            code = Code::Trap;
        }
        if failures.is_empty() && code == Code::Done {
            duties::tick_off_if(Duty::Run, |side| self.is_done_for(side));
        }
        if !self.is_closed() {
            self.sides[0].tally.notes().for_each(say);
        }
        let is_quiet = self.is_closed() || self.role.is_question;
        if !is_quiet && (self.role.shows_counts || code != Code::Done) {
            self.show_notes(code);
        }
        self.report_results();
        self.keep_summaries();
        if !is_quiet && self.role.shows_counts && !self.is_abandoned {
            say(self.summary() + &watcher.summary());
        }
        code
    }

    /// Whether one side finds that the run has done all that it should.
    fn is_done_for(&self, index: usize) -> bool {
        let side = self.first_and_last()[index];
        let may_end_early = side.schedule.plan.delivery == Delivery::Withhold && self.is_answered();
        let has_printed_all =
            side.stdout.is_closed_and_empty() && self.out.lock().has_written_all(index);
        self.is_closed() && !side.schedule.has_failed
            || side.is_satisfied()
                && (side.schedule.has_ended() || may_end_early)
                && has_printed_all
    }

    fn has_ended(&self) -> bool {
        self.sides.iter().all(|side| side.schedule.has_ended())
            || self.is_closed()
            || self.is_answered()
    }

    /// A flipped bit can make up a failure, with any exit code. Options for testing can end a run without the sides.
    fn has_reason_to_fail(&self) -> bool {
        self.sides.iter().all(|side| side.schedule.has_failed)
            || interrupt::is_requested()
            || self.role.can_fail
            || self.is_abandoned
    }

    fn print_totals(&mut self) -> Result<(), Failed> {
        agreed(&mut self.sides, "the state", |side| {
            side.print_totals(&mut self.machines)
        })?;
        let side = &self.sides[0];
        if side.schedule.plan.reports.stats_table && !self.is_closed() {
            say(stats::table(
                &side.counts_of(&mut self.machines),
                side.schedule.counts.inputs,
                self.since.elapsed().as_secs_f64(),
            ));
        }
        self.pass_on()
    }

    fn flush_if_code_is_intact(&mut self) -> Result<(), Failed> {
        code_check::check().inspect_err(|_| self.out.lock().discard())?;
        let checked = Instant::now();
        self.flush()?;
        if checked.elapsed() > SLOW_FLUSH {
            code_check::check()?;
        }
        Ok(())
    }

    /// Prints the closing line of `--checksums`.
    fn close(&mut self) -> Result<(), Failed> {
        agreed(&mut self.sides, "an output", |side| {
            side.stdout.close(side.code());
            Ok(())
        })?;
        self.pass_on()?;
        self.flush()
    }

    pub(super) fn show_notes(&self, code: Code) {
        let side = &self.sides[0];
        let schedule = &side.schedule;
        let mut notes = schedule.feed.remarks().lines;
        notes.extend(schedule.notes());
        let channels = side.results.iter().chain([&side.stdout]);
        notes.extend(channels.filter_map(|channel| channel.printer.note()));
        if code == Code::Done && side.stdout.printer.lacks_header() && side.results.is_empty() {
            notes.push(phrase!(
                "note: nothing was sent, so the CSV has no header; with {}, it always has one",
                setting("only", "MESSAGE")
            ));
        }
        if schedule.counts.malformed > 0
            && let Some(advice) = schedule.feed.parser().and_then(Parser::advice)
        {
            notes.push(phrase!("note: {}", advice));
        }
        for note in notes {
            say(note.worded(schedule.plan.policy.wording));
        }
    }

    /// The line of counts on stderr.
    fn summary(&self) -> String {
        const USUAL: usize = 5;
        let counts = self.sides[0].counts().into_iter().enumerate();
        let shown = counts.filter(|(index, (_, count))| *index < USUAL || *count > 0);
        Vec::from_iter(shown.map(|(_, (name, count))| format!("{name} {count}"))).join(", ")
    }
}

impl Side<'_> {
    pub(super) fn counts(&self) -> [(&'static str, u64); 9] {
        let schedule = &self.schedule;
        let remarks = schedule.feed.remarks();
        let sum = |of: fn(&pasc_vm::process::Statistics) -> u64| {
            schedule
                .members
                .iter()
                .map(|member| of(&member.did))
                .sum::<u64>()
        };
        [
            ("handled", sum(|did| did.handled)),
            ("sent", sum(|did| did.sent)),
            ("unhandled", sum(|did| did.unhandled) + remarks.unhandled),
            ("refused", sum(|did| did.refused)),
            ("failed", sum(|did| did.failed)),
            ("malformed", schedule.counts.malformed),
            ("lost", schedule.counts.lost),
            ("late", schedule.timeline.late),
            ("defaulted", remarks.defaults),
        ]
    }
}
