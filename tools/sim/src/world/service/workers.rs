//! Reliable mailboxes have a worker on each member, which reads and acknowledges them. It is slow until the faults end.
//!
//! No letter may leave such a mailbox before some worker has read it, and the letters are those that the program alone sends.

use super::recovery::Stage;
use super::{Served, World};
use crate::check::history::Wrong;
use pasc_service::calls::{ACKNOWLEDGE, Answer, Call, MAILBOX, Mail};
use pasc_vm::program::marks::Marks;
use std::collections::HashSet;

/// Tells the ids of workers from those of callers.
const ID_MARK: u64 = 0x0ba1_1b0c << 32;
/// How likely a slow worker is to read in a round.
const DILIGENCE: f64 = 0.03;

#[derive(Default)]
pub(super) struct Workers {
    /// The mailbox of each call, by the index in its id.
    owners: Vec<String>,
    /// The letters that were read: their mailbox, their index in it, and the point at which they were sent.
    seen: HashSet<(String, usize, usize)>,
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
    pub(super) fn worker_calls(&mut self, served: &mut Served, node: usize) -> Vec<Call> {
        let done = std::mem::take(&mut served.members[node].unacknowledged);
        let mut calls = Vec::from_iter(
            done.into_iter()
                .map(|(owner, cursor)| served.workers.call(ACKNOWLEDGE, owner, cursor)),
        );
        for owner in Marks::of(&served.service.versions[served.active_version()].ordinary)
            .mailboxes
            .into_keys()
        {
            if !matches!(served.stage, Stage::Faults) || self.chance.chance(DILIGENCE) {
                calls.push(served.workers.call(MAILBOX, owner, 0));
            }
        }
        calls
    }

    pub(super) fn judge_letters(
        &mut self,
        served: &mut Served,
        node: usize,
        owner: String,
        answer: &Answer,
    ) -> Result<(), (Wrong, String)> {
        let (Some((point, _)), Some(mail)) = (
            served.members[node].answers.remove(&answer.id),
            Mail::parse(answer.body),
        ) else {
            return Ok(());
        };
        served.members[node]
            .unacknowledged
            .extend(mail.letters.last().map(|it| (owner.clone(), it.cursor)));
        served
            .reader
            .follow(&served.history, point, served.service)
            .map_err(|flaw| served.explain_flaw(flaw))?;
        let Some(sent) = served.reader.letters.get(&owner) else {
            return Ok(());
        };
        let identity = |index: usize| (owner.clone(), index, sent[index].point);
        let unseen = (0..sent.len())
            .find(|it| !served.workers.seen.contains(&identity(*it)))
            .unwrap_or(sent.len());
        // A read that went through the log may have come before the last letters of its entry.
        let is_read_from = |start: &usize| match mail.letters.is_empty() {
            true => sent.get(*start).is_none_or(|it| it.point == point),
            false => sent[*start..]
                .iter()
                .take(mail.letters.len())
                .map(|it| (it.fingerprint, &it.body[..]))
                .eq(mail.letters.iter().map(|it| (it.fingerprint, it.body))),
        };
        let Some(start) = (0..=unseen).rev().find(is_read_from) else {
            let (name, number) = (&self.cluster.nodes[node], unseen + 1);
            return Err((
                Wrong::Kept,
                format!(
                    "on {name}, the mailbox of `{owner}` lacks letter {number}, which nobody has read, or has a wrong one"
                ),
            ));
        };
        for index in start..start + mail.letters.len() {
            if served.workers.seen.insert(identity(index)) {
                self.count("letters");
            }
        }
        Ok(())
    }
}
