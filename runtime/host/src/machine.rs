//! A process in its mode: the only place where hosts on sockets and disks touch the machine's interface.

use crate::any_mode::AnyMode;
use crate::config::ModeName;
use crate::known;
use crate::version::{self, VERSION};
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::limits::Limits;
use pasc_vm::process::{
    self, Batch, Failure, Hardened, Input, Location, Options, Plain, Process, StartError,
};
use pasc_vm::program::HandlerId;
use pasc_vm::record::bytes_variable;
use pasc_vm::record::stream::{Image, is_sparse};
use pasc_vm::recovery::{RecoverError, Recovery, RecoveryError, Released};
use pasc_vm::trap::Trap;
use pasc_vm::upgrade::discard_data;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use std::ops::{Deref, DerefMut};

/// How an input ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// A handler ran; what it wrote is committed.
    Done,
    /// There is no handler for it.
    Unhandled,
    /// It was not acceptable.
    Refused(Refusal),
    /// The handler failed; the state is as before.
    Failed(Box<RuntimeError>),
    /// Corruption was detected: why, for people. The process has stopped.
    Stopped(String),
}

impl End {
    /// What to tell the sender of an input that no handler completed.
    pub fn problem(&self) -> Option<String> {
        match self {
            End::Done => None,
            End::Unhandled => Some("no handler accepts this message".to_owned()),
            End::Refused(refusal) => Some(format!("the message was refused: {refusal}")),
            End::Failed(error) => Some(error.to_string()),
            End::Stopped(why) => Some(why.clone()),
        }
    }
}

/// A process. It also has the methods of [`AnyMode`].
pub struct Machine(Box<dyn AnyMode>);

impl Deref for Machine {
    type Target = dyn AnyMode;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl DerefMut for Machine {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut *self.0
    }
}

/// Evaluates an expression with `$M` as the type of a mode, and gives the process that it makes.
macro_rules! in_mode {
    ($mode:expr, $M:ident => $process:expr) => {
        match $mode {
            ModeName::Plain => {
                type $M = Plain;
                Machine(Box::new($process))
            }
            ModeName::Hardened => {
                type $M = Hardened;
                Machine(Box::new($process))
            }
        }
    };
}

impl Machine {
    /// Starts a process without memory.
    pub fn start(
        mode: ModeName,
        program: &Program,
        options: &Options,
    ) -> Result<Machine, StartError> {
        let program = known::verify(program).map_err(StartError::Program)?;
        Machine::start_verified(mode, program, options)
    }

    /// Like [`Machine::start`], for a program that is already verified.
    pub fn start_verified(
        mode: ModeName,
        program: Verified,
        options: &Options,
    ) -> Result<Machine, StartError> {
        Ok(in_mode!(mode, M => Process::<M>::start_verified(program, options)?))
    }

    /// Handles an input. What it gives replaces what is there; nothing damaged is among it.
    pub fn handle(&mut self, input: Input, given: &mut Batch) -> End {
        given.clear();
        let handled = self.0.handle_into(input, given);
        Machine::end_of(handled.map(|()| given.ends.pop()))
    }

    fn end_of(end: Result<Option<process::End>, Failure>) -> End {
        match end {
            Ok(Some(process::End::Handled(_))) => End::Done,
            Ok(Some(process::End::Unhandled(_))) => End::Unhandled,
            Ok(Some(process::End::Refused(refusal))) => End::Refused(refusal),
            Ok(Some(process::End::Failed(error))) => End::Failed(error),
            Ok(None) => End::Stopped("the end of an input is missing".to_owned()),
            Err(failure) => End::Stopped(failure.to_string()),
        }
    }

    /// Like [`Machine::handle`], but commits nothing. Returns `None` if the handler would change the state.
    pub fn query(&mut self, input: Input, given: &mut Batch) -> Option<End> {
        given.clear();
        let end = self.0.query(&input, given).transpose()?;
        Some(Machine::end_of(end.map(Some)))
    }

    /// Changes the limits. What the state already uses stays within them.
    pub fn set_limits(&mut self, limits: &Limits) {
        let state_words = limits.state_words.max(self.top());
        self.0.set_limits(&Limits {
            state_words,
            ..*limits
        });
    }

    pub fn variable(&mut self, name: &str) -> Result<Option<Value>, Failure> {
        let value = self.0.variable(name)?;
        // Both lanes have read at the place that the first one's program gives.
        let place = |side| {
            let program = self.program_of(side);
            let fields = program.types.fields(program.state_record);
            let index = fields.iter().position(|it| it.name == name)?;
            Some((fields[index].ty, program.state_offset(index)))
        };
        match place(0) == place(1) {
            true => Ok(value),
            false => Err(Failure::Trap(Trap::Constant)),
        }
    }

    /// Whether an invariant holds. One that fails with a runtime error does not.
    pub fn holds(&mut self, invariant: HandlerId) -> Result<bool, Failure> {
        match self.0.probe(invariant) {
            Ok((result, _)) => Ok(result == Some(1)),
            Err(Failure::Error(_)) => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// The words of the state, unless its copies differ.
    pub fn words(&mut self) -> Option<&[u64]> {
        let copies = self.0.copies();
        let (first, others) = copies.split_first()?;
        others.iter().all(|other| other == first).then_some(*first)
    }

    /// A word of one copy of the state, if both exist.
    pub(crate) fn word(&mut self, copy: usize, word: usize) -> Option<u64> {
        self.0.copies().get(copy)?.get(word).copied()
    }

    /// Injects a fault: flips these bits of a word in every copy of the state.
    pub fn flip_everywhere(&mut self, word: usize, bits: u64) {
        for bit in (0..u64::BITS).filter(|bit| bits >> bit & 1 == 1) {
            (0..2).for_each(|copy| self.flip(copy, word, bit));
        }
    }

    /// Injects a fault: flips a bit in one copy of the state, if that copy and word exist.
    pub fn flip(&mut self, copy: usize, word: usize, bit: u32) {
        self.0.flip(Location::State { copy, word }, bit);
    }

    pub fn start_with_room(
        mode: ModeName,
        program: Verified,
        options: &Options,
    ) -> Result<Machine, StartError> {
        Ok(in_mode!(mode, M => Process::<M>::start_with_room(program, options)?))
    }

    pub fn rebuild(
        mode: ModeName,
        program: Verified,
        options: &Options,
        old: Image,
        bounds: Limits,
    ) -> Result<Machine, RecoverError> {
        Ok(
            in_mode!(mode, M => Process::<M>::rebuild(program, options, old, Some(bounds))?
            ),
        )
    }

    /// The process alone, for a host that needs none of the methods here.
    pub fn into_inner(self) -> Box<dyn AnyMode> {
        self.0
    }

    pub fn into_image(self) -> Result<Image, Failure> {
        self.0.into_image()
    }
}

/// A saved state.
pub enum Saved<'s> {
    Bytes(&'s [u8]),
    Image(Image),
}

impl Saved<'_> {
    fn recover<M: process::Mode>(
        self,
        program: Verified,
        options: &Options,
    ) -> Result<Box<Recovery<M>>, RecoverError> {
        let recovery = match self {
            Saved::Bytes(snapshot) => Recovery::of_verified(program, options, snapshot),
            Saved::Image(image) => Recovery::of_image(program, options, image),
        };
        recovery.map(Box::new)
    }
}

/// A process that comes back from a snapshot and the records after it.
pub enum Restoring {
    /// One copy of the state.
    Plain(Box<Recovery<Plain>>),
    /// Two copies.
    Hardened(Box<Recovery<Hardened>>),
}

macro_rules! each {
    ($restoring:expr, $recovery:ident => $with:expr) => {
        match $restoring {
            Restoring::Plain($recovery) => $with,
            Restoring::Hardened($recovery) => $with,
        }
    };
}

impl Restoring {
    /// Begins with a snapshot.
    pub fn new(
        mode: ModeName,
        program: &Program,
        options: &Options,
        snapshot: &[u8],
    ) -> Result<Restoring, RecoverError> {
        Restoring::of_verified(mode, verified(program)?, options, snapshot)
    }

    /// Like [`Restoring::new`], for a program that is already verified.
    pub fn of_verified(
        mode: ModeName,
        program: Verified,
        options: &Options,
        snapshot: &[u8],
    ) -> Result<Restoring, RecoverError> {
        let saved = match is_sparse(snapshot) {
            true => Saved::Image(
                Image::read(&mut &*snapshot)
                    .map_err(|_| RecoverError::Data(RecoveryError::Damaged))?,
            ),
            false => Saved::Bytes(snapshot),
        };
        Restoring::of_saved(mode, program, options, saved)
    }

    pub fn of_saved(
        mode: ModeName,
        program: Verified,
        options: &Options,
        saved: Saved,
    ) -> Result<Restoring, RecoverError> {
        if !version::is_replicated(program.program()) {
            return Restoring::exactly(mode, program, options, saved);
        }
        // A replicated service goes on with the program in its state.
        let variable = match &saved {
            Saved::Bytes(snapshot) => bytes_variable(snapshot, VERSION),
            Saved::Image(image) => image.bytes_variable(VERSION),
        };
        if let Some((active, options)) = version::active_in(variable)? {
            return Restoring::exactly(mode, verified(&active)?, &options, saved);
        }
        // Until the log names the first version, a member can change its program freely.
        let (mut program, mut options) = (program.program().clone(), options.clone());
        discard_data(&mut program);
        options.limits = version::unlimited();
        Restoring::exactly(mode, verified(&program)?, &options.sealed(), saved)
    }

    pub fn of_version(
        mode: ModeName,
        version: &[u8],
        saved: Saved,
    ) -> Result<Restoring, RecoverError> {
        let (program, options) = version::decode_for_machine([version; 2])?;
        Restoring::exactly(mode, verified(&program)?, &options, saved)
    }

    /// Goes on with this program, even if the state holds another.
    pub fn exactly(
        mode: ModeName,
        program: Verified,
        options: &Options,
        saved: Saved,
    ) -> Result<Restoring, RecoverError> {
        Ok(match mode {
            ModeName::Plain => Restoring::Plain(saved.recover(program, options)?),
            ModeName::Hardened => Restoring::Hardened(saved.recover(program, options)?),
        })
    }

    /// Whether another version of the program wrote the snapshot.
    pub fn is_upgrade(&self) -> bool {
        each!(self, recovery => recovery.is_upgrade())
    }

    /// Applies the next record.
    pub fn replay(&mut self, record: &[u8]) -> Result<(), RecoverError> {
        each!(self, recovery => recovery.replay(record))
    }

    /// The process. That no record is missing at the end, the log has made sure of.
    pub fn finish(mut self) -> Result<Machine, RecoverError> {
        each!(&mut self, recovery => {
            // A replicated service has switched in place since its snapshot.
            if let Some(bytes) = recovery.variable_after_switch(VERSION) && let Some((active, options)) = version::active_in(Some(bytes))? {
                recovery.replace_program(verified(&active)?, &options)?;
            }
        });
        Ok(each!(self, recovery => Machine(Box::new(recovery.finish(Released::Lost)?))))
    }
}

pub fn verified(program: &Program) -> Result<Verified<'_>, RecoverError> {
    known::verify(program).map_err(|fault| RecoverError::Start(StartError::Program(fault)))
}
