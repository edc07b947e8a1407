//! Credentials that follow their files.
//!
//! A thread compares the content of the files, so it does not matter how they are replaced, and a file system that hangs
//! does not stop the loop. New files are used once they have stopped changing, and never if they are worse than the old.

use super::credentials::{Credentials, Usage};
use super::pem::Pems;
use crate::setup::TlsFiles;
use crate::watchdog;
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

const POLL: Duration = Duration::from_millis(500);
/// The certificate in use is checked after this many polls.
const POLLS_PER_CHECK: u64 = 120;
/// The log names this many trusted certificates that cannot work.
const MAX_UNUSABLE_LINES: usize = 10;

pub(crate) struct Watched {
    files: TlsFiles,
    usage: Usage,
    current: Mutex<Arc<Credentials>>,
    log: Logbook,
}

impl Watched {
    /// Fails if the files are unusable. A certificate that others will refuse is only logged, so that the node is
    /// running when a better one arrives.
    pub(crate) fn start(
        files: TlsFiles,
        usage: Usage,
        log: &Logbook,
    ) -> Result<Arc<Watched>, String> {
        let watched = Arc::new(Watched {
            current: Mutex::new(Arc::new(Credentials::load(&files, usage.clone())?)),
            files,
            usage,
            log: log.clone(),
        });
        watched.report_new_files();
        let weak = Arc::downgrade(&watched);
        let started = watchdog::spawn("tls", move || watch(&weak));
        started.map_err(|error| format!("certificates cannot be watched: {error}"))?;
        Ok(watched)
    }

    pub(crate) fn current(&self) -> Arc<Credentials> {
        self.lock().clone()
    }

    fn lock(&self) -> MutexGuard<'_, Arc<Credentials>> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn reload(&self, pems: Pems) -> Result<(), String> {
        let old = self.current();
        if pems == *old.pems() {
            return Ok(());
        }
        let new = Credentials::new(pems, self.usage.clone())?;
        new.check_own().or_else(|flaw| match old.check_own() {
            Ok(()) => Err(flaw),
            Err(_) => Ok(()),
        })?;
        let text = format!("reloaded {} and its TLS files", new.file().display());
        *self.lock() = Arc::new(new);
        self.log.write(Level::Info, &text);
        self.report_new_files();
        Ok(())
    }

    fn report_new_files(&self) {
        let current = self.current();
        let unusable = current.unusable_authorities().take(MAX_UNUSABLE_LINES);
        for text in unusable.chain(current.warn_of_weak_signature()) {
            self.log.remind(Level::Warning, &text);
        }
        self.report_flaws();
    }

    fn report_flaws(&self) {
        let current = self.current();
        match current.check_own() {
            Err(flaw) => self.log.remind(Level::Error, &flaw),
            Ok(()) => {
                for text in current.expiry_warnings() {
                    self.log.remind(Level::Warning, &text);
                }
            }
        }
    }
}

/// Runs until the credentials are dropped.
fn watch(watched: &Weak<Watched>) {
    let mut before = None;
    for poll in 1_u64.. {
        watchdog::sleep(POLL);
        let Some(watched) = watched.upgrade() else {
            return;
        };
        let found = Pems::read(&watched.files);
        if before.as_ref() == Some(&found)
            && let Err(why) = found.clone().and_then(|pems| watched.reload(pems))
        {
            let text = format!("still using the earlier TLS files, because {why}");
            watched.log.remind(Level::Error, &text);
        }
        before = Some(found);
        if poll % POLLS_PER_CHECK == 0 {
            watched.report_flaws();
        }
    }
}
