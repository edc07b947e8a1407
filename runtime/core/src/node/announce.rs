//! Tells the processes and the operator what has happened to the disk, the clock and the cluster.

use super::{Core, Driver, TICK};
use crate::error::Halt;
use crate::roles::{MemberReport, Room};
use crate::storage::aside;
use crate::system::Level;
use pasc_host::control::{Control, DataQuestion};

/// Whose disks are so full that this node refuses writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shortage {
    Own,
    Majority,
}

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

    /// Tells the other nodes how much room this one has. Sends `DiskFull` when writes must be refused, and when that ends.
    pub(super) fn announce_room(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let room = Room {
            is_disk_full: self.journal.confirm_lack_of_room()?,
            max_words: self.memory.replica_words,
        };
        if self.membership.note_own_room(room) {
            driver.announce_identity(&self.membership)?;
        }
        let is_reached = |node: &str| {
            let link = self.find_link(node.as_bytes());
            node == self.name || link.is_some_and(|it| driver.is_linked(it))
        };
        let shortage = match room.is_disk_full {
            true => Some(Shortage::Own),
            false => (self.membership.is_majority_full(is_reached)).then_some(Shortage::Majority),
        };
        let before = std::mem::replace(&mut self.shortage, shortage);
        if before == shortage {
            return Ok(());
        }
        self.review_memory();
        self.log_shortage(before);
        match before.is_some() == shortage.is_some() {
            true => Ok(()),
            false => self.announce(driver, |it, to| it.disk_full(to, shortage.is_some())),
        }
    }

    fn log_shortage(&self, before: Option<Shortage>) {
        if before == Some(Shortage::Own) {
            self.log.write(Level::Info, "the disk has room again");
        }
        match self.shortage {
            Some(Shortage::Own) => {
                let text = format!(
                    "the disk is full, so writes are refused or wait. Delete data or free some space; the node then continues by itself{}",
                    aside::describe(&self.journal.set_aside())
                );
                self.log.write(Level::Error, &text);
            }
            Some(Shortage::Majority) => self.log.write(
                Level::Error,
                "no majority of the members has room on its disks, so writes that add data are refused. \
                 Delete data, free some space on the full members, or start those that are down",
            ),
            None if before == Some(Shortage::Majority) => {
                let text = "a majority of the members has room again";
                self.log.write(Level::Info, text);
            }
            None => {}
        }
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
                let mut node_of = |address: &str| self.node_of(driver, address);
                let [voters, listed, observers, former] = [
                    roster.voters,
                    roster.listed,
                    roster.observers,
                    roster.former,
                ]
                .map(|list| list.into_iter().map(&mut node_of).collect());
                found = Some(MemberReport {
                    is_empty: roster.is_new,
                    has_data: roster.has_data,
                    voters,
                    listed,
                    observers,
                    former,
                });
            }
        }
        Ok(found)
    }

    /// Asks the processes for the stored list of members.
    pub fn follow_roster(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let must_wait = self.membership.must_wait()?;
        if let Some(survey) = self.survey(driver, must_wait)? {
            self.membership.note_report(survey)?;
            if self.membership.must_wait()? != must_wait {
                self.survey(driver, !must_wait)?;
            }
        }
        Ok(())
    }

    /// Asks the processes whether any of them has ever had data. `None` if none of them says.
    fn has_had_data(&mut self, driver: &mut impl Driver) -> Result<Option<bool>, Halt> {
        let mut answer = None;
        for index in 0..self.processes.count() {
            if let Some(question) = DataQuestion::of(self.processes[index].program())
                && let Some(input) = question.input(self.processes[index].address())
                && self.deliver(driver, index, &input)?
            {
                answer = answer.max(question.answer(&self.results.frames));
            }
        }
        Ok(answer)
    }

    /// Settles the identity when it is time. Sends `Founding` once in each run, as soon as the identity allows it.
    pub(super) fn follow_identity(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.follow_roster(driver)?;
        if self.membership.must_ask_for_data()? {
            let has_had_data = self.has_had_data(driver)?;
            self.membership.note_data(has_had_data);
        }
        if self.membership.update(None)? {
            driver.announce_identity(&self.membership)?;
        }
        if self.membership.take_founding()? {
            self.announce(driver, Control::founding)?;
        }
        Ok(())
    }
}
