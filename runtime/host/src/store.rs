//! Writing the log: one sync for many messages.

use crate::batch::{Batch, Sealed};
use crate::disk::{Append, Disk};
use crate::guard::{Damaged, Guarded};
use crate::log::{
    Header, Log, MARK, SPARE, Unusable, VERSION, crc_at_end, header_checksum, mark, name,
};
use crate::mark::{self, Cache};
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

/// Creates a file of the log. It gets its name only if its header reads back right, because a bit may have flipped before
/// the header got its CRC.
fn create<D: Disk>(disk: &D, header: &Header, bytes: &[u8]) -> io::Result<()> {
    let is_right = |file: &mut dyn io::Read| Header::begins(file, |read| read == header);
    disk.replace_checked(&name(header.file), bytes, &is_right)
}

fn mark_of(last: u64, same: u64, run: Option<Run>, is_cached: bool) -> Vec<u8> {
    match run {
        Some(run) => {
            let cache = run.cache.filter(|_| is_cached && run.is_end_certain);
            mark::running(last, same, cache)
        }
        None => [&mark(last)[..8], &mark(same)[8..]].concat(),
    }
}

/// What a host that keeps a [running mark](crate::mark) knows at its start.
#[derive(Clone, Copy)]
pub struct Run {
    /// That of the present system, if it is known.
    pub cache: Option<Cache>,
    /// If not, the mark keeps the doubt until the first batch, in which the processes can take note of it.
    pub is_end_certain: bool,
}

/// The file with which a host continues its log, before it is written.
pub struct Beginning {
    header: Header,
    checksum: Guarded<u32>,
    pub bytes: Vec<u8>,
    epochs: Guarded<Vec<u64>>,
    /// Two copies of the last batch's number.
    last: [u64; 2],
    run: Option<Run>,
}

impl Beginning {
    /// Begins a new file after a log that was recovered. The last batch may have been written and never synced, and a sync that
    /// failed before may have left it in memory alone; so the new file repeats it.
    ///
    /// With a `run`, the host must also call [`Store::sync_mark`] and [`Store::stop`]. The last argument is the number of the file, and a random number for its header.
    pub fn new(
        log: &Log,
        processes: Vec<String>,
        connections: Vec<(usize, u64)>,
        run: Option<Run>,
        (file, nonce): (u64, u64),
    ) -> Result<Beginning, Unusable> {
        let last = log.last();
        let synced = log.synced.min(last);
        let failed = |error| Unusable::Io(name(file), error);
        let header = Header {
            version: VERSION,
            file,
            after: synced,
            // The later batches are repeated in this file, so the earlier files need not have them.
            epochs: log.epochs(&processes, synced),
            processes,
            connections,
            previous: log.segments.last().map(|segment| segment.checksum),
            nonce: Some(nonce),
        };
        let mut bytes = header.to_bytes().map_err(failed)?;
        let checksum = Guarded::new("the header of the log", crc_at_end(&bytes));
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
            return Err(Unusable::Memory(name(file)));
        }
        Ok(Beginning {
            epochs: Guarded::new("an epoch in the log", log.epochs(&header.processes, last)),
            header,
            checksum,
            bytes,
            last: [last, black_box(log).last()],
            run,
        })
    }

    pub fn name(&self) -> String {
        name(self.header.file)
    }

    /// The content of [`MARK`] that goes with it.
    pub fn mark(&self) -> Vec<u8> {
        mark_of(self.last[0], self.last[1], self.run, false)
    }

    /// Whether the file reads back with the right header, and that names the previous file on the disk.
    pub fn is_right(&self, disk: &impl Disk, file: &mut dyn io::Read) -> io::Result<bool> {
        let previous = || header_checksum(disk.reader(&name(self.header.file - 1))?);
        Ok(Header::begins(file, |read| *read == self.header)?
            && (self.header.previous.is_none() || self.header.previous == previous()?))
    }

    /// Call this once the file and the mark are on the disk.
    pub fn open<D: Disk>(self, disk: D) -> Result<Store<D>, Unusable> {
        let (name, header) = (self.name(), self.header);
        let failed = |error| Unusable::Io(name.clone(), error);
        let mut store = Store {
            file: disk.open(&name, self.bytes.len()).map_err(failed)?,
            mark: disk.open(MARK, 0).map_err(failed)?,
            disk,
            connections: header.connections.iter().copied().collect(),
            header: Guarded::new("the header of the log", header),
            checksum: self.checksum,
            epochs: self.epochs,
            last: self.last[0],
            before: !self.last[1],
            length: self.bytes.len() as u64,
            run: self.run,
        };
        if Header::parse(&self.bytes).is_none_or(|(it, _)| store.header.get() != Ok(&it)) {
            return Err(Unusable::Memory(name));
        }
        if store.run.is_some() {
            store
                .note_mark(true)
                .map_err(|error| Unusable::Io(MARK.to_owned(), error))?;
        }
        Ok(store)
    }
}

/// The log of a host, open for writing.
pub struct Store<D: Disk> {
    disk: D,
    file: D::File,
    mark: D::File,
    header: Guarded<Header>,
    /// Its CRC.
    checksum: Guarded<u32>,
    /// The epoch of each process, and the open connections, for the next header.
    epochs: Guarded<Vec<u64>>,
    connections: BTreeSet<(usize, u64)>,
    /// The last batch, and the same with all bits inverted, so that neither changes unnoticed.
    last: u64,
    before: u64,
    /// How many bytes the current file has.
    length: u64,
    run: Option<Run>,
}

impl<D: Disk> Store<D> {
    fn mark_bytes(&self, is_cached: bool) -> Vec<u8> {
        mark_of(self.last, !self.before, self.run, is_cached)
    }

    fn note_mark(&mut self, is_cached: bool) -> io::Result<()> {
        self.mark.note(&self.mark_bytes(is_cached))
    }

    /// Gets the mark to the disk, so that after a power cut only later batches are in doubt.
    pub fn sync_mark(&mut self) -> io::Result<()> {
        // A mark that a backup has linked must not change.
        if self.mark.links()? == 1 {
            self.note_mark(false)?;
            self.mark.sync()?;
            self.note_mark(true)?;
        }
        Ok(())
    }

    /// Notes on the disk that the log ends here, unless its end was in doubt and no batch has been added since.
    pub fn stop(&mut self) -> io::Result<()> {
        self.run.take_if(|run| run.is_end_certain);
        self.disk.replace(MARK, &self.mark_bytes(false))
    }

    /// Returns once the batch is on the disk, and has been found in its place. After an error the log must be recovered before
    /// it is used again. An error of the kind `InvalidData` means that memory was damaged.
    pub fn commit(&mut self, batch: &mut Batch) -> io::Result<()> {
        if self.mark.links()? != 1 {
            // Leave the files to the backup that has linked them. Its mark must not get ahead of its log.
            // A compaction may be running, and may replace the spare file at any moment.
            self.start_file(self.connections(), false)?;
            self.disk.replace(MARK, &self.mark_bytes(false))?;
            self.mark = self.disk.open(MARK, 0)?;
        }
        let bytes = seal(batch, self.last + 1, (!self.before).wrapping_add(1))?;
        self.file.append(bytes)?;
        self.file.sync()?;
        if !self.file.holds(self.length, bytes)? {
            let text = "a batch is not where it was written, or it has changed";
            return Err(io::Error::new(ErrorKind::InvalidData, text));
        }
        // The file equals these bytes, so checking them checks the file. Recovery would skip a damaged batch, so no output that
        // depends on it may leave.
        let Some(sealed) = Sealed::parse(bytes).filter(|_| self.last == !self.before) else {
            let text = "a record was damaged in memory before it was written";
            return Err(io::Error::new(ErrorKind::InvalidData, text));
        };
        self.epochs
            .change(|epochs| sealed.track(epochs, &mut self.connections))?;
        self.length += bytes.len() as u64;
        self.last += 1;
        self.before = !self.last;
        if let Some(run) = &mut self.run {
            run.is_end_certain = true;
        }
        self.note_mark(true)
    }

    /// The connections that are open after the last batch: process and number.
    pub fn connections(&self) -> Vec<(usize, u64)> {
        self.connections.iter().copied().collect()
    }

    /// Whether somebody has deleted or moved the current file, so that whatever is written to it is lost.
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
        let epochs = self.epochs.get()?;
        let checksum = *self.checksum.get()?;
        let header = self.header.change(|header| {
            header.file += 1;
            header.after = self.last;
            header.connections.clone_from(&connections);
            header.epochs.clone_from(epochs);
            header.previous = Some(checksum);
            header.nonce = None;
        })?;
        if header.after != !self.before {
            return Err(Damaged("the number of the last batch").into());
        }
        let header = header.clone();
        let file = header.file;
        let bytes = header.to_bytes()?;
        let name = name(file);
        let previous = *self.checksum.get()?;
        self.checksum
            .change(|checksum| *checksum = crc_at_end(&bytes))?;
        let is_right = |(parsed, _): (Header, usize)| {
            self.header.get() == Ok(&parsed)
                && self.epochs.get() == Ok(&parsed.epochs)
                && parsed.previous == Some(previous)
        };
        if !Header::parse(&bytes).is_some_and(is_right) {
            return Err(Damaged("the header of the log").into());
        }
        if reuses {
            let mut spare = self.disk.open(SPARE, 0)?;
            spare.append(&bytes)?;
            spare.sync()?;
            if !Header::begins(&mut self.disk.reader(SPARE)?, |read| *read == header)? {
                return Err(Damaged("the header of the log").into());
            }
            self.disk.rename(SPARE, &name)?;
        } else {
            create(&self.disk, &header, &bytes)?;
        }
        Header::check(&self.disk, file, |read| *read == header)?;
        self.file = self.disk.open(&name, bytes.len())?;
        self.length = bytes.len() as u64;
        Ok(file)
    }
}
