//! What a node reports about itself over HTTP, and whether it is ready to serve.
//!
//! The loop builds a report only when a request has asked for one. It never waits for the disk to do so, because the
//! status matters most when the disk hangs.

mod metrics;
mod report;
mod web;

pub(crate) use report::ProcessStatus;

use crate::backup::Desk;
use crate::clients::Clients;
use crate::clock::Clock;
use crate::copy::CopyDesk;
use crate::hardware::Hardware;
use crate::journal::Journal;
use crate::logbook::Logbook;
use crate::net::Wire;
use crate::peers::{LinkStatus, Peers};
use crate::setup::Restarts;
use crate::tls::Credentials;
use mio::Waker;
use pasc_host::guard::Damaged;
use report::Status;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Instant, UNIX_EPOCH};
use web::Web;

pub(crate) struct Monitor {
    web: Arc<Web>,
    started: Instant,
    /// The node's name, and the counts that no other part keeps.
    own: Status,
    log: Logbook,
}

impl Monitor {
    pub(crate) fn new(
        node: &str,
        restarts: Restarts,
        most_connections: usize,
        requires_tls: bool,
        waker: Arc<Waker>,
        log: &Logbook,
    ) -> Monitor {
        let own = Status {
            node: node.to_owned(),
            restarts,
            ..Status::default()
        };
        Monitor {
            web: Web::new(own.clone(), most_connections, requires_tls, waker, log),
            started: Instant::now(),
            own,
            log: log.clone(),
        }
    }

    /// Serves a port that speaks only HTTP, and returns its address.
    pub(crate) fn listen(&self, address: SocketAddr) -> io::Result<SocketAddr> {
        self.web.listen(address)
    }

    /// Answers an HTTP request that has come to the node port.
    pub(crate) fn serve(&self, wire: Wire) {
        self.web.serve_node_port(wire);
    }

    /// The requests for a backup that have come over HTTP.
    pub(crate) fn backups(&self) -> &Desk {
        &self.web.backups
    }

    /// The requests for a copy that have come from other nodes.
    pub(crate) fn copies(&self) -> &CopyDesk {
        &self.web.copies
    }

    pub(crate) fn count_copy(&mut self, has_succeeded: bool) {
        self.own.copies += u64::from(has_succeeded);
        self.own.failed_copies += u64::from(!has_succeeded);
    }

    /// Remembers when the certificates in use expire.
    pub(crate) fn note_certificates(&mut self, all: impl Iterator<Item = Arc<Credentials>>) {
        let (mut expire, mut warnings) = (BTreeMap::new(), BTreeSet::new());
        for credentials in all {
            for expiry in credentials.expiries() {
                let since_epoch = expiry.certificate.expires.duration_since(UNIX_EPOCH);
                let earliest = expire
                    .entry(expiry.file.display().to_string())
                    .or_insert(u64::MAX);
                *earliest = since_epoch.unwrap_or_default().as_secs().min(*earliest);
            }
            warnings.extend(credentials.expiry_warnings());
        }
        (self.own.certificates_expire, self.own.certificate_warnings) = (expire, warnings);
    }

    /// The monitor already answers during recovery, but that does not count as uptime.
    pub(crate) fn reset_uptime(&mut self) {
        self.started = Instant::now();
    }

    pub(crate) fn count_alarm(&mut self) {
        self.own.alarms += 1;
    }

    pub(crate) fn count_divergence(&mut self) {
        self.own.divergences += 1;
    }

    pub(crate) fn count_refused_connection(&mut self) {
        self.own.refused_connections += 1;
    }

    /// Whether a request has asked for a new report since the last call.
    pub(crate) fn wants_report(&self) -> bool {
        self.web.wants_status()
    }

    pub(crate) fn publish(
        &self,
        processes: Vec<ProcessStatus>,
        clients: &Clients,
        peers: &Peers,
        journal: &Journal,
        clock: &Clock,
        hardware: &Hardware,
    ) -> Result<(), Damaged> {
        let links = peers.link_statuses();
        let mut problems = Vec::from_iter(journal.problem());
        problems.extend(hardware.problem());
        problems.extend(processes.iter().flat_map(ProcessStatus::problems));
        problems.extend(cluster_problem(&processes, &links));
        self.web.publish(Status {
            identity: peers.membership().identity()?.id().map(str::to_owned),
            ready: problems.is_empty(),
            problems,
            uptime_seconds: self.started.elapsed().as_secs(),
            clock_offset_seconds: clock.offset()? as f64 / 1e6,
            clients: clients.count_open() as u64,
            syncs: journal.syncs(),
            disk_repairs: journal.repairs(),
            disk_stalled: journal.problem().is_some(),
            disk_full: journal.lacks_room(),
            environment_errors: self.log.obstacles(),
            refused_links: peers.membership().refusals(),
            tls_refusals: self.log.refusals(),
            hardware: hardware.status(),
            processes,
            links,
            sync_latency: journal.sync_latency(),
            ..self.own.clone()
        });
        Ok(())
    }
}

fn cluster_problem(processes: &[ProcessStatus], links: &[LinkStatus]) -> Option<String> {
    let nodes = 1 + links.len();
    let refusing = links.iter().filter(|link| link.refused.is_some()).count();
    if 2 * refusing > nodes {
        return Some("this node and most others disagree about the cluster identity".to_owned());
    }
    let reached = 1 + links.iter().filter(|link| link.connected).count();
    // Only the programs know whether they need a quorum.
    let verdicts = || processes.iter().filter_map(ProcessStatus::is_ready);
    let can_serve = verdicts().next().is_some() && verdicts().all(|is_ready| is_ready);
    (2 * reached <= nodes && !can_serve)
        .then(|| format!("no quorum: {reached} of {nodes} nodes are reachable"))
}
