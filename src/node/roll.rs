//! Asks the members of a cluster for their status. The cluster file only says where to begin: the list that counts is the stored one.

use pasc_cluster::{Plan, remote};
use pasc_console::exit::Failed;
use serde_json::Value as Json;

const OUTSIDE: &str = "outside";
const NO_ADDRESS: &str = "it is a member, but the others lack its address; restart them with it in their lists of members";

/// One node, and what it has answered.
pub(super) struct Entry {
    pub(super) node: String,
    /// Its `host:port`, if anybody knows it.
    pub(super) place: Option<String>,
    /// According to the stored list: `voter`, `observer` or `outside`.
    pub(super) role: Option<String>,
    /// Whether the node that answers runs none of the processes that the cluster file lists for it.
    pub(super) is_stranger: bool,
    pub(super) answer: Result<Json, String>,
}

impl Entry {
    /// Whether it has left, or has not joined yet.
    pub(super) fn is_outside(&self) -> bool {
        self.role.as_deref() == Some(OUTSIDE)
    }
}

/// The nodes of the cluster file, and then the members that it lacks.
pub(super) fn call(plan: &Plan) -> Result<Vec<Entry>, Failed> {
    let mut entries = Vec::new();
    for (index, name) in plan.members.nodes.iter().enumerate() {
        // A malformed address is an error, but a name that does not resolve is only a node that is down.
        let place = plan.place(index)?;
        let answer = match plan.address(index) {
            Ok(address) => ask(&plan.endpoint_at(index, address)?),
            Err(failed) => Err(failed.text.to_string()),
        };
        entries.push(Entry {
            node: name.clone(),
            place: Some(place),
            role: None,
            is_stranger: (answer.as_ref()).is_ok_and(|status| is_stranger(plan, index, status)),
            answer,
        });
    }
    if let Some(witness) = best_witness(&entries) {
        follow_witness(plan, &witness, &mut entries);
    }
    Ok(entries)
}

fn is_stranger(plan: &Plan, node: usize, status: &Json) -> bool {
    let is_listed = |process: &Json| {
        let mut listed = plan.on(node);
        listed.any(|(member, _)| process["address"] == member.address)
    };
    let processes = status["processes"].as_array();
    // A node that is still recovering reports no processes.
    processes.is_some_and(|all| !all.is_empty() && !all.iter().any(is_listed))
}

/// Gives the entries their roles, and adds the missing members.
fn follow_witness(plan: &Plan, witness: &Json, entries: &mut Vec<Entry>) {
    let list = |name: &str| witness[name].as_array().into_iter().flatten();
    // The witness knows every node that belongs to the cluster, with or without a role.
    for entry in entries.iter_mut() {
        let is_known = list("links").any(|link| link["node"] == entry.node.as_str());
        entry.role = (!is_known).then(|| OUTSIDE.to_owned());
    }
    for member in list("members") {
        let text = |key: &str| member[key].as_str().map(str::to_owned);
        let (node, role) = (
            node_of(plan, text("node").unwrap_or_default()),
            text("role"),
        );
        if let Some(entry) = entries.iter_mut().find(|it| it.node == node) {
            entry.role = role;
            // The cluster file may still have an address that the member has left.
            if let Some(place) =
                text("place").filter(|it| entry.answer.is_err() && entry.place.as_ref() != Some(it))
                && let Ok(status) = plan
                    .endpoint_of_unlisted(&node, &place)
                    .and_then(|it| ask(&it))
                && status["node"] == node.as_str()
            {
                (entry.place, entry.answer) = (Some(place), Ok(status));
            }
        } else if role.as_deref() != Some(OUTSIDE) {
            let place = text("place");
            let endpoint = match &place {
                Some(place) => plan.endpoint_of_unlisted(&node, place),
                None => Err(NO_ADDRESS.to_owned()),
            };
            entries.push(Entry {
                answer: endpoint.and_then(|it| ask(&it)),
                is_stranger: false,
                node,
                place,
                role,
            });
        }
    }
    for entry in entries.iter_mut().filter(|it| it.is_outside()) {
        if (entry.answer.as_ref()).is_ok_and(|it| it["node"] != entry.node.as_str()) {
            entry.answer = Err("another node has its address".to_owned());
        }
    }
}

/// A node names a member by the address of its process if it has no link to it.
fn node_of(plan: &Plan, name: String) -> String {
    let is_node = plan.members.nodes.contains(&name);
    let process = plan
        .members
        .all
        .iter()
        .find(|it| !is_node && it.address == name);
    process.map_or(name, |it| plan.members.nodes[it.node].clone())
}

fn ask(endpoint: &pasc_node::Endpoint) -> Result<Json, String> {
    remote::status(endpoint).map_err(|error| error.to_string())
}

/// The status of the member whose list is most likely to be current: one that is ready, or else the one that has decided most.
fn best_witness(entries: &[Entry]) -> Option<Json> {
    let answers = entries.iter().filter_map(|it| {
        let status = it.answer.as_ref().ok()?;
        (status["node"] == it.node.as_str() && status["members"].is_array()).then_some(status)
    });
    let decided = |status: &Json| {
        let processes = status["processes"].as_array().into_iter().flatten();
        let figures = processes.filter_map(|it| it["Observed"]["decided"].as_u64());
        figures.max()
    };
    answers
        .max_by_key(|it| (it["ready"] == true, decided(it)))
        .cloned()
}
