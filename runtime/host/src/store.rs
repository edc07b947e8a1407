//! Writing the log: one sync for many messages.

use crate::batch::{Batch, Entry, Sealed};
use crate::disk::{Append, Disk};
use crate::guard::{Damaged, Guarded};
use crate::log::{Header, Log, MARK, SPARE, Stored, Unusable, mark, name};
use std::collections::BTreeSet;
use std::hint::black_box;
use std::io::{self, ErrorKind};

/// Seals a batch, and checks its number against a second copy. One wrong number would make the whole log unreadable.
fn seal(batch: &mut Batch, number: u64, same: u64) -> io::Result<&[u8]> {
    let bytes = batch.seal(number);
    match Sealed::parse(bytes) {
        Some(sealed) if sealed.number == same => Ok(bytes),
        _ => {
            let text = "a batch was damaged in memory before it was written";
            Err(io::Error::new(ErrorKind::InvalidData, text))
        }
    }
}

/// The log of a host, open for writing.
pub struct Store<D: Disk> {
    disk: D,
    file: D::File,
    mark: D::File,
    header: Guarded<Header>,
    /// The epoch of each process, and the open connections, for the next header.
    epochs: Guarded<Vec<u64>>,
    connections: BTreeSet<(usize, u64)>,
    /// The last batch, and the same with all bits inverted, so that neither changes unnoticed.
    last: u64,
    before: u64,
    /// How many bytes the current file has.
    length: u64,
}

impl<D: Disk> Store<D> {
    /// Begins a new file after a log that was recovered. The last batch may have been written and never synced,
    /// and a sync that failed before may have left it in memory alone; so the new file repeats it.
    pub fn begin(
        disk: D,
        log: &Log,
        processes: Vec<String>,
        connections: Vec<(usize, u64)>,
    ) -> Result<Store<D>, Unusable> {
        let last = log.last();
        let synced = log.synced.min(last);
        let header = Header {
            connections,
            ..Header::new(log.newest() + 1, synced, processes)
        };
        let name = name(header.file);
        let failed = |error| Unusable::Io(name.clone(), error);
        let epochs = log.epochs(&header.processes);
        let stored = Stored {
            header: header.clone(),
            epochs,
        };
        let mut bytes = stored.to_bytes().map_err(failed)?;
        let mut repeated = synced;
        for segment in &log.segments {
            for batch in segment.batches().filter(|batch| batch.number > synced) {
                let mut again = Batch::default();
                for (process, entry) in batch.entries() {
                    let address = segment.header.processes.get(process);
                    let number = header.processes.iter().position(|own| Some(own) == address);
                    number
                        .into_iter()
                        .for_each(|number| again.push(number, entry));
                }
                repeated = batch.number;
                let sealed = seal(&mut again, batch.number, black_box(&batch).number);
                bytes.extend_from_slice(sealed.map_err(failed)?);
            }
        }
        if repeated != last {
            return Err(Unusable::Memory(name));
        }
        disk.replace(&name, &bytes).map_err(failed)?;
        Stored::check(&disk, header.file, |read| *read == stored).map_err(failed)?;
        let noted = disk.replace(MARK, &mark(last));
        noted.map_err(|error| Unusable::Io(MARK.to_owned(), error))?;
        Ok(Store {
            file: disk.open(&name, bytes.len()).map_err(failed)?,
            mark: disk.open(MARK, 0).map_err(failed)?,
            disk,
            connections: header.connections.iter().copied().collect(),
            header: Guarded::new("the header of the log", header),
            epochs: Guarded::new("an epoch in the log", stored.epochs),
            last,
            before: !last,
            length: bytes.len() as u64,
        })
    }

    /// Returns once the batch is on the disk. After an error the log must be recovered before it is used again. An error
    /// of the kind `InvalidData` means that memory was damaged.
    pub fn commit(&mut self, batch: &mut Batch) -> io::Result<()> {
        if self.mark.links()? != 1 {
            // Leave the files to the backup that has linked them. Its mark must not get ahead of its log.
            // A compaction may be running, and may replace the spare file at any moment.
            self.start_file(self.connections(), false)?;
            self.disk.replace(MARK, &mark(self.last))?;
            self.mark = self.disk.open(MARK, 0)?;
        }
        let bytes = seal(batch, self.last + 1, (!self.before).wrapping_add(1))?;
        self.file.append(bytes)?;
        self.file.sync()?;
        // What was written is what is still here. If that is damaged, recovery passes it over, so nobody must know of it.
        let Some(sealed) = Sealed::parse(bytes).filter(|_| self.last == !self.before) else {
            let text = "a record was damaged in memory before it was written";
            return Err(io::Error::new(ErrorKind::InvalidData, text));
        };
        self.track(sealed)?;
        self.length += bytes.len() as u64;
        self.last += 1;
        self.before = !self.last;
        self.mark.note(&mark(self.last))
    }

    fn track(&mut self, batch: Sealed) -> io::Result<()> {
        Ok(self.epochs.update(|epochs| {
            for (process, entry) in batch.entries() {
                match (entry, epochs.get_mut(process)) {
                    (Entry::Opened(number), _) => _ = self.connections.insert((process, number)),
                    (Entry::Closed(number), _) => _ = self.connections.remove(&(process, number)),
                    (Entry::Record(_), Some(epoch)) => *epoch = entry.epoch().unwrap_or(0),
                    (Entry::Record(_), None) => {}
                }
            }
        })?)
    }

    /// The connections that are open after the last batch: process and number.
    pub fn connections(&self) -> Vec<(usize, u64)> {
        self.connections.iter().copied().collect()
    }

    /// Whether somebody has deleted the current file, so that whatever is written to it is lost.
    pub fn is_deleted(&self) -> io::Result<bool> {
        Ok(self.file.links()? == 0)
    }

    /// The number of the current file of the log.
    pub fn file(&self) -> u64 {
        self.header.unchecked().file
    }

    /// The addresses of the processes, by their numbers. Those that keep nothing have an empty one.
    pub fn processes(&self) -> &[String] {
        &self.header.unchecked().processes
    }

    /// The number of the last batch.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// How many bytes the current file of the log has.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Begins a new file, so that the ones before can be compacted. Connections that are open are named again in it.
    /// No compaction may be running, because this reuses the spare file.
    pub fn rotate(&mut self, connections: Vec<(usize, u64)>) -> io::Result<u64> {
        let has_spare = self.disk.list()?.iter().any(|name| name == SPARE);
        self.start_file(connections, has_spare && self.disk.is_private(SPARE))
    }

    fn start_file(&mut self, connections: Vec<(usize, u64)>, reuses: bool) -> io::Result<u64> {
        let header = self.header.update(|header| {
            header.file += 1;
            (header.after, header.connections) = (self.last, connections);
            header.clone()
        })?;
        if header.after != !self.before {
            return Err(Damaged("the number of the last batch").into());
        }
        let (file, epochs) = (header.file, self.epochs.get()?.clone());
        let stored = Stored { header, epochs };
        let (bytes, name) = (stored.to_bytes()?, name(file));
        if reuses {
            let mut spare = self.disk.open(SPARE, 0)?;
            spare.append(&bytes)?;
            spare.sync()?;
            self.disk.rename(SPARE, &name)?;
        } else {
            self.disk.replace(&name, &bytes)?;
        }
        Stored::check(&self.disk, file, |read| *read == stored)?;
        self.file = self.disk.open(&name, bytes.len())?;
        self.length = bytes.len() as u64;
        Ok(file)
    }
}
