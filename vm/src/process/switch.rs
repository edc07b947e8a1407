//! Hands a state over to another version of its program, in one of two ways.
//!
//! A small change is made *in place*: it goes into the lanes' logs like the writes of a handler, and becomes a redo record. The state
//! stays as it is until that record is applied. A change that takes more work *rebuilds* the state beside the old one.

use super::recovery::{RecoverError, RecoveryError, with_key};
use super::upkeep::apply;
use super::{Failure, Mode, Options, Process, StartError};
use crate::base::barrier::black_box;
use crate::base::error::{ErrorCode, Stop};
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::gate::Gate;
use crate::gate::record::{version_of, write_version_record};
use crate::lane::Lane;
use crate::memory::reclaim::Heap;
use crate::memory::state::{CARRIED, HASH_KEY, StateCopy, TOP};
use crate::program::verify::Verified;
use crate::program::{HandlerKind, Program};
use crate::storage::convert::Unfit;
use crate::storage::schema::{Schema, types_of};
use crate::storage::stream::Image;
use crate::storage::takeover::Takeover;
use std::cell::RefCell;
use std::sync::OnceLock;

// The members of a service must convert alike, so other values need a new revision there.

/// What a change in place may cost, in instructions. The host waits for it.
const IN_PLACE_INSTRUCTIONS: u64 = 2_000_000;
/// The room for further variables in a state that has been rebuilt.
const SPARE_WORDS: u64 = 256;
/// Migrations get the limits of a handler, and this much more for each word of the state.
const INSTRUCTIONS_PER_WORD: u64 = 250;
const TEMPORARY_WORDS_PER_WORD: u64 = 32;

fn hash_key(words: &[u64]) -> Option<[u64; 2]> {
    black_box(words)
        .get(HASH_KEY as usize..)?
        .first_chunk()
        .copied()
}

/// The gate passes only a [`Stop`] on, so the text of a refusal takes this way.
#[derive(Default)]
struct Refusal(OnceLock<Box<str>>);

impl Refusal {
    fn note(&self, result: Result<(), Unfit>) -> Result<(), Stop> {
        result.map_err(|unfit| match unfit {
            Unfit::Stop(stop) => stop,
            Unfit::Value(problem) => {
                self.0.get_or_init(|| problem);
                Stop::error(ErrorCode::DoesNotFit)
            }
        })
    }

    fn explain<M: Mode>(&self, stop: Stop, process: &mut Process<M>) -> RecoverError {
        match self.0.get() {
            Some(problem) => RecoverError::Upgrade(vec![problem.to_string()]),
            None => RecoverError::Failure(process.fail(stop)),
        }
    }
}

/// The plan of each lane, from the types that `old` gives for its side.
pub(super) fn plans(
    lanes: &[Lane],
    old: impl Fn(usize) -> Vec<u8>,
) -> Result<Vec<Takeover>, RecoverError> {
    let plan = |(side, lane): (usize, &Lane)| {
        let schema =
            Schema::from_bytes(&old(side)).ok_or(RecoverError::Data(RecoveryError::Damaged))?;
        Takeover::new(schema, &lane.constants.program).map_err(RecoverError::Upgrade)
    };
    lanes.iter().enumerate().map(plan).collect()
}

/// Each lane turns its log into a version record with the types that `types` gives for its side. They must agree.
fn version_record(
    lanes: &[Lane],
    types: impl Fn(usize) -> Result<(u64, Vec<u8>), Stop>,
) -> Result<Vec<u8>, Stop> {
    let record = |side: usize| {
        types(side)
            .map(|(old_schema, types)| write_version_record(&lanes[side], old_schema, &types))
    };
    let first = record(0)?;
    (first == record(black_box(lanes.len() - 1))?)
        .then_some(first)
        .ok_or(Trap::State.into())
}

impl<M: Mode> Process<M> {
    /// Like [`Process::start_verified`], but leaves room for the variables of later versions.
    pub fn start_with_room(program: Verified, options: &Options) -> Result<Process<M>, StartError> {
        let mut process: Process<M> = Process::without_state(program, options)?;
        for lane in process.gate.parts_mut().0 {
            lane.constants.saved_types = Schema::of(&lane.constants.program)
                .with_spare_words(SPARE_WORDS as u32)
                .to_bytes();
        }
        process
            .initialize(|_| &[], SPARE_WORDS)
            .map_err(|stop| StartError::Init(process.fail(stop)))?;
        Ok(process)
    }

    /// The record that hands the state over in place, or `None` if it must be rebuilt. Changes nothing.
    pub fn prepare_switch(
        &mut self,
        program: Verified,
        options: &Options,
    ) -> Result<Option<Vec<u8>>, RecoverError> {
        self.prepare(program, options, &[], IN_PLACE_INSTRUCTIONS)
    }

    /// Gives the variables with these indices their initial values.
    pub fn reset(&mut self, options: &Options, variables: &[usize]) -> Result<(), RecoverError> {
        let program = self.program().clone();
        let program = Verified::unchecked(&program);
        let record = self.prepare(program, options, variables, u64::MAX)?;
        let full = || RecoverError::Upgrade(vec!["the state is full".to_owned()]);
        self.switch(program, options, record.ok_or_else(full)?)
            .map(drop)
    }

    fn prepare(
        &mut self,
        program: Verified,
        options: &Options,
        fresh_variables: &[usize],
        instructions: u64,
    ) -> Result<Option<Vec<u8>>, RecoverError> {
        let mut new = self.successor(program, options)?;
        let mut plans = plans(new.gate.parts().0, |side| {
            types_of(&self.gate.parts().0[side])
        })?;
        plans
            .iter_mut()
            .for_each(|it| it.leave_behind(fresh_variables));
        if plans.iter().any(|it| it.spare_words_in_place().is_none()) {
            return Ok(None);
        }
        let refusal = Refusal::default();
        if plans.iter().any(|it| it.plan.converts) {
            new.initialize(|side| self.gate.parts().1[side].words(), 0)
                .map_err(|stop| refusal.explain(stop, &mut new))?;
        }
        new.set_limits(&Limits {
            instructions,
            temporary_words: u32::MAX.into(),
            ..options.limits
        });
        // Until they are swapped back, the new lanes have the old state.
        self.swap_copies(&mut new);
        let fresh = self.gate.parts().1;
        let record = new.repairing(|new| {
            new.gate
                .rehearse(HandlerKind::Upgrade, &|lane, copy, side| {
                    refusal.note(plans[side].convert_in_place(lane, copy, &fresh[side]))?;
                    refusal.note(plans[side].pass_arguments(lane, copy, copy))
                })?;
            version_record(new.gate.parts().0, |side| {
                let spare_words = plans[side].spare_words_in_place().ok_or(Trap::State)?;
                Ok((
                    plans[side].old.identity(),
                    plans[side].new_types(&fresh[side], spare_words)?,
                ))
            })
        });
        let record = match record {
            Err(stop)
                if [ErrorCode::OutOfFuel, ErrorCode::StateFull]
                    .map(Stop::error)
                    .contains(&stop) =>
            {
                Ok(None)
            }
            record => record
                .map(Some)
                .map_err(|stop| refusal.explain(stop, &mut new)),
        };
        self.swap_copies(&mut new);
        self.damage.append(&mut new.damage);
        record
    }

    /// Applies a record of [`Process::prepare_switch`], and goes on with the new program.
    pub fn switch(
        &mut self,
        program: Verified,
        options: &Options,
        record: Vec<u8>,
    ) -> Result<Vec<u8>, RecoverError> {
        self.replace_program(program, options)?;
        let (lanes, copies) = self.gate.parts_mut();
        for lane in lanes {
            let version =
                version_of(black_box(&record)).filter(|it| it.0 == lane.constants.program.schema());
            lane.constants.saved_types = version
                .ok_or(RecoverError::Data(RecoveryError::Program))?
                .1
                .to_vec();
        }
        apply(copies, record).map_err(|stop| RecoverError::Failure(self.fail(stop)))
    }

    /// A recovery under changed code adds that to the lineage, which only the next snapshot would save. This returns a record for it.
    pub fn record_version(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        if !std::mem::take(&mut self.has_unsaved_version) {
            return Ok(None);
        }
        let (lanes, copies) = self.gate.parts_mut();
        lanes
            .iter_mut()
            .zip(&*copies)
            .for_each(|(lane, copy)| lane.enter(&super::Input::new(0, 0, &[]), copy));
        let record = version_record(lanes, |side| {
            Ok((
                lanes[side].constants.program.schema(),
                types_of(&lanes[side]),
            ))
        });
        record
            .and_then(|it| apply(copies, it))
            .map(Some)
            .map_err(|stop| self.fail(stop))
    }

    /// The types and the lineage of the state.
    pub fn schema(&self) -> Option<Schema> {
        Schema::from_bytes(&types_of(&self.gate.parts().0[0]))
    }

    /// What its recovery has done to the state of another version, as lines for a log.
    pub fn take_story(&mut self) -> Vec<String> {
        std::mem::take(&mut self.story)
    }

    /// Tells a state of an earlier release which programs it has belonged to, the oldest first.
    pub fn descend_from(&mut self, programs: &[&Program]) {
        for lane in self.gate.parts_mut().0 {
            if let Some(schema) = Schema::from_bytes(&types_of(lane)) {
                lane.constants.saved_types = schema.descending_from(programs).to_bytes();
            }
        }
    }

    /// Builds the state of a program from that of another version. `bounds` are the limits of a handler, from which those of the
    /// migrations follow.
    pub fn rebuild(
        program: Verified,
        options: &Options,
        old: Image,
        bounds: Option<Limits>,
    ) -> Result<Process<M>, RecoverError> {
        let options = with_key(options, || hash_key(&old.words))?;
        let mut new: Process<M> =
            Process::without_state(program, &options).map_err(RecoverError::Start)?;
        let plans = plans(new.gate.parts().0, |_| black_box(&old.tail.types).clone())?;
        let (words, refusal) = (Heap(&old.words).usage().used, Refusal::default());
        new.set_limits(&Limits {
            instructions: bounds.map_or(u64::MAX, |it| {
                it.instructions
                    .saturating_add(INSTRUCTIONS_PER_WORD.saturating_mul(words))
            }),
            temporary_words: bounds
                .map_or(u64::MAX, |it| {
                    it.temporary_words
                        .saturating_add(TEMPORARY_WORDS_PER_WORD.saturating_mul(words))
                })
                .min(u32::MAX.into()),
            ..options.limits
        });
        let spare_words = if options.limits.state_words / 2 > words.saturating_add(SPARE_WORDS) {
            SPARE_WORDS
        } else {
            0
        };
        new.rebuild_copies(&plans, old, spare_words, &refusal)
            .map_err(|stop| refusal.explain(stop, &mut new))?;
        new.set_limits(&options.limits);
        let compared = if options.is_as_sealed() {
            new.gate.compare_copies()
        } else {
            Err(Trap::Constant.into())
        };
        compared.map_err(|stop| refusal.explain(stop, &mut new))?;
        Ok(new)
    }
}

impl<M: Mode> Process<M> {
    pub(super) fn swap_copies(&mut self, other: &mut Process<M>) {
        let copies = self.gate.parts_mut().1;
        copies.swap_with_slice(other.gate.parts_mut().1);
    }

    /// A process without initial values whose parameters fit the hash key of this state.
    pub(super) fn successor(
        &mut self,
        program: Verified,
        options: &Options,
    ) -> Result<Process<M>, RecoverError> {
        self.scrub(0..1).map_err(RecoverError::Failure)?;
        let options = with_key(options, || {
            let copies = self.gate.parts().1;
            hash_key(copies[0].words())
                .filter(|key| copies.iter().all(|it| hash_key(it.words()) == Some(*key)))
        })?;
        Process::without_state(program, &options).map_err(RecoverError::Start)
    }

    /// Keeps the state and its types.
    pub(super) fn replace_program(
        &mut self,
        program: Verified,
        options: &Options,
    ) -> Result<(), RecoverError> {
        let mut new = self.successor(program, options)?;
        for (old, new) in self
            .gate
            .parts_mut()
            .0
            .iter_mut()
            .zip(new.gate.parts_mut().0)
        {
            new.constants.saved_types = std::mem::take(&mut old.constants.saved_types);
            std::mem::swap(old, new);
        }
        Ok(())
    }

    /// Gives the state its initial values, and what the machine itself remembers in the old words of each side.
    fn initialize<'w>(
        &mut self,
        old: impl Fn(usize) -> &'w [u64],
        spare_words: u64,
    ) -> Result<(), Stop> {
        for (side, copy) in self.gate.parts_mut().1.iter_mut().enumerate() {
            for word in CARRIED.into_iter().filter(|it| *it < old(side).len()) {
                copy.words_mut()[word] = old(side)[word];
            }
            copy.words_mut()[TOP as usize] += black_box(spare_words);
        }
        self.gate.run_alone(HandlerKind::Init, &|_, _, _| Ok(()))
    }

    /// To save memory, the lanes take turns with one old copy, whose checksum is verified afterwards. The second lane keeps only the
    /// checksum of its result, and later clones that of the first.
    fn rebuild_copies(
        &mut self,
        plans: &[Takeover],
        Image { head, words, tail }: Image,
        spare_words: u64,
        refusal: &Refusal,
    ) -> Result<(), Stop> {
        let (old, last, checksum) = (StateCopy::of(words), plans.len() - 1, OnceLock::new());
        let epochs = [(); 2].map(|()| black_box(&old).epoch());
        self.initialize(|_| old.words(), spare_words)?;
        for turn in (0..=last).rev() {
            self.gate
                .on_each_lane(|lane, copy, side| -> Result<(), Stop> {
                    if side == turn {
                        lane.constants.saved_types =
                            plans[side].new_types(copy, spare_words as u32)?;
                        refusal.note(plans[side].rebuild(lane, copy, &old))?;
                        if side > 0 {
                            checksum.get_or_init(|| {
                                head.checksum(&std::mem::take(&mut copy.words), &[])
                            });
                        }
                    }
                    Ok(())
                })?;
        }
        let old = RefCell::new(old);
        let release_old = || match std::mem::take(&mut old.borrow_mut().words) {
            words if words.is_empty() || head.checksum(&words, &tail.types) == tail.checksum => {
                Ok(())
            }
            _ => Err(Stop::from(Trap::State)),
        };
        if !plans[0].takes_variables() {
            release_old()?;
        }
        if let [first, second] = self.gate.parts_mut().1 {
            second
                .words
                .try_reserve_exact(first.words.len())
                .map_err(|_| Stop::error(ErrorCode::OutOfMemory))?;
            second.words.extend_from_slice(&first.words);
            if checksum.get() != Some(&head.checksum(&second.words, &[])) {
                return Err(Trap::State.into());
            }
        }
        self.gate
            .run_alone(HandlerKind::Upgrade, &|lane, copy, side| {
                lane.work.refuel(u64::MAX);
                refusal.note(plans[side].pass_arguments(lane, copy, &old.borrow()))?;
                lane.work.refuel(lane.constants.limits.instructions);
                if side == last { release_old() } else { Ok(()) }
            })?;
        // The conversion is the commit after the last one of the old version.
        for (copy, epoch) in self.gate.parts_mut().1.iter_mut().zip(epochs) {
            copy.set_epoch(epoch.wrapping_add(1));
        }
        self.gate.abandon();
        Ok(())
    }
}
