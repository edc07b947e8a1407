//! A process under fault injection: it can be looked at, taken back to a checkpoint, and compared.

use super::checkpoint::{copy_lane, same_lane};
use crate::base::error::Refusal;
use crate::base::trap::Trap;
use crate::gate::mode::Mode;
use crate::gate::{Gate, stepped};
use crate::process::{Failure, Handled, Input, Options, Process, StartError};
use crate::program::Program;
use crate::program::host_value::Value;
use crate::seam::visitor::{Group, Place, Purpose, SHARED, Visit, Visitor};

/// A process under fault injection.
pub struct Machine<M: Mode> {
    process: Process<M>,
}

/// How a message ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Judged {
    /// A handler ran; its outputs and its redo record.
    Done {
        /// The frames, one after the other.
        outputs: Vec<u8>,
        /// The redo record.
        record: Vec<u8>,
    },
    /// No handler ran.
    Unhandled,
    /// The input was not accepted.
    Refused(Refusal),
    /// The handler failed; the code of the error.
    Error(String),
    /// The machine trapped.
    Trap(Trap),
}

impl<M: Mode> Machine<M> {
    /// Starts a process. It makes redo records.
    pub fn start(program: &Program, options: &Options) -> Result<Machine<M>, StartError> {
        let mut options = options.clone();
        options.records = true;
        let process = Process::start(program, &options.sealed())?;
        Ok(Machine { process })
    }

    /// Handles an input.
    pub fn handle(&mut self, input: &Input) -> Judged {
        let end = match self.process.handle(input) {
            Ok(Handled::Done { outputs, .. }) => Ok(outputs.bytes().to_vec()),
            Ok(Handled::Unhandled(_)) => Err(Judged::Unhandled),
            Ok(Handled::Refused(refusal)) => Err(Judged::Refused(refusal)),
            Err(Failure::Error(error)) => Err(Judged::Error(error.code.code())),
            Err(Failure::Trap(trap)) => Err(Judged::Trap(trap)),
            Err(Failure::Stopped) => Err(Judged::Trap(Trap::ControlFlow)),
        };
        match end {
            Ok(outputs) => Judged::Done {
                outputs,
                record: self.process.record().to_vec(),
            },
            Err(other) => other,
        }
    }

    /// The names of the phases, by number.
    pub fn phases() -> &'static [&'static str] {
        M::Gate::PHASES
    }

    /// Every group that lasts between messages.
    pub fn groups(&mut self) -> Vec<Group> {
        let mut groups = Vec::new();
        self.visit(&mut Visitor::new(Purpose::List(&mut |group| {
            groups.push(group)
        })));
        groups
    }

    /// The value at a place between messages.
    pub fn look(&mut self, place: Place) -> Option<u64> {
        let mut visitor = Visitor::new(Purpose::Look(place, None));
        self.visit(&mut visitor);
        match visitor.purpose {
            Purpose::Look(_, value) => value,
            _ => None,
        }
    }

    /// Changes a place between messages. Whether it was found.
    pub fn change(&mut self, place: Place, change: super::Change) -> bool {
        let mut visitor = Visitor::new(Purpose::Change(place, change, false));
        self.visit(&mut visitor);
        matches!(visitor.purpose, Purpose::Change(_, _, true))
    }

    fn visit(&mut self, v: &mut Visitor) {
        let Process {
            gate,
            out,
            stopped: _, // set once the machine has stopped; a second fault would be needed
            statistics: _, // counts for people
            heartbeat: _, // the host's
        } = &mut self.process;
        let (lanes, copies) = gate.parts_mut();
        stepped::visit_all(v, lanes, copies);
        v.side = SHARED;
        out.visit(v);
    }

    /// The words of each state copy.
    pub fn copies(&self) -> Vec<&[u64]> {
        let (_, copies) = self.process.gate.parts();
        copies.iter().map(|copy| copy.words.as_slice()).collect()
    }

    /// Gives each state copy these words, as another process of the same program has them. A machine
    /// that had stopped works again.
    pub fn load(&mut self, copies: &[Vec<u64>]) {
        self.process.stopped = false;
        let (_, own) = self.process.gate.parts_mut();
        for (copy, words) in own.iter_mut().zip(copies) {
            copy.words.clone_from(words);
        }
    }

    /// The state as a value, if it can be read.
    pub fn state(&mut self) -> Option<Value> {
        self.process.state().ok()
    }

    /// A snapshot, if the machine gives one.
    pub fn snapshot(&mut self) -> Option<Vec<u8>> {
        self.process.snapshot().ok()
    }

    /// A machine around a process that recovery made.
    pub fn of(process: Process<M>) -> Machine<M> {
        Machine { process }
    }

    /// Makes this machine what the other one is, without giving up its memory. With `constants` also
    /// what never changes in a right run.
    pub fn take_back(&mut self, other: &Machine<M>, constants: bool) {
        let (from_lanes, from_copies) = other.process.gate.parts();
        let (lanes, copies) = self.process.gate.parts_mut();
        for (lane, from) in lanes.iter_mut().zip(from_lanes) {
            copy_lane(lane, from, constants);
        }
        for (copy, from) in copies.iter_mut().zip(from_copies) {
            copy.words.clone_from(&from.words);
        }
        let (out, from) = (&mut self.process.out, &other.process.out);
        out.frames.clone_from(&from.frames);
        out.record.clone_from(&from.record);
        self.process.stopped = other.process.stopped;
    }

    /// Whether later messages cannot tell this machine from the other one. Without `constants` what
    /// never changes in a right run is taken to be the same.
    pub fn is_same(&self, other: &Machine<M>, constants: bool) -> bool {
        let (lanes, copies) = self.process.gate.parts();
        let (other_lanes, other_copies) = other.process.gate.parts();
        let (out, other_out) = (&self.process.out, &other.process.out);
        copies
            .iter()
            .zip(other_copies)
            .all(|(a, b)| a.words == b.words)
            && (lanes.iter().zip(other_lanes)).all(|(a, b)| same_lane(a, b, constants))
            && (&out.frames, &out.record) == (&other_out.frames, &other_out.record)
            && self.process.stopped == other.process.stopped
    }
}
