//! The loop's share of copying state: deciding on requests from both sides, and swapping a process for its copy.

use super::Occurrence;
use super::{Core, Driver};
use crate::copy::wire::Offer;
use crate::copy::{CopyFailure, CopyRequest};
use crate::copy::{Finished, Grant, Inquiry, Outcome, Path, Source, dispose};
use crate::error::{Failed, Halt};
use crate::instance::Instance;
use crate::routes::Route;
use crate::system::Level;
use pasc_host::config::Durability;
use pasc_host::guard::Damaged;

/// The receiving end.
impl Core {
    /// Acts on `CopyState`. A process may repeat it while it waits.
    pub(super) fn request_copy(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        request: CopyRequest,
    ) -> Result<(), Halt> {
        if self.copies.is_fetching(process) {
            self.withdraw_from_switch(process);
            return Ok(());
        }
        let identity = self.membership.identity()?.clone();
        let path = match driver.routes().get(request.source.as_bytes()) {
            Some(Route::Link(link)) => driver.connector(link).map(|connect| Path {
                connect,
                node: self.links.unchecked()[link].clone(),
                own_identity: identity,
            }),
            _ => Err(CopyFailure::unsupported("it is not on a linked node")),
        };
        if path.is_ok() {
            let (address, source) = (self.processes[process].address(), &request.source);
            let text = format!("{address}: copying the state of {source}");
            self.log.frequent(Level::Info, &text);
        }
        let epoch = self.processes.machine(process).epoch();
        let source = path.map(|it| Source::Peer(Box::new(it)));
        Ok((self.copies).start(process, epoch, request, source, &self.clock)?)
    }

    pub(super) fn finish_copies(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.poll_switches(driver)?;
        for process in 0..self.processes.count() {
            if let Some(finished) = self.copies.take_finished(process) {
                self.finish_copy(driver, process, finished)?;
            }
        }
        Ok(())
    }

    fn finish_copy(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        finished: Finished,
    ) -> Result<(), Halt> {
        let (address, source) = (self.processes[process].address(), &finished.source);
        match finished.outcome {
            Outcome::Undecided(error) => Err(Failed::Disk(error).into()),
            Outcome::Withdrawn => Ok(()),
            Outcome::Failed(failure) => {
                let problem = &failure.problem;
                let text = format!("{address}: cannot copy the state of {source}: {problem}");
                self.log.remind(Level::Warning, &text);
                driver.note(process, Occurrence::CopyFailed);
                let messages = self.copies.messages(process);
                let input = messages.failed(address, source, &failure);
                input.map_or(Ok(()), |input| {
                    self.deliver(driver, process, &input).map(drop)
                })
            }
            Outcome::Adopted { hosted, .. } if source == address => self.swap(
                driver,
                [process, finished.process],
                *hosted,
                Occurrence::Switched,
            ),
            Outcome::Adopted { hosted, bytes } => {
                let (megabytes, seconds) = (bytes as f64 / 1e6, finished.took.as_secs_f64());
                let text = format!(
                    "{address}: copied the state of {source}, {megabytes:.1} MB in {seconds:.1} s"
                );
                self.log.write(Level::Info, &text);
                self.swap(
                    driver,
                    [process, finished.process],
                    *hosted,
                    Occurrence::Copied(source),
                )
            }
        }
    }

    /// To the process and its clients, this looks like a restart of the node with the copy on its disk. `owner` is a second
    /// copy of `process`, because a wrong number would give the state to another process.
    fn swap(
        &mut self,
        driver: &mut impl Driver,
        [process, owner]: [usize; 2],
        mut copy: Instance,
        how: Occurrence,
    ) -> Result<(), Halt> {
        debug_assert!(
            !self.copies.is_fetching(process),
            "another copy would replace this one"
        );
        for client in driver.clients_of(process) {
            self.hang_up(driver, client)?;
        }
        let epoch = copy.machine().epoch();
        dispose(&self.system, self.processes.replace(process, copy));
        self.journal.note_replaced(process);
        if process != owner || self.processes.machine(owner).epoch() != epoch {
            return Err(Damaged("the number of a process").into());
        }
        driver.note(process, how);
        self.end_switch(driver, process)?;
        self.limit_state(process)?;
        let new = &self.processes[process];
        let mut boot = new.control().boot(new.address(), self.clock.offset()?);
        boot.extend(
            (new.control().disk_full(new.address(), true)).filter(|_| self.shortage.is_some()),
        );
        for input in boot.into_iter().chain(self.copies.introductions(process)) {
            self.deliver(driver, process, &input)?;
        }
        Ok(())
    }
}

/// The sending end.
impl Core {
    /// Call this right before the commit, so that a copy holds exactly the state that its source has agreed to.
    pub(super) fn answer_copy_inquiries(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        if self.journal.is_busy() {
            return Ok(());
        }
        let mut granted = Vec::new();
        for inquiry in driver.take_inquiries() {
            match self.check_inquiry(driver, &inquiry)? {
                Ok(process) => granted.push((inquiry, process)),
                Err(failure) => (inquiry.decide)(Err(failure)),
            }
        }
        // Asking a process changes its epoch, so the offers follow once all have been asked.
        for (inquiry, process) in granted {
            self.grant(inquiry, process)?;
        }
        Ok(())
    }

    /// Returns the source if the request is legitimate and that process agrees.
    fn check_inquiry(
        &mut self,
        driver: &mut impl Driver,
        inquiry: &Inquiry,
    ) -> Result<Result<usize, CopyFailure>, Halt> {
        let ask = &inquiry.ask;
        let own = self.membership.identity()?;
        let node = &ask.identity.node;
        let trusted = inquiry
            .trust
            .clone()
            .and_then(|()| own.check_caller(&ask.identity, &ask.to));
        if let Err(why) = trusted {
            self.log
                .refusal(&format!("a copy for {node}"), &why.to_string());
            return Ok(Err("its node refuses this one, and logs why".into()));
        }
        let Some(Route::Process(process)) = driver.routes().get(ask.source.as_bytes()) else {
            return Ok(Err("its node has no such process".into()));
        };
        let messages = self.copies.messages(process);
        let input = match messages.wanted(&ask.source, &ask.receiver, &ask.note) {
            Ok(input) => input,
            Err(failure) => return Ok(Err(failure)),
        };
        if self.processes[process].durability()? == Durability::None {
            return Ok(Err(CopyFailure::unsupported("it keeps no state")));
        }
        if self.copies.is_fetching(process) {
            return Ok(Err("it is fetching a copy itself".into()));
        }
        let outputs = match self.deliver(driver, process, &input)? {
            true => self.results.frames.as_slice(),
            false => &[],
        };
        let verdict = messages.verdict(outputs);
        Ok(verdict.map(|()| process))
    }

    fn grant(&mut self, inquiry: Inquiry, process: usize) -> Result<(), Halt> {
        debug_assert!(
            !self.journal.is_busy(),
            "the state could change before the files are cut"
        );
        let Some(adopter) = self.journal.adopter() else {
            return Ok(());
        };
        let (source, receiver) = (&inquiry.ask.source, &inquiry.ask.receiver);
        let text = format!("{source}: sending its state to {receiver}");
        self.log.frequent(Level::Info, &text);
        let connections = self.journal.connections_of(process);
        let offer = Offer {
            identity: self.membership.identity()?.clone(),
            epoch: self.processes.machine(process).epoch(),
            connections: (connections.map(|it| self.system.connection_address(&self.name, it)))
                .collect(),
        };
        self.journal.cut(Box::new(move |cut| {
            let granted = cut.map(|cut| Grant {
                offer,
                cut,
                adopter,
            });
            (inquiry.decide)(granted.map_err(CopyFailure::from));
        }));
        Ok(())
    }
}
