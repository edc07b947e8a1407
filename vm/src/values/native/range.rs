//! Bytes of a string as a slice.

use crate::base::error::Stop;
use crate::memory::{LANE, Memory, Role, at};
use crate::values::{bytes, windows};
use std::ops::Range;

#[cfg(target_endian = "big")]
compile_error!("strings are read where they lie, so the machine needs a little-endian processor");

/// A range of the bytes of a string, in the lane's own memory.
#[derive(Clone, Copy)]
pub(super) struct ByteRange {
    /// The first word with bytes of the range.
    address: u64,
    /// How many bytes of that word stand before the range.
    skip: usize,
    pub(super) length: usize,
}

impl ByteRange {
    /// All bytes of a string.
    #[inline(always)]
    pub(super) fn whole<R: Role>(
        memory: &mut Memory<'_, R>,
        string: u64,
    ) -> Result<ByteRange, Stop> {
        let length = bytes::len(memory, string)?;
        ByteRange::new(memory, string, 0..length)
    }

    /// A range that the string has. The cost depends on the length of the range, not of the string.
    #[inline(always)]
    pub(super) fn new<R: Role>(
        memory: &mut Memory<'_, R>,
        string: u64,
        range: Range<u64>,
    ) -> Result<ByteRange, Stop> {
        let (string, start) = windows::locate(memory, string)?;
        let range = at(start, range.start)..at(start, range.end);
        let (first, end) = (range.start / 8, range.end.div_ceil(8));
        let words = end.saturating_sub(first);
        memory.charge(words)?;
        let mut address = at(string, 1 + first);
        if string & LANE == 0 && words > 0 {
            address = copied(memory, address, words)?;
        }
        Ok(ByteRange {
            address,
            skip: (range.start % 8) as usize,
            length: range.end.saturating_sub(range.start) as usize,
        })
    }

    /// The bytes.
    #[inline(always)]
    pub(super) fn bytes<'m, R: Role>(self, memory: &'m Memory<'_, R>) -> Result<&'m [u8], Stop> {
        if self.length == 0 {
            return Ok(&[]);
        }
        let end = self.skip + self.length;
        let words = memory.lane_block(self.address, end.div_ceil(8) as u64)?;
        let bytes = bytemuck::cast_slice::<u64, u8>(words);
        Ok(bytes.get(self.skip..end).unwrap_or(&[]))
    }
}

/// The address of words of the state in the lane's own memory, where they come once both copies have agreed on them.
#[inline(never)]
fn copied<R: Role>(memory: &mut Memory<'_, R>, from: u64, words: u64) -> Result<u64, Stop> {
    let (copy, _) = memory.take_arena(words)?;
    memory.copy_words(from, copy, words)?;
    Ok(copy)
}
