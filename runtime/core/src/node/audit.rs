//! Checks the variables that are too large, or too rarely used, to check at each use.

use crate::processes::Processes;
use crate::routes::Routes;
use pasc_host::guard::Damaged;

/// How many timers and routes are audited per second, on average. With more, audits become rarer.
const ENTRIES_PER_TICK: usize = 100_000;

#[derive(Default)]
pub struct Audit {
    /// The checksum of the settings that never change. The others are [`Guarded`](pasc_host::guard::Guarded).
    settings: u64,
    /// How many ticks to skip before timers and routes are audited again.
    skips: u8,
}

impl Audit {
    pub fn new(settings: u64) -> Audit {
        Audit { settings, skips: 0 }
    }

    pub fn check_settings(&self, settings: u64) -> Result<(), Damaged> {
        let is_intact = settings == self.settings;
        is_intact
            .then_some(())
            .ok_or(Damaged("a setting of the node"))
    }

    pub(super) fn tick(
        &mut self,
        settings: u64,
        routes: &Routes,
        processes: &Processes,
    ) -> Result<(), Damaged> {
        self.check_settings(settings)?;
        if let Some(skips) = self.skips.checked_sub(1) {
            self.skips = skips;
            return Ok(());
        }
        let entries = routes.audit()? + processes.audit_timers()?;
        self.skips = u8::try_from(entries / ENTRIES_PER_TICK).unwrap_or(u8::MAX);
        Ok(())
    }
}
