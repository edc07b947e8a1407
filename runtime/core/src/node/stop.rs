//! Stops a node: its processes hand their work over, all records reach the disk, and then the last outputs leave.

use super::{Core, Driver};
use crate::error::Halt;
use std::time::Duration;

/// How long a node that stops waits for its processes to hand their work over, in microseconds.
const HANDOVER: u64 = 1_000_000;

/// The longest pause between two calls of [`Core::stop`].
pub const STOP_PAUSE: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// Before the first turn.
    Starting,
    Serving,
    /// It still takes turns, at most until this time.
    HandingOver(u64),
    /// From here on, it takes no more inputs.
    Saving,
    Closing,
    Stopped,
}

impl Core {
    /// Takes the next step towards stopping. Repeat it until the node has stopped.
    #[inline(never)]
    pub fn stop(&mut self, driver: &mut impl Driver) -> Result<Phase, Halt> {
        self.finish_start(driver)?;
        if self.phase == Phase::Serving {
            self.phase = Phase::HandingOver(self.clock.now() + HANDOVER);
        }
        if let Phase::HandingOver(until) = self.phase
            && (self.can_stop(driver)? || self.clock.now() >= until)
        {
            self.deliver_queued(driver, u64::MAX)?;
            self.journal.begin_stop();
            self.phase = Phase::Saving;
        }
        if self.phase == Phase::Saving {
            self.release_synced(driver)?;
            self.commit(driver)?;
            if !self.journal.is_syncing() {
                self.phase = Phase::Closing;
            }
        }
        if self.phase == Phase::Closing && self.journal.stop() {
            self.phase = Phase::Stopped;
        }
        Ok(self.phase)
    }

    /// Sends `Stopping` to the processes that have something to hand over, and returns whether all are done.
    fn can_stop(&mut self, driver: &mut impl Driver) -> Result<bool, Halt> {
        let mut are_done = true;
        for index in 0..self.processes.count() {
            let control = *self.processes[index].control();
            if let Some(input) = control.stopping(self.processes[index].address()) {
                are_done &=
                    !self.deliver(driver, index, &input)? || control.can_stop(&self.results.frames);
            }
        }
        Ok(are_done)
    }

    /// Drops the node, and waits until no job uses its directory any more.
    pub fn close(self) {
        let journal = {
            let parts = self;
            parts.journal
        };
        journal.close();
    }
}
