//! Reading a log: which batches count, and whether any that was synced is missing.
//!
//! A log is a row of files, `log-1`, `log-2` and so on. Each begins with a [`Header`], which is on the disk before
//! anything is added, and each start of the host begins a new one. The batches of a file count up to the number
//! that the next header names, so nothing ever has to be cut off: what a crash left behind the last whole batch
//! is passed over for good.
//!
//! Whether a batch that cannot be read was synced, three witnesses tell: the file [`MARK`], which holds the number of
//! the last synced batch; every later batch; and the next header.
//!
//! Files are reused, because overwriting one syncs faster than growing one. Old batches that remain at the end do not
//! count, because their numbers are too low.

use crate::batch::{Entry, Sealed};
use crate::disk::Disk;
use crate::guard::Damaged;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufReader, ErrorKind, Read};

pub use crate::segment::Segment;

/// The file that holds the number of the last synced batch.
pub const MARK: &str = "synced";
/// A compacted file of the log, which the next one overwrites.
pub const SPARE: &str = "spare";
const PREFIX: &str = "log-";
const MAGIC: [u8; 4] = *b"PSCL";
/// Version 1 has no epochs in its headers. From version 3 on, records use the memory layout of snapshot 3. From version 4 on,
/// headers are chained, and records may clear pages or stand for several commits.
pub(crate) const VERSION: u32 = 4;
/// How much [`scan`] reads at once.
const BUFFER: usize = 128 << 10;

/// The name of a file of the log.
pub fn name(file: u64) -> String {
    format!("{PREFIX}{file}")
}

/// The content of [`MARK`] after a host has stopped; see [`crate::mark`].
pub fn mark(synced: u64) -> [u8; 12] {
    let mut bytes = [0; 12];
    bytes[..8].copy_from_slice(&synced.to_le_bytes());
    let crc = crc32fast::hash(&bytes[..8]);
    bytes[8..].copy_from_slice(&crc.to_le_bytes());
    bytes
}

/// Why a log or a snapshot cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    /// Records that were synced are damaged or cut off.
    #[error("`{file}` is damaged{}", place_of_damage(*.offset))]
    Damaged {
        /// The file.
        file: String,
        /// Where in it.
        offset: usize,
    },
    /// Records that were synced are missing at the end of a file.
    #[error(
        "`{0}` ends before the last record that was synced: it was cut, or a later file is missing"
    )]
    Cut(String),
    /// What was read from a file was damaged in memory afterwards.
    #[error("what was read from `{0}` was damaged in memory; start the node again")]
    Memory(String),
    /// A file is gone.
    #[error("`{0}` is missing")]
    Missing(String),
    /// It was written by another version of pasc.
    #[error("`{0}` was written by another version of pasc")]
    Version(String),
    /// A file cannot be read or written.
    #[error("{prefix}{1}", prefix = blame(.0))]
    Io(String, #[source] io::Error),
}

/// Damage at the start of a file needs no place.
fn place_of_damage(offset: usize) -> String {
    if offset == 0 {
        return String::new();
    }
    format!(" at byte {offset}, where records were synced")
}

/// For `.`, no single file is to blame, and the caller names the directory.
fn blame(file: &str) -> String {
    if file == "." {
        return String::new();
    }
    format!("`{file}`: ")
}

impl Unusable {
    /// Whether no later attempt can succeed.
    pub(crate) fn is_final(&self) -> bool {
        !matches!(self, Unusable::Io(..) | Unusable::Memory(_))
    }
}

/// The error for a file that is intact, but of another history than the files around it.
#[derive(Debug, thiserror::Error)]
#[error("it comes from another node or another time than the other files")]
pub struct Foreign;

pub(crate) fn unreadable(file: &str, error: io::Error) -> Unusable {
    match error.kind() {
        ErrorKind::NotFound => Unusable::Missing(file.to_owned()),
        ErrorKind::UnexpectedEof => damaged(file, 0),
        _ => Unusable::Io(file.to_owned(), error),
    }
}

/// The number of a file of the log.
pub fn number_of(name: &str) -> Option<u64> {
    name.strip_prefix(PREFIX)?.parse().ok()
}

/// The CRC of the header that a file begins with, if that is intact.
pub fn header_checksum(mut file: impl Read) -> io::Result<Option<u32>> {
    let mut bytes = Vec::new();
    match read_item(&mut file, &mut bytes) {
        Err(error) if error.kind() != ErrorKind::UnexpectedEof => Err(error),
        _ => Ok(Header::parse(&bytes).map(|_| crc_at_end(&bytes))),
    }
}

pub(crate) fn crc_at_end(bytes: &[u8]) -> u32 {
    bytes.last_chunk().map_or(0, |crc| u32::from_le_bytes(*crc))
}

/// What a file of the log begins with: `PSCL`, its length in 4 bytes, this as JSON, and the CRC-32 of it all.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Header {
    /// The version of the format.
    pub version: u32,
    /// Which file of the log this is, from 1.
    pub file: u64,
    /// The last batch that counts in the files before.
    pub after: u64,
    /// The addresses of the processes, by their numbers in the entries.
    pub processes: Vec<String>,
    /// Connections that were open: process and number.
    pub connections: Vec<(usize, u64)>,
    /// The epoch that each process had reached. It reveals missing records even if this file has no later ones.
    #[serde(default)]
    pub(crate) epochs: Vec<u64>,
    /// The CRC of the previous file's header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) previous: Option<u32>,
    /// Random at each start, so that the files of two copies of a directory differ from then on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) nonce: Option<u64>,
}

impl Header {
    pub(crate) fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let json = serde_json::to_vec(self)?;
        let mut bytes = MAGIC.to_vec();
        bytes.extend((json.len() as u32 + 12).to_le_bytes());
        bytes.extend(json);
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Ok(bytes)
    }

    /// The epoch that a process had reached when the file began.
    pub(crate) fn epoch_of(&self, address: &str) -> Option<u64> {
        let index = self.processes.iter().position(|own| own == address)?;
        self.epochs.get(index).copied()
    }

    /// Reads the header of a file back.
    pub(crate) fn check<D: Disk>(
        disk: &D,
        file: u64,
        is_right: impl Fn(&Header) -> bool,
    ) -> io::Result<()> {
        match Header::begins(&mut disk.reader(&name(file))?, is_right)? {
            true => Ok(()),
            false => Err(Damaged("the header of the log").into()),
        }
    }

    /// Whether a file begins with an intact header that is right.
    pub(crate) fn begins(
        mut file: &mut dyn Read,
        is_right: impl Fn(&Header) -> bool,
    ) -> io::Result<bool> {
        let mut bytes = Vec::new();
        read_item(&mut file, &mut bytes)?;
        Ok(Header::parse(&bytes).is_some_and(|(header, _)| is_right(&header)))
    }

    pub(crate) fn check_version(&self) -> Result<(), Unusable> {
        match (1..=VERSION).contains(&self.version) {
            true => Ok(()),
            false => Err(Unusable::Version(name(self.file))),
        }
    }

    /// The header at the beginning of a file, and where the batches begin.
    pub(crate) fn parse(bytes: &[u8]) -> Option<(Header, usize)> {
        let length = u32::from_le_bytes(*bytes.get(4..)?.first_chunk()?) as usize;
        let (content, crc) = bytes.get(..length)?.split_last_chunk::<4>()?;
        if !content.starts_with(&MAGIC) || crc32fast::hash(content) != u32::from_le_bytes(*crc) {
            return None;
        }
        let header = serde_json::from_slice(content.get(8..)?).ok()?;
        Some((header, length))
    }
}

/// A log that was read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Log {
    /// Its files in order; none if the directory is new.
    pub segments: Vec<Segment>,
    /// The last batch that is known to have been synced.
    pub synced: u64,
}

impl Log {
    /// An empty log whose batches are numbered from a random start. Otherwise, a client could store data that looks like a
    /// future batch, and recovery could find it among the old bytes of a reused file.
    pub fn new(random: u64) -> Log {
        Log {
            segments: Vec::new(),
            synced: random / 2,
        }
    }

    /// Whether a process has written to it, or could have.
    pub fn knows(&self, address: &str) -> bool {
        let newest = self.segments.last();
        newest.is_some_and(|segment| segment.header.processes.iter().any(|own| own == address))
    }

    /// The last batch that counts.
    pub fn last(&self) -> u64 {
        self.segments
            .last()
            .map_or(self.synced, |segment| segment.last)
    }

    /// Hands over the records of a process, in order. It reads the files again, because their batches are no longer in memory.
    pub(crate) fn replay<E: From<Unusable>>(
        &self,
        disk: &impl Disk,
        address: &str,
        mut hand: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.segments.iter().try_for_each(|segment| {
            scan_file(disk, segment.header.file, segment.last, |of, record| {
                if of == address { hand(record) } else { Ok(()) }
            })
        })
    }

    /// The connections that processes have not been told to be closed.
    pub fn connections(&self) -> BTreeSet<(&str, u64)> {
        let newest = self.segments.last();
        let mut open = BTreeSet::new();
        if let Some(Segment { header, .. }) = newest {
            let known = header.connections.iter();
            let known =
                known.filter_map(|(of, number)| Some((header.processes.get(*of)?, *number)));
            open.extend(known.map(|(address, number)| (address.as_str(), number)));
        }
        for batch in newest.iter().flat_map(|segment| segment.batches()) {
            for (of, entry) in batch.entries() {
                let address = newest.and_then(|newest| newest.header.processes.get(of));
                match (address, entry) {
                    (Some(address), Entry::Opened(number)) => open.insert((address, number)),
                    (Some(address), Entry::Closed(number)) => {
                        open.remove(&(address.as_str(), number))
                    }
                    _ => false,
                };
            }
        }
        open
    }

    /// The epoch that the newest header requires of a process.
    pub(crate) fn required_epoch(&self, address: &str) -> Option<u64> {
        self.segments.last()?.header.epoch_of(address)
    }

    /// The epoch that each of these processes had reached after the batch `last`, or 0 if the log does not tell.
    pub fn epochs(&self, processes: &[String], last: u64) -> Vec<u64> {
        let mut reached = BTreeMap::<&String, u64>::new();
        for segment in &self.segments {
            let addresses = &segment.header.processes;
            reached.retain(|address, _| addresses.contains(address));
            reached.extend(addresses.iter().zip(segment.header.epochs.iter().copied()));
            let batches = segment.batches().filter(|batch| batch.number <= last);
            for (of, entry) in batches.flat_map(|batch| batch.entries()) {
                reached.extend(addresses.get(of).zip(entry.epoch()));
            }
        }
        let epoch = |address: &String| reached.get(address).copied().unwrap_or(0);
        processes.iter().map(epoch).collect()
    }

    /// How many bytes of its files count.
    pub fn length(&self) -> u64 {
        self.segments
            .iter()
            .map(|segment| segment.length as u64)
            .sum()
    }

    /// The number of the newest file.
    pub fn newest(&self) -> u64 {
        let last = self.segments.last();
        last.map_or(0, |segment| segment.header.file)
    }

    /// Checks all files of the log, but keeps only what it takes to load processes and to continue.
    pub fn outline<D: Disk>(disk: &D) -> Result<Log, Unusable> {
        let numbers = numbers(disk, u64::MAX)?;
        let mark = match disk.read(MARK) {
            Ok(bytes) => Some(bytes),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(Unusable::Io(MARK.to_owned(), error)),
        };
        if numbers.is_empty() && mark.is_some() {
            return Err(Unusable::Missing(name(1)));
        }
        // A mark that cannot be read is no mark.
        let synced = mark.and_then(|bytes| crate::mark::synced(&bytes));
        let mut log = Log {
            segments: Vec::new(),
            synced: synced.unwrap_or(0),
        };
        for (index, number) in numbers.iter().enumerate() {
            let name = name(*number);
            let bytes = disk.read(&name).map_err(|error| unreadable(&name, error))?;
            let (header, start) = Header::parse(&bytes).ok_or_else(|| damaged(&name, 0))?;
            header.check_version()?;
            let next = numbers
                .get(index + 1)
                .map(|next| header_of(disk, *next))
                .transpose()?;
            let end = next.as_ref().map(|next| next.after);
            let mut segment = Segment::read(header, start, bytes, end);
            if next.is_some_and(|next| !segment.precedes(&next)) {
                return Err(unreadable(
                    &self::name(number + 1),
                    io::Error::other(Foreign),
                ));
            }
            // Each batch shows that the one before it was synced.
            log.synced = log
                .synced
                .max(segment.header.after)
                .max(segment.last.saturating_sub(1));
            segment.check_end(end, log.synced)?;
            segment.shed();
            log.segments.push(segment);
        }
        Ok(log)
    }
}

/// The numbers of the log's files, in order.
pub(crate) fn present<D: Disk>(disk: &D) -> Result<Vec<u64>, Unusable> {
    let names = disk.list().map_err(|e| Unusable::Io(".".to_owned(), e))?;
    let mut numbers: Vec<u64> = names.iter().filter_map(|name| number_of(name)).collect();
    numbers.sort_unstable();
    Ok(numbers)
}

/// Those below `before`; fails if there is a gap. A listing can miss later files that are being created.
fn numbers<D: Disk>(disk: &D, before: u64) -> Result<Vec<u64>, Unusable> {
    let mut numbers = present(disk)?;
    numbers.retain(|file| *file < before);
    match numbers.windows(2).find(|pair| pair[0] + 1 != pair[1]) {
        Some(pair) => Err(Unusable::Missing(name(pair[0] + 1))),
        None => Ok(numbers),
    }
}

/// Visits every record in the files before `before`, with the address of its process, and returns the numbers of these
/// files. Only one batch is in memory at a time.
pub(crate) fn scan<D: Disk, E: From<Unusable>>(
    disk: &D,
    before: u64,
    mut visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
) -> Result<Vec<u64>, E> {
    let files = numbers(disk, before)?;
    for file in &files {
        scan_file(disk, *file, header_of(disk, file + 1)?.after, &mut visit)?;
    }
    Ok(files)
}

fn scan_file<E: From<Unusable>>(
    disk: &impl Disk,
    file: u64,
    last: u64,
    mut visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
) -> Result<(), E> {
    let (file, mut bytes) = (name(file), Vec::new());
    let (header, mut offset, mut reader) = open(disk, &file)?;
    for number in header.after + 1..=last {
        read_item(&mut reader, &mut bytes).map_err(|error| unreadable(&file, error))?;
        let batch = Sealed::parse(&bytes).filter(|batch| batch.number == number);
        for (of, entry) in batch.ok_or_else(|| damaged(&file, offset))?.entries() {
            if let (Some(address), Entry::Record(record)) = (header.processes.get(of), entry) {
                visit(address, record)?;
            }
        }
        offset += bytes.len();
    }
    Ok(())
}

pub(crate) fn header_of<D: Disk>(disk: &D, file: u64) -> Result<Header, Unusable> {
    Ok(open(disk, &name(file))?.0)
}

/// Returns the header of a file, the header's length, and a reader for the batches.
fn open<D: Disk>(disk: &D, file: &str) -> Result<(Header, usize, impl Read), Unusable> {
    let failed = |error| unreadable(file, error);
    let mut reader = BufReader::with_capacity(BUFFER, disk.reader(file).map_err(failed)?);
    let (header, length) = read_header(&mut reader, file)?;
    Ok((header, length, reader))
}

/// The header at the start of a file, and its length.
pub(crate) fn read_header(reader: &mut impl Read, file: &str) -> Result<(Header, usize), Unusable> {
    let mut bytes = Vec::new();
    read_item(reader, &mut bytes).map_err(|error| unreadable(file, error))?;
    Header::parse(&bytes).ok_or_else(|| damaged(file, 0))
}

/// Reads the next header or batch. Both have their length in the bytes 4 to 8.
pub(crate) fn read_item(reader: &mut impl Read, bytes: &mut Vec<u8>) -> io::Result<()> {
    bytes.resize(8, 0);
    reader.read_exact(bytes)?;
    let length = u32::from_le_bytes([bytes[4], bytes[5], bytes[6], bytes[7]]);
    let mut rest = reader.take(length.saturating_sub(8).into());
    rest.read_to_end(bytes).map(drop)
}

pub(crate) fn damaged(file: &str, offset: usize) -> Unusable {
    let file = file.to_owned();
    Unusable::Damaged { file, offset }
}
