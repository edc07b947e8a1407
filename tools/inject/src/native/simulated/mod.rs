//! Flips bits in the host's code of simulated nodes, and lets the simulator judge the whole cluster.
//!
//! Most of a node's memory is dead, and its live variables may last only microseconds. So a fault hits a value just as an instruction
//! of the host is about to read it: a register, a flag, or a word of the stack or the heap. The instructions are drawn from the
//! executable, not from the run, so code for a deploy or a copy gets as many faults per instruction as a loop does.
//!
//! Each seed runs twice. The first run records all that leaves the nodes. The second has breakpoints, and forks at each one. The
//! child flips a bit and goes on. As long as the nodes send and write what they did in the first run, nothing can be wrong, so most
//! children end within milliseconds. The others restart the node, and run until the simulator has judged them.
//!
//! A *sweep* draws nothing. It tries each operand of each instruction that one seed executes in the chosen functions.
//!
//! | module | contents |
//! | --- | --- |
//! | `code` | the instructions of the host, and breakpoints on them |
//! | `heap` | keeps the memory of each node apart from that of the others |
//! | `operand` | picks a value that an instruction reads, and flips a bit of it |
//! | `trial` | the child with one fault |
//! | `worker` | the process that runs seeds and forks |

#![allow(unsafe_code, reason = "the process injects faults into itself")]

mod code;
mod heap;
mod operand;
mod trial;
mod worker;

use crate::native::error::NativeError;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::{ForkResult, Pid, fork};
use serde::{Deserialize, Serialize};
use std::io::{self, BufRead, BufReader};
use std::ops::ControlFlow;

/// The simulator may inject its own faults into the machine, which need a deep stack.
const STACK_BYTES: usize = 1 << 28;

/// Runs the simulator with a seed. The error is a sentence.
pub type Scenario<'s> = &'s (dyn Fn(u64) -> Result<Verdict, String> + Sync);

/// How the simulator has judged a run. The texts say what went wrong.
pub enum Verdict {
    Sound,
    /// The run has reached a limit, or has checked nothing.
    Undecided(String),
    Stalled(String),
    Wrong(String),
}

pub enum Plan {
    Draw {
        first_seed: u64,
        faults: u64,
        workers: u64,
    },
    Sweep {
        seed: u64,
        /// Parts of the names of functions.
        functions: Vec<String>,
    },
    Replay(Fault),
}

/// Names a fault for one executable.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fault {
    pub seed: u64,
    /// The breakpoint is set once the simulator has called nodes this often.
    calls: u64,
    /// The address of the instruction in the executable's file.
    place: u64,
    /// In a sweep, the number of the operand. Otherwise the other fields are the seed of a draw.
    operand: Option<usize>,
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}/{:x}", self.seed, self.calls, self.place)?;
        match self.operand {
            Some(operand) => write!(f, ".{operand}"),
            None => Ok(()),
        }
    }
}

impl Fault {
    pub fn parse(text: &str) -> Option<Fault> {
        let [seed, calls, place] = Vec::from_iter(text.split('/')).try_into().ok()?;
        let (place, operand) = match place.split_once('.') {
            Some((place, operand)) => (place, Some(operand.parse().ok()?)),
            None => (place, None),
        };
        Some(Fault {
            seed: seed.parse().ok()?,
            calls: calls.parse().ok()?,
            place: u64::from_str_radix(place, 16).ok()?,
            operand,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Effect {
    /// The nodes sent and wrote the same as without the fault.
    Masked,
    /// The node trapped, crashed or hung before it did anything different.
    Stopped,
    /// The run took another course, in which all checks held.
    Tolerated,
    /// The run took another course, and the cluster stopped serving.
    Stalled,
    /// The run took another course, and then crashed or hung before it was judged.
    Undecided,
    Silent,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Finding {
    pub fault: Fault,
    pub effect: Effect,
    /// The bit, the instruction and its function.
    pub place: String,
    /// What the simulator has found wrong.
    pub problem: String,
}

/// A worker's line in the pipe. `None` ends a sweep, and the error is a sentence.
type Line = Result<Option<Finding>, String>;

/// Ends its process when it is dropped.
struct Child(Pid);

impl Drop for Child {
    fn drop(&mut self) {
        let _ = kill(self.0, Signal::SIGKILL);
        let _ = waitpid(self.0, None);
    }
}

/// Calls `report` for each fault, until that breaks or the plan is done. No other thread may hold a lock meanwhile.
pub fn run(
    plan: &Plan,
    scenario: Scenario,
    report: &mut (dyn FnMut(Finding) -> ControlFlow<()> + Send),
) -> Result<(), NativeError> {
    let code = code::load()?;
    if let Plan::Sweep { functions, .. } = plan
        && let Some(name) = functions
            .iter()
            .find(|name| code.targets_in(name).is_empty())
    {
        return Err(NativeError::NoFault(format!(
            "the host has no function with `{name}` in its name; the compiler may have inlined it"
        )));
    }
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let work = thread.spawn_scoped(scope, || supervise(code, plan, scenario, report));
        let work = work.map_err(NativeError::system("start a thread"))?;
        work.join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn supervise(
    code: &'static code::Code,
    plan: &Plan,
    scenario: Scenario,
    report: &mut dyn FnMut(Finding) -> ControlFlow<()>,
) -> Result<(), NativeError> {
    let (workers, mut left) = match *plan {
        Plan::Draw {
            workers, faults, ..
        } => (workers, faults),
        Plan::Sweep { .. } => (1, u64::MAX),
        Plan::Replay(_) => (1, 1),
    };
    let (reader, writer) = io::pipe().map_err(NativeError::system("make a pipe"))?;
    let mut children = Vec::new();
    for index in 0..workers {
        // SAFETY: the caller promises that no other thread holds a lock.
        match unsafe { fork() }.map_err(NativeError::system("start a process"))? {
            ForkResult::Child => worker::run(code, plan, index, scenario, writer),
            ForkResult::Parent { child } => children.push(Child(child)),
        }
    }
    drop(writer);
    for line in BufReader::new(reader).lines() {
        let line = line.map_err(NativeError::system("read from a worker"))?;
        let line: Line =
            serde_json::from_str(&line).map_err(NativeError::system("read from a worker"))?;
        let Some(finding) = line.map_err(NativeError::NoFault)? else {
            return Ok(());
        };
        left -= 1;
        if report(finding).is_break() || left == 0 {
            return Ok(());
        }
    }
    Err(NativeError::Lost("a worker has ended early".to_owned()))
}
