//! The part of Lua's C interface that the libraries use. Indices refer to Lua's stack, and all access to tables is raw, so
//! no code of a script runs unless it is called.

use super::meter::{self, Limit};
use super::{Shared, arena};
use crate::lua::settings::Settings;
use mlua_sys as ffi;
use std::ffi::{CStr, c_int, c_void};
use std::fmt::Arguments;
use std::io::Write;
use std::{ptr, slice};

/// The maximum size of a reply, a command or an encoded value.
const OUTPUT_BYTES: usize = 32 << 20;

/// A function that scripts can call. It returns how many results it has pushed.
pub(crate) type Function = fn(&mut Lua) -> i32;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Type {
    Nil,
    Boolean,
    /// `cjson.null`, the only userdata.
    Null,
    Number,
    String,
    Table,
    /// A function or a coroutine.
    Code,
}

/// A Lua thread within a task.
pub(crate) struct Lua {
    state: *mut ffi::lua_State,
    shared: *mut Shared,
}

// SAFETY: in all methods, `state` is a live thread, and Lua checks types and bounds except for the room on its stack.
// A function has room for 20 values, and code that nests calls `reserve`. `shared` outlives the task, and the
// sandbox touches it only while the task is paused. Blocks that rely on more than this say so.
impl Lua {
    /// The main thread, which is created if the arena has none.
    ///
    /// # Safety
    /// Only within a task.
    pub(super) unsafe fn main(shared: *mut Shared) -> Lua {
        /// An error outside `pcall` comes from a full stack.
        unsafe extern "C-unwind" fn unprotected_error(_: *mut ffi::lua_State) -> c_int {
            meter::stop(Limit::Stack)
        }
        // SAFETY: a task is running, so `shared` and its arena are live.
        unsafe {
            let header = (*shared).header;
            if (*header).state.is_null() {
                (*header).state = ffi::lua_newstate(arena::reallocate, header.cast());
                ffi::lua_atpanic((*header).state, unprotected_error);
            }
            let state = (*header).state;
            Lua { state, shared }
        }
    }

    // ---- the task

    pub(crate) fn input(&self) -> &[u8] {
        // SAFETY: the input changes only during `pause`, which needs `&mut self`.
        unsafe { &(*self.shared).input }
    }

    /// Hands the output to the caller, and waits for new input.
    pub(crate) fn pause(&mut self) {
        meter::pause();
    }

    pub(crate) fn settings(&self) -> Settings {
        // SAFETY: `shared` outlives the task, and only the running task uses it.
        unsafe { (*self.shared).settings.get() }
    }

    pub(crate) fn configure(&self, change: impl FnOnce(&mut Settings)) {
        let mut settings = self.settings();
        change(&mut settings);
        // SAFETY: `shared` outlives the task, and only the running task uses it.
        unsafe { (*self.shared).settings.set(settings) };
    }

    pub(crate) fn charge(&self, blocks: usize) {
        meter::charge(blocks);
    }

    // ---- the output

    pub(crate) fn clear_output(&self) {
        // SAFETY: `shared` outlives the task, and no method returns a reference into the output.
        unsafe { (*self.shared).output.clear() };
    }

    pub(crate) fn write(&self, bytes: &[u8]) {
        self.charge(2 + bytes.len() / 4);
        // SAFETY: no method returns a reference into the output, so `bytes` cannot overlap it.
        let output = unsafe { &mut (*self.shared).output };
        if output.len() + bytes.len() > OUTPUT_BYTES {
            meter::stop(Limit::Memory);
        }
        output.extend_from_slice(bytes);
    }

    /// For `write!`, with up to 256 bytes.
    pub(crate) fn write_fmt(&self, text: Arguments) {
        self.charge(20);
        self.write(format(text, &mut [0; 256]));
    }

    /// Writes a number like C's `%.*g`.
    pub(crate) fn write_number(&self, number: f64, digits: i32) {
        self.write(self.format_number(number, digits, &mut [0; 32]));
    }

    pub(crate) fn format_number<'b>(
        &self,
        number: f64,
        digits: i32,
        room: &'b mut [u8; 32],
    ) -> &'b [u8] {
        let whole = number as i64;
        if whole as f64 == number && whole != 0 && (whole.unsigned_abs().ilog10() as i32) < digits {
            self.charge(20);
            return format(format_args!("{whole}"), room);
        }
        self.charge(400);
        let place = room.as_mut_ptr().cast();
        // SAFETY: the arguments match the format, and at most `room.len()` bytes are written.
        let size = unsafe { libc::snprintf(place, room.len(), c"%.*g".as_ptr(), digits, number) };
        &room[..(size.max(0) as usize).min(room.len() - 1)]
    }

    /// Pushes the output as a string, and clears it.
    pub(crate) fn push_output(&self) {
        // SAFETY: Lua copies the bytes, and nothing writes to the output meanwhile.
        self.push_bytes(unsafe { &(*self.shared).output });
        self.clear_output();
    }

    // ---- reading values

    pub(crate) fn top(&self) -> i32 {
        // SAFETY: `state` is live, and this only reads its stack.
        unsafe { ffi::lua_gettop(self.state) }
    }

    pub(crate) fn type_of(&self, index: i32) -> Type {
        // SAFETY: `state` is live, and this only reads its stack.
        match unsafe { ffi::lua_type(self.state, index) } {
            ffi::LUA_TNONE | ffi::LUA_TNIL => Type::Nil,
            ffi::LUA_TBOOLEAN => Type::Boolean,
            ffi::LUA_TLIGHTUSERDATA => Type::Null,
            ffi::LUA_TNUMBER => Type::Number,
            ffi::LUA_TSTRING => Type::String,
            ffi::LUA_TTABLE => Type::Table,
            _ => Type::Code,
        }
    }

    pub(crate) fn type_name(&self, index: i32) -> &'static str {
        // SAFETY: `state` is live, and the names of types are static C strings.
        let name = unsafe { CStr::from_ptr(ffi::luaL_typename(self.state, index)) };
        name.to_str().unwrap_or("?")
    }

    pub(crate) fn is_true(&self, index: i32) -> bool {
        // SAFETY: `state` is live, and this only reads its stack.
        unsafe { ffi::lua_toboolean(self.state, index) != 0 }
    }

    /// Whether it is a number, or a string that converts to one.
    pub(crate) fn is_number(&self, index: i32) -> bool {
        // SAFETY: `state` is live, and this only reads its stack.
        unsafe { ffi::lua_isnumber(self.state, index) != 0 }
    }

    pub(crate) fn number(&self, index: i32) -> f64 {
        // SAFETY: `state` is live, and this only reads its stack.
        unsafe { ffi::lua_tonumber(self.state, index) }
    }

    /// The bytes of a string, for as long as it is on the stack. A number becomes a string; other values give nothing.
    pub(crate) fn bytes(&self, index: i32) -> &[u8] {
        let mut size = 0;
        // SAFETY: `state` is live, and `size` is a valid place for the length.
        let start = unsafe { ffi::lua_tolstring(self.state, index, &mut size) };
        match start.is_null() {
            true => &[],
            // SAFETY: Lua keeps these `size` bytes while the string is on the stack.
            false => unsafe { slice::from_raw_parts(start.cast(), size) },
        }
    }

    /// Where a table, function or coroutine lies in the arena.
    pub(crate) fn offset(&self, index: i32) -> u32 {
        // SAFETY: `state` is live, and the pointer is never followed.
        unsafe { ffi::lua_topointer(self.state, index).addr() as u32 }
    }

    /// Raises Lua's usual error unless the argument is a number.
    pub(crate) fn number_argument(&self, index: i32) -> f64 {
        // SAFETY: `state` is live, and Lua checks the argument.
        unsafe { ffi::luaL_checknumber(self.state, index) }
    }

    /// Raises Lua's usual error unless the argument is a string or a number.
    pub(crate) fn bytes_argument(&self, index: i32) -> &[u8] {
        // SAFETY: `state` is live, Lua checks the argument, and the length may be null.
        unsafe { ffi::luaL_checklstring(self.state, index, ptr::null_mut()) };
        self.bytes(index)
    }

    /// Raises Lua's usual error for a bad argument.
    pub(crate) fn reject_argument(&self, index: i32, reason: Arguments) -> ! {
        let mut text = [0; 128];
        format(reason, &mut text[..127]);
        // SAFETY: `state` is live, and the last byte of the text is still zero.
        unsafe { ffi::luaL_argerror(self.state, index, text.as_ptr().cast()) };
        unreachable!("an error of Lua does not return")
    }

    // ---- pushing values

    /// Makes room for the values of one more level of nesting. Returns false if the stack is full.
    pub(crate) fn has_room(&self) -> bool {
        unsafe { ffi::lua_checkstack(self.state, 8) != 0 }
    }

    pub(crate) fn reserve(&self) {
        if !self.has_room() {
            self.raise(format_args!("stack overflow"));
        }
    }

    pub(crate) fn push_nil(&self) {
        unsafe { ffi::lua_pushnil(self.state) };
    }

    pub(crate) fn push_null(&self) {
        unsafe { ffi::lua_pushlightuserdata(self.state, ptr::null_mut()) };
    }

    pub(crate) fn push_boolean(&self, value: bool) {
        unsafe { ffi::lua_pushboolean(self.state, value.into()) };
    }

    pub(crate) fn push_number(&self, value: f64) {
        unsafe { ffi::lua_pushnumber(self.state, value) };
    }

    pub(crate) fn push_bytes(&self, bytes: &[u8]) {
        unsafe { ffi::lua_pushlstring(self.state, bytes.as_ptr().cast(), bytes.len()) };
    }

    pub(crate) fn push_copy(&self, index: i32) {
        unsafe { ffi::lua_pushvalue(self.state, index) };
    }

    /// A table with room for a list of this length.
    pub(crate) fn push_table(&self, length: usize) {
        unsafe { ffi::lua_createtable(self.state, length.min(1 << 20) as c_int, 0) };
    }

    pub(crate) fn push_function(&self, function: Function) {
        unsafe extern "C-unwind" fn call(state: *mut ffi::lua_State) -> c_int {
            unsafe {
                let upvalue = |index| ffi::lua_touserdata(state, ffi::lua_upvalueindex(index));
                let function = std::mem::transmute::<*mut c_void, Function>(upvalue(1));
                let shared = upvalue(2).cast();
                function(&mut Lua { state, shared })
            }
        }
        unsafe {
            ffi::lua_pushlightuserdata(self.state, function as *mut c_void);
            ffi::lua_pushlightuserdata(self.state, self.shared.cast());
            ffi::lua_pushcclosure(self.state, call, 2);
        }
    }

    /// Inserts the top value at this index.
    pub(crate) fn move_to(&self, index: i32) {
        unsafe { ffi::lua_insert(self.state, index) };
    }

    pub(crate) fn pop(&self, count: i32) {
        unsafe { ffi::lua_pop(self.state, count) };
    }

    // ---- tables

    fn table(&self, index: i32) -> i32 {
        assert_eq!(self.type_of(index), Type::Table);
        index
    }

    /// Pushes `table[name]`, and returns its type. The index of the table must be positive.
    pub(crate) fn push_field(&self, table: i32, name: &str) -> Type {
        self.push_bytes(name.as_bytes());
        unsafe { ffi::lua_rawget_(self.state, self.table(table)) };
        self.type_of(-1)
    }

    /// Pushes `table[position]`, and returns its type.
    pub(crate) fn push_item(&self, table: i32, position: i32) -> Type {
        unsafe { ffi::lua_rawgeti_(self.state, self.table(table), position) };
        self.type_of(-1)
    }

    /// Moves the top value into the table below it.
    pub(crate) fn set_field(&self, name: &str) {
        self.push_bytes(name.as_bytes());
        self.move_to(-2);
        self.set_entry();
    }

    /// Moves the top value into the table below it.
    pub(crate) fn set_item(&self, position: i32) {
        unsafe { ffi::lua_rawseti_(self.state, self.table(-2), position) };
    }

    /// Moves a key and a value into the table below them.
    pub(crate) fn set_entry(&self) {
        unsafe { ffi::lua_rawset(self.state, self.table(-3)) };
    }

    /// Calls `visit` with the indices of each key and value, until it returns false. It must leave the key as it is.
    pub(crate) fn all_entries(&self, table: i32, mut visit: impl FnMut(i32, i32) -> bool) -> bool {
        let (table, key) = (self.table(table), self.top() + 1);
        self.push_nil();
        while unsafe { ffi::lua_next(self.state, table) } != 0 {
            if !visit(key, key + 1) {
                self.pop(2);
                return false;
            }
            self.pop(1);
        }
        true
    }

    pub(crate) fn for_each_entry(&self, table: i32, mut visit: impl FnMut(i32, i32)) {
        self.all_entries(table, |key, value| {
            visit(key, value);
            true
        });
    }

    // ---- code

    /// Opens the libraries that cannot reach outside, except for some functions of the base library.
    pub(crate) fn open_libraries(&mut self) {
        for open in [
            ffi::luaopen_base,
            ffi::luaopen_table,
            ffi::luaopen_string,
            ffi::luaopen_math,
        ] {
            unsafe {
                ffi::lua_pushcfunction(self.state, open);
                ffi::lua_call(self.state, 0, 0);
            }
        }
    }

    /// Pushes the function, or else an error message. Bytecode can corrupt memory, so it is refused.
    pub(crate) fn compile(&self, source: &[u8], name: &CStr) -> bool {
        if source.starts_with(b"\x1b") {
            self.push_bytes(b"bytecode cannot be loaded");
            return false;
        }
        let start = source.as_ptr().cast();
        unsafe { ffi::luaL_loadbuffer(self.state, start, source.len(), name.as_ptr()) == 0 }
    }

    /// Replaces a function and its arguments by its result, or else by the error. `handler` is an index, or 0.
    pub(crate) fn call(&mut self, arguments: i32, handler: i32) -> bool {
        unsafe { ffi::lua_pcall(self.state, arguments, 1, handler) == 0 }
    }

    /// Pushes what the value's `__tostring` gives, if it has one.
    pub(crate) fn call_tostring(&mut self, index: i32) -> bool {
        unsafe { ffi::luaL_callmeta(self.state, index, c"__tostring".as_ptr()) != 0 }
    }

    /// The line of the innermost running function from the source with this name.
    pub(crate) fn line_in(&self, name: &CStr) -> Option<i32> {
        let mut frame: ffi::lua_Debug = unsafe { std::mem::zeroed() };
        (1..10).find_map(|level| unsafe {
            let is_found = ffi::lua_getstack(self.state, level, &mut frame) != 0
                && ffi::lua_getinfo(self.state, c"Sl".as_ptr(), &mut frame) != 0
                && libc::strcmp(frame.source, name.as_ptr()) == 0;
            is_found.then_some(frame.currentline)
        })
    }

    /// Raises the top value as an error.
    pub(crate) fn raise_value(&self) -> ! {
        unsafe { ffi::lua_error(self.state) }
    }

    /// Raises a message, behind the place of the call.
    pub(crate) fn raise(&self, message: Arguments) -> ! {
        unsafe { ffi::luaL_where(self.state, 1) };
        self.push_bytes(format(message, &mut [0; 256]));
        unsafe { ffi::lua_concat(self.state, 2) };
        self.raise_value()
    }
}

/// As much of the text as fits.
fn format<'b>(text: Arguments, room: &'b mut [u8]) -> &'b [u8] {
    let mut rest = &mut *room;
    let _ = rest.write_fmt(text);
    let unused = rest.len();
    &room[..room.len() - unused]
}
