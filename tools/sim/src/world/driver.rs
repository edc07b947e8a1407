//! Connects the core of a node to the simulated network, and watches every handler that it runs.

use super::World;
use crate::cluster::{Cluster, MAX_ENDPOINTS};
use crate::judge::{self, Failure, ProcessEvent};
use crate::log::{Entry, Sort};
use pasc_core::copy::CopyFailure;
use pasc_core::copy::{Connect, Inquiry};
use pasc_core::error::Halt;
use pasc_core::header;
use pasc_core::instance::Instance;
use pasc_core::membership::Membership;
use pasc_core::node::{BackupRequest, Driver, LinkChange, Occurrence, Output, Reach};
use pasc_core::processes::{Input, Processes};
use pasc_core::routes::{Route, Routes};
use pasc_core::service::addresses::front_of;
use pasc_core::settings::{Peer, Resident, Settings};
use pasc_host::control::Event;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::End;
use pasc_inject::framework::watch;
use pasc_vm::process::Batch;

/// What the driver keeps for one run of a node.
#[derive(Default)]
pub(super) struct Ports {
    routes: Routes,
    /// The node at the end of each link, if the cluster has it.
    pub(super) links: Vec<Option<usize>>,
    /// Whether to try the links after this turn.
    pub(super) greets: bool,
    pub(super) inquiries: Vec<Inquiry>,
    pub(super) backup_requests: Vec<BackupRequest>,
    /// For the log: the messages on their way within the node, with their numbers.
    local: Vec<(Vec<u8>, u32)>,
    pub(super) answers: super::faults::Answers,
}

pub(super) struct Wires<'w, 'c> {
    pub(super) world: &'w mut World<'c>,
    pub(super) node: usize,
    pub(super) ports: &'w mut Ports,
}

fn find_node(cluster: &Cluster, peer: &Peer) -> Option<usize> {
    cluster.nodes[..cluster.served]
        .iter()
        .position(|name| *name == peer.name)
}

impl Ports {
    pub(super) fn new(cluster: &Cluster, settings: &Settings, residents: &[Resident]) -> Ports {
        let mut routes = settings.routes(residents);
        for client in cluster.members.len()..cluster.endpoints() {
            routes.insert(cluster.address(client).as_bytes(), Route::Client(client));
        }
        for resident in residents
            .iter()
            .filter(|it| pasc_core::service::is_replicated(&it.origin.program))
        {
            routes.insert(front_of(&resident.address()).as_bytes(), Route::Front);
        }
        Ports {
            routes,
            links: settings
                .peers
                .iter()
                .map(|peer| find_node(cluster, peer))
                .collect(),
            ..Ports::default()
        }
    }
}

impl Wires<'_, '_> {
    fn member(&self, process: usize) -> usize {
        self.world.nodes[self.node].members[process]
    }
}

/// None of this may be inlined into the core, or faults that are aimed at the core would hit the simulator.
impl Driver for Wires<'_, '_> {
    #[inline(never)]
    fn execute(
        &mut self,
        process: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt> {
        let _scope = watch::enter_simulator();
        let member = self.member(process);
        if let Some(index) = self
            .ports
            .local
            .iter()
            .position(|(frame, _)| frame == input)
        {
            let (_, id) = self.ports.local.remove(index);
            self.world.note(Entry::Came {
                id,
                to: member as u16,
            });
        }
        self.world.execute(member, hosted, input, now, results)
    }

    #[inline(never)]
    fn may_reclaim(&self, process: usize) -> bool {
        let member = self.member(process);
        !self.world.hosts[member].is_probed()
    }

    fn routes(&mut self) -> &mut Routes {
        &mut self.ports.routes
    }

    #[inline(never)]
    fn expect(&mut self, output: &Output) -> bool {
        let _scope = watch::enter_simulator();
        let (from, frame) = (self.member(output.process), output.frame);
        if self.world.is_watched_answer(self.node, frame) {
            self.ports.answers.expect(frame, output.number);
        }
        match output.route {
            Some(Route::Process(to)) => {
                self.world.watch_leader(from, frame);
                if self.world.log.is_some() {
                    let id = self.world.sent(from, self.member(to) as u16, frame);
                    self.ports.local.push((frame.to_vec(), id));
                }
                self.world.watch_message(from, frame);
            }
            Some(Route::Client(_)) => return true,
            None => self.world.misroute(from, frame),
            _ => {}
        }
        false
    }

    fn is_connected(&self, _client: usize) -> bool {
        true
    }

    #[inline(never)]
    fn is_linked(&self, link: usize) -> bool {
        let _scope = watch::enter_simulator();
        self.ports.links[link].is_some_and(|it| self.world.reach(self.node, it) == Reach::Connected)
    }

    #[inline(never)]
    fn send(&mut self, route: Route, frame: &[u8], _was_held: bool) {
        let _scope = watch::enter_simulator();
        let world = &mut *self.world;
        if world.is_watched_answer(self.node, frame) && !self.ports.answers.admit(frame) {
            return;
        }
        watch::note_effect(world.time, frame);
        let members = &world.nodes[self.node].members;
        // A fault may have damaged the sender.
        let from = members
            .iter()
            .find(|it| Some(world.cluster.address(**it).as_bytes()) == header::sender(frame));
        let from = *from.unwrap_or(&members[0]);
        let sends = ProcessEvent::Sends(header::number(frame));
        world.report(judge::Event::Process(from, sends));
        match route {
            Route::Front => world.take_answer(self.node, frame),
            _ => world.send(
                from,
                frame,
                world.time.max(world.nodes[self.node].busy_until),
            ),
        }
    }

    /// The number of a connection holds its process and its client.
    #[inline(never)]
    fn clients_of(&self, process: usize) -> Vec<usize> {
        let open = self
            .world
            .streams
            .unread
            .keys()
            .filter(|(member, _)| usize::from(*member) == self.member(process));
        open.map(|(_, client)| process * MAX_ENDPOINTS + usize::from(*client))
            .collect()
    }

    #[inline(never)]
    fn hang_up(&mut self, connection: usize, processes: &Processes) -> (Option<Input>, Vec<u8>) {
        let _scope = watch::enter_simulator();
        let (process, client) = (connection / MAX_ENDPOINTS, connection % MAX_ENDPOINTS);
        self.world
            .streams
            .unread
            .remove(&(self.member(process) as u16, client as u16));
        let closed = header::closed(
            processes[process].program(),
            self.world.cluster.address(client),
            processes[process].address(),
        );
        (
            closed.map(|frame| Input {
                process,
                frame,
                closes: Some(client as u64),
            }),
            Vec::new(),
        )
    }

    #[inline(never)]
    fn place(&self, link: usize) -> Option<String> {
        let _scope = watch::enter_simulator();
        let dialled = self.world.links.dialled(self.node, self.ports.links[link]?);
        dialled.map(str::to_owned)
    }

    #[inline(never)]
    fn set_link(
        &mut self,
        change: &Guarded<LinkChange>,
        _processes: &Processes,
    ) -> Result<(), Damaged> {
        let _scope = watch::enter_simulator();
        let change = change.get()?;
        if change.is_new {
            let peer = find_node(self.world.cluster, &change.peer);
            self.ports.links.push(peer);
        }
        self.ports.greets = true;
        if let Some(peer) = self.ports.links[change.link] {
            self.world.dial(self.node, peer, &change.place);
        }
        Ok(())
    }

    #[inline(never)]
    fn connector(&mut self, link: usize) -> Result<Connect, CopyFailure> {
        let _scope = watch::enter_simulator();
        let source = self.ports.links[link];
        let source = source.filter(|source| self.world.links.leads_to(self.node, *source));
        let connect = source.and_then(|source| self.world.connector(self.node, source));
        connect.ok_or_else(|| "its node is not connected".into())
    }

    #[inline(never)]
    fn announce_identity(&mut self, _membership: &Membership) -> Result<(), Damaged> {
        self.world.links.note_change(self.node);
        Ok(())
    }

    fn take_inquiries(&mut self) -> Vec<Inquiry> {
        std::mem::take(&mut self.ports.inquiries)
    }

    fn take_backup_requests(&mut self) -> Vec<BackupRequest> {
        std::mem::take(&mut self.ports.backup_requests)
    }

    #[inline(never)]
    fn note(&mut self, process: usize, occurrence: Occurrence) {
        let _scope = watch::enter_simulator();
        let (member, world) = (self.member(process), &mut *self.world);
        match occurrence {
            Occurrence::Reported(event, line) => {
                world.at(member, Sort::Host, format!("reports {event:?}: {line}"));
                match event {
                    Event::Alarm => world.count("alarms"),
                    Event::Diverged => {
                        world.count("diverged");
                        world.report_failure(self.node, Failure::Divergence, line);
                    }
                    Event::Misconfigured => {
                        let event = judge::Event::Process(member, ProcessEvent::Misconfigured);
                        world.report_with(event, &format!(": {line}"));
                    }
                    Event::Notice => {}
                }
            }
            Occurrence::CopyFailed => world.count("failed_copies"),
            Occurrence::Copied(source) => world.note_copy(member, Some(source)),
            Occurrence::Failed(_) => {}
            Occurrence::Switched => world.note_copy(member, None),
        }
    }
}
