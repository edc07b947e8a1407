//! The reference run under ptrace. It stops at breakpoints, and forks there, so a trial costs only the rest of the run.

#![allow(unsafe_code, reason = "nix lacks a few requests of ptrace")]

use nix::libc::{self, user_regs_struct};
use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::sys::ptrace::{self, Options};
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{Signal, kill};
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;
use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{IoSlice, IoSliceMut};
use std::ops::Range;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

const BREAKPOINT: u8 = 0xcc;
const SYSCALL: [u8; 2] = [0x0f, 0x05];
const XSTATE: usize = 0x202;
/// Where the saved state has the vector registers, and the bits that say which parts are in use.
const XMM: usize = 160;
const IN_USE: usize = 512;
/// Many times what a whole run takes.
const MAX_PROCESSOR_TIME: Duration = Duration::from_millis(600);
const PATIENCE_MS: i32 = 150;

#[derive(Clone)]
pub(crate) struct Processor {
    pub(crate) registers: user_regs_struct,
    extended: Vec<u8>,
    cores: CpuSet,
}

impl Processor {
    fn of(thread: Pid) -> Processor {
        let mut extended = vec![0; 1 << 14];
        let length = transfer(libc::PTRACE_GETREGSET, thread, &mut extended);
        extended.truncate(length);
        Processor {
            registers: ptrace::getregs(thread).unwrap(),
            extended,
            cores: sched_getaffinity(thread).unwrap(),
        }
    }

    fn give_to(mut self, thread: Pid) {
        const RESTARTS: [i64; 4] = [-512, -513, -514, -516];
        let registers = &mut self.registers;
        if registers.orig_rax.cast_signed() >= 0 && RESTARTS.contains(&registers.rax.cast_signed())
        {
            registers.rax = registers.orig_rax;
            registers.rip -= SYSCALL.len() as u64;
        }
        registers.orig_rax = u64::MAX;
        ptrace::setregs(thread, *registers).unwrap();
        transfer(libc::PTRACE_SETREGSET, thread, &mut self.extended);
        sched_setaffinity(thread, &self.cores).unwrap();
    }

    /// The lowest word of a vector register.
    pub(crate) fn vector(&self, number: usize) -> u64 {
        u64::from_le_bytes(*self.extended[XMM + 16 * number..].first_chunk().unwrap())
    }

    pub(crate) fn flip_vector(&mut self, number: usize, bit: u32) {
        self.extended[XMM + 16 * number + bit as usize / 8] ^= 1 << (bit % 8);
        self.extended[IN_USE] |= 2;
    }
}

fn transfer(request: libc::c_uint, thread: Pid, bytes: &mut [u8]) -> usize {
    let mut vector = libc::iovec {
        iov_base: bytes.as_mut_ptr().cast(),
        iov_len: bytes.len(),
    };
    // SAFETY: the vector describes memory that this function has borrowed.
    assert_eq!(
        unsafe { libc::ptrace(request, thread.as_raw(), XSTATE, &raw mut vector) },
        0
    );
    vector.iov_len
}

pub(crate) fn read_memory(thread: Pid, address: u64, bytes: &mut [u8]) -> bool {
    let remote = RemoteIoVec {
        base: address as usize,
        len: bytes.len(),
    };
    process_vm_readv(thread, &mut [IoSliceMut::new(bytes)], &[remote]).is_ok()
}

pub(crate) fn write_memory(thread: Pid, address: u64, bytes: &[u8]) -> bool {
    let remote = RemoteIoVec {
        base: address as usize,
        len: bytes.len(),
    };
    process_vm_writev(thread, &[IoSlice::new(bytes)], &[remote]).is_ok()
}

pub(crate) fn descriptor_for(process: Pid) -> OwnedFd {
    // SAFETY: the call takes two numbers.
    let number = unsafe { libc::syscall(libc::SYS_pidfd_open, process.as_raw(), 0) };
    assert!(number >= 0);
    // SAFETY: the descriptor is new.
    unsafe { OwnedFd::from_raw_fd(number as i32) }
}

/// Other tests have children of their own.
fn wait(thread: Option<Pid>) -> WaitStatus {
    waitpid(thread, Some(WaitPidFlag::__WALL | WaitPidFlag::__WNOTHREAD)).unwrap()
}

pub(crate) enum Event {
    /// The first of these threads stands at a breakpoint, and all have stopped.
    Hit(Vec<(Pid, Processor)>),
    Exited(i32),
}

pub(crate) struct Tracee {
    pub(crate) process: Pid,
    /// Where the binary is loaded.
    pub(crate) base: u64,
    code: Range<u64>,
    /// The address of some instruction that makes a system call.
    syscall: u64,
    memory: File,
    /// The byte under each breakpoint.
    originals: HashMap<u64, u8>,
    running: Vec<Pid>,
    stopped: Vec<Pid>,
}

impl Tracee {
    pub(crate) fn start(mut command: Command) -> Tracee {
        let limits = [
            (Resource::RLIMIT_AS, 8 << 30),
            (Resource::RLIMIT_FSIZE, 1 << 24),
            (Resource::RLIMIT_CORE, 0),
        ];
        // SAFETY: these are plain system calls.
        unsafe {
            command.pre_exec(move || {
                limits
                    .iter()
                    .try_for_each(|&(resource, most)| setrlimit(resource, most, most))?;
                Ok(ptrace::traceme()?)
            })
        };
        #[allow(clippy::zombie_processes, reason = "`resume` waits for it")]
        let process = Pid::from_raw(command.spawn().unwrap().id() as i32);
        wait(Some(process));
        ptrace::setoptions(
            process,
            Options::PTRACE_O_TRACECLONE | Options::PTRACE_O_EXITKILL,
        )
        .unwrap();
        let maps = fs::read_to_string(format!("/proc/{process}/maps")).unwrap();
        let range = |line: &str| {
            let (start, end) = line.split(' ').next().unwrap().split_once('-').unwrap();
            u64::from_str_radix(start, 16).unwrap()..u64::from_str_radix(end, 16).unwrap()
        };
        let code_of = |name: &str| {
            range(
                maps.lines()
                    .find(|line| line.contains("r-xp") && line.contains(name))
                    .unwrap(),
            )
        };
        let loader = code_of("/ld-");
        let mut bytes = vec![0; (loader.end - loader.start) as usize];
        assert!(read_memory(process, loader.start, &mut bytes));
        Tracee {
            process,
            base: range(maps.lines().find(|line| line.ends_with("/pasc")).unwrap()).start,
            code: code_of("/pasc-sweep-"),
            syscall: loader.start
                + bytes.windows(2).position(|pair| pair == SYSCALL).unwrap() as u64,
            memory: File::options()
                .read(true)
                .write(true)
                .open(format!("/proc/{process}/mem"))
                .unwrap(),
            originals: HashMap::new(),
            running: Vec::new(),
            stopped: vec![process],
        }
    }

    pub(crate) fn set_breakpoint(&mut self, address: u64) {
        let mut original = [0];
        self.memory.read_exact_at(&mut original, address).unwrap();
        self.originals.insert(address, original[0]);
        self.memory.write_all_at(&[BREAKPOINT], address).unwrap();
    }

    /// Executes the instruction at which a thread stands, so that it can get its breakpoint back.
    pub(crate) fn step(&self, thread: Pid) {
        ptrace::step(thread, None).unwrap();
        wait(Some(thread));
    }

    /// Runs to the next breakpoint, and removes that.
    pub(crate) fn resume(&mut self) -> Event {
        loop {
            for thread in self.stopped.drain(..) {
                let _ = ptrace::cont(thread, None);
                self.running.push(thread);
            }
            let status = wait(None);
            match status {
                WaitStatus::Exited(thread, code) if thread == self.process => {
                    return Event::Exited(code);
                }
                WaitStatus::Signaled(..) => panic!("the reference run has died: {status:?}"),
                _ => {}
            }
            if let Some((thread, address)) = self.note(status)
                && let Some(original) = self.originals.remove(&address)
            {
                self.memory.write_all_at(&[original], address).unwrap();
                if let Some(code) = self.stop_all() {
                    return Event::Exited(code);
                }
                self.stopped.sort_by_key(|other| *other != thread);
                return Event::Hit(Vec::from_iter(
                    self.stopped
                        .iter()
                        .map(|thread| (*thread, Processor::of(*thread))),
                ));
            }
        }
    }

    /// If a thread has hit a breakpoint, this moves it back, and returns it with that address.
    fn note(&mut self, status: WaitStatus) -> Option<(Pid, u64)> {
        let thread = status.pid()?;
        self.running.retain(|other| *other != thread);
        if let WaitStatus::Exited(..) = status {
            return None;
        }
        self.stopped.push(thread);
        if let WaitStatus::PtraceEvent(..) = status {
            let new = Pid::from_raw(ptrace::getevent(thread).unwrap() as i32);
            if !self.stopped.contains(&new) && !self.running.contains(&new) {
                wait(Some(new));
                self.stopped.push(new);
            }
            // Only the end of the call gives the thread its result.
            ptrace::syscall(thread, None).unwrap();
            wait(Some(thread));
        }
        let WaitStatus::Stopped(_, Signal::SIGTRAP) = status else {
            return None;
        };
        let mut registers = ptrace::getregs(thread).ok()?;
        registers.rip -= 1;
        ptrace::setregs(thread, registers).ok()?;
        Some((thread, registers.rip))
    }

    /// Returns the exit code if the process has ended meanwhile.
    fn stop_all(&mut self) -> Option<i32> {
        for thread in &self.running {
            // SAFETY: the call takes three numbers.
            unsafe {
                libc::syscall(
                    libc::SYS_tgkill,
                    self.process.as_raw(),
                    thread.as_raw(),
                    libc::SIGSTOP,
                )
            };
        }
        while !self.running.is_empty() {
            match wait(None) {
                WaitStatus::Exited(thread, code) if thread == self.process => return Some(code),
                status => _ = self.note(status),
            }
        }
        None
    }

    /// Lets a stopped thread make a system call. Its registers are lost.
    fn call(
        &self,
        thread: Pid,
        mut registers: user_regs_struct,
        number: libc::c_long,
        arguments: [u64; 3],
    ) -> u64 {
        registers.rip = self.syscall;
        registers.rax = number as u64;
        registers.orig_rax = u64::MAX;
        [registers.rdi, registers.rsi, registers.rdx] = arguments;
        ptrace::setregs(thread, registers).unwrap();
        loop {
            ptrace::step(thread, None).unwrap();
            // A request to stop may still be on its way.
            if wait(Some(thread)) == WaitStatus::Stopped(thread, Signal::SIGTRAP) {
                let result = ptrace::getregs(thread).unwrap().rax;
                assert!(
                    result.cast_signed() >= 0,
                    "call {number}: {}",
                    result.cast_signed()
                );
                return result;
            }
        }
    }

    /// Runs a copy of the process to its end, after `change` has had its first thread.
    pub(crate) fn try_copy(
        &self,
        threads: &[(Pid, Processor)],
        change: impl FnOnce(Pid, &mut Processor),
    ) -> Ending {
        const THREAD: i32 = libc::CLONE_VM
            | libc::CLONE_FS
            | libc::CLONE_FILES
            | libc::CLONE_SIGHAND
            | libc::CLONE_THREAD;
        let (original, processor) = &threads[0];
        let registers = processor.registers;
        let clone = |thread, flags: i32| {
            let flags = flags | libc::CLONE_PTRACE | libc::CLONE_UNTRACED;
            let new =
                Pid::from_raw(
                    self.call(thread, registers, libc::SYS_clone, [flags as u64, 0, 0]) as i32,
                );
            wait(Some(new));
            new
        };
        let copy = clone(*original, libc::CLONE_PARENT | libc::SIGCHLD);
        ptrace::setregs(*original, registers).unwrap();
        // A copy that spins must not outlive a sweep that was killed.
        let seconds = libc::rlimit {
            rlim_cur: 10,
            rlim_max: 10,
        };
        // SAFETY: the first pointer is to a valid limit, and the second may be null.
        unsafe {
            libc::prlimit(
                copy.as_raw(),
                libc::RLIMIT_CPU,
                &raw const seconds,
                std::ptr::null_mut(),
            )
        };
        // The pages with breakpoints are private copies, so dropping them restores the code.
        let code = [
            self.code.start,
            self.code.end - self.code.start,
            libc::MADV_DONTNEED as u64,
        ];
        self.call(copy, registers, libc::SYS_madvise, code);
        let others = threads[1..].iter();
        let mut started =
            Vec::from_iter(others.map(|(_, other)| (clone(copy, THREAD), other.clone())));
        let mut processor = processor.clone();
        change(copy, &mut processor);
        started.push((copy, processor));
        let threads = Vec::from_iter(started.iter().map(|(thread, _)| *thread));
        for (thread, processor) in started {
            processor.give_to(thread);
        }
        for thread in threads {
            // An earlier thread may have ended the process already.
            if ptrace::detach(thread, None).is_err() && thread != copy {
                wait(Some(thread));
            }
        }
        await_end(copy)
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Ending {
    Exited(i32),
    Crashed,
    Hung,
}

/// A process hangs if it computes for too long, or hardly at all. Neither depends on the load of the machine.
fn await_end(process: Pid) -> Ending {
    let descriptor = descriptor_for(process);
    let mut entry = libc::pollfd {
        fd: descriptor.as_raw_fd(),
        events: libc::POLLIN,
        revents: 0,
    };
    let mut before = Duration::ZERO;
    let mut has_hung = false;
    // SAFETY: the pointer is to one valid entry.
    while !has_hung && unsafe { libc::poll(&raw mut entry, 1, PATIENCE_MS) } <= 0 {
        let time = ClockId::pid_cpu_clock_id(process)
            .and_then(clock_gettime)
            .map_or(before, Duration::from);
        has_hung = time > MAX_PROCESSOR_TIME
            || time - before < Duration::from_millis(1) && !can_run(process);
        before = time;
    }
    if has_hung {
        kill(process, Signal::SIGKILL).unwrap();
    }
    // Nix has no name for some signals, and fails then.
    match waitpid(process, None) {
        Ok(WaitStatus::Exited(_, code)) => Ending::Exited(code),
        _ if has_hung => Ending::Hung,
        _ => Ending::Crashed,
    }
}

fn can_run(process: Pid) -> bool {
    let threads = fs::read_dir(format!("/proc/{process}/task"))
        .into_iter()
        .flatten()
        .flatten();
    let mut states =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    states.any(|state| state.contains(") R ") || state.contains(") D "))
}
