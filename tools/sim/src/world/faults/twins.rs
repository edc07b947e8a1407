//! A second process that claims to be a member: an empty one with a wrong id, or a clone of the member's disk.
//!
//! It runs the real core on a computer of its own, and connects to the other nodes. Their links still lead to the member's address, so
//! it gets no messages. Whatever it sends over a link that they accept reaches them in the member's name.

use crate::computer::{Disk, Jobs, Os, Site};
use crate::world::World;
use crate::world::queue::Event;
use pasc_core::copy::{Connect, CopyFailure, Inquiry};
use pasc_core::error::Halt;
use pasc_core::header;
use pasc_core::instance::Instance;
use pasc_core::logbook::Logbook;
use pasc_core::membership::Membership;
use pasc_core::node::{BackupRequest, Core, Driver, LinkChange, Occurrence, Output};
use pasc_core::processes::{Input, Processes};
use pasc_core::recovery::Peers;
use pasc_core::routes::{Route, Routes};
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::End;
use pasc_inject::catch_quietly;
use pasc_vm::process::Batch;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// The time between two of its turns, in microseconds.
const TURN: u64 = 100_000;
const TURNS_PER_GREETING: u64 = 5;

/// The jobs come first, because they must end before the core is dropped.
pub(in crate::world) struct Twin {
    jobs: Jobs,
    core: Core,
    os: Os,
    outbox: Outbox,
    turns: u64,
    /// The nodes that have accepted its latest greeting, each with its life.
    hosts: BTreeSet<(usize, u32)>,
}

impl Drop for Twin {
    fn drop(&mut self) {
        self.core.abandon_switches();
    }
}

impl World<'_> {
    /// A node has at most one twin.
    pub(in crate::world) fn start_twin(
        &mut self,
        node: usize,
        is_clone: bool,
    ) -> Result<(), String> {
        if self.faults.twins.contains_key(&node) {
            return Ok(());
        }
        let mut computer = self.nodes[node].computer().copy();
        if !is_clone {
            computer.disk = Disk::default();
        }
        let site = Arc::new(Site {
            addresses: self.site.addresses.clone(),
            states: None,
            trail: Mutex::default(),
        });
        let os = Os::new(&Arc::new(Mutex::new(computer)), &site);
        self.nodes[node].set_clocks(&os, self.time);
        let ((mut settings, mut residents), jobs) = (self.settings_of(node)?, Jobs::new(&os));
        settings.place = "another machine".to_owned();
        let (checksum, log) = (settings.checksum(&residents), Logbook::new(os.system()));
        let alone = || Peers::Silent;
        let start = || {
            Core::start(
                os.system(),
                &settings,
                &mut residents,
                checksum,
                log,
                &alone,
            )
        };
        if let Some(Ok(core)) = catch_quietly(start) {
            let outbox = Outbox {
                routes: settings.routes(&residents),
                frames: Vec::new(),
            };
            let twin = Twin {
                jobs,
                core,
                os,
                outbox,
                turns: 0,
                hosts: BTreeSet::new(),
            };
            self.faults.twins.insert(node, twin);
            self.queue
                .push(self.time, Event::Twin { node: node as u16 });
        }
        Ok(())
    }

    /// A twin that fails is not started again.
    pub(in crate::world) fn run_twin(&mut self, node: usize) -> Result<(), String> {
        let Some(mut twin) = self.faults.twins.remove(&node) else {
            return Ok(());
        };
        self.nodes[node].set_clocks(&twin.os, self.time);
        let Twin { core, outbox, .. } = &mut twin;
        let turn = || {
            core.begin_turn(outbox)?;
            core.run_due(outbox)?;
            core.end_turn(outbox)
        };
        if !matches!(catch_quietly(turn), Some(Ok(()))) || twin.jobs.run(self.time).is_err() {
            return Ok(());
        }
        twin.os.computer().lines.clear();
        if twin.turns.is_multiple_of(TURNS_PER_GREETING) {
            twin.hosts.clear();
            for peer in (0..self.cluster.served).filter(|it| *it != node) {
                if self.greet_as_twin(&mut twin, node, peer) == Some(true) {
                    twin.hosts.insert((peer, self.nodes[peer].life()));
                }
            }
        }
        for frame in std::mem::take(&mut twin.outbox.frames) {
            self.deliver_from_twin(&twin, &frame)?;
        }
        twin.turns += 1;
        self.faults.twins.insert(node, twin);
        let next = Event::Twin { node: node as u16 };
        self.queue.push(self.time + TURN, next);
        Ok(())
    }

    /// Returns whether both accept each other.
    fn greet_as_twin(&mut self, twin: &mut Twin, node: usize, peer: usize) -> Option<bool> {
        let (name, own) = (&self.cluster.nodes[peer], &mut twin.core.membership);
        let ports = &self.nodes[peer].running.as_ref()?.ports;
        // A node has no way to check a caller whose address it does not know.
        if !self.nodes[peer].listens() || !own.lists(name) || !ports.links.contains(&Some(node)) {
            return None;
        }
        let is_member = |core: &Core| core.membership.is_voter(&self.cluster.nodes[node]);
        if !is_member(&self.nodes[peer].running.as_ref()?.core) {
            return None;
        }
        let is_welcome = self.take_call(peer, node, &own.introduction().ok()?)?;
        let answer = self.identity_of(peer)?;
        let is_accepted = own.check_callee(&answer, name, name).ok()?.is_ok() && is_welcome;
        if is_accepted {
            own.update(Some(&answer)).ok()?;
        } else {
            self.count("refused_links");
        }
        Some(is_accepted)
    }

    fn deliver_from_twin(&mut self, twin: &Twin, frame: &[u8]) -> Result<(), String> {
        let ends = [header::sender(frame), header::destination(frame)];
        let [Some(from), Some(to)] = ends.map(|it| self.directory.get(it?).copied()) else {
            return Ok(());
        };
        let target = self.cluster.node_of(to.into());
        match twin.hosts.contains(&(target, self.nodes[target].life())) {
            true => self.receive(from, to, frame),
            false => Ok(()),
        }
    }
}

/// The driver of a twin. It only collects what is sent to other nodes.
struct Outbox {
    routes: Routes,
    frames: Vec<Vec<u8>>,
}

impl Driver for Outbox {
    fn execute(
        &mut self,
        _process: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt> {
        Ok(hosted.handle(input, now, results))
    }

    fn routes(&mut self) -> &mut Routes {
        &mut self.routes
    }

    fn expect(&mut self, _output: &Output) -> bool {
        false
    }

    fn is_connected(&self, _client: usize) -> bool {
        false
    }

    fn is_linked(&self, _link: usize) -> bool {
        false
    }

    fn send(&mut self, route: Route, frame: &[u8], _was_held: bool) {
        if let Route::Link(_) = route {
            self.frames.push(frame.to_vec());
        }
    }

    fn clients_of(&self, _process: usize) -> Vec<usize> {
        Vec::new()
    }

    fn hang_up(&mut self, _client: usize, _processes: &Processes) -> (Option<Input>, Vec<u8>) {
        (None, Vec::new())
    }

    fn set_link(&mut self, _: &Guarded<LinkChange>, _: &Processes) -> Result<(), Damaged> {
        Ok(())
    }

    fn connector(&mut self, _link: usize) -> Result<Connect, CopyFailure> {
        Err("its node is not connected".into())
    }

    fn announce_identity(&mut self, _membership: &Membership) -> Result<(), Damaged> {
        Ok(())
    }

    fn take_inquiries(&mut self) -> Vec<Inquiry> {
        Vec::new()
    }

    fn take_backup_requests(&mut self) -> Vec<BackupRequest> {
        Vec::new()
    }

    fn note(&mut self, _process: usize, _occurrence: Occurrence) {}

    fn may_reclaim(&self, _process: usize) -> bool {
        false
    }
}
