//! Tries every instruction of a run that only one side executes: it inverts each condition, and flips a bit in each operand.
//!
//! `docs/how-it-works/fault-injection.md` has the method and the environment variables.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod campaign;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod faults;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod judge;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod scenarios;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod surroundings;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod targets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tracee;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn main() -> std::process::ExitCode {
    use libtest_mimic::{Arguments, Trial};
    use std::sync::{Arc, OnceLock};

    let tools = Arc::new(OnceLock::new());
    let mut trials = Vec::new();
    for (cores, has_two) in [("one_core", false), ("two_cores", true)] {
        for scenario in scenarios::ALL {
            let tools = tools.clone();
            let sweep = move || {
                let tools = tools.get_or_init(scenarios::Tools::prepare);
                Ok(campaign::sweep(tools, scenario, has_two)?)
            };
            // Second tier: needs ptrace, valgrind and two cores.
            let trial = Trial::test(format!("{cores}::{}", scenario.name), sweep);
            trials.push(trial.with_ignored_flag(true));
        }
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn main() {}
