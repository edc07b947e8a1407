//! Each member has a caller, in place of its HTTP server. They take turns through the trace, again and again.
//!
//! Most calls have an idempotency key. Now and then a caller repeats an earlier one, answered or not, on its own member.

use super::{Served, World};
use crate::computer::Ending;
use crate::judge::{Event, ServiceEvent};
use crate::log::Sort;
use crate::service::Request;
use crate::world::faults::end_exposure;
use pasc_core::service::addresses::front_of;
use pasc_core::service::bundle;
use pasc_core::service::calls::Call;
use pasc_vm::process::Outputs;

/// How long a caller waits for an answer, in microseconds.
const PATIENCE: u64 = 2_000_000;

/// A repeated call is one of the latest this many.
const RECENT_CALLS: u64 = 30;

/// Now and then a caller sends this many calls at once, which then share batches.
const BURST: usize = 6;

impl Served<'_> {
    pub(super) fn request(&self, id: u64) -> Option<&Request> {
        self.calls.get(Request::index_of(id))
    }
}

impl World<'_> {
    pub(in crate::world) fn call(&mut self, node: usize) -> Result<(), String> {
        let calls = self.next_calls(node);
        let Some((replica, gateway)) = self.replica_on(node) else {
            return Ok(());
        };
        let front = front_of(self.cluster.address(replica));
        let mut frames = Vec::new();
        for call in calls {
            let frame = call.to_frame(&front, self.cluster.address(gateway));
            frames.extend(frame.map_err(|error| error.to_string())?);
        }
        let exposed = self.expose(node);
        let bundles = pasc_inject::catch_quietly(|| bundle(&frames));
        let node = end_exposure(exposed, node);
        let Some(Ok(bundles)) = bundles else {
            self.die(node, Ending::Panic);
            return Ok(());
        };
        Outputs::new(&bundles).try_for_each(|frame| self.hand(gateway, frame, None))
    }

    fn next_calls(&mut self, node: usize) -> Vec<Call> {
        let served = self.served();
        // Nobody calls a service that has never been ready, so the trace begins at its first line.
        let is_new = served.calls.is_empty() && self.roster().members[node].ready_since.is_none();
        let waits_for = served.members[node].waits_for;
        let is_waiting = waits_for.is_some_and(|(_, since)| self.time < since + PATIENCE);
        if is_new || is_waiting || !self.nodes[node].listens() {
            return Vec::new();
        }
        let count = if self.chance.chance(0.05) { BURST } else { 1 };
        let mut calls = self.worker_calls(node);
        calls.extend((0..count).filter_map(|_| self.next_call(node)));
        calls
    }

    fn next_call(&mut self, node: usize) -> Option<Call> {
        let age = self.chance.below(RECENT_CALLS) as usize;
        let earlier = self.served().calls.iter().nth_back(age).copied();
        let repeated = earlier.filter(|request| request.has_key && self.chance.chance(0.15));
        let request = repeated.unwrap_or_else(|| self.new_request());
        let id = request.id;
        let service = self.served().service;
        self.served_mut().members[node].waits_for = Some((id, self.time));
        if self.log.is_some() {
            self.at(
                self.replica_on(node)?.1,
                Sort::Asked,
                request.describe(service),
            );
        }
        let frame = request.frame(service)?;
        let key = request.has_key.then(|| id.to_le_bytes().into());
        Some(Call {
            id,
            version: 0,
            caller: frame.sender.to_owned(),
            key: key.unwrap_or_default(),
            checksum: id,
            fingerprint: frame.fingerprint,
            body: frame.body.to_vec(),
        })
    }

    fn new_request(&mut self) -> Request {
        let index = self.served().calls.len();
        let version = self.service_judge().active_version();
        let request = Request {
            id: Request::id_of(index),
            version,
            line: index % self.served().service.versions[version].calls.len(),
            has_key: self.chance.chance(0.6),
            asked: self.time,
        };
        self.served_mut().calls.push(request);
        self.report(Event::Service(ServiceEvent::Called(request)));
        request
    }
}
