//! Where the parts of a process lie in memory, for fault injection from outside, and how much they take.

use super::{Mode, Process};
use crate::gate::Gate;
use crate::lane::{Lane, inspect};
use crate::memory::state::{StateCopy, TOP};
use crate::storage::schema::Schema;

/// A part of the first lane and the same part of the second.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Extent {
    /// The address of each lane's part.
    pub starts: [usize; 2],
    /// How many bytes of both are the same part.
    pub bytes: usize,
}

/// How much memory a process takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemoryUse {
    /// How much of the limit `state_words` was ever in use. What was freed since is used again first.
    pub state_words: u64,
    /// Bytes of the host's memory: all copies of the state, and what it takes to handle a message.
    pub bytes: u64,
}

impl<M: Mode> Process<M> {
    /// How much memory the process takes.
    pub fn memory(&mut self) -> MemoryUse {
        let state_words = self.gate.first().1.words()[TOP as usize];
        let (lanes, copies) = self.gate.parts_mut();
        let parts = lanes.iter().zip(&*copies);
        let bytes = parts.flat_map(|(lane, copy)| parts_of(lane, copy).map(|(_, bytes)| bytes));
        MemoryUse {
            state_words,
            bytes: bytes.sum::<usize>() as u64,
        }
    }

    /// For tests: how many words of the state are neither free nor part of a variable. This is positive after a leak,
    /// and negative or `None` if a block has two owners.
    pub fn unowned_words(&mut self) -> Option<i64> {
        let (lane, copy) = self.gate.first();
        let spare_words =
            Schema::from_bytes(&lane.constants.saved_types).map_or(0, |it| it.spare_words());
        Some(inspect::unowned_words(lane, copy).ok()? - i64::from(spare_words))
    }

    /// For tests: frees the spare room of one lane and fills the filter of its log, so that it takes other code than its twin.
    pub fn cramp_lane(&mut self, side: usize) {
        if let Some(lane) = self.gate.parts_mut().0.get_mut(side) {
            lane.clear();
            let (local, delta) = (&mut lane.work.local, &mut lane.work.delta);
            local.words.truncate(local.top);
            local.calls.words.clear();
            delta.pages.clear();
            delta.table.clear();
            delta.filter.fill(u64::MAX);
        }
    }

    /// How much of the limit `instructions` the last input used.
    pub fn instructions_used(&mut self) -> u64 {
        let lane = self.gate.first().0;
        lane.constants
            .limits
            .instructions
            .saturating_sub(lane.work.fuel.left())
    }

    /// The parts of the lanes: the lanes themselves, then what they refer to. Nothing in plain.
    pub fn extents(&mut self) -> Vec<Extent> {
        let (lanes, copies) = self.gate.parts_mut();
        let ([a, b], [copy_a, copy_b]) = (&*lanes, &*copies) else {
            return Vec::new();
        };
        let pairs = parts_of(a, copy_a).into_iter().zip(parts_of(b, copy_b));
        let extent = |((start_a, bytes_a), (start_b, bytes_b)): (Part, Part)| Extent {
            starts: [start_a, start_b],
            bytes: bytes_a.min(bytes_b),
        };
        pairs.map(extent).filter(|part| part.bytes > 0).collect()
    }
}

/// Address and bytes.
type Part = (usize, usize);

fn parts_of(lane: &Lane, copy: &StateCopy) -> [Part; 11] {
    let work = &lane.work;
    [
        (std::ptr::from_ref(lane).addr(), size_of::<Lane>()),
        of(lane.constants.code.words()),
        of(copy.words()),
        of(&work.local.words),
        of(&work.delta.pages),
        of(&work.delta.table),
        of(&work.delta.notes),
        of(&lane.outbox.bytes),
        of(&lane.frame),
        of(&lane.record),
        of(&copy.sums),
    ]
}

fn of<T>(slice: &[T]) -> Part {
    (slice.as_ptr().addr(), size_of_val(slice))
}
