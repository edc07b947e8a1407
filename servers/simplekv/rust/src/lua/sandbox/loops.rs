//! Finds out how many rounds a script's `for` loops have left, if they go over numbers or an array.
//!
//! A task can run out of time anywhere in Lua's code, where its stack may be halfway through a change. So a hook looks at the next instruction.

use super::arena::Header;
use mlua_sys as ffi;
use std::ffi::{CStr, c_int};

/// The search gives up on a script whose calls nest more deeply.
const MAX_LEVELS: c_int = 50;

/// Removes itself, and leaves its finding in the header of the arena.
pub(super) unsafe extern "C-unwind" fn hook(state: *mut ffi::lua_State, _: *mut ffi::lua_Debug) {
    let mut header = std::ptr::null_mut();
    // SAFETY: Lua calls a hook with a live thread, and the data of its allocator is the header.
    unsafe {
        ffi::lua_sethook(state, None, 0, 0);
        ffi::lua_getallocf(state, &mut header);
        (*header.cast::<Header>()).rounds_left = rounds_left(state);
    }
}

/// The rounds of the outermost loop. Inner loops add a fraction of one.
unsafe fn rounds_left(state: *mut ffi::lua_State) -> Option<f64> {
    // SAFETY: a frame is plain data, and a hook has room for the one value that is pushed at a time.
    unsafe {
        let mut frame: ffi::lua_Debug = std::mem::zeroed();
        let levels =
            (0..MAX_LEVELS).find(|level| ffi::lua_getstack(state, *level, &mut frame) == 0)?;
        let (mut total, mut weight) = (None, 1.0);
        for level in (0..levels).rev() {
            ffi::lua_getstack(state, level, &mut frame);
            // Each loop has three hidden variables in a row.
            let (mut index, mut limit) = (0.0, 0.0);
            for number in 1.. {
                let name = ffi::lua_getlocal(state, &frame, number);
                if name.is_null() {
                    break;
                }
                let (value, is_number) = (
                    ffi::lua_tonumber(state, -1),
                    ffi::lua_isnumber(state, -1) != 0,
                );
                let mut step = None;
                match CStr::from_ptr(name).to_bytes() {
                    b"(for index)" => index = value,
                    b"(for limit)" => limit = value,
                    b"(for step)" => step = Some(value),
                    b"(for state)" if ffi::lua_istable(state, -1) != 0 => {
                        limit = ffi::lua_rawlen(state, -1) as f64
                    }
                    b"(for state)" => limit = 0.0,
                    b"(for control)" if is_number && (1.0..=limit).contains(&value) => {
                        (index, step) = (value, Some(1.0))
                    }
                    _ => {}
                }
                ffi::lua_pop(state, 1);
                if let Some(step) = step {
                    let left = (limit - index) / step;
                    if total.is_some() {
                        // Lua forgets where a loop began. Most begin near zero.
                        weight /= left.max(limit / step) + 1.0;
                    }
                    total = Some(total.unwrap_or(0.0) + weight * left);
                }
            }
        }
        total
    }
}
