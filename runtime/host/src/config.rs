//! What a cluster file says of processes, nodes and ports. The simulator adds faults, clients and checks.

use crate::span::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use toml::Value as Toml;

/// Where nodes listen and keep their files when they really run.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Nodes {
    /// The first node's port on the loopback interface; the others count up from it.
    pub port: u16,
    /// Nodes that listen elsewhere, with address and port.
    pub listen: BTreeMap<String, String>,
    /// The IP address on which each node listens, if not that of its own host.
    pub bind: Option<IpAddr>,
    /// The directory with a directory for each node.
    pub directory: Option<String>,
    /// Whether a node repairs damaged state, instead of restarting.
    pub repair: bool,
    /// The longest time that a pass over a node's memory takes; 0 turns it off.
    pub scrub: Span,
    /// The time between two passes over a node's files; 0 turns them off.
    pub scrub_files: Span,
    /// This many faults within an hour make a node unready; 0 means no limit.
    pub max_faults: u32,
    /// Lets a new cluster start once a majority of its nodes is running.
    pub bootstrap: bool,
}

impl Default for Nodes {
    fn default() -> Nodes {
        Nodes {
            port: 7400,
            listen: BTreeMap::new(),
            bind: None,
            directory: None,
            repair: true,
            scrub: Span(60_000_000),
            scrub_files: Span(3_600_000_000),
            max_faults: 10,
            bootstrap: false,
        }
    }
}

impl Nodes {
    /// Where the node with this index and name listens, as `host:port`. The error is a sentence.
    pub fn place(&self, index: usize, name: &str) -> Result<String, String> {
        match self.listen.get(name) {
            Some(address) => check_socket(address).map(|()| address.clone()),
            None => match u16::try_from(usize::from(self.port) + index) {
                Ok(port) => Ok(format!("127.0.0.1:{port}")),
                Err(_) => Err(format!("`nodes.port` leaves no port for `{name}`")),
            },
        }
    }
}

/// Checks that an address has the form `host:port`. The error is a sentence.
pub fn check_socket(address: &str) -> Result<(), String> {
    let is_valid = address.rsplit_once(':').is_some_and(|(host, port)| {
        !host.is_empty() && !host.contains(['/', ' ']) && port.parse::<u16>().is_ok()
    });
    is_valid
        .then_some(())
        .ok_or_else(|| format!("`{address}` is no address with a port, such as `127.0.0.1:7400`"))
}

/// A port on which clients speak a protocol of their own with a process.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Port {
    /// Address and port; `{n}` stands for the number of the process.
    pub listen: String,
    /// The name of the processes; each listens on its own node.
    pub process: String,
    /// What the message `Opened` calls the port.
    #[serde(default)]
    pub name: String,
    /// Whether it speaks TLS.
    #[serde(default)]
    pub tls: bool,
    /// The file of its certificate, if not the node's.
    pub certificate: Option<String>,
    /// The file of that certificate's key.
    pub key: Option<String>,
    /// The file of the authorities for client certificates, if not the node's.
    pub authority: Option<String>,
    /// Whether clients need a certificate.
    #[serde(default)]
    pub client_certificates: ClientCertificates,
}

/// Whether the clients of a TLS port need a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientCertificates {
    /// They are not asked for one.
    #[default]
    None,
    /// They need none, but one that they show must be valid.
    Optional,
    /// They need one.
    Required,
}

/// When outputs leave, and what a crash leaves.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Durability {
    /// Outputs leave once the record is synced.
    Synced,
    /// Outputs leave at once.
    Early,
    /// Nothing is kept.
    None,
}

/// The mode of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ModeName {
    /// One lane.
    Plain,
    /// Two lanes, by basic block. Stored cluster files can hold its other names.
    #[serde(alias = "lockstep", alias = "sequential")]
    Hardened,
}

impl ModeName {
    /// The name on the command line.
    pub fn label(self) -> &'static str {
        match self {
            ModeName::Plain => "plain",
            ModeName::Hardened => "hardened",
        }
    }
}

/// A kind of process.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kind {
    /// Its name.
    pub name: String,
    /// The file of its program, from the cluster's folder.
    pub program: String,
    /// How many there are.
    #[serde(default = "one")]
    pub count: u32,
    /// Their numbers, in place of 1 to `count`.
    #[serde(default)]
    pub numbers: Vec<u32>,
    /// Their addresses.
    pub address: Option<String>,
    /// Their nodes.
    pub node: Option<String>,
    /// The mode.
    #[serde(default = "hardened")]
    pub mode: ModeName,
    /// Parameters.
    #[serde(default)]
    pub params: BTreeMap<String, Toml>,
    /// Parameters whose values real nodes read from these files.
    #[serde(default)]
    pub secrets: BTreeMap<String, String>,
    /// Limits.
    #[serde(default)]
    pub limits: BTreeMap<String, u64>,
    /// What is kept.
    #[serde(default = "synced")]
    pub durability: Durability,
    /// Commits between two snapshots.
    #[serde(default = "thousand")]
    pub snapshot_every: u32,
    /// Whether one that stopped by itself begins without memory, as what it kept may make it stop again.
    #[serde(default)]
    pub anew: bool,
    /// Whether the volatile changes of an `early` process wait in memory for its next other change.
    #[serde(default)]
    pub defer_volatile: bool,
    /// How long it takes to handle a message, in a simulation.
    #[serde(default)]
    pub takes: Span,
    /// Whether faults may happen inside.
    #[serde(default = "yes")]
    pub asc: bool,
    /// Whether it is a replicated service. The loader adds a Paxos server and a gateway for each member.
    #[serde(default)]
    pub replicated: bool,
}

impl Kind {
    /// The number of each process.
    pub fn numbers(&self) -> Vec<u32> {
        match self.numbers.is_empty() {
            true => (1..=self.count.max(1)).collect(),
            false => self.numbers.clone(),
        }
    }
}

fn one() -> u32 {
    1
}
fn thousand() -> u32 {
    1000
}
fn yes() -> bool {
    true
}
fn hardened() -> ModeName {
    ModeName::Hardened
}
fn synced() -> Durability {
    Durability::Synced
}
