//! What a host does with the state between inputs: it measures it, reclaims its free memory, and saves it in pieces.

use super::{Failure, Mode, Process};
use crate::base::barrier::black_box;
use crate::base::error::{ErrorCode, Stop};
use crate::base::seeded::SplitMix64;
use crate::base::trap::Trap;
use crate::codec::frame::CRC_BYTES;
use crate::gate::Gate;
use crate::gate::agree::{agree, both};
use crate::gate::record::{RECORD_HEADER, RECORD_MAGIC, is_intact};
use crate::lane::{Lane, inspect};
use crate::memory::reclaim::{Edits, Heap, Reclaim, Step, Usage};
use crate::memory::state::{ORDINAL, RANDOM, StateCopy, TIME};
use crate::storage::defragment::defragmented;
use crate::storage::redo::each_run;
use crate::storage::schema::types_of;
use crate::storage::stream::{Head, Image, Tail};

impl<M: Mode> Process<M> {
    /// The size of the first copy.
    pub fn usage(&self) -> Usage {
        Heap(self.gate.parts().1[0].words()).usage()
    }

    /// The size that it would have if the last query had been committed.
    pub fn usage_after_query(&self) -> Usage {
        let (lanes, copies) = self.gate.parts();
        Usage::of(|address| {
            lanes[0]
                .work
                .delta
                .get(address)
                .unwrap_or_else(|| Heap(copies[0].words()).word(address))
        })
    }

    /// Whether [`Process::reclaim`] would take a step.
    pub fn is_reclaim_due(&mut self, reclaim: &Reclaim) -> Result<bool, Failure> {
        let step = self.repairing(|process| due_step(process.gate.parts().1, [reclaim; 2]));
        step.map(|it| it.is_some()).map_err(|stop| self.fail(stop))
    }

    /// Takes the next step in reclaiming free memory, if one is due, and returns its redo record. Each lane gets its own reference to the
    /// request, so that one wrong pointer cannot mislead both.
    pub fn reclaim(&mut self, reclaim: [&Reclaim; 2]) -> Result<Option<Vec<u8>>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let planned = self.repairing(|process| plan(process.gate.parts(), reclaim));
        let applied = planned.and_then(|record| {
            record
                .map(|it| apply(self.gate.parts_mut().1, it))
                .transpose()
        });
        applied.map_err(|stop| self.fail(stop))
    }

    /// Moves all values together, if that frees at least this many words, and returns whether it has. Each lane rebuilds its own copy
    /// beside the old one. No record describes this, so a snapshot must come before the next record.
    pub fn defragment(&mut self, least_words: u64) -> Result<bool, Failure> {
        self.scrub(0..self.pages())?;
        let (before, (lanes, copies)) = (self.usage().top, self.gate.parts_mut());
        let rebuilt: Result<Vec<_>, _> = lanes
            .iter_mut()
            .zip(&*copies)
            .map(|(lane, old)| defragmented(lane, old))
            .collect();
        self.gate.abandon();
        match rebuilt {
            Ok(mut new)
                if Heap(new[0].words()).usage().top.saturating_add(least_words) <= before =>
            {
                self.gate.parts_mut().1.swap_with_slice(&mut new);
                self.gate
                    .compare_copies()
                    .map(|()| true)
                    .map_err(|stop| self.fail(stop))
            }
            Err(stop) if !stop.is_error() => Err(self.fail(stop)),
            _ => Ok(false),
        }
    }

    /// Moves the time of the last input and the deadlines of all timers, and returns the redo record.
    pub fn shift_time(&mut self, micros: i64) -> Result<Vec<u8>, Failure> {
        self.edit(|lane, copy| plan_shift(lane, copy, black_box(micros)))
    }

    /// Mixes a number into the state of the random generator, and returns the redo record.
    pub fn reseed(&mut self, seed: u64) -> Result<Vec<u8>, Failure> {
        self.edit(|lane, copy| plan_reseed(lane, copy, black_box(seed)))
    }

    /// Applies the record that both lanes plan.
    fn edit(
        &mut self,
        plan: impl Fn(&mut Lane, &StateCopy) -> Option<Vec<u8>>,
    ) -> Result<Vec<u8>, Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let planned = self.repairing(|process| {
            let (lanes, copies) = process.gate.parts_mut();
            let last = copies.len() - 1;
            let mut record =
                |side: usize| plan(&mut lanes[side], &copies[side]).ok_or(Stop::from(Trap::State));
            agree(record(0), record(last), Trap::State)
        });
        planned
            .and_then(|record| apply(self.gate.parts_mut().1, record))
            .map_err(|stop| self.fail(stop))
    }

    /// Returns the memory that an unusually large record has taken.
    pub fn shrink_buffers(&mut self, most_bytes: usize) {
        if self.out.record.capacity() > most_bytes {
            self.spoil();
            self.gate.abandon();
            for record in self
                .gate
                .parts_mut()
                .0
                .iter_mut()
                .map(|lane| &mut lane.record)
                .chain([&mut self.out.record])
            {
                record.clear();
                record.shrink_to(most_bytes);
            }
        }
    }

    /// The parts of a snapshot. The words come from the first copy, and the checksum from the last.
    pub fn snapshot_parts(&mut self) -> Result<(Head, &[u64], Tail), Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        if self.repairs() {
            self.scrub(0..usize::MAX)?;
        }
        self.gate.compare_copies().map_err(|stop| self.fail(stop))?;
        let (lanes, copies) = self.gate.parts();
        let parts = |side: usize| {
            let (program, words) = (&lanes[side].constants.program, copies[side].words());
            (
                Head::new(program.schema(), words.len()),
                words,
                types_of(&lanes[side]),
            )
        };
        let (head, words, types) = parts(black_box(copies.len() - 1));
        let checksum = head.checksum(words, &types);
        let (head, words, types) = parts(0);
        Ok((head, words, Tail { types, checksum }))
    }

    /// Gives the state up without copying it.
    pub fn into_image(mut self) -> Result<Image, Failure> {
        let (head, _, tail) = self.snapshot_parts()?;
        let words = std::mem::take(&mut self.gate.parts_mut().1[0].words);
        Ok(Image { head, words, tail })
    }
}

/// Each lane reads `reclaim` by itself.
fn due_step(copies: &[StateCopy], reclaim: [&Reclaim; 2]) -> Result<Option<Step>, Stop> {
    let due = |side: usize| Ok(Heap(copies[side].words()).due_step(*black_box(reclaim[side])));
    agree(due(0), due(copies.len() - 1), Trap::State)
}

/// Each lane plans the step on its own copy, and both must arrive at the same record.
fn plan(
    (lanes, copies): (&[Lane], &[StateCopy]),
    reclaim: [&Reclaim; 2],
) -> Result<Option<Vec<u8>>, Stop> {
    let last = copies.len() - 1;
    let Some(step) = due_step(copies, reclaim)? else {
        return Ok(None);
    };
    let record = |side: usize| {
        let heap = Heap(copies[side].words());
        heap.due_step(*black_box(reclaim[side]))
            .and_then(|step| heap.plan(step))
            .and_then(|edits| record_of(&lanes[side], &copies[side], edits))
            .ok_or(Stop::from(Trap::State))
    };
    if last == 0 {
        return record(0).map(Some);
    }
    let bytes = if step == Step::Recount {
        0
    } else {
        8 * copies[0].words().len()
    };
    let (first, second) = both(bytes, || record(0), || record(last));
    agree(first, second, Trap::State).map(Some)
}

fn plan_shift(lane: &mut Lane, copy: &StateCopy, micros: i64) -> Option<Vec<u8>> {
    let (mut addresses, mut edits) = (inspect::deadlines(lane, copy).ok()?, Edits::default());
    addresses.push(TIME);
    addresses.sort_unstable();
    for address in addresses {
        let time = Heap(copy.words())
            .word(address)
            .saturating_add_signed(micros);
        edits.write(address, time.min(i64::MAX as u64));
    }
    record_of(lane, copy, edits)
}

/// The old state stays a part of the new one, so whoever knows only the seed cannot predict the numbers.
fn plan_reseed(lane: &mut Lane, copy: &StateCopy, seed: u64) -> Option<Vec<u8>> {
    let (mut seeded, mut edits) = (SplitMix64(seed), Edits::default());
    for address in RANDOM..RANDOM + 4 {
        edits.write(address, Heap(copy.words()).word(address) ^ seeded.word());
    }
    record_of(lane, copy, edits)
}

fn record_of(lane: &Lane, copy: &StateCopy, edits: Edits) -> Option<Vec<u8>> {
    let heap = Heap(copy.words());
    let pages = edits.words;
    let length = RECORD_HEADER + 8 * pages.len() + CRC_BYTES;
    let mut record = Vec::with_capacity(length);
    record.extend(RECORD_MAGIC);
    record.extend(u32::try_from(length).ok()?.to_le_bytes());
    // It belongs to no input, and needs no sync.
    let header = [
        copy.epoch(),
        heap.word(ORDINAL),
        0,
        lane.constants.program.schema(),
    ];
    record.extend_from_slice(bytemuck::cast_slice(&header));
    record.extend_from_slice(bytemuck::cast_slice(&pages));
    record.extend(crc32fast::hash(&record).to_le_bytes());
    Some(record)
}

/// The CRC is checked afterwards, because a record that was damaged meanwhile has misled both copies.
pub(super) fn apply(copies: &mut [StateCopy], record: Vec<u8>) -> Result<Vec<u8>, Stop> {
    for copy in &mut *copies {
        let content = black_box(&record[..record.len() - CRC_BYTES]);
        if !copy.reserve(each_run(content, |_, _| ()).map_err(|_| Trap::Delta)? as usize) {
            return Err(Stop::error(ErrorCode::OutOfMemory));
        }
        each_run(content, |address, run| {
            copy.overwrite(address as usize, run)
        })
        .map_err(|_| Trap::Delta)?;
        copy.advance_epoch(1);
    }
    let has_advanced =
        |copy: &StateCopy| record[8..16] == copy.epoch().wrapping_sub(1).to_le_bytes();
    match is_intact(&record) && black_box(copies).iter().all(has_advanced) {
        true => Ok(record),
        false => Err(Trap::Delta.into()),
    }
}
