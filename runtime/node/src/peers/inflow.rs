//! The receiving end of a link. It counts frames across reconnects, so that the sender can continue exactly where the
//! last connection broke.

use super::signal::{Hello, Progress};
use std::sync::Arc;

/// Frames are acknowledged every second, and after this many bytes.
const ACKNOWLEDGE_BYTES: usize = 256 << 10;

#[derive(Clone, Default, Hash)]
pub(super) struct Inflow {
    /// Shared, because each frame copies the inflow.
    node: Arc<str>,
    /// The run of the sender, and which of its connections this is.
    run: u64,
    attempt: u64,
    guest: usize,
    progress: Option<Progress>,
    /// Whether the current connection has sent `Resume`.
    is_counting: bool,
    unacknowledged_bytes: usize,
}

impl Inflow {
    /// The inflow for a new connection of the sender, or `None` if that is older than the current one. After a pause,
    /// connections that the sender has long given up may still be waiting to be accepted.
    pub(super) fn succeed(&self, hello: &Hello, guest: usize) -> Option<Inflow> {
        let (run, attempt) = (hello.run, hello.attempt);
        (self.run != run || self.attempt < attempt).then(|| Inflow {
            node: hello.identity.node.as_str().into(),
            run,
            attempt,
            guest,
            progress: self.progress.filter(|_| self.run == run),
            ..Inflow::default()
        })
    }

    pub(super) fn node(&self) -> &str {
        &self.node
    }

    pub(super) fn run(&self) -> u64 {
        self.run
    }

    /// The index of the latest connection, which may have been closed since.
    pub(super) fn guest(&self) -> usize {
        self.guest
    }

    pub(super) fn progress(&self) -> Option<Progress> {
        self.progress
    }

    /// Counts from the number that the sender gives its next frame.
    pub(super) fn resume(&mut self, next: u64) {
        let skipped = false;
        self.progress = Some(Progress { next, skipped });
        self.is_counting = true;
    }

    /// An unreadable frame counts too, or the sender would repeat it for ever.
    pub(super) fn count(&mut self, frame: Option<&[u8]>) {
        if let (Some(progress), true) = (&mut self.progress, self.is_counting) {
            (progress.next, progress.skipped) = (progress.next + 1, frame.is_none());
            self.unacknowledged_bytes += frame.map_or(0, <[u8]>::len);
        }
    }

    pub(super) fn is_acknowledgement_due(&self) -> bool {
        self.unacknowledged_bytes > ACKNOWLEDGE_BYTES
    }

    /// The number to acknowledge, if frames have arrived since the last acknowledgement.
    pub(super) fn unacknowledged(&self) -> Option<u64> {
        let next = self.progress?.next;
        (self.unacknowledged_bytes > 0).then_some(next)
    }

    pub(super) fn note_acknowledged(&mut self) {
        self.unacknowledged_bytes = 0;
    }
}
