//! Draws faults from a run that is too large to list all of its faults.
//!
//! Each fault takes a random input, a random step of that input, and a random name among the places that exist at that
//! step. If all faults were equally likely, nearly all would hit the longest input, or memory that nothing reads.

use super::classes::{Class, Faults, PHASE, REGION, Sort};
use super::reference::Reference;
use crate::setup::settings::Settings;
use pasc_vm::seeded::SplitMix64;
use pasc_vm_probed::probe::visitor::{Kind, SHARED};
use pasc_vm_probed::probe::{Group, Machine, Observer, Place, session};
use pasc_vm_probed::process::Mode;
use std::collections::BTreeSet;

/// A step may have none of the places that the settings ask for. Each further round tries four times as many steps
/// for each missing fault, up to [`MAX_RETRIES`].
const ROUNDS: u32 = 8;
const MAX_RETRIES: u64 = 20_000;

/// One in so many faults in a lane's place copies the other lane's value, instead of flipping a bit.
const TWIN_ODDS: u64 = 16;

/// Draws up to `samples` faults from the `inputs` that are marked. Returns `None` if no step that it tried has a
/// place that the settings ask for. Overwrites `machine`.
pub(super) fn draw<M: Mode>(
    reference: &Reference<M>,
    machine: &mut Machine<M>,
    inputs: &[bool],
    settings: &Settings,
    samples: u64,
) -> Option<Faults> {
    let inputs: Vec<usize> = (0..inputs.len()).filter(|input| inputs[*input]).collect();
    let mut random = SplitMix64(settings.seed);
    let mut classes = Vec::new();
    for round in 0..ROUNDS {
        let missing = samples - classes.len() as u64;
        let tries = missing.saturating_mul(1 << (2 * round));
        let mut steps = vec![Vec::new(); reference.steps.len()];
        for _ in 0..tries.min(MAX_RETRIES).max(missing) {
            let input = random.pick(&inputs);
            steps[input].push(random.scaled(reference.steps[input]) as u32);
        }
        let mut found = Vec::new();
        for (input, steps) in steps.into_iter().enumerate() {
            if !steps.is_empty() {
                found.extend(at_steps(
                    reference,
                    machine,
                    settings,
                    input,
                    steps,
                    random.word(),
                ));
            }
        }
        for _ in 0..missing.min(found.len() as u64) {
            let class: Class = found.swap_remove(random.scaled(found.len() as u64) as usize);
            let run = random.scaled(class.runs(&reference.workload));
            classes.push(Class {
                sort: Sort::One(class.fault(run)),
                ..class
            });
        }
    }
    classes.sort_by_key(|class| (class.input, class.point));
    let places: BTreeSet<Place> = classes.iter().map(|class| class.place).collect();
    (samples == 0 || !classes.is_empty()).then(|| Faults {
        classes,
        locations: places.len() as u64,
        is_stratified: true,
        ..Faults::default()
    })
}

/// Repeats an input, and draws a class at each of the `steps` that has a suitable place.
fn at_steps<M: Mode>(
    reference: &Reference<M>,
    machine: &mut Machine<M>,
    settings: &Settings,
    input: usize,
    mut steps: Vec<u32>,
    seed: u64,
) -> Vec<Class> {
    steps.sort_unstable_by(|a, b| b.cmp(a));
    machine.take_back(&reference.checkpoints[input], true);
    let drawer = Drawer {
        settings: settings.clone(),
        phases: Machine::<M>::phases(),
        is_phase: Machine::<M>::is_phase,
        is_doubled: machine.copies().len() == 2,
        input: input as u32,
        step: 0,
        is_in_region: false,
        steps,
        random: SplitMix64(seed),
        classes: Vec::new(),
    };
    let given = reference.workload.inputs[input].input();
    session::observe(drawer, || machine.handle(&given))
        .0
        .classes
}

/// Follows one input, and draws a class at some of its steps.
struct Drawer {
    settings: Settings,
    phases: &'static [&'static str],
    is_phase: fn(&str) -> bool,
    is_doubled: bool,
    input: u32,
    step: u32,
    is_in_region: bool,
    /// The steps that are still to come, the next one last.
    steps: Vec<u32>,
    random: SplitMix64,
    classes: Vec<Class>,
}

impl Observer for Drawer {
    fn point(
        &mut self,
        site: &'static str,
        position: Option<(u8, u32)>,
        groups: &mut dyn FnMut() -> Vec<Group>,
    ) {
        // A region runs from its first instruction to the next phase.
        self.is_in_region = position.is_some() || self.is_in_region && !(self.is_phase)(site);
        let step = self.step;
        while self.steps.pop_if(|next| *next == step).is_some() {
            let class = self.place(&groups()).map(|(place, sort, lasting)| Class {
                input: self.input,
                point: step,
                site,
                position: position.map(|(_, position)| position),
                place,
                sort,
                until: step,
                weight: 1,
                lasting,
            });
            self.classes.extend(class);
        }
        self.step += 1;
    }
}

impl Drawer {
    /// Draws a place, and what happens to it. Also returns whether the place outlasts the message.
    fn place(&mut self, groups: &[Group]) -> Option<(Place, Sort, bool)> {
        let filled = groups.iter().filter(|group| group.count > 0);
        let mut names: Vec<&'static str> = filled.map(|group| group.name).collect();
        names.push(PHASE);
        names.extend((self.is_in_region && self.is_doubled).then_some(REGION));
        names.sort_unstable();
        names.dedup();
        names.retain(|name| self.settings.takes_place(name));
        let name = *names.get(self.random.scaled(names.len() as u64) as usize)?;
        let shared = Place {
            side: SHARED,
            name,
            index: 0,
        };
        match name {
            PHASE => Some((shared, Sort::Jumps(self.phases.len() as u32), false)),
            REGION => Some((shared, Sort::Turns, false)),
            _ => self.place_named(name, groups),
        }
    }

    fn place_named(&mut self, name: &'static str, groups: &[Group]) -> Option<(Place, Sort, bool)> {
        let mut named = groups.iter().filter(|group| group.name == name);
        let count = named.clone().map(|group| group.count as u64).sum();
        let mut rest = self.random.scaled(count) as usize;
        let group = named.find(|group| {
            let is_inside = rest < group.count;
            rest -= if is_inside { 0 } else { group.count };
            is_inside
        })?;
        let has_twin = self.is_doubled && group.side != SHARED && group.kind != Kind::Local;
        let sort = if name == "position" && self.random.scaled(2) == 0 {
            Sort::Targets
        } else if has_twin && self.random.scaled(TWIN_ODDS) == 0 {
            Sort::Twin
        } else {
            Sort::Bits(group.bits)
        };
        let place = Place {
            side: group.side,
            name,
            index: group.first + rest as u32,
        };
        Some((place, sort, group.kind == Kind::Lasting))
    }
}
