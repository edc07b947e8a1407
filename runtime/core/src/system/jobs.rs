//! Background work. A node runs each job on a thread; the simulator switches between jobs at calls of the disk.

use super::System;
use pasc_host::guard::Damaged;
use std::io;
use std::sync::atomic::{Ordering, fence};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError, Weak};
use std::time::Duration;

/// What a job is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    Log,
    Notes,
    Compaction,
    FileCheck,
    /// The only one that runs handlers.
    Copy,
}

/// When a job wants to run again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    Never,
    AtBell,
    /// After this time, or earlier if the bell rings.
    Within(Duration),
}

pub type Work = Box<dyn FnMut() -> Next + Send>;

/// Makes a job run again. Once the bell is dropped, the job runs at most once more.
pub type Bell = Box<dyn Fn() + Send + Sync>;

/// What the loop reports when a job has ended too early.
pub(crate) const LOST_JOB: Damaged = Damaged("a background job");

/// Where a job puts its results.
pub(crate) struct Promise<T> {
    results: Sender<T>,
    /// A damaged sender can lose a result and leave its channel open. So this shows when the job has let go.
    _life: Arc<()>,
}

impl<T> Promise<T> {
    /// Returns whether anybody still waits for results.
    pub(crate) fn deliver(&self, result: T) -> bool {
        self.results.send(result).is_ok()
    }
}

/// The results that the loop expects from a job.
pub struct Pending<T> {
    results: Receiver<T>,
    job: Weak<()>,
}

impl<T: Send + 'static> Pending<T> {
    pub(crate) fn promised() -> (Promise<T>, Pending<T>) {
        let ((sender, results), life) = (channel(), Arc::new(()));
        let job = Arc::downgrade(&life);
        let promise = Promise {
            results: sender,
            _life: life,
        };
        (promise, Pending { results, job })
    }

    /// Starts a job that runs once. The loop wakes up when its result is ready.
    pub fn spawn(
        system: &Arc<dyn System>,
        task: Task,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<Pending<T>> {
        let ((promise, pending), mut work, own) = (Pending::promised(), Some(work), system.clone());
        let once = move || {
            if work.take().is_some_and(|work| promise.deliver(work())) {
                own.wake();
            }
            Next::Never
        };
        system.spawn(task, Box::new(once)).map(|_| pending)
    }

    /// A result that needs no job.
    pub(crate) fn ready(value: T) -> Pending<T> {
        let (promise, pending) = Pending::promised();
        promise.deliver(value);
        pending
    }

    /// Takes the next result, if there is one. A job that has ended without it counts as corruption.
    pub(crate) fn poll(&self) -> Result<Option<T>, Damaged> {
        let has_ended = self.job.strong_count() == 0;
        // Whatever the job delivered before it ended must be visible below.
        fence(Ordering::Acquire);
        match self.results.try_recv() {
            Ok(value) => Ok(Some(value)),
            Err(TryRecvError::Empty) if !has_ended => Ok(None),
            Err(_) => Err(LOST_JOB),
        }
    }
}

/// Locks a mutex whose holder uses the disk. Blocking would stop a simulation for good.
pub(crate) fn lock_patiently<'m, T>(
    mutex: &'m Mutex<T>,
    system: &Arc<dyn System>,
) -> MutexGuard<'m, T> {
    loop {
        match mutex.try_lock() {
            Ok(guard) => return guard,
            Err(TryLockError::Poisoned(poisoned)) => return poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => system.sleep(Duration::from_millis(2)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_that_ends_is_noticed_even_if_its_channel_stays_open() {
        let (promise, pending) = Pending::promised();
        let _open = promise.results.clone();
        assert!(matches!(pending.poll(), Ok(None)));
        assert!(promise.deliver(7));
        drop(promise);
        assert!(matches!(pending.poll(), Ok(Some(7))));
        assert!(pending.poll().is_err());
    }
}
