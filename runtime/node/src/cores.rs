//! Gives each lane of a node its own core, with the thread that `pasc_host::cores` starts.

use crate::memory::thread_refused;
use pasc_host::cores::{self, NoSecondCore, THREAD_NAME};

pub(crate) use cores::{describe, lane_cores, move_to_lane, pin_lanes};

/// From now on, hardened processes on this thread run lane B on another physical core. Returns the numbers of both
/// processors, or a sentence that says why there are no two.
pub fn use_two_cores() -> Result<[usize; 2], String> {
    cores::use_two_cores().map_err(|why| match why {
        NoSecondCore::NoThread(error) => thread_refused(THREAD_NAME, &error).to_string(),
        NoSecondCore::Impossible(why) => why,
    })
}

/// Lets this thread run on any processor again. Threads and restarts inherit the core of their parent otherwise. A signal
/// handler may call this.
pub fn release_core() {
    cores::release_core();
}
