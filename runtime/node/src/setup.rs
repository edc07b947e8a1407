//! What a node is made from, and what it tells while it runs.

use pasc_core::settings::{Resident, Settings};
use pasc_core::system::Level;
pub(crate) use pasc_host::config::ClientCertificates;
use pasc_host::guard::checksum;
use std::hint::black_box;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// A node with everything it needs to know.
pub struct Setup {
    /// What the core needs to know. The other fields are for its real driver. An embedded node opens no port, and leaves the
    /// application's limits and machine code alone.
    pub settings: Settings,
    /// Its processes.
    pub residents: Vec<Resident>,
    /// Where it listens for other nodes.
    pub listen: SocketAddr,
    /// The `host:port` of each of [`Settings::peers`]. A name is resolved at each reconnect.
    pub peer_places: Vec<String>,
    /// Mutual TLS on the node port.
    pub tls: Option<NodeTls>,
    /// Guards the node port unless that requires TLS.
    pub key: Option<crate::Key>,
    /// Ports for clients.
    pub ports: Vec<Port>,
    /// A further port that serves only HTTP.
    pub metrics: Option<SocketAddr>,
    /// The longest time that a pass over the node's memory takes; zero turns scrubbing off.
    pub scrub_memory: Duration,
    /// This many faults within an hour make the node unready; 0 means no limit.
    pub max_faults: usize,
    /// For the metrics.
    pub restarts: Restarts,
    /// The commit that the executable was built from.
    pub commit: Option<&'static str>,
    /// Where to write the inputs of all processes, to be run again. They must start with empty state then.
    pub record: Option<PathBuf>,
    /// Is told what happens.
    pub report: Report,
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

/// A port on which clients speak with a process.
pub struct Port {
    /// Where it listens.
    pub listen: SocketAddr,
    /// The process, an index among the residents.
    pub process: usize,
    /// What `Opened` calls the port.
    pub name: String,
    /// With this, the port speaks only TLS.
    pub tls: Option<PortTls>,
}

/// Takes what the node tells: how much it matters, and a line for people.
pub type Report = Box<dyn Fn(Level, &str) + Send + Sync>;

impl Setup {
    /// Covers the settings that a node still needs after it has recovered.
    pub(crate) fn checksum(&self) -> u64 {
        let setup = black_box(self);
        let message_bytes = |resident: &Resident| resident.origin.options.limits.message_bytes;
        checksum(&(
            setup.settings.checksum(&setup.residents),
            Vec::from_iter(setup.residents.iter().map(message_bytes)),
            &setup.peer_places,
            (setup.scrub_memory, setup.max_faults),
        ))
    }
}
