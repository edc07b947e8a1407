//! Reclaims free memory between two inputs. Neighbouring blocks are merged, so that values of any size can use them, and large
//! ones are cleared, so that snapshots leave them out.
//!
//! A step depends only on the state and the [`Reclaim`], so replicas that take it at the same point stay equal. Unlike the merge
//! that a program drives (`merge.rs`), it needs no room in the state, and withholds no memory from the next handler.

use super::heap::{BLOCK, CLASSES, size_of_class};
use super::merge::CURSOR as MERGE_CURSOR;
use super::spans::{LISTS, SHORTEST, list_of};
use super::state::{FREE_LISTS, PAGE_WORDS, RECLAIM, SPAN_LISTS, SPAN_MASK, SPARE_WORDS, TOP};
use crate::program::abi::ROOT;
use std::ops::Range;

/// The fewest words that the size classes have had since the last merge.
const MERGED: u64 = RECLAIM;
/// The fewest words that spans and large blocks have had since they were last cleared.
const CLEARED: u64 = RECLAIM + 1;
/// The address at which clearing goes on, or 0.
const CURSOR: u64 = RECLAIM + 2;
const _: () = assert!(CURSOR < ROOT as u64);

/// One step clears this many words, or more if finding the blocks takes longer than that.
const STEP_WORDS: u64 = 4 << 20;
const LARGE_CLASSES: Range<u64> = SHORTEST - 1..CLASSES;

/// When reclaiming is worth its time.
#[derive(Clone, Copy, Hash, Debug)]
pub struct Reclaim {
    /// At least this much must have been freed.
    pub least_words: u64,
    /// Whether room has run out, so that a small share of the state is enough.
    pub is_urgent: bool,
    /// False if the program merges its free memory itself.
    pub merges: bool,
}

/// The size of a state, in words.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// The end of the memory that has ever been allocated.
    pub top: u64,
    pub used: u64,
    /// All but the free memory that has been cleared. A snapshot has at most about this size.
    pub saved: u64,
    listed: u64,
    clearable: u64,
}

impl Usage {
    /// `word` reads the words before the variables.
    pub(crate) fn of(word: impl Fn(u64) -> u64) -> Usage {
        let listed = |classes: Range<u64>| {
            classes
                .map(|class| (word(FREE_LISTS + class) >> 32) * size_of_class(class))
                .fold(0, u64::saturating_add)
        };
        let (small, large, top) = (
            listed(0..LARGE_CLASSES.start),
            listed(LARGE_CLASSES),
            word(TOP),
        );
        let clearable = large.saturating_add(word(SPARE_WORDS));
        Usage {
            top,
            used: top.saturating_sub(small).saturating_sub(clearable),
            saved: top.saturating_sub(if word(CURSOR) == 0 {
                clearable.min(word(CLEARED))
            } else {
                0
            }),
            listed: small.saturating_add(large),
            clearable,
        }
    }
}

/// What a step does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    Merge,
    Clear,
    /// Notes that free memory has been used again.
    Recount,
}

/// The pages of a redo record, as words; see `gate/record.rs`.
#[derive(Default, PartialEq, Eq)]
pub(crate) struct Edits {
    pub(crate) words: Vec<u64>,
    /// Where the last page begins.
    last: usize,
}

impl Edits {
    pub(crate) fn write(&mut self, address: u64, word: u64) {
        let (page, bit) = (address / PAGE_WORDS, 1 << (address % PAGE_WORDS));
        match &mut self.words[self.last..] {
            [number, mask, ..] if *number == page && *mask < bit => *mask |= bit,
            _ => self.begin(page, bit),
        }
        self.words.push(word);
    }

    fn clear(&mut self, page: u64, wanted: u64) {
        match &mut self.words[self.last..] {
            [pages, mask] if *mask == wanted && (*pages & BLOCK) + (*pages >> 32) == page => {
                *pages += 1 << 32
            }
            _ => self.begin(1 << 32 | page, wanted),
        }
    }

    fn begin(&mut self, page: u64, mask: u64) {
        self.last = self.words.len();
        self.words.extend([page, mask]);
    }
}

/// The words of one copy. Methods that follow links return `None` if those are damaged.
#[derive(Clone, Copy)]
pub(crate) struct Heap<'w>(pub(crate) &'w [u64]);

impl Heap<'_> {
    pub(crate) fn word(self, address: u64) -> u64 {
        self.0.get(address as usize).copied().unwrap_or(0)
    }

    pub(crate) fn usage(self) -> Usage {
        Usage::of(|address| self.word(address))
    }

    pub(crate) fn due_step(self, reclaim: Reclaim) -> Option<Step> {
        let Usage {
            top,
            used,
            listed,
            clearable,
            ..
        } = self.usage();
        let share = if reclaim.is_urgent {
            top / 128
        } else {
            (top / 32).max(used / 4)
        };
        let (enough, merged, cleared) = (
            share.max(reclaim.least_words),
            self.word(MERGED),
            self.word(CLEARED),
        );
        if self.word(MERGE_CURSOR) != 0 {
            None
        } else if self.word(CURSOR) != 0 {
            Some(Step::Clear)
        } else if reclaim.merges && listed.saturating_sub(merged) > enough {
            Some(Step::Merge)
        } else if clearable.saturating_sub(cleared) > enough {
            Some(Step::Clear)
        } else {
            let reused = merged
                .saturating_sub(listed)
                .max(cleared.saturating_sub(clearable));
            (reused > (top / 128).max(reclaim.least_words / 2)).then_some(Step::Recount)
        }
    }

    pub(crate) fn plan(self, step: Step) -> Option<Edits> {
        let mut edits = Edits::default();
        match step {
            Step::Merge => self.merge(&mut edits)?,
            Step::Clear => self.clear(&mut edits)?,
            Step::Recount => {
                edits.write(MERGED, self.word(MERGED).min(self.usage().listed));
                edits.write(CLEARED, self.word(CLEARED).min(self.usage().clearable));
            }
        }
        Some(edits)
    }

    /// Visits the spans and the free blocks of these classes. Returns the words of the spans.
    fn each_free(self, classes: Range<u64>, mut visit: impl FnMut(Range<u64>)) -> Option<u64> {
        let classes = classes.map(|class| (FREE_LISTS + class, Some(size_of_class(class))));
        let (top, mut total, mut in_spans) = (self.word(TOP), 0, 0);
        for (list, fixed_size) in classes.chain((0..LISTS).map(|list| (SPAN_LISTS + list, None))) {
            let mut start = self.word(list) & BLOCK;
            while start != 0 {
                let link = *self.0.get(start as usize)?;
                let size = fixed_size.unwrap_or(link >> 32);
                total += size;
                in_spans += size - fixed_size.unwrap_or(0);
                if size == 0 || start < u64::from(ROOT) || total.max(start + size) > top {
                    return None;
                }
                visit(start..start + size);
                start = link & BLOCK;
            }
        }
        Some(in_spans)
    }

    /// Flips a bit for both ends of each block, so the flips cancel where blocks touch. Then builds all lists again.
    fn merge(self, edits: &mut Edits) -> Option<()> {
        let mut ends = vec![0u64; u32::try_from(self.word(TOP)).ok()? as usize / 64 + 1];
        let flip = |block: Range<u64>| {
            [block.start, block.end]
                .into_iter()
                .for_each(|end| ends[end as usize / 64] ^= 1 << (end % 64))
        };
        let in_spans = self.each_free(0..CLASSES, flip)?;
        let mut lists = [0; ROOT as usize];
        lists[SPARE_WORDS as usize] = self.word(SPARE_WORDS).wrapping_sub(in_spans);
        let mut open = None;
        for (base, mut bits) in (0..).step_by(64).zip(ends) {
            while bits != 0 {
                let here = base + u64::from(bits.trailing_zeros());
                bits &= bits - 1;
                match open.take() {
                    None => open = Some(here),
                    Some(start) => self.change(start, file(&mut lists, start, here - start), edits),
                }
            }
        }
        for address in (SPAN_MASK..=SPARE_WORDS).chain([MERGED]) {
            self.change(address, lists[address as usize], edits);
        }
        Some(())
    }

    fn change(self, address: u64, word: u64, edits: &mut Edits) {
        if self.word(address) != word {
            edits.write(address, word);
        }
    }

    /// Clears everything but the links, from low addresses to high ones.
    fn clear(self, edits: &mut Edits) -> Option<()> {
        let (cursor, mut ranges) = (self.word(CURSOR), Vec::new());
        self.each_free(LARGE_CLASSES, |block| {
            ranges.push(cursor.max(block.start + 1)..block.end.min(self.0.len() as u64))
        })?;
        let mut budget = STEP_WORDS.max(4 * PAGE_WORDS * ranges.len() as u64);
        ranges.sort_unstable_by_key(|range| range.start);
        if cursor == 0 {
            edits.write(CLEARED, self.usage().clearable);
        }
        for Range { mut start, end } in ranges {
            while start < end {
                if budget == 0 {
                    edits.write(CURSOR, start);
                    return Some(());
                }
                let count = (end - start).min(PAGE_WORDS - start % PAGE_WORDS);
                if self.0[start as usize..][..count as usize]
                    .iter()
                    .fold(0, |all, word| all | word)
                    != 0
                {
                    edits.clear(
                        start / PAGE_WORDS,
                        u64::MAX >> (PAGE_WORDS - count) << (start % PAGE_WORDS),
                    );
                }
                (start, budget) = (start + count, budget.saturating_sub(count));
            }
        }
        edits.write(CURSOR, 0);
        Some(())
    }
}

/// Puts a stretch of free memory at the head of its list, and returns its link.
fn file(lists: &mut [u64; ROOT as usize], start: u64, size: u64) -> u64 {
    if size < SHORTEST {
        lists[MERGED as usize] += size;
        let head = &mut lists[(FREE_LISTS + size - 1) as usize];
        return std::mem::replace(head, (*head | BLOCK).wrapping_add(1) | start);
    }
    lists[SPARE_WORDS as usize] = lists[SPARE_WORDS as usize].wrapping_add(size);
    lists[SPAN_MASK as usize] |= 1 << list_of(size);
    size << 32 | std::mem::replace(&mut lists[(SPAN_LISTS + list_of(size)) as usize], start)
}
