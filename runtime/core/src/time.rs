//! The clocks of a node, in microseconds.
//!
//! Elapsed time is counted by the monotonic clock, from where [`pasc_host::clock`] says that it continues. Wall time is
//! an offset to it, which may step either way.

use crate::system::System;
use pasc_host::clock::{Anchor, Reading, resume};
use pasc_host::guard::{Damaged, Guarded};
use std::hint::black_box;
use std::sync::Arc;

/// How far each call of [`Clock::slew`] moves elapsed time.
const SLEW: i64 = 500;
/// Processes hear of a new offset once it differs by this much.
const STEP: u64 = 5_000;
/// A new anchor is saved once the offset differs by this much.
const ANCHOR_STEP: u64 = 1_000_000;
/// How closely two measurements of the offset must agree.
const NOISE: u64 = 1_000;
const NAME: &str = "the clock";

pub struct Clock {
    setting: Guarded<Setting>,
    system: Arc<dyn System>,
}

#[derive(Clone, Hash)]
struct Setting {
    /// Elapsed time minus uptime.
    origin: u64,
    /// Wall time minus elapsed time, as the processes know it.
    offset: i64,
    /// The same in the last anchor.
    anchored: Option<i64>,
    follows_wall: bool,
}

impl Clock {
    pub(crate) fn new(
        system: &Arc<dyn System>,
        anchor: Option<&Anchor>,
        saved: u64,
        follows_wall: bool,
    ) -> Clock {
        let reading = reading(&**system);
        let now = resume(anchor, &reading, saved, follows_wall);
        debug_assert!(
            now >= saved,
            "elapsed time resumes before the last saved input"
        );
        debug_assert!(
            !follows_wall || now >= reading.wall,
            "elapsed time resumes behind the wall clock that it follows"
        );
        let setting = Setting {
            origin: now.wrapping_sub(reading.uptime),
            offset: reading.wall.wrapping_sub(now).cast_signed(),
            anchored: None,
            follows_wall,
        };
        Clock {
            setting: Guarded::new(NAME, setting),
            system: system.clone(),
        }
    }

    /// The elapsed time. It must pass [`Clock::confirm`] before anything that depends on it leaves the node.
    pub fn now(&self) -> u64 {
        self.setting
            .unchecked()
            .origin
            .wrapping_add(self.system.uptime())
    }

    /// Checks that the clock is intact, and reads it again to check that this time has really come.
    pub(crate) fn confirm(&self, time: u64) -> Result<(), Damaged> {
        let now = self
            .setting
            .get()?
            .origin
            .wrapping_add(self.system.uptime());
        let has_come = time <= now.saturating_add_signed(SLEW);
        has_come.then_some(()).ok_or(Damaged(NAME))
    }

    pub fn offset(&self) -> Result<i64, Damaged> {
        Ok(self.setting.get()?.offset)
    }

    /// Updates the offset if the wall clock has stepped, and returns by how much.
    pub fn step(&mut self) -> Result<Option<i64>, Damaged> {
        let (known, measured) = (self.offset()?, self.measure());
        // A single measurement is wrong if the thread was interrupted in it.
        if measured.abs_diff(known) < STEP || black_box(&*self).measure().abs_diff(measured) > NOISE
        {
            return Ok(None);
        }
        self.setting.change(|setting| setting.offset = measured)?;
        Ok(Some(measured - known))
    }

    fn measure(&self) -> i64 {
        self.system
            .wall_time()
            .wrapping_sub(self.now())
            .cast_signed()
    }

    /// Nudges elapsed time towards wall time, if a program may be using it as the date. Called once a second.
    pub(crate) fn slew(&mut self) -> Result<(), Damaged> {
        let correction = self.measure().clamp(-SLEW, SLEW);
        self.setting.change(|setting| {
            if setting.follows_wall {
                setting.origin = setting.origin.wrapping_add_signed(correction);
            }
        })?;
        Ok(())
    }

    /// Returns an anchor to save, unless the last one is still accurate.
    pub(crate) fn anchor(&mut self) -> Result<Option<Anchor>, Damaged> {
        let setting = self.setting.get()?;
        let is_accurate = |offset: i64| offset.abs_diff(setting.offset) < ANCHOR_STEP;
        if setting.anchored.is_some_and(is_accurate) {
            return Ok(None);
        }
        let reading = reading(&*self.system);
        let now = setting.origin.wrapping_add(reading.uptime);
        self.setting
            .change(|setting| setting.anchored = Some(setting.offset))?;
        Ok(Some(Anchor { now, reading }))
    }
}

fn reading(system: &dyn System) -> Reading {
    Reading {
        boot: system.boot(),
        uptime: system.uptime(),
        wall: system.wall_time(),
    }
}
