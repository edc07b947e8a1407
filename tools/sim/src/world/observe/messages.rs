//! Looks at the messages that leave: counts them, follows the leader, and shows the judge those that must agree.

use super::World;
use crate::cluster::template::{Path, Received};
use crate::judge::{Event, ProcessEvent};
use crate::log::Sort;
use pasc_core::header;
use pasc_vm::frame::Frame;

impl World<'_> {
    pub(in crate::world) fn watch_message(&mut self, from: usize, bytes: &[u8]) {
        let Some(fingerprint) = header::fingerprint(bytes) else {
            return;
        };
        let cluster = self.cluster;
        let messages = &cluster.messages;
        if let Ok(place) = messages.binary_search_by_key(&fingerprint, |message| message.0) {
            self.observer.sent[place] += 1;
        }
        let is_this = |(message, _): &&(Received, Path)| message.fingerprint == fingerprint;
        if let Some((message, path)) = cluster.named.iter().find(is_this)
            && let Ok(frame) = Frame::parse(bytes)
            && let Some(process) = cluster.field(message, path, &frame)
        {
            *self.outcome.suspects.entry(process).or_default() += 1;
        }
        if cluster.agree_messages.iter().any(|rule| is_this(&rule))
            && self.hosts.get(from).is_none_or(|host| !host.spoilt)
            && let Ok(frame) = Frame::parse(bytes)
        {
            self.report(Event::Process(from, ProcessEvent::Says(frame)));
        }
    }

    /// Notes a new leader, if the message shows one.
    #[inline]
    pub(in crate::world) fn watch_leader(&mut self, from: usize, bytes: &[u8]) {
        let known = self.observer.leader;
        if let Some(leader) = &self.cluster.leader
            && bytes.get(8..16) == Some(&leader.message.fingerprint.to_le_bytes())
            && from < self.hosts.len()
            && known.is_none_or(|(known, _)| known != from)
        {
            let frame = Frame::parse(bytes).ok().zip(leader.term.as_ref());
            let term =
                frame.and_then(|(frame, path)| self.cluster.field(&leader.message, path, &frame));
            let term = term.and_then(|term| term.parse().ok());
            if let Some((_, known)) = known {
                if leader.term.is_some() && term <= known {
                    return;
                }
                self.outcome.leader_changes += 1;
            }
            self.observer.leader = Some((from, term));
            self.at(from, Sort::Leader, String::new());
        }
    }

    pub(super) fn record_messages(&mut self) {
        for ((_, name), sent) in self.cluster.messages.iter().zip(&self.observer.sent) {
            if *sent > 0 {
                *self.outcome.sent.entry(name.clone()).or_default() += sent;
            }
        }
    }
}
