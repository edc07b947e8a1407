//! The checker that runs and nodes share. Each starts a thread for [`Checker::watch`], and decides what a finding means.

use super::Pages;
use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The pause between two checks. Wrong results can leave for this long.
const PERIOD: Duration = Duration::from_secs(2);

/// Why a check did not pass.
#[derive(Debug)]
pub enum Finding {
    /// Names the file and the page.
    Changed(String),
    /// The pages could not be read.
    Unreadable(io::Error),
}

pub struct Checker(Mutex<Pages>);

impl Checker {
    /// Takes the checksums of the pages that are in memory. Returns `None` on other systems than Linux.
    pub fn start() -> io::Result<Option<Checker>> {
        if !cfg!(target_os = "linux") {
            return Ok(None);
        }
        let mut pages = Pages::open()?;
        pages.add_new()?;
        Ok(Some(Checker(Mutex::new(pages))))
    }

    /// Takes the checksums of the pages that the system has loaded since the last call.
    pub fn add_new(&self) -> Result<(), Finding> {
        self.inspect(Pages::add_new)
    }

    /// Calls `beat` for each page.
    pub fn check(&self, beat: &dyn Fn()) -> Result<(), Finding> {
        self.inspect(|pages| pages.check(beat))
    }

    /// Repeats the check until it fails. Before each check, `rest` waits for the given time, and returns whether to go on.
    pub fn watch(
        &self,
        beat: &dyn Fn(),
        mut rest: impl FnMut(Duration) -> bool,
    ) -> Result<(), Finding> {
        while rest(PERIOD) {
            self.check(beat)?;
        }
        Ok(())
    }

    fn inspect(
        &self,
        find_change: impl FnOnce(&mut Pages) -> io::Result<Option<String>>,
    ) -> Result<(), Finding> {
        let mut pages = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match find_change(&mut pages).map_err(Finding::Unreadable)? {
            Some(change) => Err(Finding::Changed(change)),
            None => Ok(()),
        }
    }
}
