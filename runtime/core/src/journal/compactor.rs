//! Decides when the log is merged into the snapshots, and has a job do it.

use super::writer::Shared;
use crate::error::{MEMORY_ADVICE, into_io, is_from_system, is_full, lacks_descriptors};
use crate::storage::change::{Change, Pace};
use crate::storage::files::Files;
use crate::storage::room::{MARGIN, Space};
use crate::system::{Level, Pending, Task};
use pasc_host::log::Log;
use pasc_host::merge::{self, Merge};
use pasc_host::store::Store;
use std::hint::black_box;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

/// Each start begins a file. If there are more, they are merged.
const MAX_FILES: u64 = 16;
/// States must stay small for this many microseconds before they count as shrunk, so that a queue does not cause merge after merge.
const SETTLING: u64 = 2_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The log is long. Its last file is kept for reuse.
    Length,
    /// The disk is getting full, or much has been deleted.
    Space,
}

pub(super) struct Compactor {
    shared: Arc<Shared>,
    /// Returns whether it has succeeded.
    job: Option<Pending<bool>>,
    /// The first file, and the number of bytes, since the last attempt.
    oldest: u64,
    length: u64,
    space: Space,
    /// The bytes that the log has got since `space` was measured.
    unsurveyed: u64,
    state_bytes: u64,
    /// The largest `state_bytes` since the last attempt.
    peak_bytes: u64,
    /// An uptime.
    shrunk_since: Option<u64>,
    /// After a failed attempt, [`Compactor::slack`] at that time.
    failed_with: Option<i64>,
}

impl Compactor {
    /// `log` holds the files of earlier runs.
    pub(super) fn start(
        shared: &Arc<Shared>,
        store: &Store<Files>,
        log: &Log,
        state_bytes: u64,
    ) -> Compactor {
        let mut compactor = Compactor {
            shared: shared.clone(),
            job: None,
            oldest: store.file() - log.segments.len() as u64,
            length: log.length(),
            space: Space::default(),
            unsurveyed: 0,
            state_bytes,
            peak_bytes: 0,
            shrunk_since: None,
            failed_with: None,
        };
        compactor.survey();
        compactor.peak_bytes = compactor.space.snapshots;
        compactor.note_batch(0, state_bytes);
        if let Some(cause) = compactor.cause(store.file()) {
            compactor.begin(store.file(), cause);
        }
        compactor
    }

    pub(super) fn note_batch(&mut self, bytes: u64, state_bytes: u64) {
        self.length += bytes;
        self.unsurveyed += bytes;
        (self.state_bytes, self.peak_bytes) = (state_bytes, self.peak_bytes.max(state_bytes));
        let has_shrunk =
            self.peak_bytes - state_bytes > (state_bytes / 2).max(self.shared.needs.log_bytes / 16);
        self.shrunk_since = has_shrunk.then(|| {
            self.shrunk_since
                .unwrap_or_else(|| self.shared.system().uptime())
        });
    }

    /// Whether it must be polled even if nothing is written.
    pub(super) fn needs_upkeep(&self) -> bool {
        self.job.is_some()
            || self.shrunk_since.is_some()
            || self.space.needs_refill(self.state_bytes)
            || self.shared.needs.volume.room.is_lacking()
    }

    /// Says why a merge is due, if it is. `file` is the current one of the log.
    pub(super) fn poll(&mut self, file: u64, surveys: bool) -> io::Result<Option<Cause>> {
        if !self.collect()? {
            return Ok(None);
        }
        if surveys || self.unsurveyed >= MARGIN {
            self.survey();
        }
        Ok(self.cause(file))
    }

    pub(super) fn wait(&mut self) -> io::Result<()> {
        while !self.collect()? {
            self.shared.system().sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Returns whether no merge is running any more.
    fn collect(&mut self) -> io::Result<bool> {
        if let Some(job) = &self.job
            && let Some(has_succeeded) = job.poll()?
        {
            self.job = None;
            self.survey();
            self.failed_with = (!has_succeeded).then(|| self.slack());
        }
        Ok(self.job.is_none())
    }

    /// After an error, the last figures stay.
    fn survey(&mut self) {
        if let Ok(Some(space)) = self.shared.needs.volume.room.survey(self.state_bytes) {
            (self.space, self.unsurveyed) = (space, 0);
        }
    }

    /// The room that a merge would leave.
    fn slack(&self) -> i64 {
        self.space.available() as i64 - self.state_bytes as i64
    }

    fn cause(&self, file: u64) -> Option<Cause> {
        let (log_bytes, system) = (self.shared.needs.log_bytes, self.shared.system());
        let worthwhile = MARGIN.min(log_bytes / 4) + self.state_bytes / 16;
        let has_prospects = self
            .failed_with
            .is_none_or(|before| self.slack() > before + worthwhile as i64);
        let is_scarce = self.space.log > self.space.free.max(worthwhile) && has_prospects;
        if is_scarce
            || self
                .shrunk_since
                .is_some_and(|since| system.uptime() >= since + SETTLING)
        {
            return Some(Cause::Space);
        }
        let is_long = self.length > log_bytes.max(self.space.snapshots / 4)
            || file.abs_diff(self.oldest) > MAX_FILES;
        is_long.then_some(Cause::Length)
    }

    /// Resets the counters when a merge or repair covers all files before this one.
    pub(super) fn restart_at(&mut self, file: u64) {
        debug_assert!(self.job.is_none(), "a merge is still running");
        debug_assert!(
            file >= self.oldest,
            "the snapshots already cover later files"
        );
        (self.oldest, self.length, self.space.log) = (file, 0, 0);
        (self.peak_bytes, self.shrunk_since) = (self.state_bytes, None);
    }

    /// Starts a job that merges the files before this one. If it fails, the log only stays longer.
    pub(super) fn begin(&mut self, before: u64, cause: Cause) {
        self.restart_at(before);
        let shared = self.shared.clone();
        shared.needs.volume.room.set_merging(true);
        let job = Pending::spawn(self.shared.system(), Task::Compaction, move || {
            let refusals = shared.system().memory_refusals();
            let merged = shared.merge_or_repeat(before, cause).map_err(|error| {
                match shared.system().memory_refusals() == refusals {
                    true => error,
                    false => io::Error::new(
                        ErrorKind::OutOfMemory,
                        format!("out of memory; {MEMORY_ADVICE}"),
                    ),
                }
            });
            shared.end_merge(merged)
        });
        self.job =
            Some(job.unwrap_or_else(|error| Pending::ready(self.shared.end_merge(Err(error)))));
    }
}

impl Shared {
    /// If a second attempt succeeds, the first has failed because of this machine's memory and not because of the files.
    fn merge_or_repeat(&self, before: u64, cause: Cause) -> io::Result<()> {
        match self.merge(before, cause) {
            Err(error) if !is_from_system(&error) => {
                self.merge(before, cause)?;
                self.needs.logbook.blame_memory(&error.to_string());
                Ok(())
            }
            merged => merged,
        }
    }

    fn merge(&self, before: u64, cause: Cause) -> io::Result<()> {
        let _no_adoption = self.lock_snapshots();
        let (volume, origins) = (&self.needs.volume, &self.needs.origins);
        let (view, mut change) = (volume.view()?, Change::new(volume));
        self.system().move_to_lane(0);
        let planned = merge::plan(&view, origins, before).map_err(into_io)?;
        volume.room.check(planned.iter().map(|it| it.bytes).sum())?;
        self.system().move_to_lane(1);
        let merges =
            Merge::of_all(&view, black_box(origins), black_box(before)).map_err(into_io)?;
        for (merge, planned) in merges.into_iter().zip(planned) {
            change.put_snapshot(merge.address, planned.bytes, Pace::Sync, |out| {
                merge.write(out, planned).map_err(into_io)
            })?;
        }
        change.drop_log_before(before, cause == Cause::Length);
        change.commit()
    }

    fn end_merge(&self, merged: io::Result<()>) -> bool {
        self.needs.volume.room.set_merging(false);
        let Err(error) = merged else { return true };
        let text = format!("the log cannot be shortened: {error}");
        match is_full(&error) || lacks_descriptors(&error) || error.kind() == ErrorKind::OutOfMemory
        {
            true => self.needs.logbook.write(Level::Warning, &text),
            false => self.found_damage(&text),
        }
        false
    }
}
