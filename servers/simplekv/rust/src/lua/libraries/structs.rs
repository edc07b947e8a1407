//! `struct`, which packs values into bytes by a format such as `>I2s`. Sizes and byte order are those of Redis on x86-64 everywhere.

use super::Library;
use crate::lua::sandbox::{Lua, Type};

pub(super) const LIBRARY: Library = &[("pack", pack), ("unpack", unpack), ("size", size)];

const MAX_INTEGER_BYTES: usize = 32;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Signed,
    Unsigned,
    Float,
    Padding,
    /// A string of a fixed size. With the size 0, it is packed whole, and unpacked with the preceding value as its length.
    Counted,
    /// A string that a zero ends.
    Terminated,
}

struct Item {
    kind: Kind,
    size: usize,
    /// The bytes that align it.
    gap: usize,
}

/// Reads a format, one item at a time.
struct Format<'f> {
    lua: &'f Lua,
    rest: &'f [u8],
    is_big_endian: bool,
    alignment: usize,
    /// `struct.size` skips the letters and digits that it does not know.
    skips_unknown: bool,
}

impl<'f> Format<'f> {
    fn new(lua: &'f Lua) -> Format<'f> {
        let text = lua.bytes_argument(1);
        lua.charge(4 * text.len());
        Format {
            lua,
            rest: text.split(|byte| *byte == 0).next().unwrap_or_default(),
            is_big_endian: false,
            alignment: 1,
            skips_unknown: false,
        }
    }

    /// The next item, if the earlier ones end at this position.
    fn next(&mut self, position: usize) -> Option<Item> {
        let (kind, size) = loop {
            let letter = *self.rest.split_off_first()?;
            match self.describe(letter) {
                Some(found) => break found,
                None => self.configure(letter),
            }
        };
        let unit = if kind == Kind::Counted {
            1
        } else {
            size.clamp(1, self.alignment)
        };
        // For a unit that is no power of two, this is no true alignment, but it is what Redis does.
        let gap = (unit - (position & (unit - 1))) & (unit - 1);
        Some(Item { kind, size, gap })
    }

    fn describe(&mut self, letter: u8) -> Option<(Kind, usize)> {
        let integer = if letter.is_ascii_lowercase() {
            Kind::Signed
        } else {
            Kind::Unsigned
        };
        Some(match letter {
            b'b' | b'B' => (integer, 1),
            b'h' | b'H' => (integer, 2),
            b'l' | b'L' | b'T' => (integer, 8),
            b'i' | b'I' => match self.number_or(4) {
                size @ ..=MAX_INTEGER_BYTES => (integer, size),
                size => self.lua.raise(format_args!(
                    "integral size {size} is larger than limit of {MAX_INTEGER_BYTES}"
                )),
            },
            b'f' => (Kind::Float, 4),
            b'd' => (Kind::Float, 8),
            b'x' => (Kind::Padding, 1),
            b'c' => (Kind::Counted, self.number_or(1)),
            b's' => (Kind::Terminated, 0),
            _ => return None,
        })
    }

    fn configure(&mut self, sign: u8) {
        match sign {
            b' ' => {}
            b'<' | b'>' => self.is_big_endian = sign == b'>',
            b'!' => match self.number_or(8) {
                alignment if alignment.is_power_of_two() => self.alignment = alignment,
                other => self
                    .lua
                    .raise(format_args!("alignment {other} is not a power of 2")),
            },
            _ if self.skips_unknown && sign.is_ascii_alphanumeric() => {}
            _ => self.lua.reject_argument(
                1,
                format_args!("invalid format option '{}'", char::from(sign)),
            ),
        }
    }

    fn number_or(&mut self, default: usize) -> usize {
        let mut number = None;
        while let [digit @ b'0'..=b'9', rest @ ..] = self.rest {
            number = Some(10 * number.unwrap_or(0) + usize::from(digit - b'0'));
            if number > Some(i32::MAX as usize) {
                self.lua.raise(format_args!("integral size overflow"));
            }
            self.rest = rest;
        }
        number.unwrap_or(default)
    }

    fn write_number(&self, item: &Item, number: f64) {
        let bits = match item.kind {
            Kind::Float if item.size == 4 => (number as f32).to_bits().into(),
            Kind::Float => number.to_bits(),
            // C leaves these two undefined.
            _ if number.is_nan() => 1 << 63,
            _ if number >= u64::MAX as f64 => 0,
            _ if number < 0.0 => number as i64 as u64,
            _ => number as u64,
        };
        let mut bytes = [0; MAX_INTEGER_BYTES];
        bytes[..8].copy_from_slice(&bits.to_le_bytes());
        if self.is_big_endian {
            bytes[..item.size].reverse();
        }
        self.lua.write(&bytes[..item.size]);
    }

    fn read_number(&self, kind: Kind, bytes: &[u8]) -> f64 {
        let append = |bits: u64, byte: &u8| bits << 8 | u64::from(*byte);
        let bits = if self.is_big_endian {
            bytes.iter().fold(0, append)
        } else {
            bytes.iter().rfold(0, append)
        };
        match kind {
            Kind::Float if bytes.len() == 4 => f32::from_bits(bits as u32).into(),
            Kind::Float => f64::from_bits(bits),
            Kind::Signed => {
                let unused = 64 - 8 * bytes.len().clamp(1, 8);
                ((bits << unused) as i64 >> unused) as f64
            }
            _ => bits as f64,
        }
    }
}

fn pack(lua: &mut Lua) -> i32 {
    let mut format = Format::new(lua);
    // An error then calls the first missing argument `nil`, as in Redis.
    lua.push_nil();
    lua.clear_output();
    let mut argument = 1;
    let mut length = 0;
    while let Some(item) = format.next(length) {
        lua.write(&[0; MAX_INTEGER_BYTES][..item.gap]);
        argument += i32::from(item.kind != Kind::Padding);
        length += item.gap + item.size;
        match item.kind {
            Kind::Padding => lua.write(&[0]),
            Kind::Counted if item.size > 0 => match lua.bytes_argument(argument).get(..item.size) {
                Some(bytes) => lua.write(bytes),
                // Redis names the argument after it.
                None => lua.reject_argument(argument + 1, format_args!("string too short")),
            },
            Kind::Counted | Kind::Terminated => {
                let end: &[u8] = if item.kind == Kind::Terminated {
                    &[0]
                } else {
                    &[]
                };
                for bytes in [lua.bytes_argument(argument), end] {
                    lua.write(bytes);
                    length += bytes.len();
                }
            }
            _ => format.write_number(&item, lua.number_argument(argument)),
        }
    }
    lua.push_output();
    1
}

/// Returns the values, and the position after them.
fn unpack(lua: &mut Lua) -> i32 {
    let mut format = Format::new(lua);
    let data = lua.bytes_argument(2);
    let first = if lua.type_of(3) == Type::Nil {
        1
    } else {
        lua.number_argument(3) as i64
    };
    if first == 0 {
        lua.reject_argument(3, format_args!("offset must be 1 or greater"));
    }
    let mut position = first as usize - 1;
    let slice = |from: usize, size: usize| {
        let bytes = data.get(from..).and_then(|rest| rest.get(..size));
        bytes.unwrap_or_else(|| lua.reject_argument(2, format_args!("data string too short")))
    };
    if !format.rest.is_empty() {
        slice(position, 0);
    }
    let before = lua.top();
    while let Some(item) = format.next(position) {
        lua.reserve();
        position += item.gap;
        let mut bytes = slice(position, item.size);
        match item.kind {
            Kind::Padding => {}
            Kind::Counted => {
                if item.size == 0 {
                    bytes = slice(position, pop_length(lua, before));
                }
                lua.push_bytes(bytes);
            }
            Kind::Terminated => {
                bytes = until_zero(lua, &data[position..]);
                lua.push_bytes(bytes);
                position += 1;
            }
            kind => lua.push_number(format.read_number(kind, bytes)),
        }
        position += bytes.len();
    }
    lua.push_number((position + 1) as i64 as f64);
    lua.top() - before
}

/// Takes back the last result, which gives the length of a string. The results lie above the index `before`.
fn pop_length(lua: &Lua, before: i32) -> usize {
    if lua.top() == before || !lua.is_number(-1) {
        lua.raise(format_args!("format 'c0' needs a previous size"));
    }
    let length = lua.number(-1);
    lua.pop(1);
    if length > -1.0 {
        length as usize
    } else {
        usize::MAX
    }
}

fn until_zero<'b>(lua: &Lua, bytes: &'b [u8]) -> &'b [u8] {
    let end = bytes.iter().position(|byte| *byte == 0);
    lua.charge(end.unwrap_or(bytes.len()) / 4);
    &bytes[..end.unwrap_or_else(|| lua.raise(format_args!("unfinished string in data")))]
}

fn size(lua: &mut Lua) -> i32 {
    let mut format = Format::new(lua);
    format.skips_unknown = true;
    let mut length = 0;
    while let Some(item) = format.next(length) {
        match (item.kind, item.size) {
            (Kind::Terminated, _) => {
                lua.reject_argument(1, format_args!("option 's' has no fixed size"))
            }
            (Kind::Counted, 0) => {
                lua.reject_argument(1, format_args!("option 'c0' has no fixed size"))
            }
            _ => length += item.gap + item.size,
        }
    }
    lua.push_number(length as f64);
    1
}
