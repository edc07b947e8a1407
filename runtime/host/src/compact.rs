//! Snapshots: checking them, and restoring processes from them and the log.

use crate::batch::word;
use crate::config::ModeName;
use crate::disk::Disk;
use crate::guard::Damaged;
use crate::log::{Log, Unusable, header_of, name, unreadable};
use crate::machine::{Machine, Restoring, Saved, verified};
use crate::version;
use pasc_vm::Program;
use pasc_vm::process::{Failure, Options};
use pasc_vm::record::contents::Contents;
use pasc_vm::record::stream::{Image, Reader, flaw};
use pasc_vm::recovery::{RecoverError, RecoveryError};
use pasc_vm::trap::Trap;
use std::io::{self, Read};
use std::ops::Range;

/// What names of snapshots begin with.
const SNAPSHOT: &str = "snapshot-";
/// The CRC-32 of any bytes that end with their own CRC-32.
pub const RESIDUE: u32 = 0x2144_df1c;

/// The offset of the epoch in a snapshot, which is the second word of the state; see [`pasc_vm::record`].
pub const EPOCH_AT: usize = 32;
/// The word of the state that holds the epoch.
pub(crate) const EPOCH: usize = 1;

/// A copy starts this many commits ahead of the state that it replaces. Recovery skips records from before a snapshot, so
/// replacing the snapshot's file is enough to adopt the copy, however long the old state goes on.
pub const EPOCH_GAP: u64 = 1 << 36;

/// The words of the state that hold the random generator.
pub const RANDOM: Range<usize> = 8..12;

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

impl Origin {
    /// The process with this state, which is converted unless it is that of a replicated service.
    pub fn resume(&self, state: Image) -> Result<Machine, RecoverError> {
        self.restoring(Saved::Image(state))?.finish()
    }

    fn restoring(&self, saved: Saved) -> Result<Restoring, RecoverError> {
        Restoring::of_saved(self.mode, verified(&self.program)?, &self.options, saved)
    }
}

/// Why a process does not come back.
#[derive(Debug, thiserror::Error)]
pub enum Lost {
    /// A file of the host is damaged or gone.
    #[error(transparent)]
    Files(#[from] Unusable),
    /// The snapshot or a record of a process is.
    #[error("`{file}`: {1}", file = snapshot_name(.0))]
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

/// Explains an error from reading the snapshot of a process.
pub(crate) fn bad_snapshot(address: &str, error: io::Error) -> Lost {
    match flaw(&error) {
        Some(flaw) => Lost::Process(address.to_owned(), RecoverError::Data(flaw)),
        None => unreadable(&snapshot_name(address), error).into(),
    }
}

/// Checks the snapshot of a process, without loading it.
pub fn check_snapshot(disk: &impl Disk, address: &str) -> Result<(), Lost> {
    let name = snapshot_name(address);
    let read = disk
        .reader(&name)
        .and_then(|mut file| Reader::new(&mut file)?.finish());
    read.map(drop).map_err(|error| bad_snapshot(address, error))
}

fn begin_restoring(disk: &impl Disk, address: &str, origin: &Origin) -> Result<Restoring, Lost> {
    let (name, whole) = (snapshot_name(address), &mut Vec::new());
    let saved = match disk
        .reader(&name)
        .and_then(|mut file| Image::read(&mut file))
    {
        // Format 1 cannot be read in pieces.
        Err(error) if flaw(&error) == Some(RecoveryError::Version) => {
            *whole = disk
                .read(&name)
                .map_err(|error| bad_snapshot(address, error))?;
            Saved::Bytes(whole)
        }
        image => Saved::Image(image.map_err(|error| bad_snapshot(address, error))?),
    };
    origin
        .restoring(saved)
        .map_err(|error| Lost::Process(address.to_owned(), error))
}

/// The process as it was after the last batch of a log. Also returns whether the state was converted, and so needs a new snapshot.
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
    let mut restoring = begin_restoring(disk, address, origin)?;
    log.replay(disk, address, |record| {
        restoring.replay(record).map_err(lost)
    })?;
    let is_upgrade = restoring.is_upgrade();
    let machine = restoring.finish().map_err(lost)?;
    // The conversion counts as a commit.
    check_reached(log, address, machine.epoch() - u64::from(is_upgrade))?;
    Ok((machine, is_upgrade))
}

fn check_reached(log: &Log, address: &str, epoch: u64) -> Result<(), Lost> {
    if Some(epoch) < log.required_epoch(address) {
        let oldest = log.segments.first().map_or(1, |oldest| oldest.header.file);
        return Err(Unusable::Missing(name(oldest.saturating_sub(1))).into());
    }
    Ok(())
}

/// The state of a process after the last batch of a log, without its program.
pub fn load_contents(disk: &impl Disk, log: &Log, address: &str) -> Result<Contents, Lost> {
    let lost = |error| Lost::Process(address.to_owned(), RecoverError::Data(error));
    let image = disk
        .reader(&snapshot_name(address))
        .and_then(|mut file| Image::read(&mut file));
    let mut contents =
        Contents::new(image.map_err(|error| bad_snapshot(address, error))?).map_err(lost)?;
    log.replay(disk, address, |record| {
        contents.replay(record).map_err(lost)
    })?;
    check_reached(log, address, contents.epoch()).map(|()| contents)
}

/// Gives a process the random generator that it would have after a first start. Otherwise, all processes that are
/// restored from one backup would draw the same numbers, and repeat those that the original has drawn since.
pub fn reseed(machine: Machine, origin: &Origin) -> Result<Machine, RecoverError> {
    let Origin {
        program,
        mode,
        options,
    } = origin;
    // The members of a replicated service must all draw the same numbers, so its log reseeds it.
    if version::is_replicated(program) {
        return Ok(machine);
    }
    let fresh = Machine::start(*mode, program, options).map_err(RecoverError::Start)?;
    let fresh = fresh.into_image().map_err(RecoverError::Failure)?;
    let image = machine.into_image().map_err(RecoverError::Failure)?;
    let generator = std::array::from_fn(|index| fresh.words[RANDOM.start + index]);
    let mut machine = origin.resume(image)?;
    let trap = |_| RecoverError::Failure(Failure::Trap(Trap::State));
    machine.set_generator(&generator).map_err(trap)?;
    Ok(machine)
}

/// Checks that the snapshots on the disk need no file of the log before this one. It takes nothing else from memory, because a
/// fault can empty a list of snapshots, or make a write report success although it has not happened.
pub fn check_snapshots_reach<D: Disk>(disk: &D, file: u64) -> Result<(), Unusable> {
    let header = header_of(disk, file)?;
    let processes = header.processes.iter();
    for address in processes.filter(|it| header.epoch_of(it) > Some(0)) {
        let (name, mut start) = (snapshot_name(address), [0; EPOCH_AT + 8]);
        let read = disk
            .reader(&name)
            .and_then(|mut file| file.read_exact(&mut start));
        read.map_err(|error| Unusable::Io(name.clone(), error))?;
        if word(&start, EPOCH_AT) < header.epoch_of(address) {
            return Err(Unusable::Io(name, Damaged("the new snapshot").into()));
        }
    }
    Ok(())
}
