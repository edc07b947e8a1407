//! A whole cluster file as it is written. `docs/reference/cluster-files.md` explains each key, and a test compares the two.
//!
//! Real nodes use only some tables, but they parse all of them, so that one file serves every command.

mod clients;
mod faults;
mod http;
mod limits;
pub mod merge;
mod range;
mod tls;

pub use clients::{Ask, Busy, Clients, Meaning, Operation, Redirect, Reply, Suspect};
pub use faults::{Cut, Faults};
pub use http::Http;
pub use limits::{MAX_ENDPOINTS, MOST_OPERATIONS};
pub use range::Range;
pub use tls::Tls;

use crate::Span;
use crate::config::{Kind, Nodes, Port};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use toml::Value as Toml;

// The loader needs these keys before a file is complete enough to be parsed.
pub const EXTENDS: &str = "extends";
pub const OPTIMISE: &str = "optimise";
pub const DIRECTORY_PER_FILE: &str = "directory_per_file";
pub const REPLICATED: &str = "replicated";

/// A cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// What it is called.
    pub name: String,
    /// The file that this one is merged over. The loader removes this key before it parses the result.
    pub extends: Option<String>,
    /// Whether the compiler optimises the programs; it does by default.
    pub optimise: Option<bool>,
    /// Whether the default data directory is named after the file.
    #[serde(default)]
    pub directory_per_file: bool,
    /// Whether to go back to an earlier program even if that discards data.
    #[serde(default)]
    pub force_rollback: bool,
    /// The kinds of processes.
    pub process: Vec<Kind>,
    /// Where nodes listen and keep their files. The simulator needs neither.
    #[serde(default)]
    pub nodes: Nodes,
    /// TLS on the node ports. The simulator leaves it out.
    pub tls: Option<Tls>,
    /// Ports for clients. The simulator leaves them out.
    #[serde(default)]
    pub port: Vec<Port>,
    /// The HTTP port of a replicated program. The simulator leaves it out.
    pub http: Option<Http>,
    /// Links between nodes.
    #[serde(default)]
    pub network: Network,
    /// Disks.
    #[serde(default)]
    pub disk: Disk,
    /// Clocks.
    #[serde(default)]
    pub clocks: Clocks,
    /// What goes wrong.
    #[serde(default)]
    pub faults: Faults,
    /// Who asks.
    pub clients: Option<Clients>,
    /// What must hold.
    #[serde(default)]
    pub checks: Checks,
    /// Who leads.
    pub leader: Option<Leader>,
    /// Whom clients written in the language find to differ.
    pub named: Option<Named>,
    /// What `pasc model` looks at.
    #[serde(default)]
    pub model: Model,
}

/// Reads the table of a cluster file. The error is a sentence.
pub fn parse(table: toml::Table) -> Result<Config, String> {
    let sentence = |error: toml::de::Error| error.to_string().trim_end().replace('\n', " ");
    table.try_into().map_err(sentence)
}

/// The keys of a top-level table whose values are paths, or tables of paths.
pub fn path_keys(table: &str) -> &'static [&'static str] {
    match table {
        "process" => &["program", "secrets"],
        "nodes" => &["directory"],
        "tls" | "port" => &Tls::PATHS,
        "http" => &Http::PATHS,
        _ => &[],
    }
}

/// Links between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Network {
    /// Of each message.
    pub delay: Range<Span>,
    /// The greatest probability.
    pub loss: f64,
    /// The greatest probability.
    pub duplicate: f64,
    /// The greatest probability.
    pub reorder: f64,
    /// How much later a reordered message comes at most.
    pub reorder_by: Span,
    /// Within a node.
    pub local_delay: Span,
    /// The probability that bytes from a client arrive in pieces.
    pub split: f64,
}

impl Default for Network {
    fn default() -> Network {
        Network {
            delay: Range::Between([Span(200), Span(2_000)]),
            loss: 0.02,
            duplicate: 0.02,
            reorder: 0.02,
            reorder_by: Span(20_000),
            local_delay: Span(20),
            split: 0.0,
        }
    }
}

/// Disks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Disk {
    /// How long a record takes.
    pub sync: Range<Span>,
    /// Has no effect: the processes of a node always share one log.
    pub group_commit: bool,
}

impl Default for Disk {
    fn default() -> Disk {
        Disk {
            sync: Range::Between([Span(50), Span(1_000)]),
            group_commit: false,
        }
    }
}

/// Clocks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Clocks {
    /// How far apart they start at most.
    pub skew: Span,
    /// How much faster or slower they run at most.
    pub drift_ppm: u32,
    /// Rates of single nodes.
    pub rate: BTreeMap<String, f64>,
}

/// What must hold.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Checks {
    /// Messages between two looks at the invariants.
    pub invariants_every: u32,
    /// Whether no handler may fail.
    pub errors: bool,
    /// Whether histories must be linearizable.
    pub linearizable: bool,
    /// What the search may take for a key.
    pub steps: u64,
    /// Within which time operations are answered once faults have ended.
    pub progress: Span,
    /// How long all goes on after the last answer, before maps that agree at the end are looked at.
    pub settle: Span,
    /// Whether what was answered must show at the end.
    pub kept: bool,
    /// Whether every key is read at the end.
    pub final_reads: bool,
    /// Maps that agree.
    pub agree: Vec<Agree>,
    /// Messages that agree.
    pub agree_messages: Vec<AgreeMessages>,
    /// How long a healthy majority may take to answer, even while a fault lasts.
    pub available: Option<Span>,
    /// Sessions that must end when their clients are gone.
    pub sessions: Option<Sessions>,
}

impl Checks {
    /// The shortest deadline that applies while faults last, in microseconds.
    pub fn shortest_deadline(&self) -> Option<u64> {
        let sessions = self.sessions.as_ref().map(|sessions| sessions.within);
        self.available
            .into_iter()
            .chain(sessions)
            .map(|span| span.0)
            .min()
    }
}

/// Where servers and clients keep their sessions.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sessions {
    /// The kind of the servers.
    pub process: String,
    /// The path of their map of sessions.
    pub variable: String,
    /// The kind of the clients.
    pub client: String,
    /// The path of a client's key in that map.
    pub id: String,
    /// How long a session may outlive its client.
    pub within: Span,
}

impl Default for Checks {
    fn default() -> Checks {
        Checks {
            invariants_every: 50,
            errors: true,
            linearizable: true,
            steps: 2_000_000,
            progress: Span(10_000_000),
            settle: Span(2_000_000),
            kept: true,
            final_reads: true,
            agree: Vec::new(),
            agree_messages: Vec::new(),
            available: None,
            sessions: None,
        }
    }
}

/// A variable whose maps agree in all processes of a kind.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Agree {
    /// The kind.
    pub process: String,
    /// The variable.
    pub variable: String,
    /// What of the values, if not all.
    pub part: Option<String>,
    /// When it is looked at.
    #[serde(default)]
    pub when: When,
}

/// When something is looked at.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum When {
    /// At each restart and at the end.
    #[default]
    Always,
    /// At the end.
    End,
}

/// A message of which those with equal keys have equal bodies, whoever sends them.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgreeMessages {
    /// The message.
    pub message: String,
    /// The field.
    pub key: String,
}

/// A message that names a process whose replies differ.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Named {
    /// The message.
    pub message: String,
    /// The field with the address.
    pub process: String,
}

/// A bound of `pasc model`: states with more are not gone on from.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Within {
    /// The kind of process.
    pub process: String,
    /// The variable, a number, or what has a length.
    pub variable: String,
    /// The most that it may be.
    pub most: i64,
}

/// Who leads.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Leader {
    /// The message that only a leader sends.
    pub message: String,
    /// The field that grows with each new leader.
    pub term: Option<String>,
}

/// What `pasc model` looks at.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Model {
    /// Messages that are there at first.
    pub inputs: Vec<ModelInput>,
    /// States that are not gone on from.
    pub within: Vec<Within>,
    /// Messages that do nothing any more.
    pub stale: Vec<Stale>,
    /// Messages that come as soon as they are sent, and once.
    pub eager: Vec<String>,
    /// Kinds whose processes can take each other's place.
    pub symmetric: Vec<String>,
    /// Whether states that differ only in the order of maps and sets are different.
    pub ordered: bool,
    /// How often a process begins anew.
    pub crashes: u32,
    /// Before the search is undecided.
    pub states: u64,
}

impl Default for Model {
    fn default() -> Model {
        Model {
            inputs: Vec::new(),
            within: Vec::new(),
            stale: Vec::new(),
            eager: Vec::new(),
            symmetric: Vec::new(),
            ordered: false,
            crashes: 0,
            states: 100_000_000,
        }
    }
}

/// Says that a message does nothing once a field of it is below a variable of the process that it is for.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stale {
    /// The kind of the process.
    pub process: String,
    /// The message.
    pub message: String,
    /// The field, an integer.
    pub field: String,
    /// The variable, an integer that never falls.
    pub below: String,
}

/// A message that is there at first.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ModelInput {
    /// From whom.
    pub from: String,
    /// To which process.
    pub to: String,
    /// The message.
    pub send: String,
    /// Its fields.
    #[serde(default)]
    pub body: BTreeMap<String, Toml>,
}
