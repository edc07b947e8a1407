//! Random numbers that one seed determines.

use pasc_vm::seeded::SplitMix64;

/// A generator.
pub(crate) struct Dice(SplitMix64);

impl Dice {
    /// The generator of case `case` of a run with this seed.
    pub(crate) fn new(seed: u64, case: u64) -> Dice {
        let mut dice = Dice(SplitMix64(seed ^ case.wrapping_mul(0xa076_1d64_78bd_642f)));
        dice.word();
        dice
    }

    pub(crate) fn word(&mut self) -> u64 {
        self.0.word()
    }

    /// A number below `end`, which is not 0.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.word() % end
    }

    pub(crate) fn one_in(&mut self, odds: u64) -> bool {
        self.below(odds) == 0
    }

    /// One of the items, if there are any.
    pub(crate) fn pick<'i, T>(&mut self, items: &'i [T]) -> Option<&'i T> {
        if items.is_empty() {
            return None;
        }
        items.get(self.below(items.len() as u64) as usize)
    }
}
