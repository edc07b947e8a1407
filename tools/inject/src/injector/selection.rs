//! Selects the faults that the settings ask for: by place, by input, or at random. The same seed gives the
//! same selection.

use super::classes::{Class, Faults, Sort};
use super::reference::Reference;
use super::stratified;
use crate::setup::error::CampaignError;
use crate::setup::settings::{Happening, Settings};
use crate::setup::workload::Workload;
use pasc_vm::seeded::SplitMix64;
use pasc_vm_probed::probe::{Fault, Machine};
use pasc_vm_probed::process::Mode;

/// The faults of a reference run that the settings ask for.
pub(crate) fn select<M: Mode>(
    reference: &Reference<M>,
    machine: &mut Machine<M>,
    settings: &Settings,
) -> Result<Faults, CampaignError> {
    let mut inputs = vec![true; reference.ends.len()];
    if settings.growing {
        inputs = reference.growing();
        if !inputs.contains(&true) {
            let why = "no message of the trace makes the state grow, so there is nothing to inject faults into";
            return Err(CampaignError::NoFaults(why.to_owned()));
        }
    }
    let no_such_place = || {
        let parts = settings.only.join("` or `");
        CampaignError::NoFaults(format!(
            "the program uses no place with `{parts}` in its name"
        ))
    };
    if let Some(samples) = settings.samples
        && !reference.is_quick_to_record(machine)
    {
        return stratified::draw(reference, machine, &inputs, settings, samples)
            .ok_or_else(no_such_place);
    }
    let mut faults = Faults::of(reference, &reference.record()?, machine);
    if !settings.takes_all_places() {
        (faults.untouched_passing, faults.untouched_lasting) = (0, 0);
    }
    faults
        .classes
        .retain(|class| settings.takes_place(class.place.name));
    if faults.classes.is_empty() {
        return Err(no_such_place());
    }
    faults.classes.retain(|class| inputs[class.input as usize]);
    if let Some(samples) = settings.samples {
        sample(&mut faults, &reference.workload, samples, settings.seed);
    }
    Ok(faults)
}

/// Replaces the classes by single random faults. All faults are equally likely, including those that
/// need no run.
fn sample(faults: &mut Faults, workload: &Workload, samples: u64, seed: u64) {
    let mut sums = Vec::with_capacity(faults.classes.len());
    let mut touched = 0;
    for class in &faults.classes {
        touched += class.weight * class.runs(workload);
        sums.push(touched);
    }
    let passing = std::mem::take(&mut faults.untouched_passing);
    let all = touched + passing + std::mem::take(&mut faults.untouched_lasting);
    if all == 0 {
        return;
    }
    let mut draw = SplitMix64(seed);
    let mut drawn = Vec::new();
    for _ in 0..samples {
        let number = draw.scaled(all);
        if number < touched {
            let class = faults.classes[sums.partition_point(|sum| *sum <= number)];
            drawn.push(Class {
                sort: Sort::One(class.fault(draw.scaled(class.runs(workload)))),
                weight: 1,
                ..class
            });
        } else if number < touched + passing {
            faults.untouched_passing += 1;
        } else {
            faults.untouched_lasting += 1;
        }
    }
    drawn.sort_by_key(|class| (class.input, class.point));
    faults.classes = drawn;
}

/// Draws the second faults of [`Happening::Twice`], from the classes of the same input.
pub(crate) struct SecondFaults<'c> {
    workload: &'c Workload,
    seed: u64,
    /// Without classes unless faults happen twice.
    by_input: Vec<Vec<&'c Class>>,
}

impl<'c> SecondFaults<'c> {
    pub(crate) fn new(classes: &'c [Class], workload: &'c Workload, settings: &Settings) -> Self {
        let mut by_input = vec![Vec::new(); workload.inputs.len()];
        if settings.happening == Happening::Twice {
            for class in classes {
                by_input[class.input as usize].push(class);
            }
        }
        SecondFaults {
            workload,
            seed: settings.seed,
            by_input,
        }
    }

    /// The second fault of one run, with its step. It does not depend on the order of the runs.
    pub(crate) fn of(&self, class: &Class, run: u64) -> Option<(u64, Fault)> {
        let mut state = self.seed;
        let index = u64::from(class.place.index);
        for part in [u64::from(class.input), u64::from(class.point), index, run] {
            state = SplitMix64(state).word() ^ part;
        }
        let mut draw = SplitMix64(state);
        let classes = &self.by_input[class.input as usize];
        let second = classes.get(draw.scaled(classes.len() as u64) as usize)?;
        let run = draw.scaled(second.runs(self.workload));
        Some((u64::from(second.point), second.fault(run)))
    }
}
