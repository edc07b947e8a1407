//! The safety checks of a run: invariants, agreement of states and of messages, and the history at the end.

use super::World;
use super::queue::Event;
use crate::check::history::Wrong;
use crate::check::{judge_histories, lost_of_all};
use crate::cluster::{AgreeOf, Cluster};
use crate::config::When;
use crate::log::Sort;
use pasc_vm::Value;
use pasc_vm::frame::Frame;
use pasc_vm::types::Type;
use std::collections::BTreeMap;
use std::fmt::Write;

impl World<'_> {
    /// Looks at everything that is looked at in the end.
    pub(super) fn finish(&mut self) {
        self.outcome.time = self.time;
        if self.outcome.violations.is_empty() {
            for member in 0..self.hosts.len() {
                self.check_invariants(member);
            }
            // What is still on its way when a run is cut may differ.
            self.check_agreement(if self.is_cut() {
                When::Always
            } else {
                When::End
            });
        }
        self.record_sizes();
        let unanswered = self
            .outcome
            .history
            .iter()
            .filter(|done| done.answered.is_none())
            .count();
        if self.outcome.violations.is_empty()
            && self.outcome.undecided.is_none()
            && !self.over
            && !self.is_cut()
            && unanswered > 0
            && self.well.is_some()
        {
            let text = format!("nothing more happens, but {unanswered} operations have no answer");
            self.violate(Wrong::Progress, text);
        }
        let checks = &self.cluster.config.checks;
        if checks.kept {
            self.check_kept();
        }
        if checks.linearizable {
            self.check_histories();
        }
    }

    fn record_sizes(&mut self) {
        for member in 0..self.hosts.len() {
            let words = self.hosts[member].words();
            let kind = self.cluster.kind_of(member);
            let most = self.outcome.words.entry(kind.name.clone()).or_default();
            *most = words.max(*most);
        }
        for ((_, name), sent) in self.cluster.messages.iter().zip(&self.sent) {
            if *sent > 0 {
                *self.outcome.sent.entry(name.clone()).or_default() += sent;
            }
        }
    }

    fn check_histories(&mut self) {
        let steps = self.cluster.config.checks.steps;
        let (found, undecided) = judge_histories(&self.outcome.history, steps);
        if let Some(text) = found {
            self.blame_answer(&text);
            self.violate(Wrong::Linearizability, text);
        } else if self.outcome.undecided.is_none() {
            self.outcome.undecided = undecided;
        }
    }

    /// What was appended or added, and acknowledged, shows in what was read last.
    fn check_kept(&mut self) {
        let (count, found) = lost_of_all(&self.outcome.history);
        self.outcome.lost += count;
        if let Some(text) = found {
            self.violate(Wrong::Kept, text);
        }
    }

    /// Whether maps agree in all processes of a kind.
    pub(super) fn check_agreement(&mut self, now: When) {
        let cluster = self.cluster;
        for agree in &cluster.agree {
            if agree.when == When::End && now != When::End {
                continue;
            }
            let mut known: BTreeMap<Value, (String, usize)> = BTreeMap::new();
            let mut differ = None;
            let of_kind = |member: &usize| cluster.members[*member].kind == agree.kind;
            for member in (0..self.hosts.len()).filter(of_kind) {
                if self.hosts[member].spoilt {
                    continue;
                }
                let Some(state) = self.hosts[member].state() else {
                    continue;
                };
                for (key, text) in cluster.agreeing(agree, &state) {
                    let first = known
                        .entry(key.clone())
                        .or_insert_with(|| (text.clone(), member));
                    if first.0 != text && differ.is_none() {
                        differ = Some((key.clone(), first.clone(), (text, member)));
                    }
                }
            }
            if let Some((key, one, other)) = differ {
                let key = key_text(cluster, agree, &key);
                let mut text = format!("`{}[{key}]` has different values\n", agree.variable);
                for (value, member) in [one, other] {
                    // Writing to a String cannot fail.
                    let _ = writeln!(text, "   | {}: {value}", cluster.address(member));
                }
                self.violate(Wrong::Agreement, text);
                return;
            }
        }
    }

    /// Looks at the invariants of a process.
    pub(super) fn check_invariants(&mut self, member: usize) {
        if self.hosts[member].spoilt || self.cluster.config.checks.invariants_every == 0 {
            return;
        }
        match self.hosts[member].violated() {
            Ok(None) => {}
            Ok(Some(name)) => {
                let kind = self.cluster.kind_of(member);
                let state = self.hosts[member].state();
                let lines = state.map_or_else(String::new, |state| {
                    crate::check::state_lines(&kind.program, &state)
                });
                let text = format!(
                    "{}: the invariant \"{name}\" does not hold\n{lines}",
                    self.cluster.address(member)
                );
                self.violate(Wrong::Invariant, text);
            }
            Err(why) => self.stop(member, &why),
        }
    }

    /// Counts a message, and looks at what it says once it leaves: if its sender crashes before, nobody
    /// was told.
    pub(super) fn watch_message(&mut self, from: usize, bytes: &[u8], leaves: u64) {
        let Some(fingerprint) = bytes.get(8..16).and_then(|bytes| bytes.try_into().ok()) else {
            return;
        };
        let cluster = self.cluster;
        let fingerprint = u64::from_le_bytes(fingerprint);
        if let Ok(place) = cluster
            .messages
            .binary_search_by_key(&fingerprint, |message| message.0)
        {
            self.sent[place] += 1;
        }
        let watched = cluster.agree_messages.iter().map(|(message, _)| message);
        let watched = watched.chain(cluster.named.iter().map(|(message, _)| message));
        if !watched
            .clone()
            .any(|message| message.fingerprint == fingerprint)
        {
            return;
        }
        if leaves <= self.time {
            return self.compare_message(from, bytes);
        }
        let event = Event::Left {
            from: from as u16,
            life: self.hosts.get(from).map_or(0, |host| host.life),
            left: leaves,
            frame: self.frames.keep(bytes),
        };
        self.queue.push(leaves, event);
    }

    /// A message that must agree with others, or that names a process.
    pub(super) fn compare_message(&mut self, from: usize, bytes: &[u8]) {
        let cluster = self.cluster;
        let Ok(frame) = Frame::parse(bytes) else {
            return;
        };
        if let Some((message, path)) = &cluster.named
            && let Some(process) = cluster.field(message, path, &frame)
        {
            *self.outcome.suspects.entry(process).or_default() += 1;
        }
        for (index, (message, path)) in cluster.agree_messages.iter().enumerate() {
            let Some(key) = cluster.field(message, path, &frame) else {
                continue;
            };
            if self.hosts.get(from).is_some_and(|host| host.spoilt) {
                continue;
            }
            let said = self.said.entry((index, key.clone()));
            let (body, first) = said.or_insert_with(|| (frame.body.to_vec(), from)).clone();
            if body != frame.body {
                let senders = match first == from {
                    true => format!("{} sent two", cluster.address(from)),
                    false => {
                        let (one, other) = (cluster.address(first), cluster.address(from));
                        format!("{one} and {other} sent")
                    }
                };
                let text = format!(
                    "{senders} different messages for {} {key}; the second is {}",
                    cluster.config.checks.agree_messages[index].key,
                    crate::cluster::label::message(cluster, bytes)
                );
                self.blame_messages(
                    (
                        first,
                        Frame {
                            body: &body,
                            ..frame
                        },
                    ),
                    (from, frame),
                );
                self.violate(Wrong::Agreement, text);
                return;
            }
        }
    }

    /// Notes a new leader, if the message shows one.
    #[inline]
    pub(super) fn watch_leader(&mut self, from: usize, bytes: &[u8]) {
        if let Some(leader) = &self.cluster.leader
            && bytes.get(8..16) == Some(&leader.message.fingerprint.to_le_bytes())
            && from < self.hosts.len()
            && self.leader.is_none_or(|(known, _)| known != from)
        {
            let frame = Frame::parse(bytes).ok().zip(leader.term.as_ref());
            let term =
                frame.and_then(|(frame, path)| self.cluster.field(&leader.message, path, &frame));
            let term = term.and_then(|term| term.parse().ok());
            if let Some((_, known)) = self.leader {
                if leader.term.is_some() && term <= known {
                    return;
                }
                self.outcome.leader_changes += 1;
            }
            self.leader = Some((from, term));
            self.at(from, Sort::Leader, String::new());
        }
    }
}

fn key_text(cluster: &Cluster, agree: &AgreeOf, key: &Value) -> String {
    let program = &cluster.kinds[agree.kind].program;
    let field = program.types.fields(program.state_record).get(agree.place);
    match field.and_then(|field| program.types.get(field.ty)) {
        Some(Type::Map { key: ty, .. } | Type::OrderedMap { key: ty, .. }) => {
            key.display(&program.types, *ty)
        }
        _ => String::new(),
    }
}
