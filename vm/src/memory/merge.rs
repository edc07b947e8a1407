//! Merges neighbouring free blocks into spans, in bounded steps, so that values of any size can use their memory.
//!
//! Blocks have no headers, so a merge finds neighbours with a bitmap that has a bit for each word. It takes every free
//! block out of its list and flips the bits of its two ends. Where blocks touch, the flips cancel, so the bits that remain
//! are the starts and ends of the spans. The merge keeps its progress in the state, where it survives a restart.

use super::heap::{self, CLASSES};
use super::state::{MERGE, SPAN_MASK, TOP};
use super::{Memory, Role, spans};
use crate::base::error::Stop;
use crate::base::trap::Trap;

/// The address of the bitmap. It stays between merges, because a full state would have no room for a new one.
const BITMAP: u64 = MERGE;
/// The words of the bitmap.
const LENGTH: u64 = MERGE + 1;
/// Counts through the stages: the words to clear, the size classes, the spans, and the words to scan. 0 between merges.
pub(super) const CURSOR: u64 = MERGE + 2;
/// The start of the span whose end the scan has yet to find; else 0.
const OPEN: u64 = MERGE + 3;
/// The fewest words that the size classes have had since the last merge.
const LOWEST: u64 = MERGE + 4;

/// The work of one step. A word of the bitmap counts 1.
const BUDGET: u64 = 8192;
const BLOCK_COST: u64 = 8;

/// Takes one step, and returns whether there are more. It begins a merge only if the free blocks have grown by the size of
/// the bitmap since the last one. The bitmap leaves room for the state to double.
pub(crate) fn step(memory: &mut Memory<impl Role>) -> Result<bool, Stop> {
    if memory.read(CURSOR)? == 0 && !begin(memory)? {
        return Ok(false);
    }
    let (bitmap, length) = (memory.read(BITMAP)?, memory.read(LENGTH)?);
    let scan_from = length.saturating_add(CLASSES + 1);
    let (mut cursor, mut spent) = (memory.read(CURSOR)?, 0);
    memory.charge(BUDGET)?;
    while spent < BUDGET && cursor < scan_from.saturating_add(length) {
        if cursor < length {
            memory.write(bitmap.wrapping_add(cursor), 0)?;
        } else if cursor >= scan_from {
            spent += BLOCK_COST * scan(memory, bitmap, cursor - scan_from)?;
        } else if let Some(ends) = take_free(memory, cursor - length, length.saturating_mul(64))? {
            for end in ends {
                let word = bitmap.wrapping_add(end / 64);
                memory.write(word, memory.read(word)? ^ 1 << (end % 64))?;
            }
            spent += BLOCK_COST;
            continue;
        }
        (cursor, spent) = (cursor + 1, spent + 1);
    }
    memory.write(CURSOR, cursor)?;
    if spent >= BUDGET {
        return Ok(true);
    }
    memory.write(CURSOR, 0)?;
    let listed = heap::listed_words(memory)?;
    memory.write(LOWEST, listed)?;
    Ok(false)
}

fn begin(memory: &mut Memory<impl Role>) -> Result<bool, Stop> {
    let (listed, lowest) = (heap::listed_words(memory)?, memory.read(LOWEST)?);
    if listed < lowest {
        memory.write(LOWEST, listed)?;
    }
    let (top, limit) = (memory.read(TOP)?, memory.limits().state_words);
    let length = top.saturating_mul(2).min(limit) / 64 + 1;
    let is_worthwhile = listed.saturating_sub(lowest) >= length;
    if memory.read(LENGTH)? < length && (is_worthwhile || top > limit / 2) {
        replace_bitmap(memory, length)?;
    }
    Ok(is_worthwhile && memory.read(BITMAP)? != 0)
}

/// Keeps the old bitmap if there is no room for a longer one. Either counts as spare.
fn replace_bitmap(memory: &mut Memory<impl Role>, length: u64) -> Result<(), Stop> {
    let (bitmap, words) = match heap::alloc(memory, MERGE, length) {
        Err(stop) if stop == heap::FULL => return Ok(()),
        block => block?,
    };
    if let old @ 1.. = memory.read(LENGTH)? {
        heap::free(memory, memory.read(BITMAP)?, old)?;
        spans::count_spare(memory, old.wrapping_neg())?;
    }
    spans::count_spare(memory, words)?;
    memory.write_words(BITMAP, &[bitmap, words])
}

/// Takes the first block of a size class, or after the classes a span, and gives its start and end. Memory from `covered` on
/// has no bits, and waits for the next merge.
fn take_free(
    memory: &mut Memory<impl Role>,
    class: u64,
    covered: u64,
) -> Result<Option<[u64; 2]>, Stop> {
    if class < CLASSES {
        let Some((start, size)) = heap::first_free(memory, class)? else {
            return Ok(None);
        };
        if start + size >= covered {
            return Ok(None);
        }
        heap::alloc(memory, MERGE, size)?;
        spans::count_spare(memory, size)?;
        return Ok(Some([start, start + size]));
    }
    let list = u64::from(memory.read(SPAN_MASK)?.trailing_zeros());
    if list >= spans::LISTS {
        return Ok(None);
    }
    let (start, size) = spans::first(memory, list)?.ok_or(Trap::Heap)?;
    if start + size >= covered {
        return Ok(None);
    }
    spans::unlink(memory, list, start)?;
    Ok(Some([start, start + size]))
}

/// Files the stretches that end in one word of the bitmap, and returns how many bits it had.
fn scan(memory: &mut Memory<impl Role>, bitmap: u64, index: u64) -> Result<u64, Stop> {
    let mut bits = memory.read(bitmap.wrapping_add(index))?;
    let count = bits.count_ones();
    while bits != 0 {
        let here = index * 64 + u64::from(bits.trailing_zeros());
        bits &= bits - 1;
        let start = memory.read(OPEN)?;
        memory.write(OPEN, if start == 0 { here } else { 0 })?;
        match here.checked_sub(start).ok_or(Trap::Heap)? {
            _ if start == 0 => {}
            size @ spans::SHORTEST.. => spans::push(memory, start, size)?,
            size => {
                spans::count_spare(memory, size.wrapping_neg())?;
                heap::free(memory, start, size)?;
            }
        }
    }
    Ok(u64::from(count))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::base::limits::Limits;
    use crate::base::seeded::SplitMix64;
    use crate::memory::Single;
    use crate::memory::delta::Delta;
    use crate::memory::local::LocalMemory;
    use crate::memory::state::StateCopy;
    use crate::memory::work::Work;
    use crate::program::abi::ROOT;

    const LIMIT: u64 = 300_000;

    fn with_memory(test: impl FnOnce(&mut Memory<Single>)) {
        let limits = Limits {
            state_words: LIMIT,
            ..Limits::default()
        };
        let state = StateCopy::new(0, [1, 2], 0);
        let mut work = Work::new(LocalMemory::new(vec![0], 0), Delta::new(0), u64::MAX);
        test(Memory::new(&mut work, &limits, &state, &state));
    }

    #[test]
    fn the_memory_of_small_blocks_serves_a_large_one() {
        with_memory(|memory| {
            let blocks: Vec<_> = (0..LIMIT / 8)
                .map(|_| heap::alloc(memory, 0, 7).unwrap().0)
                .collect();
            for offset in 0..5 {
                let some = blocks.iter().skip(offset).step_by(5);
                some.for_each(|block| heap::free(memory, *block, 7).unwrap());
            }
            assert_eq!(heap::alloc(memory, 0, LIMIT / 2), Err(heap::FULL));
            let steps = (0..).take_while(|_| step(memory).unwrap()).count();
            assert!(steps > 30, "{steps}");
            assert_eq!(heap::used_words(memory), Ok(u64::from(ROOT)));
            assert!(heap::alloc(memory, 0, LIMIT / 2).is_ok());
            assert_eq!(step(memory), Ok(false));
        });
    }

    #[test]
    fn a_state_that_has_reached_its_limit_can_still_merge() {
        with_memory(|memory| {
            let mut blocks = Vec::new();
            while let Ok((block, _)) = heap::alloc(memory, 0, 7) {
                blocks.push(block);
                if blocks.len() % 1000 == 0 {
                    assert_eq!(step(memory), Ok(false));
                }
            }
            for block in blocks {
                heap::free(memory, block, 7).unwrap();
            }
            while step(memory).unwrap() {}
            assert!(heap::alloc(memory, 0, LIMIT / 3).is_ok());
        });
    }

    #[test]
    fn blocks_never_overlap_and_no_word_is_lost_while_merges_run() {
        with_memory(|memory| {
            let (mut random, mut merging) = (SplitMix64(1), 0);
            let mut live: Vec<(u64, u64)> = Vec::new();
            for round in 0..400 {
                let longest = [3, 40, 12, 900, 100][round / 20 % 5];
                for _ in 0..random.below(600) {
                    let room = heap::used_words(memory).unwrap() < LIMIT / 3;
                    if round % 20 < 12 && room {
                        let wanted = 1 + random.below(longest);
                        let (block, size) = heap::alloc(memory, 0, wanted).unwrap();
                        (block..block + size).for_each(|word| memory.write(word, !block).unwrap());
                        live.push((block, size));
                    } else if !live.is_empty() {
                        let (block, size) =
                            live.swap_remove(random.below(live.len() as u64) as usize);
                        assert!((block..block + size).all(|word| memory.read(word) == Ok(!block)));
                        heap::free(memory, block, size).unwrap();
                    }
                }
                if step(memory).unwrap() {
                    merging += 1;
                } else {
                    let used = live.iter().map(|(_, size)| size).sum::<u64>() + u64::from(ROOT);
                    assert_eq!(heap::used_words(memory), Ok(used));
                }
            }
            assert!(merging > 20, "{merging}");
        });
    }
}
