//! Limits how many runs are busy at once. A run that waits, for a timer or a watchdog, gives its slot to the next.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};

pub(super) struct Slots {
    free: Mutex<usize>,
    freed: Condvar,
}

impl Slots {
    pub(super) fn new(count: usize) -> Slots {
        Slots {
            free: Mutex::new(count),
            freed: Condvar::new(),
        }
    }

    pub(super) fn take(&self) -> Slot<'_> {
        let free = self.free.lock().unwrap_or_else(PoisonError::into_inner);
        let free = self.freed.wait_while(free, |free| *free == 0);
        *free.unwrap_or_else(PoisonError::into_inner) -= 1;
        Slot {
            slots: self,
            is_held: AtomicBool::new(true),
        }
    }
}

pub(super) struct Slot<'s> {
    slots: &'s Slots,
    is_held: AtomicBool,
}

impl Slot<'_> {
    /// The run continues without a slot.
    pub(super) fn release(&self) {
        if self.is_held.swap(false, Ordering::SeqCst) {
            *self
                .slots
                .free
                .lock()
                .unwrap_or_else(PoisonError::into_inner) += 1;
            self.slots.freed.notify_one();
        }
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.release();
    }
}
