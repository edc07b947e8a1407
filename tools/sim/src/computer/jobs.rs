//! Runs the background jobs of a node in virtual time.
//!
//! Each job has a stack of its own, and gives way whenever it sleeps or waits for the disk. So the code is the same as on a
//! thread, but the seed decides the order.

use super::{Ending, Os};
use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, CoroutineResult, Yielder};
use pasc_core::system::{Next, Task, Work};
use std::cell::Cell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

const STACK_BYTES: usize = 1 << 20;
const HANDLER_STACK_BYTES: usize = 64 << 20;

/// Why a job gives way, and for how many microseconds.
#[derive(Clone, Copy)]
enum Wait {
    Busy(u64),
    Idle(u64),
}

thread_local! {
    /// Set only while the code of a job is running.
    static YIELDER: Cell<Option<NonNull<Yielder<(), Wait>>>> = const { Cell::new(None) };
}

/// Pauses the running job. Outside a job, no time passes.
pub(super) fn pause(micros: u64) {
    give_way(Wait::Busy(micros));
}

pub(super) fn is_in_job() -> bool {
    YIELDER.get().is_some()
}

#[allow(unsafe_code, reason = "the core's interface cannot carry the yielder")]
fn give_way(wait: Wait) {
    if let Some(yielder) = YIELDER.take() {
        // SAFETY: a job sets the pointer to its own yielder, which lives as long as the job, and clears it before any other code runs.
        unsafe { yielder.as_ref() }.suspend(wait);
        YIELDER.set(Some(yielder));
    }
}

/// A job that has not run yet.
pub(super) struct Spawned {
    pub(super) task: Task,
    pub(super) work: Work,
    pub(super) bell: Arc<AtomicBool>,
}

struct Job {
    stack: Coroutine<(), Wait, ()>,
    bell: Arc<AtomicBool>,
    is_idle: bool,
    due: u64,
}

/// The jobs of one run of a node. Dropping them kills it.
pub(crate) struct Jobs {
    os: Os,
    all: Vec<Job>,
}

impl Job {
    fn new(
        Spawned {
            task,
            mut work,
            bell,
        }: Spawned,
        os: Os,
    ) -> io::Result<Job> {
        let stack = DefaultStack::new(if task == Task::Copy {
            HANDLER_STACK_BYTES
        } else {
            STACK_BYTES
        })?;
        let stack = Coroutine::with_stack(stack, move |yielder: &Yielder<(), Wait>, ()| {
            YIELDER.set(Some(yielder.into()));
            while os.is_alive() {
                match catch_unwind(AssertUnwindSafe(&mut work)) {
                    Ok(Next::Never) => break,
                    Ok(Next::AtBell) => give_way(Wait::Idle(u64::MAX)),
                    Ok(Next::Within(time)) => give_way(Wait::Idle(time.as_micros() as u64)),
                    Err(_) => os.end(&mut os.computer(), Ending::Panic),
                }
            }
            YIELDER.set(None);
        });
        Ok(Job {
            stack,
            bell,
            is_idle: true,
            due: 0,
        })
    }

    fn is_due(&self, time: u64) -> bool {
        self.due <= time || self.is_idle && self.bell.load(Relaxed)
    }
}

impl Jobs {
    pub(crate) fn new(os: &Os) -> Jobs {
        Jobs {
            os: os.clone(),
            all: Vec::new(),
        }
    }

    /// Runs jobs until all of them wait, and returns when the next one is due.
    pub(crate) fn run(&mut self, time: u64) -> io::Result<u64> {
        loop {
            let spawned = std::mem::take(&mut self.os.computer().spawned);
            for spawned in spawned {
                self.all.push(Job::new(spawned, self.os.clone())?);
            }
            let Some(index) = self.all.iter().position(|job| job.is_due(time)) else {
                return Ok(self.all.iter().map(|job| job.due).min().unwrap_or(u64::MAX));
            };
            self.os.computer().busy_jobs = self
                .all
                .iter()
                .filter(|job| !job.is_idle || job.is_due(time))
                .count();
            let job = &mut self.all[index];
            if job.is_idle {
                job.bell.store(false, Relaxed);
            }
            match job.stack.resume(()) {
                CoroutineResult::Return(()) => drop(self.all.remove(index)),
                CoroutineResult::Yield(wait @ (Wait::Busy(micros) | Wait::Idle(micros))) => {
                    (job.is_idle, job.due) = (
                        matches!(wait, Wait::Idle(_)),
                        time.saturating_add(micros.max(1)),
                    );
                }
            }
        }
    }
}

impl Drop for Jobs {
    /// Every call of a dead node fails without an effect, so its jobs soon end.
    fn drop(&mut self) {
        self.os.end(&mut self.os.computer(), Ending::Kill);
        let unstarted = std::mem::take(&mut self.os.computer().spawned);
        drop(unstarted);
        while !self.all.is_empty() {
            self.all
                .retain_mut(|job| job.stack.resume(()).as_yield().is_some());
        }
    }
}
