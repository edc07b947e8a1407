//! What a process keeps: a snapshot, and a log of the redo records after it, in the same files as on a real disk.
//!
//! In virtual time, a record is synced a while after it was written. A crash leaves what was synced, and of the rest a part
//! from its beginning that chance decides.

use crate::random::Random;
use pasc_host::batch::{Batch, Entry};
use pasc_host::compact::snapshot_name;
use pasc_host::disk::Disk as _;
use pasc_host::log::{Log, MARK, Unusable, mark, name};
use pasc_host::memory::Memory;
use pasc_host::store::Store;
use std::collections::VecDeque;
use std::io;

/// A batch that was written.
#[derive(Clone, Copy, Default)]
struct Written {
    /// Its number.
    batch: u64,
    records: usize,
    /// Where it ends in the log's current file.
    end: u64,
    /// When it is synced.
    synced: u64,
}

/// A snapshot that is not on disk before the records that it covers.
struct Coming {
    snapshot: Vec<u8>,
    /// How many records it covers.
    covered: usize,
    /// All of them are in this file of the log or before it.
    file: u64,
    synced: u64,
}

/// The disk of one process.
#[derive(Default)]
pub(crate) struct Disk {
    address: String,
    pub(super) files: Memory,
    log: Option<Store<Memory>>,
    batch: Batch,
    /// How many records stand after the snapshot.
    records: usize,
    /// The last record that was synced, and those after it.
    safe: Written,
    unsynced: VecDeque<Written>,
    coming: Option<Coming>,
    /// Whether the log needs a new file, so that old ones can be removed.
    is_long: bool,
    /// When the last record is synced.
    busy: u64,
}

/// The snapshot, and the records that were written since, perhaps with some before it.
type Recovered = (Vec<u8>, Vec<Vec<u8>>);

impl Disk {
    /// The disk of a new process.
    pub(crate) fn new(address: &str, snapshot: &[u8]) -> Result<Disk, String> {
        let mut disk = Disk {
            address: address.to_owned(),
            ..Disk::default()
        };
        let replaced = disk.files.replace(&snapshot_name(address), snapshot);
        replaced.map_err(|error| error.to_string())?;
        disk.open(&Log::default())
            .map_err(|error| error.to_string())?;
        Ok(disk)
    }

    /// Opens the log for writing after it was read.
    fn open(&mut self, log: &Log) -> Result<(), Unusable> {
        let addresses = vec![self.address.clone()];
        let store = Store::begin(self.files.clone(), log, addresses, Vec::new())?;
        self.safe = Written {
            batch: log.last(),
            records: 0,
            end: store.length(),
            synced: 0,
        };
        self.log = Some(store);
        Ok(())
    }

    /// Writes a record; when it is synced.
    #[inline]
    pub(crate) fn write(&mut self, record: &[u8], now: u64, takes: u64) -> io::Result<u64> {
        self.write_batch(&[record], now, takes)
    }

    /// Writes records that reach the disk together or not at all.
    pub(crate) fn write_batch(
        &mut self,
        records: &[&[u8]],
        now: u64,
        takes: u64,
    ) -> io::Result<u64> {
        self.settle(now)?;
        self.busy = self.busy.max(now + takes);
        let log = self.log.as_mut().ok_or(io::ErrorKind::NotFound)?;
        for record in records {
            self.batch.push(0, Entry::Record(record));
        }
        let written = log.commit(&mut self.batch);
        self.batch.clear();
        written?;
        let before = self.unsynced.back().unwrap_or(&self.safe);
        self.unsynced.push_back(Written {
            batch: before.batch + 1,
            records: records.len(),
            end: log.length(),
            synced: self.busy,
        });
        self.records += records.len();
        Ok(self.busy)
    }

    /// How many records stand after the last snapshot.
    #[inline]
    pub(crate) fn length(&self) -> usize {
        self.records - self.coming.as_ref().map_or(0, |coming| coming.covered)
    }

    /// Keeps a snapshot of what all records so far led to.
    pub(crate) fn keep(&mut self, snapshot: Vec<u8>, now: u64) -> io::Result<()> {
        self.settle(now)?;
        if let (None, Some(log)) = (&self.coming, &self.log) {
            self.coming = Some(Coming {
                snapshot,
                covered: self.records,
                file: log.file(),
                synced: self.busy,
            });
        }
        Ok(())
    }

    /// Notes what is synced by now. A snapshot whose records are synced takes their place.
    fn settle(&mut self, now: u64) -> io::Result<()> {
        while let Some(written) = self.unsynced.pop_front_if(|written| written.synced <= now) {
            self.safe = written;
        }
        if let Some(coming) = self.coming.take_if(|coming| coming.synced <= now) {
            let name = snapshot_name(&self.address);
            self.files.replace(&name, &coming.snapshot)?;
            self.records -= coming.covered;
            for old in self.files.list()? {
                let number = old
                    .strip_prefix("log-")
                    .and_then(|number| number.parse().ok());
                if number.is_some_and(|number: u64| number < coming.file) {
                    self.files.remove(&old)?;
                }
            }
            self.is_long = true;
        }
        if self.is_long
            && self.unsynced.is_empty()
            && let Some(log) = &mut self.log
        {
            // A rotation that fails must not be repeated, because it has used up its file number.
            self.is_long = false;
            log.rotate(Vec::new())?;
            self.safe.end = log.length();
        }
        Ok(())
    }

    /// A write or sync fails soon.
    pub(crate) fn fail(&mut self, syncs: bool) {
        self.files.fail_after(Some(u32::from(syncs)));
    }

    /// A copy of everything written so far, from which a process can recover.
    pub(crate) fn backup(&self) -> Disk {
        Disk {
            address: self.address.clone(),
            files: Memory::of(self.files.files()),
            records: self.records,
            ..Disk::default()
        }
    }

    /// A crash that loses exactly the records that were not synced.
    pub(crate) fn drop_unsynced(&mut self, now: u64) -> Lost {
        // A record whose sync failed is not listed in `unsynced`, but must go too.
        if let Some(log) = &self.log {
            let last = self.unsynced.back().unwrap_or(&self.safe);
            self.files.cut(&name(log.file()), last.end as usize);
        }
        self.crash_keeping(now, |_| 0)
    }

    /// A crash: records that were not synced are lost, or some of them are not.
    pub(crate) fn crash(&mut self, now: u64, random: &mut Random) -> Lost {
        self.crash_keeping(now, |unsynced| random.below(unsynced as u64 + 1) as usize)
    }

    fn crash_keeping(&mut self, now: u64, keep: impl FnOnce(usize) -> usize) -> Lost {
        self.files.fail_after(None);
        // The disk works again, so this cannot fail.
        let _ = self.settle(now);
        let unsynced = self.unsynced.len();
        let kept = keep(unsynced);
        if let Some(log) = self.log.take() {
            // The first record that is lost may have been written in part.
            let end = |count: usize| match count.checked_sub(1) {
                Some(last) => self.unsynced.get(last).map(|written| written.end),
                None => Some(self.safe.end),
            };
            if let (Some(kept), Some(lost)) = (end(kept), end(kept + 1)) {
                self.files
                    .cut(&name(log.file()), kept.midpoint(lost) as usize);
            }
            let _ = self.files.replace(MARK, &mark(self.safe.batch));
        }
        let lost: usize = self.unsynced.drain(kept..).map(|it| it.records).sum();
        let kept: usize = self.unsynced.drain(..).map(|it| it.records).sum();
        self.records -= lost;
        // What it would cover may be gone.
        self.coming = None;
        self.busy = now;
        Lost {
            unsynced: kept + lost,
            lost,
        }
    }

    /// Reads everything again after a crash. The error is a sentence.
    pub(crate) fn recover(&mut self) -> Result<Recovered, String> {
        let text = |error: io::Error| error.to_string();
        let log = Log::read(&self.files).map_err(|error| error.to_string())?;
        let snapshot = self.files.read(&snapshot_name(&self.address));
        let snapshot = snapshot.map_err(text)?;
        let mut records = Vec::new();
        let read = log.each_record(&self.address, |record| {
            records.push(record.to_vec());
            Ok::<_, Unusable>(())
        });
        read.and_then(|()| self.open(&log))
            .map_err(|error| error.to_string())?;
        Ok((snapshot, records))
    }
}

/// What a crash did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Lost {
    /// Records that were not synced.
    pub(crate) unsynced: usize,
    /// Those of them that are lost.
    pub(crate) lost: usize,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// A redo record as the log takes it.
    fn record(content: u8) -> Vec<u8> {
        let mut record = pasc_vm::record::RECORD_MAGIC.to_vec();
        record.extend(13u32.to_le_bytes());
        record.push(content);
        record.extend(crc32fast::hash(&record).to_le_bytes());
        record
    }

    fn recovered(disk: &mut Disk) -> (Vec<u8>, Vec<u8>) {
        let (snapshot, records) = disk.recover().unwrap();
        (snapshot, records.iter().map(|record| record[8]).collect())
    }

    #[test]
    fn a_crash_leaves_what_was_synced_and_a_beginning_of_the_rest() {
        let mut lengths = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut disk = Disk::new("p", &[0]).unwrap();
            for (number, now) in [(1, 0), (2, 10), (3, 100), (4, 101)] {
                disk.write(&record(number), now, 20).unwrap();
            }
            disk.crash(30, &mut Random::new(seed, 0));
            let (_, left) = recovered(&mut disk);
            assert!(
                [1, 2, 3, 4].starts_with(&left) && left.len() >= 2,
                "{left:?}"
            );
            lengths.insert(left.len());
        }
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), [2, 3, 4]);
    }

    #[test]
    fn a_snapshot_counts_once_its_records_are_synced() {
        let mut disk = Disk::new("p", &[0]).unwrap();
        disk.write(&record(1), 0, 20).unwrap();
        disk.keep(vec![9], 5).unwrap();
        assert_eq!(disk.length(), 0);
        disk.write(&record(2), 6, 20).unwrap();
        disk.crash(10, &mut Random::new(1, 0));
        assert_eq!(recovered(&mut disk).0, [0], "its records are not all there");
        disk.write(&record(3), 50, 20).unwrap();
        disk.keep(vec![7], 60).unwrap();
        disk.write(&record(4), 100, 20).unwrap();
        disk.keep(vec![8], 130).unwrap();
        disk.write(&record(5), 200, 20).unwrap();
        disk.crash(300, &mut Random::new(1, 0));
        assert_eq!(recovered(&mut disk), (vec![8], vec![4, 5]));
    }

    #[test]
    fn a_disk_that_fails_loses_nothing_that_was_synced() {
        for syncs in [false, true] {
            let mut disk = Disk::new("p", &[0]).unwrap();
            disk.write(&record(1), 0, 20).unwrap();
            disk.fail(syncs);
            assert!(disk.write(&record(2), 100, 20).is_err());
            disk.crash(100, &mut Random::new(1, 0));
            let (_, left) = recovered(&mut disk);
            assert!(left == [1] || syncs && left == [1, 2], "{left:?}");
        }
    }
}
