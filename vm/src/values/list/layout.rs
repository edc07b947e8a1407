//! Where the elements of a list lie, and how it gets room at either end.
//!
//! | header word | content |
//! | --- | --- |
//! | 0 | elements:32, segments that are allocated:24 (0: one small block), unused slots before the first element:8 |
//! | 1 | the small block:32, its words:32; or the directory of segments:32, its words:31, [`SKIPS`]:1 |
//!
//! A list of up to [`SEGMENT`] elements lies in one block, which doubles as it grows. A longer one has a directory of
//! segments of [`SEGMENT`] elements each, which never move. A word of the directory is a segment:32 and its words:32. So
//! reading and writing an element cost the same whatever the length, and adding one at either end copies a bounded number of
//! words, except when the directory moves. Addresses in 32 bits are relative to the space, state or arena, in which the
//! list lies.

use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{Memory, Role, at, heap};
use crate::values::halves::{high, low, pair, space};

/// The size in words of a header.
const HEADER: u64 = 2;
/// The number of elements of a segment.
pub(super) const SEGMENT: u64 = 256;
/// The most segments of a list. Their elements can be counted in 32 bits.
const MAX_SEGMENTS: u64 = (1 << 24) - 1;
/// Says that the directory begins inside its block. The word before it then holds the number of unused words.
const SKIPS: u64 = 1 << 31;

/// The number of segments in the first word of a header.
#[inline(always)]
pub(super) fn segments_of(counts: u64) -> u64 {
    high(counts) & MAX_SEGMENTS
}

/// The slot of the first element in the first word of a header.
#[inline(always)]
pub(super) fn head_of(counts: u64) -> u64 {
    counts >> 56
}

/// An end of a list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Front,
    Back,
}

/// The header of a list. Changes reach the memory with [`Header::save`].
pub(super) struct Header {
    address: u64,
    /// The words of an element.
    stride: u64,
    pub(super) length: u64,
    segments: u64,
    head: u64,
    /// The small block or the directory.
    block: u64,
    /// Its words, with [`SKIPS`].
    words: u64,
}

impl Header {
    /// The header at an address.
    #[inline(always)]
    pub(super) fn read(
        memory: &Memory<impl Role>,
        address: u64,
        stride: u64,
    ) -> Result<Header, Stop> {
        let (counts, block) = (memory.read(address)?, memory.read(at(address, 1))?);
        Ok(Header {
            address,
            stride,
            length: low(counts),
            segments: segments_of(counts),
            head: head_of(counts),
            block: low(block) | space(address),
            words: high(block),
        })
    }

    /// The header of the list in a place, which gets one if it has none.
    #[inline]
    pub(super) fn of_place(
        memory: &mut Memory<impl Role>,
        place: u64,
        stride: u64,
    ) -> Result<Header, Stop> {
        let mut list = memory.read(place)?;
        if list == 0 {
            list = heap::alloc(memory, place, HEADER)?.0;
            memory.write(list, 0)?;
            memory.write(at(list, 1), 0)?;
            memory.write(place, list)?;
            heap::check_new(memory, place, list)?;
        }
        Header::read(memory, list, stride)
    }

    /// Writes the counts back.
    #[inline]
    pub(super) fn save(&self, memory: &mut Memory<impl Role>) -> Result<(), Stop> {
        memory.write(
            self.address,
            pair(self.length, self.segments | self.head << 24),
        )
    }

    fn set_block(
        &mut self,
        memory: &mut Memory<impl Role>,
        block: u64,
        words: u64,
    ) -> Result<(), Stop> {
        (self.block, self.words) = (block, words);
        memory.write(at(self.address, 1), pair(block, words))
    }

    /// The address of the slot for an index.
    #[inline]
    pub(super) fn slot(&self, memory: &Memory<impl Role>, index: u64) -> Result<u64, Stop> {
        let slot = self.head.wrapping_add(index);
        if self.segments == 0 {
            return Ok(at(self.block, slot.wrapping_mul(self.stride)));
        }
        let segment = low(memory.read(at(self.block, slot / SEGMENT))?) | space(self.address);
        Ok(at(segment, slot % SEGMENT * self.stride))
    }

    /// How many slots lie before that of an index in the same block.
    #[inline]
    pub(super) fn offset(&self, index: u64) -> u64 {
        self.head.wrapping_add(index) % SEGMENT
    }

    /// The number of slots of a small block.
    fn capacity(&self) -> u64 {
        (self.words / self.stride).min(SEGMENT)
    }

    /// Makes room at the back for at least one of the `wanted` elements: how many fit there side by side.
    #[inline]
    pub(super) fn reserve(
        &mut self,
        memory: &mut Memory<impl Role>,
        wanted: u64,
    ) -> Result<u64, Stop> {
        if self.segments == 0 && self.head + self.length >= self.capacity() {
            self.rearrange(memory, End::Back, wanted)?;
        }
        let end = self.head + self.length;
        if self.segments == 0 {
            return Ok(self.capacity().saturating_sub(end).min(wanted));
        }
        if end == self.segments * SEGMENT {
            let segment = self.new_segment(memory)?;
            self.push_segment(memory, segment)?;
        }
        Ok((SEGMENT - end % SEGMENT).min(wanted))
    }

    /// Adds a slot before the first element.
    pub(super) fn grow_front(&mut self, memory: &mut Memory<impl Role>) -> Result<(), Stop> {
        if self.head == 0 && self.segments == 0 {
            self.rearrange(memory, End::Front, 1)?;
        }
        if self.head == 0 {
            let segment = if self.has_spare() {
                self.segments -= 1;
                memory.read(at(self.block, self.segments))?
            } else {
                self.new_segment(memory)?
            };
            if self.words & SKIPS == 0 {
                self.move_directory(memory, End::Front)?;
            }
            let (start, size) = self.directory(memory)?;
            self.begin_directory(memory, start, size, self.block.wrapping_sub(1))?;
            memory.write(self.block, segment)?;
            self.segments += 1;
            self.head = SEGMENT;
        }
        self.head -= 1;
        self.length += 1;
        Ok(())
    }

    /// Drops the slot of the first element. A segment that becomes empty goes to the back, unless one waits there already,
    /// so a queue of steady length allocates no segments.
    pub(super) fn shrink_front(&mut self, memory: &mut Memory<impl Role>) -> Result<(), Stop> {
        self.length -= 1;
        self.head = if self.length == 0 { 0 } else { self.head + 1 };
        if self.head < SEGMENT {
            return Ok(());
        }
        let segment = memory.read(self.block)?;
        let (start, size) = self.directory(memory)?;
        self.begin_directory(memory, start, size, at(self.block, 1))?;
        self.segments = self.segments.checked_sub(1).ok_or(Trap::Heap)?;
        self.head = 0;
        if self.has_spare() {
            heap::free(memory, low(segment) | space(self.address), high(segment))
        } else {
            self.push_segment(memory, segment)
        }
    }

    /// Whether the last segment has no element.
    fn has_spare(&self) -> bool {
        self.head + self.length + SEGMENT <= self.segments * SEGMENT
    }

    /// Makes room at one end of a small block: moves the elements within it or to a larger one, or makes it a segment.
    #[cold]
    #[inline(never)]
    fn rearrange(
        &mut self,
        memory: &mut Memory<impl Role>,
        end: End,
        wanted: u64,
    ) -> Result<(), Stop> {
        let (block, words, length) = (self.block, self.words, self.length);
        let is_crowded = 2 * length >= self.capacity();
        if is_crowded && self.capacity() == SEGMENT {
            let (directory, size) = heap::alloc(memory, self.address, 4)?;
            memory.write(directory, pair(block, words))?;
            self.segments = 1;
            return self.set_block(memory, directory, size);
        }
        let first = self.slot(memory, 0)?;
        if is_crowded {
            // Spare slots save time in the arena, but most stored lists would never use them.
            let is_tight = space(self.address) == 0 && !memory.work.keeps_released_layout;
            let slots = (length + wanted.max(length)).clamp(if is_tight { 1 } else { 4 }, SEGMENT);
            let (larger, size) = heap::alloc(memory, self.address, slots * self.stride)?;
            self.set_block(memory, larger, size)?;
        }
        self.head = match end {
            End::Front => self.capacity().saturating_sub(length).div_ceil(2),
            End::Back => 0,
        };
        memory.charge(length * self.stride)?;
        memory.move_words(first, self.slot(memory, 0)?, length * self.stride)?;
        if is_crowded && words != 0 {
            heap::free(memory, block, words)?;
        }
        Ok(())
    }

    /// A new segment, as a word of the directory.
    #[inline(never)]
    fn new_segment(&self, memory: &mut Memory<impl Role>) -> Result<u64, Stop> {
        if self.segments >= MAX_SEGMENTS {
            return Err(Stop::error(ErrorCode::StateFull));
        }
        let (segment, words) = heap::alloc(memory, self.address, SEGMENT * self.stride)?;
        Ok(pair(segment, words))
    }

    #[inline(never)]
    fn push_segment(&mut self, memory: &mut Memory<impl Role>, segment: u64) -> Result<(), Stop> {
        if self.segments >= self.words & !SKIPS {
            self.move_directory(memory, End::Back)?;
        }
        memory.write(at(self.block, self.segments), segment)?;
        self.segments += 1;
        Ok(())
    }

    /// The block that holds the directory, and its words.
    fn directory(&self, memory: &Memory<impl Role>) -> Result<(u64, u64), Stop> {
        let skipped = match self.words & SKIPS {
            0 => 0,
            _ => memory.read(self.block.wrapping_sub(1))?,
        };
        Ok((
            self.block.wrapping_sub(skipped),
            (self.words & !SKIPS).wrapping_add(skipped),
        ))
    }

    /// Lets the directory begin at `first`, within its block.
    fn begin_directory(
        &mut self,
        memory: &mut Memory<impl Role>,
        start: u64,
        size: u64,
        first: u64,
    ) -> Result<(), Stop> {
        let skipped = first.wrapping_sub(start);
        let words = size.checked_sub(skipped).ok_or(Trap::Heap)?;
        if skipped == 0 {
            return self.set_block(memory, first, words);
        }
        memory.write(first - 1, skipped)?;
        self.set_block(memory, first, words | SKIPS)
    }

    /// Moves the directory to a block of twice the size that it needs.
    fn move_directory(&mut self, memory: &mut Memory<impl Role>, end: End) -> Result<(), Stop> {
        let (old, old_size) = self.directory(memory)?;
        let (start, size) = heap::alloc(memory, self.address, (2 * self.segments).max(4))?;
        let first = match end {
            End::Front => at(start, (size - self.segments).div_ceil(2)),
            End::Back => start,
        };
        memory.charge(self.segments)?;
        memory.copy_words(self.block, first, self.segments)?;
        heap::free(memory, old, old_size)?;
        self.begin_directory(memory, start, size, first)
    }

    /// Frees the blocks of a list of the state, and its header.
    pub(super) fn free(self, memory: &mut Memory<impl Role>) -> Result<(), Stop> {
        for index in 0..self.segments {
            memory.charge(1)?;
            let segment = memory.read(at(self.block, index))?;
            heap::free(memory, low(segment), high(segment))?;
        }
        let (block, size) = self.directory(memory)?;
        if size != 0 {
            heap::free(memory, block, size)?;
        }
        heap::free(memory, self.address, HEADER)
    }
}
