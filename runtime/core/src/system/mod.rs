//! What the core needs from the machine that it runs on. Times are in microseconds.

mod jobs;

pub use jobs::{Bell, Next, Pending, Task, Work};
pub(crate) use jobs::{LOST_JOB, Promise, lock_patiently};
pub use pasc_host::files::{Access, File, FileSystem, Metadata};

use crate::service::saved::Advance;
use pasc_host::machine::Machine;
use std::io;
use std::time::Duration;

/// How much a line of the log matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Level {
    Info,
    Warning,
    Error,
}

/// The operating system, as one run of a node sees it.
pub trait System: FileSystem + Send + Sync {
    /// The time since the machine booted. It never goes back.
    fn uptime(&self) -> u64;

    /// The time since 1970. It may step either way.
    fn wall_time(&self) -> u64;

    /// What tells this boot from all others, if the system knows.
    fn boot(&self) -> Option<String>;

    fn random(&self) -> u64;

    /// Runs `work` in the background: once now, and then whenever its answer asks for it.
    fn spawn(&self, task: Task, work: Work) -> io::Result<Bell>;

    /// Pauses the calling job. This is the only way for it to wait, so it must hold no mutex here or in a call of the disk.
    fn sleep(&self, time: Duration);

    /// Makes the loop take a turn.
    fn wake(&self);

    /// Whether the node could get this much more memory.
    fn has_memory(&self, bytes: usize) -> bool;

    /// The bytes of memory that the node's container may use, if it has a limit.
    fn memory_limit(&self) -> Option<u64> {
        None
    }

    /// How often memory or a thread has been refused.
    fn memory_refusals(&self) -> u64;

    /// Runs work whose panic is no reason to restart the node.
    fn catch_panic(&self, work: &mut dyn FnMut());

    /// Writes a line of the operator's log.
    fn report(&self, level: Level, text: &str);

    /// The address by which processes know a connection to this node.
    fn connection_address(&self, node: &str, number: u64) -> String;

    /// Moves the calling job to the processor of a lane.
    fn move_to_lane(&self, _lane: usize) {}

    /// Measures how long a batch took to reach the disk.
    fn note_sync(&self, _time: Duration) {}

    /// Shows a state that has been read from files. The simulator checks that a process once had it.
    fn note_loaded(&self, _address: &str, _machine: &mut Machine) {}

    /// Shows a state that has been made outside the loop, and is about to be saved.
    fn note_made(&self, _machine: &mut Machine) {}

    /// Shows each state that a replica goes through outside a cluster, as in a restore.
    fn note_advance(&self, _advance: Advance, _machine: &mut Machine) {}

    /// Shows a running state whose free memory has been reclaimed.
    fn note_reclaimed(&self, _machine: &mut Machine) {}

    /// The time that has passed since an earlier [`System::uptime`].
    fn elapsed(&self, since: u64) -> Duration {
        Duration::from_micros(self.uptime().saturating_sub(since))
    }
}
