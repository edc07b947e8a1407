//! Turns the saved state of a service into the one that a restored cluster begins with.
//!
//! That is the same for a backup, a directory and a dump. The replica has executed all of its log and runs the operator's program, and
//! the Paxos server is new. The new log begins at the replica's position, so nothing in it runs under an earlier program, and an empty
//! member cannot mistake it for the whole history.

use super::error::{Error, ProcessError};
use super::offline::{Offline, Process};
use crate::service::addresses::{replica_of_server, server_of, service_of};
use crate::service::saved::{self, SavedLog};
use crate::service::{Version, active_version};
use pasc_host::machine::Machine;
use pasc_vm::record::contents::Contents;

/// What [`Offline::complete_services`] has found and done.
#[derive(Default)]
pub struct Completed {
    /// Whether there are services, and none of them has any data.
    pub is_empty: bool,
    /// Whether a replica lacks slots that its server knew to be decided.
    pub is_behind: bool,
    /// Whether a state was converted for another version of its program.
    pub is_converted: bool,
    /// The name of each service, and the version that was active before any conversion.
    pub versions: Vec<(String, Version)>,
}

impl Offline {
    /// With `keeps_program`, each service stays with the version in its state.
    pub fn complete_services(&mut self, keeps_program: bool) -> Result<Completed, Error> {
        let replicas = self.processes.iter().filter(|it| it.hosted.is_replica());
        let addresses = Vec::from_iter(replicas.map(Process::address));
        let mut completed = Completed {
            is_empty: !addresses.is_empty(),
            ..Completed::default()
        };
        for address in addresses {
            self.complete_service(&address, keeps_program, &mut completed)?;
        }
        Ok(completed)
    }

    fn complete_service(
        &mut self,
        address: &str,
        keeps_program: bool,
        completed: &mut Completed,
    ) -> Result<(), Error> {
        let failed = |error| ProcessError::Service(error).of(address);
        let system = self.system.clone();
        let observe = |advance, machine: &mut Machine| system.note_advance(advance, machine);
        let Process { origin, hosted, .. } = self
            .take(address)
            .ok_or_else(|| ProcessError::Unknown.of(address))?;
        let mut machine = hosted.into_machine();
        let log = self.take_log(
            &server_of(address),
            saved::position(&mut machine).map_err(failed)?,
        )?;
        completed.is_behind |= !log
            .execute(&mut machine, &origin, &observe)
            .map_err(failed)?;
        if !saved::has_data(&mut machine).map_err(failed)? {
            return self.start_process(&origin);
        }
        completed.is_empty = false;
        let active = active_version(&mut machine).map_err(failed)?;
        let name = service_of(address).to_owned();
        completed
            .versions
            .extend(active.map(|active| (name, active)));
        if !keeps_program {
            completed.is_converted |= saved::convert(&mut machine, &origin, &observe)
                .map_err(|why| Error::Conversion(service_of(address).to_owned(), why))?;
        }
        self.add(origin, machine, Vec::new())
    }

    fn take(&mut self, address: &str) -> Option<Process> {
        let index = self
            .processes
            .iter()
            .position(|it| it.address() == address)?;
        Some(self.processes.remove(index))
    }

    /// Replaces a Paxos server with a new one, and returns its log from this slot on.
    fn take_log(&mut self, address: &str, first: u64) -> Result<SavedLog, Error> {
        let Some(Process { origin, hosted, .. }) = self.take(address) else {
            return Ok(SavedLog::default());
        };
        let trapped = |why: String| ProcessError::Trapped(why).of(address);
        let image = hosted
            .into_machine()
            .into_image()
            .map_err(|why| trapped(why.to_string()))?;
        let contents = Contents::new(image).map_err(|why| trapped(why.to_string()))?;
        self.start_process(&origin)?;
        SavedLog::read(&contents, first).map_err(|error| ProcessError::Service(error).of(address))
    }

    /// Tells states apart by their content, if the node has only services. Their replicas are equal word for word on all members.
    pub fn content_id(&mut self) -> Result<Option<String>, Error> {
        let mut id = None;
        for process in &mut self.processes {
            let address = process.address();
            if process.hosted.is_replica() {
                let digest = process.hosted.machine().digest();
                let digest =
                    digest.map_err(|why| ProcessError::Trapped(why.to_string()).of(&address))?;
                id = Some(id.unwrap_or(0u64).wrapping_add(digest));
            } else if replica_of_server(&address).is_none() {
                return Ok(None);
            }
        }
        Ok(id.map(|id| format!("{id:016x}")))
    }
}
