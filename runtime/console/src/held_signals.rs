//! Makes signals wait, so that a commit of several files is never cut in two.
//!
//! Blocking them would not do, because any other thread could still take one.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// While this exists, a signal that can be caught is only noted. Dropping it raises the signal again.
pub struct HeldSignals {
    #[cfg(unix)]
    _actions: unix::Replaced,
    /// The actions of signals belong to the whole process.
    _turn: MutexGuard<'static, ()>,
}

impl HeldSignals {
    pub fn begin() -> HeldSignals {
        static TURN: Mutex<()> = Mutex::new(());
        HeldSignals {
            _turn: TURN.lock().unwrap_or_else(PoisonError::into_inner),
            #[cfg(unix)]
            _actions: unix::Replaced::all(),
        }
    }
}

#[cfg(unix)]
#[allow(
    unsafe_code,
    reason = "no crate gives a signal its earlier action back"
)]
mod unix {
    use libc::{
        SIGABRT, SIGBUS, SIGCHLD, SIGFPE, SIGILL, SIGKILL, SIGSEGV, SIGSTOP, SIGSYS, SIGTRAP,
        c_int, sigaction,
    };
    use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

    const HIGHEST: c_int = 64;
    /// These cannot be caught, report a crash, or end nothing.
    const UNTOUCHED: [c_int; 10] = [
        SIGKILL, SIGSTOP, SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP, SIGCHLD,
    ];

    /// One bit for each signal.
    static ARRIVED: AtomicU64 = AtomicU64::new(0);

    fn bit_of(signal: c_int) -> u64 {
        1 << (signal % HIGHEST)
    }

    extern "C" fn note(signal: c_int) {
        ARRIVED.fetch_or(bit_of(signal), SeqCst);
    }

    /// The earlier action of each signal.
    pub(super) struct Replaced(Vec<(c_int, sigaction)>);

    impl Replaced {
        pub(super) fn all() -> Replaced {
            let replace = |signal| {
                // SAFETY: a `sigaction` may be all zeros, and the handler only uses an atomic. The call refuses unknown signals.
                unsafe {
                    let [mut new, mut old]: [sigaction; 2] = std::mem::zeroed();
                    new.sa_sigaction = note as extern "C" fn(c_int) as usize;
                    new.sa_flags = libc::SA_RESTART;
                    (sigaction(signal, &raw const new, &raw mut old) == 0).then_some((signal, old))
                }
            };
            let signals = (1..=HIGHEST).filter(|signal| !UNTOUCHED.contains(signal));
            Replaced(signals.filter_map(replace).collect())
        }
    }

    impl Drop for Replaced {
        fn drop(&mut self) {
            for (signal, action) in &self.0 {
                // SAFETY: the system has returned this action for this signal.
                unsafe { sigaction(*signal, action, std::ptr::null_mut()) };
            }
            let arrived = ARRIVED.swap(0, SeqCst);
            for (signal, _) in self
                .0
                .iter()
                .filter(|(signal, _)| arrived & bit_of(*signal) != 0)
            {
                // It fails only for an unknown signal.
                let _ = signal_hook::low_level::raise(*signal);
            }
        }
    }
}
