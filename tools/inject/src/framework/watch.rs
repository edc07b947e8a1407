//! Lets a campaign follow a simulated cluster, in order to inject faults into the code of its nodes.
//!
//! The simulator says whose code is running and what leaves each node. Without a watcher, none of this has any effect.

use std::cell::Cell;

/// What the watcher wants before the next event of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wish {
    GoOn,
    /// Kill this node and start it again, to see what its disk holds.
    Restart(usize),
    /// End the run, and judge what has happened so far.
    End,
}

pub trait Watcher {
    /// `time` is virtual, in microseconds.
    fn before_event(&self, time: u64) -> Wish;

    /// The simulator is about to run code of a node.
    fn before_node(&self);

    /// Something has left a node for the network or its disk.
    fn note_effect(&self, checksum: u64);

    /// A node has stopped by itself.
    fn note_stop(&self, node: usize);

    /// The node that a fault has hit.
    fn victim(&self) -> Option<usize>;
}

thread_local! {
    static WATCHER: Cell<Option<&'static dyn Watcher>> = const { Cell::new(None) };
    static NODE: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Follows all later runs on this thread.
pub fn install(watcher: &'static dyn Watcher) {
    WATCHER.set(Some(watcher));
}

pub fn watcher() -> Option<&'static dyn Watcher> {
    WATCHER.get()
}

pub fn victim() -> Option<usize> {
    watcher()?.victim()
}

/// The node whose code is running. `None` in the simulator's own code, which uses many of the same functions.
pub fn running_node() -> Option<usize> {
    NODE.get()
}

/// Restores the previous [`running_node`] when it is dropped.
#[must_use]
pub struct Scope(Option<usize>);

pub fn enter_node(node: usize) -> Scope {
    if let Some(watcher) = watcher() {
        watcher.before_node();
    }
    Scope(NODE.replace(Some(node)))
}

pub fn enter_simulator() -> Scope {
    Scope(NODE.take())
}

impl Drop for Scope {
    fn drop(&mut self) {
        NODE.set(self.0);
    }
}

/// Reports an effect by a number, such as a position, and its bytes.
pub fn note_effect(number: u64, bytes: &[u8]) {
    if let Some(watcher) = watcher() {
        let mut hasher = std::hash::DefaultHasher::new();
        std::hash::Hash::hash(&(number, bytes), &mut hasher);
        watcher.note_effect(std::hash::Hasher::finish(&hasher));
    }
}
