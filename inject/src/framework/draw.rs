//! Seeded random numbers for drawing faults. Reports name their seed, so the sequence must never change.

/// Advances `state`, and returns the next number of its sequence (SplitMix64).
pub fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut word = *state;
    word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ word >> 31
}

/// A sequence of draws. The field is the seed at first.
#[derive(Debug)]
pub struct Draw(pub u64);

impl Draw {
    /// A number in `0..bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        ((u128::from(split_mix(&mut self.0)) * u128::from(bound)) >> 64) as u64
    }

    /// An element of `list`, which must not be empty.
    pub fn pick<T: Copy>(&mut self, list: &[T]) -> T {
        list[self.below(list.len() as u64) as usize]
    }
}
