//! A data directory as a whole: locking and emptying it.
//!
//! Only files with the names that a node gives them are ever touched. Anything else in the directory is the user's.

use super::files::{Files, UNFINISHED, found};
use super::manifest::split_staged;
use super::notes::{CLOCK, IDENTITY, MANIFEST, OPTIONS, copies_of};
use super::room::RESERVE;
use crate::error::is_unreadable;
use crate::system::{Access, File};
use pasc_host::disk::Disk;
use pasc_host::guard::Damaged;
use pasc_host::log::{MARK, SPARE};
use std::hint::black_box;
use std::io::{self, Read};

/// The file that earlier releases lock.
pub(super) const LOCK: &str = "lock";
/// Exists while a directory is being set up or emptied. The other files then hold nothing of value.
const BLANK: &str = "blank";
/// Exists from the beginning of a restore until the directory has its new state. No node starts meanwhile.
pub const RESTORING: &str = "restoring";

/// Keeps other nodes out of a directory until it is dropped.
pub struct Lock {
    _directory: Box<dyn File>,
    file: Option<Box<dyn File>>,
}

impl Lock {
    /// Locks a directory without changing it.
    pub(crate) fn new(files: &Files) -> io::Result<Lock> {
        let file = files.writable(LOCK).ok();
        // A linked file is shared with a backup, or with the original of this backup, so its lock says nothing.
        let file = file.filter(|file| file.metadata().is_ok_and(|it| it.links == 1));
        Ok(Lock {
            _directory: locked(files.system().open(files.path(), Access::Read)?)?,
            file: file.map(locked).transpose()?,
        })
    }

    /// Also keeps earlier releases out, and makes the files that they wrote private.
    pub(crate) fn claim(&mut self, files: &Files) -> io::Result<()> {
        if self.file.is_none() {
            self.file = Some(locked(files.create_file(LOCK)?)?);
        }
        for name in own_files(files)? {
            files.system().make_private(&files.path().join(name));
        }
        files.system().make_private(files.path());
        Ok(())
    }
}

fn locked(file: Box<dyn File>) -> io::Result<Box<dyn File>> {
    match file.try_lock()? {
        true => Ok(file),
        false => Err(io::Error::other("another node uses this directory")),
    }
}

/// The names of the node's files in a directory.
pub fn own_files(files: &Files) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for name in files.system().list(files.path())? {
        if is_own(files, &name) && found(files.metadata(&name))?.is_some_and(|it| it.is_file) {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

fn is_own(files: &Files, entry: &str) -> bool {
    let name = entry
        .strip_suffix(UNFINISHED)
        .or(split_staged(entry).map(|(_, name)| name))
        .unwrap_or(entry);
    match name.split_once('-') {
        Some(("log", number)) => number.parse::<u64>().is_ok(),
        // The first bytes of an unfinished file may not be written yet.
        Some(("snapshot" | "next", address)) => {
            !address.contains(['.', ' ', '~']) && (name != entry || may_be_snapshot(files, entry))
        }
        _ => {
            [LOCK, MARK, SPARE, RESERVE].contains(&name)
                || [IDENTITY, CLOCK, MANIFEST, OPTIONS]
                    .into_iter()
                    .flat_map(copies_of)
                    .any(|own| own == name)
        }
    }
}

fn may_be_snapshot(files: &Files, name: &str) -> bool {
    let mut magic = [0; 4];
    match files
        .readable(name)
        .and_then(|mut file| file.read_exact(&mut magic))
    {
        Ok(()) => magic == pasc_vm::record::SNAPSHOT_MAGIC,
        Err(error) => is_unreadable(&error),
    }
}

/// Deletes the node's files. If that is interrupted, the next start finishes it.
pub(crate) fn blank(files: &Files) -> io::Result<()> {
    // An earlier attempt may have left the file unsynced, so it is written in any case.
    let file = if is_blank(files)? {
        files.writable(BLANK)?
    } else {
        files.create_file(BLANK)?
    };
    file.write_all_at(BLANK_TEXT, 0)?;
    file.sync_all()?;
    files.sync()?;
    let mut names = own_files(files)?.into_iter().filter(|name| name != LOCK);
    names.try_for_each(|name| files.remove(&name))
}

/// Like [`blank`], for a directory in which the caller has found no state. It checks that again, so that a flipped flag cannot delete data.
pub(crate) fn blank_unused(files: &Files) -> io::Result<()> {
    match has_state(black_box(files))? {
        true => Err(Damaged("the list of the node's files").into()),
        false => blank(files),
    }
}

const BLANK_TEXT: &[u8] = b"pasc will set up this directory from scratch\n";

pub(crate) fn is_blank(files: &Files) -> io::Result<bool> {
    let has_its_length = found(files.metadata(BLANK))?
        .is_some_and(|it| it.is_file && it.length == BLANK_TEXT.len() as u64);
    let has_its_text = || {
        files
            .read(BLANK)
            .map(|text| text == BLANK_TEXT)
            .or_else(|error| {
                if is_unreadable(&error) {
                    Ok(true)
                } else {
                    Err(error)
                }
            })
    };
    Ok(has_its_length && has_its_text()?)
}

/// Marks a directory as set up.
pub(crate) fn finish(files: &Files) -> io::Result<()> {
    files.remove(BLANK)?;
    files.sync()
}

/// Whether a data directory holds anything that a node has saved.
pub fn has_state(files: &Files) -> io::Result<bool> {
    let is_used = found(files.system().metadata(files.path()))?.is_some() && !is_blank(files)?;
    let is_saved = |name: &String| {
        ![LOCK, OPTIONS].contains(&name.as_str())
            && split_staged(name).is_none()
            && !name.ends_with(UNFINISHED)
    };
    Ok(is_used && own_files(files)?.iter().any(is_saved))
}

/// Whether a directory holds nothing, or only what a node writes before it first saves its state.
pub fn is_unused(files: &Files) -> io::Result<bool> {
    let own = own_files(files)?;
    let names = files.system().list(files.path())?;
    Ok(!has_state(files)? && names.iter().all(|name| name == BLANK || own.contains(name)))
}

/// Why no node may start in this directory, if a restore has not finished.
pub fn unfinished_restore(files: &Files) -> io::Result<Option<String>> {
    let explain = |_| {
        format!(
            "a restore of {} did not finish. Repeat it with `--replace`. To start with what the directory holds now, which can be \
             the old data or nothing, delete {}",
            files.path().display(),
            files.path().join(RESTORING).display()
        )
    };
    Ok(found(files.metadata(RESTORING))?.map(explain))
}

/// Deletes the saved state in these directories, unless a node is running in any of them. The error has the index of its directory.
pub fn delete_state(all: &[Files]) -> Result<(), (usize, io::Error)> {
    let existing = || all.iter().enumerate().filter(|(_, files)| files.exists());
    let locks = existing().map(|(index, files)| Lock::new(files).map_err(|error| (index, error)));
    let _locks = locks.collect::<Result<Vec<_>, _>>()?;
    existing().try_for_each(|(index, files)| {
        let deleted = blank(files).and_then(|()| found(files.remove(RESTORING)));
        deleted.map(drop).map_err(|error| (index, error))
    })
}
