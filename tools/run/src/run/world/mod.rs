//! The part of a run that exists once: the machines, stdout and stderr. It carries out only what both [sides](super::side) propose.
//!
//! | step | check |
//! | --- | --- |
//! | an input runs | both sides have proposed the same CRC, which the lanes verify |
//! | it commits | each side verifies the CRC of every output, and compares its counts with those of the state |
//! | it is refused or unhandled | the second side's copy runs too, and must end in the same way |
//! | text leaves | both sides have printed the same bytes |
//! | the run ends well | both sides have reached the end, and the machine code is unchanged |
//!
//! In `plain` mode there is only one side.

mod invariants;
mod report;

pub(crate) use report::confirm_success;

use super::code_check;
use super::inspect::Inspector;
use super::prompt::Shared;
use super::side::{Action, Side};
use super::snapshot::Snapshot;
use crate::process::{Process, ended};
use crate::trace::skippable;
use pasc_compare::{Comparison, Effort, Step, Tally};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt;
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, twice};
use pasc_snapshots::expected;
use pasc_traces::Problem;
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::extension::observer;
use pasc_vm::process::{Failure, Handled};
use std::time::Instant;

pub(super) struct World<'a> {
    sides: Vec<Side<'a>>,
    machines: Vec<Box<dyn Process<'a> + 'a>>,
    /// The comparison of each process with its unoptimised build; none unless that was asked for.
    comparisons: Vec<Comparison<'a>>,
    effort: Effort,
    tally: Tally,
    out: Shared,
    snapshot: Option<Snapshot<'a>>,
    inspector: Option<Inspector<'a>>,
    checked: invariants::Checked,
    code: Code,
    progress: Progress,
    since: Instant,
}

/// Lets each side take a step, and returns the result on which they agree.
#[inline]
fn agreed<'a, T: PartialEq>(
    sides: &mut [Side<'a>],
    name: &'static str,
    mut step: impl FnMut(&mut Side<'a>) -> Result<T, Failed>,
) -> Result<T, Failed> {
    let mut step = |side: &mut Side<'a>| step(side).inspect_err(|_| side.has_failed = true);
    match sides {
        [only] => step(only),
        _ => twice(name, |side| step(&mut sides[side])).map(|[first, _]| first),
    }
}

/// Why an input has committed nothing.
enum Rejection {
    Unhandled,
    Refused(Refusal),
    Failed(Box<RuntimeError>),
}

impl<'a> World<'a> {
    pub(super) fn new(
        sides: Vec<Side<'a>>,
        machines: Vec<Box<dyn Process<'a> + 'a>>,
        (comparisons, effort): (Vec<Comparison<'a>>, Effort),
        out: Shared,
        snapshot: Option<Snapshot<'a>>,
    ) -> World<'a> {
        World {
            inspector: sides[0]
                .plan
                .job
                .question
                .as_ref()
                .map(|question| Inspector::new(question, &sides[0].plan.subjects)),
            checked: invariants::Checked::default(),
            effort,
            sides,
            machines,
            comparisons,
            tally: Tally::default(),
            out,
            snapshot,
            code: Code::Done,
            progress: Progress::of("input"),
            since: Instant::now(),
        }
    }

    /// Hands over one input after the other until the trace, or the interest in it, ends.
    pub(super) fn feed(&mut self) -> Result<(), Failed> {
        self.show_debugged()?;
        agreed(&mut self.sides, "the state", |side| {
            side.begin(&mut self.machines)
        })?;
        self.pass_on()?;
        if let Some(inspector) = &mut self.inspector {
            let text = inspector.begin(&mut self.machines)?;
            self.out.borrow_mut().write(text.as_bytes())?;
        }
        while !self.is_closed() && !self.is_answered() {
            self.stop_if_interrupted()?;
            match self.next_action()? {
                Action::Run { .. } => self.run_input()?,
                Action::Nothing => {}
                Action::Warn(text) => self.tell(format!("warning: {text}"))?,
                Action::Stop(problem) => return self.stop_reading(problem),
                Action::End => break,
            }
        }
        match &self.inspector {
            Some(inspector) if !self.is_closed() => {
                self.flush().and_then(|()| inspector.finish(&self.sides[0]))
            }
            _ => self.check_final_invariants(),
        }
    }

    /// Whether `--explain` needs no further input.
    fn is_answered(&self) -> bool {
        self.inspector
            .as_ref()
            .is_some_and(|inspector| inspector.is_done)
    }

    fn next_action(&mut self) -> Result<Action, Failed> {
        let mut shortage = None;
        let action = agreed(&mut self.sides, "an input", |side| {
            let action = side.next_action();
            if matches!(&action, Ok(Action::Stop(Problem::Broken(why))) if why.is_out_of_memory()) {
                shortage = Some(action.clone());
            }
            action
        });
        shortage.unwrap_or(action)
    }

    #[cold]
    fn stop_reading(&mut self, problem: Problem) -> Result<(), Failed> {
        // Reading also fails if the outputs cannot be written, and after Ctrl-C.
        self.flush()?;
        self.stop_if_interrupted()?;
        if self.is_closed() && matches!(problem, Problem::Broken(_)) {
            return Ok(());
        }
        Err(skippable(problem, Some(&self.sides[0].parser)))
    }

    /// Ends the run after Ctrl-C, and says how far it got.
    fn stop_if_interrupted(&self) -> Result<(), Failed> {
        if !interrupt::is_requested() {
            return Ok(());
        }
        let side = &self.sides[0];
        let records = count_grouped(side.counts.records, "record");
        Err(Failed::new(
            Code::Undecided,
            format!(
                "interrupted {} {}; {records} ran",
                side.preposition(),
                side.parser.place()
            ),
        ))
    }

    /// Runs the proposed input, writes what is sent, and looks at the state as far as that is asked for.
    fn run_input(&mut self) -> Result<(), Failed> {
        self.prepare()?;
        let side = &self.sides[0];
        let machine = self.machines[side.input.process].as_mut();
        let handled = match &mut self.inspector {
            None => machine.run(&side.input.record),
            Some(inspector) => inspector.run(side, machine, &side.input.record),
        };
        let taken = match &handled {
            Err(Failure::Trap(_) | Failure::Stopped) => Ok(()),
            _ => agreed(&mut self.sides, "an output", |side| {
                side.take(handled.as_ref().ok())
            }),
        };
        let rejection = match handled {
            Ok(Handled::Done { .. }) => Ok(None),
            Ok(Handled::Unhandled(_)) => Ok(Some(Rejection::Unhandled)),
            Ok(Handled::Refused(refusal)) => Ok(Some(Rejection::Refused(refusal))),
            Err(Failure::Error(error)) => Ok(Some(Rejection::Failed(error))),
            Err(failure) => Err(failure),
        };
        self.show_debugged()?;
        self.show_repairs()?;
        taken?;
        match rejection {
            Ok(None) => {}
            Ok(Some(rejection)) => self.reject(&rejection)?,
            Err(failure) => return self.stop_process(&failure),
        }
        agreed(&mut self.sides, "an output", |side| {
            if side.plan.settings.mode != ModeName::Plain {
                side.check_counts(&mut self.machines)?;
            }
            side.print_changes(&mut self.machines)
        })?;
        self.pass_on()?;
        if let Some(inspector) = &mut self.inspector {
            let side = &self.sides[0];
            let text = inspector.describe(side, self.machines[side.input.process].as_mut())?;
            self.out.borrow_mut().write(text.as_bytes())?;
        }
        self.check_invariants()
    }

    /// Acts on `--flip`, `--compare` and `--expect` before an input.
    fn prepare(&mut self) -> Result<(), Failed> {
        self.progress.step();
        let side = &mut self.sides[0];
        let number = side.counts.inputs;
        let machine = &mut self.machines[side.input.process];
        // The first inputs load most of the code that the run needs.
        if matches!(number, 2 | 100 | 10_000) {
            code_check::add_new()?;
        }
        if side.flips.is_due(number) {
            self.out.borrow_mut().flush()?;
            side.flips.apply(
                number,
                side.input.process,
                machine.as_mut(),
                &side.input.record,
            )?;
        }
        if let Some(comparison) = self.comparisons.get_mut(side.input.process) {
            let step = Step::Input(side.input.record.input());
            let compared = self
                .effort
                .compare(comparison, &mut self.tally, machine.words(), step);
            compared.map_err(|report| {
                Failed::new(Code::Found, format!("{}: {report}", side.place()))
            })?;
        }
        self.snapshot
            .as_mut()
            .map_or(Ok(()), |snapshot| snapshot.input(side))
    }

    /// The machine may turn a fault into a lost message. A protocol would send that again, but in a run nobody else does.
    fn confirm_loss(&mut self, refusal: Option<Refusal>) -> Result<(), Failed> {
        let Some(Side { input, .. }) = self.sides.get(1) else {
            return Ok(());
        };
        // `debug` and coverage have already seen this input.
        let (is_same, _) =
            observer::collect(|| match self.machines[input.process].run(&input.record) {
                Ok(Handled::Unhandled(_)) => refusal.is_none(),
                again => again.ok() == refusal.map(Handled::Refused) && refusal.is_some(),
            });
        if is_same {
            Ok(())
        } else {
            Err(Damaged("an input").into())
        }
    }

    fn reject(&mut self, rejection: &Rejection) -> Result<(), Failed> {
        let (failure, code, text) = match *rejection {
            Rejection::Unhandled => return self.confirm_loss(None),
            Rejection::Refused(refusal) => {
                self.confirm_loss(Some(refusal))?;
                // In another system's file, a refusal cannot be intended: it means that a record is lost.
                let code = if self.sides[0].plan.job.reading.is_foreign() {
                    Code::Io
                } else {
                    Code::Done
                };
                (
                    expected::Failure::of_refusal(refusal),
                    code,
                    format!("refused {}: {refusal}", refusal.code()),
                )
            }
            Rejection::Failed(ref error) => (
                expected::Failure::of_error(error),
                Code::Runtime,
                pasc_traces::literal::error_text(error),
            ),
        };
        let is_expected = match &mut self.snapshot {
            Some(snapshot) => snapshot.failure(&failure, &self.sides[0])?,
            None => self.inspector.is_some(),
        };
        if is_expected {
            return Ok(());
        }
        self.code = self.code.max(code);
        let severity = if code == Code::Done {
            "warning"
        } else {
            "error"
        };
        self.tell(format!("{severity}: {}: {text}", self.sides[0].place()))
    }

    /// Moves what the sides have printed to stdout's buffers, and their lines for `--expect` to the snapshot.
    fn pass_on(&mut self) -> Result<(), Failed> {
        if self.sides[0].plan.withholds_outputs() {
            let lines = agreed(&mut self.sides, "an output", |side| {
                Ok(std::mem::take(&mut side.compared))
            })?;
            if let Some(snapshot) = &mut self.snapshot {
                lines
                    .lines()
                    .try_for_each(|line| snapshot.output(line, &self.sides[0]))?;
            }
        }
        let mut out = self.out.borrow_mut();
        match &mut self.sides[..] {
            [first, second] => out.take_both([&mut first.printed, &mut second.printed]),
            sides => out.write(sides[0].printed.drain(..).as_slice()),
        }
    }

    fn flush(&self) -> Result<(), Failed> {
        self.out.borrow_mut().flush()
    }

    /// Whether nobody reads the outputs any more. A snapshot needs the whole run, whatever becomes of stdout.
    fn is_closed(&self) -> bool {
        self.snapshot.is_none() && self.out.borrow().is_closed()
    }

    /// Prints a line for people, after the outputs that came before it.
    fn tell(&self, text: String) -> Result<(), Failed> {
        let flushed = self.flush();
        say(text);
        flushed
    }

    fn show_debugged(&self) -> Result<(), Failed> {
        let values = observer::take_values().filter(|values| !values.shown.is_empty());
        if let Some(values) = values.filter(|_| self.inspector.is_none()) {
            self.flush()?;
            let side = &self.sides[0];
            let cause = match side.counts.inputs {
                0 => String::new(),
                _ => format!("  [{} at {}]", side.input_name(), side.cause().place),
            };
            for line in crate::debug::lines(&values, self.machines.len() > 1) {
                say(format!("debug: {line}{cause}"));
            }
        }
        Ok(())
    }

    fn show_repairs(&mut self) -> Result<(), Failed> {
        let side = &self.sides[0];
        if side.plan.settings.repairs {
            for repair in self.machines[side.input.process].take_repairs() {
                self.tell(format!("warning: {}: {repair}", side.place()))?;
            }
        }
        Ok(())
    }

    /// Whether a failure comes from damage that nobody has asked for. Nothing may be printed after that.
    fn is_real_damage(&self, failed: &Failed) -> bool {
        failed.code == Code::Trap && self.sides[0].plan.settings.flips.is_empty()
    }

    /// A process has failed for good. After `--flip`, the others go on, to show how they cope.
    #[cold]
    fn stop_process(&mut self, failure: &Failure) -> Result<(), Failed> {
        self.sides.iter_mut().for_each(Side::stop_process);
        let side = &self.sides[0];
        let failed = ended(&side.place(), failure);
        if self.is_real_damage(&failed) || side.members.iter().all(|member| member.has_stopped) {
            return Err(failed);
        }
        self.flush()?;
        self.code = self.code.max(failed.report());
        let own = side.members[side.input.process].whose.own;
        say(format!(
            "warning: `{own}` has stopped and loses its messages; the others continue"
        ));
        Ok(())
    }
}
