//! Replacements for the functions of Lua that show addresses, load bytecode, or share state with the rest of the process.

use super::Library;
use crate::lua::sandbox::{Lua, Type};
use std::ffi::CStr;

pub(super) const GLOBALS: Library = &[("tostring", tostring), ("loadstring", loadstring)];
pub(super) const MATH: Library = &[("random", random), ("randomseed", randomseed)];

fn tostring(lua: &mut Lua) -> i32 {
    if lua.top() == 0 {
        lua.raise(format_args!(
            "bad argument #1 to 'tostring' (value expected)"
        ));
    }
    if lua.call_tostring(1) {
        return 1;
    }
    lua.clear_output();
    match lua.type_of(1) {
        Type::String => {
            lua.push_copy(1);
            return 1;
        }
        Type::Number => lua.write_number(lua.number(1), 14),
        Type::Nil => lua.write(b"nil"),
        Type::Boolean => write!(lua, "{}", lua.is_true(1)),
        Type::Null => lua.write(b"userdata: (nil)"),
        Type::Table | Type::Code => write!(lua, "{}: {:#010x}", lua.type_name(1), lua.offset(1)),
    }
    lua.push_output();
    1
}

fn loadstring(lua: &mut Lua) -> i32 {
    let source = lua.bytes_argument(1);
    let name = if lua.type_of(2) == Type::Nil {
        source
    } else {
        lua.bytes_argument(2)
    };
    // Messages show only the start of a name.
    let (mut short, size) = ([0; 80], name.len().min(79));
    short[..size].copy_from_slice(&name[..size]);
    if lua.compile(
        source,
        CStr::from_bytes_until_nul(&short).unwrap_or_default(),
    ) {
        return 1;
    }
    lua.push_nil();
    lua.push_copy(-2);
    2
}

fn random(lua: &mut Lua) -> i32 {
    // SplitMix64
    lua.configure(|it| it.random_state = it.random_state.wrapping_add(0x9e37_79b9_7f4a_7c15));
    let mut bits = lua.settings().random_state;
    for (shift, factor) in [
        (30, 0xbf58_476d_1ce4_e5b9),
        (27, 0x94d0_49bb_1331_11eb),
        (31, 1),
    ] {
        bits = (bits ^ bits >> shift).wrapping_mul(factor);
    }
    let fraction = (bits >> 11) as f64 / (1u64 << 53) as f64;
    let bound = |index| lua.number_argument(index).trunc();
    let (low, high) = match lua.top() {
        0 => {
            lua.push_number(fraction);
            return 1;
        }
        1 => (1.0, bound(1)),
        2 => (bound(1), bound(2)),
        _ => lua.raise(format_args!("wrong number of arguments")),
    };
    if low > high {
        lua.raise(format_args!(
            "bad argument #{} to 'random' (interval is empty)",
            lua.top()
        ));
    }
    lua.push_number((fraction * (high - low + 1.0)).floor() + low);
    1
}

fn randomseed(lua: &mut Lua) -> i32 {
    let seed = lua.number_argument(1) as i64;
    lua.configure(|settings| settings.random_state = seed as u64);
    0
}
