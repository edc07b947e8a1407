//! The data directory of `pasc serve`. It holds the cluster file, and a directory for each node on this machine.

use super::layout::Layout;
use super::options::Builtin;
use super::owner::{Nodes, Owner, Server};
use super::released;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_host::log::MARK;
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::path::Path;

pub(crate) const FILE: &str = "cluster.toml";

/// Creates the data directory, and keeps other servers out of it.
pub(super) fn lock(data: &Path) -> Result<File, Failed> {
    let failed = |error| Failed::write(data.display(), &error);
    if data.exists() && !data.is_dir() {
        return Err(Failed::file(data.display(), "not a directory"));
    }
    pasc_node::create_directory(data).map_err(failed)?;
    let directory = File::open(data).map_err(failed)?;
    match directory.try_lock() {
        Ok(()) => Ok(directory),
        Err(TryLockError::Error(error)) => Err(failed(error)),
        Err(TryLockError::WouldBlock) => Err(Failed::file(
            data.display(),
            "another server uses this directory; stop it, or choose a different one with `--data`",
        )),
    }
}

/// A running server locks its data directory, and a running node its own.
pub(crate) fn is_in_use(directory: &Path) -> bool {
    File::open(directory).is_ok_and(|it| matches!(it.try_lock(), Err(TryLockError::WouldBlock)))
}

fn text_of(layout: &Layout) -> String {
    let heading = released::heading(&layout.owner);
    format!("{heading}\n{}", layout.cluster_file)
}

/// Writes the cluster file, unless the directory belongs to a different server, which would seem to have lost its data.
pub(super) fn save(data: &Path, layout: &Layout, may_grow: bool) -> Result<(), Failed> {
    set_damaged_file_aside(data, layout)?;
    let (text, cluster) = (text_of(layout), &data.join(FILE));
    if fs::read(cluster).is_ok_and(|found| found == text.as_bytes()) {
        return Ok(());
    }
    check(data, layout, may_grow)?;
    pasc_node::replace_file(data, FILE, text.as_bytes())
        .map_err(|error| Failed::write(cluster.display(), &error))
}

pub(super) fn set_damaged_file_aside(data: &Path, layout: &Layout) -> Result<(), Failed> {
    let (own_nodes, cluster) = (&layout.own_nodes, &data.join(FILE));
    let stored = stored_nodes(data).map_err(|error| Failed::read(data.display(), &error))?;
    let has_own_nodes =
        stored.len() == own_nodes.len() && own_nodes.iter().all(|node| stored.contains(node));
    if has_own_nodes && fs::read(cluster).is_ok_and(|found| is_damaged(&found, &text_of(layout))) {
        let aside = cluster.with_added_extension("damaged");
        fs::rename(cluster, &aside).map_err(|error| Failed::write(aside.display(), &error))?;
        say(format!(
            "warning: {FILE} was damaged, and is now {}; check the disk",
            aside.display()
        ));
    }
    Ok(())
}

const CHECK_OPTIONS: &str = "Check the options, or choose a different directory with `--data`";

/// Fails if the directory belongs to a different server.
pub(super) fn check(data: &Path, layout: &Layout, may_grow: bool) -> Result<(), Failed> {
    if !data.exists() {
        return Ok(());
    }
    let (own_nodes, cluster) = (&layout.own_nodes, &data.join(FILE));
    let refuse_with = |why: String, advice: &str| {
        Err(Failed::usage(format!(
            "{}: {why}. Nothing was changed. {advice}",
            data.display()
        )))
    };
    let refuse = |why| refuse_with(why, CHECK_OPTIONS);
    let stored = stored_nodes(data).map_err(|error| Failed::read(data.display(), &error))?;
    let before = match fs::exists(cluster) {
        Ok(false) => String::new(),
        _ => crate::load::cluster::read_text(cluster)?,
    };
    match (released::owner(&before), &layout.owner) {
        (None, _) if !before.is_empty() => {
            return refuse("it has a cluster.toml that `pasc serve` did not write".to_owned());
        }
        (Some(old), new) if !old.is_same(new, may_grow) && !stored.is_empty() => {
            let hint = if old.differs_in_node_count(new) {
                ". To change `--nodes`, restore a backup into a new directory"
            } else {
                ""
            };
            let why = format!("it holds {old}, but the options describe {new}{hint}");
            return match advice_for_member(&old, new, &before) {
                Some(advice) => refuse_with(why, &advice),
                None => refuse(why),
            };
        }
        _ => {}
    }
    match stored.iter().find(|node| !own_nodes.contains(node)) {
        Some(node) => refuse_with(
            format!("it holds the state of another node, `{node}`"),
            &format!(
                "{CHECK_OPTIONS}. If `{node}` is only a spare copy, rename it to `{node}.old`"
            ),
        ),
        None if before.is_empty() && (1..own_nodes.len()).contains(&stored.len()) => refuse(
            format!("it has no {FILE}, and only the nodes {}", stored.join(", ")),
        ),
        None if data.join(MARK).exists() => {
            refuse("it is the directory of one node; name the directory above it".to_owned())
        }
        None => Ok(()),
    }
}

/// In another directory, a member with the wrong list could found a second cluster. So this names the options of its last start.
fn advice_for_member(old: &Owner, new: &Owner, cluster_file: &str) -> Option<String> {
    let Nodes::Member { id, count: Some(_) } = old.nodes else {
        return None;
    };
    if old.server != new.server {
        return None;
    }
    let members = listed_members(cluster_file)?;
    let mut advice =
        format!("To run the member that it holds, use `--id {id} --members {members}`");
    if old.server == Server::Builtin(Builtin::Simplekv.name().to_owned()) {
        advice += ". `pasc serve` cannot add a node to SimpleKV. For that, copy each node's cluster.toml within its directory, \
                   raise `count` and extend `nodes.listen` in the copy, and run it with `pasc node`";
    }
    Some(advice)
}

/// The value of `--members` that a cluster file was written for.
fn listed_members(cluster_file: &str) -> Option<String> {
    let table: toml::Table = cluster_file.parse().ok()?;
    let mut places = BTreeMap::<usize, &str>::new();
    for (node, place) in table.get("nodes")?.get("listen")?.as_table()? {
        places.insert(node.strip_prefix('n')?.parse().ok()?, place.as_str()?);
    }
    let needs_ids = !places.keys().copied().eq(1..=places.len());
    let entries = places.iter().map(|(id, place)| {
        if needs_ids {
            format!("{id}={place}")
        } else {
            (*place).to_owned()
        }
    });
    Some(Vec::from_iter(entries).join(",")).filter(|list| !list.is_empty())
}

/// Whether a file can be nobody's cluster file, or is the expected one with another first line.
fn is_damaged(found: &[u8], expected: &str) -> bool {
    let Ok(found) = str::from_utf8(found) else {
        return true;
    };
    let has_keys = found.parse::<toml::Table>().is_ok_and(|it| !it.is_empty());
    let body = expected.split_once('\n').map_or(expected, |(_, body)| body);
    !has_keys || found != expected && found.ends_with(body)
}

/// Whether the directory has the state of a member of a cluster, whose node is called `nN`.
pub(super) fn holds_member(data: &Path) -> bool {
    stored_nodes(data).is_ok_and(|nodes| nodes.iter().any(|node| node.starts_with('n')))
}

/// The owner that an earlier start has saved.
pub(super) fn saved_owner(data: &Path) -> Option<Owner> {
    released::owner(&crate::load::cluster::read_text(&data.join(FILE)).ok()?)
}

/// The nodes that have saved state in a directory. Copies that were set aside have a dot in their names.
pub(super) fn stored_nodes(data: &Path) -> std::io::Result<Vec<String>> {
    let mut nodes = Vec::new();
    for entry in fs::read_dir(data)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !name.contains('.') && data.join(&name).join(MARK).exists() {
            nodes.push(name);
        }
    }
    Ok(nodes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_damage_makes_the_cluster_file_look_like_another_server() {
        let owner = Owner {
            nodes: Nodes::Member {
                id: 2,
                count: Some(3),
            },
            server: Server::Builtin("zookeeper".to_owned()),
        };
        let text = format!("{}\nname = \"zookeeper\"\n", released::heading(&owner));
        let is_harmless = |found: &[u8]| {
            is_damaged(found, &text)
                || released::owner(&String::from_utf8_lossy(found)).as_ref() == Some(&owner)
        };
        for bit in 0..8 * text.len() {
            let mut found = text.clone().into_bytes();
            found[bit / 8] ^= 1 << (bit % 8);
            assert!(
                is_harmless(&found) && is_harmless(&found[..bit / 8]),
                "bit {bit}"
            );
        }
        assert!(!is_damaged(text.as_bytes(), &text) && !is_damaged(b"name = 'mine'", &text));
    }
}
