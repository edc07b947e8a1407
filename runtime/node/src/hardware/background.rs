//! The thread that checks the machine code.

use crate::setup::Setup;
use crate::watchdog;
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::code::{Checker, Finding};
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime};

#[derive(Default)]
struct Findings {
    last_pass: Mutex<Option<SystemTime>>,
    damaged_code: OnceLock<String>,
}

/// Dropping it ends the thread.
pub(super) struct Background {
    findings: Arc<Findings>,
    _keeps_checking_code: Sender<()>,
}

impl Background {
    pub(super) fn start(setup: &Setup, log: &Logbook) -> io::Result<Background> {
        let findings = Arc::new(Findings::default());
        let (keeps_checking_code, stopped) = channel();
        if !setup.settings.is_embedded && !setup.scrub_memory.is_zero() {
            let (findings, log) = (findings.clone(), log.clone());
            watchdog::spawn("scrub-code", move || {
                if let Err(error) = check_code(&findings, &stopped) {
                    log.write(
                        Level::Warning,
                        &format!("cannot check the machine code: {error}"),
                    );
                }
            })?;
        }

        Ok(Background {
            findings,
            _keeps_checking_code: keeps_checking_code,
        })
    }

    pub(super) fn damaged_code(&self) -> Option<&str> {
        self.findings.damaged_code.get().map(String::as_str)
    }

    pub(super) fn last_pass(&self) -> Option<SystemTime> {
        *self
            .findings
            .last_pass
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

fn check_code(findings: &Findings, stopped: &Receiver<()>) -> io::Result<()> {
    let Some(checker) = Checker::start()? else {
        return Ok(());
    };
    let rest = |time| {
        *findings
            .last_pass
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = Some(SystemTime::now());
        rest_unless_stopped(time, stopped)
    };
    match checker.watch(&watchdog::beat, rest) {
        Ok(()) => {}
        Err(Finding::Changed(change)) => _ = findings.damaged_code.set(change),
        Err(Finding::Unreadable(error)) => return Err(error),
    }
    Ok(())
}

/// Returns whether the node still runs.
fn rest_unless_stopped(time: Duration, stopped: &Receiver<()>) -> bool {
    let began = Instant::now();
    while began.elapsed() < time {
        let waited = watchdog::rest(|| stopped.recv_timeout(watchdog::LONGEST_REST));
        if waited != Err(RecvTimeoutError::Timeout) {
            return false;
        }
    }
    true
}
