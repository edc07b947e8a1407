//! Batches for a host that has two copies of everything, such as a run.
//!
//! Each lane gets its own copy of an input, and gives its own copy of the outputs. No CRC protects either: the host must compare what it
//! makes of the outputs. The state changes only with [`Process::commit_staged`], which must come before any other call. A batch makes no
//! redo records.

use super::{Failure, Handled, Input, Mode, Outputs, Process};
use crate::base::cores::has_second_core;
use crate::base::error::Stop;
use crate::gate::{Gate, Solo};
use crate::lane::Lane;
pub use crate::values::map::Prefetcher;

/// What an input of a batch has led to in one lane.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Staged<'p> {
    /// It is never a refusal.
    pub handled: Handled<'p>,
    /// The size of the batch so far, in inputs. An input that takes long, or much memory, counts as several.
    pub size: u64,
}

/// One lane of a process, for a core of its own.
pub struct Half<'p>(Solo<'p>);

impl Half<'_> {
    /// [`Process::stage`] for this lane.
    #[inline]
    pub fn stage(&mut self, input: &Input) -> Option<Staged<'_>> {
        self.0.run_staged(input);
        result_of(self.0.lane)
    }

    /// [`Process::prefetch`] for this lane's core.
    pub fn prefetch(&self, prefetcher: &mut Prefetcher, key: &[u8]) {
        prefetcher.take(self.0.words(), key);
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
        let solos = self
            .gate
            .halves()
            .filter(|_| self.trap.is_none() && has_second_core())?;
        Some(solos.map(Half))
    }

    /// Compares the lanes, and commits the batch. `counts` says how many results the host has taken from each lane.
    pub fn commit_staged(&mut self, counts: [u64; 2]) -> Result<(), Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let committed = self.check_stops();
        let committed = committed.and_then(|()| self.gate.commit_staged(counts));
        committed.map_err(|stop| self.fail(stop))
    }

    /// Only a repair lets the batch go on after a trap.
    fn check_stops(&mut self) -> Result<(), Stop> {
        let stops = self.gate.parts().0.iter();
        let mut stops = stops.filter_map(|lane| lane.staged.stop);
        match stops.find(|stop| stop.is_trap()) {
            Some(trap) => self.repair_after(trap),
            None => Ok(()),
        }
    }
}
