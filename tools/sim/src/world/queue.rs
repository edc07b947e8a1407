//! The events of a run, in the order of their times. Events at the same time keep the order of their scheduling.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// Something that is scheduled. `life` counts the restarts of a node, so that an event from before one is
/// recognised. `frame` is an index into [`Frames`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Event {
    /// A message arrives. It left its sender at the time `left`.
    Deliver {
        from: u16,
        to: u16,
        life: u32,
        left: u64,
        frame: u32,
    },
    /// A node or one of its jobs has something to do.
    Turn { node: u16 },
    /// The twin of a node takes a turn.
    Twin { node: u16 },
    /// A client asks or repeats its request, unless it has a newer token by now.
    Client { client: u16, token: u32 },

    /// A planned fault may be due.
    Planned,
    /// The partition with this number ends.
    Mend { cut: u32 },
    /// A halted node starts again.
    Boot { node: u16, life: u32 },

    /// A node learns whether a peer is busy.
    Busy { node: u16, peer: u16, is_busy: bool },
    /// More of a client's bytes arrive.
    Piece { from: u16, to: u16 },
    /// The outage with this index in the schedule restores its backup.
    Restore { index: usize, down: u64 },
    /// The restore with this index in the schedule takes its next step.
    Backup { index: usize, age: u64, down: u64 },

    /// The operator who replaces the servers in turn looks at them.
    Replace,
    /// The outage with this index in the schedule ends.
    Heal { index: usize },
    /// The fault of this step of the story ends.
    StepEnds { index: usize },
    /// A node has had its time to recover from a step.
    Healed { node: u16 },
    /// The operator's orders to a service ask their next questions.
    Ask,
    /// The callers and the operator of a service act.
    Round,
    /// The caller of a member sends a call.
    Call { node: u16 },
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Queued {
    time: u64,
    number: u64,
    event: Event,
}

impl Ord for Queued {
    fn cmp(&self, other: &Queued) -> Ordering {
        (other.time, other.number).cmp(&(self.time, self.number))
    }
}

impl PartialOrd for Queued {
    fn partial_cmp(&self, other: &Queued) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// What is to come.
#[derive(Default)]
pub(super) struct Queue {
    heap: BinaryHeap<Queued>,
    number: u64,
}

impl Queue {
    /// Plans something.
    #[inline]
    pub(super) fn push(&mut self, time: u64, event: Event) {
        self.number += 1;
        self.heap.push(Queued {
            time,
            number: self.number,
            event,
        });
    }

    /// What comes next, and when.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<(u64, Event)> {
        self.heap.pop().map(|next| (next.time, next.event))
    }
}

/// Frames on their way, in memory that is used again.
#[derive(Default)]
pub(super) struct Frames {
    frames: Vec<Vec<u8>>,
    free: Vec<u32>,
    /// The number of each frame's message in the log, if there is a log.
    ids: Vec<u32>,
    last_id: u32,
}

impl Frames {
    /// The number of another message in the log.
    pub(super) fn next_id(&mut self) -> u32 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn set_id(&mut self, index: u32, id: u32) {
        self.ids.resize(self.frames.len(), 0);
        self.ids[index as usize] = id;
    }

    pub(super) fn id(&self, index: u32) -> u32 {
        self.ids.get(index as usize).copied().unwrap_or(0)
    }

    /// Keeps a frame.
    #[inline]
    pub(super) fn keep(&mut self, bytes: &[u8]) -> u32 {
        let index = self.free.pop().unwrap_or_else(|| {
            self.frames.push(Vec::new());
            (self.frames.len() - 1) as u32
        });
        let frame = &mut self.frames[index as usize];
        frame.clear();
        frame.extend_from_slice(bytes);
        index
    }

    /// Takes a frame out; [`Frames::give_back`] gets its memory.
    #[inline]
    pub(super) fn take(&mut self, index: u32) -> Vec<u8> {
        std::mem::take(&mut self.frames[index as usize])
    }

    /// The memory of a frame that was taken out.
    #[inline]
    pub(super) fn give_back(&mut self, index: u32, frame: Vec<u8>) {
        self.frames[index as usize] = frame;
        self.free.push(index);
    }
}

#[cfg(test)]
mod tests {
    use super::{Event, Queue};

    #[test]
    fn equal_times_keep_their_order() {
        let mut queue = Queue::default();
        for (time, cut) in [(5, 1), (3, 2), (5, 3), (3, 4)] {
            queue.push(time, Event::Mend { cut });
        }
        let order: Vec<(u64, Event)> = std::iter::from_fn(|| queue.pop()).collect();
        let cut = |cut| Event::Mend { cut };
        assert_eq!(order, [(3, cut(2)), (3, cut(4)), (5, cut(1)), (5, cut(3))]);
    }
}
