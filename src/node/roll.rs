//! Asks the members of a cluster for their status. The cluster file only says where to begin: the list that counts is the stored one.

use pasc_cluster::{Plan, remote};
use pasc_console::exit::Failed;
use serde_json::Value as Json;

/// One node, and what it has answered.
pub(super) struct Entry {
    pub(super) node: String,
    /// Its `host:port`, if anybody knows it.
    pub(super) place: Option<String>,
    /// Its index in the cluster file.
    pub(super) index: Option<usize>,
    /// According to the stored list: `voter`, `observer` or `outside`.
    pub(super) role: Option<String>,
    pub(super) answer: Result<Json, String>,
}

impl Entry {
    /// Whether it has left, or has not joined yet.
    pub(super) fn is_outside(&self) -> bool {
        self.role.as_deref() == Some("outside")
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
            Err(failed) => Err(failed.text),
        };
        entries.push(Entry {
            node: name.clone(),
            place: Some(place),
            index: Some(index),
            role: None,
            answer,
        });
    }
    let Some(members) = stored_list(&entries) else {
        return Ok(entries);
    };
    for member in &members {
        let text = |key: &str| member[key].as_str().map(str::to_owned);
        let (node, role) = (text("node").unwrap_or_default(), text("role"));
        if let Some(entry) = entries.iter_mut().find(|it| it.node == node) {
            entry.role = role;
        } else if role.as_deref() != Some("outside") {
            let place = text("place");
            let answer = match &place {
                Some(place) => plan.endpoint_of_unlisted(&node, place),
                None => Err("the other members do not know its address".to_owned()),
            };
            entries.push(Entry {
                answer: answer.and_then(|endpoint| ask(&endpoint)),
                index: None,
                node,
                place,
                role,
            });
        }
    }
    Ok(entries)
}

fn ask(endpoint: &pasc_node::Endpoint) -> Result<Json, String> {
    remote::status(endpoint).map_err(|error| error.to_string())
}

/// The list of the member that is most likely to be current: one that is ready, or else the one that has decided most.
fn stored_list(entries: &[Entry]) -> Option<Vec<Json>> {
    let answers = entries.iter().filter_map(|it| {
        let status = it.answer.as_ref().ok()?;
        (status["node"] == it.node.as_str() && status["members"].is_array()).then_some(status)
    });
    let decided = |status: &Json| {
        let processes = status["processes"].as_array().into_iter().flatten();
        let figures = processes.filter_map(|it| it["Observed"]["decided"].as_u64());
        figures.max()
    };
    let best = answers.max_by_key(|it| (it["ready"] == true, decided(it)))?;
    best["members"].as_array().cloned()
}
