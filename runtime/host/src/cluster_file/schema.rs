//! Every key of a cluster file, and its conversion to the released types.
//!
//! A table uses its released type while that has all its keys, and becomes [`Joined`] when it gains one. A test compares
//! the keys with `docs/reference/cluster-files.md`.

use super::joined::Joined;
use super::{
    Additions, Checks, Clients, Clocks, Config, Disk, DiskFaults, Faults, Http, Leader, Model,
    Named, Network, Tls,
};
use crate::config::{Kind, Nodes, Port};
use serde::Deserialize;
use toml::Table;

// The loader needs these keys before a file is complete enough to be parsed.
pub const EXTENDS: &str = "extends";
pub const OPTIMISE: &str = "optimise";
pub const DIRECTORY_PER_FILE: &str = "directory_per_file";
pub const REPLICATED: &str = "replicated";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    name: String,
    extends: Option<String>,
    optimise: Option<bool>,
    directory_per_file: Option<bool>,
    force_rollback: Option<bool>,
    process: Vec<Joined<Kind, ProcessKeys>>,
    #[serde(default)]
    nodes: Nodes,
    tls: Option<Tls>,
    #[serde(default)]
    port: Vec<Port>,
    http: Option<Http>,
    #[serde(default)]
    network: Network,
    #[serde(default)]
    disk: Disk,
    #[serde(default)]
    clocks: Clocks,
    #[serde(default)]
    faults: Joined<Faults, DiskFaults>,
    clients: Option<Clients>,
    #[serde(default)]
    checks: Checks,
    leader: Option<Leader>,
    named: Option<Named>,
    #[serde(default)]
    model: Model,
}

/// The keys of a `[[process]]` that [`Kind`] lacks.
#[derive(Default, Deserialize)]
struct ProcessKeys {
    replicated: Option<bool>,
}

/// The keys that tell the `pasc` command how to load a cluster. Nodes and the simulator never see them.
#[derive(Debug)]
pub struct LoaderKeys {
    pub extends: Option<String>,
    pub optimise: Option<bool>,
    pub directory_per_file: Option<bool>,
    pub force_rollback: Option<bool>,
    /// In the order of [`Config::process`].
    pub replicated: Vec<Option<bool>>,
}

impl LoaderKeys {
    /// The first of these keys that the file has.
    pub(super) fn first(&self) -> Option<&'static str> {
        let keys = [
            (EXTENDS, self.extends.is_some()),
            (OPTIMISE, self.optimise.is_some()),
            (DIRECTORY_PER_FILE, self.directory_per_file.is_some()),
            ("force_rollback", self.force_rollback.is_some()),
            (REPLICATED, self.replicated.iter().any(Option::is_some)),
        ];
        keys.into_iter()
            .find_map(|(key, is_set)| is_set.then_some(key))
    }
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

/// Reads the table of a cluster file, and checks its [`Additions`]. The error is a sentence.
pub fn parse(table: Table) -> Result<(Config, Additions, LoaderKeys), String> {
    let file: File = table.try_into().map_err(super::sentence)?;
    let kinds = file.process.into_iter();
    let (process, replicated) = kinds
        .map(|kind| (kind.released, kind.added.replicated))
        .unzip();
    let config = Config {
        name: file.name,
        process,
        nodes: file.nodes,
        tls: file.tls,
        port: file.port,
        network: file.network,
        disk: file.disk,
        clocks: file.clocks,
        faults: file.faults.released,
        clients: file.clients,
        checks: file.checks,
        leader: file.leader,
        named: file.named,
        model: file.model,
    };
    let additions = Additions {
        faults: file.faults.added,
        http: file.http,
    };
    additions.check(&config)?;
    let loader = LoaderKeys {
        extends: file.extends,
        optimise: file.optimise,
        force_rollback: file.force_rollback,
        directory_per_file: file.directory_per_file,
        replicated,
    };
    Ok((config, additions, loader))
}
