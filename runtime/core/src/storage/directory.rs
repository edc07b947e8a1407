//! A data directory as a whole: locking, setting aside and emptying it.
//!
//! Only files with the names that a node gives them are ever touched. Anything else in the directory is the user's.

use super::files::{Files, UNFINISHED, parent};
use super::notes::{CLOCK, IDENTITY};
use super::room::RESERVE;
use crate::system::{Access, File};
use pasc_host::disk::Disk;
use pasc_host::log::{MARK, SPARE};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The file that earlier releases lock.
const LOCK: &str = "lock";
/// Exists while a directory is being set up or emptied. The other files then hold nothing of value.
const BLANK: &str = "blank";
/// How many copies of a diverged directory are kept.
const MOST_COPIES: u32 = 8;

/// Keeps other nodes out of a directory until it is dropped.
pub struct Lock {
    _directory: Box<dyn File>,
    file: Option<Box<dyn File>>,
}

impl Lock {
    /// Locks a directory without changing it.
    pub fn new(files: &Files) -> io::Result<Lock> {
        let file = files.writable(LOCK).ok();
        // A linked file is shared with a backup, or with the original of this backup, so its lock says nothing.
        let file = file.filter(|file| file.metadata().is_ok_and(|it| it.links == 1));
        Ok(Lock {
            _directory: locked(files.system().open(files.path(), Access::Read)?)?,
            file: file.map(locked).transpose()?,
        })
    }

    /// Also keeps earlier releases out, and makes the files that they wrote private.
    pub fn claim(&mut self, files: &Files) -> io::Result<()> {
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
    let mut names = files.system().list(files.path())?;
    names.retain(|name| is_own(files, name));
    names.sort();
    Ok(names)
}

fn is_own(files: &Files, entry: &str) -> bool {
    let is_unfinished = entry.ends_with(UNFINISHED);
    let name = entry.strip_suffix(UNFINISHED).unwrap_or(entry);
    files.metadata(entry).is_ok_and(|it| it.is_file)
        && match name.split_once('-') {
            Some(("log", number)) => number.parse::<u64>().is_ok(),
            // Its first bytes may not be written yet.
            Some(("snapshot" | "next", address)) if is_unfinished => {
                !address.contains(['.', ' ', '~'])
            }
            Some(("snapshot" | "next", address)) => {
                let mut magic = [0; 4];
                let read = files
                    .readable(entry)
                    .and_then(|mut file| file.read_exact(&mut magic));
                !address.contains(['.', ' ', '~'])
                    && read.is_ok()
                    && magic == pasc_vm::record::SNAPSHOT_MAGIC
            }
            _ => [LOCK, MARK, SPARE, RESERVE, IDENTITY, CLOCK].contains(&name),
        }
}

/// Deletes the node's files. If that is interrupted, the next start finishes it.
pub fn blank(files: &Files) -> io::Result<()> {
    if !is_blank(files) {
        let file = files.create_file(BLANK)?;
        file.write_all_at(BLANK_TEXT, 0)?;
        file.sync_all()?;
        files.sync()?;
    }
    let mut names = own_files(files)?.into_iter().filter(|name| name != LOCK);
    names.try_for_each(|name| files.remove(&name))
}

/// Deletes what an interrupted write has left behind.
pub fn remove_unfinished(files: &Files) -> io::Result<()> {
    let is_unfinished = |name: &String| name.ends_with(UNFINISHED) || name.starts_with("next-");
    let mut names = own_files(files)?.into_iter().filter(is_unfinished);
    names.try_for_each(|name| files.remove(&name))
}

const BLANK_TEXT: &[u8] = b"pasc will set up this directory from scratch\n";

pub fn is_blank(files: &Files) -> bool {
    files.read(BLANK).is_ok_and(|text| text == BLANK_TEXT)
}

/// Marks a directory as set up.
pub fn finish(files: &Files) -> io::Result<()> {
    files.remove(BLANK)?;
    files.sync()
}

/// Whether a data directory holds anything that a node has saved.
pub fn has_state(files: &Files) -> io::Result<bool> {
    let is_used = files.exists() && !is_blank(files);
    Ok(is_used && own_files(files)?.iter().any(|name| name != LOCK))
}

/// Moves the saved state into a directory beside this one, or inside it if it is a mount point or a link. Returns its path, and
/// fails if a node is running.
pub fn set_state_aside(files: &Files) -> io::Result<PathBuf> {
    let _lock = Lock::new(files)?;
    let aside = sibling(files, "replaced", u32::MAX)?;
    if !files.system().is_symlink(files.path()) {
        match files.system().rename(files.path(), &aside) {
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {}
            renamed => return renamed.map(|()| aside),
        }
    }
    let inside = sibling(&files.at(&files.path().join("files")), "replaced", u32::MAX)?;
    let inside = link_files(files, inside)?;
    blank(files).map(|()| inside)
}

/// Moves a damaged directory out of the way, and returns its new path.
pub fn move_aside(files: &Files) -> io::Result<PathBuf> {
    let aside = sibling(files, "damaged", u32::MAX)?;
    files.system().rename(files.path(), &aside)?;
    Ok(aside)
}

/// Keeps the present files in a second directory, and returns its path. Nothing may write to them meanwhile.
pub fn copy_aside(files: &Files) -> io::Result<PathBuf> {
    link_files(files, sibling(files, "diverged", MOST_COPIES)?)
}

/// The same for damaged files. If the directory is a disk of its own, or its parent is read-only, they stay inside it.
pub fn keep_damaged(files: &Files) -> io::Result<PathBuf> {
    let device = |path: &Path| Ok::<_, io::Error>(files.system().metadata(path)?.id.0);
    let beside = sibling(files, "damaged", u32::MAX)?;
    let is_near = device(files.path())? == device(parent(&beside))?;
    match is_near && files.at(&beside).create_directory().is_ok() {
        true => link_files(files, beside),
        false => link_files(
            files,
            sibling(&files.at(&files.path().join("files")), "damaged", u32::MAX)?,
        ),
    }
}

fn link_files(files: &Files, aside: PathBuf) -> io::Result<PathBuf> {
    let (system, copy) = (files.system(), files.at(&aside));
    copy.create_directory()?;
    // A snapshot whose first bytes are damaged does not count as the node's own.
    let mut names = files.list()?;
    names.retain(|name| name.starts_with("snapshot-") || is_own(files, name));
    for name in names {
        let (from, to) = (files.path().join(&name), aside.join(&name));
        let is_needed = ![LOCK, SPARE, RESERVE].contains(&&*name);
        if is_needed && system.link(&from, &to).is_err() {
            copy_file(files, &copy, &name).inspect_err(|_| _ = system.remove_directory(&aside))?;
        }
    }
    copy.sync()?;
    Ok(aside)
}

fn sibling(files: &Files, reason: &str, most: u32) -> io::Result<PathBuf> {
    let mut paths = (1..=most).map(|number| {
        files
            .path()
            .with_added_extension(format!("{reason}-{number}"))
    });
    let full = || io::Error::other(format!("there are already {most} copies"));
    paths.find(|path| !files.at(path).exists()).ok_or_else(full)
}

fn copy_file(from: &Files, to: &Files, name: &str) -> io::Result<()> {
    let mut file = to.create_file(name)?;
    io::copy(&mut from.readable(name)?, &mut file)?;
    file.sync_all()
}
