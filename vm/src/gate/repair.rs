//! Checks one page of the state, and repairs it if its checksums tell what is right.
//!
//! Repair makes two copies from one, so it trusts only words that match *both* checksums. One checksum is not enough: a fault
//! during a commit can make a copy and its checksum wrong together, and the other copy may have older damage. A checksum is
//! replaced only if the copies are equal and match the other one. Afterwards, each core checks the result again.

use crate::base::barrier::black_box;
use crate::base::cores::on_each;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::checksum::{self, PageWords};
use crate::memory::state::{PAGE_WORDS, StateCopy};
use crate::seam::{point, touch};

/// If no more words of a page differ, each of them may be damaged in either copy.
const MAX_MIXED: u32 = 8;

/// Damage that a process has found in its state. It never contains a stored value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Damage {
    /// The address of the word, or for a checksum that of the first word of its page.
    pub word: usize,
    /// Whether it was in the checksum. That is also what remains of a damaged word that was overwritten.
    pub in_checksum: bool,
    /// The copy that was wrong and has been repaired, 0 or 1. `None` if that could not be decided, and the process stopped.
    pub copy: Option<usize>,
    /// The lowest bit that was wrong.
    pub bit: u32,
    /// How many bits were wrong.
    pub bits: u32,
}

impl Damage {
    fn new(word: usize, in_checksum: bool, copy: Option<usize>, wrong: u64) -> Damage {
        Damage {
            word,
            in_checksum,
            copy,
            bit: wrong.trailing_zeros() % 64,
            bits: wrong.count_ones(),
        }
    }
}

/// The words and the checksum of a page of each copy.
type Pages<'c> = [(&'c PageWords, u64); 2];

fn pages_of([a, b]: &[StateCopy; 2], number: usize) -> Result<Pages<'_>, Stop> {
    let page = |copy| StateCopy::page(copy, number).ok_or(Trap::State);
    Ok([page(a)?, page(black_box(b))?])
}

/// Whether the copies of a page are equal.
pub(crate) fn is_equal(copies: &[StateCopy; 2], number: usize) -> bool {
    pages_of(copies, number).is_ok_and(|[a, b]| a == b)
}

/// Whether the copies of a page are equal, and match their checksums.
pub(crate) fn is_sound(copies: &[StateCopy; 2], number: usize) -> bool {
    pages_of(copies, number).is_ok_and(|[a, b]| a == b && checksum::of(a.0) == b.1)
}

/// Repairs a page that is not sound, and adds what was wrong to `found`.
#[cold]
#[inline(never)]
#[cfg_attr(
    not(pasc_probe),
    expect(unused_mut, reason = "a fault can change them")
)]
pub(crate) fn repair(
    copies: &mut [StateCopy; 2],
    mut number: usize,
    found: &mut Vec<Damage>,
) -> Result<(), Stop> {
    let pages @ [(a, sum_a), (b, sum_b)] = pages_of(copies, number)?;
    let start = number * PAGE_WORDS as usize;
    let Some((mut right, mut sum)) = decide(pages) else {
        found.push(match a.iter().zip(b).position(|(a, b)| a != b) {
            Some(place) => Damage::new(start + place, false, None, a[place] ^ b[place]),
            None => Damage::new(start, true, None, sum_a ^ sum_b),
        });
        return Err(Trap::State.into());
    };
    for (copy, (words, own_sum)) in pages.into_iter().enumerate() {
        let wrong = words.iter().zip(&right).map(|(word, right)| word ^ right);
        let wrong = wrong.enumerate().filter(|(_, bits)| *bits != 0);
        found
            .extend(wrong.map(|(place, bits)| Damage::new(start + place, false, Some(copy), bits)));
        if own_sum != sum {
            found.push(Damage::new(start, true, Some(copy), own_sum ^ sum));
        }
    }
    // Either the words or the checksums stay, as witnesses against a fault in here.
    let mut writes_sums = sum_a != sum_b;
    for side in [0, 1] {
        point!("repair", |v: &mut crate::seam::Visitor| {
            super::stepped::visit_all(v, &mut [], copies);
            v.side = crate::seam::visitor::SHARED;
            v.local("repair.page", &mut number);
            v.local("repair.sum", &mut sum);
            v.local("repair.writes_sums", &mut writes_sums);
            v.local_slice("repair.word", &mut right);
        });
        let (words, own_sum) = copies[side].page_mut(number).ok_or(Trap::State)?;
        match writes_sums {
            true => *own_sum = sum,
            // Only a page that fits its checksum is written, so the right words are never lost in both copies.
            false if checksum::of(black_box(&right)) == *own_sum => *words = right,
            false => return Err(Trap::State.into()),
        }
    }
    point!("repaired", |v: &mut crate::seam::Visitor| {
        super::stepped::visit_all(v, &mut [], copies);
    });
    let verify = || is_sound(black_box(copies), start / PAGE_WORDS as usize);
    match on_each(verify, verify) {
        (true, true) => Ok(()),
        _ => Err(Trap::State.into()),
    }
}

/// The right words and checksum, if exactly one choice fits.
fn decide([(a, sum_a), (b, sum_b)]: Pages) -> Option<(PageWords, u64)> {
    touch(a);
    touch(b);
    if a == b {
        let sum = checksum::of(a);
        return (sum == sum_a || sum == sum_b).then_some((*a, sum));
    }
    if sum_a != sum_b {
        return None;
    }
    let differing: Vec<usize> = (0..a.len())
        .filter(|place| a[*place] != b[*place])
        .collect();
    let mixed = |choice: u32| {
        let mut words = *a;
        let from_b = (0..)
            .zip(&differing)
            .filter(|(index, _)| choice >> index & 1 == 1);
        from_b.for_each(|(_, place)| words[*place] = b[*place]);
        words
    };
    let choices: Vec<PageWords> = match differing.len() as u32 {
        count @ ..=MAX_MIXED => (0..1 << count).map(mixed).collect(),
        _ => vec![*a, *b],
    };
    let mut fitting = choices
        .into_iter()
        .filter(|words| checksum::of(words) == sum_a);
    let right = fitting.next()?;
    fitting.next().is_none().then_some((right, sum_a))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const PAGE: usize = 2;
    const WORD: usize = PAGE * PAGE_WORDS as usize;

    fn sound() -> [StateCopy; 2] {
        let mut copy = StateCopy::from_words((0..256).map(|word| word * word).collect());
        copy.add_checksums();
        [copy.clone(), copy]
    }

    /// Returns the damage that was repaired, as copies and words.
    fn repaired(damage: impl FnOnce(&mut [StateCopy; 2])) -> Option<Vec<(usize, usize)>> {
        let (mut copies, mut found) = (sound(), Vec::new());
        damage(&mut copies);
        assert!(!is_sound(&copies, PAGE));
        let before = copies.clone();
        if repair(&mut copies, PAGE, &mut found).is_err() {
            assert_eq!((copies, found[0].copy), (before, None));
            return None;
        }
        assert_eq!(copies, sound());
        Some(found.iter().map(|it| (it.copy.unwrap(), it.word)).collect())
    }

    #[test]
    fn damage_in_different_words_of_both_copies_is_repaired() {
        let found = repaired(|[a, b]| {
            a.words[WORD + 3] ^= 1;
            b.words[WORD + 9] ^= 1 << 40;
        });
        assert_eq!(found.unwrap(), [(0, WORD + 3), (1, WORD + 9)]);
    }

    #[test]
    fn a_page_of_garbage_is_replaced() {
        let found = repaired(|[_, b]| b.words[WORD..WORD + 64].fill(7));
        assert_eq!(found.unwrap().len(), 64);
    }

    #[test]
    fn what_cannot_be_decided_is_left_as_it_is() {
        let same_word = |[a, b]: &mut [StateCopy; 2], bits: u64| {
            a.words[WORD] ^= 1;
            b.words[WORD] ^= bits;
        };
        assert_eq!(repaired(|copies| same_word(copies, 1)), None);
        assert_eq!(repaired(|copies| same_word(copies, 2)), None);
        let both_fit = |[a, _]: &mut [StateCopy; 2]| {
            a.words[WORD] ^= 1 << 63 | 1 << 31;
            a.words[WORD + 1] ^= 1 << 63 | 1 << 31;
        };
        assert_eq!(repaired(both_fit), None);
    }

    #[test]
    fn a_wrong_commit_does_not_win_against_a_copy_with_a_damaged_checksum() {
        for (place, bit) in (0..64).flat_map(|place| (0..64).map(move |bit| (place, 1 << bit))) {
            let found = repaired(|[a, b]| {
                a.words[WORD + place] ^= bit;
                a.add_checksums();
                b.sums[PAGE] ^= bit;
            });
            assert_eq!(found, None);
        }
    }

    #[test]
    fn a_wrong_commit_does_not_win_against_a_copy_whose_damaged_word_was_overwritten() {
        for (place, bit) in (1..64).flat_map(|place| (0..64).map(move |bit| (place, 1 << bit))) {
            let found = repaired(|[a, b]| {
                a.words[WORD] ^= bit;
                a.add_checksums();
                let word = b.words[WORD + place];
                b.sums[PAGE] = b.sums[PAGE].wrapping_add(checksum::change(place, word ^ bit, word));
            });
            assert_eq!(found, None);
        }
    }
}
