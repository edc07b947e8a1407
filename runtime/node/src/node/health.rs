//! What the processes and the operator hear about the health of this node and its peers.

use super::Node;
use crate::memory;
use pasc_core::error::Halt;
use pasc_core::system::Level;

impl Node {
    /// Called every second.
    pub(super) fn check_health(&mut self) -> Result<(), Halt> {
        self.observer.tick(
            self.core
                .journal
                .running_sync()
                .map(|number| ("log", number)),
        );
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
        self.core.announce(&mut self.sockets, |control, to| {
            control.faulty(to, is_faulty)
        })
    }

    pub(super) fn announce_busy_peers(&mut self) -> Result<(), Halt> {
        while let Some((peers, is_busy)) = self.sockets.peers.take_busy_change() {
            for peer in &peers {
                self.core.announce(&mut self.sockets, |control, to| {
                    control.peer_busy(to, peer, is_busy)
                })?;
            }
        }
        Ok(())
    }
}
