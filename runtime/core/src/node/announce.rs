//! Tells the processes and the operator what has happened to the disk, the clock and the cluster.

use super::{Core, Driver, TICK};
use crate::error::Halt;
use crate::membership::MemberReport;
use crate::routes::Route;
use crate::storage::aside;
use crate::system::Level;
use pasc_host::control::Control;

impl Core {
    /// Gives each process the input that `build` makes for its address, if its program declares that message.
    pub fn announce(
        &mut self,
        driver: &mut impl Driver,
        build: impl Fn(&Control, &str) -> Option<Vec<u8>>,
    ) -> Result<(), Halt> {
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = build(process.control(), process.address()) {
                self.deliver(driver, index, &input)?;
            }
        }
        Ok(())
    }

    /// Sends `DiskFull` if the disk has become full, or has room again.
    pub(super) fn announce_room(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let is_full = self.journal.lacks_room();
        if std::mem::replace(&mut self.is_disk_full, is_full) == is_full {
            return Ok(());
        }
        self.review_memory();
        if is_full {
            let text = format!(
                "the disk is full, so writes are refused or wait. Delete data or free some space; the node then continues by itself{}",
                aside::describe(&self.journal.set_aside())
            );
            self.log.write(Level::Error, &text);
        } else {
            self.log.write(Level::Info, "the disk has room again");
        }
        self.announce(driver, |control, to| control.disk_full(to, is_full))
    }

    /// Sends `PascContinued` once the node knows that its cluster continues from a backup or a dump.
    pub(super) fn announce_continuation(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        match self.membership.take_continuation() {
            true => self.announce(driver, Control::continued),
            false => Ok(()),
        }
    }

    /// Tells the processes if the wall clock has stepped.
    pub(super) fn follow_wall_clock(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let Some(step) = self.clock.step()? else {
            return Ok(());
        };
        if step.unsigned_abs() >= TICK {
            let seconds = step as f64 / 1e6;
            let text =
                format!("the wall clock stepped by {seconds:+.1} s; timers are not affected");
            self.log.frequent(Level::Warning, &text);
        }
        if let Some(anchor) = self.clock.anchor()? {
            self.journal.save_anchor(&anchor);
        }
        let offset = self.clock.offset()?;
        self.announce(driver, |control, to| control.wall_clock(to, offset))
    }

    /// Asks the processes that vote who their members are. The first one with data speaks for the node.
    fn survey(
        &mut self,
        driver: &mut impl Driver,
        must_wait: bool,
    ) -> Result<Option<MemberReport>, Halt> {
        let mut found: Option<MemberReport> = None;
        for index in 0..self.processes.count() {
            let control = *self.processes[index].control();
            if let Some(input) = control.survey(self.processes[index].address(), must_wait)
                && self.deliver(driver, index, &input)?
                && let Some(roster) = control.roster(&self.results.frames)
                && found.as_ref().is_none_or(|it| it.is_empty)
            {
                let mut node_of = |address: &str| match driver.routes().get(address.as_bytes()) {
                    Some(Route::Process(_)) => self.name.clone(),
                    Some(Route::Link(link)) => self.links[link].clone(),
                    _ => address.to_owned(),
                };
                let [voters, listed] = [roster.voters, roster.listed]
                    .map(|list| list.into_iter().map(&mut node_of).collect());
                found = Some(MemberReport {
                    is_empty: roster.is_new,
                    voters,
                    listed,
                });
            }
        }
        Ok(found)
    }

    pub(super) fn follow_roster(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let must_wait = self.membership.must_wait()?;
        if let Some(survey) = self.survey(driver, must_wait)? {
            self.membership.note_report(survey)?;
            if self.membership.must_wait()? != must_wait {
                self.survey(driver, !must_wait)?;
            }
        }
        Ok(())
    }

    /// Settles the identity when it is time. Sends `Founding` once in each run, as soon as the identity allows it.
    pub(super) fn follow_identity(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.follow_roster(driver)?;
        if self.membership.update(None)? {
            driver.announce_identity(&self.membership)?;
        }
        if self.membership.take_founding()? {
            self.announce(driver, Control::founding)?;
        }
        Ok(())
    }
}
