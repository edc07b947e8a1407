//! Finds out whether the times of a field rise or fall from record to record.

use pasc_job::describe::options::files::Order;
use pasc_traces::spelling::times;

#[derive(Clone, Copy, Default)]
pub(super) struct Steps {
    last_micros: Option<i64>,
    rises: u64,
    falls: u64,
    starts_before_1970: bool,
    /// Whether a time would be printed as a length, such as `90d`.
    pub(super) is_near_1970: bool,
}

/// How the records of a file follow a field's times.
#[derive(Clone, Copy)]
pub(super) enum Trend {
    InOrder,
    Needs(Order),
}

impl Steps {
    pub(super) fn add(&mut self, micros: i64) {
        self.starts_before_1970 |= micros < 0;
        self.is_near_1970 |= micros.unsigned_abs() <= times::YEAR;
        let last = self.last_micros.replace(micros).unwrap_or(micros);
        self.rises += u64::from(micros > last);
        self.falls += u64::from(micros < last);
    }

    /// How often the time has changed.
    pub(super) fn count(&self) -> u64 {
        self.rises + self.falls
    }

    /// `None` if the field cannot be `now`, or says too little about the order. Real files have a few records out of place.
    pub(super) fn trend(&self) -> Option<Trend> {
        let is_most = |steps: u64| steps > 1 && 10 * steps >= 9 * self.count();
        if self.starts_before_1970 || self.count() == 0 {
            None
        } else if self.falls == 0 {
            Some(Trend::InOrder)
        } else if is_most(self.falls) {
            Some(Trend::Needs(Order::NewestFirst))
        } else {
            is_most(self.rises).then_some(Trend::Needs(Order::Time))
        }
    }
}
