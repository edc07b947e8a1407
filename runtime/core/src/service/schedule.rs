//! Decides which timer of a service fires next. The answer depends only on the state, so a member that has restarted agrees with one
//! that has not.
//!
//! A timer whose handler fails stays set, and is tried again. The timers of one declaration fire in the order of their deadlines, so
//! the state need not list those that have failed. It keeps only the last one: any timer before it that is still set has failed too.
//! The failed timers are retried in *rounds*. Each round tries all of them once, and the pause between two rounds doubles.
//!
//! All times are in microseconds. An *order* is the machine's output for `set` or `cancel`, and also the input that fires the timer.

use crate::service::rules::{
    COSTLY_FUEL, FUEL_PER_MICRO, RETRY_BURST_MICROS, RETRY_COST_MICROS, RETRY_MICROS,
};
use pasc_host::guard::Damaged;
use pasc_vm::Program;
use pasc_vm::process::Outputs;
use pasc_vm::timer::{Order, Setting};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

/// The status counts up to this many timers of one declaration, because counting takes time.
const MAX_COUNTED: usize = 10_000;

/// A deadline, and the generation that orders timers with the same deadline.
type Key = (u64, u64);

fn key_of(setting: Setting) -> Key {
    (setting.deadline, setting.generation)
}

/// Why a timer's handler has not completed.
pub(super) struct FailedAttempt {
    /// A phrase for the status. It holds none of the program's data.
    pub(super) reason: String,
    pub(super) fuel: u64,
    pub(super) lacks_room: bool,
}

/// The failed timers of one declaration. The state stores this, so changing a field needs a new revision.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Failures {
    /// The last timer that has failed.
    last: Key,
    /// The last timer that the current round has tried.
    retried: Key,
    /// The pause before the current round.
    pause: u64,
    next_retry: u64,
    /// Timers that have not been tried yet wait until then.
    next_first_attempt: u64,
    /// Whether the last failure has wasted `COSTLY_FUEL`.
    was_costly: bool,
    /// Whether a timer has found a receiver full: in this round, and in the round before.
    lacks_room: [bool; 2],
    reason: String,
}

/// The timers that are set.
#[derive(Default)]
pub(super) struct Schedule {
    /// Both maps have the number of the declaration as their key.
    orders: BTreeMap<u32, BTreeMap<Key, Box<[u8]>>>,
    failures: BTreeMap<u32, Failures>,
}

impl Schedule {
    /// `failures` is what [`Schedule::finish`] last returned.
    pub(super) fn new(armed: &[u8], failures: &[u8]) -> Schedule {
        let mut schedule = Schedule {
            orders: BTreeMap::new(),
            failures: postcard::from_bytes(failures).unwrap_or_default(),
        };
        Outputs::new(armed).for_each(|order| schedule.apply(order));
        schedule
    }

    /// Sets or cancels a timer.
    pub(super) fn apply(&mut self, bytes: &[u8]) {
        let Ok((order, _)) = Order::parse(bytes) else {
            return;
        };
        let orders = self.orders.entry(order.timer.0).or_default();
        orders.remove(&key_of(order.before));
        if !order.cancels() {
            orders.insert(key_of(order.now), bytes.into());
        }
    }

    /// The time of the next attempt, and its order.
    pub(super) fn next(&self) -> Option<(u64, &[u8])> {
        let attempts = self.orders.iter().flat_map(|(timer, orders)| {
            let after = |key: Key| orders.range((Excluded(key), Unbounded)).next();
            let Some(failures) = self.failures.get(timer) else {
                return [orders.first_key_value().map(|it| (it.0.0, it)), None];
            };
            let retry = [after(failures.retried), orders.first_key_value()]
                .into_iter()
                .flatten()
                .find(|it| *it.0 <= failures.last);
            [
                after(failures.last).map(|it| (it.0.0.max(failures.next_first_attempt), it)),
                retry.map(|it| (failures.next_retry, it)),
            ]
        });
        attempts
            .flatten()
            .min_by_key(|(time, (key, _))| (*time, **key))
            .map(|(time, (_, order))| (time, &**order))
    }

    /// Notes how an attempt has ended. If the notes on failures have changed, returns them for the state.
    pub(super) fn finish(
        &mut self,
        order: &[u8],
        time: u64,
        failed: Option<&FailedAttempt>,
    ) -> Result<Option<Vec<u8>>, Damaged> {
        let (order, _) = Order::parse(order).map_err(|_| Damaged("a timer"))?;
        let (timer, key) = (order.timer.0, key_of(order.now));
        let orders = self.orders.entry(timer).or_default();
        if failed.is_none() {
            orders.remove(&key);
        }
        let before = self.failures.remove(&timer);
        let remaining = before
            .clone()
            .filter(|it| orders.range(..=it.last).next().is_some());
        let first = failed.map(|_| Failures {
            last: key,
            ..Failures::default()
        });
        if let Some(mut failures) = remaining.or(first) {
            let is_in_round = key <= failures.last;
            if let Some(failed) = failed {
                failures.note(key, time, failed);
            }
            if is_in_round {
                failures.retried = key;
                if orders
                    .range((Excluded(key), Unbounded))
                    .next()
                    .is_none_or(|it| *it.0 > failures.last)
                {
                    failures.end_round(time);
                }
            }
            debug_assert!(
                failures.retried <= failures.last,
                "a round has retried a timer that has not failed"
            );
            self.failures.insert(timer, failures);
        }
        Ok((before.as_ref() != self.failures.get(&timer)).then(|| self.encoded_failures()))
    }

    fn encoded_failures(&self) -> Vec<u8> {
        postcard::to_vec(&self.failures).unwrap_or_default()
    }

    /// Starts a new round at once for the timers that wait for room. Returns the notes on failures for the state.
    pub(super) fn wake(&mut self) -> Vec<u8> {
        let all = self.failures.values_mut();
        for failures in all.filter(|it| it.lacks_room.contains(&true)) {
            (failures.retried, failures.next_retry) = ((0, 0), 0);
        }
        self.encoded_failures()
    }

    /// Gives all failed timers a first attempt again.
    pub(super) fn forget_failures(&mut self) {
        self.failures.clear();
    }

    pub(super) fn backlog(&self, program: &Program, time: u64) -> Backlog {
        let (Schedule { orders, failures }, mut backlog) = (self, Backlog::default());
        for (timer, orders) in orders {
            let (last, reason) = failures
                .get(timer)
                .map_or(((0, 0), ""), |it| (it.last, &it.reason));
            backlog.due += orders
                .range((Excluded(last), Unbounded))
                .take(MAX_COUNTED)
                .take_while(|it| it.0.0 <= time)
                .count();
            let failed = orders.range(..=last).take(MAX_COUNTED).count();
            backlog.failed += failed;
            if let (1.., Some(declared)) = (failed, program.timers.get(*timer as usize)) {
                let count = if failed > 1 {
                    format!(" ({failed} keys)")
                } else {
                    String::new()
                };
                backlog
                    .problems
                    .push(format!("the timer `{}`{count} {reason}", declared.name));
            }
        }
        backlog
    }
}

impl Failures {
    fn note(&mut self, key: Key, time: u64, failed: &FailedAttempt) {
        let (wasted, is_costly) = (failed.fuel / FUEL_PER_MICRO, failed.fuel >= COSTLY_FUEL);
        if key <= self.last {
            self.next_retry = self.next_retry.max(time.saturating_sub(RETRY_BURST_MICROS))
                + wasted
                + RETRY_COST_MICROS;
        } else if is_costly && self.was_costly {
            self.next_first_attempt = time + wasted;
        }
        (self.last, self.was_costly) = (self.last.max(key), is_costly);
        self.lacks_room[0] |= failed.lacks_room;
        self.reason.clone_from(&failed.reason);
    }

    fn end_round(&mut self, time: u64) {
        self.pause = (2 * self.pause).clamp(RETRY_MICROS[0], RETRY_MICROS[1]);
        self.lacks_room = [false, self.lacks_room[0]];
        (self.retried, self.next_retry) = ((0, 0), self.next_retry.max(time) + self.pause);
    }
}

/// What an operator should know about the timers.
#[derive(Default)]
pub(super) struct Backlog {
    pub(super) due: usize,
    pub(super) failed: usize,
    pub(super) problems: Vec<String>,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use pasc_vm::program::TimerId;

    fn order(timer: u32, deadline: u64, generation: u64) -> Vec<u8> {
        Order {
            timer: TimerId(timer),
            now: Setting {
                deadline,
                generation,
            },
            before: Setting::NONE,
        }
        .to_bytes(&[])
    }

    /// Lets `count` attempts fail from the time `start` on, and checks that a restart before any of them changes nothing.
    fn attempts(armed: &[u8], fuel: u64, start: u64, count: usize) -> Vec<(u64, u64)> {
        let (mut running, mut saved, mut now) = (Schedule::new(armed, &[]), Vec::new(), start);
        let failed = FailedAttempt {
            reason: String::new(),
            fuel,
            lacks_room: false,
        };
        let attempt = |_| {
            assert_eq!(Schedule::new(armed, &saved).next(), running.next());
            let (time, order) = running.next().map(|it| (it.0, it.1.to_vec())).unwrap();
            now = now.max(time);
            saved = running.finish(&order, now, Some(&failed)).unwrap().unwrap();
            (
                now / 100_000,
                Order::parse(&order).unwrap().0.now.generation,
            )
        };
        (0..count).map(attempt).collect()
    }

    #[test]
    fn retries_back_off_and_missed_ones_are_not_replayed() {
        let times = attempts(&order(0, 5, 1), 0, 1_000_000_000, 10)
            .into_iter()
            .map(|it| it.0 - 10_000);
        assert_eq!(
            Vec::from_iter(times),
            [0, 1, 3, 7, 15, 31, 63, 127, 227, 327]
        );
    }

    #[test]
    fn endless_timers_let_those_of_another_declaration_pass() {
        let endless = (1..=1000).flat_map(|generation| order(0, 5, generation));
        let armed = Vec::from_iter(endless.chain(order(1, 6, 2000)));
        assert_eq!(
            attempts(&armed, 50_000_000, 0, 3),
            [(0, 1), (0, 2), (0, 2000)]
        );
    }

    #[test]
    fn each_round_tries_every_failed_timer() {
        let armed = [order(0, 5, 1), order(0, 5, 2)].concat();
        assert_eq!(
            attempts(&armed, 0, 0, 6),
            [(0, 1), (0, 2), (1, 1), (1, 2), (3, 1), (3, 2)]
        );
    }
}
