//! Keeps a node going when its disk is full.
//!
//! The file `reserve` holds space that the log gets once the disk has no other. That leaves time to tell the processes,
//! which can then refuse writes and still answer reads. When the reserve is used up, the log waits until there is room.

use super::files::Files;
use crate::error::is_full;
use pasc_host::log::SPARE;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

pub(crate) const RESERVE: &str = "reserve";
const RESERVE_BYTES: u64 = 4 << 20;
/// What must stay free beside the reserve or a large new file, so that the disk is not full again at once.
const MARGIN: u64 = 1 << 20;
/// A smaller reserve is given up whole.
const LEAST_BYTES: u64 = 64 << 10;
const RETRY: Duration = Duration::from_millis(200);

pub(crate) struct Room {
    files: Files,
    is_lacking: AtomicBool,
    /// Whether a write waits for room, instead of failing. It does not while the node starts or stops.
    is_patient: AtomicBool,
}

/// Fails if a large file would leave too little for the log.
pub(crate) fn check_fits(files: &Files, bytes: u64) -> io::Result<()> {
    match bytes < MARGIN || has_room(files, bytes) {
        true => Ok(()),
        false => {
            let text = format!("the disk has no room for {} MiB", (bytes + MARGIN) >> 20);
            Err(io::Error::new(ErrorKind::StorageFull, text))
        }
    }
}

fn has_room(files: &Files, bytes: u64) -> bool {
    let free = files.system().free_bytes(files.path());
    free.is_none_or(|free| free >= bytes + MARGIN)
}

impl Room {
    pub(crate) fn new(files: &Files) -> Room {
        Room {
            files: files.clone(),
            is_lacking: AtomicBool::new(false),
            is_patient: AtomicBool::new(false),
        }
    }

    /// Whether the reserve is no longer whole.
    pub(crate) fn is_lacking(&self) -> bool {
        self.is_lacking.load(SeqCst)
    }

    pub(crate) fn set_patience(&self, is_patient: bool) {
        self.is_patient.store(is_patient, SeqCst);
    }

    /// Repeats a write to the file `name` while the disk is full.
    pub(crate) fn insist<T>(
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
        if name != SPARE && self.files.remove(SPARE).is_ok() {
            return true;
        }
        self.is_lacking.store(true, SeqCst);
        if self.halve_reserve().is_ok() {
            return true;
        }
        let is_patient = self.is_patient.load(SeqCst);
        if is_patient {
            self.files.system().sleep(RETRY);
        }
        is_patient
    }

    /// Another program may take whatever becomes free, so a part is kept for the next write.
    fn halve_reserve(&self) -> io::Result<()> {
        match self.files.metadata(RESERVE)?.length / 2 {
            ..LEAST_BYTES => self.files.remove(RESERVE),
            half => self
                .files
                .system()
                .truncate(&self.files.path().join(RESERVE), half),
        }
    }

    /// Makes the reserve whole, if there is room.
    pub(crate) fn refill(&self) {
        let length = self.files.metadata(RESERVE).map_or(0, |file| file.length);
        let is_lacking = match RESERVE_BYTES.saturating_sub(length) {
            0 => false,
            missing => {
                !has_room(&self.files, missing)
                    || allocate(&self.files, length).is_err_and(|it| is_full(&it))
            }
        };
        self.is_lacking.store(is_lacking, SeqCst);
    }
}

fn allocate(files: &Files, length: u64) -> io::Result<()> {
    let file = files
        .writable(RESERVE)
        .or_else(|_| files.create_file(RESERVE))?;
    file.allocate(RESERVE_BYTES)
        .inspect_err(|_| _ = file.set_len(length))
}
