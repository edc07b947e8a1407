//! The first bytes of an encoding that sorts like the values. Two values with different prefixes are in the order of those, so most
//! comparisons need not follow a reference.
//!
//! | part | bytes |
//! | --- | --- |
//! | an integer or a `bool` | one for its sign and length, then its significant bytes |
//! | a float | its eight bytes in the order of floats |
//! | a string | its bytes, then 0. After a 0 of its own, the rest of the prefix is 255 |
//! | a list | none, and the prefix ends there |
//!
//! Ordered maps store prefixes, so this encoding never changes.

use super::bytes::WordReader;
use super::part_at;
use crate::base::error::Stop;
use crate::memory::{Memory, Role};
use crate::program::float::order_key;
use crate::program::types::{Kind, TypeId, TypeTable};
use crate::seam::touch;

const MAX_WORDS: usize = 3;

struct Writer {
    /// A part is added in whole words, so there is room behind the prefix.
    bytes: [u8; 8 * MAX_WORDS + 16],
    length: usize,
    /// The length at which the prefix is complete.
    wanted: usize,
}

/// The prefix of a value, as numbers to be compared in their order. It looks at a bounded number of parts, so it costs no fuel.
#[inline]
pub(super) fn of<const WORDS: usize>(
    memory: &Memory<impl Role>,
    types: &TypeTable,
    ty: (TypeId, Kind),
    value: u64,
) -> Result<[u64; WORDS], Stop> {
    const { assert!(WORDS <= MAX_WORDS) };
    let mut writer = Writer {
        bytes: [0; _],
        length: 0,
        wanted: 8 * WORDS,
    };
    writer.value(memory, types, ty, value)?;
    let (words, _) = writer.bytes.as_chunks();
    Ok(std::array::from_fn(|index| {
        u64::from_be_bytes(words[index])
    }))
}

impl Writer {
    fn is_complete(&self) -> bool {
        self.length >= self.wanted
    }

    /// Adds the upper bytes of a word, whose others are 0.
    #[inline(always)]
    fn push(&mut self, word: u64, count: usize) {
        if let Some(place) = self
            .bytes
            .get_mut(self.length..)
            .and_then(<[u8]>::first_chunk_mut)
        {
            *place = word.to_be_bytes();
        }
        self.length += count;
    }

    fn value(
        &mut self,
        memory: &Memory<impl Role>,
        types: &TypeTable,
        (ty, kind): (TypeId, Kind),
        value: u64,
    ) -> Result<(), Stop> {
        match kind {
            Kind::Int | Kind::Bool => self.integer(value.cast_signed()),
            Kind::Float => self.push(order_key(value).cast_unsigned() ^ 1 << 63, 8),
            Kind::Bytes | Kind::Text | Kind::Address => self.string(memory, value)?,
            Kind::Container => self.wanted = 0,
            Kind::InPlace => {
                for slot in types.walk(ty) {
                    if self.is_complete() {
                        break;
                    }
                    touch(slot);
                    self.value(
                        memory,
                        types,
                        (slot.ty, slot.kind),
                        part_at(memory, *slot, value)?,
                    )?;
                }
            }
        }
        Ok(())
    }

    fn integer(&mut self, number: i64) {
        let magnitude = if number < 0 { !number } else { number };
        let count = 8 - magnitude.leading_zeros() / 8;
        let tag = if number < 0 {
            0x7f - count
        } else {
            0x80 + count
        };
        self.push(u64::from(tag) << 56, 1);
        self.push(
            number.cast_unsigned().unbounded_shl(64 - 8 * count),
            count as usize,
        );
    }

    fn string(&mut self, memory: &Memory<impl Role>, string: u64) -> Result<(), Stop> {
        let string = WordReader::new(memory, string)?;
        for index in 0..string.len().div_ceil(8) {
            let word = string.word(memory, index)?;
            let count = (string.len() - 8 * index).min(8) as usize;
            let start = self.length;
            self.push(word.swap_bytes(), count);
            if let Some(zero) = word.to_le_bytes()[..count]
                .iter()
                .position(|byte| *byte == 0)
            {
                self.bytes[start + zero + 1..].fill(u8::MAX);
                self.wanted = 0;
            }
            if self.is_complete() {
                return Ok(());
            }
        }
        self.length += 1;
        Ok(())
    }
}
