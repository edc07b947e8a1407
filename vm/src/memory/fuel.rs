//! The steps that a lane may still take.
//!
//! One instruction can pay several times. If a wrong pointer sent one of lane B's payments to lane A, which has already finished, both
//! could be left with the same wrong amount. So the word that holds the steps also holds the lane's mark, which such a store carries along.

use crate::seam::touch;

/// One step in the stored word. The bits below it are the mark.
const STEP: u64 = 8;

/// A lane's fuel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fuel {
    pub(crate) marked: u64,
    /// Steps that do not fit in `marked`. They count as left, but no handler runs long enough to reach them.
    pub(crate) excess: u64,
}

impl Fuel {
    /// Fuel for the lane that has this poison.
    pub(crate) fn new(steps: u64, poison: u64) -> Fuel {
        let fitting = steps.min(u64::MAX / STEP);
        Fuel {
            marked: fitting * STEP + poison % STEP,
            excess: steps - fitting,
        }
    }

    #[inline(always)]
    pub(crate) fn left(&self) -> u64 {
        touch(self);
        (self.marked / STEP).wrapping_add(self.excess)
    }

    /// Whether this is still the fuel of the lane that has this poison.
    pub(crate) fn belongs_to(&self, poison: u64) -> bool {
        self.marked % STEP == poison % STEP
    }

    /// Takes `steps`, or nothing if too few are left.
    #[inline(always)]
    pub(crate) fn pay(&mut self, steps: u64) -> Option<()> {
        self.pay_for_code(steps.checked_mul(STEP)?)
    }

    /// Takes `steps`, or all that are left.
    #[inline(always)]
    pub(crate) fn drain(&mut self, steps: u64) {
        if self.pay(steps).is_none() {
            std::hint::cold_path();
            self.marked %= STEP;
        }
    }

    /// Takes a step for each word in this many bytes of code, or nothing if too few are left.
    #[inline(always)]
    pub(crate) fn pay_for_code(&mut self, bytes: u64) -> Option<()> {
        const { assert!(STEP == size_of::<u64>() as u64) };
        touch(&self.marked);
        self.marked = self.marked.checked_sub(bytes)?;
        Some(())
    }

    /// Undoes [`Fuel::pay_for_code`].
    #[cfg(pasc_threaded)]
    #[inline(always)]
    pub(crate) fn refund_for_code(&mut self, bytes: u64) {
        self.marked = self.marked.wrapping_add(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_amount_is_counted_exactly_and_keeps_its_mark() {
        for poison in [0, !0] {
            for steps in [5, 1 << 61, u64::MAX] {
                let mut fuel = Fuel::new(steps, poison);
                assert_eq!((fuel.pay(5), fuel.left()), (Some(()), steps - 5));
                assert!(fuel.belongs_to(poison) && !fuel.belongs_to(!poison));
            }
            let mut fuel = Fuel::new(5, poison);
            assert_eq!(
                (fuel.pay(6), fuel.pay(1 << 61), fuel.left()),
                (None, None, 5)
            );
            fuel.drain(6);
            assert_eq!(fuel, Fuel::new(0, poison));
        }
    }
}
