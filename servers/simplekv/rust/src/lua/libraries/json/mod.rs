//! `cjson`. Its strings are bytes, and its numbers include `inf`, so a library for standard JSON does not fit.

mod decode;
mod encode;

use super::Library;
use crate::lua::sandbox::{Lua, Type};
use crate::lua::settings::Settings;

pub(super) const LIBRARY: Library = &[
    ("encode", encode::encode),
    ("decode", decode::decode),
    ("encode_max_depth", |lua| {
        number(lua, i32::MAX, |it| &mut it.encode_max_depth)
    }),
    ("decode_max_depth", |lua| {
        number(lua, i32::MAX, |it| &mut it.decode_max_depth)
    }),
    ("encode_number_precision", |lua| {
        number(lua, 14, |it| &mut it.encode_number_precision)
    }),
    ("encode_invalid_numbers", |lua| {
        switch(lua, |it| &mut it.encode_invalid_numbers)
    }),
    ("decode_invalid_numbers", |lua| {
        switch(lua, |it| &mut it.decode_invalid_numbers)
    }),
    ("encode_sparse_array", |lua| {
        switch(lua, |it| &mut it.encode_sparse_array)
    }),
];

/// Sets an option if there is an argument, and returns its value.
fn number(lua: &Lua, most: i32, option: fn(&mut Settings) -> &mut i32) -> i32 {
    if lua.type_of(1) != Type::Nil {
        let value = lua.number_argument(1) as i32;
        if !(1..=most).contains(&value) {
            lua.raise(format_args!(
                "bad argument #1 (expected integer between 1 and {most})"
            ));
        }
        lua.configure(|settings| *option(settings) = value);
    }
    lua.push_number(f64::from(*option(&mut lua.settings())));
    1
}

fn switch(lua: &Lua, option: fn(&mut Settings) -> &mut bool) -> i32 {
    if lua.type_of(1) != Type::Nil {
        let is_on = lua.is_true(1) && lua.bytes(1) != b"off";
        lua.configure(|settings| *option(settings) = is_on);
    }
    lua.push_boolean(*option(&mut lua.settings()));
    1
}

fn expect_one_argument(lua: &Lua, function: &str) {
    if lua.top() != 1 {
        lua.raise(format_args!(
            "bad argument #1 to '{function}' (expected 1 argument)"
        ));
    }
}
