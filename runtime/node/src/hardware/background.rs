//! The thread that checks the machine code.

use crate::setup::Scrubbing;
use crate::watchdog;
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::code::Pages;
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// A check of the code takes several milliseconds, so it is not worth doing more often.
const SHORTEST_CODE_PERIOD: Duration = Duration::from_secs(1);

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
    pub(super) fn start(scrubbing: &Scrubbing, log: &Logbook) -> io::Result<Background> {
        let findings = Arc::new(Findings::default());
        let (keeps_checking_code, stopped) = channel();
        if cfg!(target_os = "linux") && scrubbing.checks_code && !scrubbing.memory.is_zero() {
            let period = scrubbing.memory.max(SHORTEST_CODE_PERIOD);
            let (findings, log) = (findings.clone(), log.clone());
            watchdog::spawn("scrub-code", move || {
                if let Err(error) = check_code(period, &findings, &stopped) {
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

fn check_code(period: Duration, findings: &Findings, stopped: &Receiver<()>) -> io::Result<()> {
    let mut code = Pages::open()?;
    loop {
        if let Some(damage) = code.check(&watchdog::beat)? {
            findings.damaged_code.get_or_init(|| damage);
            return Ok(());
        }
        *findings
            .last_pass
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = Some(SystemTime::now());
        let passed = Instant::now();
        while passed.elapsed() < period {
            let waited = watchdog::rest(|| stopped.recv_timeout(watchdog::LONGEST_REST));
            if waited != Err(RecvTimeoutError::Timeout) {
                return Ok(());
            }
        }
    }
}
