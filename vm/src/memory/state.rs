//! The committed state: one image of words, of which a hardened process keeps two.
//!
//! All that a process remembers is in here: its variables, the allocator of their memory, the keys
//! of its hashes, the last input's ordinal and time, the number of frames sent. Two copies that saw
//! the same commits are equal word for word.
//!
//! | words | content |
//! | --- | --- |
//! | 0 | always 0: no reference points here |
//! | 1 | epoch: the number of commits, advanced by increment only |
//! | 2, 3 | the key of the hashes |
//! | 4 | the first word that was never allocated |
//! | 5 | ordinal of the last committed input |
//! | 6 | time of the last committed input, microseconds |
//! | 7 | number of frames sent |
//! | 8 … 11 | state of the generator of random numbers ([`crate::values::random`]) |
//! | 12 | number of timers set so far |
//! | 13 | 1 once the process has begun to work |
//! | 14 | written by commits that must be synced, if the program has volatile variables |
//! | 15 | which lists of spans are not empty |
//! | 16 … | heads of the lists of free blocks, by size class ([`crate::memory::heap`]) |
//! | 156 … | heads of the lists of spans (`spans.rs`) |
//! | 183 | the words of spans, of a merge's bitmap, and of the blocks that it has taken |
//! | 184 … 188 | the progress of a merge (`merge.rs`) |
//! | 189 … 191 | what the host has reclaimed (`reclaim.rs`) |
//! | [`ROOT`] … | the state's variables, then the heap, up to a multiple of the size of a page of the log |

use super::checksum::{self, PageWords};
use crate::base::seeded::SplitMix64;
use crate::program::abi::ROOT;
use crate::seam::touch;

/// The words of a page. The state consists of whole pages, and the log keeps writes by page.
pub(crate) const PAGE_WORDS: u64 = 64;
/// The address of the epoch.
pub(crate) const EPOCH: u64 = 1;
/// The address of the hash key's two words.
pub(crate) const HASH_KEY: u64 = 2;
/// The address of the heap's upper end.
pub(crate) const TOP: u64 = 4;
/// The address of the last input's ordinal.
pub(crate) const ORDINAL: u64 = 5;
/// The address of the last input's time.
pub(crate) const TIME: u64 = 6;
/// The address of the number of frames sent.
pub(crate) const SENT: u64 = 7;
/// The address of the random generator's four words.
pub(crate) const RANDOM: u64 = 8;
/// The words of the first page that change with every message: ordinal, time, frames sent, random numbers.
pub(crate) const BOOKKEEPING: u64 = (1 << TIMERS_SET) - (1 << ORDINAL);
/// The words that a state takes over from that of an earlier version of the program.
pub(crate) const CARRIED: [usize; 11] = [2, 3, 5, 6, 7, 8, 9, 10, 11, 12, 13];
/// The address of the number of timers set.
pub(crate) const TIMERS_SET: u64 = 12;
/// The address of the word that says whether the process has begun to work.
pub(crate) const STARTED: u64 = 13;
/// The address of the first list of free blocks.
pub(crate) const FREE_LISTS: u64 = 16;
/// The address of the word with a bit for each list of spans.
pub(super) const SPAN_MASK: u64 = 15;
/// The address of the first list of spans.
pub(super) const SPAN_LISTS: u64 = 156;
/// The address of the number of free words that no size class has.
pub(crate) const SPARE_WORDS: u64 = 183;
/// The address of the words of a merge.
pub(super) const MERGE: u64 = 184;
/// The address of the words of `reclaim.rs`.
pub(super) const RECLAIM: u64 = 189;
/// A copy that grows gets room for one of this many parts of it more. Little, for the copies are most of
/// what a process takes; growing costs a bounded part of filling all the same.
const SPARE: usize = 8;

/// The least number of words that are whole pages of the log and hold `length`.
fn whole_pages(length: usize) -> usize {
    length.next_multiple_of(PAGE_WORDS as usize)
}

/// One copy of the state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StateCopy {
    pub(crate) words: Vec<u64>,
    /// The checksum of each page; empty unless the process repairs. No file contains them.
    pub(crate) sums: Vec<u64>,
}

impl StateCopy {
    /// A state whose variables, `width` words of them, are all empty.
    pub(crate) fn new(width: u32, hash_key: [u64; 2], random_seed: u64) -> StateCopy {
        let mut words = vec![0; whole_pages((ROOT + width) as usize)];
        words[HASH_KEY as usize] = hash_key[0];
        words[HASH_KEY as usize + 1] = hash_key[1];
        let random = RANDOM as usize;
        let mut seeded = SplitMix64(random_seed);
        words[random..random + 4].fill_with(|| seeded.word());
        words[TOP as usize] = u64::from(ROOT + width);
        StateCopy::of(words)
    }

    /// A state with these words, which reach beyond its variables, and zeros to the end of a page.
    pub(crate) fn from_words(mut words: Vec<u64>) -> StateCopy {
        words.resize(whole_pages(words.len()), 0);
        StateCopy::of(words)
    }

    /// A copy with exactly these words.
    pub(crate) fn of(words: Vec<u64>) -> StateCopy {
        let sums = Vec::new();
        StateCopy { words, sums }
    }

    /// Computes the checksums, which commits then keep up to date.
    pub(crate) fn add_checksums(&mut self) {
        self.sums = self.words.as_chunks().0.iter().map(checksum::of).collect();
    }

    #[inline]
    pub(crate) fn has_checksums(&self) -> bool {
        touch(&self.sums);
        !self.sums.is_empty()
    }

    /// The words and the checksum of a page.
    #[inline]
    pub(crate) fn page(&self, number: usize) -> Option<(&PageWords, u64)> {
        touch(&self.sums);
        let (words, sum) = (
            self.words().as_chunks().0.get(number)?,
            self.sums.get(number)?,
        );
        touch(words);
        touch(sum);
        Some((words, *sum))
    }

    pub(crate) fn page_mut(&mut self, number: usize) -> Option<(&mut PageWords, &mut u64)> {
        let (pages, sums) = self.pages_mut();
        let (words, sum) = (pages.get_mut(number)?, sums.get_mut(number)?);
        touch(words);
        touch(sum);
        Some((words, sum))
    }

    /// All pages, and their checksums if there are any.
    #[inline]
    pub(crate) fn pages_mut(&mut self) -> (&mut [PageWords], &mut [u64]) {
        touch(&self.words);
        touch(&self.sums);
        (self.words.as_chunks_mut().0, &mut self.sums)
    }

    pub(crate) fn words(&self) -> &[u64] {
        touch(&self.words);
        &self.words
    }

    pub(crate) fn words_mut(&mut self) -> &mut [u64] {
        touch(&self.words);
        &mut self.words
    }

    /// Whether the words can be a state at all: a loop of one lane that went too far may have filled both
    /// copies with its poison, so that they are equal.
    pub(crate) fn is_a_state(&self) -> bool {
        let (zero, top) = (self.words.first(), self.words.get(TOP as usize));
        let (Some(0), Some(top)) = (zero, top) else {
            return false;
        };
        touch(top);
        // A block that is allocated and not written yet lies behind the words that there are.
        (u64::from(ROOT)..=1 << 32).contains(top)
    }

    /// How often something was committed. A copy that lost its words is of no epoch of another's.
    pub(crate) fn epoch(&self) -> u64 {
        self.words.get(EPOCH as usize).map_or(u64::MAX, |epoch| {
            touch(epoch);
            *epoch
        })
    }

    pub(crate) fn advance_epoch(&mut self, commits: u64) {
        let Some(epoch) = self.words.get_mut(EPOCH as usize) else {
            return;
        };
        touch(epoch);
        let old = std::mem::replace(epoch, epoch.wrapping_add(commits));
        if let Some(sum) = self.sums.first_mut() {
            touch(sum);
            *sum = sum.wrapping_add(checksum::change(EPOCH as usize, old, *epoch));
        }
    }

    /// Overwrites words of one page, and keeps its checksum up to date. Words beyond the state are ignored.
    pub(crate) fn overwrite(&mut self, start: usize, bytes: &[u8]) {
        let (words, mut change) = (self.words.get_mut(start..).unwrap_or_default(), 0u64);
        for ((place, word), new) in (start..).zip(words).zip(bytes.as_chunks().0) {
            let new = u64::from_le_bytes(*new);
            change =
                change.wrapping_add(checksum::change(place, std::mem::replace(word, new), new));
        }
        if let Some(sum) = self.sums.get_mut(start / PAGE_WORDS as usize) {
            *sum = sum.wrapping_add(change);
        }
    }

    /// Makes the state one of this epoch.
    pub(crate) fn set_epoch(&mut self, to: u64) {
        if let Some(epoch) = self.words.get_mut(EPOCH as usize) {
            *epoch = to;
        }
    }

    /// Makes room for `length` words; the new ones are 0. False if the host has no memory.
    #[inline]
    pub(crate) fn reserve(&mut self, length: usize) -> bool {
        touch(&self.words);
        length <= self.words.len() || self.grow(whole_pages(length))
    }

    #[cold]
    fn grow(&mut self, length: usize) -> bool {
        if length > self.words.len() {
            let more = (length - self.words.len()).max(self.words.len() / SPARE);
            if length > self.words.capacity() && self.words.try_reserve_exact(more).is_err() {
                return false;
            }
            if self.has_checksums() {
                let room = self.words.capacity() / PAGE_WORDS as usize;
                let more = room.saturating_sub(self.sums.len());
                if self.sums.try_reserve_exact(more).is_err() {
                    return false;
                }
                self.sums.resize(length / PAGE_WORDS as usize, 0);
            }
            self.words.resize(length, 0);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_follows_epochs_of_any_size() {
        for epoch in [0, (1 << 32) - 2, 1 << 36, u64::MAX] {
            let mut copy = StateCopy::new(10, [1, 2], 0);
            copy.set_epoch(epoch);
            copy.add_checksums();
            for _ in 0..40 {
                copy.advance_epoch(1);
                let is_sound = |(words, sum)| checksum::of(words) == sum;
                assert!(copy.page(0).is_some_and(is_sound), "{epoch}");
            }
        }
    }

    #[test]
    fn what_is_filled_with_poison_is_no_state() {
        for poison in [0, !0] {
            let mut copy = StateCopy::new(10, [1, 2], 0);
            assert!(copy.is_a_state());
            copy.words_mut().fill(poison);
            assert!(!copy.is_a_state());
        }
        assert!(!StateCopy::of(Vec::new()).is_a_state());
    }

    #[test]
    fn memory_that_is_allocated_and_not_written_is_a_part_of_a_state() {
        let mut copy = StateCopy::new(10, [1, 2], 0);
        let length = copy.words.len() as u64;
        copy.words_mut()[TOP as usize] = length + 100;
        assert!(copy.is_a_state());
        copy.words_mut()[TOP as usize] = 1 << 33;
        assert!(!copy.is_a_state());
    }

    #[test]
    fn seeds_give_different_states_and_never_the_one_of_zeros() {
        let seed = |seed| StateCopy::new(0, [0; 2], seed).words[RANDOM as usize..][..4].to_vec();
        assert_eq!(seed(0)[0], 0xe220_a839_7b1d_cdaf);
        assert_ne!(seed(0), seed(1));
        assert!((0..1000).all(|value| seed(value) != [0; 4]));
    }
}
