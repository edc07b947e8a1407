//! A process under fault injection: it can be looked at, taken back to a checkpoint, and compared.

use super::checkpoint::{copy_lane, same_lane};
use crate::base::error::Refusal;
use crate::base::trap::Trap;
use crate::gate::mode::Mode;
use crate::gate::{Gate, stepped};
use crate::memory::state::PAGE_WORDS;
use crate::process::{Failure, Handled, Input, Location, Options, Process, StartError};
use crate::program::Program;
use crate::program::host_value::Value;
use crate::seam::visitor::{Group, Place, Purpose, SHARED, Visit, Visitor};
use std::collections::BTreeMap;

/// A process under fault injection.
pub struct Machine<M: Mode> {
    process: Process<M>,
    /// If the process repairs: the damage that it finds before the inputs with these ordinals.
    old_damage: Option<BTreeMap<u64, OldDamage>>,
    /// Whether each input runs [as a batch](Process::handle_doubled).
    pub has_batches: bool,
}

/// A bit that has flipped between two inputs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OldDamage {
    /// 0 or 1.
    pub copy: usize,
    /// The address of the word.
    pub word: usize,
    /// Whether it is in the checksum of that word's page instead.
    pub in_checksum: bool,
    /// From 0 to 63.
    pub bit: u32,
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
    /// The handler failed; the whole text of the error.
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
        Ok(Machine::of(process))
    }

    /// Makes the process repair, find this damage before its inputs, and scrub its whole state after each.
    pub fn enable_repair(&mut self, old_damage: BTreeMap<u64, OldDamage>) {
        self.process.enable_repair();
        self.old_damage = self.process.repairs().then_some(old_damage);
    }

    /// Handles an input.
    pub fn handle(&mut self, input: &Input) -> Judged {
        let Some(old_damage) = &self.old_damage else {
            return self.judged(input);
        };
        if let Some(&OldDamage {
            copy,
            word,
            in_checksum,
            bit,
        }) = old_damage.get(&input.ordinal)
        {
            match in_checksum {
                true => self
                    .process
                    .flip_checksum(copy, word / PAGE_WORDS as usize, bit),
                false => self.process.flip(Location::State { copy, word }, bit),
            };
        }
        let end = self.judged(input);
        // What has left stays out. If the process stops here, the next input shows it.
        let _ = self.process.scrub(0..usize::MAX);
        self.process.take_damage();
        end
    }

    fn judged(&mut self, input: &Input) -> Judged {
        let handled = if self.has_batches {
            self.process.handle_doubled(input)
        } else {
            self.process.handle(input)
        };
        let end = match handled {
            Ok(Handled::Done { outputs, .. }) => Ok(outputs.bytes().to_vec()),
            Ok(Handled::Unhandled(_)) => Err(Judged::Unhandled),
            Ok(Handled::Refused(refusal)) => Err(Judged::Refused(refusal)),
            Err(Failure::Error(error)) => Err(Judged::Error(error.to_string())),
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

    /// Whether a point is the start of a phase.
    pub fn is_phase(site: &str) -> bool {
        M::Gate::PHASES.contains(&site)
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
            has_unsaved_version: _,
            gate,
            out,
            explains_limits: _, // off under fault injection
            errors: _,          // written after the last point of an input
            trap: _,            // set once the machine has stopped; a second fault would be needed
            statistics: _,      // counts for people
            heartbeat: _,       // the host's
            damage: _,          // reports for people
            story: _,           // likewise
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
        self.process.trap = None;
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
        Machine {
            process,
            old_damage: None,
            has_batches: false,
        }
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
            copy.sums.clone_from(&from.sums);
        }
        let (out, from) = (&mut self.process.out, &other.process.out);
        out.frames.clone_from(&from.frames);
        out.record.clone_from(&from.record);
        self.process.trap = other.process.trap;
    }

    /// Whether later messages cannot tell this machine from the other one. Without `constants` what
    /// never changes in a right run is taken to be the same.
    pub fn is_same(&self, other: &Machine<M>, constants: bool) -> bool {
        let (lanes, copies) = self.process.gate.parts();
        let (other_lanes, other_copies) = other.process.gate.parts();
        let (out, other_out) = (&self.process.out, &other.process.out);
        copies == other_copies
            && (lanes.iter().zip(other_lanes)).all(|(a, b)| same_lane(a, b, constants))
            && (&out.frames, &out.record) == (&other_out.frames, &other_out.record)
            && self.process.trap == other.process.trap
    }
}
