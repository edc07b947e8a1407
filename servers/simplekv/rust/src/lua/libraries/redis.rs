//! `redis`: commands, and the helpers for replies.

use super::Library;
use crate::lua::resp::{Reader, wrap, write_bulk};
use crate::lua::sandbox::{Lua, Type};
use sha1::{Digest, Sha1};

pub(super) const LIBRARY: Library = &[
    (
        "call",
        |lua| if command(lua) { 1 } else { lua.raise_value() },
    ),
    ("pcall", |lua| {
        command(lua);
        1
    }),
    ("setresp", setresp),
    ("sha1hex", sha1hex),
    ("status_reply", status_reply),
    ("error_reply", error_reply),
];

/// Has the program run a command, and pushes the reply. Returns false if that is an error.
fn command(lua: &mut Lua) -> bool {
    if lua.top() == 0 {
        push_error(
            lua,
            "Please specify at least one argument for this redis lib call",
        );
        return false;
    }
    lua.clear_output();
    lua.write(&[if lua.settings().is_resp3 { 3 } else { 2 }]);
    write!(lua, "*{}\r\n", lua.top());
    for index in 1..=lua.top() {
        match lua.type_of(index) {
            Type::String => write_bulk(lua, lua.bytes(index)),
            // Lua's own conversion would keep only 14 digits.
            Type::Number => write_bulk(lua, lua.format_number(lua.number(index), 17, &mut [0; 32])),
            _ => {
                push_error(
                    lua,
                    "Lua redis lib command arguments must be strings or integers",
                );
                return false;
            }
        }
    }
    lua.pop(lua.top());
    lua.pause();
    Reader(lua.input()).push(lua);
    !lua.input().starts_with(b"-")
}

fn push_error(lua: &Lua, reason: &str) {
    lua.clear_output();
    write!(lua, "ERR {reason}");
    wrap(lua, "err", || lua.push_output());
}

fn raise(lua: &Lua, reason: &str) -> ! {
    push_error(lua, reason);
    lua.raise_value()
}

fn setresp(lua: &mut Lua) -> i32 {
    if lua.top() != 1 {
        raise(lua, "redis.setresp() requires one argument.");
    }
    let version = lua.number(1) as i64;
    if !(2..=3).contains(&version) {
        raise(lua, "RESP version must be 2 or 3.");
    }
    lua.configure(|settings| settings.is_resp3 = version == 3);
    0
}

fn sha1hex(lua: &mut Lua) -> i32 {
    if lua.top() != 1 {
        raise(lua, "wrong number of arguments");
    }
    let bytes = lua.bytes(1);
    lua.charge(100 + bytes.len());
    lua.clear_output();
    for byte in Sha1::digest(bytes) {
        write!(lua, "{byte:02x}");
    }
    lua.push_output();
    1
}

fn has_one_string(lua: &Lua) -> bool {
    let is_right = lua.top() == 1 && lua.type_of(1) == Type::String;
    if !is_right {
        push_error(lua, "wrong number or type of arguments");
    }
    is_right
}

fn status_reply(lua: &mut Lua) -> i32 {
    if has_one_string(lua) {
        wrap(lua, "ok", || lua.push_copy(1));
    }
    1
}

/// The first of several words is the code of the error.
fn error_reply(lua: &mut Lua) -> i32 {
    if has_one_string(lua) {
        let text = lua.bytes(1);
        lua.charge(text.len() / 8);
        lua.clear_output();
        lua.write(if text.contains(&b' ') { b"" } else { b"ERR " });
        lua.write(text.strip_prefix(b"-").unwrap_or(text));
        wrap(lua, "err", || lua.push_output());
    }
    1
}
