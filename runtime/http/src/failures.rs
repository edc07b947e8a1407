//! Logs the calls whose handler has failed, at a bounded rate.

use std::cell::RefCell;
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// One place in the program is logged at most this often.
const PERIOD: Duration = Duration::from_secs(10);
const MAX_PLACES: usize = 100;

/// For each place: when it was last logged, and how many failures have followed.
#[derive(Default)]
pub(crate) struct Failures(RefCell<HashMap<String, (Instant, u64)>>);

impl Failures {
    /// `error` has three lines: the code, the place and the cause. The cause can hold stored data, so it is left out.
    pub(crate) fn log(&self, route: &str, error: &str) {
        let mut lines = error.lines();
        let (Some(code), Some(place), mut places) =
            (lines.next(), lines.next(), self.0.borrow_mut())
        else {
            return;
        };
        if places.len() >= MAX_PLACES {
            places.retain(|_, (logged, _)| logged.elapsed() < PERIOD);
        }
        let has_room = places.len() < MAX_PLACES;
        let others = match places.get_mut(place) {
            Some((logged, count)) if logged.elapsed() < PERIOD => return *count += 1,
            Some((_, count @ 1..)) => format!(", and so have {count} others since the last report"),
            None if !has_room => return,
            _ => String::new(),
        };
        places.insert(place.to_owned(), (Instant::now(), 0));
        log::warn!(
            "a call of `{route}` has failed with {code} at {}{others}; see `pasc explain {code}`",
            place.escape_debug()
        );
    }
}
