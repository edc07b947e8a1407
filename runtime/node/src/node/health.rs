//! What the processes and the operator hear about the health of this node and its peers.

use super::Node;
use crate::error::Halt;
use crate::memory;
use crate::setup::Level;

impl Node {
    /// Called every second.
    pub(super) fn check_health(&mut self) -> Result<(), Halt> {
        self.observer
            .tick(self.journal.running_sync().map(|number| ("log", number)));
        if let Some(time) = self.observer.take_busy_time() {
            let text = format!(
                "the node was busy for {:.1} s, and could not answer; send smaller requests, or give it more processor time",
                time.as_secs_f64()
            );
            self.log.write(Level::Warning, &text);
        }
        if memory::tick() {
            let text = format!(
                "out of memory, so requests that need more fail; {}",
                memory::ADVICE
            );
            self.log.remind(Level::Error, &text);
        }
        let Some(is_faulty) = self.hardware.take_verdict() else {
            return Ok(());
        };
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = process.control().faulty(process.address(), is_faulty) {
                self.deliver(index, &input)?;
            }
        }
        Ok(())
    }

    pub(super) fn announce_busy_peers(&mut self) -> Result<(), Halt> {
        while let Some((peers, is_busy)) = self.peers.take_busy_change() {
            for index in 0..self.processes.count() {
                for peer in &peers {
                    let process = &self.processes[index];
                    let control = process.control();
                    if let Some(input) = control.peer_busy(process.address(), peer, is_busy) {
                        self.deliver(index, &input)?;
                    }
                }
            }
        }
        Ok(())
    }
}
