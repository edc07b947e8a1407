//! A command under ptrace: it is run to an instruction, one bit flips, and it goes on to its end.

use addr2line::Loader;
use iced_x86::{Decoder, DecoderOptions};
use nix::errno::Errno;
use nix::libc::{self, c_void};
use nix::sys::ptrace;
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::Signal;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use pasc_vm::seeded::SplitMix64;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// How much memory, and how large a file, a process with a fault may take, in bytes.
const ROOM: u64 = 4 << 30;
/// How long it may take before it counts as hung.
const PATIENCE: Duration = Duration::from_secs(30);
/// At how many instructions of each function a fault can happen.
const POINTS: u64 = 3;
/// The debug registers within the kernel's record of a process.
const DEBUG: usize = std::mem::offset_of!(libc::user, u_debugreg);
const INT3: u8 = 0xcc;

/// An instruction that the command executes, from the start of its file.
pub(crate) type Point = u64;

/// How a command ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ended {
    Code(i32),
    Signal,
    Hung,
}

/// The command.
pub(crate) struct Subject<'a> {
    pub(crate) executable: &'a Path,
    pub(crate) arguments: &'a [&'a str],
    /// Where it works.
    pub(crate) folder: PathBuf,
}

/// A process that stands before its first instruction. It is killed when it is dropped.
struct Tracee {
    child: Child,
    pid: Pid,
    /// The readable and executable code, and where the file begins in memory.
    code: (u64, u64),
    base: u64,
}

impl Drop for Tracee {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Subject<'_> {
    fn start(&self) -> Result<Tracee, Errno> {
        // The shell waits until it is traced.
        let mut child = Command::new("sh")
            .args(["-c", "read _; exec \"$0\" \"$@\""])
            .arg(self.executable)
            .args(self.arguments)
            .current_dir(&self.folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let pid = Pid::from_raw(child.id() as i32);
        let options = ptrace::Options::PTRACE_O_EXITKILL | ptrace::Options::PTRACE_O_TRACEEXEC;
        let seized = ptrace::seize(pid, options);
        child.stdin.take().unwrap().write_all(b"\n").unwrap();
        let (code, base) = ((0, 0), 0);
        let mut tracee = Tracee {
            child,
            pid,
            code,
            base,
        };
        seized?;
        let own = self.executable.canonicalize().unwrap();
        loop {
            let status = waitpid(pid, Some(WaitPidFlag::__WALL))?;
            assert!(matches!(status, WaitStatus::PtraceEvent(..)), "{status:?}");
            let maps = maps(pid);
            let mut own = maps.iter().filter(|map| Path::new(&map.name) == own);
            if let Some(first) = own.next() {
                let code = own.find(|map| map.rights.contains('x')).unwrap();
                (tracee.base, tracee.code) = (first.start, (code.start, code.end));
                return Ok(tracee);
            }
            // The shell itself was only just started.
            ptrace::cont(pid, None)?;
        }
    }

    /// Instructions of pasc's own functions that the command executes; nothing if it cannot be traced.
    pub(crate) fn points(&self) -> Option<Vec<Point>> {
        for resource in [Resource::RLIMIT_AS, Resource::RLIMIT_FSIZE] {
            setrlimit(resource, ROOM, ROOM).unwrap();
        }
        setrlimit(Resource::RLIMIT_CORE, 0, 0).unwrap();
        let tracee = match self.start() {
            Err(Errno::EPERM) => return None,
            tracee => tracee.unwrap(),
        };
        let (start, end) = tracee.code;
        let memory = format!("/proc/{}/mem", tracee.pid);
        let memory = File::options().read(true).write(true).open(memory).unwrap();
        let mut code = vec![0; (end - start) as usize];
        memory.read_exact_at(&mut code, start).unwrap();
        let mut left = BTreeMap::new();
        for address in chosen(self.executable, &code, start, tracee.base) {
            left.insert(address, code[(address - start) as usize]);
            memory.write_all_at(&[INT3], address).unwrap();
        }
        let mut points = Vec::new();
        loop {
            ptrace::cont(tracee.pid, None).unwrap();
            match waitpid(tracee.pid, Some(WaitPidFlag::__WALL)).unwrap() {
                WaitStatus::Stopped(_, Signal::SIGTRAP) => {}
                WaitStatus::Exited(_, 0) => return Some(points),
                status => panic!("without a fault: {status:?}"),
            }
            let mut registers = ptrace::getregs(tracee.pid).unwrap();
            registers.rip -= 1;
            let instruction = left.remove(&registers.rip).unwrap();
            memory.write_all_at(&[instruction], registers.rip).unwrap();
            ptrace::setregs(tracee.pid, registers).unwrap();
            points.push(registers.rip - tracee.base);
        }
    }

    /// Flips a bit at one of the points. Nothing if the process ended before.
    pub(crate) fn strike(&self, points: &[Point], dice: &mut SplitMix64) -> Option<Ended> {
        let tracee = self.start().unwrap();
        let pid = tracee.pid;
        let debug = |register: usize, value: u64| {
            let place = (DEBUG + register * size_of::<u64>()) as *mut c_void;
            ptrace::write_user(pid, place, value as i64).unwrap();
        };
        let point = points[dice.below(points.len() as u64) as usize];
        debug(0, tracee.base + point);
        debug(7, 1);
        let passes = 1 << dice.below(4);
        for _ in 0..=dice.below(passes) {
            ptrace::cont(pid, None).unwrap();
            match waitpid(pid, Some(WaitPidFlag::__WALL)).unwrap() {
                WaitStatus::Stopped(_, Signal::SIGTRAP) => {}
                _ => return None,
            }
        }
        debug(7, 0);
        flip(pid, dice);
        ptrace::cont(pid, None).unwrap();
        let since = Instant::now();
        loop {
            match waitpid(pid, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG)).unwrap() {
                WaitStatus::StillAlive if since.elapsed() > PATIENCE => return Some(Ended::Hung),
                WaitStatus::StillAlive => std::thread::sleep(Duration::from_micros(200)),
                WaitStatus::Exited(_, code) => return Some(Ended::Code(code)),
                _ => return Some(Ended::Signal),
            }
        }
    }
}

/// A few instructions of each function that has to do with pasc.
fn chosen(executable: &Path, code: &[u8], start: u64, base: u64) -> BTreeSet<u64> {
    let symbols = Loader::new(executable).unwrap();
    let probes = (start..start + code.len() as u64).step_by(16);
    let functions: BTreeSet<u64> = probes
        .filter_map(|probe| symbols.find_symbol_info(probe - base))
        // What waits for signals does so in a thread of its own, which is not traced.
        .filter(|symbol| symbol.name().contains("pasc") && !symbol.name().contains("unfinished"))
        .map(|symbol| symbol.address() + base)
        .filter(|address| *address >= start)
        .collect();
    let mut dice = SplitMix64(0);
    let mut chosen = BTreeSet::new();
    for function in functions {
        let own = &code[(function - start) as usize..];
        let decoder = Decoder::with_ip(64, own, function, DecoderOptions::NONE);
        let of_function = decoder.into_iter().take_while(|instruction| {
            let symbol = symbols.find_symbol_info(instruction.ip() - base);
            !instruction.is_invalid() && symbol.is_some_and(|it| it.address() + base == function)
        });
        let addresses: Vec<u64> = of_function.map(|instruction| instruction.ip()).collect();
        for _ in 0..POINTS.min(addresses.len() as u64) {
            chosen.insert(addresses[dice.below(addresses.len() as u64) as usize]);
        }
    }
    chosen
}

/// Flips a bit of a register, or of a word of memory.
fn flip(pid: Pid, dice: &mut SplitMix64) {
    let mut registers = ptrace::getregs(pid).unwrap();
    let all = [
        &mut registers.rsp,
        &mut registers.rax,
        &mut registers.rbx,
        &mut registers.rcx,
        &mut registers.rdx,
        &mut registers.rsi,
        &mut registers.rdi,
        &mut registers.rbp,
        &mut registers.r8,
        &mut registers.r9,
        &mut registers.r10,
        &mut registers.r11,
        &mut registers.r12,
        &mut registers.r13,
        &mut registers.r14,
        &mut registers.r15,
        &mut registers.rip,
    ];
    // Small numbers are what most words hold, so half of the faults hit their bits.
    let bits = [8, 64][dice.below(2) as usize];
    let bit = 1 << dice.below(bits);
    if dice.below(3) == 0 {
        *all[dice.below(17) as usize] ^= bit;
        return ptrace::setregs(pid, registers).unwrap();
    }
    let address = place(pid, &all.map(|register| *register), dice);
    let word = ptrace::read(pid, address as *mut c_void).unwrap();
    ptrace::write(pid, address as *mut c_void, word ^ bit as i64).unwrap();
}

/// A word of the heap to which a register or the top of the stack leads, directly or over some pointers; else one
/// of the stack.
fn place(pid: Pid, registers: &[u64], dice: &mut SplitMix64) -> u64 {
    let maps = maps(pid);
    let heap = maps.iter().find(|map| map.name == "[heap]");
    let is_heap = |address: u64| heap.is_some_and(|map| (map.start..map.end).contains(&address));
    let stack = registers[0] & !7;
    let read = |address: u64| ptrace::read(pid, address as *mut c_void).unwrap_or(0) as u64;
    let mut place = stack + 8 * dice.below(16);
    for _ in 0..100 {
        let start = match dice.below(4) {
            0 => registers[dice.below(registers.len() as u64) as usize],
            1 => read(stack + 8 * dice.below(64)),
            _ => read(place),
        };
        let near = (start & !7).wrapping_add(8 * dice.below(8));
        if is_heap(near) && read(near) != 0 {
            place = near;
            if dice.below(4) == 0 {
                break;
            }
        }
    }
    place
}

/// A line of `/proc/PID/maps`.
struct Map {
    start: u64,
    end: u64,
    rights: String,
    name: String,
}

fn maps(pid: Pid) -> Vec<Map> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let map = |line: &str| {
        let mut parts = line.split_whitespace();
        let (start, end) = parts.next()?.split_once('-')?;
        let address = |text| u64::from_str_radix(text, 16).ok();
        Some(Map {
            start: address(start)?,
            end: address(end)?,
            rights: parts.next()?.to_owned(),
            name: parts.nth(3).unwrap_or("").to_owned(),
        })
    };
    text.lines().filter_map(map).collect()
}
