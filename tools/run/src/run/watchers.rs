//! The tools that follow a run: `--flip`, `--compare`, `--expect`, `--explain`, `--changes`, `--invariants` and `debug`.

use super::flip::Flips;
use super::input::{PresentInput, state_lines};
use super::inspect::{Inspector, Question};
use super::invariants::{Invariants, When};
use super::snapshot::{Ending, Snapshot, Snapshots};
use crate::compare::{Builds, Comparison, Effort, Step, Tally, Verdict};
use crate::snapshots::expected;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_job::describe::plan::Plan;
use pasc_job::run::machine::Process;
use pasc_job::run::{Rejection, Role, Watcher, World};
use pasc_job::schedule::Schedule;
use pasc_vm::extension::observer;
use pasc_vm::process::{Failure, Handled};
use std::path::Path;

/// Which tools are wanted.
pub(crate) struct Tools<'a> {
    pub(crate) flips: &'a [String],
    /// The builds of each process to compare, or none.
    pub(crate) builds: &'a [Builds<'a>],
    pub(crate) effort: Effort,
    pub(crate) expect: Option<&'a Path>,
    pub(crate) snapshots: &'a Snapshots<'a>,
    pub(crate) question: Option<&'a Question>,
    /// Whether `--changes` starts with the value before all inputs.
    pub(crate) shows_first_value: bool,
    pub(crate) invariants: When,
    pub(crate) defers_interrupt: bool,
}

pub(super) struct Watchers<'a> {
    tools: &'a Tools<'a>,
    flips: Flips,
    comparisons: Vec<Comparison<'a>>,
    tally: Tally,
    snapshot: Option<Snapshot<'a>>,
    inspector: Option<Inspector<'a>>,
    invariants: Invariants,
}

impl<'a> Watchers<'a> {
    pub(super) fn new(plan: &'a Plan, tools: &'a Tools<'a>) -> Result<Watchers<'a>, Failed> {
        let flips = Flips::read(tools.flips, &plan.processes(), plan.mode)?;
        let mut comparisons = Vec::new();
        for (subject, builds) in plan.subjects.iter().zip(tools.builds) {
            comparisons.push(Comparison::new(*builds, &subject.options));
        }
        let snapshot = tools
            .expect
            .map(|path| Snapshot::open(path, plan.processes(), tools.snapshots));
        Ok(Watchers {
            tools,
            flips,
            comparisons,
            tally: Tally::default(),
            snapshot: snapshot.transpose()?,
            inspector: tools
                .question
                .map(|question| Inspector::new(question, &plan.subjects)),
            invariants: Invariants::new(tools.invariants, !tools.flips.is_empty()),
        })
    }

    fn finish_snapshot(&mut self, world: &mut World, is_whole: bool) -> Result<(), Failed> {
        let Some(mut snapshot) = self.snapshot.take() else {
            return Ok(());
        };
        if is_whole && snapshot.is_exact() {
            snapshot.states(|| world.agree_on("the state", state_lines))?;
        }
        let schedule = world.schedule();
        if let Some(until) = schedule
            .plan
            .until
            .filter(|until| schedule.counts.inputs >= *until)
        {
            say(format!(
                "note: `--until {until}` has ended the run, so later inputs are not checked"
            ));
        }
        let has_stopped = schedule.members.iter().any(|member| member.has_stopped);
        let is_cut_off = !is_whole || has_stopped && snapshot.may_accept();
        if snapshot.finish(is_cut_off)? == Ending::Complete && !has_stopped {
            world.forgive_errors();
        }
        Ok(())
    }
}

/// The builds can differ before any input, even in whether they start.
pub(super) fn compare_initial_values(plan: &Plan, builds: &[Builds]) -> Result<(), Failed> {
    for (subject, builds) in plan.subjects.iter().zip(builds) {
        if let Verdict::Differs(report) =
            Comparison::new(*builds, &subject.options).initial_values()
        {
            return Err(Failed::new(
                Code::Found,
                format!("{}: {report}", subject.name),
            ));
        }
    }
    Ok(())
}

impl<'a> Watcher<'a> for Watchers<'a> {
    fn role(&self) -> Role {
        let injects_faults = !self.tools.flips.is_empty();
        let is_test = self.snapshot.is_some();
        let is_question = self.inspector.is_some();
        let can_fail = injects_faults || is_test || is_question || !self.comparisons.is_empty();
        Role {
            follows_inputs: can_fail || self.tools.invariants == When::Always,
            can_fail,
            is_test,
            is_question,
            shows_counts: self.tools.snapshots.review.project_command.is_none(),
            defers_interrupt: self.tools.defers_interrupt,
        }
    }

    fn begin(&mut self, world: &mut World<'a>) -> Result<(), Failed> {
        self.after_handler(world)?;
        if let Some(inspector) = &mut self.inspector {
            let text = inspector.begin(world.parts().1)?;
            if self.tools.shows_first_value {
                world.print(&text)?;
            }
        }
        Ok(())
    }

    fn before_input(&mut self, world: &mut World<'a>) -> Result<(), Failed> {
        let number = world.schedule().counts.inputs;
        if self.flips.is_due(number) {
            world.flush()?;
            world.change_input(|record| self.flips.damage_input(number, record));
            let (Schedule { input, .. }, machines) = world.parts();
            let machine = &mut machines[input.process];
            self.flips
                .apply(number, input.process, machine, &input.record)?;
        }
        let (schedule, machines) = world.parts();
        let input = &schedule.input;
        if let Some(comparison) = self.comparisons.get_mut(input.process) {
            let step = Step::Input(input.record.input());
            let words = machines[input.process].words();
            let compared = self
                .tools
                .effort
                .compare(comparison, &mut self.tally, words, step);
            compared.map_err(|report| {
                Failed::new(Code::Found, format!("{}: {report}", schedule.place()))
            })?;
        }
        match &mut self.snapshot {
            Some(snapshot) => snapshot.input(world),
            None => Ok(()),
        }
    }

    fn run<'m>(
        &mut self,
        schedule: &Schedule,
        machine: &'m mut Process<'a>,
    ) -> Result<Handled<'m>, Failure> {
        match &mut self.inspector {
            None => machine.run(&schedule.input.record),
            Some(inspector) => inspector.run(schedule, machine, &schedule.input.record),
        }
    }

    /// Shows the values of `debug`.
    fn after_handler(&mut self, world: &mut World<'a>) -> Result<(), Failed> {
        if let Some(values) = observer::take_values()
            && !values.shown.is_empty()
            && self.inspector.is_none()
        {
            world.flush()?;
            let schedule = world.schedule();
            let cause = match schedule.counts.inputs {
                0 => String::new(),
                _ => format!(
                    "  [{} at {}]",
                    schedule.input_name(),
                    schedule.cause().place
                ),
            };
            for line in crate::debug::lines(&values, schedule.members.len() > 1) {
                say(format!("debug: {line}{cause}"));
            }
        }
        Ok(())
    }

    fn expects(&mut self, schedule: &Schedule, rejection: &Rejection) -> Result<bool, Failed> {
        let Some(snapshot) = &mut self.snapshot else {
            return Ok(self.inspector.is_some());
        };
        let failure = match rejection {
            Rejection::Refused(refusal) => expected::Failure::of_refusal(*refusal),
            Rejection::Failed(error) => expected::Failure::of_error(error),
        };
        snapshot.failure(&failure, schedule)
    }

    fn output(&mut self, schedule: &Schedule, frames: [&[u8]; 2]) -> Result<(), Failed> {
        match &mut self.snapshot {
            Some(snapshot) => snapshot.output(frames, schedule),
            None => Ok(()),
        }
    }

    fn after_input(&mut self, world: &mut World<'a>) -> Result<(), Failed> {
        if let Some(inspector) = &mut self.inspector {
            let (schedule, machines) = world.parts();
            let text = inspector.describe(schedule, &mut machines[schedule.input.process])?;
            if inspector.is_done {
                world.stop_early();
            }
            world.print(&text)
        } else if self.tools.invariants == When::Always {
            let checked = Invariants::check_with_state(world);
            self.after_handler(world).and(checked)
        } else if let Some(snapshot) = &self.snapshot {
            self.invariants.check_input(world, snapshot)
        } else {
            Ok(())
        }
    }

    fn end(&mut self, world: &mut World<'a>) -> Result<(), Failed> {
        match (&self.inspector, &self.snapshot) {
            (Some(inspector), _) if !world.is_closed() => {
                world.flush()?;
                inspector.finish(world.schedule())
            }
            (_, Some(snapshot)) => self.invariants.check_end(world, snapshot),
            _ => Ok(()),
        }
    }

    fn finish(&mut self, world: &mut World<'a>, is_whole: bool, failures: &mut Vec<Failed>) {
        failures.extend(self.finish_snapshot(world, is_whole).err());
        // If a file or pipe cut the run short, a flip that it never reached is not the user's mistake.
        if !world.is_closed() && failures.iter().all(|failed| failed.code != Code::Io) {
            failures.extend(self.flips.unused(world.schedule().counts.inputs).err());
        }
    }

    fn summary(&self) -> String {
        if self.comparisons.is_empty() {
            return String::new();
        }
        self.tally
            .notes()
            .for_each(|note| say(format!("note: {note}")));
        format!(", compared {}", self.tally.compared())
    }
}
