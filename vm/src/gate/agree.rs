//! Doing something on both lanes, and deciding whether their results agree.

use crate::base::check::Check;
use crate::base::cores::{has_second_core, on_each};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::seam::keeps;
use std::thread;

/// The result of both lanes, if they agree. Detected corruption goes before disagreement.
pub(crate) fn agree<T: PartialEq>(
    first: Result<T, Stop>,
    second: Result<T, Stop>,
    otherwise: Trap,
) -> Result<T, Stop> {
    match (first, second) {
        (Ok(first), Ok(second)) if first == second => Ok(first),
        (Err(first), Err(second)) if first == second => Err(first),
        (first, _) if !keeps(Check::Ends) => first,
        (Err(stop), _) | (_, Err(stop)) if stop.is_trap() => Err(stop),
        (Ok(_), Ok(_)) => Err(otherwise.into()),
        _ => Err(Trap::Error.into()),
    }
}

/// A state of fewer bytes is not worth a thread.
const LARGE: usize = 1 << 20;

/// What each lane does with its whole state while the process waits. If the state is large, both do it at the same time.
#[allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "lanes share nothing that changes, so the result does not depend on their order"
)]
pub(crate) fn both<T: Send>(
    bytes: usize,
    first: impl FnOnce() -> T,
    mut second: impl FnMut() -> T + Send,
) -> (T, T) {
    // Faults are injected into one thread.
    if bytes < LARGE || cfg!(pasc_probe) || has_second_core() {
        return on_each(first, second);
    }
    let mut other = None;
    let first = thread::scope(|scope| {
        // If the system gives no thread, the second lane follows below.
        let _ = thread::Builder::new().spawn_scoped(scope, || other = Some(second()));
        first()
    });
    (first, other.unwrap_or_else(second))
}
