//! The way out: from frames to the text of a run's results.

#[doc(hidden)]
pub(crate) mod messages;
pub(crate) mod places;
