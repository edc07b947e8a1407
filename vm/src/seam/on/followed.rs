//! A run that is followed: an observer sees each point and each touch, and keeps only what it needs. This costs a
//! hundredth of a recording, and works for runs of any length.

use super::visitor::Group;
use std::any::Any;
use std::cell::RefCell;

/// Watches a run without a fault.
pub trait Observer: Any {
    /// Called at each point. `position` is the lane and position of the instruction that comes next, if one does.
    /// `groups` lists what a fault could change here, which is slow.
    fn point(
        &mut self,
        site: &'static str,
        position: Option<(u8, u32)>,
        groups: &mut dyn FnMut() -> Vec<Group>,
    );

    /// Called when the machine reads or writes memory.
    fn touch(&mut self, _words: u64) {}
}

thread_local! {
    static OBSERVER: RefCell<Option<Box<dyn Observer>>> = const { RefCell::new(None) };
}

pub(super) fn install(observer: impl Observer) {
    OBSERVER.set(Some(Box::new(observer)));
}

pub(super) fn tell(event: impl FnOnce(&mut dyn Observer)) {
    OBSERVER.with_borrow_mut(|observer| observer.as_deref_mut().map(event));
}

/// Removes the observer, and returns it if it has this type.
pub(super) fn take<O: Observer>() -> Option<O> {
    let observer: Box<dyn Any> = OBSERVER.take()?;
    observer.downcast().ok().map(|observer| *observer)
}
