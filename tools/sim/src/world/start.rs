//! Starts a node from its settings and its disk, as its supervisor would.

use super::World;
use super::driver::Ports;
use super::node::{Running, explain};
use crate::computer::{Disk, Ending, Jobs, Os};
use crate::config::{Config, Durability, When};
use crate::judge::{Event, Fault, NodeEvent};
use crate::log::Sort;
use crate::recording::Recording;
use pasc_core::error::Failed;
use pasc_core::logbook::Logbook;
use pasc_core::node::{Core, Reach};
use pasc_core::recovery::{Peers, empty_process};
use pasc_core::settings::{Resident, Settings};
use pasc_core::storage::directory::RESTORING;
use pasc_core::storage::files::Files;
use pasc_host::compact::EPOCH_GAP;
use pasc_host::compact::Origin;
use pasc_host::members::Members;
use pasc_inject::catch_quietly;
use pasc_inject::framework::watch;
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::cell::Cell;
use std::path::Path;
use std::time::Duration;

/// Where each node keeps its files.
pub(super) const DIRECTORY: &str = "data/node";

/// At least this many microseconds pass while a real start reads its files again.
const RETRIES_TAKE: u64 = 3_000_000;

impl<'c> World<'c> {
    /// The cluster file and the program of each kind. `launch` has those that a member of a service gets.
    pub(super) fn configuration(
        &self,
        launch: Option<(&'c Config, &'c Program)>,
    ) -> (&'c Config, Vec<&'c Program>) {
        let programs = self.cluster.kinds.iter().map(|kind| match launch {
            Some((_, program)) if kind.is_replicated => program,
            _ => &kind.program,
        });
        (
            launch.map_or(&self.cluster.config, |(config, _)| config),
            programs.collect(),
        )
    }

    pub(super) fn served_members(&self) -> Members {
        Members {
            all: self.cluster.members.clone(),
            nodes: self.cluster.nodes[..self.cluster.served].to_vec(),
        }
    }

    /// What a node would be started with now. The error is a sentence.
    pub(super) fn settings_of(&mut self, node: usize) -> Result<(Settings, Vec<Resident>), String> {
        let cluster = self.cluster;
        let launch = self.launch(node);
        let (config, programs) = self.configuration(launch);
        let members = match launch {
            Some(_) => Members::new(&config.process, &programs)?,
            None if self.nodes[node].has_stale_file => {
                Members::new(&self.stale_kinds(node), &programs)?
            }
            None if self.nodes[node].has_changed_params => {
                Members::new(&self.changed_kinds(), &programs)?
            }
            None => self.served_members(),
        };
        let index_of = |nodes: &[String], name: &String| nodes.iter().position(|it| it == name);
        let own = index_of(&members.nodes, &cluster.nodes[node]).unwrap_or(node);
        let mut settings = Settings {
            directory: DIRECTORY.into(),
            log_bytes: self.story.log_bytes,
            scrub_files: Duration::from_micros(self.story.scrub_files.0),
            ..Settings::of(config, &members, &programs, own)
        };
        // The probed machine keeps no checksums, so a repair could not tell which copy is right.
        settings.repairs &= launch.is_some();
        let roster = self.judge.service().map(|service| service.roster());
        settings.bootstrap |=
            self.story.bootstrap && roster.is_some_and(|roster| roster.has_majority_with_data());
        settings.has_addresses |= self.nodes[node].has_stale_file;
        for peer in &mut settings.peers {
            peer.has_disk &= index_of(&cluster.nodes, &peer.name)
                .is_some_and(|other| self.links.is_server(other));
        }
        let residents = members
            .all
            .into_iter()
            .filter(|it| it.node == own)
            .map(|member| {
                let options = Options {
                    hash_key: [self.chance.word(), self.chance.word()],
                    random_seed: self.chance.word() >> 1,
                    ..member.options
                };
                let kind = &config.process[member.kind];
                Resident {
                    origin: Origin {
                        program: programs[member.kind].clone(),
                        mode: kind.mode,
                        options: options.sealed(),
                    },
                    durability: kind.durability,
                    anew: kind.anew,
                }
            });
        Ok((settings, residents.collect()))
    }

    /// The processes of the cluster file, without the other servers.
    fn stale_kinds(&self, node: usize) -> Vec<pasc_host::config::Kind> {
        let mut kinds = self.cluster.config.process.clone();
        for (index, kind) in kinds.iter_mut().enumerate() {
            let own = self
                .cluster
                .members
                .iter()
                .filter(|it| (it.kind, it.node) == (index, node));
            let numbers = Vec::from_iter(own.map(|it| it.number));
            if !numbers.is_empty() {
                kind.numbers = numbers;
                kind.params.extend(
                    self.cluster
                        .config
                        .faults
                        .stale_params
                        .get(&kind.name)
                        .cloned()
                        .unwrap_or_default(),
                );
            }
        }
        kinds
    }

    /// The processes of the cluster file, with `faults.changed_params`.
    fn changed_kinds(&self) -> Vec<pasc_host::config::Kind> {
        let changed = &self.cluster.config.faults.changed_params;
        let mut kinds = self.cluster.config.process.clone();
        for kind in &mut kinds {
            let params = changed.get(&kind.name).cloned();
            kind.params.extend(params.unwrap_or_default());
        }
        kinds
    }

    /// A new process on the computer of a node.
    pub(super) fn new_os(&self, node: usize) -> Os {
        let os = Os::new(&self.nodes[node].computer, &self.site);
        self.nodes[node].set_clocks(&os, self.time);
        os
    }

    /// Whether the directory of a node has the mark of an unfinished restore.
    pub(super) fn is_marked(&self, node: usize) -> bool {
        let mark = Path::new(DIRECTORY).join(RESTORING);
        self.nodes[node].computer().disk.file(&mark).is_some()
    }

    /// The node must be down.
    pub(super) fn replace_disk(&mut self, node: usize, disk: Disk) {
        self.nodes[node].computer().disk = disk;
        self.forget_unused_directory(node);
        self.forget_epochs(node);
    }

    /// What the node lacks at its next start was not lost in a crash.
    pub(super) fn forget_epochs(&mut self, node: usize) {
        for member in self.members_of(node) {
            (self.hosts[member].epoch, self.hosts[member].anew) = (0, false);
        }
        self.report(Event::Node(node, NodeEvent::NewFiles));
    }

    /// Starts a node that was halted.
    pub(super) fn boot(&mut self, node: usize, life: u32) -> Result<(), String> {
        if self.nodes[node].life() == life && self.nodes[node].is_wanted && self.is_down(node) {
            self.start_node(node)?;
        }
        self.start_due_faults()
    }

    pub(super) fn start_node(&mut self, node: usize) -> Result<(), String> {
        self.choose_directory(node);
        let (peers, has_asked) = (self.ask_peers(node)?, Cell::new(false));
        let ((settings, mut residents), os) = (self.settings_of(node)?, self.new_os(node));
        self.empty_stopped_processes(node, &os, &residents);
        let (jobs, failed_calls) = (Jobs::new(&os), os.computer().failed_calls);
        let checksum = settings.checksum(&residents);
        let started = catch_quietly(|| {
            let _exposed = self.expose(node);
            Core::start(
                os.system(),
                &settings,
                &mut residents,
                checksum,
                Logbook::new(os.system()),
                &|| {
                    has_asked.set(true);
                    peers
                },
            )
        });
        self.take_lines(node);
        self.report_loaded_states();
        let ending = os.computer().ending;
        let has_failed_calls = os.computer().failed_calls > failed_calls;
        let state = &mut self.nodes[node];
        state.failed_starts += 1;
        state.unreadable_since = (has_asked.get() && peers != Peers::Ready)
            .then(|| state.unreadable_since.unwrap_or(self.time));
        match started {
            Some(Ok(core)) if os.is_alive() => {
                let ports = Ports::new(self.cluster, &settings, &residents);
                self.dial_listed(node, &ports.links);
                self.nodes[node].os = Some(os);
                if has_asked.get() {
                    self.begin_late_healing(node);
                }
                self.come_up(node, Running { jobs, core, ports }, &residents);
            }
            Some(Err(Failed::Setup(why))) if self.time == 0 => return Err(why),
            Some(Err(failed)) if os.is_alive() => {
                self.refuse_start(node, &explain(&failed), has_failed_calls)
            }
            Some(_) => self.die(node, ending),
            None => self.die(node, Ending::Panic),
        }
        Ok(())
    }

    fn refuse_start(&mut self, node: usize, why: &str, has_failed_calls: bool) {
        let is_victim = watch::victim() == Some(node);
        if is_victim {
            self.inject(node, Fault::Flip);
        }
        let refused = NodeEvent::Refused {
            has_failed_calls,
            waits_since: self.nodes[node].unreadable_since,
            is_victim,
        };
        self.report_with(Event::Node(node, refused), &format!(": {why}"));
        self.count("refused_starts");
        self.fail(node, &format!("its node cannot start: {why}"));
    }

    /// Acts on `anew`.
    fn empty_stopped_processes(&mut self, node: usize, os: &Os, residents: &[Resident]) {
        let files = Files::new(&os.system(), DIRECTORY.as_ref());
        for (member, Resident { origin, .. }) in self.members_of(node).zip(residents) {
            let host = &mut self.hosts[member];
            if host.anew && origin.options.records && files.exists() {
                host.anew = empty_process(&files, origin).is_err();
            }
        }
    }

    /// No time passes during a simulated start. So it is refused instead of waiting, and the peers answer one that comes later.
    fn ask_peers(&mut self, node: usize) -> Result<Peers, String> {
        if self.nodes[node]
            .unreadable_since
            .is_some_and(|since| self.time > since + RETRIES_TAKE)
        {
            for peer in 0..self.cluster.served {
                if self.links.is_server(peer) && self.problems_of(peer)?.is_empty() {
                    return Ok(Peers::Ready);
                }
            }
        }
        Ok(Peers::Silent)
    }

    /// Why a node is not ready.
    pub(super) fn problems_of(&mut self, node: usize) -> Result<Vec<String>, String> {
        let mut problems = vec!["it is down".to_owned()];
        self.turn(node, |core, wires| {
            let links = wires
                .ports
                .links
                .iter()
                .map(|it| it.map_or(Reach::Down, |peer| wires.world.reach(node, peer)));
            let (links, statuses) = (Vec::from_iter(links), core.observe(wires)?);
            problems = core.problems(&statuses, &links, None);
            Ok(())
        })?;
        Ok(problems)
    }

    fn come_up(&mut self, node: usize, mut running: Running, residents: &[Resident]) {
        let mut lost = 0;
        for (process, member) in self.members_of(node).enumerate() {
            let (machine, host) = (
                running.core.processes.machine(process),
                &mut self.hosts[member],
            );
            let (ordinal, options) = (machine.last_input().0, &residents[process].origin.options);
            let before = std::mem::replace(&mut host.epoch, machine.epoch());
            if options.records {
                lost += Some(before.saturating_sub(host.epoch))
                    .filter(|it| *it < EPOCH_GAP)
                    .unwrap_or(0);
            }
            if ordinal == 0 {
                host.begin(options);
            }
            host.reload();
            host.is_synced = residents[process].durability == Durability::Synced;
            if self.settings.records == Some(member)
                && let Some(log) = &mut self.log
            {
                log.recording
                    .get_or_insert_with(|| Recording::new(options.clone()))
                    .restarted(&host.options, ordinal);
            }
            self.take_comparisons(member);
            self.report_start(member, machine);
            if self.time > 0 {
                self.at(member, Sort::Up, String::new());
            }
        }
        if running.core.journal.repairs() > 0 {
            self.count("healed");
            self.settings
                .records
                .take_if(|member| self.cluster.node_of(*member) == node);
        } else if lost > 0 {
            self.count("crashes_with_unsynced_records");
            *self.outcome.faults.entry("records_lost").or_default() += lost;
        }
        let state = &mut self.nodes[node];
        (state.running, state.failed_starts, state.last_input) =
            (Some(running.into()), 0, self.time);
        state.started_at = self.time;
        self.note_member_start(node, residents);
        let is_marked = self.is_marked(node);
        self.report(Event::Node(node, NodeEvent::Up { is_marked }));
        if self.time > 0 {
            self.run_invariants_on(node);
            self.report_states(When::Always);
        }
        self.nudge(node);
    }
}
