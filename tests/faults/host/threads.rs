//! Traces threads of a node while clients keep it busy: stops them at system calls, or watches words of memory.
//!
//! Interrupting a thread restarts the call in which it sleeps, which could hide a lost wake-up. So only the thread that a
//! fault hits is traced at that time.

#![allow(unsafe_code, reason = "`tgkill` has no safe interface")]

use super::cluster::Process;
use super::fault::Moment;
use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::Signal;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use pasc_inject::native::sandbox::Call;
use pasc_inject::native::tracer::tracee::{
    CONTROL, Registers, STATUS, debug_register, set_debug_register,
};
use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

/// How many words the processor can watch at once.
pub(super) const WATCHPOINTS: usize = 4;
/// Tells the tracer that the clients are done. A node ignores it.
const WAKE: Signal = Signal::SIGWINCH;
const MAIN: &str = "main";
const UNNAMED: &str = "unnamed";

/// The ids and names of the threads of a process, oldest first.
fn threads(process: Pid) -> Vec<(Pid, String)> {
    let entries = fs::read_dir(format!("/proc/{process}/task"));
    let ids = entries.into_iter().flatten().flatten();
    let ids = ids.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let named = |id| (id, name(process, id));
    ids.map(Pid::from_raw).map(named).collect()
}

fn name(process: Pid, thread: Pid) -> String {
    let read = |id| fs::read_to_string(format!("/proc/{process}/task/{id}/comm")).ok();
    if thread == process {
        return MAIN.to_owned();
    }
    match read(thread).filter(|own| Some(own) != read(process).as_ref()) {
        Some(own) => own.trim_end().replace([':', ' '], "-"),
        None => UNNAMED.to_owned(),
    }
}

#[derive(Default)]
struct Thread {
    /// A new thread has none until it names itself.
    name: Option<String>,
    is_stopped: bool,
    /// The signal that it was about to get when it stopped.
    signal: Option<Signal>,
    is_in_call: bool,
    calls: HashMap<i64, u32>,
}

/// The traced threads of a process. Dropping it lets them go.
struct Tracer<'p> {
    process: &'p mut Process,
    threads: BTreeMap<Pid, Thread>,
}

impl<'p> Tracer<'p> {
    /// Stops the threads that still exist.
    fn attach(process: &'p mut Process, named: Vec<(Pid, String)>) -> Result<Tracer<'p>, Errno> {
        let threads = BTreeMap::new();
        let mut tracer = Tracer { process, threads };
        let options = Options::PTRACE_O_TRACESYSGOOD | Options::PTRACE_O_TRACECLONE;
        for (id, name) in named {
            match ptrace::seize(id, options) {
                Err(error) if id == tracer.process.id => return Err(error),
                Err(_) => continue,
                Ok(()) => tracer.threads.entry(id).or_default().name = Some(name),
            }
            tracer.stop(id);
        }
        Ok(tracer)
    }

    fn stop(&mut self, id: Pid) {
        if self.threads.get(&id).is_some_and(|it| !it.is_stopped) {
            // If the thread is exiting, the next wait reports it.
            let _ = ptrace::interrupt(id);
            if self.wait(id).is_err() {
                self.threads.remove(&id);
            }
        }
    }

    /// Waits until a thread stops or ends.
    fn wait(&mut self, id: Pid) -> Result<WaitStatus, Errno> {
        let status = loop {
            match waitpid(id, Some(WaitPidFlag::__WALL)) {
                Err(Errno::EINTR) => {}
                status => break status?,
            }
        };
        let id = status.pid().ok_or(Errno::ECHILD)?;
        if let WaitStatus::Exited(..) | WaitStatus::Signaled(..) = status {
            self.threads.remove(&id);
            self.process.note_end(status);
            return Ok(status);
        }
        if let WaitStatus::PtraceEvent(_, _, libc::PTRACE_EVENT_CLONE) = status {
            let new = Pid::from_raw(ptrace::getevent(id)? as i32);
            self.threads.entry(new).or_default();
        }
        let thread = self.threads.entry(id).or_default();
        thread.is_stopped = true;
        thread.signal = match status {
            WaitStatus::Stopped(_, signal) if signal != Signal::SIGTRAP => Some(signal),
            _ => None,
        };
        Ok(status)
    }

    fn release(&mut self, id: Pid) {
        self.stop(id);
        if let Some(thread) = self.threads.remove(&id)
            && ptrace::detach(id, thread.signal).is_err()
        {
            // It was killed meanwhile, and its process cannot end before we have waited for it.
            let _ = self.wait(id);
        }
    }

    /// Releases all threads but one. The main thread comes last, because it cannot end before the others.
    fn release_all_but(&mut self, kept: Option<Pid>) {
        let main = self.process.id;
        let others = |tracer: &Self| {
            let ids = tracer.threads.keys().filter(|id| Some(**id) != kept);
            ids.copied().min_by_key(|id| *id == main)
        };
        while let Some(id) = others(self) {
            self.release(id);
        }
    }

    fn resume_until_calls(&mut self) {
        for (id, thread) in self.threads.iter_mut().filter(|it| it.1.is_stopped) {
            thread.is_stopped = false;
            // If the thread is exiting, the next wait reports it.
            let _ = ptrace::syscall(*id, thread.signal.take());
        }
    }

    /// The moment at which a thread has stopped, if it has a name and the call is known.
    fn moment(&mut self, id: Pid, registers: &Registers) -> Option<Moment> {
        let thread = self.threads.get_mut(&id)?;
        thread.is_in_call = !thread.is_in_call;
        let call = Call::numbered(registers.orig_rax.cast_signed())?;
        if call.number == libc::SYS_prctl && !thread.is_in_call {
            thread.name = Some(name(self.process.id, id));
            return None;
        }
        let count = thread.calls.entry(call.number).or_default();
        *count += u32::from(thread.is_in_call);
        Some(Moment {
            thread: thread.name.clone()?,
            call: call.name(),
            count: *count,
            is_before: thread.is_in_call,
        })
    }
}

impl Drop for Tracer<'_> {
    fn drop(&mut self) {
        self.release_all_but(None);
    }
}

/// Runs `clients` on another thread. `trace` gets a flag that says when they are done, and every traced thread then stops.
fn beside<T>(
    process: Pid,
    clients: impl FnOnce() + Send,
    trace: impl FnOnce(&AtomicBool) -> T,
) -> T {
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            clients();
            if !is_over.swap(true, Ordering::SeqCst) {
                for (thread, _) in threads(process) {
                    // SAFETY: the call takes only integers.
                    unsafe {
                        libc::syscall(
                            libc::SYS_tgkill,
                            process.as_raw(),
                            thread.as_raw(),
                            WAKE as i32,
                        )
                    };
                }
            }
        });
        let traced = trace(&is_over);
        is_over.store(true, Ordering::SeqCst);
        traced
    })
}

/// Calls `visit` at the system calls of the `wanted` thread, or of all, until it breaks or the clients are done.
///
/// A node that `is_starting` is already running, so counting begins where it locks its directory.
pub(super) fn follow(
    process: &mut Process,
    wanted: Option<&str>,
    mut is_starting: bool,
    most_calls: u32,
    clients: impl FnOnce() + Send,
    mut visit: impl FnMut(Moment, Pid, Registers) -> ControlFlow<()>,
) -> Result<(), Errno> {
    let (main, mut named) = (process.id, threads(process.id));
    if let Some(found) = named.iter().find(|(_, name)| Some(&**name) == wanted) {
        named = vec![found.clone()];
    }
    let mut tracer = Tracer::attach(process, named)?;
    tracer.resume_until_calls();
    beside(main, clients, move |is_over| {
        while !tracer.threads.is_empty() && !is_over.load(Ordering::SeqCst) {
            tracer.resume_until_calls();
            let WaitStatus::PtraceSyscall(id) = tracer.wait(Pid::from_raw(-main.as_raw()))? else {
                continue;
            };
            let Ok(registers) = ptrace::getregs(id) else {
                continue;
            };
            let Some(moment) = tracer.moment(id, &registers) else {
                continue;
            };
            let calls = &mut tracer.threads.entry(id).or_default().calls;
            if is_starting {
                is_starting = moment.call != "flock" || moment.is_before;
                calls.clear();
            } else if wanted.is_some_and(|wanted| wanted != moment.thread) {
                continue;
            } else if wanted.is_none() && calls.values().sum::<u32>() > most_calls {
                tracer.release(id);
            } else {
                if wanted.is_some() {
                    tracer.release_all_but(Some(id));
                }
                if visit(moment, id, registers).is_break() {
                    break;
                }
            }
        }
        Ok(())
    })
}

/// Watches the words that `choose` returns the addresses of, and returns the index of the first that the thread uses.
pub(super) fn first_used(
    process: &mut Process,
    thread: &str,
    choose: impl FnOnce(&Registers) -> Vec<u64>,
    clients: impl FnOnce() + Send,
) -> Result<Option<usize>, Errno> {
    let main = process.id;
    let named = threads(main).into_iter().find(|(_, name)| name == thread);
    let (id, name) = named.ok_or(Errno::ESRCH)?;
    let mut tracer = Tracer::attach(process, vec![(id, name)])?;
    let mut control = 0;
    for (index, address) in choose(&ptrace::getregs(id)?).into_iter().enumerate() {
        set_debug_register(id, index, address)?;
        // Enabled, for reads and writes of eight bytes.
        control |= 1 << (2 * index) | 0b1011 << (16 + 4 * index);
    }
    set_debug_register(id, CONTROL, control)?;
    beside(main, clients, move |is_over| {
        let mut used = None;
        while used.is_none() && !is_over.load(Ordering::SeqCst) {
            let thread = tracer.threads.get_mut(&id).ok_or(Errno::ESRCH)?;
            thread.is_stopped = false;
            ptrace::cont(id, thread.signal.take())?;
            if let WaitStatus::Stopped(_, Signal::SIGTRAP) = tracer.wait(id)? {
                used = Some(debug_register(id, STATUS)?.trailing_zeros() as usize);
            }
        }
        set_debug_register(id, CONTROL, 0)?;
        Ok(used)
    })
}
