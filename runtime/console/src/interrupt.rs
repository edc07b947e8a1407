//! Lets a command finish its outputs after Ctrl-C, and then end by that signal, as shells expect.
//!
//! If the command is stuck, for example because nobody reads its output, a second Ctrl-C ends it at once.

use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

static IS_DEFERRED: AtomicBool = AtomicBool::new(false);
/// When the first signal arrived; 0 before that.
static REQUESTED_MS: AtomicU64 = AtomicU64::new(0);
/// A second copy, so that a flipped bit cannot pass for Ctrl-C.
static IS_REQUESTED: AtomicBool = AtomicBool::new(false);

/// While this exists, Ctrl-C only sets [`is_requested`]. Dropping it then ends the process.
pub struct Deferred(());

impl Deferred {
    pub fn begin() -> Deferred {
        IS_DEFERRED.store(true, Ordering::SeqCst);
        #[cfg(unix)]
        unix::catch();
        Deferred(())
    }
}

impl Drop for Deferred {
    fn drop(&mut self) {
        IS_DEFERRED.store(false, Ordering::SeqCst);
        #[cfg(unix)]
        if is_requested() {
            unix::end();
        }
    }
}

#[inline]
pub fn is_requested() -> bool {
    REQUESTED_MS.load(Ordering::SeqCst) != 0 && IS_REQUESTED.load(Ordering::SeqCst)
}

/// Stdin without a buffer, which would hide bytes from [`wait_for`].
pub fn stdin() -> io::Result<File> {
    #[cfg(unix)]
    let copy = std::os::fd::AsFd::as_fd(&io::stdin()).try_clone_to_owned();
    #[cfg(windows)]
    let copy = std::os::windows::io::AsHandle::as_handle(&io::stdin()).try_clone_to_owned();
    #[cfg(not(any(unix, windows)))]
    let copy: io::Result<File> = Err(io::ErrorKind::Unsupported.into());
    copy.map(File::from)
}

/// Waits until reading a file does not block, or until Ctrl-C, or until the deadline.
#[cfg_attr(not(unix), allow(unused_variables))]
pub fn wait_for(file: &File, deadline: Option<std::time::Instant>) {
    #[cfg(unix)]
    while !is_requested()
        && !unix::becomes_ready(file)
        && deadline.is_none_or(|it| std::time::Instant::now() < it)
    {}
}

#[cfg(unix)]
#[allow(
    unsafe_code,
    reason = "the standard library has no signal handlers and no `poll`"
)]
mod unix {
    use super::{File, IS_DEFERRED, IS_REQUESTED, Ordering, REQUESTED_MS, io};
    use signal_hook::consts::SIGINT;
    use signal_hook::low_level::{emulate_default_handler, register};
    use std::os::fd::AsRawFd;
    use std::sync::Once;
    use std::time::Instant;

    /// Signals that are closer together count as one, because `timeout` and similar tools send two.
    const SAME_REQUEST_MS: u64 = 250;
    /// A signal that arrives just before `poll` does not interrupt it.
    const POLL_MS: i32 = 200;

    pub(super) fn catch() {
        static CAUGHT: Once = Once::new();
        let start = Instant::now();
        let on_signal = move || {
            IS_REQUESTED.store(true, Ordering::SeqCst);
            let now = start.elapsed().as_millis() as u64 + 1;
            let earlier = REQUESTED_MS.compare_exchange(0, now, Ordering::SeqCst, Ordering::SeqCst);
            if !IS_DEFERRED.load(Ordering::SeqCst)
                || earlier.is_err_and(|first| now > first + SAME_REQUEST_MS)
            {
                end();
            }
        };
        if !crate::unfinished::signals::is_ignored(SIGINT) {
            // SAFETY: the handler only uses atomics, reads the clock, writes and raises the signal, which are all async-signal-safe.
            CAUGHT.call_once(|| drop(unsafe { register(SIGINT, on_signal) }));
        }
    }

    pub(super) fn end() {
        crate::output::mark_failure(true);
        let _ = emulate_default_handler(SIGINT);
    }

    /// An error counts as ready, so that the read reports it.
    pub(super) fn becomes_ready(file: &File) -> bool {
        let mut entry = libc::pollfd {
            fd: file.as_raw_fd(),
            events: libc::POLLIN,
            revents: 0,
        };
        // SAFETY: the pointer is to one valid entry.
        match unsafe { libc::poll(&raw mut entry, 1, POLL_MS) } {
            ..0 => io::Error::last_os_error().kind() != io::ErrorKind::Interrupted,
            ready => ready > 0,
        }
    }
}
