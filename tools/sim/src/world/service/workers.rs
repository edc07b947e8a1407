//! Reliable mailboxes have a worker on each member, which reads and acknowledges them. It is slow until the faults end.

use super::World;
use crate::judge::service::{Fate, Stage};
use pasc_core::service::calls::{ACKNOWLEDGE, Answer, Call, MAILBOX, Mail};
use pasc_vm::program::marks::Marks;

/// Tells the ids of workers from those of callers.
const ID_MARK: u64 = 0x0ba1_1b0c << 32;
/// How likely a slow worker is to read in a round.
const DILIGENCE: f64 = 0.03;

#[derive(Default)]
pub(super) struct Workers {
    /// The mailbox of each call, by the index in its id.
    owners: Vec<String>,
}

impl Workers {
    pub(super) fn owner(&self, id: u64) -> Option<&String> {
        self.owners.get((id ^ ID_MARK) as usize)
    }

    fn call(&mut self, fingerprint: u64, caller: String, cursor: u64) -> Call {
        let id = self.owners.len() as u64 ^ ID_MARK;
        self.owners.push(caller.clone());
        Call {
            id,
            version: 0,
            caller,
            key: Vec::new(),
            checksum: 0,
            fingerprint,
            body: cursor.to_le_bytes().into(),
        }
    }
}

impl World<'_> {
    pub(super) fn worker_calls(&mut self, node: usize) -> Vec<Call> {
        let served = self.served_mut();
        let mut calls = Vec::new();
        for (owner, cursor) in std::mem::take(&mut served.members[node].unacknowledged) {
            calls.push(served.workers.call(ACKNOWLEDGE, owner, cursor));
        }
        let version = &self.served().service.versions[self.service_judge().active_version()];
        for owner in Marks::of(&version.ordinary).mailboxes.into_keys() {
            if self.service_judge().stage() != Stage::Faults || self.chance.chance(DILIGENCE) {
                calls.push(self.served_mut().workers.call(MAILBOX, owner, 0));
            }
        }
        calls
    }

    /// A worker acknowledges what it has read, unless that comes from a cluster that is being replaced.
    pub(super) fn note_letters(&mut self, node: usize, owner: &str, answer: &Answer) {
        if self.roster().members[node].fate != Fate::Replaced
            && let Some(mail) = Mail::parse(answer.body)
            && let Some(last) = mail.letters.last()
        {
            let member = &mut self.served_mut().members[node];
            member.unacknowledged.push((owner.to_owned(), last.cursor));
        }
    }
}
