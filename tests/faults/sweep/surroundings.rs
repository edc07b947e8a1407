//! All that a trial shares with the reference run: files, the offsets of descriptors, and pipes. They are put back after each trial.

#![allow(
    unsafe_code,
    reason = "nix cannot copy the descriptors of another process"
)]

use crate::tracee::descriptor_for;
use nix::libc;
use nix::unistd::Pid;
use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq)]
pub(crate) struct Entry {
    /// `None` for anything but a regular file.
    pub(crate) bytes: Option<Vec<u8>>,
    pub(crate) mode: u32,
    inode: u64,
}

/// Everything in a folder, by its relative path.
pub(crate) type Tree = BTreeMap<PathBuf, Entry>;

pub(crate) fn read_tree(folder: &Path) -> Tree {
    let mut tree = Tree::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(inner) = folders.pop() {
        for found in fs::read_dir(folder.join(&inner)).unwrap().flatten() {
            let metadata = found.metadata().unwrap();
            let name = inner.join(found.file_name());
            if metadata.is_dir() {
                folders.push(name.clone());
            }
            let entry = Entry {
                bytes: metadata
                    .is_file()
                    .then(|| fs::read(found.path()).unwrap_or_default()),
                mode: metadata.mode() & 0o7777,
                inode: metadata.ino(),
            };
            tree.insert(name, entry);
        }
    }
    tree
}

/// The files of a folder. A link to each keeps its inode, which the reference run may have open.
pub(crate) struct SavedFiles {
    folder: PathBuf,
    pub(crate) tree: Tree,
}

impl SavedFiles {
    pub(crate) fn of(folder: &Path) -> SavedFiles {
        let saved = SavedFiles {
            folder: folder.to_owned(),
            tree: read_tree(folder),
        };
        for (name, entry) in saved.tree.iter().filter(|(_, entry)| entry.bytes.is_some()) {
            // It fails if the link exists.
            let _ = fs::hard_link(folder.join(name), saved.link(entry));
        }
        saved
    }

    fn link(&self, entry: &Entry) -> PathBuf {
        self.folder.with_file_name(format!("inode-{}", entry.inode))
    }

    pub(crate) fn restore(&self, found: &Tree) {
        for (name, entry) in found.iter().rev() {
            if self
                .tree
                .get(name)
                .is_none_or(|old| old.inode != entry.inode)
            {
                let path = self.folder.join(name);
                fs::remove_file(&path)
                    .or_else(|_| fs::remove_dir(&path))
                    .unwrap();
            }
        }
        for (name, old) in self
            .tree
            .iter()
            .filter(|(name, old)| found.get(*name) != Some(old))
        {
            let path = self.folder.join(name);
            match &old.bytes {
                Some(bytes) => {
                    let _ = fs::hard_link(self.link(old), &path);
                    fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
                    File::options()
                        .write(true)
                        .truncate(true)
                        .open(&path)
                        .unwrap()
                        .write_all(bytes)
                        .unwrap();
                }
                None => fs::create_dir_all(&path).unwrap(),
            }
            fs::set_permissions(&path, Permissions::from_mode(old.mode)).unwrap();
        }
    }
}

/// Takes all that is in a pipe, through any of its descriptors, and leaves these bytes instead.
pub(crate) fn exchange(pipe: &impl AsRawFd, new: &[u8]) -> Vec<u8> {
    let mut options = File::options();
    options
        .read(true)
        .write(true)
        .custom_flags(libc::O_NONBLOCK);
    let mut both_ends = options
        .open(format!("/proc/self/fd/{}", pipe.as_raw_fd()))
        .unwrap();
    let mut old = Vec::new();
    // It ends with `WouldBlock`.
    let _ = both_ends.read_to_end(&mut old);
    both_ends.write_all(new).unwrap();
    old
}

enum Position {
    Offset(u64),
    Pipe(Vec<u8>),
}

pub(crate) struct SavedDescriptors(Vec<(File, Position)>);

impl SavedDescriptors {
    pub(crate) fn of(process: Pid) -> SavedDescriptors {
        let owner = descriptor_for(process);
        let mut saved = Vec::new();
        for entry in fs::read_dir(format!("/proc/{process}/fd"))
            .unwrap()
            .flatten()
        {
            let number: i32 = entry.file_name().to_str().unwrap().parse().unwrap();
            // SAFETY: the call takes three numbers.
            let copy =
                unsafe { libc::syscall(libc::SYS_pidfd_getfd, owner.as_raw_fd(), number, 0) };
            assert!(copy >= 0);
            // SAFETY: the descriptor is new.
            let mut file = unsafe { File::from_raw_fd(copy as i32) };
            if file.metadata().unwrap().file_type().is_fifo() {
                let bytes = exchange(&file, &[]);
                exchange(&file, &bytes);
                saved.push((file, Position::Pipe(bytes)));
            } else if let Ok(offset) = file.stream_position() {
                saved.push((file, Position::Offset(offset)));
            }
        }
        SavedDescriptors(saved)
    }

    pub(crate) fn restore(&mut self) {
        for (file, position) in &mut self.0 {
            match position {
                Position::Offset(offset) => _ = file.seek(SeekFrom::Start(*offset)),
                Position::Pipe(bytes) => _ = exchange(file, bytes),
            }
        }
    }
}
