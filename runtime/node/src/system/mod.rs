//! The real operating system, as the core uses it. Each of the core's jobs gets a watched thread.

mod clocks;
mod files;
mod latency;

pub(crate) use clocks::{processor_time, wall_time};
pub(crate) use latency::{Histogram, sync_latency};

use crate::setup::Report;
use crate::{cgroup, cores, memory, watchdog};
use mio::Waker;
use pasc_core::system::{Bell, Level, Next, System, Task, Work};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

#[derive(Default)]
pub(crate) struct Os {
    pub(crate) report: Option<Report>,
    pub(crate) waker: Option<Arc<Waker>>,
    pub(crate) sync_latency: Option<Histogram>,
    /// If set, the wall clock stands still at this time.
    pub(crate) stopped_at: Option<u64>,
}

/// For work on files while no node is running.
pub fn offline() -> Arc<dyn System> {
    Arc::new(Os::default())
}

/// Like [`offline`], but its wall clock stands still, so that work can be repeated with the same result.
pub fn stopped() -> Arc<dyn System> {
    Arc::new(Os {
        stopped_at: Some(wall_time()),
        ..Os::default()
    })
}

/// The address by which processes know a connection.
pub(crate) fn connection_address(node: &str, number: u64) -> String {
    format!("{node}#{number:x}")
}

impl System for Os {
    fn uptime(&self) -> u64 {
        clocks::uptime()
    }

    fn wall_time(&self) -> u64 {
        self.stopped_at.unwrap_or_else(wall_time)
    }

    fn boot(&self) -> Option<String> {
        clocks::boot()
    }

    fn random(&self) -> u64 {
        RandomState::new().hash_one(())
    }

    fn spawn(&self, task: Task, work: Work) -> io::Result<Bell> {
        let (bell, rings) = channel();
        let run = move || {
            run(work, &rings);
            if let Task::Compaction | Task::Copy = task {
                release_memory();
            }
        };
        match task {
            Task::Log => watchdog::spawn("log", run),
            Task::Notes => watchdog::spawn("notes", run),
            Task::Compaction => watchdog::spawn("snapshots", run),
            Task::FileCheck => watchdog::spawn("scrub-files", run),
            Task::Copy => watchdog::spawn_for_handlers("copy", run),
        }?;
        // A job that has ended hears no bell.
        Ok(Box::new(move || _ = bell.send(())))
    }

    fn sleep(&self, time: Duration) {
        watchdog::sleep(time);
    }

    fn wake(&self) {
        // The loop also wakes up by itself every second.
        let _ = self.waker.as_deref().map(Waker::wake);
    }

    fn has_memory(&self, bytes: usize) -> bool {
        memory::has_room(bytes)
    }

    fn memory_limit(&self) -> Option<u64> {
        cgroup::limit()
    }

    fn memory_refusals(&self) -> u64 {
        memory::refusals()
    }

    fn catch_panic(&self, work: &mut dyn FnMut()) {
        let _ = watchdog::catch_panic(work);
    }

    fn report(&self, level: Level, text: &str) {
        if let Some(report) = &self.report {
            report(level, text);
        }
    }

    fn connection_address(&self, node: &str, number: u64) -> String {
        connection_address(node, number)
    }

    fn move_to_lane(&self, lane: usize) {
        cores::move_to_lane(lane);
    }

    fn note_sync(&self, time: Duration) {
        if let Some(latency) = &self.sync_latency {
            latency.observe(time.as_secs_f64());
        }
    }
}

fn run(mut work: Work, rings: &Receiver<()>) {
    loop {
        let is_dropped = match work() {
            Next::Never => return,
            Next::AtBell => watchdog::receive(rings).is_err(),
            Next::Within(time) => {
                watchdog::receive_within(rings, time) == Err(RecvTimeoutError::Disconnected)
            }
        };
        if is_dropped {
            work();
            return;
        }
    }
}

/// Returns freed memory to the system. glibc would otherwise keep the buffers of a compaction for good.
#[allow(unsafe_code, reason = "no safe interface exists")]
fn release_memory() {
    // SAFETY: `malloc_trim` is thread-safe, and touches only memory that is free.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}
