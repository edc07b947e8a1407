//! The clocks of the machine, in microseconds.

#[cfg(unix)]
use nix::time::{ClockId, clock_gettime};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// What tells this run of the operating system from all others. Only Linux has it.
pub(crate) fn boot() -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    boot.ok().map(|id| id.trim().to_owned())
}

/// Includes the time in suspend, because leases run out on other machines meanwhile.
#[cfg(target_os = "linux")]
pub(super) fn uptime() -> u64 {
    read(ClockId::CLOCK_BOOTTIME)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn uptime() -> u64 {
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
