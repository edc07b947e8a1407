//! Batches for a host that has two copies of everything, such as a run.
//!
//! Each lane gets its own copy of an input, whose CRCs it does not check, and gives its own copy of the outputs. Both copies carry
//! lane B's CRCs, so lane A's is the one to pass on. The host gets them before the lanes are compared, so it must compare what it makes
//! of them. The state changes only with [`Process::commit_staged`], which must come before any other call. A batch makes no redo records.

use super::{Failure, Handled, Input, Mode, Outputs, Process};
use crate::base::cores::has_second_core;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::gate::{Gate, Solo};
use crate::lane::Lane;
pub use crate::values::map::Prefetcher;
use std::collections::VecDeque;

/// What an input of a batch has led to in one lane.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Staged<'p> {
    /// It is never a refusal.
    pub handled: Handled<'p>,
    /// The size of the batch so far, in inputs. An input that takes long, or much memory, counts as several.
    pub size: u64,
}

/// Carries the CRCs of a batch's outputs from lane B's core to lane A's, in their order.
pub trait Relay {
    /// Lane B has computed these. It never waits for lane A.
    fn put(&mut self, crcs: &[u32]);

    /// Waits for the next one. `None` if it will not come.
    fn take(&mut self) -> Option<u32>;
}

/// For a host that runs lane B first.
impl Relay for VecDeque<u32> {
    fn put(&mut self, crcs: &[u32]) {
        self.extend(crcs);
    }

    fn take(&mut self) -> Option<u32> {
        self.pop_front()
    }
}

/// One lane of a process, for a core of its own.
pub struct Half<'p> {
    solo: Solo<'p>,
    is_second: bool,
}

impl Half<'_> {
    /// [`Process::stage`] for this lane.
    #[inline]
    pub fn stage(&mut self, input: &Input, relay: &mut dyn Relay) -> Option<Staged<'_>> {
        self.solo.stage(input, |outbox| {
            if self.is_second {
                outbox.seal();
                relay.put(outbox.crcs());
            } else {
                let crcs = (0..outbox.len()).map_while(|_| relay.take());
                outbox.crcs.extend(crcs);
            }
        });
        result_of(self.solo.lane)
    }

    /// [`Process::prefetch`] for this lane's core.
    pub fn prefetch(&self, prefetcher: &mut Prefetcher, key: &[u8]) {
        prefetcher.take(self.solo.words(), key);
    }
}

#[inline(always)]
fn result_of(lane: &Lane) -> Option<Staged<'_>> {
    let staged = &lane.staged;
    if staged.stop.is_some() || staged.entered != staged.ended {
        return None;
    }
    let outputs = Outputs::new(staged.sent.get(staged.last_sent..)?);
    let handled = match lane.choice() {
        Some(handler) => Handled::Done { handler, outputs },
        None => Handled::Unhandled(lane.kind?),
    };
    let size = lane.staged_size();
    Some(Staged { handled, size })
}

impl<M: Mode> Process<M> {
    /// Adds an intact input to the batch. `None` ends the batch without this input: commit the others, and [handle](Process::handle) it.
    pub fn stage(&mut self, inputs: [&Input; 2]) -> [Option<Staged<'_>>; 2] {
        if self.trap.is_some() {
            return [None; 2];
        }
        self.gate.stage(inputs, &mut self.out);
        match self.gate.parts().0 {
            [a, b] => [result_of(a), result_of(b)],
            _ => [None; 2],
        }
    }

    /// If the last input of the batch has found a key in a large map: a prefetcher for that map, and the key as a file would spell it.
    pub fn prefetcher(&self) -> Option<(Prefetcher, Vec<u8>)> {
        let (lanes, copies) = self.gate.parts();
        Prefetcher::of_last_input(&lanes.first()?.work.local, copies.first()?.words())
    }

    /// Says that the input after the next will probably look this key up. No result depends on it.
    pub fn prefetch(&self, prefetcher: &mut Prefetcher, key: &[u8]) {
        if let [first, second] = self.gate.parts().1 {
            prefetcher.take([first.words(), second.words()], key);
        }
    }

    /// `None` unless the process works, and has two lanes and a second core.
    pub fn halves(&mut self) -> Option<[Half<'_>; 2]> {
        let [a, b] = self
            .gate
            .halves()
            .filter(|_| self.trap.is_none() && has_second_core())?;
        Some([(a, false), (b, true)].map(|(solo, is_second)| Half { solo, is_second }))
    }

    /// Compares the lanes, and commits the batch. `counts` says how many results the host has taken from each lane.
    pub fn commit_staged(&mut self, counts: [u64; 2]) -> Result<(), Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let committed = self.check_stops();
        let committed = committed.and_then(|()| self.gate.commit_staged(counts, &mut self.out));
        committed.map_err(|stop| self.fail(stop))
    }

    /// Only a repair lets the batch go on after a trap.
    fn check_stops(&mut self) -> Result<(), Stop> {
        // No handler reads the words that count the commits and mark a state, so no lane has stopped at damage to them.
        if let ([a, b], [copy_a, copy_b]) = self.gate.parts_mut()
            && a.staged.is_open()
            && (a.epoch != b.epoch || !copy_a.is_a_state() || !copy_b.is_a_state())
        {
            a.staged.stop = Some(Trap::State.into());
            b.staged.stop = a.staged.stop;
        }
        let stops = self.gate.parts().0.iter();
        let mut stops = stops.filter_map(|lane| lane.staged.stop);
        match stops.find(|stop| stop.is_trap()) {
            Some(trap) => self.repair_after(trap),
            None => Ok(()),
        }
    }
}
