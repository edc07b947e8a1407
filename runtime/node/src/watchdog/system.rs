//! What the operating system knows about the threads of this process. Only Linux tells.

use std::time::Duration;

pub(super) type ThreadId = i32;

/// What a thread is doing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(super) enum Activity {
    /// It has a processor, or waits for one.
    Running,
    /// It waits for a disk, for memory to be swapped in, or for the reader of its output.
    Disk,
    /// It is in any other system call that something outside the process can end.
    Call,
    /// It waits for another thread.
    Lock,
    /// Only a signal or a debugger can wake it.
    Parked,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) id: ThreadId,
    pub(super) activity: Activity,
    pub(super) processor_time: Duration,
    /// The same for the threads that may work on its behalf.
    pub(super) helper_time: Duration,
    /// How much it has read and written.
    pub(super) bytes: u64,
    /// How often it has left the processor to sleep, and how often while it could have gone on.
    pub(super) switches: [u64; 2],
}

impl Sample {
    /// That of a thread that has done nothing, and never will.
    pub(super) fn idle(id: ThreadId) -> Sample {
        Sample {
            id,
            activity: Activity::Parked,
            processor_time: Duration::ZERO,
            helper_time: Duration::ZERO,
            bytes: 0,
            switches: [0; 2],
        }
    }
}

/// The most memory that this process has had in use.
pub(super) fn peak_memory_bytes() -> u64 {
    use nix::sys::resource::{UsageWho, getrusage};
    // On Linux, the other source includes the memory of whoever started the process.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:");
    if let Some(Ok(kib)) = words.nth(1).map(str::parse::<u64>) {
        return kib << 10;
    }
    let unit = if cfg!(target_os = "macos") { 1 } else { 1024 };
    getrusage(UsageWho::RUSAGE_SELF).map_or(0, |usage| usage.max_rss() as u64 * unit)
}

/// A checksum of memory that another thread is writing to.
pub(super) fn checksum(address: u64, length: usize) -> Option<u32> {
    use std::os::unix::fs::FileExt;
    let (memory, mut bytes) = (std::fs::File::open("/proc/self/mem").ok()?, vec![0; length]);
    memory.read_exact_at(&mut bytes, address).ok()?;
    Some(crc32fast::hash(&bytes))
}

#[cfg(target_os = "linux")]
pub(super) use linux::{sample_all, thread_id};

#[cfg(target_os = "linux")]
mod linux {
    use super::{Activity, Sample, ThreadId};
    use nix::libc;
    use std::fs;
    use std::time::Duration;

    /// The unit of the times in `/proc`.
    const CLOCK_TICK: Duration = Duration::from_millis(10);

    pub(crate) fn thread_id() -> ThreadId {
        nix::unistd::gettid().as_raw()
    }

    /// Fails without `/proc`, or without a free descriptor.
    pub(crate) fn sample_all() -> Option<Vec<Sample>> {
        let threads = fs::read_dir("/proc/self/task").ok()?.flatten();
        let ids = threads.filter_map(|thread| thread.file_name().to_str()?.parse().ok());
        let ids: Vec<_> = ids.collect();
        // A `/proc` that was mounted for another namespace has other numbers.
        let is_ours = ids.contains(&thread_id());
        is_ours.then(|| ids.into_iter().filter_map(sample).collect())
    }

    fn sample(id: ThreadId) -> Option<Sample> {
        let read = |file| fs::read_to_string(format!("/proc/self/task/{id}/{file}")).ok();
        let stat = read("stat")?;
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        let ticks = |index: usize| fields.get(index)?.parse::<u64>().ok();
        let transfers = read("io").unwrap_or_default();
        let bytes = |line: &str| line.split_once("char: ")?.1.parse::<u64>().ok();
        let status = read("status").unwrap_or_default();
        let count = |name| {
            status
                .lines()
                .find_map(|line| line.strip_prefix(name)?.trim().parse().ok())
        };
        let switches = ["voluntary_ctxt_switches:", "nonvoluntary_ctxt_switches:"];
        Some(Sample {
            id,
            activity: match fields[0] {
                "R" => Activity::Running,
                "D" => Activity::Disk,
                _ => read("syscall").map_or(Activity::Call, |call| classify(&call)),
            },
            processor_time: CLOCK_TICK.mul_f64((ticks(11)? + ticks(12)?) as f64),
            helper_time: Duration::ZERO,
            bytes: transfers.lines().filter_map(bytes).sum(),
            switches: switches.map(|name| count(name).unwrap_or(0)),
        })
    }

    /// Reads the number and the arguments of the call in which a thread sleeps.
    fn classify(call: &str) -> Activity {
        match call.split(' ').next().unwrap_or_default().parse() {
            Err(_) => Activity::Running,
            Ok(libc::SYS_futex) => Activity::Lock,
            Ok(libc::SYS_write | libc::SYS_writev) => Activity::Disk,
            Ok(-1 | libc::SYS_rt_sigsuspend | libc::SYS_rt_sigtimedwait) => Activity::Parked,
            #[cfg(target_arch = "x86_64")]
            Ok(libc::SYS_pause) => Activity::Parked,
            Ok(_) => Activity::Call,
        }
    }
}

#[cfg(not(target_os = "linux"))]
pub(super) fn thread_id() -> ThreadId {
    0
}

#[cfg(not(target_os = "linux"))]
pub(super) fn sample_all() -> Option<Vec<Sample>> {
    None
}
