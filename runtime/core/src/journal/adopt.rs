//! Puts a copy of another process's state into the data directory.
//!
//! The copy's epoch is ahead of all records of the old state, so recovery skips those. Committing its snapshot is thus enough, and
//! after a crash, a process has either its old state or the whole copy.

use super::Journal;
use super::writer::{Shared, Snapshots};
use crate::error::is_full;
use crate::storage::change::{Change, Pace};
use crate::system::lock_patiently;
use pasc_host::machine::Machine;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

/// For each process that has adopted a copy, the epoch of that copy. Whoever replaces snapshots holds this lock.
#[derive(Default)]
pub(super) struct Adoptions(Mutex<BTreeMap<String, u64>>);

type Guard<'a> = MutexGuard<'a, BTreeMap<String, u64>>;

impl Shared {
    /// Keeps copies from being adopted.
    pub(super) fn lock_snapshots(&self) -> Guard<'_> {
        lock_patiently(&self.adoptions.0, self.system())
    }

    /// The same, and drops snapshots from memory that a copy has overtaken on their way to the disk.
    pub(super) fn lock_for(&self, snapshots: &mut Snapshots) -> io::Result<Guard<'_>> {
        let adopted = self.lock_snapshots();
        let mut overtaken = snapshots
            .epochs
            .iter()
            .filter(|(address, epoch)| Some(epoch) < adopted.get(address));
        overtaken.try_for_each(|(address, _)| snapshots.change.withdraw(address))?;
        Ok(adopted)
    }
}

/// What the jobs that send and receive copies need of the directory. It does not keep that of a stopped node.
#[derive(Clone)]
pub struct Adopter(Weak<Shared>);

impl Journal {
    pub fn adopter(&self) -> Option<Adopter> {
        let disk = self.disk.as_ref()?;
        Some(Adopter(disk.writer.shared()))
    }

    /// The numbers of the connections that a process believes to be open.
    pub fn connections_of(&self, process: usize) -> impl Iterator<Item = u64> {
        let own = self.connections.range((process, 0)..=(process, u64::MAX));
        own.map(|(_, number)| *number)
    }
}

impl Adopter {
    fn shared(&self) -> io::Result<Arc<Shared>> {
        let stopped = || io::Error::other("the node has stopped");
        self.0.upgrade().ok_or_else(stopped)
    }

    /// Fails unless a copy of this size fits on the disk. A peer has the data, so damaged files that were set aside may go.
    pub(crate) fn check_room(&self, bytes: u64) -> io::Result<()> {
        let shared = self.shared()?;
        loop {
            match shared.needs.volume.room.check(bytes) {
                Err(error) if is_full(&error) && shared.delete_aside() => {}
                checked => return checked,
            }
        }
    }

    /// Writes a copy beside the snapshot of a process.
    pub(crate) fn stage(&self, address: &str, machine: &mut Machine) -> io::Result<Change> {
        let shared = self.shared()?;
        loop {
            let mut change = Change::new(&shared.needs.volume);
            match change.put_machine(address, machine, Pace::Sync) {
                Err(error) if is_full(&error) && shared.delete_aside() => {}
                staged => return staged.and_then(|()| change.verify()).map(|()| change),
            }
        }
    }

    /// Makes the staged copy the snapshot, once no compaction is running. After an error, nobody knows which of the two a
    /// restart would find.
    pub(crate) fn adopt(&self, change: Change, address: &str, epoch: u64) -> io::Result<()> {
        let shared = self.shared()?;
        let mut epochs = shared.lock_snapshots();
        epochs.insert(address.to_owned(), epoch);
        change.commit()
    }

    /// Reports files that seemed damaged while they were sent. Unless that was the fault of the memory, they are replaced.
    pub fn report_damage(&self, problem: &str, is_memory: bool) {
        match self.shared() {
            Ok(shared) if is_memory => shared.needs.logbook.blame_memory(problem),
            Ok(shared) => shared.found_damage(&format!("found damaged files: {problem}")),
            Err(_) => {}
        }
    }
}
