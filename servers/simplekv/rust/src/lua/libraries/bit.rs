//! `bit`: operations on signed 32-bit integers.

use super::Library;
use crate::lua::sandbox::{Lua, Type};

pub(super) const LIBRARY: Library = &[
    ("tobit", |lua| give(lua, argument(lua, 1))),
    ("bnot", |lua| give(lua, !argument(lua, 1))),
    ("bswap", |lua| give(lua, argument(lua, 1).swap_bytes())),
    ("band", |lua| combine(lua, |a, b| a & b)),
    ("bor", |lua| combine(lua, |a, b| a | b)),
    ("bxor", |lua| combine(lua, |a, b| a ^ b)),
    ("lshift", |lua| shift(lua, |bits, by| bits << by)),
    ("rshift", |lua| shift(lua, |bits, by| bits >> by)),
    ("arshift", |lua| {
        shift(lua, |bits, by| (bits as i32 >> by) as u32)
    }),
    ("rol", |lua| shift(lua, u32::rotate_left)),
    ("ror", |lua| shift(lua, u32::rotate_right)),
    ("tohex", tohex),
];

/// The nearest integer, modulo 2^32.
fn argument(lua: &Lua, index: i32) -> u32 {
    lua.number_argument(index).round_ties_even() as i64 as u32
}

fn give(lua: &Lua, bits: u32) -> i32 {
    lua.push_number(f64::from(bits as i32));
    1
}

fn combine(lua: &Lua, operation: fn(u32, u32) -> u32) -> i32 {
    let others = (2..=lua.top()).map(|index| argument(lua, index));
    give(lua, others.fold(argument(lua, 1), operation))
}

fn shift(lua: &Lua, operation: fn(u32, u32) -> u32) -> i32 {
    give(lua, operation(argument(lua, 1), argument(lua, 2) % 32))
}

/// A negative number of digits asks for capitals.
fn tohex(lua: &mut Lua) -> i32 {
    let bits = argument(lua, 1);
    let asked = if lua.type_of(2) == Type::Nil {
        8
    } else {
        argument(lua, 2) as i32
    };
    let digits = if asked < 0 {
        b"0123456789ABCDEF"
    } else {
        b"0123456789abcdef"
    };
    let all = [28, 24, 20, 16, 12, 8, 4, 0].map(|shift| digits[(bits >> shift & 15) as usize]);
    lua.push_bytes(&all[8 - asked.unsigned_abs().min(8) as usize..]);
    1
}
