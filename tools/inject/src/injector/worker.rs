//! What a thread needs to run a machine with faults: a deep stack, the chosen mode and checks, and panics
//! that are outcomes instead of messages.

use crate::framework::workers::Workers;
use crate::setup::error::CampaignError;
use crate::setup::settings::ModeName;
use pasc_vm_probed::probe::{Check, Machine, session};
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

/// A fault can make a type contain itself. The machine then recurses until the watchdog stops it.
const STACK_BYTES: usize = 1 << 28;

/// Evaluates an expression with `$M` as the type of a [`ModeName`].
macro_rules! in_mode {
    ($mode:expr, $M:ident => $run:expr) => {
        match $mode {
            $crate::ModeName::Plain => {
                type $M = pasc_vm_probed::process::Plain;
                $run
            }
            $crate::ModeName::Hardened => {
                type $M = pasc_vm_probed::process::Hardened;
                $run
            }
        }
    };
}
pub(crate) use in_mode;

/// The names of the phases of a message, in order.
pub fn phases(mode: ModeName) -> &'static [&'static str] {
    in_mode!(mode, M => Machine::<M>::phases())
}

/// Threads that can run a machine with faults.
pub(crate) fn workers(threads: usize) -> Workers {
    Workers {
        threads: threads.max(1),
        stack_bytes: STACK_BYTES,
    }
}

/// Runs `work` on a worker thread whose machines lack the checks in `without`.
pub(crate) fn on_worker<T: Send>(
    without: &[Check],
    work: impl Fn() -> Result<T, CampaignError> + Sync,
) -> Result<T, CampaignError> {
    let mut results = workers(1).run(|_| {
        session::remove(without.iter().copied());
        work()
    })?;
    Ok(results.remove(0))
}

/// Runs code that a fault may crash, and returns `None` if it panics. Such a panic prints nothing; all
/// other panics still do.
pub fn catch_quietly<T>(run: impl FnOnce() -> T) -> Option<T> {
    thread_local! {
        static QUIET: Cell<bool> = const { Cell::new(false) };
    }
    static INSTALL_HOOK: Once = Once::new();
    INSTALL_HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !QUIET.get() {
                previous(info);
            }
        }));
    });
    let was_quiet = QUIET.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    QUIET.set(was_quiet);
    result.ok()
}
