//! The two sides of a run. With `--two-cores`, the second side computes on the core of lane B.
//!
//! The sides take turns on either core, so a lock that they share is never contended.

use crate::cores::{NoSecondCore, use_two_cores};
use crate::guard::{Damaged, agree};
use pasc_vm::cores::on_each;
use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether the second side shares the core of lane B. In a node, only the lane runs there.
static ARE_APART: AtomicBool = AtomicBool::new(false);

/// Like [`use_two_cores`], and from now on [`on_second_core`] uses the core of lane B too.
pub fn use_two_cores_for_sides() -> Result<(), NoSecondCore> {
    use_two_cores()?;
    ARE_APART.store(true, Ordering::Relaxed);
    Ok(())
}

/// Does work of the second side: on the core of lane B after [`use_two_cores_for_sides`], and otherwise right here.
#[inline(always)]
pub fn on_second_core<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    if ARE_APART.load(Ordering::Relaxed) {
        return hand_over(work);
    }
    work()
}

#[cold]
#[inline(never)]
fn hand_over<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    on_each(|| (), work).1
}

/// [`guard::both`](crate::guard::both), with each side on its own core.
#[inline]
pub fn both<T: Send>(mut compute: impl FnMut(usize) -> T + Send) -> [T; 2] {
    [
        black_box(&mut compute)(black_box(0)),
        on_second_core(|| black_box(&mut compute)(black_box(1))),
    ]
}

/// [`guard::twice`](crate::guard::twice), with each side on its own core.
#[inline]
pub fn twice<T: PartialEq + Send, E: From<Damaged> + Send>(
    name: &'static str,
    compute: impl FnMut(usize) -> Result<T, E> + Send,
) -> Result<[T; 2], E> {
    agree(name, both(compute))
}
