//! From a snapshot and redo records to a running process.
//!
//! In: a snapshot and the records after it, in order. Out: a process whose state is what it was after
//! the last record, in both copies; or an error, if it would remember less than it told others.

use super::switch::plans;
use super::{Failure, Mode, Options, Process, StartError};
use crate::base::barrier::black_box;
use crate::base::trap::Trap;
use crate::gate::Gate;
use crate::gate::record::version_of;
use crate::memory::state::HASH_KEY;
use crate::program::Program;
use crate::program::verify::Verified;
pub use crate::storage::RecoveryError;
use crate::storage::released::state::LayoutCheck;
use crate::storage::schema::types_of;
use crate::storage::snapshot;
use crate::storage::stream::{Image, in_memory, is_sparse};
use crate::storage::{redo, released};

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
    options: Options,
    /// The schema that the next record must have.
    schema: u64,
    is_upgrade: bool,
    has_version_record: bool,
    /// Present if the snapshot has format 1.
    old_layout: Option<LayoutCheck>,
    failed: bool,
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
        if released::state::is_snapshot(snapshot) {
            let converted = released::state::snapshot(program.program(), snapshot);
            let converted = converted.map_err(RecoverError::Data)?;
            let mut recovery = Recovery::of_verified(program, options, &converted)?;
            let check = LayoutCheck::new(program.program(), options);
            let check = check.map_err(|stop| RecoverError::Failure(recovery.process.fail(stop)))?;
            recovery.old_layout = Some(check);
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
        let mut process: Process<M> =
            Process::without_state(program, &own).map_err(RecoverError::Start)?;
        snapshot::restore(&mut process.gate, snapshot).map_err(RecoverError::Data)?;
        Recovery::of(process, own)
    }

    /// Begins with a snapshot that has been read in pieces.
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
        let mut process: Process<M> =
            Process::without_state(program, &own).map_err(RecoverError::Start)?;
        snapshot::restore_image(&mut process.gate, image).map_err(RecoverError::Data)?;
        Recovery::of(process, own)
    }

    fn of(process: Process<M>, options: Options) -> Result<Recovery<M>, RecoverError> {
        let mut recovery = Recovery {
            process,
            options,
            schema: 0,
            is_upgrade: false,
            has_version_record: false,
            old_layout: None,
            failed: false,
        };
        recovery.plan().map(|()| recovery)
    }

    /// Refuses a program that cannot take the state over before any record is replayed.
    fn plan(&mut self) -> Result<(), RecoverError> {
        let lanes = self.process.gate.parts().0;
        let plan = plans(&lanes[..1], |side| types_of(&lanes[side]))?.remove(0);
        (self.schema, self.is_upgrade) = (plan.old.identity(), plan.plan.converts);
        Ok(())
    }

    /// The value of a variable of the type `bytes`, if a record has handed the state over to another version.
    pub fn variable_after_switch(&self, name: &str) -> Option<&[u8]> {
        let (lanes, copies) = self.has_version_record.then(|| self.process.gate.parts())?;
        snapshot::find_bytes(
            bytemuck::cast_slice(copies[0].words()),
            &lanes[0].constants.saved_types,
            name,
        )
    }

    /// Finishes with another program than it began with.
    pub fn replace_program(
        &mut self,
        program: Verified,
        options: &Options,
    ) -> Result<(), RecoverError> {
        self.process.replace_program(program, options)?;
        self.options = options.clone();
        self.plan()
    }

    /// Whether the snapshot is of another version of the program, and must be converted. Then a new snapshot must be durable before the
    /// process handles its first input: the records that follow belong to that one.
    pub fn is_upgrade(&self) -> bool {
        self.is_upgrade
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
        let old = self.old_layout.as_ref();
        let converted = old.and_then(|_| released::state::record(record, self.schema));
        let record = converted.as_deref().unwrap_or(record);
        match redo::replay(&mut self.process.gate, record, self.schema) {
            Ok(()) => {
                if let Some((schema, _)) = version_of(record) {
                    (self.schema, self.has_version_record) = (schema, true);
                }
                Ok(())
            }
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
        let mut process = take_over(self.process, &self.options, self.is_upgrade)?;
        let compared = process.gate.compare_copies();
        compared.map_err(|stop| RecoverError::Failure(process.fail(stop)))?;
        if self
            .old_layout
            .is_some_and(|check| !check.passes(process.gate.first().1))
        {
            return Err(RecoverError::Data(RecoveryError::Program));
        }
        Ok(process)
    }
}

/// The options with the hash key of a snapshot, so that maps among the parameters can be read with it.
pub(super) fn with_key(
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

/// Makes the state that a process has loaded its own.
fn take_over<M: Mode>(
    mut process: Process<M>,
    options: &Options,
    is_upgrade: bool,
) -> Result<Process<M>, RecoverError> {
    let (lanes, copies) = process.gate.parts_mut();
    let plans = plans(lanes, |side| types_of(&lanes[side]))?;
    if !is_upgrade {
        for ((lane, copy), plan) in lanes.iter_mut().zip(&*copies).zip(&plans) {
            let types = plan
                .new_types(copy, plan.old.spare_words())
                .ok()
                .filter(|_| plan.keeps_words());
            let types = types.ok_or(RecoverError::Failure(Failure::Trap(Trap::Constant)))?;
            process.has_unsaved_version = types != lane.constants.saved_types;
            lane.constants.saved_types = types;
        }
        return Ok(process);
    }
    let program = process.program().clone();
    let story = plans[0].plan.story(&program);
    let program = Verified::unchecked(&program);
    if let Some(record) = process.prepare_switch(program, options)? {
        process.story = story;
        return process.switch(program, options, record).map(|_| process);
    }
    // `on upgrade` by itself has no limits.
    let bounds = plans[0]
        .plan
        .steps()
        .any(|it| it.number > 0)
        .then_some(options.limits);
    let old = process.into_image().map_err(RecoverError::Failure)?;
    let mut process = Process::rebuild(program, options, old, bounds)?;
    process.story = story;
    Ok(process)
}

/// Why a process was not rebuilt.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RecoverError {
    /// The program or the options are not acceptable.
    #[error("{0}")]
    Start(StartError),
    /// The snapshot or a record is not acceptable.
    #[error("{0}")]
    Data(RecoveryError),
    /// The state is of another version of the program, which this one cannot take over: sentences that say why.
    #[error("the state is of another version of the program: {}", .0.join("; "))]
    Upgrade(Vec<String>),
    /// The two copies that were restored differ, or a migration or `on upgrade` failed.
    #[error("{0}")]
    Failure(Failure),
}
