//! Background work. A node runs each job on a thread; the simulator switches between jobs at calls of the disk.

use super::System;
use pasc_host::guard::Damaged;
use std::io;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};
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

/// The result of a job that runs once. The loop wakes up when it is ready.
pub struct Pending<T>(Receiver<T>);

impl<T: Send + 'static> Pending<T> {
    pub fn spawn(
        system: &Arc<dyn System>,
        task: Task,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<Pending<T>> {
        let ((sender, result), mut work, own) = (channel(), Some(work), system.clone());
        let once = move || {
            if work.take().is_some_and(|work| sender.send(work()).is_ok()) {
                own.wake();
            }
            Next::Never
        };
        system.spawn(task, Box::new(once)).map(|_| Pending(result))
    }

    /// A result that needs no job.
    pub fn ready(value: T) -> Pending<T> {
        let (sender, result) = channel();
        // The receiver is alive, so this cannot fail.
        let _ = sender.send(value);
        Pending(result)
    }

    /// Takes the result, if the job has ended. A job that has panicked counts as corruption.
    pub fn poll(&self) -> Result<Option<T>, Damaged> {
        match self.0.try_recv() {
            Ok(value) => Ok(Some(value)),
            Err(TryRecvError::Empty) => Ok(None),
            Err(TryRecvError::Disconnected) => Err(Damaged("a background job")),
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
