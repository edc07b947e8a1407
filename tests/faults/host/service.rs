//! The files of the campaign with a replicated service. Founding one takes seconds, so all runs start from the same stopped cluster.

use super::fault::Activity;
use std::fs;
use std::io;
use std::path::Path;

pub(super) const PROGRAM: &str = "store.pasc";
const SOURCE: &str = include_str!("service.pasc");
/// The directory of the member that faults hit.
const DATA: &str = "data/n11/";

/// Paths and contents.
pub(super) type Files = Vec<(String, Vec<u8>)>;

/// Without a recent log, a member that is behind must copy the state.
pub(super) fn first_files(client_port: u16, node_port: u16) -> Files {
    let cluster = format!(
        r#"name = "campaign"
        nodes = {{ directory = "data", port = {node_port}, scrub = "0s", scrub_files = "0s" }}
        http = {{ listen = "127.0.0.1:{{n+{}}}" }}
        process = [
            {{ name = "store", program = "{PROGRAM}", replicated = true, count = 3, node = "n{{n}}{{n}}" }},
            {{ name = "store-paxos", params = {{ recent_bytes = 0 }} }},
        ]"#,
        client_port - 1
    );
    vec![
        ("cluster.toml".to_owned(), cluster.into()),
        (PROGRAM.to_owned(), SOURCE.into()),
    ]
}

/// What a directory holds, without the nodes' messages and reserves.
pub(super) fn read_files(root: &Path, folder: &str) -> io::Result<Files> {
    let mut files = Files::new();
    for entry in fs::read_dir(root.join(folder))? {
        let name = format!("{folder}{}", entry?.file_name().display());
        if root.join(&name).is_dir() {
            files.extend(read_files(root, &format!("{name}/"))?);
        } else if !name.ends_with(".log") && !name.ends_with("/reserve") {
            files.push((name.clone(), fs::read(root.join(name))?));
        }
    }
    Ok(files)
}

/// Prepares the files of the stopped cluster so that starting it triggers the activity.
pub(super) fn files_for(activity: Activity, mut files: Files) -> Files {
    files.retain(|(name, _)| activity != Activity::Copy || !name.starts_with(DATA));
    for (name, bytes) in &mut files {
        match activity {
            Activity::Deploy if name == PROGRAM => *bytes = second_version(0),
            Activity::Rebuild if name == PROGRAM => *bytes = second_version(500_000),
            Activity::Heal if name.strip_prefix(DATA) == Some("snapshot-store1") => bytes
                .iter_mut()
                .skip(1000)
                .take(100)
                .for_each(|it| *it = !*it),
            _ => {}
        }
    }
    files
}

/// With many idle steps, the migration is too long to run in place.
fn second_version(idle_steps: u32) -> Vec<u8> {
    let source = SOURCE
        .replace("b\"\"", "b\"+\"")
        .replace("state {", "state { steps: int = 0,");
    let body = format!(
        "for key, value in old.values {{ values[key] = prefix + value }}\nfor _ in 0..{idle_steps} {{ steps += 1 }}"
    );
    format!("{source}record Old {{ values: map<bytes, bytes> }}\nmigration 1 prefixes(old: Old) {{\n{body}\n}}\n").into()
}
