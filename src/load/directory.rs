//! Where a cluster keeps its state if its file does not say.

use pasc_host::cluster_file::Config;
use pasc_host::compact::snapshot_name;
use pasc_host::config::Durability;
use pasc_host::members::Members;
use pasc_run::load::builtin::is_builtin;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// `.pasc/NAME` beside the file, or `.pasc/NAME-FILE` if each file has its own. State that a file has already saved in
/// the shared directory stays in use.
pub(super) fn default(file: &Path, config: &Config, members: &Members) -> PathBuf {
    let folder = file.parent().filter(|_| !is_builtin(file));
    let folder = folder.unwrap_or(Path::new("")).join(".pasc");
    let shared = folder.join(&config.name);
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let own = folder.join(format!("{}-{stem}", config.name));
    if config.directory_per_file && (own.exists() || !is_saved_by(&shared, config, members)) {
        own
    } else {
        shared
    }
}

/// Whether a directory holds state, and only that of these processes.
fn is_saved_by(directory: &Path, config: &Config, members: &Members) -> bool {
    let kept = members.all.iter();
    let kept = kept.filter(|member| config.process[member.kind].durability != Durability::None);
    let expected: BTreeSet<_> = kept
        .map(|member| {
            (
                members.nodes[member.node].clone(),
                snapshot_name(&member.address),
            )
        })
        .collect();
    let mut found = BTreeSet::new();
    for node in names(directory) {
        let files = names(&directory.join(&node));
        let snapshots = files.filter(|file| file.starts_with(&snapshot_name("")));
        found.extend(snapshots.map(|file| (node.clone(), file)));
    }
    // Names with a dot are copies that were set aside, or unfinished files.
    let is_copy = |(node, file): &(String, String)| node.contains('.') || file.contains('.');
    found.retain(|entry| expected.contains(entry) || !is_copy(entry));
    // If a directory cannot be read, let the node report that, rather than start empty elsewhere.
    let is_unreadable = directory.exists() && directory.read_dir().is_err();
    is_unreadable || !found.is_empty() && found.is_subset(&expected)
}

fn names(directory: &Path) -> impl Iterator<Item = String> + use<> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}
