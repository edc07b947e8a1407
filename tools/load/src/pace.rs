//! What the load generators share: when requests are due, and how long their answers took.

use hdrhistogram::Histogram;
use std::io;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// How long the last answers may take.
pub(crate) const PATIENCE: Duration = Duration::from_secs(5);
/// Longer latencies count as this.
const LONGEST_US: u64 = 3_600_000_000;
/// The significant digits of latencies.
const DIGITS: u8 = 3;
/// How often to read the clock while nothing happens.
const LONGEST_WAIT: Duration = Duration::from_millis(100);

/// How long and how fast to send requests.
#[derive(Clone, Copy)]
pub struct Pace {
    /// The time before the measurement.
    pub warmup_us: u64,
    /// The time of the measurement.
    pub time_us: u64,
    /// Requests per second. Without it, each client sends again as soon as it has its answer.
    pub rate: Option<u32>,
}

/// The result of a load generator.
pub struct Measured {
    /// The number of clients.
    pub clients: u64,
    /// In microseconds, from when each request was due.
    pub latencies: Histogram<u64>,
    /// What was wrong with the answers, if anything.
    pub wrong: Option<String>,
    /// Why it is unknown whether they were right.
    pub undecided: Option<String>,
}

/// The clock of a measurement. All times are in microseconds since the epoch.
pub struct Stopwatch {
    began: (Instant, u64),
    start: u64,
    pub end: u64,
    /// The time between two batches of requests, if there is a rate.
    interval: Option<u64>,
    /// When the next batch is due.
    planned: u64,
    pub latencies: Histogram<u64>,
}

impl Stopwatch {
    /// Starts the warm-up. Clients send `batch` requests at once.
    pub fn start(pace: Pace, batch: u64) -> io::Result<Stopwatch> {
        let latencies = Histogram::new_with_bounds(1, LONGEST_US, DIGITS);
        let origin = SystemTime::now().duration_since(UNIX_EPOCH);
        let origin = origin.map_or(0, |time| time.as_micros() as u64);
        Ok(Stopwatch {
            began: (Instant::now(), origin),
            start: origin + pace.warmup_us,
            end: origin + pace.warmup_us + pace.time_us,
            interval: pace.rate.map(|rate| batch * 1_000_000 / u64::from(rate)),
            planned: origin,
            latencies: latencies.map_err(io::Error::other)?,
        })
    }

    pub fn now(&self) -> u64 {
        self.began.1 + self.began.0.elapsed().as_micros() as u64
    }

    /// Whether the time is up, and the last answers have arrived or are overdue.
    pub fn is_over(&self, now: u64, is_idle: bool) -> bool {
        now >= self.end && (is_idle || now >= self.end + PATIENCE.as_micros() as u64)
    }

    /// If a batch should be sent now, counts it as sent and returns when it was due.
    pub fn take_due(&mut self, now: u64) -> Option<u64> {
        let due = self.interval.map_or(now, |_| self.planned);
        (now < self.end && due <= now).then(|| {
            self.planned += self.interval.unwrap_or(0);
            due
        })
    }

    /// How long to wait for answers: until `deadline`, or until a free client has to send.
    pub fn timeout(&self, now: u64, deadline: u64, has_free: bool) -> Duration {
        let until = match self.interval {
            Some(_) if has_free => deadline.min(self.planned),
            _ => deadline,
        };
        Duration::from_micros(until.saturating_sub(now)).min(LONGEST_WAIT)
    }

    /// Records answers, unless they came before or after the measurement.
    pub fn record(&mut self, now: u64, latency: u64, answers: u64) {
        if (self.start..self.end).contains(&now) {
            self.latencies.saturating_record_n(latency.max(1), answers);
        }
    }
}
