//! What a cluster file decides about one node.

use crate::options::SavedOptions;
use crate::routes::{Route, Routes};
use pasc_host::cluster_file::Config;
use pasc_host::compact::Origin;
use pasc_host::config::Durability;
use pasc_host::control::{Control, HOST};
use pasc_host::guard::checksum;
use pasc_host::members::{Member, Members};
use pasc_vm::Program;
use std::hint::black_box;
use std::path::PathBuf;
use std::time::Duration;

/// The size from which a real node compacts its log.
pub const LOG_BYTES: u64 = 64 << 20;

#[derive(Clone, Hash)]
pub struct Settings {
    pub cluster: String,
    pub node: String,
    /// Where the node listens for other nodes, for messages to the operator.
    pub place: String,
    pub directory: PathBuf,
    pub peers: Vec<Peer>,
    /// The residents, by index, whose volatile changes wait in memory for their next other change.
    pub deferring: Vec<usize>,
    /// Whether other nodes have its data, so that it replaces damaged files instead of refusing them.
    pub heals: bool,
    /// Whether a new cluster may start with a majority of its nodes.
    pub bootstrap: bool,
    /// Whether the operator has given the nodes addresses, at which an existing cluster may be looking for them.
    pub has_addresses: bool,
    /// Whether processes repair damaged state.
    pub repairs: bool,
    /// The time between two checks of the files; zero turns them off.
    pub scrub_files: Duration,
    /// The log is compacted once it exceeds both this size and a quarter of the snapshots. Compaction rewrites the snapshots,
    /// so large states would spend most of their time on it otherwise.
    pub log_bytes: u64,
    /// Whether the front gets all messages that have no other route.
    pub is_embedded: bool,
    pub options: SavedOptions,
}

/// A process that lives on the node.
#[derive(Clone)]
pub struct Resident {
    pub origin: Origin,
    pub durability: Durability,
    /// Whether it may start with empty state if its files are damaged.
    pub anew: bool,
}

/// Another node.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Peer {
    pub name: String,
    pub processes: Vec<String>,
    /// Only a node with a data directory takes part in choosing the cluster's identity.
    pub has_disk: bool,
}

impl Resident {
    pub fn address(&self) -> String {
        self.origin.options.own_address.clone()
    }

    /// Whether it keeps nothing, or can do without.
    pub(crate) fn may_forget(&self) -> bool {
        self.anew || self.durability == Durability::None
    }
}

impl Settings {
    /// The settings of the node with this index. `programs` has one for each kind of process.
    pub fn of(config: &Config, members: &Members, programs: &[&Program], node: usize) -> Settings {
        let on = |node: usize| members.all.iter().filter(move |it| it.node == node);
        let is_kept = |member: &Member| config.process[member.kind].durability != Durability::None;
        let is_replica = |own: &Member| {
            let mut all = members.all.iter();
            is_kept(own)
                && Control::of(programs[own.kind]).heals()
                && all.any(|other| other.kind == own.kind && other.node != node)
        };
        let peer = |other: usize| Peer {
            name: members.nodes[other].clone(),
            processes: on(other).map(|member| member.address.clone()).collect(),
            has_disk: on(other).any(is_kept),
        };
        let others = (0..members.nodes.len()).filter(|other| *other != node);
        let defers = |(index, member): (usize, &Member)| {
            config.process[member.kind].defer_volatile.then_some(index)
        };
        let (name, parent) = (
            &members.nodes[node],
            config.nodes.directory.as_deref().unwrap_or_default(),
        );
        Settings {
            cluster: config.name.clone(),
            node: name.clone(),
            place: config.nodes.place(node, name).unwrap_or_default(),
            directory: PathBuf::from(parent)
                .components()
                .collect::<PathBuf>()
                .join(name),
            peers: others.map(peer).collect(),
            deferring: on(node).enumerate().filter_map(defers).collect(),
            heals: on(node).any(is_replica),
            bootstrap: config.nodes.bootstrap,
            has_addresses: !config.nodes.listen.is_empty(),
            repairs: config.nodes.repair,
            scrub_files: Duration::from_micros(config.nodes.scrub_files.0),
            log_bytes: LOG_BYTES,
            is_embedded: false,
            options: SavedOptions::of(config, members),
        }
    }

    /// Leaves out the residents' programs and other options, which the machine verifies.
    pub fn checksum(&self, residents: &[Resident]) -> u64 {
        let settings = |it: &Resident| (it.address(), it.durability, it.anew);
        let (all, residents) = black_box((self, residents));
        checksum(&(all, Vec::from_iter(residents.iter().map(settings))))
    }

    /// The routes to the host and to all processes of the cluster.
    pub fn routes(&self, residents: &[Resident]) -> Routes {
        let mut routes = Routes::default();
        routes.insert(HOST.as_bytes(), Route::Host);
        for (index, resident) in residents.iter().enumerate() {
            routes.insert(resident.address().as_bytes(), Route::Process(index));
        }
        for (index, peer) in self.peers.iter().enumerate() {
            for address in &peer.processes {
                routes.insert(address.as_bytes(), Route::Link(index));
            }
        }
        routes
    }
}
