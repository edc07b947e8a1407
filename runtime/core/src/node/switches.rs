//! The loop's share of switching a service to another version. The gateway says what to do, and repeats that until it is done.

use super::{Core, Driver, Occurrence};
use crate::copy::CopyRequest;
use crate::copy::{Rebuilder, Rebuilding, Source};
use crate::error::Halt;
use crate::routes::Route;
use crate::system::Level;
use pasc_host::guard::{Damaged, Guarded};
use pasc_service::switch::{self, Action, InPlace, Order, Prepared, Subject};
use std::hint::black_box;

pub(super) struct Switch {
    subject: Guarded<Subject>,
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
    /// `order` has been read from `frame`.
    pub(super) fn obey(
        &mut self,
        driver: &mut impl Driver,
        order: Order,
        frame: &[u8],
    ) -> Result<(), Halt> {
        let Some(Route::Process(process)) = driver.routes().get(order.service.as_bytes()) else {
            return Ok(());
        };
        if self.processes[process].hosted().is_replica() && !self.switches.contains_key(&process) {
            let pending =
                switch::pending(self.processes.machine(process)).map_err(Halt::Corrupted)?;
            let subject = pending.map(|it| Guarded::new("a switch", it));
            if switch::pending(self.processes.machine(process)).ok()
                != Some(subject.as_ref().map(|it| *it.unchecked()))
            {
                return Err(Damaged("a switch").into());
            }
            self.switches.extend(subject.map(|subject| {
                (
                    process,
                    Switch {
                        subject,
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
            _ if switch.subject.get()?.slot != order.slot => Ok(()),
            (Action::Describe, _) => self.report_switch(driver, process, Ok(0)),
            (Action::Abort(problem), _) => {
                let records =
                    switch::abort(self.processes.machine(process), order.service, problem)
                        .map_err(Halt::Corrupted)?;
                confirm(Action::Abort(problem))?;
                self.log.write(
                    Level::Error,
                    &format!(
                        "the upgrade was aborted, and the old program stays active: {problem}"
                    ),
                );
                self.conclude(driver, process, &records)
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
            (Action::Commit(_), Some(_)) => self.report_switch(
                driver,
                process,
                Err("its new state differs from that of the others".to_owned()),
            ),
        }
    }

    fn prepare_switch(&mut self, driver: &mut impl Driver, process: usize) -> Result<(), Halt> {
        if self.copies.is_fetching(process) {
            return Ok(());
        }
        let prepared = switch::prepare(self.processes.machine(process), &|bytes| {
            driver.beat();
            self.system.has_memory(bytes)
        });
        driver.beat();
        let stage = match prepared {
            Err(problem) => return self.report_switch(driver, process, Err(problem)),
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

    /// Returns the stage before.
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
                Err(_) => Err("the job that converts the state has failed".to_owned()),
            };
            *digest = result.clone().ok();
            results.push((*process, result));
        }
        results
            .into_iter()
            .try_for_each(|(process, result)| self.report_switch(driver, process, result))
    }

    /// A rebuilt state arrives later, as a copy does.
    fn commit_switch(&mut self, driver: &mut impl Driver, process: usize) -> Result<(), Halt> {
        match self.set_stage(process, Stage::Unprepared) {
            Some(Stage::InPlace(change)) => {
                let refusals = self.system.memory_refusals();
                let records = self
                    .processes
                    .hosted(process)
                    .switch(change)
                    .map_err(|why| match self.system.memory_refusals() == refusals {
                        true => Halt::Corrupted(why),
                        false => crate::processes::out_of_memory(self.processes[process].address()),
                    })?;
                return self.conclude(driver, process, &records);
            }
            Some(Stage::Rebuilding(job, _)) => _ = job.commit.send(()),
            _ => {}
        }
        Ok(())
    }

    fn conclude(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        records: &[u8],
    ) -> Result<(), Halt> {
        self.save_records(driver, process, records)?;
        driver.note(process, Occurrence::Switched);
        self.end_switch(driver, process)
    }

    /// Call this whenever the state has been replaced or has gone on. The report makes the gateway look.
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
        result: Result<u64, String>,
    ) -> Result<(), Halt> {
        let Some(switch) = self.switches.get(&process) else {
            return Ok(());
        };
        let frame = switch
            .subject
            .unchecked()
            .report(self.processes[process].address(), &result);
        if frame
            != switch
                .subject
                .get()?
                .report(self.processes[process].address(), black_box(&result))
        {
            return Err(Damaged("a report about a switch").into());
        }
        if let Some(Route::Process(gateway)) = self.route(driver, &frame) {
            self.processes.enqueue(gateway, frame, None);
        }
        if result.is_err() {
            self.set_stage(process, Stage::Unprepared);
        }
        Ok(())
    }

    /// Saves that processes have started under changed code, so that going back to the code before is recognised.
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
