//! The order of timers while a stored version of 0.1.0-d is active.
//!
//! A timer whose handler fails is tried again at fixed times after its deadline. Timers fire in order, so the state needs to keep
//! only the last attempt that failed: whatever is still set and was due before that has failed too.

use pasc_host::timers::Timers;
use pasc_vm::timer::{Order, Setting};

/// The first and the longest pause between two attempts.
const RETRY_MICROS: [u64; 2] = [100_000, 10_000_000];

/// The timers that are set.
pub(crate) struct Schedule(Timers);

impl Schedule {
    pub(crate) fn new(armed: &[u8]) -> Schedule {
        Schedule(Timers::new(armed))
    }

    /// Sets or cancels a timer.
    pub(crate) fn apply(&mut self, order: &[u8]) {
        self.0.take(order);
    }

    /// Forgets an order whose handler has completed.
    pub(crate) fn complete(&mut self, order: &[u8]) {
        self.0.fired(order);
        self.0.succeeded(order);
    }

    /// The next attempt after the one that failed last, and its order.
    pub(crate) fn next(&mut self, failed: Setting) -> Option<(Setting, &[u8])> {
        while let Some((attempt, order)) = self.0.first()
            && attempt <= failed
            && let Ok((order, _)) = Order::parse(order)
        {
            self.0.postpone_first(attempt_after(order.now, failed));
        }
        self.0.first()
    }
}

/// The time of a timer's first attempt after `failed`.
fn attempt_after(mut attempt: Setting, failed: Setting) -> u64 {
    let [mut pause, longest] = RETRY_MICROS;
    while attempt <= failed {
        let skipped = match pause == longest {
            true => (failed.deadline - attempt.deadline) / longest,
            false => 0,
        };
        attempt.deadline += pause * skipped.max(1);
        pause = longest.min(2 * pause);
    }
    attempt.deadline
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use pasc_vm::program::TimerId;

    #[test]
    fn a_restarted_member_retries_a_timer_at_the_same_times() {
        let now = Setting {
            deadline: 5,
            generation: 1,
        };
        let order = Order {
            timer: TimerId(0),
            now,
            before: Setting::NONE,
        }
        .to_bytes(&[]);
        let (mut running, mut failed, mut times) =
            (Schedule::new(&order), Setting::NONE, Vec::new());
        for _ in 0..10 {
            let attempt = running.next(failed).unwrap().0;
            assert_eq!(Schedule::new(&order).next(failed).unwrap().0, attempt);
            times.push(attempt.deadline / 100_000);
            failed = attempt;
        }
        assert_eq!(times, [0, 1, 3, 7, 15, 31, 63, 127, 227, 327]);
        running.complete(&order);
        assert_eq!(running.next(failed), None);
    }
}
