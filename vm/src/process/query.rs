//! What a host needs to run one process as a replica of others: inputs that must not change the state, and a digest of it.

use super::{Batch, End, Failure, Input, Mode, Outputs, Process};
use crate::base::barrier::black_box;
use crate::base::error::Cause;
use crate::base::limits::Limits;
use crate::base::seeded::SplitMix64;
use crate::base::trap::Trap;
use crate::gate::{Gate, Outcome, record};
use crate::memory::checksum;
use crate::memory::state::{EPOCH, PAGE_WORDS, SENT, StateCopy, TOP};
use crate::program::Program;
use crate::program::host_value::Value;

impl<M: Mode> Process<M> {
    /// Handles an input, but commits nothing, not even its ordinal. If the handler would change the state, returns `None`.
    /// Otherwise, appends its frames to `batch`.
    pub fn query(&mut self, input: &Input, batch: &mut Batch) -> Result<Option<End>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        self.beat();
        let outcome = self.repairing(|process| {
            process.out.clear();
            process.gate.query(input, &mut process.out.frames)
        });
        self.beat();
        let end = match outcome {
            Ok(None) => return Ok(None),
            Ok(Some(Outcome::Handled(Some(handler)))) => End::Handled(handler),
            Ok(Some(Outcome::Unhandled(Some(kind)))) => End::Unhandled(kind),
            Ok(Some(_)) => return Err(self.fail(Trap::Handler.into())),
            Err(stop) if let Cause::Refused(refusal) = stop.cause() => End::Refused(refusal),
            Err(stop) => match self.fail_input(stop) {
                Failure::Error(error) => End::Failed(error),
                failure => return Err(failure),
            },
        };
        if let End::Handled(_) = end {
            let frames = &self.out.frames;
            let intact = Outputs::new(frames).filter(|frame| record::is_intact(frame));
            if intact.map(<[u8]>::len).sum::<usize>() != frames.len() {
                return Err(self.fail(Trap::Output.into()));
            }
            batch.frames.extend_from_slice(frames);
            self.statistics.handled += 1;
            self.spoil();
        }
        Ok(Some(end))
    }

    /// After a query that would have changed the state: what one lane would have sent, without CRCs.
    pub fn unsent(&self, side: usize) -> Vec<&[u8]> {
        let lanes = self.gate.parts().0;
        let outbox = &lanes[side % lanes.len()].outbox;
        (0..outbox.len())
            .filter_map(|index| outbox.frame(index))
            .collect()
    }

    /// The fuel that the last input has left in one lane.
    pub fn fuel_left(&self, side: usize) -> u64 {
        let lanes = self.gate.parts().0;
        lanes[side % lanes.len()].work.fuel.left()
    }

    /// A hash of the state, apart from the numbers of commits and outputs. It is fast if the process keeps checksums of its pages.
    pub fn digest(&mut self) -> Result<u64, Failure> {
        self.digests().map(|[first, _]| first)
    }

    /// The digests of the first copy and of the last. They are equal, unless a fault hits them on their way.
    pub fn digests(&mut self) -> Result<[u64; 2], Failure> {
        let digests = self.repairing(|process| {
            let mut digests = process.gate.parts().1.iter().map(digest_of);
            let first = digests.next().ok_or(Trap::State)?;
            let both = [first, digests.next().unwrap_or(first)];
            match black_box(both) {
                [first, last] if first == last => Ok(both),
                _ => Err(Trap::State.into()),
            }
        });
        digests.map_err(|stop| self.fail(stop))
    }

    /// Changes the limits for the inputs that follow.
    pub fn set_limits(&mut self, limits: &Limits) {
        for lane in self.gate.parts_mut().0 {
            lane.constants.limits = *black_box(limits);
        }
    }

    /// The program that it runs.
    pub fn program(&self) -> &Program {
        &self.gate.parts().0[0].constants.program
    }

    /// The program as one lane has it.
    pub fn program_of(&self, side: usize) -> &Program {
        let lanes = self.gate.parts().0;
        &lanes[side % lanes.len()].constants.program
    }

    /// Where the memory in use ends, in words.
    pub fn top(&mut self) -> u64 {
        self.bookkeeping(TOP)
    }

    /// The value of a variable of the state, if the program has one with this name.
    pub fn variable(&mut self, name: &str) -> Result<Option<Value>, Failure> {
        let program = self.program();
        let fields = program.types.fields(program.state_record);
        let Some(index) = fields.iter().position(|field| field.name == name) else {
            return Ok(None);
        };
        let (ty, place) = (fields[index].ty, program.state_offset(index));
        self.read(ty, place).map(Some)
    }
}

/// Pages of zeros add nothing, so it does not matter how many of them follow the data.
fn digest_of(copy: &StateCopy) -> u64 {
    let pages = copy.words().as_chunks::<{ PAGE_WORDS as usize }>().0;
    let clear = |word: u64| checksum::change(word as usize, copy.words()[word as usize], 0);
    let without_counters = clear(EPOCH).wrapping_add(clear(SENT));
    let mut digest = 0u64;
    for (number, page) in pages.iter().enumerate() {
        let kept = copy.sums.get(number).copied();
        let sum = kept.unwrap_or_else(|| checksum::of(page));
        let sum = sum.wrapping_add(if number == 0 { without_counters } else { 0 });
        if sum != 0 {
            let place = SplitMix64(number as u64).word();
            digest = digest.wrapping_add(SplitMix64(sum ^ place).word());
        }
    }
    digest
}
