//! Keeps a node going when its disk is full.
//!
//! The file `reserve` holds space that the log gets once the disk has no other. That leaves time to tell the processes,
//! which can then refuse writes and still answer reads. When the reserve is used up, the log waits until there is room.

use super::files::create_file;
use crate::error::is_full;
use pasc_host::log::SPARE;
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

pub(super) const RESERVE: &str = "reserve";
const RESERVE_BYTES: u64 = 4 << 20;
/// What must stay free beside the reserve or a large new file, so that the disk is not full again at once.
const MARGIN: u64 = 1 << 20;
/// A smaller reserve is given up whole.
const LEAST_BYTES: u64 = 64 << 10;
const RETRY: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(super) struct Room {
    directory: PathBuf,
    is_lacking: AtomicBool,
    /// Whether a write waits for room, instead of failing. It does not while the node starts or stops.
    is_patient: AtomicBool,
}

/// Fails if a large file would leave too little for the log.
pub(super) fn check_fits(directory: &Path, bytes: u64) -> io::Result<()> {
    match bytes < MARGIN || free_bytes(directory).is_none_or(|free| free >= bytes + MARGIN) {
        true => Ok(()),
        false => {
            let text = format!("the disk has no room for {} MiB", (bytes + MARGIN) >> 20);
            Err(io::Error::new(ErrorKind::StorageFull, text))
        }
    }
}

/// Some file systems do not tell.
#[allow(
    clippy::useless_conversion,
    reason = "the types differ between systems"
)]
fn free_bytes(directory: &Path) -> Option<u64> {
    let disk = nix::sys::statvfs::statvfs(directory).ok()?;
    let free = u64::from(disk.blocks_available()).saturating_mul(disk.fragment_size());
    (disk.blocks() > 0).then_some(free)
}

impl Room {
    pub(super) fn new(directory: &Path) -> Room {
        Room {
            directory: directory.to_owned(),
            is_lacking: AtomicBool::new(false),
            is_patient: AtomicBool::new(false),
        }
    }

    /// Whether the reserve is no longer whole.
    pub(super) fn is_lacking(&self) -> bool {
        self.is_lacking.load(SeqCst)
    }

    pub(super) fn set_patience(&self, is_patient: bool) {
        self.is_patient.store(is_patient, SeqCst);
    }

    /// Repeats a write to the file `name` while the disk is full.
    pub(super) fn insist<T>(
        &self,
        name: &str,
        mut write: impl FnMut() -> io::Result<T>,
    ) -> io::Result<T> {
        loop {
            match write() {
                Err(error) if is_full(&error) && self.make_or_wait(name) => {}
                written => return written,
            }
        }
    }

    /// Returns whether another attempt may succeed.
    fn make_or_wait(&self, name: &str) -> bool {
        if name != SPARE && fs::remove_file(self.directory.join(SPARE)).is_ok() {
            return true;
        }
        self.is_lacking.store(true, SeqCst);
        if self.halve_reserve().is_ok() {
            return true;
        }
        let is_patient = self.is_patient.load(SeqCst);
        if is_patient {
            crate::watchdog::sleep(RETRY);
        }
        is_patient
    }

    /// Another program may take whatever becomes free, so a part is kept for the next write.
    fn halve_reserve(&self) -> io::Result<()> {
        let path = self.directory.join(RESERVE);
        match fs::metadata(&path)?.len() / 2 {
            ..LEAST_BYTES => fs::remove_file(path),
            half => Ok(nix::unistd::truncate(&path, half as _)?),
        }
    }

    /// Makes the reserve whole, if there is room.
    pub(super) fn refill(&self) {
        let path = self.directory.join(RESERVE);
        let length = fs::metadata(&path).map_or(0, |file| file.len());
        let fits = |missing| free_bytes(&self.directory).is_none_or(|it| it >= missing + MARGIN);
        let is_lacking = match RESERVE_BYTES.saturating_sub(length) {
            0 => false,
            missing => !fits(missing) || allocate(&path, length).is_err_and(|it| is_full(&it)),
        };
        self.is_lacking.store(is_lacking, SeqCst);
    }
}

fn allocate(path: &Path, length: u64) -> io::Result<()> {
    let file = OpenOptions::new().write(true).open(path);
    let file = file.or_else(|_| create_file(path))?;
    #[cfg(target_os = "linux")]
    let grown = nix::fcntl::posix_fallocate(&file, 0, RESERVE_BYTES as _).map_err(io::Error::from);
    #[cfg(not(target_os = "linux"))]
    let grown = io::Write::write_all(&mut &file, &vec![0; RESERVE_BYTES as usize]);
    grown.inspect_err(|_| _ = file.set_len(length))
}
