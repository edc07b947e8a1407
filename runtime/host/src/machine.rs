//! A process in its mode: the only place where hosts on sockets and disks touch the machine's interface.

use crate::config::ModeName;
use crate::known;
use crate::version::{self, VERSION};
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::{Reclaim, Usage};
use pasc_vm::process::{
    self, Batch, Damage, Described, Failure, Hardened, Input, Location, Options, Owner, Plain,
    Process, Receipt, StartError, Statistics,
};
use pasc_vm::program::HandlerId;
use pasc_vm::record::bytes_variable;
use pasc_vm::record::stream::{Head, Image, Tail, is_sparse};
use pasc_vm::recovery::{RecoverError, Recovery, RecoveryError, Released};
use pasc_vm::trap::Trap;
use pasc_vm::upgrade::discard_data;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use std::ops::Range;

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

/// A process.
pub enum Machine {
    /// One copy of the state.
    Plain(Box<Process<Plain>>),
    /// Two copies, compared by basic block.
    Hardened(Box<Process<Hardened>>),
}

macro_rules! each {
    ($enum:ident, $of:expr, $one:ident => $with:expr) => {
        match $of {
            $enum::Plain($one) => $with,
            $enum::Hardened($one) => $with,
        }
    };
}

/// Evaluates an expression for the type of a mode.
macro_rules! in_mode {
    ($mode:expr, $process:expr) => {
        match $mode {
            ModeName::Plain => Machine::Plain($process.into()),
            ModeName::Hardened => Machine::Hardened($process.into()),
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
        Ok(in_mode!(mode, Process::start_verified(program, options)?))
    }

    /// Handles an input. What it gives replaces what is there; nothing damaged is among it.
    pub fn handle(&mut self, input: Input, given: &mut Batch) -> End {
        given.clear();
        let handled = each!(Machine, self, process => process.handle_batch([input], given));
        self.end_of(handled.map(|()| given.ends.pop()))
    }

    fn end_of(&self, end: Result<Option<process::End>, Failure>) -> End {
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
        let end = each!(Machine, self, process => process.query(&input, given)).transpose()?;
        Some(self.end_of(end.map(Some)))
    }

    pub fn digest(&mut self) -> Result<u64, Failure> {
        each!(Machine, self, process => process.digest())
    }

    /// Changes the limits. What the state already uses stays within them.
    pub fn set_limits(&mut self, limits: &Limits) {
        let state_words = limits.state_words.max(self.top());
        each!(Machine, self, process => process.set_limits(&Limits { state_words, ..*limits }));
    }

    pub fn program(&self) -> &Program {
        each!(Machine, self, process => process.program())
    }

    pub fn variable(&mut self, name: &str) -> Result<Option<Value>, Failure> {
        let value = each!(Machine, self, process => process.variable(name))?;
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

    /// The whole state as bytes; an error if its copies differ.
    pub fn snapshot(&mut self) -> Result<Vec<u8>, Failure> {
        each!(Machine, self, process => process.snapshot())
    }

    /// The state; an error if its copies differ.
    pub fn state(&mut self) -> Result<Value, Failure> {
        each!(Machine, self, process => process.state())
    }

    /// From now on it repairs damaged state; see [`Process::enable_repair`].
    pub fn enable_repair(&mut self) {
        each!(Machine, self, process => process.enable_repair());
    }

    /// How many pages its state has.
    pub fn pages(&self) -> usize {
        each!(Machine, self, process => process.pages())
    }

    /// Checks these pages of its state; see [`Process::scrub`].
    pub fn scrub(&mut self, pages: Range<usize>) -> Result<(), Failure> {
        each!(Machine, self, process => process.scrub(pages))
    }

    /// The damage that it has found since the last call.
    pub fn take_damage(&mut self) -> Vec<Damage> {
        each!(Machine, self, process => process.take_damage())
    }

    /// What a word of its state belongs to; see [`Process::owner`].
    pub fn owner(&mut self, word: usize, steps: u64) -> Owner {
        each!(Machine, self, process => process.owner(word, steps))
    }

    /// Whether it has begun its work, in this run or an earlier one.
    pub fn has_started(&mut self) -> bool {
        each!(Machine, self, process => process.has_started())
    }

    /// What it has done since it started.
    pub fn statistics(&self) -> Statistics {
        each!(Machine, self, process => process.statistics())
    }

    /// The number of outputs so far, those of earlier runs included.
    pub fn sent(&mut self) -> u64 {
        each!(Machine, self, process => process.sent())
    }

    /// The number of commits so far.
    pub fn epoch(&self) -> u64 {
        each!(Machine, self, process => process.epoch())
    }

    /// Ordinal and time of the last input that was committed.
    pub fn last_input(&mut self) -> (u64, u64) {
        each!(Machine, self, process => process.last_input())
    }

    /// The orders of all timers that are set.
    pub fn armed_timers(&mut self) -> Result<Vec<u8>, Failure> {
        each!(Machine, self, process => process.armed_timers())
    }

    /// Whether an invariant holds. One that fails with a runtime error does not.
    pub fn holds(&mut self, invariant: HandlerId) -> Result<bool, Failure> {
        each!(Machine, self, process => match process.probe(invariant) {
            Ok((result, _)) => Ok(result == Some(1)),
            Err(Failure::Error(_)) => Ok(false),
            Err(failure) => Err(failure),
        })
    }

    /// The words of each copy of the state.
    pub fn copies(&mut self) -> Vec<Vec<u64>> {
        each!(Machine, self, process => process.copies().into_iter().map(<[u64]>::to_vec).collect())
    }

    /// The words of the state, unless its copies differ.
    pub fn words(&mut self) -> Option<&[u64]> {
        let copies = each!(Machine, self, process => process.copies());
        let (first, others) = copies.split_first()?;
        others.iter().all(|other| other == first).then_some(*first)
    }

    /// A word of one copy of the state, if both exist.
    pub(crate) fn word(&mut self, copy: usize, word: usize) -> Option<u64> {
        each!(Machine, self, process => process.copies().get(copy)?.get(word).copied())
    }

    /// Injects a fault: flips these bits of a word in every copy of the state.
    pub fn flip_everywhere(&mut self, word: usize, bits: u64) {
        for bit in (0..u64::BITS).filter(|bit| bits >> bit & 1 == 1) {
            (0..2).for_each(|copy| self.flip(copy, word, bit));
        }
    }

    /// Injects a fault: flips a bit in one copy of the state, if that copy and word exist.
    pub fn flip(&mut self, copy: usize, word: usize, bit: u32) {
        each!(Machine, self, process => process.flip(Location::State { copy, word }, bit));
    }
}

/// See the methods of [`Process`] with the same names.
impl Machine {
    pub fn usage(&self) -> Usage {
        each!(Machine, self, process => process.usage())
    }

    pub fn shift_time(&mut self, micros: i64) -> Result<Vec<u8>, Failure> {
        each!(Machine, self, process => process.shift_time(micros))
    }

    pub fn unsent(&self, side: usize) -> Vec<&[u8]> {
        each!(Machine, self, process => process.unsent(side))
    }

    pub fn trap(&self) -> Option<Trap> {
        each!(Machine, self, process => process.trap())
    }

    pub fn last_error(&self, side: usize) -> Option<&Described> {
        each!(Machine, self, process => process.last_error(side))
    }

    pub fn is_hardened(&self) -> bool {
        each!(Machine, self, process => process.is_hardened())
    }

    pub fn receipt(&self) -> Option<Receipt> {
        each!(Machine, self, process => process.receipt())
    }

    pub fn digests(&mut self) -> Result<[u64; 2], Failure> {
        each!(Machine, self, process => process.digests())
    }

    pub fn program_of(&self, side: usize) -> &Program {
        each!(Machine, self, process => process.program_of(side))
    }

    pub fn top(&mut self) -> u64 {
        each!(Machine, self, process => process.top())
    }

    pub fn fuel_left(&self, side: usize) -> u64 {
        each!(Machine, self, process => process.fuel_left(side))
    }

    pub fn usage_after_query(&self) -> Usage {
        each!(Machine, self, process => process.usage_after_query())
    }

    pub fn is_reclaim_due(&mut self, reclaim: &Reclaim) -> Result<bool, Failure> {
        each!(Machine, self, process => process.is_reclaim_due(reclaim))
    }

    pub fn reclaim(&mut self, reclaim: [&Reclaim; 2]) -> Result<Option<Vec<u8>>, Failure> {
        each!(Machine, self, process => process.reclaim(reclaim))
    }

    pub fn defragment(&mut self, least_words: u64) -> Result<bool, Failure> {
        each!(Machine, self, process => process.defragment(least_words))
    }

    pub fn shrink_buffers(&mut self, most_bytes: usize) {
        each!(Machine, self, process => process.shrink_buffers(most_bytes));
    }

    pub fn snapshot_parts(&mut self) -> Result<(Head, &[u64], Tail), Failure> {
        each!(Machine, self, process => process.snapshot_parts())
    }

    pub fn start_with_room(
        mode: ModeName,
        program: Verified,
        options: &Options,
    ) -> Result<Machine, StartError> {
        Ok(in_mode!(mode, Process::start_with_room(program, options)?))
    }

    pub fn rebuild(
        mode: ModeName,
        program: Verified,
        options: &Options,
        old: Image,
        bounds: Limits,
    ) -> Result<Machine, RecoverError> {
        Ok(in_mode!(
            mode,
            Process::rebuild(program, options, old, Some(bounds))?
        ))
    }

    pub fn prepare_switch(
        &mut self,
        program: Verified,
        options: &Options,
    ) -> Result<Option<Vec<u8>>, RecoverError> {
        each!(Machine, self, process => process.prepare_switch(program, options))
    }

    pub fn switch(
        &mut self,
        program: Verified,
        options: &Options,
        record: Vec<u8>,
    ) -> Result<Vec<u8>, RecoverError> {
        each!(Machine, self, process => process.switch(program, options, record))
    }

    pub fn check_invariants(
        &mut self,
        invariants: &[HandlerId],
    ) -> Result<Vec<process::Finding>, Failure> {
        each!(Machine, self, process => process.check_invariants(invariants))
    }

    pub fn check_invariants_after(
        &mut self,
        program: Verified,
        options: &Options,
        record: &[u8],
        limits: &Limits,
        invariants: &[HandlerId],
    ) -> Result<Vec<process::Finding>, RecoverError> {
        each!(Machine, self, process => process.check_invariants_after(program, options, record, limits, invariants))
    }

    pub fn schema(&self) -> Option<pasc_vm::upgrade::Schema> {
        each!(Machine, self, process => process.schema())
    }

    pub fn take_story(&mut self) -> Vec<String> {
        each!(Machine, self, process => process.take_story())
    }

    pub fn descend_from(&mut self, programs: &[&Program]) {
        each!(Machine, self, process => process.descend_from(programs));
    }

    pub fn record_version(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        each!(Machine, self, process => process.record_version())
    }

    pub fn into_image(self) -> Result<Image, Failure> {
        each!(Machine, self, process => process.into_image())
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

    fn exactly(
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
        each!(Restoring, self, recovery => recovery.is_upgrade())
    }

    /// Applies the next record.
    pub fn replay(&mut self, record: &[u8]) -> Result<(), RecoverError> {
        each!(Restoring, self, recovery => recovery.replay(record))
    }

    /// The process. That no record is missing at the end, the log has made sure of.
    pub fn finish(mut self) -> Result<Machine, RecoverError> {
        each!(Restoring, &mut self, recovery => {
            // A replicated service has switched in place since its snapshot.
            if let Some(bytes) = recovery.variable_after_switch(VERSION) && let Some((active, options)) = version::active_in(Some(bytes))? {
                recovery.replace_program(verified(&active)?, &options)?;
            }
        });
        Ok(match self {
            Restoring::Plain(recovery) => Machine::Plain(recovery.finish(Released::Lost)?.into()),
            Restoring::Hardened(recovery) => {
                Machine::Hardened(recovery.finish(Released::Lost)?.into())
            }
        })
    }
}

pub fn verified(program: &Program) -> Result<Verified<'_>, RecoverError> {
    known::verify(program).map_err(|fault| RecoverError::Start(StartError::Program(fault)))
}
