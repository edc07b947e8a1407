//! Builds the parts of a node from its setup.

use super::capacity::Capacity;
use super::handshakes::Handshakes;
use super::listeners::{Listeners, cannot_listen};
use super::sockets::Sockets;
use super::{Node, Pulse, cannot_watch};
use crate::clients::Clients;
use crate::hardware::Hardware;
use crate::key::Lock;
use crate::net::{Network, Poller};
use crate::peers::{Link, LinkSettings, Peers, Trust, ask_readiness};
use crate::recorder::Recorder;
use crate::setup::{NodeTls, Setup};
use crate::status::{Guard, Monitor};
use crate::system::{Os, sync_latency};
use crate::tls::{Usage, Watched};
use crate::watchdog;
use pasc_core::error::Failed;
use pasc_core::logbook::Logbook;
use pasc_core::node::{Audit, Core};
use pasc_core::settings::Settings;
use pasc_core::system::{Level, System};
use pasc_host::guard::{self, Guarded};
use std::sync::Arc;

impl Node {
    /// Opens the ports and recovers the processes from the disk.
    pub fn start(mut setup: Setup) -> Result<Node, Failed> {
        let given = Audit::new(setup.checksum());
        let capacity = if setup.settings.is_embedded {
            Capacity::default()
        } else {
            Capacity::new(&setup)?
        };
        let poller = Poller::new().map_err(cannot_watch)?;
        let system = Arc::new(Os {
            stopped_at: None,
            report: Some(std::mem::replace(&mut setup.report, Box::new(|_, _| ()))),
            waker: Some(poller.waker()),
            sync_latency: sync_latency(),
        });
        let log = Logbook::new(system.clone());
        let trust = setup
            .tls
            .take()
            .map(|tls| trust(tls, &setup.settings.node, &log));
        let trust = trust.transpose()?;
        let mut listeners = Listeners::bind(&setup, &log)?;
        let requires_tls = trust.as_ref().is_some_and(Trust::is_required);
        let lock = setup.key.take().map(|key| {
            let Settings {
                node, directory, ..
            } = &setup.settings;
            Arc::new(Lock::new(key, node, directory, system.random().max(1)))
        });
        // A node without peers has nobody to wait for.
        if let Some(lock) = lock.as_ref().filter(|_| setup.settings.peers.is_empty()) {
            lock.enforce().map_err(Failed::Disk)?;
        }
        let guard = Guard {
            requires_tls,
            needs_credential: setup.settings.options.needs_credential(),
            lock: lock.clone(),
        };
        let mut monitor = Monitor::new(&setup, capacity.http, guard, poller.waker(), &log);
        if let Some(address) = setup.metrics {
            let address = monitor
                .listen(address)
                .map_err(|error| cannot_listen(address, error))?;
            let text = format!("metrics are at http://{address}/metrics");
            log.write(Level::Info, &text);
        }

        let mut residents = setup.residents.clone();
        let ask_peers = || ask_readiness(&setup.peer_places);
        let checksum = setup.settings.checksum(&residents);
        let core = Core::start(
            system.clone(),
            &setup.settings,
            &mut residents,
            checksum,
            log.clone(),
            &ask_peers,
        )?;
        let routes = setup.settings.routes(&residents);
        let processes = &core.processes;
        watchdog::name_handlers(processes.iter().map(|it| (it.address(), it.program())));
        let recorder = setup
            .record
            .as_ref()
            .map(|directory| Recorder::new(directory, &setup.residents, processes))
            .transpose()?;
        let hardware = Hardware::start(&setup, &log).map_err(Failed::Disk)?;
        let peers = setup.settings.peers.iter().zip(&setup.peer_places);
        let link_settings = peers.map(|(peer, place)| LinkSettings::new(peer, place, processes));
        let link_settings = Guarded::new("a setting of a link", Vec::from_iter(link_settings));
        given
            .check_settings(setup.checksum())
            .map_err(|damaged| Failed::Disk(damaged.into()))?;
        let peers = setup.settings.peers.into_iter().zip(setup.peer_places);
        let links = peers.map(|(peer, place)| Link::new(peer, place, processes, &log));
        let earlier =
            (0..processes.count()).flat_map(|process| core.journal.connections_of(process));
        monitor.begin(core.journal.notes().and(system.sync_latency.clone()));

        let peers = Peers::new(links.collect(), trust, lock, &setup.residents, &log);
        let sockets = Sockets {
            network: Network { poller, routes },
            audit: Audit::new(guard::checksum(&peers)),
            links: link_settings,
            peers,
            clients: Clients::new(earlier, &core.clock, &log),
            front: None,
            monitor,
            capacity: Guarded::new("the limit on connections", capacity),
            recorder,
            pulse: Pulse::default(),
            log: log.clone(),
        };
        drop((residents, setup.residents));
        // This comes last, because scripts treat the logged addresses as a sign that the node has started.
        listeners.watch(&sockets.network.poller, processes, &log)?;
        Ok(Node {
            sockets,
            listeners,
            handshakes: Handshakes::new(&log),
            core,
            log,
            hardware,
            observer: Default::default(),
            stops: Arc::default(),
        })
    }
}

fn trust(tls: NodeTls, node: &str, log: &Logbook) -> Result<Trust, Failed> {
    let usage = Usage::of_node(node, &tls.place);
    let watched = Watched::start(tls.files, usage, log).map_err(Failed::Setup)?;
    Ok(Trust::new(watched, tls.is_required))
}
