//! Forces a trap or a runtime error at every point, as any check may, and records the state that it leaves.

use crate::injector::judge::same_words;
use crate::injector::reference::{Reference, budget};
use crate::injector::worker::in_mode;
use crate::setup::error::CampaignError;
use crate::setup::settings::ModeName;
use crate::setup::workload::Workload;
use pasc_vm_probed::probe::session::{self, Plan};
use pasc_vm_probed::probe::{Fault, Judged};
use pasc_vm_probed::process::Mode;

/// A stop that was forced, and what it left.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ForcedStop {
    /// The number of the input, 1 for the first.
    pub input: usize,
    /// The point.
    pub point: usize,
    /// The name of its site.
    pub site: &'static str,
    /// Whether it was a runtime error and not a trap.
    pub(crate) is_error: bool,
    /// `before` or `after` the commit in both copies, `unequal`, or `other`: equal copies of anything
    /// else, which must never be.
    pub left: &'static str,
}

/// Forces a trap, and a runtime error, at each point of each input.
pub fn force_stops(workload: &Workload, mode: ModeName) -> Result<Vec<ForcedStop>, CampaignError> {
    in_mode!(mode, M => force_in::<M>(workload))
}

fn force_in<M: Mode>(workload: &Workload) -> Result<Vec<ForcedStop>, CampaignError> {
    let reference = Reference::<M>::new(workload)?;
    let mut machine = workload.copy(&reference.checkpoints[0])?;
    let recordings = reference.record()?;
    let mut stops = Vec::new();
    for (input, given) in workload.inputs.iter().enumerate() {
        let recording = &recordings[input];
        for (point, at) in recording.points.iter().enumerate() {
            for fault in [Fault::Trap, Fault::Error] {
                machine.take_back(&reference.checkpoints[input], false);
                let budget = budget(reference.steps[input]);
                session::inject(Plan::once(point as u64, fault, budget));
                let end = machine.handle(&given.input());
                session::injected();
                let copies = machine.copies();
                let equals = |checkpoint: usize| {
                    let right = reference.checkpoints[checkpoint].copies();
                    copies.iter().zip(right).all(|(a, b)| same_words(a, b))
                };
                let left = if equals(input) {
                    "before"
                } else if equals(input + 1) {
                    "after"
                } else if copies.len() == 2 && copies[0] != copies[1] {
                    "unequal"
                } else {
                    "other"
                };
                // What was stopped may not have sent anything.
                let left = match end {
                    Judged::Done { .. } => "other",
                    _ => left,
                };
                stops.push(ForcedStop {
                    input: input + 1,
                    point,
                    site: at.site,
                    is_error: fault == Fault::Error,
                    left,
                });
            }
        }
    }
    Ok(stops)
}
