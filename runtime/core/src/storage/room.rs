//! Keeps a node going when its disk is full.
//!
//! The file `reserve` holds room for the next snapshots, so the log can always be merged and deleted data gives its space back.
//! The log draws on it once the disk has no other space. That leaves time to tell the processes, which can then refuse to grow.
//! When the reserve is used up, the log waits until there is room.

use super::files::{Files, found};
use crate::error::is_full;
use pasc_host::disk::Disk;
use pasc_host::log::{SPARE, number_of};
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::time::Duration;

pub(crate) const RESERVE: &str = "reserve";
/// The reserve of an empty node.
const BASE_BYTES: u64 = 4 << 20;
/// What stays free beside the reserve, so that the disk is not full again at once.
pub(crate) const MARGIN: u64 = 1 << 20;
/// A smaller reserve is given up whole. It is enough for a manifest and a header.
const MIN_BYTES: u64 = 64 << 10;
/// The reserve grows by at most this much at once, because some file systems write what they allocate.
const STEP_BYTES: u64 = 32 << 20;
const RETRY: Duration = Duration::from_millis(50);
/// It has many bits, so that a flipped one cannot make the node refuse writes.
const LACKING: u32 = u32::MAX;

pub(crate) struct Room {
    files: Files,
    /// 0 or [`LACKING`].
    lack: AtomicU32,
    /// Whether a write waits for room, instead of failing. It does not while the node starts or stops.
    is_patient: AtomicBool,
    /// While the log is being merged, it leaves the reserve to the new snapshots.
    is_merging: AtomicBool,
    /// How many changes are being prepared. The reserve does not take back what they may have borrowed.
    changes: AtomicU32,
}

/// How the disk is used, in bytes.
#[derive(Clone, Copy, Default)]
pub(crate) struct Space {
    /// Includes the spare file of the log.
    pub(crate) free: u64,
    reserve: u64,
    pub(crate) log: u64,
    pub(crate) snapshots: u64,
}

impl Space {
    /// What new snapshots can get.
    pub(crate) fn available(&self) -> u64 {
        self.free + self.reserve
    }

    /// Whether the reserve for states of this size is incomplete, although the disk has room.
    pub(crate) fn needs_refill(&self, state_bytes: u64) -> bool {
        self.reserve < reserve_for(state_bytes) && self.free > 2 * MARGIN
    }

    /// Whether states of this size could not be merged now, or would leave no whole reserve afterwards.
    fn is_short_of(&self, state_bytes: u64) -> bool {
        let total = self.available() + self.log + self.snapshots;
        state_bytes >= MARGIN
            && (self.available() < state_bytes
                || total < state_bytes + reserve_for(state_bytes) + MARGIN)
    }
}

/// What it has beyond the states is for the log between two merges.
fn reserve_for(state_bytes: u64) -> u64 {
    (state_bytes + BASE_BYTES.max(state_bytes / 8)) / MARGIN * MARGIN
}

impl Room {
    pub(super) fn new(files: &Files) -> Room {
        Room {
            files: files.clone(),
            lack: 0.into(),
            is_patient: false.into(),
            is_merging: false.into(),
            changes: 0.into(),
        }
    }

    /// Whether the states must not grow.
    pub(crate) fn is_lacking(&self) -> bool {
        self.lack.load(SeqCst) == LACKING
    }

    pub(crate) fn is_patient(&self) -> bool {
        self.is_patient.load(SeqCst)
    }

    pub(crate) fn set_patience(&self, is_patient: bool) {
        self.is_patient.store(is_patient, SeqCst);
    }

    pub(crate) fn set_merging(&self, is_merging: bool) {
        self.is_merging.store(is_merging, SeqCst);
    }

    pub(super) fn begin_change(&self) {
        self.changes.fetch_add(1, SeqCst);
    }

    pub(super) fn end_change(&self) {
        let running = self.changes.fetch_sub(1, SeqCst);
        debug_assert!(running > 0, "a change ends that has not begun");
    }

    fn length(&self, name: &str) -> io::Result<u64> {
        Ok(found(self.files.metadata(name))?.map_or(0, |file| file.length))
    }

    fn free_bytes(&self) -> u64 {
        let unknown = 1 << 60;
        self.files
            .system()
            .free_bytes(self.files.path())
            .unwrap_or(unknown)
            .min(unknown)
    }

    fn space(&self) -> io::Result<Space> {
        let mut space = Space {
            free: self.free_bytes() + self.length(SPARE)?,
            reserve: self.length(RESERVE)?,
            ..Space::default()
        };
        for name in self.files.list()? {
            if number_of(&name).is_some() {
                space.log += self.length(&name)?;
            } else if name.starts_with("snapshot-") {
                space.snapshots += self.length(&name)?;
            }
        }
        Ok(space)
    }

    /// Fails unless new snapshots of this size fit.
    pub(crate) fn check(&self, bytes: u64) -> io::Result<()> {
        match (bytes + MIN_BYTES).saturating_sub(self.space()?.available()) {
            0 => Ok(()),
            missing => Err(io::Error::new(
                ErrorKind::StorageFull,
                format!(
                    "the disk has no room for a snapshot; it needs {} MiB more",
                    missing.div_ceil(1 << 20)
                ),
            )),
        }
    }

    /// Frees room for a snapshot, or fails and changes nothing. The log may take whatever is free, so the room for the manifest
    /// stays in the reserve.
    pub(super) fn make(&self, bytes: u64) -> io::Result<()> {
        let missing = || (bytes + MIN_BYTES + bytes / 16).saturating_sub(self.free_bytes());
        if missing() == 0 {
            return Ok(());
        }
        self.check(bytes)?;
        self.drop_spare();
        let length = self.length(RESERVE)?;
        let rest = length.saturating_sub(missing()).max(MIN_BYTES.min(length));
        found(self.shorten_reserve(rest)).map(drop)
    }

    /// Returns whether there was one.
    pub(crate) fn drop_spare(&self) -> bool {
        self.files.remove(SPARE).is_ok()
    }

    fn shorten_reserve(&self, length: u64) -> io::Result<()> {
        self.files
            .system()
            .truncate(&self.files.path().join(RESERVE), length)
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
        let must_wait_for_merge =
            || self.is_patient() && number_of(name).is_some() && self.is_merging.load(SeqCst);
        let waits_for_merge = must_wait_for_merge();
        if name != SPARE && self.drop_spare() || !waits_for_merge && self.draw_on_reserve() {
            return true;
        }
        if self.is_patient() {
            self.files.system().sleep(RETRY);
        }
        // The merge has taken the last of the reserve, and cannot finish if the log takes that room.
        while must_wait_for_merge() && self.length(RESERVE).is_ok_and(|length| length == 0) {
            self.files.system().sleep(RETRY);
        }
        self.is_patient() || waits_for_merge
    }

    /// Another program may take whatever becomes free, so most is kept for later writes.
    fn draw_on_reserve(&self) -> bool {
        let length = self.length(RESERVE).unwrap_or(0);
        let rest = if length < 2 * MIN_BYTES {
            0
        } else {
            length - MARGIN.min(length / 2)
        };
        self.lack
            .fetch_or(LACKING * u32::from(rest < BASE_BYTES), SeqCst);
        length > 0 && self.shorten_reserve(rest).is_ok()
    }

    /// Adjusts the reserve to states of this size, and decides whether they may grow. Returns `None` while a change is under way.
    pub(crate) fn survey(&self, state_bytes: u64) -> io::Result<Option<Space>> {
        if self.changes.load(SeqCst) > 0 {
            return Ok(None);
        }
        let (length, wanted) = (self.length(RESERVE)?, reserve_for(state_bytes));
        let mut is_refused = false;
        if length > wanted + wanted / 8 {
            self.shorten_reserve(wanted)?;
        } else if length < wanted {
            is_refused = self
                .refill(length, wanted)
                .is_err_and(|error| is_full(&error));
        }
        let mut space = self.space()?;
        // A quota does not show in the free space.
        if is_refused {
            space.free = 0;
        }
        let has_base = space.reserve >= BASE_BYTES || space.available() >= BASE_BYTES + MARGIN;
        let is_lacking = !has_base || space.is_short_of(state_bytes);
        self.lack.store(LACKING * u32::from(is_lacking), SeqCst);
        Ok(Some(space))
    }

    fn refill(&self, length: u64, wanted: u64) -> io::Result<()> {
        if self.free_bytes() < wanted - length + MARGIN {
            self.drop_spare();
        }
        let more = (wanted - length)
            .min(STEP_BYTES)
            .min(self.free_bytes().saturating_sub(MARGIN));
        let file = found(self.files.writable(RESERVE))?
            .map_or_else(|| self.files.create_file(RESERVE), Ok)?;
        file.allocate(length + more)
            .inspect_err(|_| _ = file.set_len(length))
    }
}
