//! The node's part in switching a service to another version; `crate::service::switch` explains the protocol.
//!
//! The gateway sends its node an order: describe, prepare, commit or abort. It repeats the order until the node's report shows that it
//! is done, so every step here may run more than once.

use super::{Core, Driver, Occurrence};
use crate::copy::CopyRequest;
use crate::copy::{Rebuilder, Rebuilding, Source, SwitchProblem};
use crate::error::Halt;
use crate::routes::Route;
use crate::service::switch::{self, Action, InPlace, Order, PendingSwitch, Prepared};
use crate::system::Level;
use pasc_host::guard::{Damaged, Guarded, twice};
use std::hint::black_box;

pub(super) struct Switch {
    which: Guarded<PendingSwitch>,
    stage: Stage,
}

enum Stage {
    Unprepared,
    InPlace(InPlace),
    /// With the digest, once the job has one.
    Rebuilding(Rebuilder, Option<u64>),
}

impl Stage {
    fn digest(&self) -> Option<u64> {
        match self {
            Stage::Unprepared => None,
            Stage::InPlace(change) => Some(change.digest()),
            Stage::Rebuilding(_, digest) => *digest,
        }
    }
}

impl Core {
    /// `order` has been read from `frame`. Before a decision takes effect, the frame is read again.
    pub(super) fn handle_switch_order(
        &mut self,
        driver: &mut impl Driver,
        order: Order,
        frame: &[u8],
    ) -> Result<(), Halt> {
        let Some(Route::Process(process)) = driver.routes().get(order.replica.as_bytes()) else {
            return Ok(());
        };
        if self.processes[process].hosted().is_replica() && !self.switches.contains_key(&process) {
            let pending = switch::pending(self.processes.machine(process))?;
            let which = pending.map(|it| Guarded::new("a switch", it));
            if switch::pending(self.processes.machine(process)).ok()
                != Some(which.as_ref().map(|it| *it.unchecked()))
            {
                return Err(Damaged("a switch").into());
            }
            self.switches.extend(which.map(|which| {
                (
                    process,
                    Switch {
                        which,
                        stage: Stage::Unprepared,
                    },
                )
            }));
        }
        let Some(switch) = self.switches.get(&process) else {
            return Ok(());
        };
        let confirm =
            |action| match Order::parse(black_box(frame)) == Some(Order { action, ..order }) {
                true => Ok(()),
                false => Err(Damaged("a decision about a switch")),
            };
        match (order.action, switch.stage.digest()) {
            _ if switch.which.get()?.slot != order.slot => Ok(()),
            (Action::Describe, _) => self.report_switch(driver, process, Ok(0)),
            (Action::Abort(problem), _) => {
                let orders = [Some(order), Order::parse(black_box(frame))];
                let records = switch::abort(self.processes.machine(process), orders)?;
                self.log.write(
                    Level::Error,
                    &format!(
                        "the upgrade was aborted, and the old program stays active: {problem}"
                    ),
                );
                self.finish_switch(driver, process, &records)
            }
            (_, None) if matches!(switch.stage, Stage::Unprepared) => {
                self.prepare_switch(driver, process)
            }
            (_, None) => Ok(()),
            (Action::Prepare, Some(digest)) => self.report_switch(driver, process, Ok(digest)),
            (Action::Commit(agreed), Some(own)) if agreed == own || agreed == 0 => {
                confirm(Action::Commit(agreed))?;
                self.commit_switch(driver, process)
            }
            (Action::Commit(_), Some(_)) => {
                self.report_switch(driver, process, Err(SwitchProblem::Diverged))
            }
        }
    }

    fn prepare_switch(&mut self, driver: &mut impl Driver, process: usize) -> Result<(), Halt> {
        debug_assert!(
            self.processes[process].hosted().is_replica(),
            "only a replica switches versions"
        );
        debug_assert!(
            self.stage(process)
                .is_some_and(|stage| matches!(stage, Stage::Unprepared)),
            "no switch waits to be prepared"
        );
        if self.copies.is_fetching(process) {
            return Ok(());
        }
        let prepared = switch::prepare(self.processes.machine(process), &|bytes| {
            driver.beat();
            self.system.has_memory(bytes)
        });
        driver.beat();
        let stage = match prepared {
            Err(problem) => return self.report_switch(driver, process, Err(problem.into())),
            Ok(Prepared::InPlace(change)) => Stage::InPlace(change),
            Ok(Prepared::Rebuild(work)) => {
                let request = CopyRequest {
                    source: self.processes[process].address().to_owned(),
                    note: Vec::new(),
                    reseeds: false,
                };
                let (job, rebuilder) = Rebuilding::new(work);
                self.copies.start(
                    process,
                    self.processes.machine(process).epoch(),
                    request,
                    Ok(Source::Own(job)),
                    &self.clock,
                )?;
                Stage::Rebuilding(rebuilder, None)
            }
        };
        let digest = stage.digest();
        self.set_stage(process, stage);
        digest.map_or(Ok(()), |digest| {
            self.report_switch(driver, process, Ok(digest))
        })
    }

    /// Discards the states that have been prepared, which ends their jobs.
    pub fn abandon_switches(&mut self) {
        self.switches.clear();
    }

    fn stage(&self, process: usize) -> Option<&Stage> {
        self.switches.get(&process).map(|switch| &switch.stage)
    }

    /// Returns the previous stage.
    fn set_stage(&mut self, process: usize, stage: Stage) -> Option<Stage> {
        Some(std::mem::replace(
            &mut self.switches.get_mut(&process)?.stage,
            stage,
        ))
    }

    pub(super) fn poll_switches(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let mut results = Vec::new();
        for (process, switch) in &mut self.switches {
            let Stage::Rebuilding(job, digest @ None) = &mut switch.stage else {
                continue;
            };
            let result = match job.result.poll() {
                Ok(None) => continue,
                Ok(Some(result)) => result,
                Err(_) => Err(SwitchProblem::JobFailed),
            };
            debug_assert!(
                !matches!(result, Ok(0)),
                "the gateway takes the digest 0 to mean that there is none"
            );
            *digest = result.clone().ok();
            results.push((*process, result));
        }
        results
            .into_iter()
            .try_for_each(|(process, result)| self.report_switch(driver, process, result))
    }

    /// A change in place takes effect at once. A rebuilt state arrives later, in the same way as a copy.
    fn commit_switch(&mut self, driver: &mut impl Driver, process: usize) -> Result<(), Halt> {
        debug_assert!(
            self.stage(process).and_then(Stage::digest).is_some(),
            "a switch is committed before its new state is ready"
        );
        for line in switch::story(self.processes.machine(process))? {
            let address = self.processes[process].address();
            self.log
                .write(Level::Info, &format!("{address}: the deploy {line}"));
        }
        match self.set_stage(process, Stage::Unprepared) {
            Some(Stage::InPlace(change)) => {
                let refusals = self.system.memory_refusals();
                let records = self
                    .processes
                    .hosted(process)
                    .switch(change)
                    .map_err(|why| match self.system.memory_refusals() == refusals {
                        true => Halt::from(why),
                        false => crate::processes::out_of_memory(self.processes[process].address()),
                    })?;
                return self.finish_switch(driver, process, &records);
            }
            Some(Stage::Rebuilding(job, _)) => _ = job.commit.send(()),
            _ => {}
        }
        Ok(())
    }

    fn finish_switch(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        records: &[u8],
    ) -> Result<(), Halt> {
        debug_assert!(self.stage(process).is_some(), "no switch is under way");
        self.save_records(driver, process, records)?;
        driver.note(process, Occurrence::Switched);
        self.end_switch(driver, process)
    }

    /// Call this whenever a switch has ended, or a copy has replaced the state. The report makes the gateway ask for the new position.
    pub(super) fn end_switch(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
    ) -> Result<(), Halt> {
        self.report_switch(driver, process, Ok(0))?;
        self.switches.remove(&process);
        Ok(())
    }

    /// Discards a rebuilt state that waits for the decision, so that a copy can be fetched.
    pub(super) fn withdraw_from_switch(&mut self, process: usize) {
        if self
            .switches
            .get(&process)
            .is_some_and(|it| matches!(it.stage, Stage::Rebuilding(_, Some(_))))
        {
            self.set_stage(process, Stage::Unprepared);
        }
    }

    fn report_switch(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        result: Result<u64, SwitchProblem>,
    ) -> Result<(), Halt> {
        let Some(switch) = self.switches.get(&process) else {
            return Ok(());
        };
        let [frame, _] = twice("a report about a switch", |_| {
            switch
                .which
                .get()
                .map(|which| which.report(self.processes[process].address(), &result))
        })?;
        if let Some(Route::Process(gateway)) = self.route(driver, &frame) {
            self.processes.enqueue(gateway, frame, None);
        }
        if result.is_err() {
            self.set_stage(process, Stage::Unprepared);
        }
        Ok(())
    }

    /// Notes in each state which code runs it now, so that a later rollback to earlier code is recognised.
    pub(super) fn record_versions(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        for process in 0..self.processes.count() {
            if driver.may_reclaim(process) && !self.processes[process].hosted().is_replica() {
                let record = self
                    .processes
                    .machine(process)
                    .record_version()
                    .map_err(|why| Halt::Corrupted(why.to_string()))?;
                self.save_records(driver, process, &record.unwrap_or_default())?;
            }
        }
        Ok(())
    }
}
