//! Group commit: when a batch must be synced, and which outputs wait for it.
//!
//! One batch is synced at a time, while the next one is gathered. Nodes and the simulator both follow these rules. Times
//! are in microseconds.

use crate::config::Durability;
use pasc_vm::record::needs_sync;
use std::mem::{replace, take};

/// Records that nobody waits for are written once they take this much.
const LAZY_BYTES: usize = 256 << 10;
/// How long changes of an `early` process may wait for a sync that is needed anyway.
const EARLY_DELAY: u64 = 20_000;

/// The outputs that wait for the disk.
pub struct GroupCommit<T> {
    /// Outputs since the current batch was begun. They may leave if no sync is running or due.
    pub outputs: Vec<T>,
    /// While a batch is being synced, the outputs that wait for it.
    held: Option<Vec<T>>,
    must_sync: bool,
    deadline: Option<u64>,
}

impl<T> Default for GroupCommit<T> {
    fn default() -> Self {
        GroupCommit {
            outputs: Vec::new(),
            held: None,
            must_sync: false,
            deadline: None,
        }
    }
}

impl<T> GroupCommit<T> {
    /// Notes a record of the current batch, before its outputs are added. Returns earlier outputs that may leave now.
    #[must_use]
    pub fn add_record(&mut self, record: &[u8], durability: Durability, now: u64) -> Vec<T> {
        match durability {
            Durability::Early if needs_sync(record) => {
                _ = self.deadline.get_or_insert(now + EARLY_DELAY)
            }
            // Earlier outputs depend only on the batch before this one.
            Durability::Synced if needs_sync(record) && !replace(&mut self.must_sync, true) => {
                match &mut self.held {
                    Some(held) => held.append(&mut self.outputs),
                    None => return take(&mut self.outputs),
                }
            }
            _ => {}
        }
        Vec::new()
    }

    /// Makes the current batch due, whatever it holds.
    pub fn force(&mut self) {
        self.must_sync = true;
    }

    /// When the current batch is due even if no output waits for it.
    pub fn deadline(&self) -> Option<u64> {
        self.deadline
    }

    /// Whether the current batch, which has this many bytes, must be synced as soon as the disk is idle.
    pub fn is_due(&self, bytes: usize, now: u64) -> bool {
        self.must_sync
            || self.deadline.is_some_and(|deadline| deadline <= now)
            || bytes > LAZY_BYTES
    }

    /// Whether a batch is being synced.
    pub fn is_syncing(&self) -> bool {
        self.held.is_some()
    }

    /// The current batch has been handed to the idle disk.
    pub fn start_sync(&mut self) {
        self.held = Some(take(self).outputs);
    }

    /// The sync has finished. Returns the outputs that waited for it.
    #[must_use]
    pub fn finish_sync(&mut self) -> Vec<T> {
        self.held.take().unwrap_or_default()
    }
}
