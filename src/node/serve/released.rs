//! Encodes and decodes the first line of the stored `cluster.toml`, which names the owner of a data directory.
//!
//! The line reads like a sentence, but it is a stored format that all releases parse. Never reword the tokens below.
//!
//! Releases up to 0.1.4 have no `options.toml`, so their options are read from that file too.

use super::owner::{Nodes, Owner, Server};
use toml::{Table, Value};

const HEADING: &str = "# `pasc serve` rewrites this file at each start. This directory holds ";
const SINGLE: &str = "a single node";
const AFTER_COUNT: &str = " nodes";
const BEFORE_ID: &str = "member ";
const SEPARATOR: &str = " of ";
const BEFORE_SERVICE: &str = " of the service ";

pub(super) fn heading(owner: &Owner) -> String {
    let nodes = match &owner.nodes {
        Nodes::Single => SINGLE.to_owned(),
        Nodes::All(count) => format!("{count}{AFTER_COUNT}"),
        Nodes::Member { id, count: None } => format!("{BEFORE_ID}{id}"),
        Nodes::Member {
            id,
            count: Some(count),
        } => format!("{BEFORE_ID}{id}{SEPARATOR}{count}"),
        Nodes::Unknown(text) => text.clone(),
    };
    match &owner.server {
        Server::Builtin(name) => format!("{HEADING}{nodes}{SEPARATOR}{name}"),
        Server::Service(name) => format!("{HEADING}{nodes}{BEFORE_SERVICE}{name}"),
    }
}

/// `None` if `pasc serve` did not write the file. The two parts are read separately, so a service keeps its name if the rest is damaged.
pub(super) fn owner(cluster_file: &str) -> Option<Owner> {
    let text = cluster_file.lines().next()?.strip_prefix(HEADING)?;
    let (nodes, server) = if let Some((nodes, name)) = text.split_once(BEFORE_SERVICE) {
        (nodes, Server::Service(name.to_owned()))
    } else {
        let (nodes, name) = text.rsplit_once(SEPARATOR).unwrap_or(("", text));
        (nodes, Server::Builtin(name.to_owned()))
    };
    let nodes = parse_nodes(nodes).unwrap_or_else(|| Nodes::Unknown(nodes.to_owned()));
    Some(Owner { nodes, server })
}

/// The options that guard or shape the data, as `options.toml` has them. With `zoo.cfg`, the keys of the ports come from there.
pub(super) fn options(cluster_file: &Table, has_zoo_cfg: bool) -> Table {
    let get = |path: &str| {
        let (table, keys) = path.split_once('.')?;
        let table = cluster_file.get(table)?;
        let tables = table
            .as_array()
            .map_or(std::slice::from_ref(table), Vec::as_slice);
        tables
            .iter()
            .find_map(|it| keys.split('.').try_fold(it, |it, key| it.get(key)))
            .cloned()
    };
    let is_service = cluster_file.contains_key("http");
    let of_port = |key: &str| {
        get(&format!(
            "{}.{key}",
            if is_service { "http" } else { "port" }
        ))
        .filter(|_| !has_zoo_cfg)
    };
    let texts = |path| {
        let entries = get(path)
            .filter(|_| is_service)?
            .as_table()?
            .clone()
            .into_iter();
        let text = |value: Value| {
            value
                .as_str()
                .map(str::to_owned)
                .or_else(|| serde_json::to_string(&value).ok())
        };
        let entries =
            Table::from_iter(entries.filter_map(|(name, value)| Some((name, text(value)?.into()))));
        (!entries.is_empty()).then_some(entries.into())
    };
    let options = [
        ("token-file", get("http.tokens")),
        ("expose", get("http.expose")),
        ("allow-host", get("http.allowed_hosts")),
        ("allow-origin", get("http.allowed_origins")),
        ("client-tls", of_port("tls")),
        (
            "client-certificates",
            of_port("client_certificates").map(|_| true.into()),
        ),
        ("client-authority", of_port("authority")),
        ("password-file", get("process.secrets.password")),
        ("super-digest-file", get("process.secrets.super_digest")),
        ("tls", get("tls.directory")),
        ("tls-optional", get("tls.required").map(|_| true.into())),
        ("param", texts("process.params")),
        ("limit", texts("process.limits")),
    ];
    options
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect()
}

fn parse_nodes(text: &str) -> Option<Nodes> {
    if text == SINGLE {
        return Some(Nodes::Single);
    }
    if let Some(count) = text.strip_suffix(AFTER_COUNT) {
        return count.parse().ok().map(Nodes::All);
    }
    let member = text.strip_prefix(BEFORE_ID)?;
    let (id, count) = match member.split_once(SEPARATOR) {
        Some((id, count)) => (id, Some(count.parse().ok()?)),
        None => (member, None),
    };
    let id = id.parse().ok()?;
    Some(Nodes::Member { id, count })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> String {
        format!("# `pasc serve` rewrites this file at each start. This directory holds {text}")
    }

    fn read(text: &str) -> Owner {
        owner(&format!("{}\nname = \"x\"\n", line(text))).expect("the line has the heading")
    }

    #[test]
    fn the_headings_of_releases_are_read_and_written_unchanged() {
        let member = |id, count| Nodes::Member { id, count };
        let builtin = |name: &str| Server::Builtin(name.to_owned());
        let notes = || Server::Service("notes".to_owned());
        for (text, nodes, server) in [
            (
                "a single node of simplekv",
                Nodes::Single,
                builtin("simplekv"),
            ),
            ("3 nodes of simplekv", Nodes::All(3), builtin("simplekv")),
            (
                "member 2 of 3 of zookeeper",
                member(2, Some(3)),
                builtin("zookeeper"),
            ),
            (
                "member 7 of zookeeper",
                member(7, None),
                builtin("zookeeper"),
            ),
            ("3 nodes of the service notes", Nodes::All(3), notes()),
            (
                "member 1 of 1 of the service notes",
                member(1, Some(1)),
                notes(),
            ),
            (
                "membfr 1 of the service notes",
                Nodes::Unknown("membfr 1".to_owned()),
                notes(),
            ),
        ] {
            let expected = Owner { nodes, server };
            assert_eq!(read(text), expected);
            assert_eq!(heading(&expected), line(text));
        }
        assert_eq!(owner("name = \"mine\"\n"), None);
    }

    #[test]
    fn only_the_size_of_a_cluster_that_may_grow_can_differ() {
        let saved = read("member 2 of 3 of zookeeper");
        for (text, is_same_if_growing) in [
            ("member 2 of 5 of zookeeper", true),
            ("member 2 of zookeeper", true),
            ("member 1 of 3 of zookeeper", false),
            ("member 2 of 3 of simplekv", false),
            ("member 2 of 3 of the service zookeeper", false),
            ("3 nodes of zookeeper", false),
            ("", false),
        ] {
            assert_eq!(
                saved.is_same(&read(text), true),
                is_same_if_growing,
                "{text}"
            );
            assert!(!saved.is_same(&read(text), false), "{text}");
        }
        assert!(saved.is_same(&saved, false));
    }
}
