//! Reads the files of a running node back from the disk, slowly, and has damaged ones replaced.

use super::cut::Cut;
use super::writer::Shared;
use pasc_host::log::Unusable;
use pasc_host::verify::verify;
use std::io::{self, ErrorKind, Read};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Reading takes this long for each byte, which leaves the disk to the log: about 30 MB/s.
const TIME_PER_BYTE: Duration = Duration::from_nanos(32);

/// It must not keep the files of a node that has stopped.
pub(crate) struct FileChecker(pub(super) Weak<Shared>);

impl FileChecker {
    /// Returns whether the check came to a result.
    pub(crate) fn check(&self, cut: io::Result<Cut>) -> bool {
        let verified = match cut {
            Ok(Cut(files)) => verify(files.into_iter().map(|(name, length, file)| {
                self.with_node(|shared| drop_from_cache(&shared.directory().join(&name)));
                (name, Slow(file.take(length)))
            })),
            Err(error) => Err(Unusable::Io("the data directory".to_owned(), error)),
        };
        let Err(problem) = verified else {
            return true;
        };
        let lacks_descriptors = matches!(&problem, Unusable::Io(_, error)
            if crate::error::lacks_descriptors(error) || error.kind() == ErrorKind::OutOfMemory);
        if !lacks_descriptors {
            self.with_node(|shared| {
                shared.found_damage(&format!("found damaged files: {problem}"))
            });
        }
        !lacks_descriptors
    }

    fn with_node(&self, act: impl FnOnce(&Arc<Shared>)) {
        self.0.upgrade().as_ref().map(act);
    }
}

/// Otherwise a check would only see the system's cache.
fn drop_from_cache(path: &std::path::Path) {
    #[cfg(target_os = "linux")]
    if let Ok(file) = std::fs::File::open(path) {
        use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
        let _ = posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
    }
    let _ = path;
}

struct Slow<R>(R);

impl<R: Read> Read for Slow<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(into)?;
        crate::watchdog::sleep(TIME_PER_BYTE * count as u32);
        Ok(count)
    }
}
