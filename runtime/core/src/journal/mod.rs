//! The journal of a running node, which holds its redo records in the files `log-N`, and the outputs that wait for it.
//!
//! Records gather in a batch while a job writes and syncs the previous one. The journal holds each output back until
//! the records before it are on disk. Methods that return bytes return the outputs that may leave now, in order.

mod adopt;
mod check;
mod compactor;
#[cfg(test)]
mod tests;
mod writer;

pub use adopt::Adopter;
pub(crate) use check::FileChecker;
pub(crate) use writer::{Needs, Snapshots};

use crate::error::{Failed, Halt, is_full};
use crate::storage::aside::{self, SetAside};
use crate::storage::cut::CutReceiver;
use crate::storage::directory::Lock;
use crate::storage::files::Files;
use crate::storage::notes::{self, Notes};
use crate::storage::room::MARGIN;
use crate::storage::volume::Volume;
use pasc_host::batch::{Batch, Entry, is_intact, word};
use pasc_host::clock::Anchor;
use pasc_host::commit::GroupCommit;
use pasc_host::config::Durability;
use pasc_host::deferred::Deferred;
use pasc_host::guard::{Damaged, both};
use pasc_host::log::Log;
use pasc_host::records::squash;
use pasc_host::store::Store;
use pasc_vm::process::Outputs;
use pasc_vm::record::{epoch_after, needs_sync};
use std::collections::BTreeSet;
use std::hint::black_box;
use std::io;
use std::mem::{replace, take};
use std::sync::Arc;
use std::time::Duration;
use writer::{Order, Writer, Written};

/// Where a record names the epoch that it follows on.
const EPOCH_BEFORE: usize = 8;
/// The node stops reading once this much waits for the disk.
const MAX_PENDING_BYTES: usize = 64 << 20;
/// While the disk is full, so many bytes of records that nobody waits for stay in memory.
const MAX_LAZY_BYTES: usize = 32 << 20;
/// A disk that takes longer for one batch counts as hung.
const HUNG: Duration = Duration::from_secs(5);

/// Squashing a batch combines its redo records into fewer, which saves disk space but takes time. So the node does it only if it is
/// nearly idle: if the batch has grown by less than one byte in this many microseconds.
const QUIET_BYTE: u64 = 4;
const MAX_SQUASHED_BYTES: usize = 512 << 10;
/// The pause between two attempts to replace damaged files on a full disk, in microseconds.
const REPAIR_PAUSE: u64 = 1_000_000;

/// The jobs that write to a directory, and its lock.
pub(crate) struct OpenDisk {
    writer: Writer,
    notes: Arc<Notes>,
    /// Whether this start has replaced damaged files.
    pub(crate) is_healed: bool,
    /// At the start.
    state_bytes: u64,
    _lock: Lock,
}

impl OpenDisk {
    pub(crate) fn start(
        store: Store<Files>,
        log: &Log,
        state_bytes: u64,
        needs: Needs,
        lock: Lock,
    ) -> io::Result<OpenDisk> {
        Ok(OpenDisk {
            notes: Arc::new(Notes::start(
                needs.volume.files.at(needs.volume.files.path()),
                needs.logbook.clone(),
            )?),
            writer: Writer::start(store, log, state_bytes, needs)?,
            is_healed: false,
            state_bytes,
            _lock: lock,
        })
    }
}

pub struct Journal {
    /// `None` if no process keeps its state.
    disk: Option<OpenDisk>,
    group: GroupCommit<u8>,
    batch: Batch,
    /// An empty batch whose memory the next one reuses.
    spare: Batch,
    deferred: Deferred,
    /// For each process, the epoch that its next record must follow on, if that is known.
    epochs: Vec<Option<u64>>,
    may_defer: Vec<usize>,
    /// The processes whose records are deferred. The notes about their connections must wait with these.
    deferring: BTreeSet<usize>,
    /// Whether to keep a copy of the files before the batch is written.
    sets_aside: bool,
    /// Whether a state has changed without a record, so that snapshots must come with the batch.
    needs_snapshots: bool,
    /// How many records of the batch outputs must wait for. It confirms what `group` decides.
    awaited: usize,
    /// The checksum of the batch that is being synced. Its outputs leave only on a receipt for that very batch.
    syncing: Option<u32>,
    /// The backups that wait for the current batch.
    cuts: Vec<CutReceiver>,
    /// The connections that processes believe to be open: process and number.
    connections: BTreeSet<(usize, u64)>,
    /// The size of the states after the last batch that was handed over.
    state_bytes: u64,
    sync_started: u64,
    syncs: u64,
    repairs: u64,
    /// While damaged files cannot be replaced for lack of room, the time of the next attempt.
    next_repair: Option<u64>,
}

impl Journal {
    pub(crate) fn new(
        disk: Option<OpenDisk>,
        connections: &[(usize, u64)],
        may_defer: &[usize],
    ) -> Journal {
        Journal {
            state_bytes: disk.as_ref().map_or(0, |disk| disk.state_bytes),
            repairs: disk.iter().filter(|disk| disk.is_healed).count() as u64,
            disk,
            group: GroupCommit::default(),
            batch: Batch::default(),
            spare: Batch::default(),
            deferred: Deferred::default(),
            epochs: Vec::new(),
            may_defer: may_defer.to_vec(),
            deferring: BTreeSet::new(),
            sets_aside: false,
            needs_snapshots: false,
            awaited: 0,
            syncing: None,
            cuts: Vec::new(),
            connections: connections.iter().copied().collect(),
            sync_started: 0,
            syncs: 0,
            next_repair: None,
        }
    }

    /// Adds the record of an input. Call this before [`Journal::hold`] for the outputs of that input.
    #[must_use]
    pub fn append(
        &mut self,
        process: usize,
        record: &[u8],
        durability: Durability,
        now: u64,
    ) -> Vec<u8> {
        self.check_epoch(process, record);
        if self.may_defer.contains(&process) && self.deferred.takes(record, durability) {
            self.deferring.insert(process);
            self.deferred.push(process, Entry::Record(record));
            if self.deferred.is_due() {
                self.save_deferred();
            }
        } else {
            self.batch.push(process, Entry::Record(record));
        }
        let earlier = self.group.add_record(record, durability, now);
        if !earlier.is_empty() && self.must_hold_outputs() {
            self.batch.spoil();
            return Vec::new();
        }
        self.awaited += usize::from(durability == Durability::Synced && needs_sync(record));
        earlier
    }

    /// Recovery cannot get past a record that does not follow on the one before it, so such a record must never be written.
    fn check_epoch(&mut self, process: usize, record: &[u8]) {
        if self.epochs.len() <= process {
            self.epochs.resize(process + 1, None);
        }
        let expected = replace(&mut self.epochs[process], epoch_after(record));
        if expected.is_some() && expected != word(record, EPOCH_BEFORE) {
            self.batch.spoil();
            self.group.force();
        }
    }

    /// Says that a snapshot on the disk has replaced the state of a process, so its next record may follow on any epoch.
    pub(crate) fn note_replaced(&mut self, process: usize) {
        self.epochs.get_mut(process).map(Option::take);
    }

    /// Checks that these records end the current batch as those of this process, and that outputs will wait for them if they must.
    #[inline]
    pub(crate) fn confirm_appended(
        &self,
        process: usize,
        records: &[u8],
        durability: Durability,
    ) -> Result<(), Damaged> {
        let is_there = match Outputs::new(records).last() {
            Some(last) => {
                self.batch.ends_with(process, last) || self.is_deferring(process, durability)
            }
            None => records.is_empty(),
        };
        let is_awaited =
            durability != Durability::Synced || self.awaited > 0 || need_no_sync(records);
        (is_there && is_awaited)
            .then_some(())
            .ok_or(Damaged("a record on its way to the log"))
    }

    fn is_deferring(&self, process: usize, durability: Durability) -> bool {
        durability == Durability::Early && self.deferring.contains(&process)
    }

    /// Moves the deferred entries into the current batch.
    fn save_deferred(&mut self) {
        let batch = &mut self.batch;
        let saved = self.deferred.drain(|of, entry| batch.push(of, entry));
        if saved.is_err() {
            self.deferred = Deferred::default();
            self.batch.spoil();
            self.group.force();
        }
    }

    fn note(&mut self, process: usize, entry: Entry) {
        match self.deferring.contains(&process) {
            true => self.deferred.push(process, entry),
            false => self.batch.push(process, entry),
        }
    }

    /// Holds an output back until the records before it are on disk.
    pub fn hold(&mut self, frame: &[u8]) {
        self.group.outputs.extend_from_slice(frame);
    }

    /// Notes a connection, so that its process gets `Closed` even if the node crashes.
    pub fn note_opened(&mut self, process: usize, number: u64) {
        // Without a disk, nothing would ever empty the batch.
        if self.disk.is_some() && self.connections.insert((process, number)) {
            self.note(process, Entry::Opened(number));
        }
    }

    pub(crate) fn note_closed(&mut self, process: usize, number: u64) {
        if self.connections.remove(&(process, number)) {
            self.note(process, Entry::Closed(number));
        }
    }

    /// Keeps a copy of the files as they are before the current batch.
    pub(crate) fn set_files_aside(&mut self) {
        self.sets_aside = self.disk.is_some();
    }

    /// Hands the files over as they are after the current batch.
    pub fn cut(&mut self, receive: CutReceiver) {
        if self.disk.is_none() {
            return receive(Err(std::io::Error::other("this node keeps no state")));
        }
        self.force_sync();
        self.cuts.push(receive);
    }

    /// Makes the current batch due, even if no output waits for it.
    pub fn force_sync(&mut self) {
        self.save_deferred();
        if !self.batch.is_empty() {
            self.group.force();
        }
    }

    /// Starts to sync the batch if it is due and the disk is idle. If the files are damaged, snapshots replace them.
    pub(crate) fn commit(
        &mut self,
        now: u64,
        state_bytes: u64,
        take_snapshots: impl FnOnce(&Arc<Volume>) -> io::Result<Snapshots>,
    ) -> Result<Vec<u8>, Halt> {
        if self.is_syncing() || self.next_repair.is_some_and(|time| now < time) {
            return Ok(Vec::new());
        }
        let Some(disk) = &self.disk else {
            return self.commit_without_disk();
        };
        let volume = disk.writer.volume();
        let snapshots = match (self.needs_snapshots || disk.writer.is_damaged())
            .then(|| take_snapshots(volume))
            .transpose()
        {
            Err(error) if is_full(&error) && volume.room.is_patient() => {
                self.next_repair = Some(now + REPAIR_PAUSE);
                self.group.force();
                return Ok(Vec::new());
            }
            snapshots => snapshots.map_err(Failed::Disk)?,
        };
        if snapshots.is_some() {
            self.save_deferred();
            self.repairs += u64::from(!take(&mut self.needs_snapshots));
            self.next_repair = None;
        } else if !self.is_due(now) {
            return self.release_without_sync();
        }
        self.start_sync(now, snapshots, state_bytes)?;
        Ok(Vec::new())
    }

    fn commit_without_disk(&mut self) -> Result<Vec<u8>, Halt> {
        // Only a node with a disk has records, and one flipped bit can make `disk` look empty.
        match self.batch.is_empty() {
            true => self.release_without_sync(),
            false => Err(Damaged("the handle of the log").into()),
        }
    }

    fn release_without_sync(&mut self) -> Result<Vec<u8>, Halt> {
        let outputs = take(&mut self.group.outputs);
        match !outputs.is_empty() && self.must_hold_outputs() {
            true => Err(Damaged("the decision to skip a sync").into()),
            false => Ok(outputs),
        }
    }

    /// Whether outputs depend on records that are not on disk yet. This is a second opinion, so it does not look at `group`.
    fn must_hold_outputs(&self) -> bool {
        let journal = black_box(self);
        journal.awaited > 0 || journal.syncing.is_some()
    }

    fn start_sync(
        &mut self,
        now: u64,
        snapshots: Option<Snapshots>,
        state_bytes: u64,
    ) -> Result<(), Damaged> {
        debug_assert!(!self.is_syncing(), "a batch is already being synced");
        debug_assert!(
            !self.needs_snapshots,
            "a state has changed without a record, but the batch brings no snapshots"
        );
        debug_assert!(
            self.next_repair.is_none(),
            "a batch overtakes the repair of damaged files"
        );
        let mut batch = replace(&mut self.batch, take(&mut self.spare));
        if now.saturating_sub(self.sync_started) > QUIET_BYTE * batch.length() as u64
            && batch.length() < MAX_SQUASHED_BYTES
        {
            batch = squash(batch)?;
        }
        self.syncing = Some(batch.checksum());
        let order = Order {
            batch,
            state_bytes,
            sets_aside: take(&mut self.sets_aside),
            snapshots,
            cuts: take(&mut self.cuts),
        };
        self.disk
            .as_ref()
            .ok_or(Damaged("the handle of the log"))?
            .writer
            .commit(order);
        self.group.start_sync();
        (self.awaited, self.sync_started, self.state_bytes) = (0, now, state_bytes);
        Ok(())
    }

    /// Whether a commit would write snapshots of this size right away, and nobody has been promised the present files.
    pub(crate) fn can_take_snapshots(&self, bytes: u64) -> bool {
        !self.is_busy()
            && self.cuts.is_empty()
            && self
                .disk
                .as_ref()
                .is_none_or(|disk| disk.writer.volume().room.check(bytes).is_ok())
    }

    /// Has the next commit replace the files with snapshots from memory.
    pub(crate) fn require_snapshots(&mut self) {
        debug_assert!(
            self.cuts.is_empty(),
            "a backup has been promised the files that snapshots would replace"
        );
        self.needs_snapshots = true;
        self.epochs.clear();
    }

    /// Whether the batch is so large that the states may have grown by much.
    pub(crate) fn has_large_batch(&self) -> bool {
        !self.is_busy() && self.batch.length() as u64 > MARGIN / 64
    }

    /// Makes a batch due if the states have changed their size by much, so that the reserve follows and a merge can give space back.
    pub(crate) fn note_state_bytes(&mut self, bytes: u64) {
        if self.disk.is_some() && bytes.abs_diff(self.state_bytes) > bytes / 16 + MARGIN {
            self.save_deferred();
            self.group.force();
        }
    }

    /// Whether outputs must wait, whatever the current batch holds.
    pub(crate) fn is_busy(&self) -> bool {
        self.is_syncing() || self.next_repair.is_some()
    }

    /// Says that the node has all its data, so damaged files that it has set aside may go if room is lacking.
    pub(crate) fn allow_deleting_aside(&self) {
        self.disk
            .iter()
            .for_each(|disk| disk.writer.allow_deleting_aside());
    }

    /// Completes the running sync if the disk is done with it.
    pub(crate) fn poll_sync(&mut self) -> Result<Vec<u8>, Failed> {
        let written = self.busy_disk().and_then(|disk| disk.writer.written());
        self.finish_sync(written)
    }

    fn busy_disk(&self) -> Option<&OpenDisk> {
        self.disk.as_ref().filter(|_| self.is_syncing())
    }

    fn finish_sync(&mut self, written: Option<Written>) -> Result<Vec<u8>, Failed> {
        let Some(written) = written else {
            return Ok(Vec::new());
        };
        debug_assert!(
            self.is_syncing(),
            "a receipt has come, but no batch is being synced"
        );
        let receipt = written.map_err(Failed::Disk)?;
        if Some(receipt.checksum) != self.syncing.take() {
            return Err(Failed::Disk(Damaged("the receipt for a batch").into()));
        }
        debug_assert!(
            receipt.spare.is_empty(),
            "the next batch would repeat old records"
        );
        self.spare = receipt.spare;
        self.syncs += 1;
        let mut outputs = self.group.finish_sync();
        if !receipt.is_safe {
            // They wait for the snapshots that come with the next batch.
            outputs.append(&mut self.group.outputs);
            self.group.outputs = take(&mut outputs);
            self.group.force();
        }
        Ok(outputs)
    }

    pub(crate) fn is_syncing(&self) -> bool {
        self.group.is_syncing()
    }

    /// The number of the sync that is under way.
    pub fn running_sync(&self) -> Option<u64> {
        self.is_syncing().then_some(self.syncs)
    }

    fn is_due(&self, now: u64) -> bool {
        let lazy_bytes = if self.lacks_room() { MAX_LAZY_BYTES } else { 0 };
        let bytes = self.batch.length().saturating_sub(lazy_bytes);
        self.sets_aside
            || self.awaited > 0
            || !self.cuts.is_empty()
            || self.group.is_due(bytes, now)
    }

    /// Makes the last batch due. From now on, a write fails instead of waiting for room.
    pub(crate) fn begin_stop(&mut self) {
        self.next_repair = None;
        self.force_sync();
        if let Some(disk) = &self.disk {
            disk.writer.lose_patience();
            // This is the last chance to write them from memory.
            disk.writer.look_for_missing_files();
        }
    }

    /// Notes on the disk that the log ends here, and returns whether that is done.
    pub(crate) fn stop(&self) -> bool {
        debug_assert!(
            !self.is_syncing(),
            "the log ends while a batch is being synced"
        );
        debug_assert!(
            self.awaited == 0,
            "the log ends before records that outputs wait for"
        );
        (self.disk.as_ref()).is_none_or(|disk| disk.writer.stop() && disk.notes.is_idle())
    }

    /// Waits until no job writes to the directory any more, and only then unlocks it.
    pub(crate) fn close(self) {
        if let Some(disk) = self.disk {
            disk.writer.join();
        }
    }

    /// Whether the disk is so full that the states must not grow.
    pub fn lacks_room(&self) -> bool {
        self.next_repair.is_some()
            || (self.disk.as_ref()).is_some_and(|disk| disk.writer.lacks_room())
    }

    /// Like [`Journal::lacks_room`], for the decision to refuse writes, which a flipped bit must not cause.
    pub(crate) fn confirm_lack_of_room(&self) -> Result<bool, Damaged> {
        let is_damaged = || {
            self.disk
                .as_ref()
                .is_some_and(|disk| disk.writer.is_damaged())
        };
        if self.next_repair.is_some() && !self.needs_snapshots && !is_damaged() {
            return Err(Damaged("the time of the next repair"));
        }
        // Another thread may change the answer in between, so a difference is no damage.
        Ok(both(|_| self.lacks_room()) == [true; 2])
    }

    /// Whether a commit would start a sync or release outputs.
    pub(crate) fn needs_commit(&self, now: u64) -> bool {
        !self.is_busy() && (self.is_due(now) || !self.group.outputs.is_empty())
    }

    /// When the batch becomes due by itself.
    pub(crate) fn deadline(&self) -> Option<u64> {
        self.group.deadline().filter(|_| !self.is_busy())
    }

    /// Whether the disk must catch up before the node takes more inputs.
    pub(crate) fn is_full(&self) -> bool {
        self.is_busy() && self.batch.length() + self.group.outputs.len() > MAX_PENDING_BYTES
    }

    pub(crate) fn save_anchor(&self, anchor: &Anchor) {
        if let Some(disk) = &self.disk {
            disk.notes.save(notes::CLOCK, anchor);
        }
    }

    pub fn notes(&self) -> Option<Arc<Notes>> {
        self.disk.as_ref().map(|disk| disk.notes.clone())
    }

    /// Tells the operator if the log waits for the disk.
    pub fn problem(&self, now: u64) -> Option<String> {
        let is_hung = self.next_repair.is_some()
            || self.busy_disk()?.writer.has_order()
                && Duration::from_micros(now.saturating_sub(self.sync_started)) > HUNG;
        let seconds = HUNG.as_secs();
        is_hung.then(|| match self.lacks_room() {
            true => format!(
                "the disk is full, and answers wait until it has room; deleting data no longer helps{}",
                aside::describe(&self.set_aside())
            ),
            false => format!("a sync of the disk is taking more than {seconds} s"),
        })
    }

    /// The directories that hold files which were replaced.
    pub fn set_aside(&self) -> Vec<SetAside> {
        self.disk
            .as_ref()
            .map_or_else(Vec::new, |disk| disk.writer.set_aside())
    }

    pub fn syncs(&self) -> u64 {
        self.syncs
    }

    /// How often snapshots have replaced damaged files.
    pub fn repairs(&self) -> u64 {
        self.repairs
    }
}

/// A record's own flag says that it needs no sync. The log checks the record only after the outputs have left, so the CRC must
/// vouch for that flag here.
fn need_no_sync(records: &[u8]) -> bool {
    let mut records = Outputs::new(records);
    records.all(|it| !needs_sync(it) && is_intact(it)) && records.bytes().is_empty()
}
