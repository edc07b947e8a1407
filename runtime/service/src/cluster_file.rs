//! Turns a `[[process]]` with `replicated = true` into the three processes of each member.

use pasc_host::cluster_file::schema::REPLICATED;
use toml::{Table, Value, toml};

/// With the member's number and `-gateway`, a name must still be an address.
const MOST_NAME_BYTES: usize = 50;

/// Expands the replicated processes of a cluster file, and returns their names. The error is a sentence.
pub fn expand(table: &mut Table) -> Result<Vec<String>, String> {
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
        check(&name, kind).map_err(|error| format!("{name}: {error}"))?;
        let count = kind.get("count").cloned().unwrap_or(1.into());
        // Either is safe with any number of voters, because the Paxos server knows which one applies.
        // A single member is faster if it executes during the sync, and holds its answers back.
        let holds_answers = count == 1.into();
        let durability = if holds_answers { "synced" } else { "early" };
        let node = kind.entry("node").or_insert("n{n}".into()).clone();
        kind.extend(toml! {
            address = (format!("{name}{{n}}"))
            durability = durability
        });
        companions.extend(companions_of(&name, count, node, holds_answers));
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

fn check(name: &str, kind: &Table) -> Result<(), String> {
    if !name.ends_with(|last: char| !last.is_ascii_digit()) || name.len() > MOST_NAME_BYTES {
        return Err(format!(
            "the name of a replicated process has up to {MOST_NAME_BYTES} bytes, and must not end with a digit"
        ));
    }
    let fixed = ["address", "durability", "defer_volatile", "anew", "numbers"];
    if let Some(key) = fixed.iter().find(|key| kind.contains_key(**key)) {
        return Err(format!("a replicated process cannot have `{key}`"));
    }
    if kind.contains_key("secrets") {
        return Err("a replicated process cannot have `secrets`, because its parameters are saved in the log".to_owned());
    }
    let params = kind
        .get("params")
        .and_then(Value::as_table)
        .into_iter()
        .flatten();
    let is_personal = |value: &Value| {
        ["{n}", "{n+", "/others\""]
            .iter()
            .any(|it| value.to_string().contains(it))
    };
    match params.into_iter().find(|(_, value)| is_personal(value)) {
        Some((param, _)) => Err(format!(
            "the parameter `{param}` must be the same on all members"
        )),
        None => Ok(()),
    }
}

/// The Paxos servers and the gateways.
fn companions_of(name: &str, count: Value, node: Value, holds_answers: bool) -> [Table; 2] {
    let (servers, gateway) = (format!("{name}-paxos"), format!("{name}{{n}}-gateway"));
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
            program = "builtin:paxos/service/server.pasc"
            count = (count.clone())
            address = (format!("{name}{{n}}-paxos"))
            node = (node.clone())
            params = params
        },
        toml! {
            name = (format!("{name}-gateway"))
            program = "builtin:paxos/service/gateway.pasc"
            count = count
            address = gateway
            node = node
            durability = "none"
        },
    ]
}
