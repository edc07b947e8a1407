//! Where an output's path leads: to a file, which may not exist yet, or to a descriptor that the shell has opened.

pub use pasc_host::files::links::resolved;

use pasc_host::files::links::chain;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

const DESCRIPTORS: [&str; 4] = ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc/self/fd"];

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
