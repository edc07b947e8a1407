//! Carries the CRCs of a batch's outputs from the second core to the first, where they join lane A's bytes.
//!
//! Only the first side ever waits. It fetches all CRCs that are there at once, and looks seldom, so that the second side keeps its speed.

use super::shared::Shared;
use crate::read::intake::Gauge;
use pasc_host::sides::are_at_work;
use pasc_vm::process::Relay;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The first side spins this long between two looks.
const PAUSE: Duration = Duration::from_micros(10);
/// After this long, the second core is busy with other work, and the first side sleeps instead.
const LONGEST_SPIN: Duration = Duration::from_micros(200);
const SLEEP: Duration = Duration::from_micros(100);

/// One side's end of the relay.
#[repr(align(128))]
pub(super) struct End<'g> {
    passing: Shared<VecDeque<u32>>,
    fetched: VecDeque<u32>,
    gauges: &'g [Arc<Gauge>; 2],
    pub(super) waited: Duration,
    /// Whether this side has needed a CRC that the other one never gave.
    pub(super) has_starved: bool,
}

pub(super) fn ends(gauges: &[Arc<Gauge>; 2]) -> [End<'_>; 2] {
    let passing = Shared::default();
    [passing.clone(), passing].map(|passing| End {
        passing,
        fetched: VecDeque::new(),
        gauges,
        waited: Duration::ZERO,
        has_starved: false,
    })
}

impl End<'_> {
    #[inline(never)]
    fn fetch(&mut self) {
        let start = Instant::now();
        loop {
            // After a fault, the second side can also be at a pipe already, where it waits for the first.
            let [first, second] = self.gauges;
            let is_last_look = !are_at_work() || second.refills() > first.refills();
            std::mem::swap(&mut self.fetched, &mut *self.passing.lock());
            if !self.fetched.is_empty() || is_last_look {
                break;
            }
            pause(start);
        }
        self.waited += start.elapsed();
        self.has_starved |= self.fetched.is_empty();
    }
}

fn pause(start: Instant) {
    let waited = start.elapsed();
    if waited > LONGEST_SPIN {
        return std::thread::sleep(SLEEP);
    }
    while start.elapsed() < waited + PAUSE {
        std::hint::spin_loop();
    }
}

impl Relay for End<'_> {
    fn put(&mut self, crcs: &[u32]) {
        self.passing.lock().extend(crcs);
    }

    fn take(&mut self) -> Option<u32> {
        if self.fetched.is_empty() {
            self.fetch();
        }
        self.fetched.pop_front()
    }
}
