//! From bytes to a record.

use super::{find, floats};
use crate::base::error::{Refusal, Stop};
use crate::base::trap::Trap;
use crate::memory::{Memory, Role, at};
use crate::program::Program;
use crate::program::packing::{Form, Length, Number, Packing, PackingId, Part};
use crate::values::bytes;
use crate::values::list::{self, ListType};
use crate::values::windows;

/// The bytes hold no such value. Nothing but [`unpack`] ever sees it.
const BAD: Stop = Stop::refused(Refusal::Body);

/// Reads a range of a string from its beginning on.
#[derive(Clone, Copy)]
struct Reader {
    source: u64,
    /// The index of the next byte.
    next: u64,
    end: u64,
}

impl Reader {
    /// Goes past so many bytes: the index of the first.
    #[inline]
    fn take(&mut self, length: u64) -> Result<u64, Stop> {
        let start = self.next;
        if length > self.end.wrapping_sub(start) {
            return Err(BAD);
        }
        self.next = start + length;
        Ok(start)
    }
}

/// The packed record that begins at an index of a string, as an option, then the index after it: the address of
/// both in the arena. Without a record the index is the one that was given.
pub(crate) fn unpack(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    source: u64,
    from: u64,
) -> Result<u64, Stop> {
    let end = bytes::len(memory, source)?;
    let packing = find(program, id, None)?;
    let width = u64::from(program.types.width(packing.ty));
    let result = memory.alloc_arena(width + 2)?;
    let after = at(result, 1 + width);
    let (source, start) = windows::locate(memory, source)?;
    let mut reader = Reader {
        source,
        next: at(start, from),
        end: start + end,
    };
    let unpacked = match from <= end {
        true => unpack_parts(memory, program, id, packing, at(result, 1), &mut reader),
        false => Err(BAD),
    };
    match unpacked {
        Ok(()) => {
            memory.write(result, 1)?;
            memory.write(after, reader.next - start)?;
        }
        // The words of what is not there are 0.
        Err(BAD) => {
            (1..=width).try_for_each(|word| memory.write(at(result, word), 0))?;
            memory.write(after, from)?;
        }
        Err(stop) => return Err(stop),
    }
    Ok(result)
}

fn unpack_parts(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    packing: &Packing,
    place: u64,
    reader: &mut Reader,
) -> Result<(), Stop> {
    memory.charge(packing.parts.len() as u64)?;
    for part in &packing.parts {
        let place = at(place, u64::from(part.offset));
        match part.form {
            Form::Int(number) if number.is_float() => {
                unpack_float(memory, number, part.optional, place, reader)?
            }
            Form::Int(number) => {
                let value = unpack_number(memory, number, reader)?;
                memory.write(place, value)?;
            }
            Form::Bool => {
                let start = reader.take(1)?;
                let value = bytes::byte(memory, reader.source, start)?;
                if value > 1 {
                    return Err(BAD);
                }
                memory.write(place, value)?;
            }
            _ => unpack_long(memory, program, id, *part, place, reader)?,
        }
    }
    Ok(())
}

#[inline]
fn unpack_number(
    memory: &mut Memory<impl Role>,
    number: Number,
    reader: &mut Reader,
) -> Result<u64, Stop> {
    let bytes = u64::from(number.bytes);
    let start = reader.take(bytes)?;
    let address = at(reader.source, 1 + start / 8);
    let skipped = start % 8;
    let mut word = memory.read(address)? >> (8 * skipped);
    if skipped + bytes > 8 {
        word |= memory.read(at(address, 1))? << (64 - 8 * skipped);
    }
    number.read(word).ok_or(BAD)
}

#[inline(never)]
fn unpack_float(
    memory: &mut Memory<impl Role>,
    number: Number,
    is_optional: bool,
    place: u64,
    reader: &mut Reader,
) -> Result<(), Stop> {
    let float = floats::widen(number, unpack_number(memory, number.integer(), reader)?)?;
    if !is_optional {
        return memory.write(place, float.ok_or(BAD)?);
    }
    memory.write(place, u64::from(float.is_some()))?;
    memory.write(at(place, 1), float.unwrap_or(0))
}

/// The number of bytes or elements that follow; none for -1 where that stands for an option without a value.
fn unpack_length(
    memory: &mut Memory<impl Role>,
    length: Length,
    optional: bool,
    reader: &mut Reader,
) -> Result<Option<u64>, Stop> {
    match length {
        Length::Before(number) => {
            let length = unpack_number(memory, number, reader)?;
            Ok((!optional || length != u64::MAX).then_some(length))
        }
        Length::Fixed(length) => Ok(Some(u64::from(length))),
        Length::Rest => Ok(Some(reader.end - reader.next)),
        Length::Terminated => {
            let mut end = reader.next;
            while end < reader.end && bytes::byte(memory, reader.source, end)? != 0 {
                memory.charge(1)?;
                end += 1;
            }
            Ok(Some(end - reader.next))
        }
    }
}

/// A part with a length.
#[inline(never)]
fn unpack_long(
    memory: &mut Memory<impl Role>,
    program: &Program,
    id: PackingId,
    part: Part,
    place: u64,
    reader: &mut Reader,
) -> Result<(), Stop> {
    let (Form::Bytes(length) | Form::Text(length) | Form::List(length, _)) = part.form else {
        let Form::Record(number, inner) = part.form else {
            return Err(Trap::Code.into());
        };
        let length = unpack_number(memory, number, reader)?;
        let next = reader.take(length)?;
        let mut inside = Reader {
            next,
            end: reader.next,
            ..*reader
        };
        let packing = find(program, inner, Some(id))?;
        unpack_parts(memory, program, inner, packing, place, &mut inside)?;
        return if inside.next == inside.end {
            Ok(())
        } else {
            Err(BAD)
        };
    };
    let Some(count) = unpack_length(memory, length, part.optional, reader)? else {
        return Ok(());
    };
    let mut place = place;
    if part.optional {
        memory.write(place, 1)?;
        place = at(place, 1);
    }
    if let Form::List(length, element) = part.form {
        let more = (length != Length::Rest).then_some(count);
        return unpack_elements(memory, program, (id, element), place, more, reader);
    }
    let start = reader.take(count)?;
    let string = bytes::slice(memory, reader.source, start, start + count)?;
    if matches!(part.form, Form::Text(_)) && !is_utf8(memory, string)? {
        return Err(BAD);
    }
    if length == Length::Terminated {
        reader.take(1)?;
    }
    memory.write(place, string)
}

/// So many elements of a list, or all that are there.
fn unpack_elements(
    memory: &mut Memory<impl Role>,
    program: &Program,
    (id, element): (PackingId, PackingId),
    place: u64,
    count: Option<u64>,
    reader: &mut Reader,
) -> Result<(), Stop> {
    let packing = find(program, element, Some(id))?;
    let list = ListType {
        types: &program.types,
        element: packing.ty,
    };
    // An element has a byte at least, so that a count alone cannot ask for much memory.
    if count.is_some_and(|count| count > reader.end - reader.next) {
        return Err(BAD);
    }
    let mut unpacked = 0;
    while count.map_or(reader.next < reader.end, |count| unpacked < count) {
        let item = list::grow(memory, list, place)?;
        unpack_parts(memory, program, element, packing, item, reader)?;
        unpacked += 1;
    }
    Ok(())
}

/// Whether a string of the lane's own memory is UTF-8.
fn is_utf8(memory: &mut Memory<impl Role>, string: u64) -> Result<bool, Stop> {
    if string == 0 {
        return Ok(true);
    }
    let length = bytes::len(memory, string)?;
    let words = memory.lane_block(at(string, 1), length.div_ceil(8))?;
    // There are zeros behind the last byte.
    if words.iter().fold(0, |all, word| all | word) & 0x8080_8080_8080_8080 == 0 {
        return Ok(true);
    }
    let bytes = words.iter().flat_map(|word| word.to_le_bytes());
    let bytes: Vec<u8> = bytes.take(length as usize).collect();
    Ok(str::from_utf8(&bytes).is_ok())
}
