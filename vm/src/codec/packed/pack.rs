//! From a record to bytes: their number first, then they.

use super::{find, floats};
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::Program;
use crate::program::abi::{MAX_BYTES, header};
use crate::program::packing::{Form, Length, Number, Packing, PackingId, Part};
use crate::seam::touch;
use crate::values::bytes;
use crate::values::list::{self, ListType};
use crate::values::windows;

/// The value has no form in its packing.
const UNFIT: Stop = Stop::error(ErrorCode::DoesNotFit);

/// Where bytes are written one after the other, as indices of bytes in the lane's memory.
struct Writer {
    next: usize,
    end: usize,
}

/// Where the byte with this index in little-endian words lies.
#[inline]
fn place(index: usize) -> usize {
    if cfg!(target_endian = "big") {
        index ^ 7
    } else {
        index
    }
}

impl Writer {
    /// Goes on by so many bytes: the index of the first.
    #[inline]
    fn advance(&mut self, bytes: usize) -> Result<usize, Stop> {
        let start = self.next;
        self.next = start.wrapping_add(bytes);
        if self.next > self.end {
            // The value is not the one that was measured.
            return Err(Trap::Address.into());
        }
        Ok(start)
    }
}

/// The bytes of a value in its packing, in the arena.
pub(crate) fn pack(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    value: u64,
) -> Result<u64, Stop> {
    let packing = find(program, id, None)?;
    let length = packed_length(memory, program, id, packing, value)?;
    if length > MAX_BYTES {
        return Err(Stop::error(ErrorCode::ArenaFull));
    }
    if length == 0 {
        return Ok(0);
    }
    let words = length.div_ceil(8);
    // A number is written with the word that it begins in, which may end behind the last byte.
    let (packed, block) = memory.take_arena(1 + words + 1)?;
    let first = block.first_mut().ok_or(Trap::Address)?;
    *first = header(length, words);
    let start = 8 * ((packed ^ LANE) as usize + 1);
    let mut writer = Writer {
        next: start,
        end: start + length as usize,
    };
    pack_parts(memory, program, id, packing, value, &mut writer)?;
    if length % 8 != 0 {
        let last = at(packed, words);
        let word = memory.read(last)? & ((1 << (8 * (length % 8))) - 1);
        memory.write(last, word)?;
    }
    Ok(packed)
}

/// How many bytes a value takes.
fn packed_length(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    packing: &Packing,
    value: u64,
) -> Result<u64, Stop> {
    memory.charge(packing.parts.len() as u64)?;
    let mut sum = 0u64;
    for part in &packing.parts {
        let length = match part.form {
            Form::Int(number) => u64::from(number.size()),
            Form::Bool => 1,
            _ => long_length(
                memory,
                program,
                id,
                *part,
                at(value, u64::from(part.offset)),
            )?,
        };
        sum = sum.saturating_add(length);
    }
    Ok(sum)
}

fn long_length(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    part: Part,
    place: u64,
) -> Result<u64, Stop> {
    let before = |length: Length| match length {
        Length::Before(number) => u64::from(number.bytes),
        Length::Terminated => 1,
        Length::Fixed(_) | Length::Rest => 0,
    };
    let is_some = !part.optional || memory.read(place)? != 0;
    let place = at(place, u64::from(part.optional));
    let (before, content) = match part.form {
        Form::Bytes(length) | Form::Text(length) => {
            let string = if is_some { memory.read(place)? } else { 0 };
            (before(length), bytes::len(memory, string)?)
        }
        Form::List(length, element) => {
            let packing = find(program, element, Some(id))?;
            let list = list_of(program, packing);
            let items = if is_some { memory.read(place)? } else { 0 };
            let mut sum = 0u64;
            for index in 0..list::len(memory, items)? {
                let item = list::element(memory, list, items, index)?;
                let length = packed_length(memory, program, element, packing, item)?;
                sum = sum.saturating_add(length);
            }
            (before(length), sum)
        }
        Form::Record(number, inner) => {
            let packing = find(program, inner, Some(id))?;
            let length = packed_length(memory, program, inner, packing, place)?;
            (u64::from(number.bytes), length)
        }
        Form::Int(_) | Form::Bool => return Err(Trap::Code.into()),
    };
    Ok(before.saturating_add(content))
}

fn pack_parts(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    packing: &Packing,
    value: u64,
    writer: &mut Writer,
) -> Result<(), Stop> {
    memory.charge(packing.parts.len() as u64)?;
    for part in &packing.parts {
        let place = at(value, u64::from(part.offset));
        match part.form {
            Form::Int(number) if number.is_float() => {
                put_float(memory, writer, number, part.optional, place)?
            }
            Form::Int(number) => {
                let word = memory.read(place)?;
                put_number(memory, writer, number, word)?;
            }
            Form::Bool => {
                let word = memory.read(place)?;
                put_word(memory, writer, word & 1, 1)?;
            }
            _ => pack_long(memory, program, id, *part, place, writer)?,
        }
    }
    Ok(())
}

/// A part with a length.
#[inline(never)]
fn pack_long(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    part: Part,
    place: u64,
    writer: &mut Writer,
) -> Result<(), Stop> {
    if part.optional && memory.read(place)? == 0 {
        return match part.form {
            Form::Bytes(Length::Before(number))
            | Form::Text(Length::Before(number))
            | Form::List(Length::Before(number), _) => put_number(memory, writer, number, u64::MAX),
            _ => Err(Trap::Code.into()),
        };
    }
    let place = at(place, u64::from(part.optional));
    match part.form {
        Form::Bytes(length) | Form::Text(length) => {
            let string = memory.read(place)?;
            pack_string(memory, length, string, writer)
        }
        Form::List(length, element) => {
            let packing = find(program, element, Some(id))?;
            let list = list_of(program, packing);
            let items = memory.read(place)?;
            let count = list::len(memory, items)?;
            put_length(memory, writer, length, count)?;
            for index in 0..count {
                let item = list::element(memory, list, items, index)?;
                pack_parts(memory, program, element, packing, item, writer)?;
            }
            Ok(())
        }
        Form::Record(number, inner) => {
            let packing = find(program, inner, Some(id))?;
            let mut before = Writer { ..*writer };
            let start = writer.advance(usize::from(number.bytes))? + usize::from(number.bytes);
            pack_parts(memory, program, inner, packing, place, writer)?;
            // The bytes behind the number are there already.
            let length = (writer.next - start) as u64;
            let word = number.written(length).ok_or(UNFIT)?.to_le_bytes();
            word.iter()
                .take(usize::from(number.bytes))
                .try_for_each(|byte| {
                    let index = before.advance(1)?;
                    put_byte(memory, index, *byte)
                })
        }
        Form::Int(_) | Form::Bool => Err(Trap::Code.into()),
    }
}

fn pack_string(
    memory: &mut Memory<impl Role>,
    length: Length,
    string: u64,
    writer: &mut Writer,
) -> Result<(), Stop> {
    let bytes = bytes::len(memory, string)?;
    put_length(memory, writer, length, bytes)?;
    let words = bytes.div_ceil(8);
    memory.charge(words)?;
    if bytes > 0 {
        let string = windows::flatten(memory, string)?;
        let string = at(bytes::own(memory, string)?, 1);
        if length == Length::Terminated && has_zero(memory.lane_block(string, words)?, bytes) {
            return Err(UNFIT);
        }
        let to = writer.advance(bytes as usize)?;
        copy_bytes(memory, 8 * (string ^ LANE) as usize, to, bytes as usize)?;
    }
    if length == Length::Terminated {
        put_word(memory, writer, 0, 1)?;
    }
    Ok(())
}

/// The bytes of the lane's memory.
#[inline]
fn all_bytes<'m>(memory: &'m mut Memory<impl Role>) -> &'m mut [u8] {
    bytemuck::cast_slice_mut(memory.work.local.words_mut())
}

/// Writes the first `bytes` bytes of a word, behind which there are zeros. What lies behind them stays: where
/// nothing is written later, the lanes must not come to the same bytes.
#[inline]
fn put_word(
    memory: &mut Memory<impl Role>,
    writer: &mut Writer,
    word: u64,
    bytes: u8,
) -> Result<(), Stop> {
    let start = writer.advance(usize::from(bytes))?;
    if cfg!(target_endian = "big") {
        let bytes = word.to_le_bytes().into_iter().take(usize::from(bytes));
        return (start..)
            .zip(bytes)
            .try_for_each(|(index, byte)| put_byte(memory, index, byte));
    }
    let room = all_bytes(memory).get_mut(start..);
    let room = room.and_then(|room| room.first_chunk_mut::<8>());
    let room = room.ok_or(Trap::Address)?;
    touch(&*room);
    let behind = u64::MAX.checked_shl(8 * u32::from(bytes)).unwrap_or(0);
    *room = (u64::from_le_bytes(*room) & behind | word).to_le_bytes();
    Ok(())
}

fn put_byte(memory: &mut Memory<impl Role>, index: usize, byte: u8) -> Result<(), Stop> {
    let room = all_bytes(memory)
        .get_mut(place(index))
        .ok_or(Trap::Address)?;
    touch(&*room);
    *room = byte;
    Ok(())
}

/// Copies bytes within the lane's memory.
fn copy_bytes(
    memory: &mut Memory<impl Role>,
    from: usize,
    to: usize,
    length: usize,
) -> Result<(), Stop> {
    let all = all_bytes(memory);
    let fits = |start: usize| {
        start
            .checked_add(length)
            .is_some_and(|end| end <= all.len())
    };
    if !fits(from) || !fits(to) {
        return Err(Trap::Address.into());
    }
    touch(&all[from..from + length]);
    touch(&all[to..to + length]);
    if cfg!(target_endian = "big") {
        (0..length).for_each(|index| all[place(to + index)] = all[place(from + index)]);
    } else {
        all.copy_within(from..from + length, to);
    }
    Ok(())
}

#[inline]
fn put_number(
    memory: &mut Memory<impl Role>,
    writer: &mut Writer,
    number: Number,
    value: u64,
) -> Result<(), Stop> {
    let word = number.written(value).ok_or(UNFIT)?;
    put_word(memory, writer, word, number.bytes)
}

#[inline(never)]
fn put_float(
    memory: &mut Memory<impl Role>,
    writer: &mut Writer,
    number: Number,
    is_optional: bool,
    place: u64,
) -> Result<(), Stop> {
    let is_some = !is_optional || memory.read(place)? != 0;
    let float = memory.read(at(place, u64::from(is_optional)))?;
    let integer = floats::narrow(number, is_some.then_some(float))?;
    put_number(memory, writer, number.integer(), integer.ok_or(UNFIT)?)
}

/// Writes what tells how long the part is that follows.
fn put_length(
    memory: &mut Memory<impl Role>,
    writer: &mut Writer,
    length: Length,
    count: u64,
) -> Result<(), Stop> {
    match length {
        Length::Before(number) => put_number(memory, writer, number, count),
        Length::Fixed(fixed) if u64::from(fixed) != count => Err(UNFIT),
        Length::Fixed(_) | Length::Terminated | Length::Rest => Ok(()),
    }
}

fn list_of<'p>(program: &'p Program, element: &Packing) -> ListType<'p> {
    ListType {
        types: &program.types,
        element: element.ty,
    }
}

/// Whether one of the first `length` bytes of the words is 0.
fn has_zero(words: &[u64], length: u64) -> bool {
    let bytes = words.iter().flat_map(|word| word.to_le_bytes());
    bytes.take(length as usize).any(|byte| byte == 0)
}
