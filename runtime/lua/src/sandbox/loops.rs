//! Finds out how many rounds a script's numeric `for` loops have left.
//!
//! A task can run out of time anywhere in Lua's code, where its stack may be halfway through a change. So a hook looks at the next instruction.

use super::arena::Header;
use mlua_sys as ffi;
use std::ffi::{CStr, c_int};

/// The search gives up on a script whose calls nest more deeply.
const MOST_LEVELS: c_int = 50;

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
            (0..MOST_LEVELS).find(|level| ffi::lua_getstack(state, *level, &mut frame) == 0)?;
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
                match CStr::from_ptr(name).to_bytes() {
                    b"(for index)" => index = ffi::lua_tonumber(state, -1),
                    b"(for limit)" => limit = ffi::lua_tonumber(state, -1),
                    b"(for step)" => {
                        let step = ffi::lua_tonumber(state, -1);
                        let left = (limit - index) / step;
                        if total.is_some() {
                            // Lua forgets where a loop began. Most begin near zero.
                            weight /= left.max(limit / step) + 1.0;
                        }
                        total = Some(total.unwrap_or(0.0) + weight * left);
                    }
                    _ => {}
                }
                ffi::lua_pop(state, 1);
            }
        }
        total
    }
}
