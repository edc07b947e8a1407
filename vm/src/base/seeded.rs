//! Seeded random numbers, for everything that must repeat from a seed: simulations, campaigns and generated traces.

/// Scrambles a word, so that each of its bits affects all bits of the result.
pub fn mix(word: u64) -> u64 {
    let word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ word >> 31
}

/// The SplitMix64 generator of Steele, Lea and Flood. The field is its whole state, and any seed will do.
#[derive(Clone, Debug)]
pub struct SplitMix64(pub u64);

impl SplitMix64 {
    /// What each number adds to the state.
    pub const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

    /// The next number.
    pub fn word(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(Self::STEP);
        mix(self.0)
    }

    /// A number below `bound`, or 0 if that is 0: the remainder of the next number.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.word() % bound.max(1)
    }

    /// Like [`SplitMix64::below`], but scales the next number. Published seeds depend on which of the two a caller uses.
    pub fn scaled(&mut self, bound: u64) -> u64 {
        ((u128::from(self.word()) * u128::from(bound)) >> 64) as u64
    }

    /// An element of `list`, which must not be empty.
    pub fn pick<T: Copy>(&mut self, list: &[T]) -> T {
        list[self.scaled(list.len() as u64) as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::SplitMix64;

    #[test]
    fn seeds_keep_their_meaning() {
        assert_eq!(SplitMix64(0).word(), 0xe220_a839_7b1d_cdaf);
        assert_eq!(SplitMix64(0).below(1000), 535);
        assert_eq!(SplitMix64(0).scaled(1000), 883);
    }
}
