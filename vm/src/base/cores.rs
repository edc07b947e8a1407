//! A second processor core for lane B, so that a core that always miscalculates cannot fool both lanes.
//!
//! The machine starts no thread for this. The host lends it one that is pinned to another core, and every hardened
//! process that runs on the calling thread then uses it.

use std::cell::Cell;

/// A thread on another core.
pub trait SecondCore {
    /// Runs `there` on that thread while `here` runs on this one, and returns when both have ended.
    fn join(&self, here: &mut dyn FnMut(), there: &mut (dyn FnMut() + Send));
}

thread_local! {
    static SECOND: Cell<Option<&'static dyn SecondCore>> = const { Cell::new(None) };
}

/// Sets the second core for all processes that run on this thread, or takes it away.
pub fn set_second_core(core: Option<&'static dyn SecondCore>) {
    SECOND.set(core);
}

/// Whether this thread has a second core.
#[inline]
pub fn has_second_core() -> bool {
    SECOND.get().is_some()
}

/// Runs each function on its own core, or one after the other if there is no second core.
pub fn on_each<A, B: Send>(first: impl FnOnce() -> A, second: impl FnOnce() -> B + Send) -> (A, B) {
    // While the second core is busy, `first` must not find it.
    let Some(core) = SECOND.take() else {
        return (first(), second());
    };
    let (mut first, mut second) = (Some(first), Some(second));
    let (mut a, mut b) = (None, None);
    core.join(&mut || a = first.take().map(|run| run()), &mut || {
        b = second.take().map(|run| run());
    });
    SECOND.set(Some(core));
    a.zip(b).expect("`SecondCore::join` runs both functions")
}
