//! Tells the processes and the operator what has happened to the disk.

use super::Node;
use crate::error::Halt;
use crate::setup::Level;

impl Node {
    /// Queues `DataLost`, which thus gets into the first batch.
    pub(super) fn announce_doubt(&mut self) {
        let text = "the end of the log is in doubt, as after a power cut. The log shows no damage, \
                    but if the disk has lost the writes of the last seconds, nothing on it would tell";
        self.log.write(Level::Warning, text);
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = process.control().data_lost(process.address(), false) {
                self.processes.enqueue(index, input, None);
            }
        }
    }

    /// Sends `DiskFull` if the disk has become full, or has room again.
    pub(super) fn announce_room(&mut self) -> Result<(), Halt> {
        let is_full = self.journal.lacks_room();
        if std::mem::replace(&mut self.is_disk_full, is_full) == is_full {
            return Ok(());
        }
        match is_full {
            true => self.log.write(
                Level::Error,
                "the disk is full, so writes are refused or wait. Free some space; the node then continues by itself",
            ),
            false => self.log.write(Level::Info, "the disk has room again"),
        }
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = process.control().disk_full(process.address(), is_full) {
                self.deliver(index, &input)?;
            }
        }
        Ok(())
    }
}
