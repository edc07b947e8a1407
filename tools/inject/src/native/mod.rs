//! Fault injection into machine code: single bits of the registers and the memory of the release binary,
//! while it handles a trace.
//!
//! [`run`] takes a program with its inputs ([`Target`]), and an executable whose `main` calls [`serve`] if
//! its first argument is [`PROCESS`]. The same seed gives the same faults and, except for timings, the same
//! [`Report`], on any number of threads.
//!
//! The executable runs as a child under ptrace, which works only on Linux on x86-64. The campaign steps
//! through it once, as the reference. For each fault, it then copies the child at the start of an input,
//! stops the copy at a random instruction, changes it, and lets it run on.
//!
//! Each of these modules imports only from those above it:
//!
//! | module | contents |
//! | --- | --- |
//! | `error`, `settings`, `report` | the interface, on every system |
//! | `names` | the names of functions |
//! | `child` | the process under test |
//! | `tracer` | controls that process through ptrace |
//! | `campaign` | draws faults, injects them and judges the outcomes |
//! | `attach` | flips bits in a real server while a client checks its answers |
//! | `sandbox` | confines real runs and nodes |
//! | `command` | flips bits anywhere in a real `pasc run`, and judges its stdout and exit code |
//! | `simulated` | flips bits in the host's code of simulated nodes, and lets the simulator judge the cluster |

mod error;
mod report;
mod settings;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod attach;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod campaign;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod child;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod command;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod names;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod sandbox;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod simulated;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod tracer;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unsupported;

pub use error::NativeError;
pub use report::{Replayed, Report, Silent};
pub use settings::{INTERPRETER, Only, Part, Preset, Progress, Settings, Target};
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unsupported::{PROCESS, replay, run, serve};
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use {
    campaign::{replay::replay, run},
    child::{PROCESS, serve},
};
