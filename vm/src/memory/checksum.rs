//! The checksum of a page of the state: the sum of its words, each times an odd weight for its place.
//!
//! A write changes the sum by the difference between the new and the old word, so a damaged word that is overwritten leaves
//! a wrong checksum behind. Any damage to a single word changes the sum, and a page of zeros has the sum 0.

use super::state::PAGE_WORDS;

/// The words of a page.
pub(crate) type PageWords = [u64; PAGE_WORDS as usize];

const WEIGHTS: PageWords = {
    let mut weights = [0; PAGE_WORDS as usize];
    let (mut place, mut word) = (0, 1u64);
    while place < weights.len() {
        word = (word ^ word >> 29).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        weights[place] = word;
        place += 1;
    }
    weights
};

/// What replacing the word at a place of a page adds to its checksum.
#[inline(always)]
pub(crate) fn change(place: usize, old: u64, new: u64) -> u64 {
    let weight = WEIGHTS[place % WEIGHTS.len()];
    new.wrapping_sub(old).wrapping_mul(weight)
}

/// The checksum of a page.
#[inline]
pub(crate) fn of(page: &PageWords) -> u64 {
    of_replacement(&[0; PAGE_WORDS as usize], page)
}

/// What replacing all words of a page adds to its checksum.
#[inline(always)]
pub(crate) fn of_replacement(old: &PageWords, new: &PageWords) -> u64 {
    let changes = (0..old.len()).map(|place| change(place, old[place], new[place]));
    changes.fold(0, u64::wrapping_add)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn flips_in_different_places_change_the_sum_differently() {
        // The highest bits of a product depend on only a few bits of the weight.
        let flips = (0..WEIGHTS.len()).flat_map(|place| (0..48).map(move |bit| (place, 1 << bit)));
        let changes = flips.flat_map(|(place, bit)| [change(place, 0, bit), change(place, bit, 0)]);
        assert_eq!(
            changes.collect::<BTreeSet<_>>().len(),
            2 * 48 * WEIGHTS.len()
        );
        assert!((0..WEIGHTS.len()).all(|place| change(place, 0, 1 << 63) != 0));
    }
}
