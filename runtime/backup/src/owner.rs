//! Gives the files that root has restored to the user who runs the node.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

const ROOT: u32 = 0;

/// A user other than root, with a group.
#[derive(Clone, Copy)]
pub struct Owner {
    user: u32,
    group: u32,
}

impl Owner {
    /// The owner of the first of these directories that exists and is not root's. `None` unless this process runs as root.
    pub fn of(directories: &[&Path]) -> Option<Owner> {
        // A new pipe tells who this user is.
        let (end, _) = io::pipe().ok()?;
        let own = fs::File::from(std::os::fd::OwnedFd::from(end))
            .metadata()
            .ok()?;
        let mut found = directories.iter().flat_map(fs::metadata);
        let directory = found.find(|directory| directory.uid() != ROOT)?;
        (own.uid() == ROOT).then(|| Owner {
            user: directory.uid(),
            group: directory.gid(),
        })
    }

    /// Takes a file or directory over, if it exists and is root's. It follows no link, and leaves the content of a directory alone.
    pub fn take(self, path: &Path) -> io::Result<()> {
        match fs::symlink_metadata(path) {
            Ok(found) if found.uid() == ROOT => lchown(path, Some(self.user), Some(self.group)),
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}
