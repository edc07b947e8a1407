//! Restarting a node after a trap, a hang or a crash, and making sure that SIGTERM ends it.
//!
//! The process replaces itself with `exec`, so it keeps its id. It passes on one anonymous file, which holds the cluster
//! and its compiled programs, followed by a line for each earlier run. Everything that a restart needs
//! is prepared in advance, because a signal handler may neither allocate nor lock.

#![allow(
    unsafe_code,
    reason = "signal handlers and inherited descriptors have no safe interface"
)]

mod history;

pub(crate) use history::Cause;

use crate::plan::Plan;
use history::{Ending, History, Stage};
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, raise, sigaction};
use pasc_console::exit::{Code, Failed};
use pasc_node::{Node, Pulse, RECENT_FAULTS, Restarts, Setup, Stopper, Tally, memory, watchdog};
use std::ffi::{CString, OsString, c_char, c_int};
use std::fmt::Display;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};
use std::{env, panic, thread};

/// A node whose pulse has passed this has been of use. Each turn of its loop adds two.
const USEFUL_PULSE: u64 = 200;
/// How long a node may take to stop. Container runtimes usually wait 10 seconds.
const STOP_SECONDS: u32 = 8;
/// Holds the process id, the descriptor of the file, and the length of the plan in it.
const VARIABLE: &str = "PASC_RESTART";
/// The line that SIGTERM leaves, in case a restart is already under way.
const STOP: &str = "stop";
/// The line about a run is cut off after this many bytes.
const LINE_BYTES: usize = 1024;
const SIGNAL_STACK_BYTES: usize = 128 << 10;

struct Prepared {
    file: File,
    /// The lines of the earlier runs.
    history: String,
    binary: CString,
    arguments: Vec<AtomicPtr<c_char>>,
    environment: Vec<AtomicPtr<c_char>>,
}

static PREPARED: OnceLock<Prepared> = OnceLock::new();
static RUNNING: OnceLock<(Stopper, Pulse)> = OnceLock::new();
static STOPPING: AtomicBool = AtomicBool::new(false);
static RESTARTING: AtomicBool = AtomicBool::new(false);

/// Installs the signal handlers, and returns the plan: from `read` at the first start, and the same one after a restart.
pub fn prepare(read: impl FnOnce() -> Result<Plan, Failed>) -> Result<Plan, Failed> {
    let failed = |error| Failed::io(format!("cannot prepare the node for restarts: {error}"));
    ignore_hangups();
    handle(&[Signal::SIGINT, Signal::SIGTERM], on_stop).map_err(failed)?;
    handle(&[Signal::SIGALRM], on_deadline).map_err(failed)?;
    let (file, length) = match inherited() {
        Some(inherited) => inherited,
        None => save(&read()?).map_err(failed)?,
    };
    load(file, length).map_err(failed)
}

/// Hooks for logs and certificates send SIGHUP, and systemd takes an end by it for a clean stop. A server has nothing to do for it,
/// because it follows its files by itself. Unlike a handler, ignoring also holds during `exec`.
pub fn ignore_hangups() {
    // SAFETY: ignoring a signal runs no code, and fails only for an invalid signal.
    let _ = unsafe { nix::sys::signal::signal(Signal::SIGHUP, SigHandler::SigIgn) };
}

/// Whether this process has replaced itself, so that [`prepare`] reads nothing.
pub fn is_under_way() -> bool {
    place_of_plan().is_some()
}

/// The descriptor of the file, and the length of the plan in it. A child process inherits the variable, but has another id.
fn place_of_plan() -> Option<(c_int, usize)> {
    let text = env::var(VARIABLE).ok()?;
    let (descriptor, length) = text
        .strip_prefix(&format!("{} ", std::process::id()))?
        .split_once(' ')?;
    Some((descriptor.parse().ok()?, length.parse().ok()?))
}

fn inherited() -> Option<(File, usize)> {
    let (descriptor, length) = place_of_plan()?;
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
    tempfile::tempfile()
}

fn load(file: File, length: usize) -> io::Result<Plan> {
    let mut bytes = vec![0; length.max(file.metadata()?.len() as usize)];
    file.read_exact_at(&mut bytes, 0)?;
    let history = String::from_utf8_lossy(&bytes.split_off(length)).into_owned();
    if history.lines().any(|line| line == STOP) {
        exit(History::parse(&history).exit_code());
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
    enlarge_signal_stack();
    use Signal::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    handle(
        &[SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP],
        on_crash,
    )?;
    Ok(plan)
}

/// The usual stack for signal handlers has little room beyond the registers that the system saves there.
fn enlarge_signal_stack() {
    let memory = vec![0_u8; SIGNAL_STACK_BYTES].leak();
    let stack = libc::stack_t {
        ss_sp: memory.as_mut_ptr().cast(),
        ss_flags: 0,
        ss_size: memory.len(),
    };
    // SAFETY: the memory is never freed, and nothing else uses it. After a failure, the old stack stays.
    unsafe { libc::sigaltstack(&stack, std::ptr::null_mut()) };
}

/// A null-terminated array of strings that are never freed.
fn c_array(texts: impl Iterator<Item = OsString>) -> io::Result<Vec<AtomicPtr<c_char>>> {
    let pointers = texts.map(|text| Ok(CString::new(text.into_vec())?.into_raw().into()));
    pointers.chain([Ok(AtomicPtr::default())]).collect()
}

fn history() -> History<'static> {
    History::parse(PREPARED.get().map_or("", |prepared| &prepared.history))
}

pub(crate) fn has_restarted() -> bool {
    history().explain().is_some()
}

/// Logs why the node has restarted, and pauses or gives up if that keeps happening.
pub fn back_off() -> Result<Restarts, Failed> {
    let history = history();
    let restarts = history.count();
    // The node may restart again before it runs.
    RECENT_FAULTS.store(restarts.recent_faults, Ordering::Relaxed);
    if let Some(text) = history.explain() {
        log::warn!("{text}");
    }
    thread::sleep(history.pause()?);
    Ok(restarts)
}

/// Restarts the node if a thread that it depends on hangs or panics. The calling thread must go on to run the node.
pub(crate) fn watch_threads(setup: &Setup) -> Result<(), Failed> {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        if watchdog::is_panic_fatal() {
            let place = panic.location().map(ToString::to_string);
            crash(&format!("a panic at {}", place.unwrap_or_default()))
        }
    }));
    let residents = setup.residents.iter();
    let limits = residents.map(|resident| resident.origin.options.limits.instructions);
    let settings = watchdog::Settings {
        instructions: limits.max().unwrap_or(0),
        earlier_hangs: history().hangs_in_a_row(),
        on_hang: |how| restart(Cause::Hang, false, how),
    };
    watchdog::start(settings).map_err(Failed::io)
}

/// Lets signals stop the node.
pub(crate) fn watch(node: &Node) {
    RUNNING.get_or_init(|| (node.stopper(), node.pulse()));
}

/// Stops the node as SIGTERM does.
pub fn stop() {
    // It fails only for an invalid signal.
    let _ = raise(Signal::SIGTERM);
}

/// Restarts the node; `was_useful` says whether it has served anybody.
pub(crate) fn after(cause: Cause, was_useful: bool) -> ! {
    restart(cause, was_useful, "")
}

fn handle(signals: &[Signal], handler: extern "C" fn(c_int)) -> io::Result<()> {
    // A signal that was blocked in its handler would stay blocked after `exec`.
    let flags = SaFlags::SA_NODEFER | SaFlags::SA_ONSTACK | SaFlags::SA_RESTART;
    let action = SigAction::new(SigHandler::Handler(handler), flags, SigSet::empty());
    for signal in signals {
        // SAFETY: the handlers below use only atomics and the async-signal-safe `write`, `alarm`, `mmap`, `munmap`, `sched_setaffinity`, `execve` and `_exit`.
        unsafe { sigaction(*signal, &action) }?;
    }
    Ok(())
}

extern "C" fn on_stop(_: c_int) {
    // Recovery can be interrupted at any point.
    let Some((stopper, _)) = RUNNING.get() else {
        exit(Code::Done)
    };
    note(STOP);
    if !STOPPING.swap(true, Ordering::SeqCst) {
        nix::unistd::alarm::set(STOP_SECONDS);
    }
    stopper.stop();
}

extern "C" fn on_deadline(_: c_int) {
    exit(Code::Io)
}

extern "C" fn on_crash(signal: c_int) {
    crash(Signal::try_from(signal).map_or("a signal", Signal::as_str))
}

/// A failed allocation aborts, and a stack that cannot grow is a segmentation fault.
fn crash(how: &str) -> ! {
    match memory::is_exhausted() {
        true => restart(Cause::Memory, false, how),
        false => restart(Cause::Crash, false, how),
    }
}

/// Adds a line to the history.
fn note(event: impl Display) {
    let mut line = [0; LINE_BYTES];
    let mut rest = &mut line[..LINE_BYTES - 1];
    let _ = write!(rest, "{event}");
    let length = LINE_BYTES - rest.len();
    line[length - 1] = b'\n';
    if let Some(prepared) = PREPARED.get() {
        // Restarting matters more than counting.
        let _ = nix::unistd::write(&prepared.file, &line[..length]);
    }
}

fn restart(cause: Cause, was_useful: bool, detail: &str) -> ! {
    if let (Some(prepared), false) = (PREPARED.get(), STOPPING.load(Ordering::SeqCst)) {
        let stage = match RUNNING
            .get()
            .map(|(_, pulse)| pulse.load(Ordering::Relaxed))
        {
            None => Stage::Starting,
            Some(pulse) if was_useful || pulse > USEFUL_PULSE => Stage::Useful,
            Some(_) => Stage::Running,
        };
        // Another thread may be restarting too, or noting may itself have crashed.
        if !RESTARTING.swap(true, Ordering::SeqCst) {
            note(Ending {
                cause,
                stage,
                faults: RECENT_FAULTS.load(Ordering::Relaxed),
                tally: Tally::of_this_run(),
                handler: watchdog::current_handler(),
                detail,
            });
        }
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
    exit(cause.exit_code())
}

fn exit(code: Code) -> ! {
    signal_hook::low_level::exit(code as i32)
}
