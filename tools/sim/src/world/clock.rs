//! The clocks of a simulated node: the wall clock, which can step, and the elapsed time that programs see as `now`.
//!
//! The real node's rule, [`resume`], decides where elapsed time continues after a restart.

use crate::schedule::Clock;
use pasc_host::clock::{Anchor, Reading, resume};

/// The clocks of one node. All methods take virtual time.
pub(super) struct NodeClock {
    hardware: Clock,
    /// How far the wall clock is ahead of the hardware clock.
    pub(super) wall_error: i64,
    /// How far elapsed time is ahead of the hardware clock.
    shift: i64,
    /// How often the machine has rebooted.
    pub(super) boot: u32,
    /// What the node has saved on its disk.
    pub(super) anchor: Option<Anchor>,
}

impl NodeClock {
    pub(super) fn new(hardware: Clock) -> NodeClock {
        let mut clock = NodeClock {
            hardware,
            wall_error: 0,
            shift: 0,
            boot: 0,
            anchor: None,
        };
        clock.save(0);
        clock
    }

    /// The elapsed time.
    pub(super) fn now(&self, time: u64) -> u64 {
        self.shifted(time, self.shift)
    }

    /// The virtual time at which elapsed time reaches a deadline.
    pub(super) fn time_of(&self, deadline: u64) -> u64 {
        let shown = deadline.saturating_add_signed(-self.shift);
        self.hardware.time_of(shown.min(pasc_traces::MAX_TIME))
    }

    /// How far wall time is ahead of elapsed time.
    pub(super) fn offset(&self, time: u64) -> i64 {
        self.shifted(time, self.wall_error).cast_signed() - self.now(time).cast_signed()
    }

    /// Continues after a restart. `saved` is the latest time that a process remembers.
    pub(super) fn resume(&mut self, time: u64, saved: u64, follows_wall: bool) {
        let now = resume(
            self.anchor.as_ref(),
            &self.reading(time),
            saved,
            follows_wall,
        );
        self.shift =
            now.min(pasc_traces::MAX_TIME).cast_signed() - self.hardware.shows(time).cast_signed();
        self.save(time);
    }

    /// Saves a new anchor.
    pub(super) fn save(&mut self, time: u64) {
        self.anchor = Some(Anchor {
            now: self.now(time),
            reading: self.reading(time),
        });
    }

    fn reading(&self, time: u64) -> Reading {
        Reading {
            boot: Some(self.boot.to_string()),
            uptime: self.hardware.shows(time),
            wall: self.shifted(time, self.wall_error),
        }
    }

    fn shifted(&self, time: u64, by: i64) -> u64 {
        self.hardware
            .shows(time)
            .saturating_add_signed(by)
            .min(pasc_traces::MAX_TIME)
    }
}
