//! Checks invariants for a switch to another version, also on a state that a redo record has yet to bring about.

use super::recovery::RecoverError;
use super::upkeep::apply;
use super::{Failure, Mode, Options, Process};
use crate::base::barrier::black_box;
use crate::base::error::ErrorCode;
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::codec::frame::CRC_BYTES;
use crate::gate::Gate;
use crate::memory::state::{EPOCH, PAGE_WORDS, StateCopy};
use crate::program::HandlerId;
use crate::program::verify::Verified;
use crate::storage::redo::each_run;

/// What the check of an invariant has found.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Finding {
    Holds,
    /// It is false, or fails with a runtime error.
    Broken,
    /// The check has reached a limit.
    Undecided,
}

/// What a record would overwrite in one copy.
#[derive(PartialEq)]
struct Overwritten {
    length: usize,
    runs: Vec<(usize, Vec<u64>)>,
}

impl Overwritten {
    fn of(copy: &StateCopy, record: &[u8]) -> Option<Overwritten> {
        let (words, mut runs) = (copy.words(), vec![(EPOCH as usize, vec![copy.epoch()])]);
        let content = record.get(..record.len().checked_sub(CRC_BYTES)?)?;
        let save = |start: u64, bytes: &[u8]| {
            let old = words.get(start as usize..start as usize + bytes.len() / 8);
            runs.extend(old.map(|it| (start as usize, it.to_vec())));
        };
        each_run(black_box(content), save).ok()?;
        let length = words.len();
        Some(Overwritten { length, runs })
    }

    fn put_back(&self, copy: &mut StateCopy) {
        for (start, words) in &self.runs {
            copy.overwrite(*start, bytemuck::cast_slice(words));
        }
        copy.words.truncate(self.length);
        copy.sums.truncate(self.length / PAGE_WORDS as usize);
    }
}

impl<M: Mode> Process<M> {
    /// Checks invariants under the present limits.
    pub fn check_invariants(&mut self, invariants: &[HandlerId]) -> Result<Vec<Finding>, Failure> {
        use ErrorCode::{ArenaFull, CallDepth, OutOfFuel, OutOfMemory, StateFull};
        let check = |invariant: &HandlerId| match self.probe(*invariant) {
            Ok((Some(1), _)) => Ok(Finding::Holds),
            Ok(_) => Ok(Finding::Broken),
            Err(Failure::Error(error)) if error.code != OutOfMemory => match error.code {
                OutOfFuel | ArenaFull | StateFull | CallDepth => Ok(Finding::Undecided),
                _ => Ok(Finding::Broken),
            },
            Err(failure) => Err(failure),
        };
        invariants.iter().map(check).collect()
    }

    /// Checks invariants of another program on the state that a record of [`Process::prepare_switch`] leads to. Changes nothing.
    pub fn check_invariants_after(
        &mut self,
        program: Verified,
        options: &Options,
        record: &[u8],
        limits: &Limits,
        invariants: &[HandlerId],
    ) -> Result<Vec<Finding>, RecoverError> {
        let read = |process: &Self| {
            let copies = process.gate.parts().1.iter();
            Option::<Vec<_>>::from_iter(copies.map(|it| Overwritten::of(it, record)))
        };
        let mut new = self.successor(program, options)?;
        let Some(before) = read(self) else {
            return Err(RecoverError::Failure(Failure::Trap(Trap::Delta)));
        };
        new.set_limits(limits);
        self.swap_copies(&mut new);
        let findings = match apply(new.gate.parts_mut().1, record.to_vec()) {
            Ok(_) => new.check_invariants(invariants),
            Err(stop) => Err(new.fail(stop)),
        };
        self.swap_copies(&mut new);
        for (copy, old) in self.gate.parts_mut().1.iter_mut().zip(&before) {
            old.put_back(copy);
        }
        self.damage.append(&mut new.damage);
        if read(black_box(self)) != Some(before) {
            return Err(RecoverError::Failure(self.fail(Trap::State.into())));
        }
        findings.map_err(RecoverError::Failure)
    }
}
