//! Turns a `[[process]]` with `replicated = true` into the three processes of each member.

use crate::service::addresses::{gateway_of, server_of};
use crate::service::module;
use pasc_host::cluster_file::REPLICATED;
use toml::{Table, Value, toml};

/// With the member's number and `-gateway`, a name must still be an address.
const MAX_NAME_BYTES: usize = 50;

/// A process of a cluster file that cannot be replicated as it is.
#[derive(Debug, thiserror::Error)]
#[error("{process}: {problem}")]
pub struct Invalid {
    process: String,
    problem: Problem,
}

#[derive(Debug, thiserror::Error)]
enum Problem {
    #[error(
        "the name of a replicated process has up to {MAX_NAME_BYTES} bytes, and must not end with a digit"
    )]
    Name,
    #[error("a replicated process cannot have `{0}`")]
    Key(&'static str),
    #[error(
        "a replicated process cannot have `secrets`, because its parameters are saved in the log"
    )]
    Secrets,
    #[error("the parameter `{0}` must be the same on all members")]
    Parameter(String),
}

/// Expands the replicated processes of a cluster file, and returns their names.
pub fn expand(table: &mut Table) -> Result<Vec<String>, Invalid> {
    let Some(Value::Array(kinds)) = table.get_mut("process") else {
        return Ok(Vec::new());
    };
    let (mut names, mut companions) = (Vec::new(), Vec::new());
    for kind in kinds.iter_mut().filter_map(Value::as_table_mut) {
        if kind.get(REPLICATED) != Some(&Value::Boolean(true)) {
            continue;
        }
        let name = kind
            .get("name")
            .and_then(Value::as_str)
            .unwrap_or_default()
            .to_owned();
        check(&name, kind).map_err(|problem| Invalid {
            process: name.clone(),
            problem,
        })?;
        let count = kind.get("count").cloned().unwrap_or(1.into());
        // Normally, a slot is decided only once a majority has it on disk, so the replica may answer at once (`early`). A single member
        // is faster if it executes the slot during the sync, and its node holds the answers back until that ends (`synced`). The Paxos
        // server is told which applies, so both stay safe if the number of members changes.
        let numbers = kind.get("numbers").and_then(Value::as_array).cloned();
        let numbers = numbers.unwrap_or_default();
        let holds_answers = numbers.len() == 1 || numbers.is_empty() && count == 1.into();
        let durability = if holds_answers { "synced" } else { "early" };
        let node = kind.entry("node").or_insert("n{n}".into()).clone();
        kind.extend(toml! {
            address = (format!("{name}{{n}}"))
            durability = durability
        });
        for mut companion in companions_of(&name, count, node, holds_answers) {
            if !numbers.is_empty() {
                companion.insert("numbers".to_owned(), numbers.clone().into());
            }
            companions.push(companion);
        }
        names.push(name);
    }
    if names.is_empty() {
        return Ok(names);
    }
    // A table named after the Paxos server or the gateway overrides its settings.
    let mut expanded = toml! { process = companions };
    pasc_host::cluster_file::merge::merge(
        &mut expanded,
        toml! { process = (std::mem::take(kinds)) },
    );
    if let Some(Value::Array(all)) = expanded.remove("process") {
        *kinds = all;
    }
    Ok(names)
}

fn check(name: &str, kind: &Table) -> Result<(), Problem> {
    if !name.ends_with(|last: char| !last.is_ascii_digit()) || name.len() > MAX_NAME_BYTES {
        return Err(Problem::Name);
    }
    let fixed = ["address", "durability", "defer_volatile", "anew"];
    if let Some(key) = fixed.iter().find(|key| kind.contains_key(**key)) {
        return Err(Problem::Key(key));
    }
    if kind.contains_key("secrets") {
        return Err(Problem::Secrets);
    }
    let params = kind
        .get("params")
        .and_then(Value::as_table)
        .into_iter()
        .flatten();
    let differs_by_member = |value: &Value| {
        ["{n}", "{n+", "/others\""]
            .iter()
            .any(|it| value.to_string().contains(it))
    };
    match params
        .into_iter()
        .find(|(_, value)| differs_by_member(value))
    {
        Some((param, _)) => Err(Problem::Parameter(param.clone())),
        None => Ok(()),
    }
}

/// The Paxos servers and the gateways.
fn companions_of(name: &str, count: Value, node: Value, holds_answers: bool) -> [Table; 2] {
    let replica = format!("{name}{{n}}");
    let (servers, gateway) = (server_of(name), gateway_of(&replica));
    let params = toml! {
        id = "{n}"
        members = [(format!("@{servers}"))]
        store = (gateway.clone())
        interval = 1
        linger = 0
        overlaps_syncs = true
        lease = 0
        holds_answers = holds_answers
    };
    [
        toml! {
            name = servers
            program = (format!("{}/server.pasc", module::FOLDER))
            count = (count.clone())
            address = (server_of(&replica))
            node = (node.clone())
            params = params
        },
        toml! {
            name = (gateway_of(name))
            program = (format!("{}/gateway.pasc", module::FOLDER))
            count = count
            address = gateway
            node = node
            durability = "none"
        },
    ]
}
