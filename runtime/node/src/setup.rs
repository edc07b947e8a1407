//! What a node is made from, and what it tells while it runs.

use pasc_core::settings::{LOG_BYTES, Settings};
use pasc_host::compact::Origin;
pub use pasc_host::config::ClientCertificates;
use pasc_host::config::Durability;
use pasc_host::config::Nodes;
use pasc_host::guard::checksum;
use std::collections::BTreeMap;
use std::hint::black_box;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// A node with everything it needs to know.
pub struct Setup {
    /// Its name.
    pub name: String,
    /// Where it listens for other nodes.
    pub listen: SocketAddr,
    /// Where it keeps its files.
    pub directory: PathBuf,
    /// Its processes.
    pub residents: Vec<Resident>,
    /// Ports for clients.
    pub ports: Vec<Port>,
    /// The other nodes.
    pub peers: Vec<Peer>,
    /// Where to write the inputs of all processes, to be run again. They must start with empty state then.
    pub record: Option<PathBuf>,
    /// Is told what happens.
    pub report: Report,
}

/// Optional settings of a node, for [`Node::start_with`](crate::Node::start_with).
#[derive(Default)]
#[non_exhaustive]
pub struct Extras {
    /// The name of the cluster.
    pub cluster: String,
    /// `host:port` by the name of a peer. It is resolved at each reconnect, and replaces [`Peer::listen`].
    pub hosts: BTreeMap<String, String>,
    /// The peers without a data directory. They take no part in founding the cluster's identity.
    pub diskless: Vec<String>,
    /// A further port that serves only HTTP.
    pub metrics: Option<SocketAddr>,
    /// For the metrics.
    pub restarts: Restarts,
    /// Further settings of the ports for clients, by their index in [`Setup::ports`].
    pub ports: BTreeMap<usize, PortExtras>,
    /// Mutual TLS on the node port.
    pub tls: Option<NodeTls>,
    /// What the node does about damaged memory and files.
    pub scrubbing: Scrubbing,
    /// Lets a new cluster start once a majority of its nodes is running.
    pub bootstrap: bool,
    pub has_addresses: bool,
    /// The commit that the executable was built from.
    pub commit: Option<&'static str>,
    /// The residents, by index, whose volatile changes wait in memory for their next other change.
    pub deferring: Vec<usize>,
    /// Whether other nodes have its data, so that it replaces damaged files at its start instead of refusing them.
    pub heals: bool,
    /// Whether it runs inside somebody else's application. It then opens no port, and leaves that application's
    /// limits and machine code alone.
    pub is_embedded: bool,
    pub options: pasc_core::options::SavedOptions,
}

/// What a node does about damaged memory and files.
#[derive(Clone, Debug)]
pub struct Scrubbing {
    pub(crate) repairs: bool,
    pub(crate) memory: Duration,
    pub(crate) checks_code: bool,
    pub(crate) files: Duration,
    pub(crate) max_faults: usize,
}

impl From<&Nodes> for Scrubbing {
    fn from(nodes: &Nodes) -> Scrubbing {
        Scrubbing {
            repairs: nodes.repair,
            memory: Duration::from_micros(nodes.scrub.0),
            checks_code: true,
            files: Duration::from_micros(nodes.scrub_files.0),
            max_faults: nodes.max_faults as usize,
        }
    }
}

impl Default for Scrubbing {
    fn default() -> Scrubbing {
        Scrubbing::from(&Nodes::default())
    }
}

/// Optional settings of a port for clients.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct PortExtras {
    /// What `Opened` calls the port.
    pub name: String,
    /// With this, the port speaks only TLS.
    pub tls: Option<PortTls>,
}

/// PEM files. A node reads them again when they change.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The own certificate, and any intermediate ones.
    pub certificate: PathBuf,
    /// Its private key. This may be the same file.
    pub key: PathBuf,
    /// The authorities whose certificates are trusted. Only a port that asks for none can do without.
    pub authority: Option<PathBuf>,
}

/// TLS on a node port.
#[derive(Clone, Debug)]
pub struct NodeTls {
    /// The own files.
    pub files: TlsFiles,
    /// The `host:port` by which others know the node. Its certificate must be valid for that host.
    pub place: String,
    /// If not, the node also talks to nodes and tools without TLS.
    pub is_required: bool,
}

/// TLS on a port for clients.
#[derive(Clone, Debug)]
pub struct PortTls {
    /// The server's files.
    pub files: TlsFiles,
    /// Whether clients need a certificate.
    pub client_certificates: ClientCertificates,
}

/// How often a node has restarted by itself.
#[derive(Clone, Copy, Default, Debug, serde::Serialize)]
#[non_exhaustive]
pub struct Restarts {
    /// After it detected corruption.
    pub trap: u64,
    /// After one of its threads hung.
    pub hang: u64,
    /// After a panic, or a signal such as SIGSEGV.
    pub crash: u64,
    /// After it ran out of memory.
    pub memory: u64,
    /// After an input that had already caused a trap or a crash did so again.
    pub bug: u64,
    /// The hardware faults of the hour before the last restart, including its cause.
    #[serde(skip)]
    pub recent_faults: usize,
    /// What all earlier runs have counted.
    #[serde(skip)]
    pub earlier: crate::tally::Tally,
}

/// A process that lives on the node.
pub struct Resident {
    /// What it is made from.
    pub origin: Origin,
    /// When its messages leave, and what a crash leaves of it.
    pub durability: Durability,
    /// Whether it may start with empty state if its files are damaged.
    pub anew: bool,
}

impl Resident {
    /// Its address.
    pub fn address(&self) -> String {
        self.origin.options.own_address.clone()
    }
}

/// A port on which clients speak with a process.
pub struct Port {
    /// Where it listens.
    pub listen: SocketAddr,
    /// The process, an index among the residents.
    pub process: usize,
}

/// Another node.
pub struct Peer {
    /// Its name.
    pub name: String,
    /// Where it listens.
    pub listen: SocketAddr,
    /// The addresses of its processes.
    pub processes: Vec<String>,
}

/// How much something matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Level {
    /// As expected.
    Info,
    /// The node goes on, but somebody should know.
    Warning,
    /// Something failed.
    Error,
}

/// Takes what the node tells: how much it matters, and a line for people.
pub type Report = Box<dyn Fn(Level, &str) + Send + Sync>;

/// The core has types of its own, because the released ones can never gain a field.
pub fn core_residents(residents: &[Resident]) -> Vec<pasc_core::settings::Resident> {
    let convert = |it: &Resident| pasc_core::settings::Resident {
        origin: it.origin.clone(),
        durability: it.durability,
        anew: it.anew,
    };
    residents.iter().map(convert).collect()
}

impl Setup {
    /// Covers the settings that a node still needs after it has recovered.
    pub(crate) fn checksum(&self, extras: &Extras) -> u64 {
        let resident = |it: &Resident| {
            let message_bytes = it.origin.options.limits.message_bytes;
            (it.address(), it.durability, it.anew, message_bytes)
        };
        let (setup, extras) = black_box((self, extras));
        checksum(&(
            setup.core_settings(extras),
            Vec::from_iter(setup.residents.iter().map(resident)),
            Vec::from_iter(setup.peers.iter().map(|peer| peer.listen)),
            &extras.hosts,
            (extras.scrubbing.memory, extras.scrubbing.max_faults),
        ))
    }

    pub(crate) fn core_settings(&self, extras: &Extras) -> Settings {
        let peer = |peer: &Peer| pasc_core::settings::Peer {
            name: peer.name.clone(),
            processes: peer.processes.clone(),
            has_disk: !extras.diskless.contains(&peer.name),
        };
        Settings {
            cluster: extras.cluster.clone(),
            node: self.name.clone(),
            place: self.listen.to_string(),
            directory: self.directory.clone(),
            peers: self.peers.iter().map(peer).collect(),
            deferring: extras.deferring.clone(),
            heals: extras.heals,
            bootstrap: extras.bootstrap,
            has_addresses: extras.has_addresses,
            repairs: extras.scrubbing.repairs,
            scrub_files: extras.scrubbing.files,
            log_bytes: LOG_BYTES,
            is_embedded: extras.is_embedded,
            options: extras.options.clone(),
        }
    }
}
