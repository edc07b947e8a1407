//! Restarting a node after a trap, a hang or a crash, and making sure that SIGTERM ends it.
//!
//! The process replaces itself with `exec`, so it keeps its id. It passes on one anonymous file, which holds the cluster
//! and its compiled programs, followed by a byte for each event since the first start. Everything that a restart needs
//! is prepared in advance, because a signal handler may neither allocate nor lock.

#![allow(
    unsafe_code,
    reason = "signal handlers and inherited descriptors have no safe interface"
)]

use crate::plan::Plan;
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, raise, sigaction};
use pasc_console::exit::{Code, Failed};
use pasc_node::{Node, Pulse, RECENT_FAULTS, Restarts, Stopper};
use std::ffi::{CString, OsString, c_char, c_int};
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};
use std::time::Duration;
use std::{env, thread};

/// How often in a row a node may restart without having been of use in between.
const MOST_RESTARTS: u32 = 10;
/// The first restart happens at once; the pause before the next one is this long, then doubles.
const PAUSE: Duration = Duration::from_millis(10);
/// A node whose pulse has passed this has been of use. Each turn of its loop adds two.
const USEFUL_PULSE: u64 = 200;
/// The limits of handlers end any input much sooner.
const HANG_SECONDS: u32 = 10;
/// How long a node may take to stop. Container runtimes usually wait 10 seconds.
const STOP_SECONDS: u32 = 8;
/// Holds the process id, the descriptor of the file, and the length of the plan in it.
const VARIABLE: &str = "PASC_RESTART";

#[derive(Clone, Copy)]
enum Event {
    Trap,
    Hang,
    Crash,
    Useful,
    Stop,
    /// Written before the cause of a restart, once for each recent hardware fault.
    Fault,
}

struct Prepared {
    file: File,
    /// The events before this start.
    history: Vec<u8>,
    binary: CString,
    arguments: Vec<AtomicPtr<c_char>>,
    environment: Vec<AtomicPtr<c_char>>,
}

static PREPARED: OnceLock<Prepared> = OnceLock::new();
static RUNNING: OnceLock<(Stopper, Pulse)> = OnceLock::new();
static STOPPING: AtomicBool = AtomicBool::new(false);

/// Installs the signal handlers, and returns the plan: from `read` at the first start, and the same one after a restart.
pub fn prepare(read: impl FnOnce() -> Result<Plan, Failed>) -> Result<Plan, Failed> {
    let failed = |error| Failed::io(format!("cannot prepare the node for restarts: {error}"));
    handle(&[Signal::SIGINT, Signal::SIGTERM], on_stop).map_err(failed)?;
    handle(&[Signal::SIGALRM], on_deadline).map_err(failed)?;
    let (file, length) = match inherited() {
        Some(inherited) => inherited,
        None => save(&read()?).map_err(failed)?,
    };
    load(file, length).map_err(failed)
}

fn inherited() -> Option<(File, usize)> {
    let text = env::var(VARIABLE).ok()?;
    let (descriptor, length) = text
        .strip_prefix(&format!("{} ", std::process::id()))?
        .split_once(' ')?;
    let (descriptor, length) = (descriptor.parse().ok()?, length.parse().ok()?);
    // Linux has named the process `exe`, after the link that it was started from.
    if let Some(binary) = env::args_os().next().map(std::path::PathBuf::from) {
        let _ = std::fs::write(
            "/proc/self/comm",
            binary.file_name().unwrap_or_default().as_encoded_bytes(),
        );
    }
    // SAFETY: this same process left the descriptor open across `exec`, and nothing else has taken ownership of it.
    Some((unsafe { File::from_raw_fd(descriptor) }, length))
}

fn save(plan: &Plan) -> io::Result<(File, usize)> {
    let (mut file, bytes) = (anonymous_file()?, plan.to_bytes()?);
    fcntl(&file, FcntlArg::F_SETFD(FdFlag::empty()))?;
    file.write_all(&bytes)?;
    Ok((file, bytes.len()))
}

#[cfg(target_os = "linux")]
fn anonymous_file() -> io::Result<File> {
    use nix::sys::memfd::{MFdFlags, memfd_create};
    Ok(memfd_create("pasc-plan", MFdFlags::empty())?.into())
}

#[cfg(not(target_os = "linux"))]
fn anonymous_file() -> io::Result<File> {
    use std::os::unix::fs::OpenOptionsExt;
    let path = env::temp_dir().join(format!("pasc-plan-{}", std::process::id()));
    let file = File::options()
        .read(true)
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)?;
    std::fs::remove_file(path).map(|()| file)
}

fn load(file: File, length: usize) -> io::Result<Plan> {
    let mut bytes = vec![0; length.max(file.metadata()?.len() as usize)];
    file.read_exact_at(&mut bytes, 0)?;
    let history = bytes.split_off(length);
    if history.contains(&(Event::Stop as u8)) {
        exit(Code::Trap);
    }
    let plan = Plan::from_bytes(&bytes)
        .ok_or_else(|| io::Error::other("its programs were damaged in memory"))?;
    // This link leads to the running binary even after its file was replaced or deleted.
    let link = std::path::Path::new("/proc/self/exe");
    let binary = if link.exists() {
        link.into()
    } else {
        env::current_exe().unwrap_or_default()
    };
    let own = format!(
        "{VARIABLE}={} {} {length}",
        std::process::id(),
        file.as_raw_fd()
    );
    let others = env::vars_os().filter(|(name, _)| name != VARIABLE);
    let others = others.map(|(name, value)| [name, value].join("=".as_ref()));
    let prepared = Prepared {
        file,
        history,
        binary: CString::new(binary.into_os_string().into_vec())?,
        arguments: c_array(env::args_os())?,
        environment: c_array(others.chain([own.into()]))?,
    };
    PREPARED.get_or_init(|| prepared);
    use Signal::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    handle(
        &[SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP],
        on_crash,
    )?;
    Ok(plan)
}

/// A null-terminated array of strings that are never freed.
fn c_array(texts: impl Iterator<Item = OsString>) -> io::Result<Vec<AtomicPtr<c_char>>> {
    let pointers = texts.map(|text| Ok(CString::new(text.into_vec())?.into_raw().into()));
    pointers.chain([Ok(AtomicPtr::default())]).collect()
}

/// Logs why the node has restarted, and pauses or gives up if that keeps happening.
pub fn back_off() -> Result<Restarts, Failed> {
    let history = PREPARED.get().map_or(&[][..], |prepared| &prepared.history);
    let mut restarts = Restarts::default();
    for (event, count, cause) in [
        (Event::Trap, &mut restarts.trap, "a trap"),
        (Event::Hang, &mut restarts.hang, "a hang"),
        (
            Event::Crash,
            &mut restarts.crash,
            "a crash, such as a segmentation fault",
        ),
    ] {
        *count = history.iter().filter(|byte| **byte == event as u8).count() as u64;
        if history.last() == Some(&(event as u8)) {
            log::warn!("restarting after {cause}");
        }
    }
    let is_fault = |byte: &&u8| **byte == Event::Fault as u8;
    restarts.recent_faults = history.iter().rev().skip(1).take_while(is_fault).count();
    // The node may restart again before it runs.
    RECENT_FAULTS.store(restarts.recent_faults, Ordering::Relaxed);
    match history
        .iter()
        .rev()
        .filter(|byte| !is_fault(byte))
        .take_while(|byte| **byte != Event::Useful as u8)
        .count() as u32
    {
        0 | 1 => {}
        count @ ..=MOST_RESTARTS => thread::sleep(PAUSE * 2u32.pow(count - 2)),
        _ => {
            let text = format!(
                "restarted {MOST_RESTARTS} times in a row, which does not help; is the hardware broken?"
            );
            return Err(Failed::new(Code::Trap, text));
        }
    }
    Ok(restarts)
}

/// Lets signals stop the node, and restarts it if its loop hangs.
pub(crate) fn watch(node: &Node) {
    let (_, pulse) = RUNNING.get_or_init(|| (node.stopper(), node.pulse()));
    thread::spawn(|| {
        // Counting sleeps, rather than time, ignores a pause of the whole process.
        let (mut before, mut seconds) = (0, 0);
        while seconds < HANG_SECONDS {
            thread::sleep(Duration::from_secs(1));
            let now = pulse.load(Ordering::Relaxed);
            seconds = if now == before { seconds + 1 } else { 0 };
            before = now;
        }
        restart(Event::Hang)
    });
}

/// Stops the node as SIGTERM does.
pub fn stop() {
    // It fails only for an invalid signal.
    let _ = raise(Signal::SIGTERM);
}

/// Restarts the node; `was_useful` says whether it has served anybody.
pub(crate) fn after_trap(was_useful: bool) -> ! {
    if was_useful {
        note(Event::Useful);
    }
    restart(Event::Trap)
}

fn handle(signals: &[Signal], handler: extern "C" fn(c_int)) -> io::Result<()> {
    // A signal that was blocked in its handler would stay blocked after `exec`.
    let flags = SaFlags::SA_NODEFER | SaFlags::SA_ONSTACK | SaFlags::SA_RESTART;
    let action = SigAction::new(SigHandler::Handler(handler), flags, SigSet::empty());
    for signal in signals {
        // SAFETY: the handlers below use only atomics and the async-signal-safe `write`, `alarm`, `sched_setaffinity`, `execve` and `_exit`.
        unsafe { sigaction(*signal, &action) }?;
    }
    Ok(())
}

extern "C" fn on_stop(_: c_int) {
    // Recovery can be interrupted at any point.
    let Some((stopper, _)) = RUNNING.get() else {
        exit(Code::Done)
    };
    note(Event::Stop);
    if !STOPPING.swap(true, Ordering::SeqCst) {
        nix::unistd::alarm::set(STOP_SECONDS);
    }
    stopper.stop();
}

extern "C" fn on_deadline(_: c_int) {
    exit(Code::Io)
}

extern "C" fn on_crash(_: c_int) {
    restart(Event::Crash)
}

fn note(event: Event) {
    if let Some(prepared) = PREPARED.get() {
        // Restarting matters more than counting.
        let _ = nix::unistd::write(&prepared.file, &[event as u8]);
    }
}

fn restart(cause: Event) -> ! {
    if let (Some(prepared), false) = (PREPARED.get(), STOPPING.load(Ordering::SeqCst)) {
        if RUNNING
            .get()
            .is_some_and(|(_, pulse)| pulse.load(Ordering::Relaxed) > USEFUL_PULSE)
        {
            note(Event::Useful);
        }
        let is_fault = !matches!(cause, Event::Hang);
        for _ in 0..RECENT_FAULTS.load(Ordering::Relaxed) + usize::from(is_fault) {
            note(Event::Fault);
        }
        note(cause);
        pasc_node::release_core();
        let (arguments, environment) = (prepared.arguments.as_ptr(), prepared.environment.as_ptr());
        // SAFETY: both arrays come from `c_array`, and `AtomicPtr` has the layout of a pointer.
        unsafe {
            libc::execve(
                prepared.binary.as_ptr(),
                arguments.cast(),
                environment.cast(),
            )
        };
    }
    exit(Code::Trap)
}

fn exit(code: Code) -> ! {
    signal_hook::low_level::exit(code as i32)
}
