//! Where an output's path leads: to a file, which may not exist yet, or to a descriptor that the shell has opened.

use std::fs::File;
use std::io;
use std::path::{Component, Path, PathBuf};

/// The limit of Linux.
const MAX_LINKS: usize = 40;
const DESCRIPTORS: [&str; 4] = ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc/self/fd"];

/// The path itself, and then the target of each link in turn.
fn chain(path: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let target = |link: &PathBuf| Some(link.with_file_name(link.read_link().ok()?));
    std::iter::successors(Some(path.to_owned()), target).take(MAX_LINKS)
}

/// The one absolute path of a file, even if it does not exist yet.
pub fn resolved(path: &Path) -> PathBuf {
    let mut whole = PathBuf::new();
    for part in Path::new(".").join(path).components() {
        if part == Component::ParentDir {
            whole.pop();
        } else {
            whole.push(part);
        }
        whole = chain(&whole).last().unwrap_or(whole);
        whole = whole.canonicalize().unwrap_or(whole);
    }
    whole
}

/// The name of the descriptor, such as `/dev/stdout`, if the path leads to one.
pub(crate) fn descriptor(path: &Path) -> Option<PathBuf> {
    chain(path).find(|path| DESCRIPTORS.iter().any(|start| path.starts_with(start)))
}

/// Opens a descriptor's file so that writing continues where the shell's other commands have stopped.
pub(crate) fn open_descriptor(name: &Path) -> io::Result<File> {
    // Opening it again would give it a position of its own, so later commands would overwrite this one's bytes.
    #[cfg(unix)]
    {
        use std::os::fd::AsFd;
        match name.file_name().and_then(|name| name.to_str()) {
            Some("stdout" | "1") => return Ok(io::stdout().as_fd().try_clone_to_owned()?.into()),
            Some("stderr" | "2") => return Ok(io::stderr().as_fd().try_clone_to_owned()?.into()),
            _ => {}
        }
    }
    File::options().append(true).open(name)
}
