//! The reference run, which has no fault. Every other run is compared with it, and the places that it
//! touches are where faults can have an effect.

use crate::setup::error::CampaignError;
use crate::setup::workload::Workload;
use pasc_vm_probed::Value;
use pasc_vm_probed::probe::{Judged, Machine, Plan, Recording, session};
use pasc_vm_probed::process::Mode;
use std::sync::OnceLock;

/// The word of a copy that says where the memory in use ends.
const TOP: usize = 4;

/// The most memory that the checkpoints may take together.
const MAX_CHECKPOINT_BYTES: usize = 4 << 30;

/// Steps are numbered with 32 bits.
const MAX_STEPS_OF_INPUT: u64 = u32::MAX as u64;

/// Recording lists every group of places at each step. This many take a few seconds.
const MAX_LISTED_GROUPS: u64 = 100_000_000;

/// The reference run.
pub(crate) struct Reference<M: Mode> {
    pub(crate) workload: Workload,
    /// The machine before each input, and after the last.
    pub(crate) checkpoints: Vec<Machine<M>>,
    /// How each input ended.
    pub(crate) ends: Vec<Judged>,
    /// How many steps each input takes.
    pub(crate) steps: Vec<u64>,
    /// The state at the end.
    pub(crate) state: Option<Value>,
    /// The runs that never see an input: made when a fault makes the machine omit it.
    omissions: Vec<OnceLock<Omission<M>>>,
}

/// What comes after an input that was omitted.
pub(crate) struct Omission<M: Mode> {
    /// How each later input ends.
    pub(crate) ends: Vec<Judged>,
    /// The machine at the end.
    pub(crate) last: Machine<M>,
    /// Its state.
    pub(crate) state: Option<Value>,
}

impl<M: Mode> Reference<M> {
    /// Runs a workload without a fault, and keeps the machine between its inputs.
    pub(crate) fn new(workload: &Workload) -> Result<Reference<M>, CampaignError> {
        let mut machine = workload.start::<M>()?;
        let mut checkpoints = vec![workload.copy(&machine)?];
        let (mut ends, mut steps, mut bytes) = (Vec::new(), Vec::new(), 0);
        for index in 0..workload.inputs.len() {
            let (end, taken) = handle_without_fault(&mut machine, workload, index)?;
            ends.push(end);
            steps.push(taken);
            let groups = machine.groups().into_iter();
            bytes += groups
                .map(|group| group.stride * group.count)
                .sum::<usize>();
            if bytes > MAX_CHECKPOINT_BYTES {
                return Err(CampaignError::NoFaults(format!(
                    "a campaign keeps the process's memory after each input, which takes more than {} GiB at \
                     input {}; use a shorter trace or a smaller state",
                    MAX_CHECKPOINT_BYTES >> 30,
                    index + 1
                )));
            }
            checkpoints.push(workload.copy(&machine)?);
        }
        Ok(Reference {
            state: machine.state(),
            omissions: workload.inputs.iter().map(|_| OnceLock::new()).collect(),
            workload: workload.clone(),
            checkpoints,
            ends,
            steps,
        })
    }

    /// Whether [`Reference::record`] works, and takes no more than a few seconds.
    pub(crate) fn is_quick_to_record(&self, machine: &mut Machine<M>) -> bool {
        machine.take_back(&self.checkpoints[self.ends.len()], true);
        let groups = machine.groups().len() as u64;
        self.points() <= self.workload.most_steps && self.points() * groups <= MAX_LISTED_GROUPS
    }

    /// Repeats the run, and records each step of each input with the places that it touches.
    pub(crate) fn record(&self) -> Result<Vec<Recording>, CampaignError> {
        let workload = &self.workload;
        let mut machine = workload.start::<M>()?;
        let mut left = workload.most_steps;
        // After this first pass, the machine's buffers have grown and stay where they are.
        for (index, input) in workload.inputs.iter().enumerate() {
            let rest = left.checked_sub(self.steps[index]);
            left = rest.ok_or(CampaignError::TooLong(index, workload.most_steps))?;
            machine.handle(&input.input());
        }
        let mut recordings = Vec::new();
        for (index, input) in workload.inputs.iter().enumerate() {
            machine.take_back(&self.checkpoints[index], true);
            session::record();
            let end = machine.handle(&input.input());
            let mut recording = session::recorded();
            recording.finish();
            if end != self.ends[index] || !machine.is_same(&self.checkpoints[index + 1], true) {
                let what = "it does not end the same way twice".to_owned();
                return Err(CampaignError::NotRight(index, what));
            }
            recordings.push(recording);
        }
        Ok(recordings)
    }

    /// What comes after an input that was omitted.
    pub(crate) fn without(&self, input: usize) -> Option<&Omission<M>> {
        if let Some(known) = self.omissions[input].get() {
            return Some(known);
        }
        let mut machine = self.workload.copy(&self.checkpoints[input]).ok()?;
        let later = &self.workload.inputs[input + 1..];
        let ends = later
            .iter()
            .map(|input| machine.handle(&input.input()))
            .collect();
        let last = self.workload.copy(&machine).ok()?;
        let omission = Omission {
            ends,
            last,
            state: machine.state(),
        };
        Some(self.omissions[input].get_or_init(|| omission))
    }

    /// For each input whether the state takes more memory after it: a container grew.
    pub(crate) fn growing(&self) -> Vec<bool> {
        let top = |machine: &Machine<M>| machine.copies()[0].get(TOP).copied();
        let pairs = self.checkpoints.windows(2);
        pairs.map(|pair| top(&pair[0]) < top(&pair[1])).collect()
    }

    /// How many points there are.
    pub(crate) fn points(&self) -> u64 {
        self.steps.iter().sum()
    }
}

/// Returns how an input ends, and how many steps it takes.
pub(crate) fn handle_without_fault<M: Mode>(
    machine: &mut Machine<M>,
    workload: &Workload,
    index: usize,
) -> Result<(Judged, u64), CampaignError> {
    start_watchdog(MAX_STEPS_OF_INPUT);
    let end = machine.handle(&workload.inputs[index].input());
    let steps = session::steps();
    match (session::injected(), end) {
        ((true, _), _) => Err(CampaignError::TooLong(index, MAX_STEPS_OF_INPUT)),
        (_, Judged::Trap(trap)) => Err(CampaignError::NotRight(index, trap.to_string())),
        (_, end) => Ok((end, steps)),
    }
}

/// After how many steps a run counts as hung, if the reference run takes `points` steps.
pub(crate) fn budget(points: u64) -> u64 {
    20 * points + 10_000
}

/// Starts a session without a fault, which ends after `budget` steps at the latest.
pub(crate) fn start_watchdog(budget: u64) {
    session::inject(Plan {
        step: u64::MAX,
        budget,
        ..Plan::default()
    });
}
