//! The two sides of a run. On two cores, the second side computes on the core of lane B.
//!
//! The sides take turns, except in [`at_once`].

use crate::cores::{NoSecondCore, share_out_cores};
use crate::guard::{Damaged, agree};
use pasc_vm::cores::on_each;
use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether the second side shares the core of lane B. In a node, only the lane runs there.
static ARE_APART: AtomicBool = AtomicBool::new(false);

/// Whether both sides are inside [`at_once`].
static ARE_AT_WORK: AtomicBool = AtomicBool::new(false);

/// Whether a second core is worth trying. A container's quota counts too.
pub fn has_room_for_second_core() -> bool {
    std::thread::available_parallelism().is_ok_and(|count| count.get() > 1) && !is_memory_tight()
}

/// The second thread reserves a stack and a heap, which would be missing under a low `ulimit`.
#[cfg(unix)]
fn is_memory_tight() -> bool {
    use nix::sys::resource::{Resource, getrlimit};
    let least_bytes = [
        (Resource::RLIMIT_AS, 1 << 30),
        (Resource::RLIMIT_DATA, 1 << 28),
    ];
    let is_low = |(resource, least)| getrlimit(resource).is_ok_and(|(limit, _)| limit < least);
    least_bytes.into_iter().any(is_low)
}

#[cfg(not(unix))]
fn is_memory_tight() -> bool {
    false
}

/// Gives each lane its own cores. From now on, [`on_second_core`] uses those of lane B too.
pub fn use_two_cores_for_sides() -> Result<(), NoSecondCore> {
    share_out_cores()?;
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

/// Lets both sides work at the same time. The thread must have a second core.
pub fn at_once<A, B: Send>(first: impl FnOnce() -> A, second: impl FnOnce() -> B + Send) -> (A, B) {
    /// Also a side that panics must not leave the other one waiting.
    struct Leave;
    impl Drop for Leave {
        fn drop(&mut self) {
            ARE_AT_WORK.store(false, Ordering::SeqCst);
        }
    }
    fn then_leave<T>(work: impl FnOnce() -> T) -> T {
        let _leave = Leave;
        work()
    }
    ARE_AT_WORK.store(true, Ordering::SeqCst);
    on_each(|| then_leave(first), || then_leave(second))
}

/// Whether one side can wait for the other.
pub fn are_at_work() -> bool {
    ARE_AT_WORK.load(Ordering::SeqCst)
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
