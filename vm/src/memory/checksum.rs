//! The checksum of a page of the state: the sum of its words, each folded and multiplied by an odd weight for its place.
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

/// A reversible change that repeats the high half of a word in the low one. Otherwise a flip of a high bit would meet only a few
/// bits of the weight, and could change one copy's checksum just as another flip has changed the other's.
#[inline(always)]
fn fold(word: u64) -> u64 {
    word ^ word >> 32
}

/// What replacing the word at a place of a page adds to its checksum.
#[inline(always)]
pub(crate) fn change(place: usize, old: u64, new: u64) -> u64 {
    let weight = WEIGHTS[place % WEIGHTS.len()];
    fold(new).wrapping_sub(fold(old)).wrapping_mul(weight)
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
        // Nor may one look like a flip in the checksum itself.
        let in_sum = (0..64).flat_map(|bit| [1u64 << bit, (1u64 << bit).wrapping_neg()]);
        let mut seen: BTreeSet<u64> = in_sum.chain([0]).collect();
        for place in 0..WEIGHTS.len() {
            // The effect of a flip depends on the bit, and on the one that it is folded with.
            let pairs = (0..32).map(|low| [0, 1 << low, 1 << (low + 32), 0x1_0000_0001 << low]);
            let flips = pairs.flat_map(|[none, low, high, both]| {
                [(none, low), (none, high), (low, both), (high, both)]
            });
            let changes: BTreeSet<u64> = flips
                .flat_map(|(a, b)| [change(place, a, b), change(place, b, a)])
                .collect();
            assert!(seen.is_disjoint(&changes), "place {place}");
            seen.extend(changes);
        }
    }
}
