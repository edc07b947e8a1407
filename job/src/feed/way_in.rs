//! Opens files so that each of two sides gets its own bytes from the kernel, on its own core.

use crate::read::intake::{self, Opener};
use pasc_host::sides::on_second_core;
use std::sync::Arc;

/// An opener for two sides that take turns. `-` is stdin.
pub fn way_in() -> Opener {
    for_both_sides(Arc::new(intake::open))
}

pub(crate) fn for_both_sides(open: Opener) -> Opener {
    intake::shared_with(open, |work| on_second_core(work))
}
