//! The three tasks: setting up the interpreter, compiling a script, and running it. Each inherits the Lua stack of the
//! previous one.

use crate::lua::libraries;
use crate::lua::resp::{Reader, Reply, write_line};
use crate::lua::sandbox::{Lua, Type};
use std::ffi::CStr;

/// The table behind `_G`, which itself cannot be changed.
const GLOBALS: i32 = 1;
const ERROR_HANDLER: i32 = 2;
const SCRIPT: i32 = 3;

const SCRIPT_NAME: &CStr = c"@user_script";

pub(crate) fn set_up(lua: &mut Lua) {
    lua.open_libraries();
    assert!(lua.compile(include_bytes!("libraries/globals.lua"), c"=globals"));
    libraries::push_all(lua);
    assert!(lua.call(1, 0));
    lua.push_function(note_line);
}

fn note_line(lua: &mut Lua) -> i32 {
    let line = lua.line_in(SCRIPT_NAME);
    lua.configure(|settings| settings.error_line = line);
    1
}

/// The input is the source. The output is an error reply, or nothing.
pub(crate) fn compile(lua: &mut Lua) {
    if !lua.compile(lua.input(), SCRIPT_NAME) {
        lua.write(b"-ERR Error compiling script (new function): ");
        write_line(lua, lua.bytes(-1));
        lua.write(b"\r\n");
    }
}

/// The input is the end of a request to run, from the script's name on. The output is the reply.
pub(crate) fn run(lua: &mut Lua) {
    let mut input = Reader(lua.input());
    lua.push_bytes(input.bulk());
    let name = lua.top();
    let (protocol, seed) = (input.integer(), input.integer());
    lua.configure(|settings| settings.random_state = seed);
    lua.push_copy(GLOBALS);
    for list in ["KEYS", "ARGV"] {
        input.push(lua);
        lua.set_field(list);
    }
    lua.push_copy(SCRIPT);
    let has_result = lua.call(0, ERROR_HANDLER);
    lua.clear_output();
    let is_resp3 = protocol == 3;
    match has_result {
        true => Reply { lua, is_resp3 }.write(lua.top(), 0),
        false => write_error(lua, lua.top(), name),
    }
}

fn write_error(lua: &Lua, error: i32, name: i32) {
    match lua.type_of(error) {
        Type::Table if lua.push_field(error, "err") == Type::String => {
            lua.write(b"-");
            write_line(lua, lua.bytes(-1));
        }
        Type::String | Type::Number => {
            lua.write(b"-ERR ");
            write_line(lua, lua.bytes(error));
        }
        Type::Nil => lua.write(b"-ERR nil"),
        _ => lua.write(b"-ERR unknown error"),
    }
    if let Some(line) = lua.settings().error_line {
        lua.write(b" script: ");
        write_line(lua, lua.bytes(name));
        write!(lua, ", on @user_script:{line}.");
    }
    lua.write(b"\r\n");
}
