//! What is left of damaged files: the log up to its first damage, and the processes as they were at that point.

use crate::batch::Sealed;
use crate::compact::{Lost, Origin, load_from};
use crate::disk::Disk;
use crate::log::{Foreign, Header, Log, MARK, Segment, Unusable, name, present};
use crate::machine::Machine;
use crate::mark;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use std::io::{self, ErrorKind, Read};

/// The error that a disk reports for a sector that it cannot read. All Unix systems agree on the number.
const EIO: i32 = 5;

/// Whether the files are to blame, rather than the settings, the program or the machine.
pub fn is_damage(lost: &Lost) -> bool {
    use RecoveryError::{Damaged, Forgetful, Gap};
    match lost {
        Lost::Files(Unusable::Damaged { .. } | Unusable::Cut(_) | Unusable::Missing(_)) => true,
        Lost::Files(Unusable::Io(_, error)) => is_unreadable(error) || is_foreign(error),
        Lost::Process(_, RecoverError::Data(Damaged | Gap { .. } | Forgetful { .. })) => true,
        _ => false,
    }
}

fn is_foreign(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Foreign>())
}

fn is_unreadable(error: &io::Error) -> bool {
    error.raw_os_error() == Some(EIO)
}

/// The intact beginning of a log.
#[derive(Default)]
pub struct Salvage {
    /// The batches before the first damage.
    pub log: Log,
    /// The last batch that any file knows of.
    newest: u64,
}

impl Salvage {
    /// Reads whatever files there are. It fails only if something other than damage is in the way.
    /// Like [`Log::outline`], it keeps only what it takes to load processes.
    pub fn outline(disk: &impl Disk) -> Result<Salvage, Unusable> {
        let mut salvage = Salvage {
            log: Log::default(),
            newest: mark::synced(&read_until_damage(disk, MARK)?).unwrap_or(0),
        };
        let mut is_broken = false;
        for file in present(disk)? {
            let bytes = read_until_damage(disk, &name(file))?;
            let Some((header, start)) = Header::parse(&bytes) else {
                is_broken = true;
                continue;
            };
            header.check_version()?;
            // A new history begins here, so the snapshots may no longer be those of the earlier files.
            if header.nonce.is_some()
                && header.previous.is_none()
                && !salvage.log.segments.is_empty()
            {
                return Ok(Salvage::default());
            }
            let after = header.after;
            salvage.newest = salvage.newest.max(last_anywhere(&bytes[start..], after));
            if let Some(previous) = salvage.log.segments.last_mut() {
                is_broken |= previous.header.file + 1 != file
                    || previous.last < after
                    || !previous.precedes(&header);
                if !is_broken {
                    previous.end_at(after);
                    previous.shed();
                }
            }
            if !is_broken {
                let segment = Segment::read(header, start, bytes, None);
                salvage.log.segments.push(segment);
            }
        }
        if let Some(last) = salvage.log.segments.last_mut() {
            last.shed();
        }
        salvage.log.synced = salvage.log.last();
        Ok(salvage)
    }

    /// Loads the states that were saved under these addresses. If the log does not continue their snapshots, it is dropped.
    pub fn load(
        &mut self,
        disk: &impl Disk,
        heirs: &[(&str, Origin)],
    ) -> Result<Vec<Machine>, Lost> {
        let load = |log: &Log| -> Result<Vec<Machine>, Lost> {
            let each = heirs.iter();
            each.map(|(address, origin)| Ok(load_from(disk, log, address, origin)?.0))
                .collect()
        };
        load(&self.log).or_else(|lost| {
            if !is_damage(&lost) || self.log.segments.is_empty() {
                return Err(lost);
            }
            self.log = Log::default();
            load(&self.log)
        })
    }

    /// How many later batches are known to be lost, or `None` if the whole log is.
    pub fn lost_batches(&self) -> Option<u64> {
        (!self.log.segments.is_empty()).then(|| self.newest.saturating_sub(self.log.last()))
    }
}

/// A missing file is empty, and one with a bad sector ends there.
fn read_until_damage(disk: &impl Disk, name: &str) -> Result<Vec<u8>, Unusable> {
    let mut bytes = Vec::new();
    let reader = disk.reader(name);
    match reader.and_then(|mut file| file.read_to_end(&mut bytes)) {
        Err(error)
            if error.kind() != ErrorKind::NotFound
                && !is_unreadable(&error)
                && !is_foreign(&error) =>
        {
            Err(Unusable::Io(name.to_owned(), error))
        }
        _ => Ok(bytes),
    }
}

/// The last batch among these bytes, whatever lies between.
fn last_anywhere(mut bytes: &[u8], mut last: u64) -> u64 {
    while let Some(batch) = Sealed::find(bytes, last) {
        let start = batch.bytes.as_ptr().addr() - bytes.as_ptr().addr();
        (last, bytes) = (batch.number, &bytes[start + batch.bytes.len()..]);
    }
    last
}
