//! Each member has a caller, in place of its HTTP server. They take turns through the trace, again and again.
//!
//! Most calls have an idempotency key. Now and then a caller repeats an earlier one, answered or not, on its own member.

use super::{Served, World};
use crate::cluster::label;
use crate::computer::Ending;
use crate::log::Sort;
use crate::world::driver::front_of;
use crate::world::watched::end_exposure;
use pasc_service::bundle;
use pasc_service::calls::Call;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;

/// How long a caller waits for an answer, in microseconds.
const PATIENCE: u64 = 2_000_000;

/// Makes an id easy to find on a disk.
const ID_MARK: u64 = 0x5ca1_1ed0 << 32;

/// A repeated call is one of the latest this many.
const RECENT_CALLS: u64 = 30;

/// Now and then a caller sends this many calls at once, which then share batches.
const BURST: usize = 6;

pub(super) struct Request {
    pub(super) version: usize,
    /// Its index among the calls of that version.
    line: usize,
    pub(super) has_key: bool,
    /// When it was first sent.
    pub(super) asked: u64,
}

impl Served<'_> {
    pub(super) fn request(&self, id: u64) -> Option<&Request> {
        self.calls.get((id ^ ID_MARK) as usize)
    }

    /// A call as people read it.
    pub(super) fn describe(&self, id: u64) -> String {
        let text = self.request(id).and_then(|it| {
            let versions = &self.service.versions;
            let frame = Frame::parse(&versions[it.version].calls[it.line]).ok()?;
            versions
                .iter()
                .find_map(|version| label::of_program(&version.ordinary, &frame))
        });
        format!("call {}, {}", (id ^ ID_MARK) + 1, text.unwrap_or_default())
    }
}

impl World<'_> {
    pub(in crate::world) fn call(&mut self, node: usize) -> Result<(), String> {
        let calls = self.with_service(|world, served| world.next_calls(served, node));
        let (Some(calls), Some((replica, gateway))) = (calls, self.replica_on(node)) else {
            return Ok(());
        };
        let (front, mut frames) = (front_of(self.cluster.address(replica)), Vec::new());
        for call in calls {
            frames.extend(
                call.to_frame(&front, self.cluster.address(gateway))
                    .map_err(|it| it.to_string())?,
            );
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

    fn next_calls(&mut self, served: &mut Served, node: usize) -> Vec<Call> {
        let member = &served.members[node];
        // Nobody calls a service that has never been ready, so the trace begins at its first line.
        let is_new = served.calls.is_empty() && member.ready_since.is_none();
        if is_new
            || !self.nodes[node].listens()
            || member
                .waits_for
                .is_some_and(|(_, since)| self.time < since + PATIENCE)
        {
            return Vec::new();
        }
        let count = if self.chance.chance(0.05) { BURST } else { 1 };
        let mut calls = self.worker_calls(served, node);
        calls.extend((0..count).filter_map(|_| self.next_call(served, node)));
        calls
    }

    fn next_call(&mut self, served: &mut Served, node: usize) -> Option<Call> {
        let earlier = served
            .calls
            .len()
            .checked_sub(1 + self.chance.below(RECENT_CALLS) as usize);
        let index = earlier
            .filter(|it| served.calls[*it].has_key && self.chance.chance(0.15))
            .unwrap_or(served.calls.len());
        if index == served.calls.len() {
            let version = served.active_version();
            let line = index % served.service.versions[version].calls.len();
            served.calls.push(Request {
                version,
                line,
                has_key: self.chance.chance(0.6),
                asked: self.time,
            });
        }
        let (id, request) = (index as u64 ^ ID_MARK, &served.calls[index]);
        served.members[node].waits_for = Some((id, self.time));
        if self.log.is_some() {
            self.at(self.replica_on(node)?.1, Sort::Asked, served.describe(id));
        }
        let frame =
            Frame::parse(&served.service.versions[request.version].calls[request.line]).ok()?;
        Some(Call {
            id,
            version: 0,
            caller: frame.sender.to_owned(),
            key: if request.has_key {
                id.to_le_bytes().into()
            } else {
                Vec::new()
            },
            checksum: id,
            fingerprint: frame.fingerprint,
            body: frame.body.to_vec(),
        })
    }
}
