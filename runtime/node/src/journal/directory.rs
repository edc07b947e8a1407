//! A data directory as a whole: locking, setting aside and emptying it.
//!
//! Only files with the names that a node gives them are ever touched. Anything else in the directory is the user's.

use super::files::{
    Files, UNFINISHED, create_directory, create_file, links, parent, sync_directory,
};
use super::notes::{CLOCK, IDENTITY};
use super::room::RESERVE;
use pasc_host::disk::Disk;
use pasc_host::log::{MARK, SPARE};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The file that earlier releases lock.
const LOCK: &str = "lock";
/// Exists while a directory is being set up or emptied. The other files then hold nothing of value.
const BLANK: &str = "blank";
/// How many copies of a diverged directory are kept.
const MOST_COPIES: u32 = 8;

/// Keeps other nodes out of a directory until it is dropped.
pub(super) struct Lock {
    _directory: File,
    file: Option<File>,
}

impl Lock {
    /// Locks a directory without changing it.
    pub(super) fn new(directory: &Path) -> io::Result<Lock> {
        let file = OpenOptions::new()
            .write(true)
            .open(directory.join(LOCK))
            .ok();
        // A linked file is shared with a backup, or with the original of this backup, so its lock says nothing.
        let file = file.filter(|file| links(file).is_ok_and(|links| links == 1));
        Ok(Lock {
            _directory: locked(File::open(directory)?)?,
            file: file.map(locked).transpose()?,
        })
    }

    /// Also keeps earlier releases out, and makes the files that they wrote private.
    pub(super) fn claim(&mut self, directory: &Path) -> io::Result<()> {
        if self.file.is_none() {
            self.file = Some(locked(create_file(&directory.join(LOCK))?)?);
        }
        #[cfg(unix)]
        for path in own_files(directory)?
            .iter()
            .map(|name| directory.join(name))
            .chain([directory.into()])
        {
            let mode = if path.is_dir() { 0o700 } else { 0o600 };
            // A mounted volume may belong to somebody else.
            let _ = fs::set_permissions(path, fs::Permissions::from_mode(mode));
        }
        Ok(())
    }
}

fn locked(file: File) -> io::Result<File> {
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(fs::TryLockError::WouldBlock) => {
            Err(io::Error::other("another node uses this directory"))
        }
        Err(fs::TryLockError::Error(error)) => Err(error),
    }
}

/// The names of the node's files in a directory.
pub fn own_files(directory: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        let name = entry?.file_name().into_string().ok();
        names.extend(name.filter(|name| is_own(name, &directory.join(name))));
    }
    names.sort();
    Ok(names)
}

fn is_own(name: &str, path: &Path) -> bool {
    let is_unfinished = name.ends_with(UNFINISHED);
    let name = name.strip_suffix(UNFINISHED).unwrap_or(name);
    path.is_file()
        && match name.split_once('-') {
            Some(("log", number)) => number.parse::<u64>().is_ok(),
            // Its first bytes may not be written yet.
            Some(("snapshot" | "next", address)) if is_unfinished => {
                !address.contains(['.', ' ', '~'])
            }
            Some(("snapshot" | "next", address)) => {
                let mut magic = [0; 4];
                let read = File::open(path).and_then(|mut file| file.read_exact(&mut magic));
                !address.contains(['.', ' ', '~'])
                    && read.is_ok()
                    && magic == pasc_vm::record::SNAPSHOT_MAGIC
            }
            _ => [LOCK, MARK, SPARE, RESERVE, IDENTITY, CLOCK].contains(&name),
        }
}

/// Deletes the node's files. If that is interrupted, the next start finishes it.
pub(super) fn blank(directory: &Path) -> io::Result<()> {
    if !is_blank(directory) {
        io::Write::write_all(&mut create_file(&directory.join(BLANK))?, BLANK_TEXT)?;
        File::open(directory.join(BLANK))?.sync_all()?;
        sync_directory(directory)?;
    }
    let mut names = own_files(directory)?
        .into_iter()
        .filter(|name| name != LOCK);
    names.try_for_each(|name| fs::remove_file(directory.join(name)))
}

/// Deletes what an interrupted write has left behind.
pub(super) fn remove_unfinished(directory: &Path) -> io::Result<()> {
    let is_unfinished = |name: &String| name.ends_with(UNFINISHED) || name.starts_with("next-");
    let mut names = own_files(directory)?.into_iter().filter(is_unfinished);
    names.try_for_each(|name| fs::remove_file(directory.join(name)))
}

const BLANK_TEXT: &[u8] = b"pasc will set up this directory from scratch\n";

pub(super) fn is_blank(directory: &Path) -> bool {
    fs::read(directory.join(BLANK)).is_ok_and(|text| text == BLANK_TEXT)
}

/// Marks a directory as set up.
pub(super) fn finish(directory: &Path) -> io::Result<()> {
    fs::remove_file(directory.join(BLANK))?;
    sync_directory(directory)
}

/// Deletes the saved state in these data directories, and nothing else. If a node is running in any of them, nothing is
/// deleted.
pub fn delete_state(directories: &[PathBuf]) -> Result<(), (&Path, io::Error)> {
    let existing = || {
        directories
            .iter()
            .map(PathBuf::as_path)
            .filter(|path| path.exists())
    };
    let locks = existing().map(|path| Lock::new(path).map_err(|error| (path, error)));
    let _locks = locks.collect::<Result<Vec<_>, _>>()?;
    existing().try_for_each(|path| blank(path).map_err(|error| (path, error)))
}

/// Whether a data directory holds anything that a node has saved.
pub fn has_state(directory: &Path) -> io::Result<bool> {
    let is_used = directory.exists() && !is_blank(directory);
    Ok(is_used && own_files(directory)?.iter().any(|name| name != LOCK))
}

/// Moves the saved state into a directory beside this one, or inside it if it is a mount point or a link. Returns its path, and
/// fails if a node is running.
pub fn set_state_aside(directory: &Path) -> io::Result<PathBuf> {
    let _lock = Lock::new(directory)?;
    let aside = sibling(directory, "replaced", u32::MAX)?;
    if !directory.is_symlink() {
        match fs::rename(directory, &aside) {
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {}
            renamed => return renamed.map(|()| aside),
        }
    }
    let inside = sibling(&directory.join("files"), "replaced", u32::MAX)?;
    let inside = link_files(directory, inside)?;
    blank(directory).map(|()| inside)
}

/// Moves a damaged directory out of the way, and returns its new path.
pub(super) fn move_aside(directory: &Path) -> io::Result<PathBuf> {
    let aside = sibling(directory, "damaged", u32::MAX)?;
    fs::rename(directory, &aside)?;
    Ok(aside)
}

/// Keeps the present files in a second directory, and returns its path. Nothing may write to them meanwhile.
pub(super) fn copy_aside(directory: &Path) -> io::Result<PathBuf> {
    link_files(directory, sibling(directory, "diverged", MOST_COPIES)?)
}

/// The same for damaged files. If the directory is a disk of its own, or its parent is read-only, they stay inside it.
pub(super) fn keep_damaged(directory: &Path) -> io::Result<PathBuf> {
    let device = |path: &Path| Ok::<_, io::Error>(fs::metadata(path)?.dev());
    let beside = sibling(directory, "damaged", u32::MAX)?;
    let is_near = device(directory)? == device(parent(&beside))?;
    match is_near && create_directory(&beside).is_ok() {
        true => link_files(directory, beside),
        false => link_files(
            directory,
            sibling(&directory.join("files"), "damaged", u32::MAX)?,
        ),
    }
}

fn link_files(directory: &Path, aside: PathBuf) -> io::Result<PathBuf> {
    create_directory(&aside)?;
    // A snapshot whose first bytes are damaged does not count as the node's own.
    let mut names = Files::new(directory).list()?;
    names.retain(|name| name.starts_with("snapshot-") || is_own(name, &directory.join(name)));
    for name in names {
        let (from, to) = (directory.join(&name), aside.join(&name));
        let is_needed = ![LOCK, SPARE, RESERVE].contains(&&*name);
        if is_needed && fs::hard_link(&from, &to).is_err() {
            let copied = fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all());
            copied.inspect_err(|_| _ = fs::remove_dir_all(&aside))?;
        }
    }
    sync_directory(&aside)?;
    Ok(aside)
}

fn sibling(directory: &Path, reason: &str, most: u32) -> io::Result<PathBuf> {
    let mut paths =
        (1..=most).map(|number| directory.with_added_extension(format!("{reason}-{number}")));
    let full = || io::Error::other(format!("there are already {most} copies"));
    paths.find(|path| !path.exists()).ok_or_else(full)
}
