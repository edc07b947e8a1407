//! `cjson.encode`

use crate::lua::sandbox::{Lua, Type};

pub(super) fn encode(lua: &mut Lua) -> i32 {
    super::expect_one_argument(lua, "encode");
    lua.clear_output();
    value(lua, 1, 1);
    lua.push_output();
    1
}

fn refuse(lua: &Lua, index: i32, reason: &str) -> ! {
    lua.raise(format_args!(
        "Cannot serialise {}: {reason}",
        lua.type_name(index)
    ))
}

fn value(lua: &Lua, index: i32, depth: i32) {
    match lua.type_of(index) {
        Type::Nil | Type::Null => lua.write(b"null"),
        Type::Boolean => lua.write(if lua.is_true(index) {
            b"true"
        } else {
            b"false"
        }),
        Type::Number => number(lua, index),
        Type::String => string(lua, lua.bytes(index)),
        Type::Table if depth > lua.settings().encode_max_depth || !lua.has_room() => lua.raise(
            format_args!("Cannot serialise, excessive nesting ({depth})"),
        ),
        Type::Table => match list_length(lua, index) {
            Some(length) => list(lua, index, length, depth + 1),
            None => object(lua, index, depth + 1),
        },
        Type::Code => refuse(lua, index, "type not supported"),
    }
}

fn number(lua: &Lua, index: i32) {
    let (number, settings) = (lua.number(index), lua.settings());
    if !number.is_finite() && !settings.encode_invalid_numbers {
        refuse(lua, index, "must not be NaN or Inf");
    }
    lua.write_number(number, settings.encode_number_precision);
}

fn string(lua: &Lua, bytes: &[u8]) {
    let is_special = |byte: &u8| matches!(byte, 0..32 | 127 | b'"' | b'\\' | b'/');
    lua.charge(bytes.len() / 2);
    lua.write(b"\"");
    let mut rest = bytes;
    while let Some(at) = rest.iter().position(is_special) {
        lua.write(&rest[..at]);
        match b"\"\\/\x08\x0c\n\r\t"
            .iter()
            .position(|byte| *byte == rest[at])
        {
            Some(which) => lua.write(&[b'\\', b"\"\\/bfnrt"[which]]),
            None => write!(lua, "\\u{:04x}", rest[at]),
        }
        rest = &rest[at + 1..];
    }
    lua.write(rest);
    lua.write(b"\"");
}

/// A table is a list if it has keys, and all are positive integers.
fn list_length(lua: &Lua, table: i32) -> Option<i32> {
    let (mut count, mut length) = (0, 0);
    let is_list = lua.all_entries(table, |key, _| {
        let position = if lua.type_of(key) == Type::Number {
            lua.number(key)
        } else {
            0.0
        };
        (count, length) = (count + 1, length.max(position as i32));
        position >= 1.0 && position.fract() == 0.0
    });
    let is_sparse = is_list && length > (2 * count).max(10);
    if is_sparse && !lua.settings().encode_sparse_array {
        refuse(lua, table, "excessively sparse array");
    }
    (is_list && !is_sparse && length > 0).then_some(length)
}

fn list(lua: &Lua, table: i32, length: i32, depth: i32) {
    for position in 1..=length {
        lua.write(if position == 1 { b"[" } else { b"," });
        lua.push_item(table, position);
        value(lua, lua.top(), depth);
        lua.pop(1);
    }
    lua.write(b"]");
}

fn object(lua: &Lua, table: i32, depth: i32) {
    lua.write(b"{");
    let mut separator: &[u8] = b"";
    lua.for_each_entry(table, |key, item| {
        lua.write(std::mem::replace(&mut separator, b","));
        match lua.type_of(key) {
            Type::String => string(lua, lua.bytes(key)),
            Type::Number => {
                lua.write(b"\"");
                number(lua, key);
                lua.write(b"\"");
            }
            _ => refuse(lua, key, "table key must be a number or string"),
        }
        lua.write(b":");
        value(lua, item, depth);
    });
    lua.write(b"}");
}
