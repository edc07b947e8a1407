//! `cmsgpack`

use super::Library;
use crate::lua::sandbox::{Lua, Type};
use rmp::{Marker, encode};

pub(super) const LIBRARY: Library = &[
    ("pack", pack),
    ("unpack", |lua| unpack(lua, usize::MAX, None)),
    ("unpack_one", |lua| unpack(lua, 1, Some(2))),
    ("unpack_limit", |lua| {
        unpack(lua, lua.number_argument(2) as usize, Some(3))
    }),
];

/// Tables that lie deeper become `nil`.
const MAX_DEPTH: u32 = 16;

fn pack(lua: &mut Lua) -> i32 {
    if lua.top() == 0 {
        lua.raise(format_args!(
            "bad argument #0 to 'pack' (MessagePack pack needs input.)"
        ));
    }
    lua.clear_output();
    (1..=lua.top()).for_each(|index| write_value(lua, index, 0));
    lua.push_output();
    1
}

/// Writes a number, or the header of another value. Each fits into nine bytes.
fn write_head<T, E>(lua: &Lua, encode: impl FnOnce(&mut &mut [u8]) -> Result<T, E>) {
    let mut room = [0; 9];
    let mut rest = &mut room[..];
    let _ = encode(&mut rest);
    let size = 9 - rest.len();
    lua.write(&room[..size]);
}

fn write_value(lua: &Lua, index: i32, depth: u32) {
    match lua.type_of(index) {
        Type::Boolean => write_head(lua, |to| encode::write_bool(to, lua.is_true(index))),
        Type::Number => match lua.number(index) {
            it if it.fract() == 0.0 && (i64::MIN as f64..i64::MAX as f64).contains(&it) => {
                write_head(lua, |to| encode::write_sint(to, it as i64));
            }
            it if f64::from(it as f32) == it => {
                write_head(lua, |to| encode::write_f32(to, it as f32))
            }
            it => write_head(lua, |to| encode::write_f64(to, it)),
        },
        Type::String => {
            let bytes = lua.bytes(index);
            write_head(lua, |to| encode::write_str_len(to, bytes.len() as u32));
            lua.write(bytes);
        }
        Type::Table if depth < MAX_DEPTH => write_table(lua, index, depth + 1),
        _ => write_head(lua, |to| encode::write_nil(to)),
    }
}

/// A table is a list if its keys are 1 to n.
fn write_table(lua: &Lua, table: i32, depth: u32) {
    lua.reserve();
    let (mut count, mut highest) = (0, 0.0_f64);
    lua.for_each_entry(table, |key, _| {
        let position = if lua.type_of(key) == Type::Number {
            lua.number(key)
        } else {
            0.0
        };
        let is_position = position >= 1.0 && position.fract() == 0.0;
        highest = highest.max(if is_position { position } else { f64::INFINITY });
        count += 1;
    });
    if highest == f64::from(count) {
        write_head(lua, |to| encode::write_array_len(to, count));
        for position in 1..=count {
            lua.push_item(table, position as i32);
            write_value(lua, lua.top(), depth);
            lua.pop(1);
        }
    } else {
        write_head(lua, |to| encode::write_map_len(to, count));
        lua.for_each_entry(table, |key, value| {
            write_value(lua, key, depth);
            write_value(lua, value, depth);
        });
    }
}

/// Returns up to `limit` values. If there is an argument for an offset, the next offset comes first, or -1 at the end.
fn unpack(lua: &Lua, limit: usize, offset_argument: Option<i32>) -> i32 {
    let bytes = lua.bytes_argument(1);
    let given = offset_argument.filter(|index| lua.type_of(*index) != Type::Nil);
    let offset = given.map_or(0, |index| lua.number_argument(index) as i64);
    let Some(rest) = usize::try_from(offset).ok().and_then(|at| bytes.get(at..)) else {
        lua.raise(format_args!(
            "Start offset {offset} is outside the input of length {}.",
            bytes.len()
        ));
    };
    let (mut reader, before) = (Reader { lua, rest }, lua.top());
    while !reader.rest.is_empty() && ((lua.top() - before) as usize) < limit {
        reader.push_value();
    }
    if offset_argument.is_some() {
        let next = (bytes.len() - reader.rest.len()) as f64;
        lua.push_number(if reader.rest.is_empty() { -1.0 } else { next });
        lua.move_to(before + 1);
    }
    lua.top() - before
}

struct Reader<'r> {
    lua: &'r Lua,
    rest: &'r [u8],
}

impl<'r> Reader<'r> {
    fn take(&mut self, size: u64) -> &'r [u8] {
        let taken = self.rest.split_off(..size as usize);
        taken.unwrap_or_else(|| self.lua.raise(format_args!("Missing bytes in input.")))
    }

    fn unsigned(&mut self, size: u64) -> u64 {
        let bytes = self.take(size).iter();
        bytes.fold(0, |sum, byte| sum << 8 | u64::from(*byte))
    }

    /// The number or length that belongs to a marker.
    fn operand(&mut self, marker: Marker) -> u64 {
        use Marker::*;
        match marker {
            FixPos(it) | FixStr(it) | FixArray(it) | FixMap(it) => it.into(),
            FixNeg(it) => it as u64,
            U8 | I8 | Str8 | Bin8 => self.unsigned(1),
            U16 | I16 | Str16 | Bin16 | Array16 | Map16 => self.unsigned(2),
            U32 | I32 | F32 | Str32 | Bin32 | Array32 | Map32 => self.unsigned(4),
            U64 | I64 | F64 => self.unsigned(8),
            _ => 0,
        }
    }

    fn push_value(&mut self) {
        use Marker::*;
        let lua = self.lua;
        lua.reserve();
        let marker = Marker::from_u8(self.unsigned(1) as u8);
        let operand = self.operand(marker);
        match marker {
            Null => lua.push_nil(),
            True | False => lua.push_boolean(marker == True),
            FixPos(_) | U8 | U16 | U32 | U64 => lua.push_number(operand as f64),
            FixNeg(_) | I8 => lua.push_number((operand as i8).into()),
            I16 => lua.push_number((operand as i16).into()),
            I32 => lua.push_number((operand as i32).into()),
            I64 => lua.push_number(operand as i64 as f64),
            F32 => lua.push_number(f32::from_bits(operand as u32).into()),
            F64 => lua.push_number(f64::from_bits(operand)),
            FixStr(_) | Str8 | Str16 | Str32 | Bin8 | Bin16 | Bin32 => {
                lua.push_bytes(self.take(operand))
            }
            FixArray(_) | Array16 | Array32 => {
                lua.push_table(0);
                for position in 1..=operand {
                    self.push_value();
                    lua.set_item(position as i32);
                }
            }
            FixMap(_) | Map16 | Map32 => {
                lua.push_table(0);
                for _ in 0..operand {
                    self.push_value();
                    self.push_value();
                    lua.set_entry();
                }
            }
            _ => lua.raise(format_args!("Bad data format in input.")),
        }
    }
}
