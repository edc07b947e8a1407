//! The safety checks of a run: invariants, agreement of states and of messages, and the history at the end.

use super::World;
use crate::check::history::Wrong;
use crate::check::{judge_histories, lost_of_all};
use crate::cluster::{AgreeOf, Cluster};
use crate::config::When;
use crate::log::Sort;
use pasc_core::error::Halt;
use pasc_host::machine::Machine;
use pasc_inject::catch_quietly;
use pasc_inject::framework::watch;
use pasc_vm::Value;
use pasc_vm::frame::Frame;
use pasc_vm::types::Type;
use std::collections::BTreeMap;
use std::fmt::Write;

/// The word of the state that says where the memory in use ends.
const TOP: usize = 4;

impl World<'_> {
    /// Looks at everything that is looked at in the end.
    pub(super) fn finish(&mut self) {
        self.outcome.time = self.time;
        if self.outcome.violations.is_empty() {
            (0..self.cluster.served).for_each(|node| self.check_invariants_on(node));
            // What is still on its way when a run is cut may differ.
            self.check_agreement(if self.is_cut() {
                When::Always
            } else {
                When::End
            });
        }
        self.record_sizes();
        self.count_node_work();
        if self.service.is_some() && self.outcome.operations == 0 {
            self.outcome
                .undecided
                .get_or_insert_with(|| "the run ended before any call was answered".to_owned());
        }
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
            let words = self
                .machine(member)
                .and_then(|it| it.copies()[0].get(TOP).copied())
                .unwrap_or(0);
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
                let Some(state) = self.state(member) else {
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
    pub(super) fn check_invariants(
        &mut self,
        member: usize,
        machine: &mut Machine,
    ) -> Result<(), Halt> {
        let _scope = watch::enter_simulator();
        // The model checks those of a service, whichever version is active.
        if self.hosts[member].spoilt
            || self.cluster.config.checks.invariants_every == 0
            || self.service.is_some() && self.cluster.kind_of(member).is_replicated
        {
            return Ok(());
        }
        let (kind, address) = (self.cluster.kind_of(member), self.cluster.address(member));
        for (handler, name) in &kind.invariants {
            if !machine
                .holds(*handler)
                .map_err(|why| Halt::Corrupted(format!("{address}: {why}")))?
            {
                let lines = machine
                    .state()
                    .map(|state| crate::check::state_lines(&kind.program, &state))
                    .unwrap_or_default();
                self.violate(
                    Wrong::Invariant,
                    format!("{address}: the invariant \"{name}\" does not hold\n{lines}"),
                );
                break;
            }
        }
        Ok(())
    }

    pub(super) fn check_invariants_on(&mut self, node: usize) {
        self.drive(node, |core, wires| {
            let mut members = wires.world.members_of(node).enumerate();
            members.try_for_each(|(process, member)| {
                wires
                    .world
                    .check_invariants(member, core.processes.machine(process))
            })
        });
    }

    /// The state of a process, if it runs and can be read.
    pub(super) fn state(&mut self, member: usize) -> Option<Value> {
        let machine = self.machine(member)?;
        catch_quietly(|| machine.state().ok()).flatten()
    }

    /// Counts a message that leaves, and looks at what it says.
    pub(super) fn watch_message(&mut self, from: usize, bytes: &[u8]) {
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
        let mut watched = watched.chain(cluster.named.iter().map(|(message, _)| message));
        if watched.any(|message| message.fingerprint == fingerprint) {
            self.compare_message(from, bytes);
        }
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
