//! From a snapshot and redo records to a running process.
//!
//! In: a snapshot and the records after it, in order. Out: a process whose state is what it was after
//! the last record, in both copies; or an error, if it would remember less than it told others.

use super::{Failure, Mode, Options, Process, StartError};
use crate::base::barrier::black_box;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::gate::Gate;
use crate::memory::state::{HASH_KEY, StateCopy, TIME};
use crate::program::verify::Verified;
use crate::program::{HandlerKind, Program};
pub use crate::storage::RecoveryError;
use crate::storage::legacy::state::LayoutCheck;
use crate::storage::snapshot::{self, Schema};
use crate::storage::stream::{Image, in_memory, is_sparse};
use crate::storage::upgrade::{self, Plan};
use crate::storage::{legacy, redo};
use std::cell::Cell;

/// What the host knows of the outputs that left before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Released {
    /// Outputs of commits up to this epoch may have left.
    UpTo(u64),
    /// The memory of them is lost; the host starts with a new incarnation and says so to its peers.
    Lost,
}

/// Rebuilds a process from a snapshot and the redo records after it. They may be of an earlier version of the program:
/// then the state is converted at the end.
pub struct Recovery<M: Mode> {
    /// Until the end, its copies may hold the state of the earlier version.
    process: Process<M>,
    /// The schema of the snapshot.
    schema: u64,
    upgrade: Option<Upgrade>,
    /// Present if the snapshot has format 1.
    legacy: Option<LayoutCheck>,
    failed: bool,
}

/// What it takes to convert a state.
struct Upgrade {
    program: Program,
    options: Options,
    /// The types of the old state, as the snapshot has them.
    types: Vec<u8>,
}

impl<M: Mode> Recovery<M> {
    /// Begins with a snapshot.
    pub fn new(
        program: &Program,
        options: &Options,
        snapshot: &[u8],
    ) -> Result<Recovery<M>, RecoverError> {
        let program = Verified::new(program)
            .map_err(|fault| RecoverError::Start(StartError::Program(fault)))?;
        Recovery::of_verified(program, options, snapshot)
    }

    /// Begins with a snapshot; the program was verified.
    pub fn of_verified(
        program: Verified,
        options: &Options,
        snapshot: &[u8],
    ) -> Result<Recovery<M>, RecoverError> {
        if legacy::state::is_snapshot(snapshot) {
            let converted = legacy::state::snapshot(program.program(), snapshot);
            let converted = converted.map_err(RecoverError::Data)?;
            let mut recovery = Recovery::of_verified(program, options, &converted)?;
            let check = LayoutCheck::new(program.program(), options);
            let check = check.map_err(|stop| RecoverError::Failure(recovery.process.fail(stop)))?;
            recovery.legacy = Some(check);
            return Ok(recovery);
        }
        if is_sparse(snapshot) {
            return Recovery::of_image(
                program,
                options,
                in_memory(snapshot, Image::read).map_err(RecoverError::Data)?,
            );
        }
        let own = with_key(options, || snapshot::hash_key(black_box(snapshot)))?;
        let is_other = snapshot::schema(snapshot) != Some(program.program().schema());
        let other = is_other.then(|| Schema::of_snapshot(snapshot)).transpose();
        let mut recovery: Recovery<M> =
            Recovery::without_state(program, &own, other.map_err(RecoverError::Data)?)?;
        snapshot::restore(&mut recovery.process.gate, snapshot).map_err(RecoverError::Data)?;
        Ok(recovery)
    }

    /// Begins with a snapshot that has been read in pieces.
    #[doc(hidden)]
    pub fn of_image(
        program: Verified,
        options: &Options,
        image: Image,
    ) -> Result<Recovery<M>, RecoverError> {
        let own = with_key(options, || {
            black_box(&image)
                .words
                .get(HASH_KEY as usize..)?
                .first_chunk()
                .copied()
        })?;
        let is_other = image.head.schema != program.program().schema();
        let other = is_other
            .then(|| Schema::from_bytes(&image.tail.types).ok_or(RecoveryError::Damaged))
            .transpose();
        let mut recovery: Recovery<M> =
            Recovery::without_state(program, &own, other.map_err(RecoverError::Data)?)?;
        snapshot::restore_image(&mut recovery.process.gate, image).map_err(RecoverError::Data)?;
        Ok(recovery)
    }

    /// `other` has the types of the saved state, unless they are those of the program.
    fn without_state(
        program: Verified,
        own: &Options,
        other: Option<Schema>,
    ) -> Result<Recovery<M>, RecoverError> {
        let mut known = program.program().schema();
        let mut upgrade = None;
        if let Some(schema) = other {
            known = schema.identity();
            Plan::new(&schema, program.program()).map_err(RecoverError::Upgrade)?;
            upgrade = Some(Upgrade {
                program: program.program().clone(),
                options: own.clone(),
                types: schema.to_bytes(),
            });
        }
        Ok(Recovery {
            process: Process::without_state(program, own).map_err(RecoverError::Start)?,
            schema: known,
            upgrade,
            legacy: None,
            failed: false,
        })
    }

    /// Whether the snapshot is of an earlier version of the program. Then a new snapshot must be durable before the
    /// process handles its first input: the records that follow belong to that one.
    pub fn is_upgrade(&self) -> bool {
        self.upgrade.is_some()
    }

    /// The epoch that was reached.
    pub fn epoch(&self) -> u64 {
        self.process.epoch()
    }

    /// Applies the next record. A record before the snapshot's epoch is passed over; after an error
    /// the recovery must begin anew.
    pub fn replay(&mut self, record: &[u8]) -> Result<(), RecoverError> {
        if self.failed {
            return Err(RecoverError::Data(RecoveryError::Damaged));
        }
        let old = self.legacy.as_ref();
        let converted = old.and_then(|_| legacy::state::record(record, self.schema));
        let record = converted.as_deref().unwrap_or(record);
        match redo::replay(&mut self.process.gate, record, self.schema) {
            Ok(()) => Ok(()),
            Err(RecoveryError::Gap { state, record }) if record < state => Ok(()),
            Err(error) => {
                self.failed = true;
                Err(RecoverError::Data(error))
            }
        }
    }

    /// The process, if it remembers everything that it may have told others. Both copies are compared.
    pub fn finish(self, released: Released) -> Result<Process<M>, RecoverError> {
        if self.failed {
            return Err(RecoverError::Data(RecoveryError::Damaged));
        }
        let reached = self.epoch();
        if let Released::UpTo(released) = released
            && reached < released
        {
            return Err(RecoverError::Data(RecoveryError::Forgetful {
                reached,
                released,
            }));
        }
        let mut process = match self.upgrade {
            Some(upgrade) => upgrade.convert(self.process)?,
            None => self.process,
        };
        let compared = process.gate.compare_copies();
        compared.map_err(|stop| RecoverError::Failure(process.fail(stop)))?;
        if self
            .legacy
            .is_some_and(|check| !check.passes(process.gate.first().1))
        {
            return Err(RecoverError::Data(RecoveryError::Program));
        }
        Ok(process)
    }
}

/// The options with the hash key of a snapshot, so that maps among the parameters can be read with it.
fn with_key(
    options: &Options,
    read_key: impl Fn() -> Option<[u64; 2]>,
) -> Result<Options, RecoverError> {
    let damaged = RecoverError::Data(RecoveryError::Damaged);
    let Some(hash_key) = read_key() else {
        return Err(damaged);
    };
    let mut own = options.clone();
    own.hash_key = hash_key;
    let own = own.sealed();
    // A fault before the options were sealed would affect both lanes.
    if read_key() != Some(own.hash_key) {
        return Err(damaged);
    }
    let mut given = black_box(&own).clone();
    (given.hash_key, given.digest) = (options.hash_key, options.digest);
    if options.digest.is_some() && !given.is_as_sealed() {
        let trap = Failure::Trap(Trap::Constant);
        return Err(RecoverError::Start(StartError::Init(trap)));
    }
    Ok(own)
}

impl Upgrade {
    /// Each lane converts its own copy of the old state, then both run `on upgrade`.
    fn convert<M: Mode>(self, mut old: Process<M>) -> Result<Process<M>, RecoverError> {
        let mut options = self.options.clone();
        // The whole state is at work here, and not a message.
        options.limits.instructions = u64::MAX;
        options.limits.temporary_words = u64::from(u32::MAX);
        let mut new: Process<M> = self.start(&options.sealed())?;
        let converted = self.convert_copies(&mut new.gate, old.gate.parts_mut().1);
        drop(old);
        converted.map_err(|stop| RecoverError::Failure(new.fail(stop)))?;
        let image = new.into_image().map_err(RecoverError::Failure)?;
        let mut process: Process<M> = self.start(&self.options)?;
        let restored = snapshot::restore_image(&mut process.gate, image);
        restored.map_err(RecoverError::Data)?;
        Ok(process)
    }

    fn start<M: Mode>(&self, options: &Options) -> Result<Process<M>, RecoverError> {
        let program = Verified::new(&self.program);
        let program = program.map_err(|fault| RecoverError::Start(StartError::Program(fault)))?;
        Process::without_state(program, options).map_err(RecoverError::Start)
    }

    fn convert_copies<B: Gate>(&self, new: &mut B, old: &mut [StateCopy]) -> Result<(), Stop> {
        let types = || black_box(self.types.as_slice());
        for (copy, old) in new.parts_mut().1.iter_mut().zip(&*old) {
            upgrade::carry(old, copy);
        }
        new.run_alone(HandlerKind::Init, 0, &|_, _, _| Ok(()))?;
        new.on_each_lane(|lane, copy, side| {
            let old = old.get(side).ok_or(Trap::State)?;
            upgrade::convert_variables(lane, copy, old, types())
        })?;
        let time = old.first().and_then(|copy| copy.words().get(TIME as usize));
        let time = time.copied().unwrap_or(0);
        let epochs: Vec<u64> = old.iter().map(StateCopy::epoch).collect();
        let old = Cell::from_mut(old).as_slice_of_cells();
        new.run_alone(HandlerKind::Upgrade, time, &|lane, copy, side| {
            // The old copy is freed here, because the handler's log can grow as large as the state.
            let old = old.get(side).ok_or(Trap::State)?;
            let old = old.replace(StateCopy::of(Vec::new()));
            upgrade::pass_old_state(lane, copy, &old, types())
        })?;
        // The conversion is the commit after the last one of the old version.
        for (copy, epoch) in new.parts_mut().1.iter_mut().zip(epochs) {
            copy.set_epoch(epoch.wrapping_add(1));
        }
        new.abandon();
        Ok(())
    }
}

/// Why a process was not rebuilt.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecoverError {
    /// The program or the options are not acceptable.
    Start(StartError),
    /// The snapshot or a record is not acceptable.
    Data(RecoveryError),
    /// The state is of another version of the program, which this one cannot take over: sentences that say why.
    Upgrade(Vec<String>),
    /// The two copies that were restored differ, or `on upgrade` failed.
    Failure(Failure),
}

impl std::fmt::Display for RecoverError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RecoverError::Start(error) => error.fmt(f),
            RecoverError::Data(error) => error.fmt(f),
            RecoverError::Upgrade(problems) => write!(
                f,
                "the state is of another version of the program: {}",
                problems.join("; ")
            ),
            RecoverError::Failure(failure) => failure.fmt(f),
        }
    }
}

impl std::error::Error for RecoverError {}
