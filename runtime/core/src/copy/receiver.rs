//! Replaces the state of a process with a copy of another one's. Nodes and the simulator follow these rules.
//!
//! The source must agree to each copy. The copy is then loaded apart from the running process, and gets `Copied` there, so
//! that it can check itself and forget what belonged to the source. Only then may the host adopt it.

use super::messages::{CopyFailure, CopyMessages, CopyRequest};
use pasc_host::batch::word;
use pasc_host::compact::{EPOCH_AT, EPOCH_GAP};
use pasc_host::config::ModeName;
use pasc_host::control::Control;
use pasc_host::guard::Damaged;
use pasc_host::machine::{End, Machine, Restoring, Saved};
use pasc_vm::limits::Limits;
use pasc_vm::process::{Batch, Ending, Input, Options};
use pasc_vm::record::stream::Image;
use pasc_vm::verify::Verified;
use std::hint::black_box;
use std::io;

/// `Copied` may have to check the whole state, so its limits grow by this much for each word.
const INSTRUCTIONS_PER_WORD: u64 = 1_000;
const TEMPORARY_WORDS_PER_WORD: u64 = 16;
const MAX_TEMPORARY_WORDS: u64 = 1 << 31;

/// The pause before a failure is reported, in microseconds: at first, and at most.
const PAUSE: [u64; 2] = [25_000, 5_000_000];

/// How long to hold back `CopyFailed` after this many earlier failures in a row, so that a process may retry at once.
pub(super) fn pause_after(failures: u32) -> u64 {
    (PAUSE[0].saturating_mul(2u64.saturating_pow(failures))).min(PAUSE[1])
}

/// The epoch of the state in a snapshot.
pub fn epoch_of(snapshot: &[u8]) -> Option<u64> {
    word(snapshot, EPOCH_AT)
}

/// The state of the source, as it was when it agreed.
pub(super) struct SourceState {
    /// A snapshot of that state, or of an earlier one.
    pub(super) snapshot: Image,
    /// The redo records that follow.
    pub(super) records: Box<dyn Iterator<Item = io::Result<Vec<u8>>>>,
    /// The epoch that they lead to.
    pub(super) epoch: u64,
    /// `Closed` for each of the source's connections.
    pub(super) closings: Vec<Vec<u8>>,
}

/// The process that has asked for a copy, as it was when it asked.
pub(super) struct Receiver<'r> {
    /// Its mode.
    pub(super) mode: ModeName,
    /// Its program, which may be newer than that of the source.
    pub(super) program: Verified<'r>,
    /// Its options.
    pub(super) options: &'r Options,
    /// What it has asked for.
    pub(super) request: &'r CopyRequest,
    /// Its epoch.
    pub(super) epoch: u64,
    /// The time of its node, which has nothing to do with that of the source.
    pub(super) now: u64,
    /// How far wall time is ahead of that.
    pub(super) wall_offset: i64,
    /// Fresh random numbers.
    pub(super) entropy: [u64; 4],
}

/// A copy that has been made this process's own.
pub(super) struct Prepared {
    pub(super) machine: Machine,
    /// For a member of a service, the digest of the source's state.
    pub(super) digest: Option<u64>,
}

impl Receiver<'_> {
    /// Turns the state of the source into one for this process.
    pub(super) fn prepare(&self, source: SourceState) -> Result<Prepared, CopyFailure> {
        let restoring = Restoring::of_saved(
            self.mode,
            self.program,
            self.options,
            Saved::Image(source.snapshot),
        );
        let mut restoring = restoring.map_err(unusable)?;
        for record in source.records {
            restoring.replay(&record?).map_err(unusable)?;
        }
        // The conversion counts as a commit.
        let epoch = source.epoch + u64::from(restoring.is_upgrade());
        let mut machine = restoring.finish().map_err(unusable)?;
        if machine.epoch() != epoch {
            return Err(unusable("its last changes are missing"));
        }

        let digest = self.is_replica().then(|| machine.digest());
        let digest = digest.transpose().map_err(unusable)?;
        self.take_over(&mut machine).map_err(unusable)?;
        if !self.is_replica() {
            machine.set_limits(&self.roomy_limits(machine.usage().top));
            self.announce(&mut machine, &source.closings)?;
        }
        // Without a second copy, damage gets a valid checksum. The program has checked its values, but cannot see the heap.
        if !machine.is_hardened() && machine.unowned_words().is_none_or(i64::is_negative) {
            return Err(unusable("its heap is damaged"));
        }
        Ok(Prepared { machine, digest })
    }

    /// Checks by the second lane's receipt that the copy has got `Copied`, if it is a copy that needs it.
    pub(super) fn check_announced(&self, machine: &Machine) -> Result<(), CopyFailure> {
        let messages = CopyMessages::of(self.program.program());
        let copied = messages.copied(&self.options.own_address, self.request);
        let Some(frame) = copied.filter(|_| machine.is_hardened() && !self.is_replica()) else {
            return Ok(());
        };
        let is_announced = machine.receipt().is_some_and(|receipt| {
            let input = Input::new(receipt.input.0, self.now, &frame);
            receipt.input == (input.ordinal, input.time, input.crc)
                && matches!(receipt.ending, Ending::Committed { .. } | Ending::Unhandled)
        });
        is_announced.then_some(()).ok_or_else(damaged)
    }

    /// Loads the snapshot of what [`Receiver::prepare`] has returned, and checks that against its `digest`.
    pub(super) fn load(
        &self,
        snapshot: Image,
        digest: Option<u64>,
    ) -> Result<Machine, CopyFailure> {
        let restoring = Restoring::of_saved(
            self.mode,
            self.program,
            self.options,
            Saved::Image(snapshot),
        );
        let mut machine = restoring.and_then(Restoring::finish).map_err(unusable)?;
        let own = black_box(self);
        let is_right = match own.is_replica() {
            true => Some(machine.digest().map_err(unusable)?) == digest,
            false => machine.last_input().1 == own.now && digest.is_none(),
        };
        match machine.epoch() >= own.epoch + EPOCH_GAP && is_right {
            true => Ok(machine),
            false => Err(damaged()),
        }
    }

    /// A member of a replicated service has the time of its log, and nothing of its own to reset.
    fn is_replica(&self) -> bool {
        crate::service::is_replicated(self.program.program())
    }

    fn roomy_limits(&self, words: u64) -> Limits {
        let mut limits = self.options.limits;
        limits.instructions += INSTRUCTIONS_PER_WORD * words;
        limits.temporary_words =
            MAX_TEMPORARY_WORDS.min(limits.temporary_words + TEMPORARY_WORDS_PER_WORD * words);
        limits
    }

    /// Gives the copy the epoch and the time of this process, and new random numbers if it wants them.
    fn take_over(&self, machine: &mut Machine) -> Result<(), Damaged> {
        machine.set_epoch(self.epoch + EPOCH_GAP)?;
        if !self.is_replica() {
            machine.set_time(self.now)?;
        }
        if self.request.reseeds {
            machine.set_generator(&self.entropy)?;
        }
        Ok(())
    }

    /// Closes the source's connections, and lets the copy judge itself. Its other outputs go nowhere.
    fn announce(&self, machine: &mut Machine, closings: &[Vec<u8>]) -> Result<(), CopyFailure> {
        let (program, address) = (self.program.program(), &self.options.own_address);
        let (messages, mut results) = (CopyMessages::of(program), Batch::default());
        let mut handle = |frame: &[u8]| {
            let input = Input::new(machine.last_input().0 + 1, self.now, frame);
            machine.handle(input, &mut results)
        };
        let wall_clock = Control::of(program).wall_clock(address, self.wall_offset);
        for frame in wall_clock.iter().chain(closings) {
            // As in a running process, a handler that fails changes nothing.
            if let End::Stopped(why) = handle(frame) {
                return Err(unusable(why));
            }
        }
        let copied = messages.copied(address, self.request);
        match copied.map_or(End::Unhandled, |frame| handle(&frame)) {
            End::Done | End::Unhandled => messages.verdict(&results.frames),
            End::Refused(refusal) => Err(unusable(refusal)),
            End::Stopped(why) => Err(unusable(why)),
            End::Failed(mut error) => {
                // Operands can hold stored data.
                error.values.clear();
                error.message = "Copied".to_owned();
                Err(unusable(error))
            }
        }
    }
}

fn unusable(why: impl std::fmt::Display) -> CopyFailure {
    format!("the copy cannot be used: {why}").into()
}

fn damaged() -> CopyFailure {
    unusable("it was damaged in memory")
}
