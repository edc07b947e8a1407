//! Looks for damage that no handler would meet, and tells the operator about all damage.
//!
//! The loop compares the states in small steps. A background thread checks the machine code, and the core checks the files.

mod background;
mod faults;
mod pace;

use crate::cores;
use crate::setup::Setup;
use background::Background;
pub use faults::RECENT_FAULTS;
use faults::{Faults, Repaired};
use pace::Pace;
use pasc_core::error::Halt;
use pasc_core::logbook::Logbook;
use pasc_core::processes::Processes;
use pasc_core::system::Level;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

pub(crate) struct Hardware {
    pace: Option<Pace>,
    /// The process and page at which the pass continues.
    next: (usize, usize),
    last_pass: Option<SystemTime>,
    background: Background,
    faults: Faults,
    lost_core: Option<String>,
    log: Logbook,
}

/// The part of `/status` about the hardware.
#[derive(Clone, Default, Serialize)]
pub(crate) struct HardwareStatus {
    /// When the last complete pass over the `state`, the `code` and the `files` ended, in seconds since 1970.
    pub(crate) scrubbed: BTreeMap<&'static str, u64>,
    pub(crate) repairs: Vec<Repaired>,
    /// The faults in memory that the node has survived without a restart.
    pub(crate) faults: u64,
    /// Whether faults have reached their limit.
    pub(crate) faulty: bool,
    /// The processors of lane A and lane B.
    pub(crate) cores: Option<[usize; 2]>,
}

impl Hardware {
    pub(crate) fn start(setup: &Setup, log: &Logbook) -> io::Result<Hardware> {
        let period = Some(setup.scrub_memory).filter(|period| !period.is_zero());
        Ok(Hardware {
            pace: period.map(Pace::new),
            next: (0, 0),
            // Recovery has just compared the copies.
            last_pass: Some(SystemTime::now()),
            background: Background::start(setup, log)?,
            faults: Faults::new(setup.max_faults, setup.restarts, log),
            lost_core: None,
            log: log.clone(),
        })
    }

    /// When the next step is due.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.pace.as_ref().map(Pace::deadline)
    }

    /// Takes the next step if it is due, and reports what the processes have found.
    pub(crate) fn step(&mut self, processes: &mut Processes) -> Result<(), Halt> {
        if let Some(pace) = &mut self.pace
            && let Some(mut budget) = pace.take(|| processes.pages())
        {
            let (mut process, mut page) = self.next;
            while budget > 0 && process < processes.count() {
                let pages = processes.machine(process).pages();
                // A copy from a peer may be smaller than the state that it has replaced.
                page = page.min(pages);
                let end = pages.min(page + budget);
                processes.scrub(process, page..end)?;
                budget -= end.saturating_sub(page);
                (process, page) = if end < pages {
                    (process, end)
                } else {
                    (process + 1, 0)
                };
            }
            if process == processes.count() {
                (process, self.last_pass) = (0, Some(SystemTime::now()));
            }
            self.next = (process, page);
        }
        self.report_damage(processes);
        Ok(())
    }

    pub(crate) fn report_damage(&mut self, processes: &mut Processes) {
        for process in 0..processes.count() {
            let found = processes.machine(process).take_damage();
            if !found.is_empty() {
                let address = processes[process].address().to_owned();
                self.faults
                    .report(&address, processes.machine(process), &found);
            }
        }
    }

    /// Called every second.
    pub(crate) fn tick(&mut self) {
        self.faults.forget_old();
        self.lost_core = cores::pin_lanes().err();
        if let Some(problem) = self.problem() {
            self.log.remind(Level::Error, &problem);
        }
    }

    /// Called before each turn, so that no input is handled by code that is known to be damaged.
    pub(crate) fn check_code(&self) -> Result<(), Halt> {
        match self.background.damaged_code() {
            Some(why) => Err(Halt::Corrupted(why.to_owned())),
            None => Ok(()),
        }
    }

    pub(crate) fn has_damaged_code(&self) -> bool {
        self.background.damaged_code().is_some()
    }

    pub(crate) fn report_damaged_request(&mut self) {
        self.faults.report_request();
    }

    /// Whether the machine counts as faulty, if that has changed since the last call.
    pub(crate) fn take_verdict(&mut self) -> Option<bool> {
        self.faults.take_verdict()
    }

    /// Why the node is not ready.
    pub(crate) fn problem(&self) -> Option<String> {
        self.faults.problem().or_else(|| self.lost_core.clone())
    }

    pub(crate) fn status(&self, files_checked: Option<u64>) -> HardwareStatus {
        let code = self.background.last_pass();
        let files = files_checked.map(|time| UNIX_EPOCH + Duration::from_micros(time));
        let passes = [("state", self.last_pass), ("code", code), ("files", files)];
        let seconds = |(part, pass): (_, Option<SystemTime>)| {
            Some((part, pass?.duration_since(UNIX_EPOCH).ok()?.as_secs()))
        };
        HardwareStatus {
            scrubbed: passes.into_iter().filter_map(seconds).collect(),
            repairs: self.faults.repairs(),
            faults: self.faults.count(),
            faulty: self.faults.problem().is_some(),
            cores: cores::lane_cores(),
        }
    }
}
