//! The seam in builds without fault injection: every call does nothing.

use crate::base::check::Check;

/// A point between two writes of the machine, and what a fault can reach there.
macro_rules! point {
    ($($reach:tt)*) => {};
}
pub(crate) use point;

/// A point that control does not leave by a jump.
macro_rules! rest {
    ($($reach:tt)*) => {};
}
pub(crate) use rest;

/// Whether a check is part of this build: asked once it objects. Campaigns take checks out.
#[inline(always)]
pub(crate) const fn keeps(check: Check) -> bool {
    check.is_built()
}

/// Lets the watchdog look at work that writes nothing.
#[inline(always)]
pub(crate) const fn tick() -> Result<(), crate::base::error::Stop> {
    Ok(())
}

/// Reports that the machine is about to read or write this place.
#[inline(always)]
pub(crate) fn touch<T: ?Sized>(_: &T) {}

/// A word of the state as a fault lets it be seen.
#[inline(always)]
pub(crate) fn seen(word: &u64) -> u64 {
    *word
}
