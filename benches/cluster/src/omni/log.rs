//! What OmniPaxos stores: in memory, and everything that it needs after a crash also in a log on disk. Nothing reads this log,
//! because no server is restarted while others are measured.

use super::Put;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{NoSnapshot, StopSign, Storage, StorageOp, StorageResult};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::Serialize;
use std::cell::RefCell;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::rc::Rc;

/// A record of the log.
#[derive(Serialize)]
enum Record<'a> {
    Append(&'a [Put]),
    AppendOnPrefix(usize, &'a [Put]),
    Promise(Ballot),
    AcceptedRound(Ballot),
    Decided(usize),
}

/// The log on disk.
pub struct Disk {
    file: File,
    /// The records that are not written yet.
    records: Vec<u8>,
    /// Whether messages may depend on them. Decisions do not count, because a server can learn them again.
    must_sync: bool,
}

impl Disk {
    pub fn create(path: &Path) -> io::Result<Rc<RefCell<Disk>>> {
        Ok(Rc::new(RefCell::new(Disk {
            file: File::create(path)?,
            records: Vec::new(),
            must_sync: false,
        })))
    }

    fn write(&mut self, record: &Record) -> StorageResult<()> {
        self.must_sync |= !matches!(record, Record::Decided(_));
        postcard::to_extend(record, &mut self.records)?;
        Ok(())
    }

    /// Call this before sending messages.
    pub fn sync(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.must_sync) {
            self.file.write_all(&self.records)?;
            self.records.clear();
            self.file.sync_data()?;
        }
        Ok(())
    }
}

pub struct Log {
    memory: MemoryStorage<Put>,
    disk: Rc<RefCell<Disk>>,
}

impl Log {
    pub fn new(disk: Rc<RefCell<Disk>>) -> Log {
        let memory = MemoryStorage::default();
        Log { memory, disk }
    }

    fn write(&mut self, operation: StorageOp<Put>) -> StorageResult<()> {
        self.write_atomically(vec![operation])
    }
}

impl Storage<Put> for Log {
    fn write_atomically(&mut self, operations: Vec<StorageOp<Put>>) -> StorageResult<()> {
        let mut disk = self.disk.borrow_mut();
        for operation in &operations {
            disk.write(&match operation {
                StorageOp::AppendEntry(put) => Record::Append(std::slice::from_ref(put)),
                StorageOp::AppendEntries(puts) => Record::Append(puts),
                StorageOp::AppendOnPrefix(from, puts) => Record::AppendOnPrefix(*from, puts),
                StorageOp::SetPromise(ballot) => Record::Promise(*ballot),
                StorageOp::SetAcceptedRound(ballot) => Record::AcceptedRound(*ballot),
                StorageOp::SetDecidedIndex(index) => Record::Decided(*index),
                // The servers neither take snapshots nor change their members.
                _ => continue,
            })?;
        }
        self.memory.write_atomically(operations)
    }

    fn append_entry(&mut self, put: Put) -> StorageResult<()> {
        self.write(StorageOp::AppendEntry(put))
    }

    fn append_entries(&mut self, puts: Vec<Put>) -> StorageResult<()> {
        self.write(StorageOp::AppendEntries(puts))
    }

    fn append_on_prefix(&mut self, from: usize, puts: Vec<Put>) -> StorageResult<()> {
        self.write(StorageOp::AppendOnPrefix(from, puts))
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(StorageOp::SetPromise(ballot))
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::SetDecidedIndex(index))
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(StorageOp::SetAcceptedRound(ballot))
    }

    fn set_stopsign(&mut self, stopsign: Option<StopSign>) -> StorageResult<()> {
        self.write(StorageOp::SetStopsign(stopsign))
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::Trim(index))
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::SetCompactedIdx(index))
    }

    fn set_snapshot(&mut self, snapshot: Option<NoSnapshot>) -> StorageResult<()> {
        self.write(StorageOp::SetSnapshot(snapshot))
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        self.memory.get_decided_idx()
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        self.memory.get_accepted_round()
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Put>> {
        self.memory.get_entries(from, to)
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Storage::<Put>::get_log_len(&self.memory)
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Put>> {
        self.memory.get_suffix(from)
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        self.memory.get_promise()
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        self.memory.get_stopsign()
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        self.memory.get_compacted_idx()
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        self.memory.get_snapshot()
    }
}
