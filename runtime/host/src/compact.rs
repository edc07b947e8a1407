//! Snapshots: writing them, restoring processes from them, and merging the log into them.
//!
//! Compaction reads only files, so a background thread can do it while the processes keep running.

use crate::batch::word;
use crate::config::ModeName;
use crate::disk::Disk;
use crate::guard::Damaged;
use crate::log::{Log, SPARE, Unusable, header, name, present, scan};
use crate::machine::{Machine, Restoring};
use crate::version;
use pasc_vm::Program;
use pasc_vm::process::Options;
use pasc_vm::record::Merge;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use std::fmt;
use std::hint::black_box;
use std::io::{self, ErrorKind, Read};
use std::ops::Range;

/// What names of snapshots begin with.
const SNAPSHOT: &str = "snapshot-";
/// The CRC-32 of any bytes that end with their own CRC-32.
pub(crate) const RESIDUE: u32 = 0x2144_df1c;

/// The offset of the epoch in a snapshot, which is the second word of the state; see [`pasc_vm::record`].
pub(crate) const EPOCH_AT: usize = 32;
/// Where a snapshot has the state of the random generator, which is the words 8 to 11.
const RANDOM: Range<usize> = 88..120;

/// What a process is made from.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The program.
    pub program: Program,
    /// The mode.
    pub mode: ModeName,
    /// Its address is among them.
    pub options: Options,
}

/// Why a process does not come back.
#[derive(Debug)]
pub enum Lost {
    /// A file of the host is damaged or gone.
    Files(Unusable),
    /// The snapshot or a record of a process is.
    Process(String, RecoverError),
}

impl Lost {
    /// Whether no later attempt can succeed.
    pub fn is_final(&self) -> bool {
        match self {
            Lost::Files(unusable) => unusable.is_final(),
            Lost::Process(..) => true,
        }
    }
}

impl fmt::Display for Lost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lost::Files(unusable) => unusable.fmt(f),
            Lost::Process(address, error) => write!(f, "`{}`: {error}", snapshot_name(address)),
        }
    }
}

impl std::error::Error for Lost {}

impl From<Unusable> for Lost {
    fn from(unusable: Unusable) -> Lost {
        Lost::Files(unusable)
    }
}

/// The file with the snapshot of a process. Characters that a file name cannot have are written as `%` and two
/// digits.
pub fn snapshot_name(address: &str) -> String {
    let mut name = SNAPSHOT.to_owned();
    for byte in address.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' => name.push(char::from(byte)),
            _ => name += &format!("%{byte:02x}"),
        }
    }
    name
}

/// Writes the snapshot of a process.
pub fn write_snapshot<D: Disk>(disk: &D, address: &str, machine: &mut Machine) -> Result<(), Lost> {
    let snapshot = machine.snapshot();
    let snapshot = snapshot
        .map_err(|failure| Lost::Process(address.to_owned(), RecoverError::Failure(failure)))?;
    replace_snapshot(disk, address, &snapshot)
}

/// Replaces the old snapshot, but only after the new one has been read back intact.
fn replace_snapshot<D: Disk>(disk: &D, address: &str, snapshot: &[u8]) -> Result<(), Lost> {
    let name = snapshot_name(address);
    let written = disk.replace_checked(&name, snapshot, &|file| Ok(crc_of(file)? == RESIDUE));
    written.map_err(|error| Unusable::Io(name, error).into())
}

pub(crate) fn crc_of(mut file: impl Read) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut piece = vec![0; 64 << 10];
    loop {
        match file.read(&mut piece)? {
            0 => return Ok(hasher.finalize()),
            count => hasher.update(&piece[..count]),
        }
    }
}

/// Reads the snapshot of a process, reusing the memory of `buffer`.
fn read_snapshot<D: Disk>(
    disk: &D,
    address: &str,
    mut buffer: Vec<u8>,
) -> Result<Vec<u8>, Unusable> {
    let name = snapshot_name(address);
    buffer.clear();
    let read = disk
        .reader(&name)
        .and_then(|mut file| file.read_to_end(&mut buffer));
    match read {
        Ok(_) => Ok(buffer),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(Unusable::Missing(name)),
        Err(error) => Err(Unusable::Io(name, error)),
    }
}

/// The process as it was after the last batch of a log. If another version of the program wrote it, the converted state
/// is on the disk then.
pub fn restore<D: Disk>(disk: &D, log: &Log, origin: &Origin) -> Result<Machine, Lost> {
    let (mut machine, is_upgrade) = load(disk, log, origin)?;
    if is_upgrade {
        // Records from now on belong to the new version.
        write_snapshot(disk, &origin.options.own_address, &mut machine)?;
    }
    Ok(machine)
}

/// Like [`restore`], but writes nothing. Also returns whether the state was converted, and so needs a new snapshot.
pub fn load<D: Disk>(disk: &D, log: &Log, origin: &Origin) -> Result<(Machine, bool), Lost> {
    load_from(disk, log, &origin.options.own_address, origin)
}

/// Like [`load`], but takes over the state that the process `address` has saved.
pub fn load_from<D: Disk>(
    disk: &D,
    log: &Log,
    address: &str,
    origin: &Origin,
) -> Result<(Machine, bool), Lost> {
    let lost = |error| Lost::Process(address.to_owned(), error);
    let snapshot = read_snapshot(disk, address, Vec::new())?;
    let restoring = Restoring::new(origin.mode, &origin.program, &origin.options, &snapshot);
    // Damage can look like another version, or like a state beyond the limits.
    let mut restoring = restoring.map_err(|error| match crc32fast::hash(&snapshot) {
        RESIDUE => lost(error),
        _ => lost(RecoverError::Data(RecoveryError::Damaged)),
    })?;
    drop(snapshot);
    log.each_record(address, |record| restoring.replay(record).map_err(lost))?;
    let is_upgrade = restoring.is_upgrade();
    let machine = restoring.finish().map_err(lost)?;
    // The conversion counts as a commit.
    if Some(machine.epoch() - u64::from(is_upgrade)) < log.required_epoch(address) {
        let oldest = log.segments.first().map_or(1, |oldest| oldest.header.file);
        return Err(Unusable::Missing(name(oldest.saturating_sub(1))).into());
    }
    Ok((machine, is_upgrade))
}

/// Gives a process the random generator that it would have after a first start. Otherwise, all processes that are
/// restored from one backup would draw the same numbers, and repeat those that the original has drawn since.
pub fn reseed(mut machine: Machine, origin: &Origin) -> Result<Machine, RecoverError> {
    let Origin {
        program,
        mode,
        options,
    } = origin;
    // The members of a replicated service must all draw the same numbers.
    if version::is_replicated(program) {
        return Ok(machine);
    }
    let mut fresh = Machine::start(*mode, program, options).map_err(RecoverError::Start)?;
    let fresh = fresh.snapshot().map_err(RecoverError::Failure)?;
    let mut snapshot = machine.snapshot().map_err(RecoverError::Failure)?;
    drop(machine);
    // The CRC is patched by the difference, so that it still reveals damage elsewhere.
    let end = snapshot.len() - 4;
    let rest = (end - RANDOM.end) as u64;
    let effect = |snapshot: &[u8]| {
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&snapshot[RANDOM]);
        hasher.combine(&crc32fast::Hasher::new_with_initial_len(0, rest));
        hasher.finalize()
    };
    let change = effect(&snapshot) ^ effect(&fresh);
    snapshot[RANDOM].copy_from_slice(&fresh[RANDOM]);
    for (byte, change) in snapshot[end..].iter_mut().zip(change.to_le_bytes()) {
        *byte ^= change;
    }
    Restoring::new(*mode, program, options, &snapshot)?.finish()
}

/// Replaces the snapshots and the log's files before `before`, which may be damaged, with snapshots taken from memory.
/// Each comes with the address of its process.
pub fn rewrite<D: Disk>(
    disk: &D,
    snapshots: &[(String, Vec<u8>)],
    before: u64,
) -> Result<(), Lost> {
    for (address, snapshot) in snapshots {
        replace_snapshot(disk, address, snapshot)?;
    }
    check_snapshots_reach(disk, before)?;
    retire(
        disk,
        present(disk)?.into_iter().filter(|file| *file < before),
    )
}

/// Checks that the snapshots on the disk need no file of the log before this one. It takes nothing else from memory, because a
/// fault can empty a list of snapshots, or make a write report success although it has not happened.
fn check_snapshots_reach<D: Disk>(disk: &D, file: u64) -> Result<(), Unusable> {
    let stored = header(disk, file)?;
    let processes = stored.header.processes.iter();
    for address in processes.filter(|it| stored.epoch_of(it) > Some(0)) {
        let (name, mut start) = (snapshot_name(address), [0; EPOCH_AT + 8]);
        let read = disk
            .reader(&name)
            .and_then(|mut file| file.read_exact(&mut start));
        read.map_err(|error| Unusable::Io(name.clone(), error))?;
        if word(&start, EPOCH_AT) < stored.epoch_of(address) {
            return Err(Unusable::Io(name, Damaged("the new snapshot").into()));
        }
    }
    Ok(())
}

/// Drops files of the log, and keeps the last one for reuse.
fn retire<D: Disk>(disk: &D, files: impl IntoIterator<Item = u64>) -> Result<(), Lost> {
    for name in files.into_iter().map(name) {
        disk.rename(&name, SPARE)
            .map_err(|error| Unusable::Io(name, error))?;
    }
    Ok(())
}

/// Merges the log's files before `before` into the snapshots, and keeps only the last one, for reuse. Returns the total
/// size of the snapshots.
///
/// The merge runs twice. Each snapshot gets the bytes of the second run and the CRC of the first, so a fault in either
/// run is detected when the file is read back.
pub fn compact<D: Disk>(disk: &D, processes: &[Origin], before: u64) -> Result<u64, Lost> {
    compact_with(disk, processes, before, |_| ())
}

/// Like [`compact`], but calls `before_run` with 0 and 1 before the two runs, which can then use different cores.
pub fn compact_with<D: Disk>(
    disk: &D,
    processes: &[Origin],
    before: u64,
    before_run: impl Fn(usize),
) -> Result<u64, Lost> {
    before_run(0);
    let (first, files) = merge(disk, processes, before, Vec::new())?;
    let crcs: Vec<Option<[u8; 4]>> = first
        .iter()
        .map(|bytes| bytes.last_chunk().copied())
        .collect();
    before_run(1);
    let (second, same_files) = merge(disk, black_box(processes), black_box(before), first)?;
    let (mut replaced, mut size) = (0, 0);
    for ((origin, mut snapshot), crc) in processes.iter().zip(second).zip(&crcs) {
        if let (Some(end), Some(crc)) = (snapshot.last_chunk_mut(), crc) {
            *end = *crc;
            replace_snapshot(disk, &origin.options.own_address, &snapshot)?;
            replaced = black_box(replaced + 1);
            size += snapshot.len() as u64;
        }
    }
    if files != same_files || replaced != black_box(processes).len() {
        return Err(Unusable::Memory(name(before)).into());
    }
    check_snapshots_reach(disk, before)?;
    retire(disk, files)?;
    Ok(size)
}

/// Returns a new snapshot for each process, and the numbers of the files that they cover. Reuses `buffers`.
fn merge<D: Disk>(
    disk: &D,
    processes: &[Origin],
    before: u64,
    buffers: Vec<Vec<u8>>,
) -> Result<(Vec<Vec<u8>>, Vec<u64>), Lost> {
    let lost = |address: &str, error| Lost::Process(address.to_owned(), RecoverError::Data(error));
    let mut buffers = buffers.into_iter();
    let mut merges = Vec::new();
    for origin in processes {
        let address = origin.options.own_address.as_str();
        let snapshot = read_snapshot(disk, address, buffers.next().unwrap_or_default())?;
        let merge = Merge::new(
            snapshot,
            version::most_state_words(&origin.program, &origin.options),
        );
        merges.push((address, merge.map_err(|error| lost(address, error))?));
    }
    let files = scan(disk, before, |address, record| {
        match merges.iter_mut().find(|(own, _)| *own == address) {
            Some((_, merge)) => merge.apply(record).map_err(|error| lost(address, error)),
            None => Ok(()),
        }
    })?;
    let next = header(disk, before)?;
    let mut snapshots = Vec::new();
    for (address, merge) in merges {
        let snapshot = merge.finish();
        if word(&snapshot, EPOCH_AT) < next.epoch_of(address) {
            let oldest = files.first().unwrap_or(&before);
            return Err(Unusable::Missing(name(oldest - 1)).into());
        }
        snapshots.push(snapshot);
    }
    Ok((snapshots, files))
}
