//! Runs many inputs between two meetings of the sides.
//!
//! In a batch, each side gives its inputs to its own lane, and prints what that lane sends. Only the outputs' CRCs pass
//! [between them](relay), so on two cores they work at the same time. At the end, the lanes compare and commit, and the text of both sides is compared as it leaves.
//!
//! A batch ends when it is full, or before anything that the world has to deal with: a doubt, an input that fails, `on end`. So no result
//! depends on where it ends. With `--repair`, it also ends before the run waits for a pipe, because a repair cannot reach a delta log.

use super::foresight::Foresight;
use super::side::Side;
use super::{World, prompt, relay};
use crate::read::intake::Gauge;
use crate::run::code_check;
use crate::run::machine::{Machines, ended};
use crate::schedule::Action;
use pasc_console::exit::Failed;
use pasc_host::guard::{Damaged, agree};
use pasc_host::sides::at_once;
use pasc_traces::Problem;
use pasc_vm::cores::has_second_core;
use pasc_vm::extension::observer;
use pasc_vm::process::{Failure, Half, Prefetcher, Staged};
use std::hint::black_box;
use std::time::{Duration, Instant};

/// The size of a batch, in inputs. On one core, its log stays in the processor's cache.
const ON_ONE_CORE: u64 = 256;
/// Waking a core takes longer than a hundred inputs, and on a busy computer longer than thousands.
const ON_TWO_CORES: u64 = 1024;
const ON_BUSY_CORES: u64 = 64 * 1024;
const LONG_WAIT: Duration = Duration::from_millis(1);

/// For tests: the size of every batch, or 0 for none.
const SIZE_VARIABLE: &str = "PASC_BATCH_SIZE";

/// The first inputs load most of the code that a run needs, so its checksums are taken after this many.
pub(super) const CODE_LOADED: [u64; 3] = [2, 100, 10_000];

/// What the batches so far mean for the next one.
pub(super) struct Pace {
    size: u64,
    is_fixed: bool,
    foresight: Option<Foresight>,
}

impl Pace {
    /// `None` if the run has no batches.
    pub(super) fn new() -> Option<Pace> {
        let fixed = std::env::var(SIZE_VARIABLE)
            .ok()
            .and_then(|it| it.parse().ok());
        let usual = if has_second_core() {
            ON_TWO_CORES
        } else {
            ON_ONE_CORE
        };
        let pace = Pace {
            size: fixed.unwrap_or(usual),
            is_fixed: fixed.is_some() || !has_second_core(),
            foresight: None,
        };
        (pace.size > 0).then_some(pace)
    }

    fn adapt(&mut self, work: Duration, meeting: Duration) {
        if self.is_fixed {
            return;
        }
        self.size = if meeting > LONG_WAIT.max(work / 4) {
            (2 * self.size).min(ON_BUSY_CORES)
        } else {
            (self.size - self.size / 8).max(ON_TWO_CORES)
        };
    }
}

/// One side while it runs a batch. The two sides must not write to the same cache line.
#[repr(align(128))]
struct Runner<'r, 'a> {
    side: &'r mut Side<'a>,
    out: prompt::Slot<'r>,
    size: u64,
    /// The steps that are left. Those that lead to no input count too, so that the run stays responsive.
    steps: u64,
    foresight: Option<Foresight>,
    /// Set if the batch must be committed before the side waits for a pipe.
    gauge: Option<&'r Gauge>,
    relay: relay::End<'r>,
}

/// What has ended a side's batch. [`Action::Run`] stands for an input that has not run.
type End = Result<Action, Box<Failed>>;

impl Runner<'_, '_> {
    /// The process of the next input, or the end of the batch.
    #[inline(always)]
    fn next(&mut self) -> Result<usize, End> {
        while self.steps > 0 {
            self.steps -= 1;
            let action = self.side.schedule.next_unsealed();
            if self.gauge.is_some_and(Gauge::is_low) {
                self.steps = 0;
            }
            match action {
                Ok(Action::Run { process, .. }) if self.side.schedule.can_stage() => {
                    return Ok(process as usize);
                }
                Ok(Action::Run { .. }) => return Err(Ok(self.side.schedule.proposal())),
                other => match self.side.judged(other) {
                    Ok(Action::Nothing) => {}
                    end => return Err(end.map_err(Box::new)),
                },
            }
        }
        Err(Ok(Action::Nothing))
    }

    #[inline(always)]
    fn take(&mut self, staged: &Option<Staged>) -> Result<(), End> {
        let Some(Staged { handled, size }) = staged else {
            return Err(Ok(self.side.schedule.proposal()));
        };
        if *size >= self.size {
            self.steps = 0;
        }
        let taken = self.side.take(Ok(handled));
        if self.out.is_prompt {
            self.out.post(self.side);
        }
        taken.map_err(|failed| Err(failed.into()))
    }

    #[inline(always)]
    fn look_ahead(&mut self, prefetch: impl FnOnce(&mut Prefetcher, &[u8])) {
        if let Some(foresight) = &mut self.foresight
            && let Some(key) = foresight.later_key(self.side)
        {
            prefetch(&mut foresight.prefetcher, key);
        }
    }

    fn run_alone(&mut self, lanes: &mut [Half]) -> End {
        let end = loop {
            let step = self.next().and_then(|process| {
                self.look_ahead(|prefetcher, key| lanes[0].prefetch(prefetcher, key));
                let input = self.side.schedule.input.record.input();
                let staged = lanes[process].stage(&input, &mut self.relay);
                self.take(&staged)
            });
            if let Err(end) = step {
                break end;
            }
        };
        self.out.post(self.side);
        end
    }
}

/// If only one side ends, the other one gets an end that differs.
fn ends<T>(steps: [Result<T, End>; 2]) -> [End; 2] {
    steps.map(|step| step.err().unwrap_or(Ok(Action::Try(u32::MAX))))
}

fn run_in_lockstep([first, second]: &mut [Runner; 2], machines: &mut Machines) -> [End; 2] {
    let ends = loop {
        let process = match [first.next(), black_box(&mut *second).next()] {
            [Ok(left), Ok(right)] if left == right => left,
            steps => break ends(steps),
        };
        first.look_ahead(|prefetcher, key| machines[0].vm.prefetch(prefetcher, key));
        let inputs = [&*first, &*second].map(|it| it.side.schedule.input.record.input());
        let [left, right] = &machines[process].vm.stage(inputs.each_ref());
        match [first.take(left), black_box(&mut *second).take(right)] {
            [Ok(()), Ok(())] => {}
            steps => break ends(steps),
        }
    };
    first.out.post(first.side);
    second.out.post(second.side);
    ends
}

/// Also returns how long the first side has worked.
fn run_apart([first, second]: &mut [Runner; 2], machines: &mut Machines) -> ([End; 2], Duration) {
    let halves = machines.iter_mut().filter_map(|it| it.vm.halves());
    let (mut left, mut right): (Vec<_>, Vec<_>) = halves.map(|[a, b]| (a, b)).unzip();
    let start = Instant::now();
    let ((first_end, elapsed), second_end) = at_once(
        || (first.run_alone(&mut left), start.elapsed()),
        || second.run_alone(&mut right),
    );
    (
        [first_end, second_end],
        elapsed.saturating_sub(first.relay.waited),
    )
}

/// A refusal of the system can stop one side alone.
fn shortage(end: &End) -> Option<Box<Problem>> {
    match end {
        Ok(Action::Stop(problem)) if problem.is_from_system() => Some(problem.clone()),
        _ => None,
    }
}

/// `place` is the end of the batch, so the damage can be in any earlier input, or in its conversion.
fn not_committed(place: &str, failure: &Failure) -> Failed {
    match failure {
        Failure::Error(_) => ended(place, failure),
        _ => ended(
            &format!("corruption detected at or before {place}"),
            failure,
        ),
    }
}

impl World<'_> {
    /// Runs a batch, and returns the action that has ended it.
    pub(super) fn run_batch(&mut self, pace: &mut Pace) -> Result<Action, Failed> {
        let before = self.schedule().counts.inputs;
        // A batch from a pipe can take arbitrarily long.
        let update = self.share.can_block().then(|| self.progress.next_update());
        let milestones = CODE_LOADED.into_iter().chain(update.flatten());
        let milestone = milestones.filter(|count| *count > before).min();
        let steps = milestone.map_or(pace.size, |count| pace.size.min(count - before));
        let earlier = self.results_taken();
        let [first, second] = &mut self.sides[..] else {
            return Err(Damaged("the mode").into());
        };
        let [taker, giver] = relay::ends(&self.share.gauges);
        let sides = [(first, 0, taker), (second, 1, giver)];
        let mut runners = sides.map(|(side, index, relay)| Runner {
            gauge: (side.schedule.plan.repairs).then_some(&*self.share.gauges[index]),
            relay,
            out: prompt::Slot::new(&self.out, index, &self.share),
            size: pace.size,
            steps,
            foresight: pace.foresight,
            side,
        });
        let start = Instant::now();
        // An input that runs `debug` stops the batch, and shows its values when it runs again.
        let ((ends, work), _) = observer::collect(|| {
            if has_second_core() {
                run_apart(&mut runners, &mut self.machines)
            } else {
                (
                    run_in_lockstep(&mut runners, &mut self.machines),
                    Duration::ZERO,
                )
            }
        });
        let has_starved = runners[0].relay.has_starved;
        drop(runners);
        // Not every row has to look the key up.
        pace.foresight = Foresight::after_batch(&self.sides[0], &self.machines).or(pace.foresight);
        let taken = self.results_taken();
        let short = ends.iter().find_map(shortage);
        if let Some(problem) = short
            .clone()
            .filter(|_| has_starved || taken[0] != taken[1])
        {
            self.abandon_batch();
            return Err((*problem).into());
        }
        self.commit_batch(&earlier, &taken)
            .inspect_err(|_| self.abandon_batch())?;
        // A side that has failed has not taken all outputs.
        if ends.iter().all(Result::is_ok) {
            self.check_all_counts()
                .inspect_err(|_| self.abandon_batch())?;
        }
        pace.adapt(work, start.elapsed().saturating_sub(work));
        self.pass_on_batch(before)?;
        if let Some(problem) = short {
            return Ok(Action::Stop(problem));
        }
        for (side, end) in self.sides.iter_mut().zip(&ends) {
            side.schedule.has_failed |= end.is_err();
        }
        let [action, _] = agree("an input", ends.map(|end| end.map_err(|failed| *failed)))?;
        Ok(action)
    }

    /// How many results each side has taken from each process.
    fn results_taken(&self) -> [Vec<u64>; 2] {
        self.schedules().map(|schedule| {
            let counts = schedule.members.iter().map(|member| member.did);
            counts.map(|did| did.handled + did.unhandled).collect()
        })
    }

    fn commit_batch(
        &mut self,
        earlier: &[Vec<u64>; 2],
        taken: &[Vec<u64>; 2],
    ) -> Result<(), Failed> {
        for (process, machine) in self.machines.iter_mut().enumerate() {
            let counts =
                [0, 1].map(|side| taken[side][process].wrapping_sub(earlier[side][process]));
            let committed = machine.vm.commit_staged(counts);
            committed
                .map_err(|failure| not_committed(&self.sides[0].schedule.place(), &failure))?;
        }
        Ok(())
    }

    /// The sides are ahead of the state, so neither their text nor their totals may leave.
    #[cold]
    fn abandon_batch(&mut self) {
        self.out.lock().discard();
        self.is_abandoned = true;
    }

    /// `before` is the number of inputs before the batch.
    fn pass_on_batch(&mut self, before: u64) -> Result<(), Failed> {
        let inputs = self.schedule().counts.inputs;
        self.progress.advance_to(inputs, || self.share.percent());
        if inputs > before && CODE_LOADED.contains(&inputs) {
            code_check::add_new()?;
        }
        self.out.lock().flush_if_full()?;
        self.show_repairs()?;
        self.write_full_buffers()
    }
}
