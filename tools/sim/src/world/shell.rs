//! Runs the operator's commands, with the code that the real ones use.
//!
//! The operator has a computer with a backup and a dump. A command is one process that reaches this computer and those of the nodes, and
//! takes no time. So the offers of the nodes for a backup are collected first, and the command then finds them waiting.

use super::World;
use super::start::DIRECTORY;
use crate::computer::{Computer, Os, lock};
use crate::config::Config;
use pasc_backup::Take;
use pasc_backup::commands::{self, Checked, Choices, RestoreRequest, RestoreSummary, Stopped};
use pasc_backup::environment::{Environment, Place};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::identity::Identity;
use pasc_core::node::{BackupAnswer, BackupRequest};
use pasc_node::backup::write_offer;
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::io::{self, Cursor, ErrorKind, Read};
use std::path::Path;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The files on the operator's computer.
pub(super) const BACKUP: &str = "saved.backup";
pub(super) const DUMP: &str = "saved.jsonl";
/// The path by which a command reads a [`Source`].
pub(super) const SOURCE: &str = "the.source";

/// How long a node may stay silent beyond the time that it waits for its cluster, in microseconds.
const PATIENCE: u64 = 3_000_000;

/// A file or directory that a command reads, and its computer.
#[derive(Clone)]
pub(super) struct Source(pub(super) Arc<Mutex<Computer>>, pub(super) &'static str);

impl Source {
    /// Later changes to the original do not reach the copy.
    pub(super) fn copy(&self) -> Source {
        Source(Arc::new(Mutex::new(lock(&self.0).copy())), self.1)
    }
}

/// The process of one command.
pub(super) struct Shell {
    pub(super) os: Os,
    source: Option<(Os, &'static str)>,
    nodes: BTreeMap<String, Remote>,
}

/// A node as a command finds it.
struct Remote {
    os: Os,
    running: Option<Identity>,
    offer: Option<Vec<u8>>,
}

impl Environment for Shell {
    fn locate(&self, path: &Path) -> Place {
        let name = path
            .file_name()
            .and_then(|it| it.to_str())
            .unwrap_or_default();
        let (os, path) = match (self.nodes.get(name), &self.source) {
            (Some(node), _) => (&node.os, DIRECTORY.as_ref()),
            (None, Some((os, path))) if name == SOURCE => (os, path.as_ref()),
            _ => (&self.os, path),
        };
        Place::new(&os.system(), path)
    }

    fn look_at(&self, node: &str, _: &str) -> io::Result<Identity> {
        let running = self
            .nodes
            .get(node)
            .and_then(|remote| remote.running.clone());
        running.ok_or_else(|| io::ErrorKind::ConnectionRefused.into())
    }

    fn request_backup(&self, plan: &Plan, node: usize, _: Duration) -> io::Result<Box<dyn Read>> {
        let offer = self
            .nodes
            .get(&plan.members.nodes[node])
            .and_then(|it| it.offer.clone());
        Ok(Box::new(Cursor::new(
            offer.ok_or(ErrorKind::ConnectionRefused)?,
        )))
    }
}

pub(super) struct BackupOptions<'n> {
    /// The name of the only node to ask.
    pub(super) only: Option<&'n str>,
    pub(super) replaces: bool,
    pub(super) forces: bool,
    pub(super) loads: bool,
}

impl Shell {
    /// `pasc backup`.
    pub(super) fn back_up(
        &mut self,
        plan: &Plan,
        offers: Offers,
        options: BackupOptions,
    ) -> Result<Checked, Failed> {
        for (name, offer) in offers.received {
            self.nodes
                .entry(name)
                .and_modify(|it| it.offer = Some(offer));
        }
        let take = Take {
            plan,
            node: options
                .only
                .map(|name| plan.choose(Some(name)))
                .transpose()?,
            wait: Duration::from_micros(offers.wait),
            forces: options.forces,
            loads: options.loads,
        };
        commands::take(self, &take, BACKUP.as_ref(), options.replaces)
    }

    /// `pasc restore`, from the shell's source.
    pub(super) fn restore(
        &self,
        plan: &Plan,
        names: &[String],
        choices: Choices,
        salvages: bool,
    ) -> Result<RestoreSummary, Stopped> {
        let request = RestoreRequest {
            source: SOURCE.as_ref(),
            names,
            salvages,
            choices,
            before_change: &|| Ok(()),
        };
        commands::restore(self, plan, &request, |_| {})
    }
}

/// What the nodes send for a backup. They are asked one after the other, until one has every acknowledged write.
pub(super) struct Offers {
    /// The next one is last.
    unasked: Vec<usize>,
    /// How long each may take to catch up, and until when the present one may.
    wait: u64,
    until: u64,
    /// That node's own time at the first question.
    since: Option<u64>,
    answer: Option<Receiver<BackupAnswer>>,
    received: Vec<(String, Vec<u8>)>,
}

impl Offers {
    pub(super) fn new(
        nodes: impl DoubleEndedIterator<Item = usize>,
        now: u64,
        wait: u64,
    ) -> Offers {
        Offers {
            unasked: nodes.rev().collect(),
            wait,
            until: now + wait,
            since: None,
            answer: None,
            received: Vec::new(),
        }
    }

    fn next_node(&mut self, now: u64) {
        self.unasked.pop();
        (self.until, self.since, self.answer) = (now + self.wait, None, None);
    }
}

impl<'c> World<'c> {
    /// Takes the next step, and returns whether the offers are complete.
    pub(super) fn collect_offers(&mut self, offers: &mut Offers) -> bool {
        while let Some(&node) = offers.unasked.last() {
            match offers.answer.as_ref().map(Receiver::try_recv) {
                Some(Err(TryRecvError::Empty)) if self.time < offers.until + PATIENCE => {
                    return false;
                }
                Some(Ok(BackupAnswer::NotYet { since })) => {
                    (offers.since, offers.answer) = (Some(since), None)
                }
                Some(Ok(BackupAnswer::Files(verdict, Ok(cut)))) => {
                    let (name, mut offer) = (self.cluster.nodes[node].clone(), Vec::new());
                    let is_enough = verdict.is_replica && verdict.problem.is_none();
                    if write_offer(&name, self.time, verdict, cut, &mut offer).is_ok() && is_enough
                    {
                        offers.unasked.clear();
                    }
                    offers.received.push((name, offer));
                    offers.next_node(self.time);
                }
                None if self.nodes[node].listens() => {
                    self.ask_for_offer(offers, node);
                    return false;
                }
                _ => offers.next_node(self.time),
            }
        }
        true
    }

    fn ask_for_offer(&mut self, offers: &mut Offers, node: usize) {
        let (sender, answer) = channel();
        offers.answer = Some(answer);
        if let Some(running) = &mut self.nodes[node].running {
            running.ports.backup_requests.push(BackupRequest {
                since: offers.since,
                is_last: self.time >= offers.until,
                answer: Box::new(move |it| _ = sender.send(it)),
            });
        }
        self.nudge(node);
    }

    /// What a server says about itself, if it answers.
    fn introduction_of(&self, node: usize) -> Option<Identity> {
        let state = &self.nodes[node];
        let answers = state.listens() && self.cluster.at_risk.contains(&node);
        let running = state.running.as_ref().filter(|_| answers)?;
        running.core.membership.introduction().ok()
    }

    /// The id of the cluster that a server says it belongs to, if it answers and has one.
    pub(super) fn cluster_of(&self, node: usize) -> Option<String> {
        Some(self.introduction_of(node)?.id()?.to_owned())
    }

    /// Starts the process of a command.
    pub(super) fn shell(&self, source: Option<&Source>) -> Shell {
        let os = Os::new(&self.operator, &self.site);
        self.nodes[0].set_clocks(&os, self.time);
        lock(&self.site.trail).clear();
        let reach = |node: usize, computer| {
            let os = os.on(computer);
            self.nodes[node].set_clocks(&os, self.time);
            os
        };
        let remote = |node: usize| {
            let state = &self.nodes[node];
            let running = self.introduction_of(node);
            let os = reach(node, &state.computer);
            (
                self.cluster.nodes[node].clone(),
                Remote {
                    os,
                    running,
                    offer: None,
                },
            )
        };
        Shell {
            source: source.map(|Source(computer, path)| (reach(0, computer), *path)),
            nodes: (0..self.cluster.served).map(remote).collect(),
            os,
        }
    }

    pub(super) fn operators_file(&self, name: &'static str) -> Source {
        Source(self.operator.clone(), name)
    }

    /// The operator's cluster file. A service's has this version of the program.
    pub(super) fn plan(&self, version: usize) -> Result<Plan, String> {
        self.plan_of(self.right_launch(version))
    }

    pub(super) fn plan_of(
        &self,
        launch: Option<(&'c Config, &'c Program)>,
    ) -> Result<Plan, String> {
        let (config, programs) = self.configuration(launch);
        let plan = Plan::new(
            "cluster.toml".as_ref(),
            config.clone(),
            programs.into_iter().cloned().collect(),
        );
        let mut plan = plan.map_err(|failed| failed.text.to_string())?;
        if launch.is_none() {
            plan.members = self.served_members();
        }
        Ok(plan)
    }
}
