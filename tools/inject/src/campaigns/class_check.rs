//! Checks that one run may stand for a whole class: every fault of the class is run by itself, and must have
//! the same outcome.

use crate::framework::outcome::Outcome;
use crate::injector::classes::{Class, Faults, Sort};
use crate::injector::judge::Subject;
use crate::injector::reference::Reference;
use crate::injector::worker::{in_mode, on_worker};
use crate::setup::error::CampaignError;
use crate::setup::settings::{Happening, ModeName};
use crate::setup::workload::Workload;
use pasc_vm_probed::probe::Recording;
use pasc_vm_probed::process::Mode;

/// What was checked.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CheckedClasses {
    /// Faults that were run for themselves.
    pub runs: u64,
    /// Faults whose outcome is not that of their class.
    pub different: Vec<String>,
}

/// Checks the classes of places with this in their name.
pub fn check_classes(
    workload: &Workload,
    mode: ModeName,
    only: &str,
) -> Result<CheckedClasses, CampaignError> {
    on_worker(&[], || in_mode!(mode, M => check_in::<M>(workload, only)))
}

fn check_in<M: Mode>(workload: &Workload, only: &str) -> Result<CheckedClasses, CampaignError> {
    let reference = Reference::<M>::new(workload)?;
    let mut subject = Subject::new(&reference)?;
    let recordings = reference.record()?;
    let faults = Faults::of(&reference, &recordings, &mut subject.machine);
    let mut run_fault =
        |class: &Class, run| subject.run(&class.placed(run), Happening::Once, class.lasting);
    let mut checked = CheckedClasses::default();
    let classes = faults.classes.iter().filter(|class| {
        class.place.name.contains(only) && matches!(class.sort, Sort::Bits(_)) && class.weight > 1
    });
    for class in classes {
        let points = points_of(&recordings, class);
        for run in 0..class.runs(workload) {
            let right = run_fault(class, run);
            for &(input, point) in &points {
                let other = Class {
                    input,
                    point,
                    ..*class
                };
                let outcome = run_fault(&other, run);
                checked.runs += 1;
                if outcome != right && !is_same_kind(outcome, right) {
                    checked.different.push(format!(
                        "{:?} bit {run} at {input}:{point}: {outcome:?}, its class at {}:{}: {right:?}",
                        class.place, class.input, class.point
                    ));
                }
            }
        }
    }
    Ok(checked)
}

/// A fault that waits for a later message is latent until then, and trapped once that is handled.
fn is_same_kind(a: Outcome, b: Outcome) -> bool {
    let waits = |outcome| {
        matches!(
            outcome,
            Outcome::Latent | Outcome::Trapped | Outcome::Masked
        )
    };
    waits(a) && waits(b) && (a == Outcome::Latent || b == Outcome::Latent)
}

/// The points that a class stands for and that show its place.
fn points_of(recordings: &[Recording], class: &Class) -> Vec<(u32, u32)> {
    let mut all = Vec::new();
    let (mut input, mut point) = (class.input, i64::from(class.until));
    for _ in 0..class.weight {
        if point < 0 {
            let Some(before) = input.checked_sub(1) else {
                break;
            };
            input = before;
            point = recordings[before as usize].points.len() as i64 - 1;
        }
        let recording = &recordings[input as usize];
        if recording.group(point as u32, class.place).is_some() {
            all.push((input, point as u32));
        }
        point -= 1;
    }
    all
}
