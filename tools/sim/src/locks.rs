//! Locks that survive the panic of a simulated node.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// A panic that was caught leaves these values usable.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
