//! Lets `pasc inject --level run` tell the start-up of a run, its records and its end apart.

/// If this environment variable is set, a run stops itself before and after its records, until it gets `SIGCONT`.
pub const VARIABLE: &str = "PASC_PAUSE_FOR_INJECTOR";

pub fn for_injector() {
    #[cfg(unix)]
    if std::env::var_os(VARIABLE).is_some() {
        // The injector notices a missing pause.
        let _ = signal_hook::low_level::raise(signal_hook::consts::SIGSTOP);
    }
}
