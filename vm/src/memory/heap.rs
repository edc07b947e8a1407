//! The allocator of the state's memory.
//!
//! Free blocks hang in lists by size class, linked through their first word; what no list has comes
//! from a span (`spans.rs`) or from the upper end. The list heads and the upper end are words of the state, so that the
//! allocator is checked, logged and committed like every variable. A block knows neither its size nor
//! that it is allocated: its owner does, from its type or its header. The upper half of a link counts the
//! blocks from there to the end of the list. Earlier releases left it 0, so their free blocks count as used.
//!
//! Sizes up to 32 words are classes of their own; above, each doubling has four classes, so that at
//! most a fifth of a block is unused.

use super::state::{FREE_LISTS, MERGE, SPAN_LISTS, SPAN_MASK, SPARE_WORDS, TOP};
use super::{LANE, Memory, Role, spans};
use crate::base::barrier::black_box;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::program::abi::ROOT;

/// The sizes that are classes of their own.
const EXACT: u64 = 32;
/// The number of classes: 32 exact ones, and four for each doubling up to 2^32 words.
pub(crate) const CLASSES: u64 = EXACT + 4 * 27;

const _: () = assert!(FREE_LISTS + CLASSES <= SPAN_LISTS);
const _: () = assert!(SPAN_LISTS + spans::LISTS <= SPARE_WORDS && MERGE + 5 <= ROOT as u64);

/// The error of a state that has no room for a block.
pub(super) const FULL: Stop = Stop::error(ErrorCode::StateFull);

/// The bits of a link that hold the address of a block.
pub(super) const BLOCK: u64 = u32::MAX as u64;

/// The smallest class whose blocks have `size` words, and the size of its blocks.
fn class_of(size: u64) -> (u64, u64) {
    if size <= EXACT {
        return (size.max(1) - 1, size.max(1));
    }
    // size lies in (2^power, 2^(power + 1)], which is cut into four.
    let power = 63 - u64::from((size - 1).leading_zeros());
    let step = 1 << (power - 2);
    let quarter = (size - 1 - (1 << power)) / step;
    (
        EXACT + 4 * (power - 5) + quarter,
        (1 << power) + (quarter + 1) * step,
    )
}

/// The true size of the block that the state gives for `size` words.
#[inline]
pub(crate) fn block_words(size: u64) -> u64 {
    class_of(size).1
}

/// A block of at least `size` words where `near` lies, state or arena: address and true size.
/// Its words are undefined in the state, 0 in the arena.
pub(crate) fn alloc(
    memory: &mut Memory<impl Role>,
    near: u64,
    size: u64,
) -> Result<(u64, u64), Stop> {
    if near & LANE != 0 {
        return Ok((memory.alloc_arena(size)?, size));
    }
    if size >= 1 << 32 {
        return Err(FULL);
    }
    memory.charge(1)?;
    let (class, size) = class_of(size);
    let list = FREE_LISTS + class;
    let head = memory.read(list)? & BLOCK;
    if head != 0 {
        let next = memory.read(head)?;
        memory.write(list, next)?;
        return Ok((head, size));
    }
    if memory.read(SPAN_MASK)? != 0
        && let Some(spans::Cut { block, leftover }) = spans::cut(memory, size)?
    {
        if leftover != 0 {
            free(memory, block - leftover, leftover)?;
        }
        return Ok((block, size));
    }
    let start = memory.read_written(TOP)?;
    let end = start.checked_add(size).ok_or(Stop::trap(Trap::Heap))?;
    if end > memory.limits().state_words {
        return Err(FULL);
    }
    memory.write(TOP, end)?;
    Ok((start, size))
}

/// The same as [`alloc`], but the words are 0 in the state too.
#[inline(always)]
pub(crate) fn alloc_zeroed(
    memory: &mut Memory<impl Role>,
    near: u64,
    size: u64,
) -> Result<(u64, u64), Stop> {
    if near & LANE != 0 {
        return Ok((memory.alloc_arena(size)?, size));
    }
    let (block, words) = alloc(memory, near, size)?;
    memory.write_zeros(block, size)?;
    Ok((block, words))
}

/// Whether the place refers to what was made there, and that is empty. Words that went to the other lane's
/// memory would have emptied what lies there and left this lane's place as it was, empty as well.
#[cold]
#[inline(never)]
pub(crate) fn check_new(memory: &mut Memory<impl Role>, place: u64, made: u64) -> Result<(), Stop> {
    let memory = black_box(memory);
    if memory.read(place)? != made || memory.read(made)? != 0 {
        return Err(Trap::Address.into());
    }
    Ok(())
}

/// Gives back a block of `size` words, the true size. Blocks of the arena stay until its end.
pub(crate) fn free<R: Role>(memory: &mut Memory<R>, block: u64, size: u64) -> Result<(), Stop> {
    if block & LANE != 0 {
        return Ok(());
    }
    memory.charge(1)?;
    if R::SURVEYS {
        if memory.work.result.wrapping_sub(block) < size {
            memory.work.result = 0;
            memory.work.refuel(0);
        }
        return Ok(());
    }
    let (class, true_size) = class_of(size);
    if block < u64::from(ROOT) || true_size != size || class >= CLASSES {
        return Err(Trap::Heap.into());
    }
    let list = FREE_LISTS + class;
    let head = memory.read(list)?;
    memory.write(block, head)?;
    memory.write(list, (head | BLOCK).wrapping_add(1) | block)
}

/// The size of the blocks of a class.
pub(super) fn size_of_class(class: u64) -> u64 {
    match class.checked_sub(EXACT) {
        None => class + 1,
        Some(quarters) => (5 + quarters % 4) << (3 + quarters / 4),
    }
}

/// Address and size of the block that a class gives next.
pub(super) fn first_free(
    memory: &Memory<impl Role>,
    class: u64,
) -> Result<Option<(u64, u64)>, Stop> {
    let block = memory.read(FREE_LISTS + class)? & BLOCK;
    Ok((block != 0).then(|| (block, size_of_class(class))))
}

/// The words in the free lists, by their counts.
pub(super) fn listed_words(memory: &mut Memory<impl Role>) -> Result<u64, Stop> {
    memory.charge(CLASSES)?;
    (0..CLASSES).try_fold(0u64, |words, class| {
        let blocks = memory.read(FREE_LISTS + class)? >> 32;
        Ok(words.saturating_add(blocks.saturating_mul(size_of_class(class))))
    })
}

/// The words of the state that are in use.
pub(crate) fn used_words(memory: &mut Memory<impl Role>) -> Result<u64, Stop> {
    let free = listed_words(memory)?.saturating_add(memory.read(SPARE_WORDS)?);
    Ok(memory.read(TOP)?.saturating_sub(free))
}

/// The words of all free blocks, found by walking the lists.
pub(crate) fn free_words(memory: &mut Memory<impl Role>) -> Result<u64, Stop> {
    let mut words = 0u64;
    for class in 0..CLASSES {
        let size = size_of_class(class);
        let mut block = memory.read(FREE_LISTS + class)? & BLOCK;
        while block != 0 {
            memory.charge(1)?;
            words = words.saturating_add(size);
            block = memory.read(block)? & BLOCK;
        }
    }
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_hold_their_sizes_and_grow_in_order() {
        let mut last = (0, 1);
        for size in (1..5000).chain([1 << 20, (1 << 20) + 1, (1 << 31) + 7, (1 << 32) - 1]) {
            let (class, rounded) = class_of(size);
            assert!(
                rounded >= size && rounded - size <= size / 4,
                "{size} {rounded}"
            );
            assert_eq!(class_of(rounded), (class, rounded), "{size}");
            assert_eq!(size_of_class(class), rounded);
            assert!(class < CLASSES && (class, rounded) >= last, "{size}");
            last = (class, rounded);
        }
    }
}
