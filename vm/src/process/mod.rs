//! [`Process`]: the machine as a host embeds it.
//!
//! In: a program, options, then input records one by one. Out: frames to deliver. No input or output,
//! no clock, no threads; the same inputs give the same outputs and the same state.
//!
//! A [`Failure::Error`] is the handler's: the state is as before and the process goes on. A
//! [`Failure::Trap`] is detected corruption: the process has stopped for good.

mod batch;
mod describe;
mod doubled;
mod extents;
mod failure;
mod invariants;
pub mod loader;
mod query;
mod receipt;
pub mod recovery;
mod repair;
mod staged;
mod switch;
pub mod trial;
mod upkeep;

use crate::base::error::Cause;
use crate::base::error::{Refusal, RuntimeError};
use crate::base::trap::Trap;
pub use crate::codec::input::Input;
use crate::codec::{frame, params};
pub use crate::gate::mode::{Hardened, Mode, Plain, Portable};
pub use crate::gate::repair::Damage;
use crate::gate::{Emission, Gate, Outcome};
use crate::lane::LaneParts;
pub use crate::lane::options::Options;
use crate::memory::state::{ORDINAL, SENT, STARTED, StateCopy, TIME};
use crate::program::abi::{MAX_ADDRESS_BYTES, ROOT};
use crate::program::host_value::Value;
use crate::program::instructions::StateOffset;
use crate::program::types::TypeId;
use crate::program::verify::{self, Verified};
use crate::program::{HandlerId, HandlerKind, Program};
use crate::storage::snapshot;
pub use batch::{Batch, End};
pub use extents::{Extent, MemoryUse};
pub use failure::Described;
pub use invariants::Finding;
pub use receipt::{Ending, Receipt};
pub use repair::Owner;
pub use staged::{Half, Prefetcher, Relay, Staged};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Why a process did not start.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StartError {
    /// The program is not one that the compiler makes.
    #[error("the program is damaged: {0}")]
    Program(verify::Fault),
    /// The own address is empty or too long.
    #[error("the address of a process has 1 to {MAX_ADDRESS_BYTES} bytes")]
    Address,
    /// A parameter is unknown, missing or of another type, or the host lacks an extension; a sentence.
    #[error("{0}")]
    Param(String),
    /// The handler that gives the state its initial values failed.
    #[error("the state has no initial value: {0}")]
    Init(Failure),
}

/// Why a message was not handled to its end.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Failure {
    /// The handler failed. The state is as before, nothing was sent, the process goes on.
    #[error("{0}")]
    Error(Box<RuntimeError>),
    /// Corruption was detected. The process has stopped.
    #[error("{0}")]
    Trap(Trap),
    /// The process had stopped before.
    #[error("the process has stopped after a trap")]
    Stopped,
}

/// What became of an input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Handled<'p> {
    /// A handler ran and its writes are committed; these frames may leave.
    Done {
        /// The handler.
        handler: HandlerId,
        /// The frames that it sent.
        outputs: Outputs<'p>,
    },
    /// There is no handler of this kind, or no guard held. Nothing was committed, not even the
    /// input's ordinal.
    Unhandled(HandlerKind),
    /// The input was not acceptable, no handler ran.
    Refused(Refusal),
}

/// Frames in the order in which they were sent, or redo records in theirs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outputs<'p> {
    bytes: &'p [u8],
}

impl<'p> Outputs<'p> {
    /// The frames or records in these bytes, up to the first that is cut.
    pub fn new(bytes: &'p [u8]) -> Outputs<'p> {
        Outputs { bytes }
    }

    /// All that are left, as one piece.
    pub fn bytes(&self) -> &'p [u8] {
        self.bytes
    }
}

impl<'p> Iterator for Outputs<'p> {
    type Item = &'p [u8];

    #[inline]
    fn next(&mut self) -> Option<&'p [u8]> {
        let (frame, rest) = self.bytes.split_at_checked(frame::length(self.bytes)?)?;
        self.bytes = rest;
        Some(frame)
    }
}

/// What a process has done so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Statistics {
    /// Messages that a handler handled.
    pub handled: u64,
    /// Messages for which no guard held.
    pub unhandled: u64,
    /// Inputs that were refused.
    pub refused: u64,
    /// Messages whose handler failed.
    pub failed: u64,
    /// Frames sent.
    pub sent: u64,
}

/// A process: a program with its state, in one mode.
pub struct Process<M: Mode> {
    pub(crate) gate: M::Gate,
    pub(crate) out: Emission,
    /// Set once the process has stopped.
    pub(crate) trap: Option<Trap>,
    /// The last runtime error, as each lane describes it.
    pub(crate) errors: Vec<Described>,
    /// Whether each lane names the line that has used most of a limit.
    pub(crate) explains_limits: [bool; 2],
    pub(crate) statistics: Statistics,
    pub(crate) heartbeat: Option<Arc<AtomicU64>>,
    /// What was found since the host last asked.
    pub(crate) damage: Vec<Damage>,
    /// Whether its lineage has changed in a recovery that converted nothing.
    pub(crate) has_unsaved_version: bool,
    /// What a recovery has done to the state of another version, as lines for a log.
    pub(crate) story: Vec<String>,
}

/// A place in a process where a fault can be injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Location {
    /// A word of a state copy.
    State {
        /// 0 or 1.
        copy: usize,
        /// The word's address.
        word: usize,
    },
    /// A word of a lane's code.
    Code {
        /// 0 or 1.
        lane: usize,
        /// The word's position.
        word: usize,
    },
}

impl<M: Mode> Process<M> {
    /// Verifies the program and starts it.
    pub fn start(program: &Program, options: &Options) -> Result<Process<M>, StartError> {
        let program = Verified::new(program).map_err(StartError::Program)?;
        Process::start_verified(program, options)
    }

    /// Starts a program that was verified.
    pub fn start_verified(program: Verified, options: &Options) -> Result<Process<M>, StartError> {
        let mut process: Process<M> = Process::without_state(program, options)?;
        let started = process.gate.run_alone(HandlerKind::Init, &|_, _, _| Ok(()));
        started.map_err(|stop| StartError::Init(process.fail(stop)))?;
        Ok(process)
    }

    /// A process whose state has no initial values yet.
    pub(crate) fn without_state(
        program: Verified,
        options: &Options,
    ) -> Result<Process<M>, StartError> {
        let program = program.program();
        if !(1..=MAX_ADDRESS_BYTES).contains(&options.own_address.len()) {
            return Err(StartError::Address);
        }
        let least = u64::from(ROOT) + u64::from(program.types.width(program.state_record));
        if options.limits.state_words < least {
            return Err(StartError::Param(format!(
                "the limit `state_words` must be at least {least} for the variables of this program"
            )));
        }
        let mut extensions = program.extensions().into_iter();
        if let Some(name) = extensions.find(|name| !crate::extension::is_registered(name)) {
            return Err(StartError::Param(format!(
                "the program needs the extension `{}`, which this host does not have",
                name.escape_debug()
            )));
        }
        params::encode(program, &options.params).map_err(StartError::Param)?;
        let sealed;
        let sealed = match options.digest {
            Some(_) => options,
            None => {
                sealed = options.clone().sealed();
                &sealed
            }
        };
        let parts = LaneParts {
            program,
            options: sealed,
        };
        let gate = M::Gate::new(&parts).map_err(|stop| match stop.cause() {
            Cause::Trap(kind) => StartError::Init(Failure::Trap(kind)),
            _ => StartError::Param("the parameters exceed the limits".to_owned()),
        })?;
        Ok(Process {
            gate,
            out: Emission::default(),
            trap: None,
            errors: Vec::new(),
            explains_limits: [false; 2],
            statistics: Statistics::default(),
            heartbeat: options.heartbeat.clone(),
            damage: Vec::new(),
            has_unsaved_version: false,
            story: Vec::new(),
        })
    }

    /// Exactly why the process has stopped, if it has.
    pub fn trap(&self) -> Option<Trap> {
        self.trap
    }

    /// The number of commits so far, the initial values included.
    pub fn epoch(&self) -> u64 {
        // If the copies differ, the next message traps. The greater epoch promises nothing that was not kept.
        let epochs = self.gate.parts().1.iter().map(StateCopy::epoch);
        epochs.max().unwrap_or(u64::MAX)
    }

    /// The number of outputs so far. With [`Process::handle`], a host that was handed fewer, or one whose CRC does not
    /// match, has lost some to a fault, orders about timers perhaps: it starts the process again from its disk.
    /// [`Process::handle_batch`] sees to that itself.
    pub fn sent(&mut self) -> u64 {
        self.bookkeeping(SENT)
    }

    /// Ordinal and time of the last input that was committed; a host goes on from there.
    pub fn last_input(&mut self) -> (u64, u64) {
        (self.bookkeeping(ORDINAL), self.bookkeeping(TIME))
    }

    /// Whether `on start` ran, or the program has none and the input that starts it came.
    pub fn has_started(&mut self) -> bool {
        self.bookkeeping(STARTED) != 0
    }

    /// The orders of all timers that are set, one after another as in [`Outputs`]: for a host that lost its own after a
    /// crash. Takes time in proportion to their number.
    pub fn armed_timers(&mut self) -> Result<Vec<u8>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let armed = self.repairing(|process| process.gate.armed());
        armed.map_err(|stop| self.fail(stop))
    }

    /// The redo record of the message that was handled last, empty if nothing was committed or
    /// [`Options::records`] is off. It must be durable before the outputs leave.
    pub fn record(&self) -> &[u8] {
        &self.out.record
    }

    /// Spoils record and outputs of the message that was handled last. A host says so once they are out of its
    /// hands: control that a fault leads past its next call of [`Process::handle`] then finds nothing that
    /// could leave a second time.
    pub fn spoil(&mut self) {
        self.out.clear();
    }

    /// The whole state as bytes for [`recovery::Recovery`]. Both copies, and what the lanes hold of the
    /// program, are compared first.
    pub fn snapshot(&mut self) -> Result<Vec<u8>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        if self.repairs() {
            self.scrub(0..usize::MAX)?;
        }
        snapshot::take(&self.gate).map_err(|stop| self.fail(stop))
    }

    /// What the process has done so far.
    pub fn statistics(&self) -> Statistics {
        self.statistics
    }

    /// Handles one input. Hosts that keep records use [`Process::handle_batch`].
    pub fn handle(&mut self, input: &Input) -> Result<Handled<'_>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        self.beat();
        self.out.clear();
        let handled = self.gate.handle(input, &mut self.out);
        let handled = handled.or_else(|stop| self.handle_again(input, stop));
        self.beat();
        match handled {
            Ok(Outcome::Handled(Some(handler))) => {
                let outputs = Outputs {
                    bytes: &self.out.frames,
                };
                self.statistics.handled += 1;
                self.statistics.sent += outputs.count() as u64;
                Ok(Handled::Done { handler, outputs })
            }
            Ok(Outcome::Unhandled(Some(kind))) => {
                self.statistics.unhandled += 1;
                Ok(Handled::Unhandled(kind))
            }
            Ok(Outcome::Handled(None) | Outcome::Unhandled(None)) => {
                Err(self.fail(Trap::Handler.into()))
            }
            Err(stop) if let Cause::Refused(refusal) = stop.cause() => {
                self.statistics.refused += 1;
                Ok(Handled::Refused(refusal))
            }
            Err(stop) => Err(self.fail_input(stop)),
        }
    }

    /// Runs a probe or invariant on the state without changing it: its result, if it has one, and
    /// the frames that it sent. Nothing for handlers of other kinds.
    pub fn probe(&mut self, handler: HandlerId) -> Result<(Option<u64>, Outputs<'_>), Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let handlers = &self.gate.first().0.constants.program.handlers;
        let kind = handlers.get(handler.0 as usize).map(|handler| handler.kind);
        if !matches!(kind, Some(HandlerKind::Probe | HandlerKind::Invariant)) {
            return Ok((None, Outputs { bytes: &[] }));
        }
        let probed = self.repairing(|process| {
            process.out.clear();
            process.gate.probe(handler, &mut process.out.frames)
        });
        match probed {
            Ok(result) => Ok((
                result,
                Outputs {
                    bytes: &self.out.frames,
                },
            )),
            Err(stop) => {
                let failed = self.statistics.failed;
                let mut failure = self.fail_input(stop);
                if let Failure::Error(error) = &mut failure {
                    error.in_probe = true;
                    self.statistics.failed = failed;
                }
                Err(failure)
            }
        }
    }

    /// The state as a record, every word compared with its replica.
    pub fn state(&mut self) -> Result<Value, Failure> {
        let record = self.gate.first().0.constants.program.state_record;
        self.read(record, StateOffset(ROOT))
    }

    /// Reads a part of the state.
    fn read(&mut self, ty: TypeId, place: StateOffset) -> Result<Value, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let value = self.repairing(|process| process.gate.read(ty, place));
        value.map_err(|stop| self.fail(stop))
    }

    /// The words of each state copy, for comparisons and fault injection.
    pub fn copies(&mut self) -> Vec<&[u64]> {
        let (_, copies) = self.gate.parts_mut();
        copies.iter().map(|copy| copy.words()).collect()
    }

    /// Flips one bit, as a fault would. False if there is no such place.
    pub fn flip(&mut self, location: Location, bit: u32) -> bool {
        let (lanes, copies) = self.gate.parts_mut();
        let word = match location {
            Location::State { copy, word } => copies
                .get_mut(copy)
                .and_then(|copy| copy.words_mut().get_mut(word)),
            Location::Code { lane, word } => lanes
                .get_mut(lane)
                .and_then(|lane| lane.constants.code.words_mut().get_mut(word)),
        };
        match word {
            Some(word) => {
                *word ^= 1 << (bit % 64);
                true
            }
            None => false,
        }
    }

    /// Tells a watchdog that an input is begun or done with.
    fn beat(&self) {
        if let Some(heartbeat) = &self.heartbeat {
            heartbeat.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests;
