//! The clocks of a node, in microseconds.
//!
//! Elapsed time is counted by the monotonic clock, from where [`pasc_host::clock`] says that it continues. Wall time is
//! an offset to it, which may step either way.

#[cfg(unix)]
use nix::time::{ClockId, clock_gettime};
use pasc_host::clock::{Anchor, Reading, resume};
use pasc_host::guard::{Damaged, Guarded};
use std::hint::black_box;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// How far each call of [`Clock::slew`] moves elapsed time.
const SLEW: i64 = 500;
/// Processes hear of a new offset once it differs by this much.
const STEP: u64 = 5_000;
/// A new anchor is saved once the offset differs by this much.
const ANCHOR_STEP: u64 = 1_000_000;
/// How closely two measurements of the offset must agree.
const NOISE: u64 = 1_000;
const NAME: &str = "the clock";

pub(crate) struct Clock(Guarded<Setting>);

#[derive(Hash)]
struct Setting {
    /// Elapsed time minus uptime.
    origin: u64,
    /// Wall time minus elapsed time, as the processes know it.
    offset: i64,
    /// The same in the last anchor.
    anchored: Option<i64>,
    follows_wall: bool,
}

impl Clock {
    pub(crate) fn new(anchor: Option<&Anchor>, saved: u64, follows_wall: bool) -> Clock {
        let reading = reading();
        let now = resume(anchor, &reading, saved, follows_wall);
        let setting = Setting {
            origin: now.wrapping_sub(reading.uptime),
            offset: reading.wall.wrapping_sub(now).cast_signed(),
            anchored: None,
            follows_wall,
        };
        Clock(Guarded::new(NAME, setting))
    }

    /// The elapsed time. It must pass [`Clock::confirm`] before anything that depends on it leaves the node.
    pub(crate) fn now(&self) -> u64 {
        self.0.unchecked().origin.wrapping_add(uptime())
    }

    /// Checks that the clock is intact, and reads it again to check that this time has really come.
    pub(crate) fn confirm(&self, time: u64) -> Result<(), Damaged> {
        let now = self.0.get()?.origin.wrapping_add(uptime());
        let has_come = time <= now.saturating_add_signed(SLEW);
        has_come.then_some(()).ok_or(Damaged(NAME))
    }

    pub(crate) fn offset(&self) -> Result<i64, Damaged> {
        Ok(self.0.get()?.offset)
    }

    /// Updates the offset if the wall clock has stepped, and returns by how much.
    pub(crate) fn step(&mut self) -> Result<Option<i64>, Damaged> {
        let (known, measured) = (self.offset()?, self.measure());
        // A single measurement is wrong if the thread was interrupted in it.
        if measured.abs_diff(known) < STEP || black_box(&*self).measure().abs_diff(measured) > NOISE
        {
            return Ok(None);
        }
        self.0.update(|setting| setting.offset = measured)?;
        Ok(Some(measured - known))
    }

    fn measure(&self) -> i64 {
        wall_time().wrapping_sub(self.now()).cast_signed()
    }

    /// Nudges elapsed time towards wall time, if a program may be using it as the date. Called once a second.
    pub(crate) fn slew(&mut self) -> Result<(), Damaged> {
        let correction = self.measure().clamp(-SLEW, SLEW);
        self.0.update(|setting| {
            if setting.follows_wall {
                setting.origin = setting.origin.wrapping_add_signed(correction);
            }
        })
    }

    /// Returns an anchor to save, unless the last one is still accurate.
    pub(crate) fn anchor(&mut self) -> Result<Option<Anchor>, Damaged> {
        self.0.update(|setting| {
            let is_accurate = |offset: i64| offset.abs_diff(setting.offset) < ANCHOR_STEP;
            if setting.anchored.is_some_and(is_accurate) {
                return None;
            }
            setting.anchored = Some(setting.offset);
            let reading = reading();
            let now = setting.origin.wrapping_add(reading.uptime);
            Some(Anchor { now, reading })
        })
    }
}

fn reading() -> Reading {
    Reading {
        boot: boot(),
        uptime: uptime(),
        wall: wall_time(),
    }
}

/// What tells this run of the operating system from all others. Only Linux has it.
pub(crate) fn boot() -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    boot.ok().map(|id| id.trim().to_owned())
}

/// Includes the time in suspend, because leases run out on other machines meanwhile.
#[cfg(target_os = "linux")]
fn uptime() -> u64 {
    read(ClockId::CLOCK_BOOTTIME)
}

#[cfg(not(target_os = "linux"))]
fn uptime() -> u64 {
    use std::{sync::LazyLock, time::Instant};
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed().as_micros() as u64
}

/// How much processor time this thread has used, in microseconds.
#[cfg(unix)]
pub(crate) fn processor_time() -> u64 {
    read(ClockId::CLOCK_THREAD_CPUTIME_ID)
}

/// Processor time is unknown here, so all time counts.
#[cfg(not(unix))]
pub(crate) fn processor_time() -> u64 {
    uptime()
}

#[cfg(unix)]
fn read(clock: ClockId) -> u64 {
    clock_gettime(clock).map_or(0, |time| Duration::from(time).as_micros() as u64)
}

pub(crate) fn wall_time() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH);
    time.unwrap_or(Duration::ZERO).as_micros() as u64
}
