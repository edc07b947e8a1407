//! Runs one [`Schedule`] without printing, for tools that study a run instead of passing on its results.

use crate::describe::doubts::Tally;
use crate::describe::plan::Plan;
use crate::read::feed::{Feed, skippable};
use crate::read::intake;
use crate::run::machine::Outcome;
use crate::run::machine::{Machines, Process, ended};
use crate::schedule::limits;
use crate::schedule::{Action, Schedule};
use pasc_console::exit::Failed;
use pasc_traces::doubt::Doubt;
use pasc_traces::{Problem, Record, Unusable};
use pasc_vm::limits::Limits;
use pasc_vm::process::{Failure, Handled};
use std::sync::Arc;

/// The most bytes of records that a tool keeps in memory, and what each takes besides its frame.
const MAX_KEPT_BYTES: usize = 1 << 28;
const RECORD_BYTES: usize = 64;

/// Why a replay has ended early.
pub enum Halt {
    Trace(Problem),
    /// A process has stopped at this place.
    Stopped(String, Failure),
    Other(Failed),
}

impl From<Halt> for Failed {
    fn from(halt: Halt) -> Failed {
        match halt {
            Halt::Trace(problem) => problem.into(),
            Halt::Stopped(place, failure) => ended(&place, &failure),
            Halt::Other(failed) => failed,
        }
    }
}

pub struct Replay<'a> {
    pub schedule: Schedule<'a>,
    /// The first doubts of each cause. None stops a replay.
    pub doubts: Vec<Doubt>,
    tally: Tally,
    /// Limits with which all inputs of the first process so far would run.
    pub limits: Limits,
}

impl<'a> Replay<'a> {
    pub fn new(plan: &'a Plan, feed: Feed<'a>) -> Replay<'a> {
        Replay {
            schedule: Schedule::new(plan, feed),
            doubts: Vec::new(),
            tally: Tally::default(),
            limits: plan.subjects[0].options.limits,
        }
    }

    /// Reads the files of the plan.
    pub fn open(plan: &'a Plan) -> Result<Replay<'a>, Halt> {
        let feed = Feed::open(&plan.reading, plan.processes(), Arc::new(intake::open));
        let feed = feed.map_err(|why| Halt::Trace(Problem::Broken(why)))?;
        Ok(Replay::new(plan, feed))
    }

    /// Moves to the next input, and returns the index of its process; `None` at the end.
    pub fn advance(&mut self) -> Result<Option<usize>, Halt> {
        loop {
            match self.schedule.next_action().map_err(Halt::Other)? {
                Action::Run { process, .. } => return Ok(Some(process as usize)),
                Action::Doubt(doubt) if self.tally.add(doubt.cause) => self.doubts.push(*doubt),
                Action::Doubt(_) | Action::Try(_) | Action::Nothing => {}
                Action::Stop(problem) => return Err(Halt::Trace(*problem)),
                Action::End => return Ok(None),
            }
        }
    }

    /// Gives the present input to the machine of its process.
    pub fn run(&mut self, machine: &mut Process) -> Result<Outcome, Halt> {
        if !self.schedule.is_report() {
            return self.handle(machine);
        }
        let process = self.schedule.input.process;
        let grown = limits::grown(self.schedule.plan, process, machine);
        if process == 0 {
            for (name, ..) in Limits::TABLE {
                limits::raise(&mut self.limits, name, grown.get(name).unwrap_or(0));
            }
        }
        machine.vm.set_limits(&grown);
        let outcome = self.handle(machine);
        machine
            .vm
            .set_limits(&self.schedule.plan.subjects[process].options.limits);
        outcome
    }

    fn handle(&mut self, machine: &mut Process) -> Result<Outcome, Halt> {
        let handled = match machine.run(&self.schedule.input.record) {
            Ok(handled) => Ok(handled),
            Err(Failure::Error(error)) => Err(error),
            Err(failure) => return Err(Halt::Stopped(self.schedule.place(), failure)),
        };
        let mut sent = Vec::new();
        let result = handled.as_ref().map_err(|error| error.code);
        let taken = self.schedule.take(result, |_, _, bytes| {
            sent.push(bytes.to_vec());
            Ok(())
        });
        taken.map_err(Halt::Other)?;
        Ok(match handled {
            Ok(Handled::Done { .. }) => Outcome::Done(sent),
            Ok(Handled::Unhandled(_)) => Outcome::Unhandled,
            Ok(Handled::Refused(refusal)) => Outcome::Refused(refusal),
            Err(error) => Outcome::Failed(error),
        })
    }

    /// Runs to the end, and returns exactly what the first process was given, including what failed or was refused.
    pub fn inputs(&mut self, machines: &mut Machines) -> Result<Vec<Record>, Halt> {
        let mut kept = Kept::default();
        while let Some(process) = self.advance()? {
            if process == 0 {
                let record = self.schedule.input.record.clone();
                kept.push(record, &self.schedule.feed)
                    .map_err(Halt::Trace)?;
            }
            self.run(&mut machines[process])?;
        }
        Ok(kept.records)
    }

    /// The failure of a command that has the options of a run.
    pub fn explain(&self, halt: Halt) -> Failed {
        match halt {
            Halt::Trace(problem) => skippable(problem, self.schedule.feed.parser()),
            halt => halt.into(),
        }
    }
}

/// Records in memory, up to a limit.
#[derive(Default)]
pub struct Kept {
    pub records: Vec<Record>,
    bytes: usize,
}

impl Kept {
    pub fn push(&mut self, record: Record, feed: &Feed) -> Result<(), Problem> {
        self.bytes += RECORD_BYTES + record.frame.len();
        if self.bytes > MAX_KEPT_BYTES {
            let error =
                pasc_traces::bounded::too_large("a trace that is kept in memory", MAX_KEPT_BYTES);
            return Err(Problem::Broken(Unusable::read(feed.place(), &error)));
        }
        self.records.push(record);
        Ok(())
    }
}
