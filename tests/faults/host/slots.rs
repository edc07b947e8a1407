//! Limits how many runs are busy at once. A run that waits, for a timer or a watchdog, gives its slot to the next.
//! One that waits for a processor keeps it, or a slow machine would start more and more runs.

use nix::unistd::Pid;
use std::collections::BTreeMap;
use std::fs;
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
            nodes: Mutex::default(),
        }
    }
}

pub(super) struct Slot<'s> {
    slots: &'s Slots,
    is_held: AtomicBool,
    /// The latest process of each node of the run.
    nodes: Mutex<BTreeMap<usize, Pid>>,
}

impl Slot<'_> {
    pub(super) fn note_start(&self, node: usize, process: Pid) {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        nodes.insert(node, process);
    }

    /// Whether no node of the run has a processor, or waits for one.
    pub(super) fn is_idle(&self) -> bool {
        let nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        !nodes.values().copied().any(is_runnable)
    }

    pub(super) fn release_if_idle(&self) {
        if self.is_held.load(Ordering::SeqCst) && self.is_idle() {
            self.release();
        }
    }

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

fn is_runnable(process: Pid) -> bool {
    let threads = fs::read_dir(format!("/proc/{process}/task"));
    threads.into_iter().flatten().flatten().any(|thread| {
        fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| stat.contains(") R "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_keeps_its_slot_while_a_node_wants_a_processor() {
        let slots = Slots::new(1);
        let slot = slots.take();
        // This thread is running whenever it looks.
        slot.note_start(0, Pid::this());
        slot.release_if_idle();
        assert!(slot.is_held.load(Ordering::SeqCst));
        slot.note_start(0, Pid::from_raw(i32::MAX));
        slot.release_if_idle();
        assert!(!slot.is_held.load(Ordering::SeqCst));
    }
}
