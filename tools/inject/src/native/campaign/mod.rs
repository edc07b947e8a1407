//! A campaign on the processor: steps through the [`reference`] run, [`draw`]s faults, injects each into a
//! copy of the [`subject`], and lets the [`judge`] compare the result with the reference.

mod base;
mod draw;
mod events;
mod fault;
mod halfway;
mod inputs;
mod judge;
mod reference;
pub(crate) mod replay;
mod resume;
mod route;
mod subject;

use crate::Outcome;
use crate::framework::workers::{BLOCK_SIZE, Workers};
use crate::native::child::protocol::Event;
use crate::native::error::NativeError;
use crate::native::report::{Head, INSIDE, Report, Row, Silent, Time};
use crate::native::settings::{Progress, Settings, Target};
use crate::native::tracer::code::Code;
use crate::native::tracer::server::Server;
use crate::native::tracer::watchdog::{Watch, with_watchdog};
use draw::Candidates;
use events::{events, given};
use fault::{CODE, CONSTANT, Fault, Place};
use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;
use reference::Steps;
use resume::{Outcomes, Saved};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use subject::Subject;

/// Called now and then while a campaign runs.
type OnProgress<'p> = &'p (dyn Fn(Progress) + Sync);

/// How many steps or faults pass between two calls of [`OnProgress`].
const PROGRESS_INTERVAL: u64 = 64;
/// The default stack of a Rust thread.
const STACK_BYTES: usize = 2 << 20;

/// Runs a campaign, and returns a report for each part. All parts share one reference run.
pub fn run(
    target: &Target,
    settings: &Settings,
    progress: OnProgress,
) -> Result<Vec<Report>, NativeError> {
    let campaign = Campaign {
        settings,
        given: given(target, settings)?,
        workers: Workers {
            threads: settings.threads.max(1),
            stack_bytes: STACK_BYTES,
        },
        progress,
    };
    let events = events(target, settings.recovery);
    let skipped = match settings.recovery {
        true => Vec::new(),
        false => inputs::skipped(target, settings)?,
    };
    let is_hit = |event: &usize| match settings.recovery {
        true => !matches!(events[*event], Event::Input(_)),
        false => !skipped.contains(event),
    };
    let hit: Vec<usize> = (0..events.len()).filter(is_hit).collect();
    let reference = campaign.record(events.len(), &hit)?;
    let mut code = Code::of(&Server::start(&settings.executable, &campaign.given)?)?;
    let phases = crate::phases(settings.mode);
    let saved = Saved::open(settings, &campaign.given, &reference)?;
    let mut reports = Vec::new();
    for (number, part) in settings.parts.iter().enumerate() {
        let candidates = Candidates::new(part, &reference, &mut code, phases)?;
        let faults = candidates.faults();
        let (outcomes, time) = campaign.inject(&reference, number, &faults, &saved)?;
        let (mut rows, mut silent) = (Vec::new(), Vec::new());
        for (fault, outcome) in faults.iter().zip(outcomes) {
            let steps = &reference[fault.input as usize];
            rows.push(row(&code, steps, fault, outcome));
            if outcome == Some(Outcome::Sdc) {
                silent.push(silent_at(&code, steps, fault));
            }
        }
        let all_steps = reference.iter().map(|steps| steps.addresses.len() as u64);
        let head = Head {
            mode: settings.mode,
            program: &target.program.debug.source_name,
            inputs: target.inputs.len(),
            skipped: &skipped,
            recovery: settings.recovery,
            part,
            steps: candidates.steps(),
            all_steps: all_steps.sum(),
            reads: candidates.reads(),
        };
        reports.push(Report::new(&head, &rows, silent, time));
    }
    Ok(reports)
}

/// What the parts of a campaign share. Each worker traces a child of its own.
struct Campaign<'c> {
    settings: &'c Settings,
    /// The workload, encoded for the child.
    given: Vec<u8>,
    workers: Workers,
    progress: OnProgress<'c>,
}

impl Campaign<'_> {
    /// Steps through those `events` of the reference run that are `hit`. The workers take turns with them.
    fn record(&self, events: usize, hit: &[usize]) -> Result<Vec<Steps>, NativeError> {
        let stepped = AtomicU64::new(0);
        let count = |steps| {
            let before = stepped.fetch_add(steps, Ordering::Relaxed);
            if before.is_multiple_of(PROGRESS_INTERVAL) {
                (self.progress)(Progress::Stepped(before));
            }
        };
        let recorded = self.workers.run(|worker| {
            pin_to_processor(worker);
            let mut server = Server::start(&self.settings.executable, &self.given)?;
            let mut code = Code::of(&server)?;
            let mut recorded = Vec::new();
            for &event in hit.iter().skip(worker).step_by(self.workers.threads) {
                let steps = reference::record(&mut server, &mut code, event, &count)?;
                recorded.push((event, steps));
            }
            Ok::<_, NativeError>(recorded)
        })?;
        let mut reference = vec![Steps::default(); events];
        for (event, steps) in recorded.into_iter().flatten() {
            reference[event] = steps;
        }
        Ok(reference)
    }

    /// Injects the faults of a part, except those whose outcomes are `saved`. Returns all outcomes.
    fn inject(
        &self,
        reference: &[Steps],
        part: usize,
        faults: &[Fault],
        saved: &Saved,
    ) -> Result<(Outcomes, Time), NativeError> {
        let blocks: &Vec<&[Fault]> = &faults.chunks(BLOCK_SIZE).collect();
        let mut outcomes = saved.outcomes(part, blocks)?;
        let watches = Vec::from_iter((0..self.workers.threads).map(|_| Watch::default()));
        let injected = &AtomicU64::new(0);
        let start = |worker: usize| {
            pin_to_processor(worker);
            let (events, watch) = (reference.len(), &watches[worker]);
            let mut subject = Subject::start(self.settings, &self.given, events, watch)?;
            Ok(move |block: usize| {
                let mut outcomes = Vec::new();
                for fault in blocks[block] {
                    outcomes.push(subject.run(&reference[fault.input as usize], fault)?);
                    let done = injected.fetch_add(1, Ordering::Relaxed) + 1;
                    if done.is_multiple_of(PROGRESS_INTERVAL) {
                        (self.progress)(Progress::Injected(done));
                    }
                }
                saved.save_block(part, block, blocks[block], &outcomes)?;
                Ok::<_, NativeError>(outcomes)
            })
        };
        let started = Instant::now();
        with_watchdog(&watches, || {
            self.workers.run_blocks(&mut outcomes, |_| false, start)
        })?;
        let mut time = Time {
            seconds: saved.seconds(part),
            now: (0, 0.0),
        };
        if let faults @ 1.. = injected.load(Ordering::Relaxed) {
            let seconds = started.elapsed().as_secs_f64();
            saved.save_seconds(part, seconds)?;
            time.seconds += seconds;
            time.now = (faults as usize, seconds);
        }
        Ok((outcomes.into_iter().flatten().flatten().collect(), time))
    }
}

/// Tracer and child take turns, and wake each other faster on the same processor. This only saves time, so
/// errors are ignored.
fn pin_to_processor(worker: usize) {
    let this = Pid::from_raw(0);
    let Ok(allowed) = sched_getaffinity(this) else {
        return;
    };
    let processors = (0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu) == Ok(true));
    let processors: Vec<usize> = processors.collect();
    let mut mine = CpuSet::new();
    if let Some(processor) = processors.get(worker % processors.len().max(1))
        && mine.set(*processor).is_ok()
    {
        let _ = sched_setaffinity(this, &mine);
    }
}

fn row(code: &Code, steps: &Steps, fault: &Fault, outcome: Option<Outcome>) -> Row {
    Row {
        kind: match fault.place.kind() {
            kind @ (CODE | CONSTANT) => kind,
            _ if steps.is_beyond_model(code, fault) => INSIDE,
            kind => kind,
        },
        register: fault.place.register(),
        site: code.function(steps.addresses[fault.step as usize]),
        bit: fault.bit,
        outcome,
    }
}

fn silent_at(code: &Code, steps: &Steps, fault: &Fault) -> Silent {
    let address = steps.addresses[fault.step as usize];
    let name = code.name(address);
    let holds = match fault.place {
        Place::Constant(address) => (steps.constants.iter())
            .find(|constant| constant.read.address == address && code.holds(constant.word))
            .map(|constant| code.name(constant.word).symbol),
        _ => None,
    };
    Silent {
        input: fault.input + 1,
        step: fault.step,
        address: format!("{address:#x}"),
        symbol: name.symbol,
        line: name.line,
        instruction: code.text(address),
        place: fault.place.to_string(),
        holds: holds.unwrap_or_default(),
        bit: fault.bit,
        fault: fault.to_string(),
        beyond: steps.is_beyond_model(code, fault),
    }
}
