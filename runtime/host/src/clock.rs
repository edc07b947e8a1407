//! Where a node's elapsed time, the `now` of its programs, continues after a restart.
//!
//! Elapsed time starts at the wall time when a node is new. From then on it never goes back and never stands still,
//! whatever the wall clock does. All times are in microseconds.

use crate::control::Control;
use pasc_vm::Program;
use pasc_vm::instructions::{Opcode, Word};
use serde::{Deserialize, Serialize};

/// The clocks of a machine at one moment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reading {
    /// Identifies the machine's current boot, if the system tells.
    pub boot: Option<String>,
    /// The time since that boot.
    pub uptime: u64,
    /// The wall time since the Unix epoch.
    pub wall: u64,
}

/// Ties elapsed time to the machine's clocks. A node saves one when it starts and when the wall clock steps.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Anchor {
    /// The elapsed time.
    pub now: u64,
    /// The machine's clocks at that time.
    pub reading: Reading,
}

/// Returns the elapsed time at which a node starts. `saved` is the latest time that any of its processes has saved, and
/// `follows_wall` says whether [`follows_wall`] holds for any of them.
pub fn resume(anchor: Option<&Anchor>, reading: &Reading, saved: u64, follows_wall: bool) -> u64 {
    let estimate = anchor.map_or(reading.wall, |Anchor { now, reading: then }| {
        let is_same_boot = reading.boot.is_some() && reading.boot == then.boot;
        let measured = reading.uptime.checked_sub(then.uptime);
        // After a reboot, only the wall clock knows how long the machine was off.
        let guessed = reading.wall.saturating_sub(then.wall);
        now + measured.filter(|_| is_same_boot).unwrap_or(guessed)
    });
    let least = if follows_wall { reading.wall } else { 0 };
    estimate.max(saved).max(least)
}

/// Whether a program may be using `now` as the date: it reads `now`, and has no other source of wall time.
pub fn follows_wall(program: &Program) -> bool {
    if crate::version::is_replicated(program) {
        return false;
    }
    let reads_now = |word: &u64| Word(*word).opcode() == Opcode::Now as u8;
    !Control::of(program).has_wall_clock() && program.code.iter().any(reads_now)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(boot: &str, uptime: u64, wall: u64) -> Reading {
        let boot = Some(boot.to_owned());
        Reading { boot, uptime, wall }
    }

    #[test]
    fn time_continues_whatever_the_wall_clock_did() {
        let anchor = Anchor {
            now: 5000,
            reading: reading("a", 10, 1000),
        };
        for (reading, follows_wall, expected) in [
            (reading("a", 40, 1030), false, 5030),
            (reading("a", 40, 1), false, 5030),
            (reading("a", 40, 9000), false, 5030),
            (reading("a", 40, 1), true, 5030),
            (reading("a", 40, 9000), true, 9000),
            (reading("b", 40, 1200), false, 5200),
            (reading("b", 40, 1), false, 5020),
        ] {
            let now = resume(Some(&anchor), &reading, 5020, follows_wall);
            assert_eq!(now, expected, "{reading:?}");
        }
        assert_eq!(resume(None, &reading("a", 1, 700), 0, false), 700);
        assert_eq!(resume(None, &reading("a", 1, 700), 900, false), 900);
    }
}
