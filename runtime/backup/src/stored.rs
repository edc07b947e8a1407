//! What the files of a node say about its cluster. Reading this needs none of the programs.

use pasc_cluster::Plan;
use pasc_core::identity::Identity;
use pasc_core::node::former_mark;
use pasc_core::options::SavedOptions;
use pasc_core::recovery::{saved_contents, saved_identity, saved_processes};
use pasc_core::service::addresses::{replica_of_server, service_of};
use pasc_core::service::{is_replicated, module};
use pasc_host::control::Control;
use pasc_host::disk::Disk;
use pasc_vm::record::contents::{Contents, Item};
use pasc_vm::upgrade::Schema;
use pasc_vm::{Program, Value};
use std::collections::BTreeSet;

/// Whatever cannot be read is left out, because a restore must be able to replace damaged files.
#[derive(Default)]
pub(crate) struct Stored {
    pub(crate) identity: Option<Identity>,
    pub(crate) options: SavedOptions,
    /// The addresses of the Paxos servers that vote. Empty if there is no such list.
    pub(crate) voters: BTreeSet<String>,
    /// Whether its server has taken part in a cluster, instead of having only been restored.
    pub(crate) has_voted: bool,
}

impl Stored {
    /// Reads the states of these processes only, because a state can be large.
    pub(crate) fn read(disk: &impl Disk, is_wanted: impl Fn(&str) -> bool) -> Stored {
        let mut stored = Stored {
            identity: saved_identity(disk),
            options: SavedOptions::read(disk).unwrap_or_default(),
            ..Stored::default()
        };
        for address in saved_processes(disk).unwrap_or_default() {
            if is_wanted(&address)
                && let Ok(state) = saved_contents(disk, &address)
            {
                stored.add_process(&state);
            }
        }
        stored
    }

    fn add_process(&mut self, state: &Contents) {
        if is_paxos_server(state) && !is_new_server(state) {
            self.has_voted |= number(state, "promised") > Some(0);
            let servers = entries(state, "servers").into_iter();
            self.voters
                .extend(servers.filter_map(|(server, _)| match server {
                    Value::Address(address) => Some(address),
                    _ => None,
                }));
        }
        // The options lack a member that has joined later, and may have an address that a member has left.
        for item in items(state, module::PEERS) {
            if let Item::Element(Value::Text(line)) = item
                && let [node, place, ..] = Vec::from_iter(line.split(' '))[..]
            {
                let places = &mut self.options.places;
                let is_left = |listed: &String| {
                    line.split(' ')
                        .any(|word| word == former_mark(node, listed))
                };
                if places.get(node).is_none_or(is_left) {
                    places.insert(node.to_owned(), place.to_owned());
                }
            }
        }
    }

    /// The names of the nodes that vote.
    pub(crate) fn voting_nodes(&self, plan: &Plan) -> BTreeSet<String> {
        let voters = self.voters.iter();
        voters.map(|address| node_of(plan, address)).collect()
    }
}

/// Whether the state of a process of this kind can say anything about its cluster: that of a Paxos server or of a service does.
pub(crate) fn has_cluster_facts(plan: &Plan, kind: Option<&String>) -> bool {
    let mut kinds = plan.config.process.iter().zip(&plan.programs);
    kinds
        .any(|(own, program)| Some(&own.name) == kind && (is_replicated(program) || votes(program)))
}

pub(crate) fn votes(program: &Program) -> bool {
    Control::of(program).survey("server", false).is_some()
}

/// The name of the node that runs a process. If the cluster file lacks the process, its number stands for `{n}` in the name of the node.
fn node_of(plan: &Plan, address: &str) -> String {
    let members = &plan.members;
    if let Some(member) = members.all.iter().find(|member| member.address == address) {
        return members.nodes[member.node].clone();
    }
    let replica = replica_of_server(address).unwrap_or(address);
    let (stem, number) = replica.split_at(service_of(replica).len());
    let mut alike = members
        .all
        .iter()
        .filter(|member| member.address.starts_with(stem));
    let template = alike.find_map(|member| plan.config.process[member.kind].node.as_deref());
    template.map_or_else(|| address.to_owned(), |node| node.replace("{n}", number))
}

pub(crate) fn has_variables(schema: &Schema, names: &[&str]) -> bool {
    names
        .iter()
        .all(|name| schema.variables().iter().any(|it| it.name == *name))
}

pub(crate) fn is_paxos_server(state: &Contents) -> bool {
    has_variables(&state.schema, &["promised", "log", "stable"])
}

/// Such a server has only the list from its options.
fn is_new_server(state: &Contents) -> bool {
    number(state, "promised") == Some(0) && number(state, "decided") == Some(0)
}

/// The items of a variable, as far as they can be read.
fn items(state: &Contents, name: &str) -> Vec<Item> {
    let parts = state.schema.whole_parts();
    let part = parts.iter().find(|part| part.name == name);
    part.map_or_else(Vec::new, |part| state.items(part).flatten().collect())
}

/// The entries of a variable that is a map.
pub(crate) fn entries(state: &Contents, name: &str) -> Vec<(Value, Value)> {
    let entry = |item| match item {
        Item::Entry(key, value) => Some((key, value)),
        _ => None,
    };
    items(state, name).into_iter().filter_map(entry).collect()
}

pub(crate) fn number(state: &Contents, name: &str) -> Option<i64> {
    match items(state, name).first()? {
        Item::Whole(Value::Int(number)) => Some(*number),
        _ => None,
    }
}
