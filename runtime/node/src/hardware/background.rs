//! The threads that check the machine code and the files.

use super::code::Code;
use crate::journal::{Cut, FileChecker, Journal};
use crate::logbook::Logbook;
use crate::setup::{Level, Scrubbing};
use crate::watchdog;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// A check of the code takes several milliseconds, so it is not worth doing more often.
const SHORTEST_CODE_PERIOD: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Findings {
    /// Of the code, and of the files.
    last_passes: Mutex<[Option<SystemTime>; 2]>,
    damaged_code: OnceLock<String>,
    is_reading_files: AtomicBool,
}

impl Findings {
    fn note_pass(&self, part: usize) {
        let passes = self.last_passes.lock();
        passes.unwrap_or_else(PoisonError::into_inner)[part] = Some(SystemTime::now());
    }
}

/// Dropping it ends the threads.
pub(super) struct Background {
    findings: Arc<Findings>,
    _keeps_checking_code: Sender<()>,
    cuts: Option<Sender<io::Result<Cut>>>,
    files_period: Duration,
    files_checked: Instant,
}

impl Background {
    pub(super) fn start(
        scrubbing: &Scrubbing,
        journal: &Journal,
        log: &Logbook,
    ) -> io::Result<Background> {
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
        let mut cuts = None;
        if let Some(checker) = journal
            .file_checker()
            .filter(|_| !scrubbing.files.is_zero())
        {
            let ((sender, receiver), findings) = (channel(), findings.clone());
            watchdog::spawn("scrub-files", move || {
                check_files(&checker, &findings, receiver)
            })?;
            cuts = Some(sender);
        }
        Ok(Background {
            findings,
            _keeps_checking_code: keeps_checking_code,
            cuts,
            files_period: scrubbing.files,
            // The start has just read them all.
            files_checked: Instant::now(),
        })
    }

    pub(super) fn check_files_if_due(&mut self, journal: &mut Journal) {
        if let Some(cuts) = &self.cuts
            && self.files_checked.elapsed() >= self.files_period
            && !self.findings.is_reading_files.swap(true, Ordering::SeqCst)
        {
            self.files_checked = Instant::now();
            journal.notes().inspect(|notes| notes.check());
            let cuts = cuts.clone();
            journal.cut(Box::new(move |cut| _ = cuts.send(cut)));
        }
    }

    pub(super) fn damaged_code(&self) -> Option<&str> {
        self.findings.damaged_code.get().map(String::as_str)
    }

    pub(super) fn last_passes(&self) -> [Option<SystemTime>; 2] {
        let passes = self.findings.last_passes.lock();
        *passes.unwrap_or_else(PoisonError::into_inner)
    }
}

fn check_code(period: Duration, findings: &Findings, stopped: &Receiver<()>) -> io::Result<()> {
    let mut code = Code::open()?;
    loop {
        if let Some(damage) = code.check()? {
            findings.damaged_code.get_or_init(|| damage);
            return Ok(());
        }
        findings.note_pass(0);
        let passed = Instant::now();
        while passed.elapsed() < period {
            let waited = watchdog::rest(|| stopped.recv_timeout(watchdog::LONGEST_REST));
            if waited != Err(RecvTimeoutError::Timeout) {
                return Ok(());
            }
        }
    }
}

fn check_files(checker: &FileChecker, findings: &Findings, cuts: Receiver<io::Result<Cut>>) {
    while let Ok(cut) = watchdog::receive(&cuts) {
        if checker.check(cut) {
            findings.note_pass(1);
        }
        findings.is_reading_files.store(false, Ordering::SeqCst);
    }
}
