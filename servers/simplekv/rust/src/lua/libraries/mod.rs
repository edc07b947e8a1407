//! What scripts can call, besides Lua's own libraries.

mod base;
mod bit;
mod json;
mod msgpack;
mod redis;
mod structs;

use crate::lua::sandbox::{Function, Lua};

type Library = &'static [(&'static str, Function)];

const ALL: [(&str, Library); 7] = [
    ("_G", base::GLOBALS),
    ("math", base::MATH),
    ("bit", bit::LIBRARY),
    ("cjson", json::LIBRARY),
    ("cmsgpack", msgpack::LIBRARY),
    ("redis", redis::LIBRARY),
    ("struct", structs::LIBRARY),
];

/// Pushes a table of all libraries, for `globals.lua`.
pub(crate) fn push_all(lua: &Lua) {
    lua.push_table(0);
    for (name, library) in ALL {
        lua.push_table(0);
        for (name, function) in library {
            lua.push_function(*function);
            lua.set_field(name);
        }
        if name == "cjson" {
            lua.push_null();
            lua.set_field("null");
        }
        lua.set_field(name);
    }
}
