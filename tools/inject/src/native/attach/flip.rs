//! Flips single bits of a process that somebody else started, while it runs.

use crate::native::tracer::tracee::{GENERAL, general};
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::time::Duration;

const PAGE: u64 = 4096;
/// Attempts to find a page with data, or a thread that computes.
const ATTEMPTS: u32 = 20_000;
/// Linux gives the same error for a thread that has just exited as for one that we may not trace, so only many of them count.
const MAX_REFUSALS: u32 = 100;

/// Draws a number below another one.
pub type Draw<'d> = &'d mut dyn FnMut(u64) -> u64;

/// Where a process keeps its data: private memory that can be written and that no file backs, the heap mostly.
fn data(pid: i32) -> io::Result<Vec<(u64, u64)>> {
    let maps = fs::read_to_string(format!("/proc/{pid}/maps"))?;
    let data = maps
        .lines()
        .filter(|map| map.contains(" rw-p ") && map.contains(" 00:00 0"));
    let ranges = data.filter_map(|map| {
        let (from, rest) = map.split_once('-')?;
        let (to, _) = rest.split_once(' ')?;
        Some((
            u64::from_str_radix(from, 16).ok()?,
            u64::from_str_radix(to, 16).ok()?,
        ))
    });
    Ok(ranges.collect())
}

fn memory(pid: i32) -> io::Result<File> {
    let path = format!("/proc/{pid}/mem");
    File::options().read(true).write(true).open(path)
}

/// The addresses at which a process has this word in its data.
pub fn find_word(pid: i32, word: u64) -> io::Result<Vec<u64>> {
    let memory = memory(pid)?;
    let mut found = Vec::new();
    for (from, to) in data(pid)? {
        let mut bytes = vec![0; (to - from) as usize];
        // A range may have gone since it was listed.
        if memory.read_exact_at(&mut bytes, from).is_err() {
            continue;
        }
        let words = bytes.as_chunks::<8>().0.iter().zip((from..).step_by(8));
        found.extend(
            words
                .filter(|(bytes, _)| **bytes == word.to_ne_bytes())
                .map(|(_, address)| address),
        );
    }
    Ok(found)
}

/// The word at an address.
pub fn read_word(pid: i32, address: u64) -> io::Result<u64> {
    let mut bytes = [0; 8];
    memory(pid)?.read_exact_at(&mut bytes, address)?;
    Ok(u64::from_ne_bytes(bytes))
}

/// Flips a bit of the word at an address.
pub fn flip_word(pid: i32, address: u64, bit: u32) -> io::Result<()> {
    let flipped = read_word(pid, address)? ^ 1 << bit;
    memory(pid)?.write_all_at(&flipped.to_ne_bytes(), address)
}

/// Flips a bit in a random page that holds data. What it was, or nothing if there is no such page.
pub fn flip_memory(pid: i32, draw: Draw) -> io::Result<Option<String>> {
    let ranges = data(pid)?;
    let pages: u64 = ranges.iter().map(|(from, to)| (to - from) / PAGE).sum();
    if pages == 0 {
        return Ok(None);
    }
    let memory = memory(pid)?;
    let mut page = [0; PAGE as usize];
    for _ in 0..ATTEMPTS {
        let mut left = draw(pages);
        let mut place = 0;
        for (from, to) in &ranges {
            let own = (to - from) / PAGE;
            if left < own {
                place = from + left * PAGE;
                break;
            }
            left -= own;
        }
        if memory.read_exact_at(&mut page, place).is_err() || page == [0; PAGE as usize] {
            continue;
        }
        let (byte, bit) = (draw(PAGE), draw(8));
        let flipped = [page[byte as usize] ^ 1 << bit];
        memory.write_all_at(&flipped, place + byte)?;
        return Ok(Some(format!("memory {:#x}, bit {bit}", place + byte)));
    }
    Ok(None)
}

/// Flips a bit of a general register of a thread that computes. What it was, or nothing if none does.
pub fn flip_register(pid: i32, draw: Draw) -> io::Result<Option<String>> {
    let mut refusals = 0;
    for _ in 0..ATTEMPTS {
        let threads = fs::read_dir(format!("/proc/{pid}/task"))?;
        let threads = threads.filter_map(|thread| thread.ok()?.file_name().to_str()?.parse().ok());
        let threads: Vec<i32> = threads.filter(|thread| is_running(pid, *thread)).collect();
        if threads.is_empty() {
            std::thread::yield_now();
            continue;
        }
        let thread = Pid::from_raw(threads[draw(threads.len() as u64) as usize]);
        match flip_in(thread, draw) {
            Ok(None) | Err(Errno::ESRCH) => {}
            Err(Errno::EPERM) if refusals < MAX_REFUSALS => refusals += 1,
            flipped => return Ok(flipped?),
        }
    }
    Ok(None)
}

fn is_running(pid: i32, thread: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/task/{thread}/stat"));
    stat.is_ok_and(|stat| {
        stat.rsplit(") ")
            .next()
            .is_some_and(|rest| rest.starts_with('R'))
    })
}

/// Waits until a traced thread has stopped. The request is repeated, because it can get lost if the server calls `exec`.
fn stop(thread: Pid) -> Result<(), Errno> {
    loop {
        ptrace::interrupt(thread)?;
        match waitpid(thread, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG))? {
            WaitStatus::StillAlive => std::thread::sleep(Duration::from_micros(100)),
            _ => return Ok(()),
        }
    }
}

/// Stops a thread for a moment. Nothing happens if it waits for the system, which has its registers then.
fn flip_in(thread: Pid, draw: Draw) -> Result<Option<String>, Errno> {
    ptrace::seize(thread, ptrace::Options::empty())?;
    let flipped = (|| {
        stop(thread)?;
        let mut registers = ptrace::getregs(thread)?;
        if registers.orig_rax.cast_signed() >= 0 {
            return Ok(None);
        }
        let (register, bit) = (draw(GENERAL.len() as u64) as usize, draw(64));
        *general(&mut registers, register as u8) ^= 1 << bit;
        ptrace::setregs(thread, registers)?;
        Ok(Some(format!("register {}, bit {bit}", GENERAL[register])))
    })();
    ptrace::detach(thread, None)?;
    flipped
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::signal::{Signal, kill};
    use nix::sys::wait::{Id, waitid};
    use std::process::Command;

    #[test]
    #[ignore = "second tier: needs ptrace"]
    fn a_thread_that_exits_after_it_was_chosen_is_a_miss() {
        let mut busy = Command::new("sh");
        let mut child = busy
            .args(["-c", "while :; do :; done"])
            .spawn()
            .expect("sh starts");
        let pid = Pid::from_raw(child.id().cast_signed());
        let mut end_the_chosen = |_| {
            kill(pid, Signal::SIGKILL).expect("killed");
            waitid(Id::Pid(pid), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT).expect("it exits");
            0
        };
        let flipped = flip_register(pid.as_raw(), &mut end_the_chosen);
        child.kill().expect("killed");
        child.wait().expect("it exits");
        assert_eq!(flipped.expect("no error"), None);
    }

    #[test]
    #[ignore = "second tier: needs ptrace"]
    fn a_process_that_may_not_be_traced_is_an_error() {
        // No process may trace itself.
        let flipped = flip_register(std::process::id().cast_signed(), &mut |_| 0);
        assert_eq!(
            flipped.expect_err("refused").raw_os_error(),
            Some(Errno::EPERM as i32)
        );
    }
}
