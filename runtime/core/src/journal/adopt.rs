//! Puts a copy of another process's state into the data directory.
//!
//! The copy is written under a name of its own, and one rename makes it the snapshot. Its epoch is ahead of all records of
//! the old state, so recovery skips those. After a crash, a process thus has either its old state or the whole copy.

use super::Journal;
use super::writer::{Shared, Snapshots};
use crate::storage::files::{Files, found};
use crate::storage::room::check_fits;
use pasc_host::compact::snapshot_name;
use pasc_host::copy::epoch_of;
use pasc_host::disk::Disk;
use pasc_host::guard::Damaged;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, TryLockError, Weak};
use std::time::Duration;

/// A copy leaves this much of the disk to the log.
const LOG_ROOM_BYTES: u64 = 16 << 20;

/// For each process that has adopted a copy, the epoch of that copy. Whoever replaces snapshots holds this lock.
#[derive(Default)]
pub(super) struct Adoptions(Mutex<BTreeMap<String, u64>>);

type Guard<'a> = MutexGuard<'a, BTreeMap<String, u64>>;

impl Shared {
    /// Keeps copies from being adopted.
    pub(super) fn lock_snapshots(&self) -> Guard<'_> {
        // The holder uses the disk meanwhile, so blocking here would stop a simulation for good.
        loop {
            match self.adoptions.0.try_lock() {
                Ok(guard) => return guard,
                Err(TryLockError::Poisoned(poisoned)) => return poisoned.into_inner(),
                Err(TryLockError::WouldBlock) => {
                    self.files().system().sleep(Duration::from_millis(5))
                }
            }
        }
    }

    /// The same, and drops snapshots from memory that a copy has overtaken on their way to the disk.
    pub(super) fn lock_for(&self, snapshots: &mut Snapshots) -> Guard<'_> {
        let epochs = self.lock_snapshots();
        snapshots.retain(|(address, bytes)| epoch_of(bytes) >= epochs.get(address).copied());
        epochs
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

    fn files(&self) -> io::Result<Files> {
        Ok(self.shared()?.files().clone())
    }

    /// Fails unless a copy of this size fits on the disk.
    pub fn check_room(&self, bytes: u64) -> io::Result<()> {
        check_fits(&self.files()?, bytes + LOG_ROOM_BYTES)
    }

    /// Writes a copy beside the snapshot of a process, and returns what the file then holds.
    pub fn stage(&self, address: &str, snapshot: Vec<u8>) -> io::Result<Vec<u8>> {
        self.check_room(snapshot.len() as u64)?;
        let (files, name) = (self.files()?, staged_name(address));
        files.replace(&name, &snapshot)?;
        drop(snapshot);
        files.read(&name)
    }

    /// Removes the staged copy, if there is one.
    pub fn discard(&self, address: &str) {
        if let Ok(files) = self.files() {
            let _ = files.remove(&staged_name(address));
        }
    }

    /// Makes the staged copy the snapshot, once no compaction is running. After an error, nobody knows which of the two a
    /// restart would find.
    pub fn adopt(&self, address: &str, epoch: u64) -> io::Result<()> {
        let shared = self.shared()?;
        let mut epochs = shared.lock_snapshots();
        epochs.insert(address.to_owned(), epoch);
        let files = shared.files();
        files.rename(&staged_name(address), &snapshot_name(address))?;
        // A fault can make the rename report success although it has not happened.
        match found(files.metadata(&staged_name(address)))?.is_some() {
            true => Err(Damaged("the name of a copy").into()),
            false => Ok(()),
        }
    }

    /// Has files replaced that turned out to be damaged while they were sent.
    pub fn report_damage(&self, problem: &str) {
        if let Ok(shared) = self.shared() {
            shared.found_damage(&format!("found damaged files: {problem}"));
        }
    }
}

/// Like other unconfirmed snapshots, it begins with `next-`, so a start removes it. No address is escaped as `%copy`.
fn staged_name(address: &str) -> String {
    snapshot_name(address).replacen("snapshot", "next", 1) + "%copy"
}
