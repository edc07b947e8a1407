//! Builds the parts of a node from its setup.

use super::audit::Audit;
use super::capacity::Capacity;
use super::listeners::{Listeners, cannot_listen};
use super::{Node, Pulse, cannot_watch};
use crate::clients::{Clients, connection_address};
use crate::error::Failed;
use crate::journal::{Journal, Opener};
use crate::logbook::Logbook;
use crate::net::{Network, Poller, Route, Routes};
use crate::peers::{Link, Membership, Peers};
use crate::processes::Processes;
use crate::setup::{Extras, Level, Peer, Resident, Setup};
use crate::status::Monitor;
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
        let capacity = Capacity::new(&setup)?;
        let poller = Poller::new().map_err(cannot_watch)?;
        let listeners = Listeners::bind(&setup, &extras)?;
        let log = Logbook::new(setup.report);
        let monitor = Monitor::new(&setup.name, extras.restarts, capacity.http, poller.waker());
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
        };
        let opened = opener.open()?;
        let (residents, recording, clock) =
            (&setup.residents, setup.record.as_deref(), opened.clock);
        let processes = Processes::new(opened.processes, residents, recording, &clock, &log)?;
        let journal = Journal::new(opened.disk, &opened.connections);

        let routes = fixed_routes(residents, &setup.peers);
        let mut voters: Vec<_> = setup.peers.iter().map(|peer| peer.name.clone()).collect();
        voters.retain(|name| !extras.diskless.contains(name));
        voters.extend(journal.notes().map(|_| setup.name.clone()));
        let membership = Membership::new(opened.identity, voters, journal.notes(), &log);
        let links = setup.peers.into_iter().map(|peer| {
            let host = extras.hosts.remove(&peer.name);
            Link::new(peer, host, residents, &log)
        });

        let mut node = Node {
            name: setup.name,
            network: Network { poller, routes },
            processes,
            listeners,
            peers: Peers::new(membership, links.collect(), residents, &log),
            clients: Clients::new(&opened.connections, &clock, &log),
            journal,
            monitor,
            clock,
            log,
            capacity,
            audit: Audit::default(),
            last_tick: 0,
            results: Default::default(),
            stops: Arc::default(),
            pulse: Pulse::default(),
        };
        node.audit = Audit::new(node.settings_checksum());
        node.monitor.reset_uptime();
        node.warn_of_clock_offset();
        node.listeners
            .watch(&node.network.poller, &node.processes, &node.log)?;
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
