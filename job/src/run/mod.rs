//! The part of a run that exists once: the machines, stdout, stderr and the result files. It carries out only what both sides propose.
//!
//! | step | check |
//! | --- | --- |
//! | an input runs | both sides have proposed the same CRC, which the lanes verify |
//! | it commits | each side verifies the CRC of every output, and compares its counts with those of the state |
//! | it is refused or unhandled | the second side's copy runs too, and must end in the same way |
//! | text leaves | both sides have printed the same bytes |
//! | a file changes | both sides have listed that [effect](effects), and each finds its outcome on the disk |
//! | the run ends well | each side has passed all its [stages](stages), and the machine code is unchanged |
//!
//! Most inputs run in a [`batch`] instead, where each side has its own lane.
//!
//! In `plain` mode there is only one side. On two cores, the second side takes its steps on the core of lane B. So whatever makes or
//! copies a side's bytes must run in a batch, in [`agreed`] or in [`twice`].

mod apply;
mod batch;
pub mod code_check;
pub mod effects;
mod foresight;
mod invariants;
mod losses;
pub mod machine;
mod prompt;
mod relay;
mod repeat;
pub mod replay;
mod report;
mod results;
mod saving;
pub(crate) mod shared;
mod side;
mod stages;
mod start;
mod stats;
pub mod summary;
mod tables;
mod watcher;

pub use apply::{apply, apply_on};
pub use invariants::{check_invariant, final_invariants, invariants};
pub(crate) use repeat::{Outcome, repeat};

pub use start::{run, start_machines};
pub use watcher::{Rejection, Role, Watcher};

use crate::describe::plan::Delivery;
use crate::read::Parser;
use crate::read::feed::{skippable, unconfirmed};
use crate::schedule::Action;
use crate::schedule::limits;
use batch::{CODE_LOADED, Pace};
use machine::{Process, ended};
use pasc_console::draft::Draft;
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt;
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_host::config::ModeName;
use pasc_host::guard::Damaged;
use pasc_host::sides::{on_second_core, twice};
use pasc_traces::Problem;

use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_vm::limits::Limits;
use pasc_vm::process::{Failure, Handled};
use side::Side;
use std::sync::Arc;
use std::time::Instant;

pub struct World<'a> {
    sides: Vec<Side<'a>>,
    machines: Vec<Process<'a>>,
    out: prompt::Shared,
    /// One for each result.
    drafts: Vec<Option<Draft>>,
    /// The draft of the new state, if the run replaces that of its job.
    lock: Option<Draft>,
    role: Role,
    /// Whether the watcher needs no further input.
    is_answered: bool,
    /// Whether a full state has been reported.
    was_full: bool,
    /// Whether a batch has failed to commit.
    is_abandoned: bool,
    code: Code,
    progress: Progress,
    share: Arc<prompt::Share>,
    since: Instant,
}

/// Lets each side take a step, and returns the result on which they agree.
#[inline]
fn agreed<'a, T: PartialEq + Send>(
    sides: &mut [Side<'a>],
    name: &'static str,
    mut step: impl FnMut(&mut Side<'a>) -> Result<T, Failed> + Send,
) -> Result<T, Failed> {
    let mut step = |side: &mut Side<'a>| {
        step(side).map_err(|failed| {
            side.schedule.has_failed = true;
            Boxed(failed.into())
        })
    };
    let result = match sides {
        [only] => step(only),
        _ => twice(name, |side| step(&mut sides[side])).map(|[first, _]| first),
    };
    result.map_err(|Boxed(failed)| *failed)
}

/// Keeps the results of the sides small, because each input moves several of them.
struct Boxed(Box<Failed>);

impl From<Damaged> for Boxed {
    #[cold]
    fn from(damaged: Damaged) -> Boxed {
        Boxed(Box::new(damaged.into()))
    }
}

impl<'a> World<'a> {
    /// Hands over one input after the other until the files, or the interest in them, end.
    fn feed(&mut self, watcher: &mut dyn Watcher<'a>) -> Result<(), Failed> {
        agreed(&mut self.sides, "the state", |side| {
            side.note_tables(&mut self.machines)
        })?;
        agreed(&mut self.sides, "the state", |side| {
            side.begin(&mut self.machines)
        })?;
        watcher.begin(self)?;
        self.pass_on()?;
        let mut pace = Pace::new().filter(|_| self.can_batch(watcher.role()));
        while !self.is_closed() && !self.is_answered() {
            self.stop_if_interrupted()?;
            if self.sides.iter().any(Side::was_ignored) {
                return Err(Damaged("a doubt").into());
            }
            let action = match &mut pace {
                Some(pace) => self.run_batch(pace)?,
                None => self.next_action()?,
            };
            match action {
                Action::Run { .. } => self.run_input(watcher)?,
                Action::Try(process) => self.try_known(process as usize)?,
                Action::Nothing => {}
                Action::Doubt(doubt) => self.tell(phrase!("warning: {}", doubt.text()))?,
                Action::Stop(problem) => return self.stop_reading(*problem),
                Action::End => break,
            }
        }
        if !self.is_closed() {
            agreed(&mut self.sides, "the final state", |side| {
                side.examine(&mut self.machines)
            })?;
            while let Some(doubt) = agreed(&mut self.sides, "a doubt", Side::next_final_warning)? {
                self.tell(phrase!("warning: {}", doubt.text()))?;
            }
        }
        watcher.end(self)
    }

    /// A batch shows nobody its single inputs, so it does not suit most watchers.
    fn can_batch(&self, role: Role) -> bool {
        let plan = self.schedule().plan;
        self.sides.len() == 2
            && !role.follows_inputs
            && plan.delivery != Delivery::Withhold
            && !plan.reports.state_changes
    }

    /// Only compares, so it is not worth a trip to the second core.
    fn check_counts(&mut self, process: usize) -> Result<(), Failed> {
        for side in &self.sides {
            if side.schedule.plan.mode != ModeName::Plain {
                side.schedule.check_counts(process, &mut self.machines)?;
            }
        }
        Ok(())
    }

    fn check_all_counts(&mut self) -> Result<(), Failed> {
        (0..self.machines.len()).try_for_each(|process| self.check_counts(process))
    }

    /// Each side asks the machine. If their answers differ, so do their next actions.
    #[cold]
    fn try_known(&mut self, process: usize) -> Result<(), Failed> {
        for side in &mut self.sides {
            side.schedule
                .try_known(process, &mut self.machines[process])?;
        }
        Ok(())
    }

    /// It takes two variables, because this ends a run without an error.
    fn is_answered(&self) -> bool {
        self.is_answered && self.role.is_question
    }

    fn next_action(&mut self) -> Result<Action, Failed> {
        let mut shortage = None;
        let action = agreed(&mut self.sides, "an input", |side| {
            let action = side.schedule.next_action();
            let action = side.judged(action);
            if let Ok(Action::Stop(problem)) = &action
                && problem.is_from_system()
            {
                shortage = Some(problem.clone());
            }
            action
        });
        shortage.map_or(action, |problem| Ok(Action::Stop(problem)))
    }

    #[cold]
    fn stop_reading(&mut self, problem: Problem) -> Result<(), Failed> {
        // Reading also fails if the outputs cannot be written, and after Ctrl-C.
        self.flush()?;
        self.stop_if_interrupted()?;
        if self.is_closed() && matches!(problem, Problem::Broken(_)) {
            return Ok(());
        }
        let schedule = self.schedule();
        let parser = schedule.feed.parser();
        if let Problem::Malformed(doubt) = &problem {
            let mut advice = parser.and_then(Parser::advice);
            if schedule.feed.source().options.is_foreign() {
                advice = Some(phrase!(
                    "{} passes such records to the program",
                    setting("malformed-as", "MESSAGE")
                ));
            }
            let doubt = doubt
                .clone()
                .with_hints(advice)
                .with_hints(unconfirmed(parser));
            self.doubt(&doubt)?;
        }
        Err(skippable(problem, self.schedule().feed.parser()))
    }

    /// Ends the run after Ctrl-C, and says how far it got.
    #[inline]
    fn stop_if_interrupted(&self) -> Result<(), Failed> {
        if interrupt::is_requested() {
            return Err(self.interrupted());
        }
        Ok(())
    }

    #[cold]
    fn interrupted(&self) -> Failed {
        let schedule = self.schedule();
        let records = count_grouped(schedule.counts.records, "record");
        Failed::new(
            Code::Undecided,
            format!(
                "interrupted {} {}; {records} ran",
                schedule.preposition(),
                schedule.feed.place()
            ),
        )
    }

    fn run_input(&mut self, watcher: &mut dyn Watcher<'a>) -> Result<(), Failed> {
        let inputs = self.schedule().counts.inputs;
        self.progress.advance_to(inputs, || self.share.percent());
        if CODE_LOADED.contains(&inputs) {
            code_check::add_new()?;
        }
        watcher.before_input(self)?;
        let process = self.schedule().input.process;
        let usual = &self.schedule().plan.subjects[process].options.limits;
        if self.sides.iter().any(|side| side.schedule.is_report()) {
            let grown = self.set_limits(true)?;
            self.handle(watcher, &grown)?;
            self.set_limits(false)?;
        } else {
            self.handle(watcher, usual)?;
        }
        if self.schedule().members[process].has_stopped {
            return Ok(());
        }
        self.check_counts(process)?;
        if self.sides.iter().any(Side::prints_changes) {
            agreed(&mut self.sides, "an output", |side| {
                side.print_changes(&mut self.machines)
            })?;
        }
        if self.schedule().plan.delivery == Delivery::Withhold {
            self.show_withheld(watcher)?;
        }
        self.pass_on()?;
        self.write_full_buffers()?;
        watcher.after_input(self)
    }

    /// Gives the watcher each side's copy of the outputs.
    fn show_withheld(&mut self, watcher: &mut dyn Watcher<'a>) -> Result<(), Failed> {
        let [first, last] = self.first_and_last().map(|side| &side.withheld);
        if first != last {
            return Err(Damaged("an output").into());
        }
        for (first, last) in first.iter().zip(last) {
            watcher.output(self.schedule(), [first, last])?;
        }
        self.sides.iter_mut().for_each(|side| side.withheld.clear());
        Ok(())
    }

    /// In `plain` mode, they are the same side.
    fn first_and_last(&self) -> [&Side<'a>; 2] {
        [&self.sides[0], &self.sides[self.sides.len() - 1]]
    }

    /// Gives the process of the present input the limits for a report, or its usual ones.
    fn set_limits(&mut self, is_for_report: bool) -> Result<Limits, Failed> {
        self.agree_on("a limit", |schedule, machines| {
            let process = schedule.input.process;
            let machine = &mut machines[process];
            let limits = if is_for_report && schedule.is_report() {
                limits::grown(schedule.plan, process, machine)
            } else {
                schedule.plan.subjects[process].options.limits
            };
            machine.vm.set_limits(&limits);
            Ok(limits)
        })
    }

    /// Runs the proposed input, and gives the result to the sides.
    fn handle(&mut self, watcher: &mut dyn Watcher<'a>, limits: &Limits) -> Result<(), Failed> {
        let schedule = &self.sides[0].schedule;
        let process = schedule.input.process;
        let handled = watcher.run(schedule, &mut self.machines[process]);
        let taken = agreed(&mut self.sides, "an output", |side| match &handled {
            Ok(handled) => side.take(Ok(handled)),
            Err(Failure::Error(error)) => side.take(Err(error.code)),
            Err(Failure::Trap(_) | Failure::Stopped) => Ok(()),
        });
        let is_unhandled = matches!(handled, Ok(Handled::Unhandled(_)));
        let rejection = match handled {
            Ok(Handled::Done { .. } | Handled::Unhandled(_)) => Ok(None),
            Ok(Handled::Refused(refusal)) => Ok(Some(Rejection::Refused(refusal))),
            Err(Failure::Error(error)) => Ok(Some(Rejection::Failed(error))),
            Err(failure) => Err(failure),
        };
        watcher.after_handler(self)?;
        self.show_repairs()?;
        taken?;
        match rejection {
            Ok(None) => {
                if is_unhandled {
                    self.confirm_loss(None)?;
                }
                match self.machines[process].vm.caught_limit() {
                    Some(code) => self.doubt_caught_limit(code, limits),
                    None => Ok(()),
                }
            }
            Ok(Some(rejection)) => {
                if let Rejection::Refused(refusal) = rejection {
                    self.confirm_loss(Some(refusal))?;
                }
                if watcher.expects(self.schedule(), &rejection)? {
                    return Ok(());
                }
                self.reject(&rejection, limits)
            }
            Err(failure) => self.stop_process(&failure),
        }
    }

    /// Moves what the sides have printed to stdout's buffers.
    #[inline]
    fn pass_on(&mut self) -> Result<(), Failed> {
        if self.sides.iter().all(|side| side.stdout.printed.is_empty()) {
            return Ok(());
        }
        let slot = |side| prompt::Slot::new(&self.out, side, &self.share);
        match &mut self.sides[..] {
            [first, second] => {
                slot(0).post(first);
                let slot = slot(1);
                on_second_core(|| slot.post(second));
            }
            sides => {
                slot(0).post(&mut sides[0]);
                self.out.lock().mirror();
            }
        }
        self.out.lock().flush_if_full()
    }

    pub fn flush(&self) -> Result<(), Failed> {
        self.out.lock().flush()
    }

    /// Whether nobody reads the outputs any more.
    pub fn is_closed(&self) -> bool {
        !self.role.is_test && self.out.lock().is_closed()
    }

    /// Prints a line for people, after the outputs that came before it.
    pub fn tell(&self, text: impl Into<Phrase>) -> Result<(), Failed> {
        let flushed = self.flush();
        say(text.into().worded(self.schedule().plan.policy.wording));
        flushed
    }

    fn show_repairs(&mut self) -> Result<(), Failed> {
        let schedule = &self.sides[0].schedule;
        if schedule.plan.repairs {
            for repair in Vec::from_iter(self.machines.iter_mut().flat_map(Process::take_repairs)) {
                self.tell(format!("warning: {}: {repair}", schedule.place()))?;
            }
        }
        Ok(())
    }

    /// Whether a failure comes from damage that nobody has asked for. Nothing may be printed after that.
    fn is_real_damage(&self, failed: &Failed) -> bool {
        failed.code == Code::Trap && !self.schedule().plan.injects_faults
    }

    /// A process has failed for good. After `--flip`, the others go on, to show how they cope.
    #[cold]
    pub fn stop_process(&mut self, failure: &Failure) -> Result<(), Failed> {
        self.sides
            .iter_mut()
            .for_each(|side| side.schedule.stop_process());
        let schedule = &self.sides[0].schedule;
        let failed = ended(&schedule.place(), failure);
        if self.is_real_damage(&failed) || schedule.members.iter().all(|member| member.has_stopped)
        {
            return Err(failed);
        }
        self.flush()?;
        self.code = self.code.max(failed.report());
        let own = schedule.members[schedule.input.process].whose.own;
        say(format!(
            "warning: `{own}` has stopped and loses its messages; the others continue"
        ));
        Ok(())
    }
}
