//! What a node reports about itself over HTTP, and whether it is ready to serve.
//!
//! The loop builds a report only when a request has asked for one. It never waits for the disk to do so, because the
//! status matters most when the disk hangs.

#[cfg(feature = "metrics")]
mod metrics;
mod report;
mod web;

use crate::backup::BackupServer;
use crate::clients::Clients;
use crate::copy::CopyServer;
use crate::hardware::Hardware;
use crate::net::Wire;
use crate::peers::{LinkStatus, Peers};
use crate::setup::Setup;
use crate::system::Histogram;
use crate::tally::{self, Count};
use crate::tls::Credentials;
use mio::Waker;
use pasc_core::logbook::Logbook;
use pasc_core::node::{Core, Occurrence, ProcessStatus, Reach};
use pasc_host::control::Event;
use pasc_host::guard::Damaged;
use report::Status;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Instant, UNIX_EPOCH};
pub(crate) use web::Guard;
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
        setup: &Setup,
        most_connections: usize,
        guard: Guard,
        waker: Arc<Waker>,
        log: &Logbook,
    ) -> Monitor {
        let own = Status {
            node: setup.settings.node.clone(),
            version: env!("CARGO_PKG_VERSION"),
            commit: setup.commit,
            restarts: setup.restarts,
            ..Status::default()
        };
        Monitor {
            web: Web::new(own.clone(), most_connections, guard, waker, log),
            started: Instant::now(),
            own,
            log: log.clone(),
        }
    }

    /// Serves a port that speaks only HTTP, and returns its address.
    pub(crate) fn listen(&self, address: SocketAddr) -> io::Result<SocketAddr> {
        self.web.listen(address)
    }

    /// Fails if that port has lost its descriptor.
    pub(crate) fn check_port(&self) -> Result<(), Damaged> {
        self.web.check_port()
    }

    /// Answers an HTTP request that has come to the node port.
    pub(crate) fn serve(&self, wire: Wire, has_key: bool) {
        self.web.serve_node_port(wire, has_key);
    }

    /// The requests for a backup that have come over HTTP.
    pub(crate) fn backups(&self) -> &BackupServer {
        &self.web.backups
    }

    /// The requests for a copy that have come from other nodes.
    pub(crate) fn copies(&self) -> &CopyServer {
        &self.web.copies
    }

    pub(crate) fn count(&mut self, occurrence: Occurrence) {
        match occurrence {
            Occurrence::Copied(_) => self.own.copies += 1,
            Occurrence::CopyFailed => self.own.failed_copies += 1,
            Occurrence::Reported(event @ (Event::Alarm | Event::Diverged), _) => {
                self.own.alarms += 1;
                self.own.divergences += u64::from(event == Event::Diverged);
            }
            Occurrence::Reported(..) | Occurrence::Switched | Occurrence::Failed(_) => {}
        }
    }

    /// Leaves the counts where a restart finds them. Call this regularly, before each report, and when the loop ends.
    pub(crate) fn keep_counts(&self, core: &mut Core) {
        tally::note(Count::DiskRepairs, core.journal.repairs());
        tally::note(Count::Divergences, self.own.divergences);
        tally::note(Count::Alarms, self.own.alarms);
        tally::note(Count::MemoryRefusals, crate::memory::refusals());
        tally::note(Count::EnvironmentErrors, self.log.obstacles());
        tally::note(Count::RefusedLinks, core.membership.refusals());
        tally::note(Count::TlsRefusals, self.log.refusals());
        for process in 0..core.processes.count() {
            tally::note_runtime_errors(process, core.processes.statistics(process).failed);
        }
    }

    /// Remembers when the certificates in use expire.
    pub(crate) fn note_certificates(&mut self, all: impl Iterator<Item = Arc<Credentials>>) {
        let (mut expire, mut warnings) = (BTreeMap::new(), BTreeSet::new());
        for credentials in all {
            for (file, expires) in credentials.expiry_times() {
                let since_epoch = expires.duration_since(UNIX_EPOCH);
                let earliest = expire.entry(file).or_insert(u64::MAX);
                *earliest = since_epoch.unwrap_or_default().as_secs().min(*earliest);
            }
            warnings.extend(credentials.expiry_warnings());
        }
        (self.own.certificates_expire, self.own.certificate_warnings) = (expire, warnings);
    }

    /// The monitor already answers during recovery, but that does not count as uptime.
    pub(crate) fn begin(&mut self, sync_latency: Option<Histogram>) {
        self.started = Instant::now();
        self.own.sync_latency = sync_latency;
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
        core: &Core,
        hardware: &Hardware,
        front_problem: Option<String>,
    ) -> Result<(), Damaged> {
        let links = peers.link_statuses();
        let Core {
            journal,
            clock,
            membership,
            ..
        } = core;
        let mut problems = core.problems(
            &processes,
            &Vec::from_iter(links.iter().map(reach)),
            hardware.problem(),
        );
        // Any other problem explains why calls fail.
        if problems.is_empty() {
            problems.extend(front_problem);
        }
        let member = |(node, role): (&str, _)| report::MemberStatus {
            node: node.to_owned(),
            role,
            place: (links.iter().find(|it| it.node == node)).map(|it| it.place.clone()),
        };
        self.web.publish(Status {
            members: (membership.roles()).map(|all| all.into_iter().map(member).collect()),
            has_data: membership.has_data(),
            placement: membership.placement().cloned(),
            identity: membership.identity()?.id().map(str::to_owned),
            introduction: Some(membership.introduction()?),
            ready: problems.is_empty(),
            problems,
            uptime_seconds: self.started.elapsed().as_secs(),
            clock_offset_seconds: clock.offset()? as f64 / 1e6,
            clients: clients.count_open() as u64,
            syncs: journal.syncs(),
            disk_repairs: journal.repairs(),
            disk_stalled: journal.problem(clock.now()).is_some(),
            disk_full: journal.lacks_room(),
            set_aside: journal.set_aside(),
            environment_errors: self.log.obstacles(),
            refused_links: membership.refusals(),
            tls_refusals: self.log.refusals(),
            hardware: hardware.status(core.files_checked()),
            processes,
            links,

            ..self.own.clone()
        });
        Ok(())
    }
}

fn reach(link: &LinkStatus) -> Reach {
    match (link.connected, &link.refused) {
        (_, Some(_)) => Reach::Refused,
        (true, None) => Reach::Connected,
        (false, None) => Reach::Down,
    }
}
