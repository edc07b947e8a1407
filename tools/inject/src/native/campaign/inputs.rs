//! Chooses the inputs that get faults.
//!
//! The tracer steps through about 8,000 instructions a second, and a server's trace has many millions. So the work on
//! the reference run is kept in proportion to the number of faults, by taking a random part of a long trace.

use crate::native::error::NativeError;
use crate::native::settings::{Settings, Target};
use crate::{CampaignError, Workload, count_steps};
use pasc_vm::seeded::SplitMix64;

/// The steps of the virtual machine to go through for each fault, and in any case. A step takes about 30 instructions.
const STEPS_PER_FAULT: u64 = 20;
const MIN_STEPS: u64 = 10_000;

/// A longer input has more instructions than the tracer can record.
const MAX_STEPS_OF_INPUT: u64 = 1_000_000;

/// The indices of the inputs that run without faults, in order.
pub(super) fn skipped(target: &Target, settings: &Settings) -> Result<Vec<usize>, NativeError> {
    let workload = Workload::new(&target.program, &target.options, target.inputs.clone());
    let steps = workload.and_then(|workload| count_steps(&workload, settings.mode));
    let steps = steps.map_err(|error| match error {
        CampaignError::Start(why) => NativeError::Start(why),
        error => NativeError::NotRight(error.to_string()),
    })?;
    let faults = settings.parts.iter().map(|part| part.samples);
    let budget = faults
        .fold(0, u64::saturating_add)
        .saturating_mul(STEPS_PER_FAULT);
    let seed = settings.parts.first().map_or(0, |part| part.seed);
    let skipped = skip(&steps, budget.max(MIN_STEPS), seed);
    if skipped.len() == steps.len() {
        let why = "every input takes too many instructions to step through; use smaller inputs, or `--level machine`";
        return Err(NativeError::NoFault(why.to_owned()));
    }
    Ok(skipped)
}

/// Takes the inputs in random order, and skips those that no longer fit the budget. The shortest input always fits.
fn skip(steps: &[u64], budget: u64, seed: u64) -> Vec<usize> {
    let mut left = budget.max(steps.iter().copied().min().unwrap_or(0));
    let mut random = SplitMix64(seed);
    let mut order: Vec<usize> = (0..steps.len()).collect();
    order.sort_by_cached_key(|_| random.word());
    let mut skipped = Vec::new();
    for input in order {
        match left.checked_sub(steps[input]) {
            Some(rest) if steps[input] <= MAX_STEPS_OF_INPUT => left = rest,
            _ => skipped.push(input),
        }
    }
    skipped.sort_unstable();
    skipped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_inputs_that_exceed_the_budget_are_skipped() {
        assert!(skip(&[5, 5, 5], 15, 0).is_empty());
        assert_eq!(skip(&[90, 5, 5], 15, 0), [0]);
        assert_eq!(skip(&[90, 40, 70], 15, 0), [0, 2]);
        assert_eq!(skip(&[MAX_STEPS_OF_INPUT + 1, 5], u64::MAX, 0), [0]);
    }

    #[test]
    fn every_input_that_fits_is_taken_with_some_seed() {
        let skipped: Vec<_> = (0..32).map(|seed| skip(&[5; 4], 5, seed)).collect();
        assert!(skipped.iter().all(|skipped| skipped.len() == 3));
        assert!((0..4).all(|input| skipped.iter().any(|skipped| !skipped.contains(&input))));
    }
}
