//! Finds the options that the last start of `pasc serve` had, and this one lacks.
//!
//! Options are not remembered. Leaving one out may be intended, but it can also turn off authentication or reset a parameter.

use super::directory::FILE;
use crate::load::cluster::read_text;
use pasc_console::report::say;
use std::collections::BTreeSet;
use std::path::Path;
use toml::{Table, Value};

/// The keys of the cluster file, and the options that set them.
const OPTIONS: [(&str, &str); 14] = [
    ("http.tokens", "--token-file"),
    ("http.expose", "--expose"),
    ("http.allowed_hosts", "--allow-host"),
    ("http.allowed_origins", "--allow-origin"),
    ("http.tls", "--client-tls"),
    ("http.client_certificates", "--client-certificates"),
    ("http.authority", "--client-authority"),
    ("port.tls", "--client-tls"),
    ("port.client_certificates", "--client-certificates"),
    ("port.authority", "--client-authority"),
    ("process.secrets.password", "--password-file"),
    ("process.secrets.super_digest", "--super-digest-file"),
    ("process.limits.", "--limit "),
    ("tls.directory", "--tls"),
];
/// Built-in servers set their own parameters.
const PROGRAM_OPTION: (&str, &str) = ("process.params.", "--param ");

/// The cluster file of the last start, or an empty one.
pub(super) fn last_start(data: &Path) -> Table {
    let text = read_text(&data.join(FILE)).unwrap_or_default();
    text.parse().unwrap_or_default()
}

pub(super) fn warn(before: &Table, now: &Table) {
    for option in options(before).difference(&options(now)) {
        say(format!(
            "warning: the last start had `{option}`, and this one runs without it"
        ));
    }
}

fn options(cluster_file: &Table) -> BTreeSet<String> {
    let mut keys = Vec::new();
    for (key, value) in cluster_file {
        collect_keys(key, value, &mut keys);
    }
    let own = cluster_file.contains_key("http").then_some(PROGRAM_OPTION);
    let option = |key: &String| {
        let mut known = OPTIONS.into_iter().chain(own);
        known.find_map(|(start, option)| Some(format!("{option}{}", key.strip_prefix(start)?)))
    };
    keys.iter().filter_map(option).collect()
}

/// The keys of a parameter's value do not count.
fn collect_keys(key: &str, value: &Value, keys: &mut Vec<String>) {
    match value {
        _ if key.starts_with(PROGRAM_OPTION.0) => keys.push(key.to_owned()),
        Value::Table(table) => {
            for (name, value) in table {
                collect_keys(&format!("{key}.{name}"), value, keys);
            }
        }
        Value::Array(values) => values.iter().for_each(|it| collect_keys(key, it, keys)),
        _ => keys.push(key.to_owned()),
    }
}
