//! What the loop does besides serving: it follows the wall clock, and once a second audits its own variables.

use crate::node::{Halt, Node};
use crate::notes::CLOCK;
use crate::setup::Level;
use pasc_host::guard::{Damaged, checksum};

/// The time between two rounds of chores, in microseconds.
pub(crate) const TICK: u64 = 1_000_000;
/// How many timers and routes are audited per tick, on average. With more, audits become rarer.
const AUDITED: usize = 100_000;

/// When the chores were done last.
#[derive(Default)]
pub(crate) struct Chores {
    pub(crate) last: u64,
    /// How many ticks to skip before the next audit.
    skips: u8,
    /// The checksum of everything that the cluster file decided.
    pub(crate) settings: u64,
}

impl Node {
    pub(crate) fn do_chores(&mut self) -> Result<(), Halt> {
        self.follow_wall_clock()?;
        let now = self.clock.now();
        if now.abs_diff(self.chores.last) < TICK {
            return Ok(());
        }
        self.chores.last = now;
        self.clock.slew()?;
        self.log.tick();
        self.audit()?;
        self.links.iter_mut().try_for_each(|link| link.tick())?;
        self.acknowledge_all()?;
        self.update_identity(None)?;
        if let Some(problem) = self.disk_problem() {
            self.log.remind(Level::Error, problem);
        }
        Ok(())
    }

    fn follow_wall_clock(&mut self) -> Result<(), Halt> {
        let Some(step) = self.clock.step()? else {
            return Ok(());
        };
        if step.unsigned_abs() >= TICK {
            let text = format!(
                "the wall clock stepped by {:+.1} s; timers are not affected",
                step as f64 / 1e6
            );
            self.log.frequent(Level::Warning, &text);
        }
        if let (Some(disk), Some(anchor)) = (&self.disk, self.clock.anchor()?) {
            disk.notes.save(CLOCK, &anchor);
        }
        for index in 0..self.processes.len() {
            let process = &self.processes[index];
            if let Some(input) = process
                .control
                .wall_clock(&process.address, self.clock.offset()?)
            {
                self.hand(index, &input)?;
            }
        }
        Ok(())
    }

    /// Checks the variables that are too large, or too rarely used, to check at each use.
    fn audit(&mut self) -> Result<(), Damaged> {
        if self.settings_checksum() != self.chores.settings {
            return Err(Damaged("a setting of the node"));
        }
        if let Some(skips) = self.chores.skips.checked_sub(1) {
            self.chores.skips = skips;
            return Ok(());
        }
        let mut count = self.routes.audit()?;
        for process in &self.processes {
            count += process.hosted.timers().audit()?;
        }
        self.chores.skips = u8::try_from(count / AUDITED).unwrap_or(u8::MAX);
        Ok(())
    }

    pub(crate) fn settings_checksum(&self) -> u64 {
        let processes = self.processes.iter();
        let processes: Vec<_> = processes
            .map(|process| (&process.address, process.control))
            .collect();
        let membership = (&self.membership.voters, self.membership.run);
        checksum(&(
            &self.name,
            processes,
            &self.links,
            membership,
            self.longest,
            self.capacity,
        ))
    }
}
