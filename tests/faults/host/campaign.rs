//! Flips bits in the *host*, the part of a node around the two lanes, and checks that no acknowledged write is lost.
//!
//! Each fault gets new nodes that run `store.pasc`. Runs without a fault first list the system calls that each thread
//! makes; these are the moments at which faults happen. A seed gives mostly the same faults, but threads and the allocator
//! do not repeat exactly.

use super::cluster::Server;
use super::draw::{self, Survey};
use super::fault::{Activity, Fault};
use super::report::{Report, Run};
use super::slots::{Slot, Slots};
use super::trial::{self, Choice};
use pasc_inject::framework::workers::Workers;
use pasc_inject::native::NativeError;
use pasc_inject::native::sandbox::{self, unconfined};
use pasc_traces::random::Random;
use pasc_vm::seeded::mix;
use std::path::PathBuf;
use std::time::Duration;

/// A node that neither answers nor exits for this long hangs for good. Its watchdog needs about ten seconds.
pub(super) const PATIENCE: Duration = Duration::from_secs(45);
/// How many runs may be waiting, besides those that are busy.
const MAX_WAITING: usize = 64;
/// How many runs in a row may end without a fault.
const MAX_MISSED: u32 = 30;
const WORKER_STACK_BYTES: usize = 1 << 20;

/// Which nodes to test.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    /// The `pasc` executable under test, as an absolute path.
    pub(super) executable: PathBuf,
    /// Whether the node is one of three, or alone.
    pub(super) is_member: bool,
    /// Whether the three are a replicated service, which is hit during deploys, copies and healing.
    pub(super) is_service: bool,
    /// The seed for drawing faults.
    pub(super) seed: u64,
    /// How many runs may be busy at once.
    pub(super) threads: usize,
}

impl Settings {
    /// How many nodes each run has.
    pub(super) fn nodes(&self) -> usize {
        if self.is_member || self.is_service {
            3
        } else {
            1
        }
    }
}

/// Injects `samples` faults. The process must be root, at least in its user namespace.
pub(super) fn run(settings: &Settings, samples: usize) -> Result<Report, NativeError> {
    let server = prepare(settings)?;
    let activities = Vec::from_iter(
        Activity::ALL
            .into_iter()
            .filter(|it| it.0.is_of_service() == settings.is_service),
    );
    let survey = in_sandboxes(settings, activities.len(), |index, slot| {
        let activity = activities[index].0;
        Ok((activity, trial::survey(&server, &slot.take(), activity)?))
    })?;
    let survey = Survey::from_iter(survey);
    let runs = in_sandboxes(settings, samples, |index, slots| {
        let mut random = Random(mix(settings.seed) ^ mix(!(index as u64)));
        let target = draw::target(settings.is_service, &mut random);
        let run = until_hit(slots, |slot| {
            let mut random = Random(random.word());
            match draw::schedule(&survey, target, &mut random) {
                Some(schedule) => {
                    trial::inject(&server, slot, schedule, Choice::Drawn(target, random))
                }
                None => Ok(None),
            }
        })?;
        let why = || {
            NativeError::NoFault(format!(
                "the node has nothing to hit in `{}`",
                target.name()
            ))
        };
        run.ok_or_else(why)
    })?;
    Ok(Report { runs })
}

/// Injects one fault. The remark on [`run`] applies.
pub(super) fn replay(settings: &Settings, fault: &Fault) -> Result<Run, NativeError> {
    let settings = &Settings {
        is_service: fault.schedule.activity.is_of_service(),
        ..settings.clone()
    };
    let server = prepare(settings)?;
    let mut runs = in_sandboxes(settings, 1, |_, slots| {
        let inject = |slot: &Slot| {
            trial::inject(
                &server,
                slot,
                fault.schedule.clone(),
                Choice::Exact(fault.flip),
            )
        };
        until_hit(slots, inject)?.ok_or_else(|| {
            NativeError::NoFault(format!(
                "the node never reaches the moment or place of `{fault}`"
            ))
        })
    })?;
    Ok(runs.remove(0))
}

fn prepare(settings: &Settings) -> Result<Server<'_>, NativeError> {
    let build = |_, slots: &Slots| match settings.is_service {
        true => trial::found_service(Server::build(settings)?, &slots.take()),
        false => Server::build(settings),
    };
    Ok(in_sandboxes(settings, 1, build)?.remove(0))
}

fn until_hit(
    slots: &Slots,
    mut attempt: impl FnMut(&Slot) -> Result<Option<Run>, NativeError>,
) -> Result<Option<Run>, NativeError> {
    let mut attempts = (0..MAX_MISSED).map(|_| attempt(&slots.take()));
    attempts.find_map(Result::transpose).transpose()
}

/// Does `count` jobs on threads that each have a sandbox, and returns their results in order.
fn in_sandboxes<T: Send>(
    settings: &Settings,
    count: usize,
    job: impl Fn(usize, &Slots) -> Result<T, NativeError> + Sync,
) -> Result<Vec<T>, NativeError> {
    let workers = Workers {
        threads: count.min(settings.threads + MAX_WAITING),
        stack_bytes: WORKER_STACK_BYTES,
    };
    let slots = Slots::new(settings.threads);
    let mut results: Vec<Option<T>> = (0..count).map(|_| None).collect();
    let start = |_| {
        sandbox::enter().map_err(unconfined)?;
        Ok::<_, NativeError>(|index| job(index, &slots))
    };
    workers.run_blocks(&mut results, |_| false, start)?;
    Ok(results.into_iter().flatten().collect())
}
