//! Flips one bit anywhere in a whole command, such as `pasc run`, and judges only its stdout, its files and its exit code.
//!
//! Each fault gets a new process in a sandbox, which is stopped at a random time in one [`Part`] of the run. A seed therefore chooses
//! the same targets each time, but not the same instructions, and a single fault cannot be repeated. The report describes each failure instead.

mod flip;
mod judge;
mod part;
mod process;

pub use flip::Target;
pub use judge::Outcome;
pub use part::Part;

use crate::framework::workers::Workers;
use crate::native::error::NativeError;
use crate::native::sandbox::{self, unconfined};
use pasc_traces::random::Random;
use pasc_vm::seeded::mix;
use process::{Ended, Launcher};
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How many runs in a row may miss their fault, because the part that it aims at ends first.
const MAX_MISSED: u32 = 200;
const WORKER_STACK_BYTES: usize = 2 << 20;

/// The command to test.
pub struct Settings {
    /// An absolute path.
    pub executable: PathBuf,
    pub arguments: Vec<OsString>,
    /// What the command reads from stdin. If this is set, stdin and stdout are pipes; otherwise stdout is a file.
    pub piped_input: Option<Vec<u8>>,
    /// Whether the command writes results into the [`scratch_folder`].
    pub writes_files: bool,
    /// The only target to hit.
    pub only: Option<Target>,
    pub seed: u64,
    pub threads: usize,
}

/// The only folder in which a command can write. Each run finds it empty, and no other process sees it.
pub fn scratch_folder() -> PathBuf {
    sandbox::directory().join("results")
}

/// One run with a fault.
pub struct Trial {
    pub target: Target,
    /// `None` if the command does not pause between its parts, as with an earlier release.
    pub part: Option<Part>,
    pub outcome: Outcome,
    /// The fault and its effect, if the outcome deserves a look.
    pub details: Option<String>,
}

/// Injects `samples` faults, and tells `progress` how many are done.
///
/// Unless the user is root, this moves the process into a new user namespace, for which it must have only one thread.
pub fn run(
    settings: &Settings,
    samples: usize,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<Vec<Trial>, NativeError> {
    sandbox::become_owner().map_err(unconfined)?;
    let workers = Workers {
        threads: settings.threads.min(samples),
        stack_bytes: WORKER_STACK_BYTES,
    };
    let done = &AtomicU64::new(0);
    let mut trials = Vec::from_iter((0..samples).map(|_| None));
    let start = |_| {
        let mut worker = Worker::new(settings)?;
        Ok::<_, NativeError>(move |index| {
            let mut random = Random(mix(settings.seed) ^ mix(!(index as u64)));
            let target = settings.only.unwrap_or_else(|| Target::draw(&mut random));
            let trial = worker.inject(target, &mut random);
            progress(done.fetch_add(1, Ordering::Relaxed) + 1);
            trial
        })
    };
    workers.run_blocks(&mut trials, |_| false, start)?;
    Ok(trials.into_iter().flatten().collect())
}

struct Worker<'s> {
    launcher: Launcher<'s>,
    reference: Ended,
    /// The latest time for a fault in each part. It follows the length of that part, which changes with the computer's load.
    horizons: Vec<Duration>,
}

impl<'s> Worker<'s> {
    fn new(settings: &'s Settings) -> Result<Worker<'s>, NativeError> {
        let entered = if settings.writes_files {
            sandbox::enter()
        } else {
            sandbox::enter_read_only()
        };
        entered.map_err(unconfined)?;
        let mut launcher = Launcher::new(settings)?;
        let first = launcher.run(0, |_| ())?.0;
        // A run without result files also reaches its end if a handler fails, and then exits 3.
        if first.code() != Some(0) && (first.code() != Some(3) || settings.writes_files) {
            return Err(NativeError::NotRight(format!(
                "{}\n{}",
                first.ending(),
                first.stderr.trim_end()
            )));
        }
        if first.stdout.is_empty() && first.files.is_empty() {
            let why = "the run prints nothing, so there is nothing to judge; add `-- --state` to print its state";
            return Err(NativeError::NoFault(why.to_owned()));
        }
        let reference = launcher.run(0, |_| ())?.0;
        if judge::outcome(&first, &reference) != Outcome::Masked {
            return Err(NativeError::NotTheSame(judge::difference(
                &first, &reference,
            )));
        }
        launcher.limit_by(&reference);
        Ok(Worker {
            launcher,
            horizons: Vec::from_iter(reference.parts.iter().map(|part| part.took)),
            reference,
        })
    }

    fn inject(&mut self, target: Target, random: &mut Random) -> Result<Trial, NativeError> {
        let has_parts = self.horizons.len() == Part::ALL.len();
        let mut last_miss = String::new();
        for _ in 0..MAX_MISSED {
            // Each attempt draws its own part, because a part can be too short to hit.
            let part = has_parts.then(|| Part::draw(random));
            let index = part.map_or(0, |part| part as usize);
            let horizon = &mut self.horizons[index];
            let delay = Duration::from_nanos(random.below(horizon.as_nanos() as u64 + 1));
            let (ended, flipped) = self.launcher.run(index, |process| {
                std::thread::sleep(delay);
                flip::inject(process, target, random).inspect_err(|_| process.kill())
            })?;
            // These factors balance when one fault in eleven comes too late, so the end of a part is covered too.
            let factor = if flipped.is_ok() { 1.005 } else { 0.95 };
            // On a busy computer, this thread often wakes too late whatever the delay. That must not crowd all faults into the start.
            *horizon = horizon
                .mul_f64(factor)
                .max(self.reference.parts[index].processor_time);
            match flipped {
                Ok(fault) => {
                    let outcome = judge::outcome(&self.reference, &ended);
                    let describe =
                        || format!("{fault}\n{}", judge::difference(&self.reference, &ended));
                    let details = (outcome >= Outcome::OtherError).then(describe);
                    return Ok(Trial {
                        target,
                        part,
                        outcome,
                        details,
                    });
                }
                Err(error) => last_miss = error.to_string(),
            }
        }
        Err(NativeError::system("stop the run with ptrace")(last_miss))
    }
}
