//! The end of a run: the last checks, the last lines, failures, notes and counts.

use super::{World, agreed};
use crate::run::settings::StatsForm;
use crate::run::side::Side;
use crate::run::snapshot::Ending;
use crate::run::{code_check, stats};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt;
use pasc_console::report::{clear_progress, say};
use pasc_host::guard::Damaged;
use pasc_traces::Remarks;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// If the reader takes longer than this for the last lines, the machine code is checked once more.
const SLOW_FLUSH: Duration = Duration::from_millis(10);

/// Whether the last run has reached its end. This reaches the exit on another path than the exit code does.
static HAS_SUCCEEDED: AtomicBool = AtomicBool::new(false);

/// Keeps a flipped bit from ending the command early with exit code 0.
pub(crate) fn confirm_success(ended: Result<Code, Failed>) -> Result<Code, Failed> {
    match ended {
        Ok(Code::Done)
        | Err(Failed {
            code: Code::Done, ..
        }) if !HAS_SUCCEEDED.load(Ordering::SeqCst) => Err(Damaged("the exit code").into()),
        ended => ended,
    }
}

impl World<'_> {
    /// Prints the final states, failures and counts. Returns the highest exit code.
    pub(in crate::run) fn finish(mut self, ended: Result<(), Failed>, shows_counts: bool) -> Code {
        clear_progress();
        let mut failures = Vec::from_iter(ended.err());
        let is_believed = if failures.is_empty() {
            self.has_ended()
        } else {
            self.has_reason_to_fail()
        };
        if is_believed && !failures.iter().any(|failed| self.is_real_damage(failed)) {
            failures.extend(self.print_totals().err());
        }
        if is_believed && failures.is_empty() {
            failures.extend(self.pass_on_states().err());
        }
        failures.extend(self.flush_if_code_is_intact().err());
        let has_stopped = self.sides[0]
            .members
            .iter()
            .any(|member| member.has_stopped);
        if let Some(snapshot) = self.snapshot.take() {
            if let Some(until) = self.sides[0]
                .plan
                .settings
                .until
                .filter(|until| self.sides[0].counts.inputs >= *until)
            {
                say(format!(
                    "note: `--until {until}` has ended the run, so later inputs are not checked"
                ));
            }
            let is_cut_off =
                !is_believed || !failures.is_empty() || has_stopped && snapshot.may_accept();
            match snapshot.finish(is_cut_off) {
                Ok(Ending::Complete) if !has_stopped => self.code = Code::Done,
                finished => failures.extend(finished.err()),
            }
        }
        // If a file or pipe cut the run short, a flip that it never reached is not the user's mistake.
        if !self.is_closed() && failures.iter().all(|failed| failed.code != Code::Io) {
            failures.extend(
                self.sides[0]
                    .flips
                    .unused(self.sides[0].counts.inputs)
                    .err(),
            );
        }
        if failures.is_empty() && !has_stopped && self.has_ended() {
            failures.extend(self.close().err());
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
            .map(Failed::report)
            .chain(self.sides.iter().map(Side::code));
        let mut code = codes.fold(self.code, Code::max);
        if failures.iter().any(|failed| self.is_real_damage(failed)) {
            code = Code::Trap;
        }
        HAS_SUCCEEDED.store(failures.is_empty() && self.has_ended(), Ordering::SeqCst);
        if !self.is_closed() && self.inspector.is_none() && (shows_counts || code != Code::Done) {
            self.show_notes(shows_counts);
        }
        code
    }

    fn has_ended(&self) -> bool {
        self.sides.iter().all(Side::has_ended) || self.is_closed() || self.is_answered()
    }

    /// A flipped bit can make up a failure, with any exit code. Options for testing can end a run without the sides.
    fn has_reason_to_fail(&self) -> bool {
        let is_tested = self.sides[0].plan.withholds_outputs()
            || !self.comparisons.is_empty()
            || !self.sides[0].plan.settings.flips.is_empty();
        self.sides.iter().all(|side| side.has_failed) || interrupt::is_requested() || is_tested
    }

    fn print_totals(&mut self) -> Result<(), Failed> {
        agreed(&mut self.sides, "the state", |side| {
            side.print_totals(&mut self.machines)
        })?;
        let side = &self.sides[0];
        if side.plan.settings.stats == Some(StatsForm::Text) && !self.is_closed() {
            say(stats::table(
                &side.counts_of(&mut self.machines),
                side.counts.inputs,
                self.since.elapsed().as_secs_f64(),
            ));
        }
        self.pass_on()
    }

    fn pass_on_states(&mut self) -> Result<(), Failed> {
        let Some(snapshot) = self
            .snapshot
            .as_mut()
            .filter(|snapshot| snapshot.is_exact())
        else {
            return Ok(());
        };
        snapshot.states(|format| {
            agreed(&mut self.sides, "the state", |side| {
                side.state_lines(&mut self.machines, format)
            })
        })
    }

    fn flush_if_code_is_intact(&mut self) -> Result<(), Failed> {
        code_check::check().inspect_err(|_| self.out.borrow_mut().discard())?;
        let checked = Instant::now();
        self.flush()?;
        if checked.elapsed() > SLOW_FLUSH {
            code_check::check()?;
        }
        Ok(())
    }

    /// Prints the closing line of `--checksums`.
    fn close(&mut self) -> Result<(), Failed> {
        self.sides.iter_mut().for_each(Side::print_closing_line);
        self.pass_on()?;
        self.flush()
    }

    fn show_notes(&self, shows_counts: bool) {
        let side = &self.sides[0];
        let remarks = side.parser.remarks();
        remarks.lines.iter().for_each(say);
        let advice = side.parser.advice().filter(|_| side.counts.malformed > 0);
        let notes = side.timeline.notes().chain(side.printer.note());
        notes
            .chain(advice.map(|advice| format!("note: {advice}")))
            .for_each(say);
        if shows_counts {
            self.tally
                .notes()
                .for_each(|note| say(format!("note: {note}")));
            say(self.summary(&remarks));
        }
    }

    /// The line of counts on stderr.
    fn summary(&self, remarks: &Remarks) -> String {
        let side = &self.sides[0];
        let sum = |of: fn(&pasc_vm::process::Statistics) -> u64| {
            side.members
                .iter()
                .map(|member| of(&member.did))
                .sum::<u64>()
        };
        let rare = [
            ("malformed", side.counts.malformed),
            ("lost", side.counts.lost),
            ("late", side.timeline.late),
            ("defaulted", remarks.defaults),
        ];
        let rare = String::from_iter(
            rare.iter()
                .filter(|(_, count)| *count > 0)
                .map(|(name, count)| format!(", {name} {count}")),
        );
        let compared = match self.comparisons.is_empty() {
            true => String::new(),
            false => format!(", compared {}", self.tally.compared()),
        };
        format!(
            "handled {}, sent {}, unhandled {}, refused {}, failed {}{rare}{compared}",
            sum(|did| did.handled),
            sum(|did| did.sent),
            sum(|did| did.unhandled) + remarks.unhandled,
            sum(|did| did.refused),
            sum(|did| did.failed)
        )
    }
}
