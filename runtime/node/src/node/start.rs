//! Builds the parts of a node from its setup.

use super::audit::Audit;
use super::capacity::Capacity;
use super::handshakes::Handshakes;
use super::listeners::{Listeners, cannot_listen};
use super::{Node, Pulse, cannot_watch};
use crate::backup::heal;
use crate::clients::{Clients, connection_address};
use crate::copy::Copies;
use crate::error::Failed;
use crate::hardware::Hardware;
use crate::journal::{Journal, Opener};
use crate::logbook::Logbook;
use crate::net::{Network, Poller, Route, Routes};
use crate::peers::{Link, Membership, Peers, Trust};
use crate::processes::Processes;
use crate::setup::{Extras, Level, NodeTls, Peer, Resident, Setup};
use crate::status::Monitor;
use crate::tls::{Usage, Watched};
use pasc_host::control::HOST;
use std::sync::Arc;

/// A start is logged with a warning if wall time and elapsed time differ by more microseconds.
const NOTABLE_OFFSET: u64 = 60_000_000;

impl Node {
    /// Opens the ports and recovers the processes from the disk.
    pub fn start(setup: Setup) -> Result<Node, Failed> {
        Node::start_with(setup, Extras::default())
    }

    /// Like [`Node::start`], with further settings.
    pub fn start_with(mut setup: Setup, mut extras: Extras) -> Result<Node, Failed> {
        let capacity = match extras.is_embedded {
            true => Capacity::default(),
            false => Capacity::new(&setup)?,
        };
        extras.scrubbing.checks_code = !extras.is_embedded;
        let poller = Poller::new().map_err(cannot_watch)?;
        let log = Logbook::new(std::mem::replace(&mut setup.report, Box::new(|_, _| ())));
        let trust = extras.tls.take().map(|tls| trust(tls, &setup.name, &log));
        let trust = trust.transpose()?;
        let listeners = Listeners::bind(&setup, &extras, &log)?;
        let requires_tls = trust.as_ref().is_some_and(Trust::is_required);
        let monitor = Monitor::new(
            &setup.name,
            extras.restarts,
            capacity.http,
            requires_tls,
            poller.waker(),
            &log,
        );
        if let Some(address) = extras.metrics {
            let address = monitor
                .listen(address)
                .map_err(|error| cannot_listen(address, error))?;
            let text = format!("metrics are at http://{address}/metrics");
            log.write(Level::Info, &text);
        }

        let opener = Opener {
            cluster: &extras.cluster,
            node: &setup.name,
            directory: &setup.directory,
            residents: &mut setup.residents,
            waker: poller.waker(),
            logbook: &log,
            healer: extras.heals.then_some(heal),
        };
        let opened = opener.open()?;
        let (residents, recording, clock) =
            (&setup.residents, setup.record.as_deref(), opened.clock);
        let mut processes = Processes::new(opened.processes, residents, recording, &clock, &log)?;
        let journal = Journal::new(opened.disk, &opened.connections, &extras.deferring);
        let hardware = Hardware::start(
            &extras.scrubbing,
            extras.restarts,
            &mut processes,
            &journal,
            &log,
        );
        let hardware = hardware.map_err(Failed::Disk)?;

        let repairs = extras.scrubbing.repairs;
        let copies = Copies::new(residents, journal.adopter(), repairs, poller.waker());
        let routes = fixed_routes(residents, &setup.peers);
        let mut voters: Vec<_> = setup.peers.iter().map(|peer| peer.name.clone()).collect();
        voters.retain(|name| !extras.diskless.contains(name));
        voters.extend(journal.notes().map(|_| setup.name.clone()));
        let membership = Membership::new(
            opened.identity,
            voters,
            extras.bootstrap,
            journal.notes(),
            &log,
        );
        let known_peers = setup.peers.len();
        let links = setup.peers.into_iter().map(|peer| {
            let host = extras.hosts.remove(&peer.name);
            Link::new(peer, host, &processes, &log)
        });

        let peers = Peers::new(membership, links.collect(), trust, residents, &log);

        let mut node = Node {
            name: setup.name,
            network: Network { poller, routes },
            processes,
            listeners,
            handshakes: Handshakes::new(&log),
            peers,
            known_peers,
            clients: Clients::new(&opened.connections, &clock, &log),
            journal,
            copies,
            front: None,
            is_embedded: extras.is_embedded,
            monitor,
            clock,
            log,
            capacity,
            audit: Audit::default(),
            hardware,
            observer: Default::default(),
            last_tick: 0,
            is_disk_full: false,
            results: Default::default(),
            stops: Arc::default(),
            pulse: Pulse::default(),
        };
        node.audit = Audit::new(node.settings_checksum());
        node.monitor.reset_uptime();
        node.warn_of_clock_offset();
        node.listeners
            .watch(&node.network.poller, &node.processes, &node.log)?;
        if !opened.is_end_certain {
            node.announce_doubt();
        }
        node.close_earlier_connections(&opened.connections);
        Ok(node)
    }

    fn warn_of_clock_offset(&self) {
        if let Ok(offset) = self.clock.offset()
            && offset.unsigned_abs() > NOTABLE_OFFSET
        {
            let seconds = offset / 1_000_000;
            let text =
                format!("the wall clock has moved by {seconds:+} s since this node's first start");
            self.log.write(Level::Warning, &text);
        }
    }

    /// Queues `Closed` for the connections that were open when the previous run ended.
    fn close_earlier_connections(&mut self, connections: &[(usize, u64)]) {
        for &(process, number) in connections {
            let from = connection_address(&self.name, number);
            if let Some(protocol) = self.listeners.protocol_of(process)
                && let Some(closed) = protocol.closed(&from, self.processes[process].address())
            {
                self.processes.enqueue(process, closed, Some(number));
            }
        }
    }
}

fn trust(tls: NodeTls, node: &str, log: &Logbook) -> Result<Trust, Failed> {
    let usage = Usage::of_node(node, &tls.place);
    let watched = Watched::start(tls.files, usage, log).map_err(Failed::Setup)?;
    Ok(Trust::new(watched, tls.is_required))
}

/// The routes to the host and to all processes of the cluster.
fn fixed_routes(residents: &[Resident], peers: &[Peer]) -> Routes {
    let mut routes = Routes::default();
    routes.insert(HOST.as_bytes(), Route::Host);
    for (index, resident) in residents.iter().enumerate() {
        routes.insert(resident.address().as_bytes(), Route::Process(index));
    }
    for (index, peer) in peers.iter().enumerate() {
        for address in &peer.processes {
            routes.insert(address.as_bytes(), Route::Link(index));
        }
    }
    routes
}
