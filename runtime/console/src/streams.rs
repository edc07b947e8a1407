//! Whether stdin and stdout were open when the process started.
//!
//! Rust opens `/dev/null` in place of a closed one before `main`. Results would vanish there, and a trace
//! from there would be empty, both without an error. So this looks earlier.

use std::sync::atomic::{AtomicBool, Ordering};

static STDOUT_IS_CLOSED: AtomicBool = AtomicBool::new(false);

/// Whether the process was started without a stdout.
pub(crate) fn stdout_is_closed() -> bool {
    STDOUT_IS_CLOSED.load(Ordering::Relaxed)
}

#[cfg(unix)]
#[allow(
    unsafe_code,
    reason = "the standard library offers nothing that runs before `main`"
)]
mod before_main {
    use super::{Ordering, STDOUT_IS_CLOSED};

    // SAFETY: the section holds pointers to functions like this one, which the system calls before `main`.
    #[used]
    #[cfg_attr(
        target_vendor = "apple",
        unsafe(link_section = "__DATA,__mod_init_func")
    )]
    #[cfg_attr(not(target_vendor = "apple"), unsafe(link_section = ".init_array"))]
    static LOOK: extern "C" fn() = look;

    extern "C" fn look() {
        // SAFETY: the calls take numbers and a constant string. The standard library is not used yet.
        unsafe {
            let is_closed = |descriptor| libc::fcntl(descriptor, libc::F_GETFD) == -1;
            if is_closed(0) {
                // Gets the number 0. Reading a folder fails.
                libc::open(c"/".as_ptr(), libc::O_RDONLY);
            }
            STDOUT_IS_CLOSED.store(is_closed(1), Ordering::Relaxed);
        }
    }
}
