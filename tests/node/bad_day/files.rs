//! A data directory recovers completely or is refused untouched, and backups of it stay intact.

use super::ask;
use crate::common::{Cluster, Connected, PATIENCE, Running, connect, file, pasc, until};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

fn contents(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    entries
        .map(|entry| (entry.file_name(), fs::read(entry.path()).unwrap()))
        .collect()
}

/// Adds until a file of the log is compacted, and returns the count. Each link to the mark starts another file.
fn compact(cluster: &Cluster, node: &Connected, log: &str) -> i64 {
    until("a compaction", || {
        let link = cluster.folder.join("link");
        // Linking fails if the node replaces the mark at that moment.
        until("a link to the mark", || {
            fs::hard_link(cluster.data("p1/synced"), &link).is_ok()
        });
        node.ask("add");
        fs::remove_file(link).unwrap();
        !cluster.data("p1").join(log).exists()
    });
    node.ask("count")
}

#[test]
fn every_subset_of_a_directory_recovers_completely_or_is_refused_untouched() {
    let cluster = Cluster::of_probes("subsets", 1);
    // Unlike the probe, this program writes nothing at its start, so a file of the log can stay empty.
    let quiet = "message Received { data: bytes }\nmessage Write { data: bytes }\nstate { count: int = 0 }\n\
                 on Received(_) { count += 1; reply Write { data: \"{count}\\n\".to_bytes() } }\n";
    file(&cluster.folder, "probe.pasc", quiet);
    for adds in [2, 1, 0] {
        let node = cluster.connect(1, &[]);
        (0..adds).for_each(|_| _ = node.ask("add"));
        node.stop();
    }
    let (directory, mut recovered) = (cluster.data("p1"), 0);
    for name in ["reserve", "identity-copy", "manifest-copy", "pasc-options"] {
        fs::remove_file(directory.join(name)).unwrap();
    }
    let all = contents(&directory);
    for subset in 1..1 << all.len() {
        fs::remove_dir_all(&directory).unwrap();
        fs::create_dir(&directory).unwrap();
        for (_, (name, bytes)) in all
            .iter()
            .enumerate()
            .filter(|(index, _)| subset >> index & 1 == 1)
        {
            fs::write(directory.join(name), bytes).unwrap();
        }
        let before = contents(&directory);
        let node = Running::start(&["node", &cluster.file]);
        let mut lines = std::iter::repeat_with(|| node.lines.recv_timeout(PATIENCE).unwrap());
        let first = lines
            .find(|it| !it.contains("built without optimisation"))
            .unwrap();
        if first.starts_with("error") {
            assert!(first.contains("Nothing was changed"), "{first}");
            assert_eq!(contents(&directory), before);
        } else {
            assert_eq!(
                ask(&connect(&node.wait_for("` listens on ")), "add"),
                4,
                "{:?}",
                before.keys()
            );
            recovered += 1;
        }
    }
    // `clock`, `identity` and `lock` hold no data. With the manifest, `synced` may be missing too; without it, the empty last log.
    assert_eq!(recovered, 32);
}

#[test]
fn files_that_a_backup_has_linked_or_opened_never_change() {
    let cluster = Cluster::of_probes("backup", 1);
    let node = cluster.connect(1, &[]);
    node.ask("add");
    let backup = cluster.folder.join("backup/p1");
    fs::create_dir_all(&backup).unwrap();
    for name in ["synced", "log-1", "snapshot-p1"] {
        fs::hard_link(cluster.data("p1").join(name), backup.join(name)).unwrap();
    }
    node.ask("add");
    let before = contents(&backup);
    compact(&cluster, &node, "log-1");
    node.stop();
    assert_eq!(contents(&backup), before);
    assert_eq!(
        cluster
            .connect(1, &["--set", "nodes.directory=backup"])
            .ask("count"),
        1
    );

    // A compacted file is reused, and a large replaced one is freed in pieces.
    for is_linked in [false, true] {
        let (spare, large) = (cluster.data("p1/spare"), vec![7; 9 << 20]);
        let _ = fs::remove_file(&spare);
        fs::write(&spare, &large).unwrap();
        let kept = backup.join("kept");
        let reader = match is_linked {
            true => fs::hard_link(&spare, &kept).map(|()| None),
            false => fs::File::open(&spare).map(Some),
        };
        let names = contents(&cluster.data("p1"))
            .into_keys()
            .map(|name| name.into_string().unwrap());
        let log = names.filter(|name| name.starts_with("log-")).max().unwrap();
        compact(&cluster, &cluster.connect(1, &[]), &log);
        let mut bytes = Vec::new();
        reader
            .unwrap()
            .unwrap_or_else(|| fs::File::open(kept).unwrap())
            .read_to_end(&mut bytes)
            .unwrap();
        assert!(bytes == large, "linked: {is_linked}");
    }
}

#[test]
fn a_backup_leaves_the_spare_file_to_the_compaction() {
    let cluster = Cluster::of_probes("spare", 1);
    let node = cluster.connect(1, &[]);
    fs::write(cluster.data("p1/spare"), "compacted").unwrap();
    fs::hard_link(cluster.data("p1/synced"), cluster.folder.join("link")).unwrap();
    node.ask("add");
    assert!(cluster.data("p1/log-2").exists());
    assert_eq!(fs::read(cluster.data("p1/spare")).unwrap(), b"compacted");
}

#[test]
fn damaged_and_deleted_files_are_rewritten_from_memory() {
    for (name, deletes) in [
        ("snapshot-p1", false),
        ("snapshot-p1", true),
        ("log-1", false),
        ("log-1", true),
        ("log-2", true),
    ] {
        let cluster = Cluster::of_probes("rot", 1);
        cluster.connect(1, &[]).ask("add");
        let (node, path) = (cluster.connect(1, &[]), cluster.data("p1").join(name));
        match deletes {
            true => fs::remove_file(path).unwrap(),
            false => fs::write(path, [0; 1000]).unwrap(),
        }
        node.ask("add");
        let count = compact(&cluster, &node, "log-2");
        node.running.wait_for("replaced the damaged files");
        node.await_metric("pasc_corruptions_total{place=\"disk\"} 1");
        drop(node);
        assert_eq!(cluster.connect(1, &[]).ask("count"), count, "{name}");
    }
}

#[test]
fn new_directories_are_synced_and_private() {
    let cluster = Cluster::of_probes("private", 1);
    cluster.connect(1, &[]).stop();
    let directory = cluster.data("p1").canonicalize().unwrap();
    let synced = fs::read_to_string(cluster.folder.join("fsyncs")).unwrap();
    for path in directory.ancestors().take(3) {
        assert!(
            synced.lines().any(|line| Path::new(line) == path),
            "{synced}"
        );
    }
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&directory), 0o700);
    assert!(
        contents(&directory)
            .keys()
            .all(|name| mode(&directory.join(name)) == 0o600)
    );
}

#[test]
fn fresh_deletes_only_the_state_of_stopped_nodes() {
    let cluster = Cluster::of_probes("fresh", 2);
    cluster.connect(1, &[]).ask("add");
    let mine = [
        "notes",
        "p1/notes",
        "p1/log-book",
        "p1/next-steps",
        "p1/snapshot-p1.bak",
    ];
    mine.iter()
        .for_each(|name| fs::write(cluster.data(name), "mine").unwrap());
    let running = cluster.connect(2, &[]);
    let refused = pasc(&["up", &cluster.file, "--fresh"]);
    assert!(
        refused.code == 5 && refused.err.contains("another node uses"),
        "{}",
        refused.err
    );
    assert_eq!(cluster.connect(1, &[]).ask("count"), 1);
    running.stop();
    let up = Running::start(&["up", &cluster.file, "--fresh"]);
    assert_eq!(ask(&connect(&up.wait_for("`p1` listens on ")), "count"), 0);
    assert_eq!(up.stop(), Some(0));
    assert!(mine.iter().all(|name| cluster.data(name).exists()));
}

#[test]
fn connections_cannot_take_the_descriptors_of_the_log() {
    let cluster = Cluster::of_probes("descriptors", 1);
    let mut limited = Command::new("sh");
    limited.args([
        "-c",
        "ulimit -n 100; exec \"$0\" \"$@\"",
        crate::common::executable(),
    ]);
    let node = cluster.connect_with(limited, 1, &[]);
    let ports = [
        node.client.peer_addr().unwrap().to_string(),
        node.web.clone(),
    ];
    let _idle: Vec<_> = (0..220).map(|index| connect(&ports[index % 2])).collect();
    node.running.wait_for("refusing connections");
    assert!(compact(&cluster, &node, "log-1") > 0);
    node.await_metric("pasc_corruptions_total{place=\"disk\"} 0");
}

#[test]
fn the_files_of_a_diverged_process_are_set_aside() {
    let cluster = Cluster::of_probes("diverged", 1);
    let node = cluster.connect(1, &[]);
    assert_eq!((node.ask("add"), node.ask("diverge")), (1, 0));
    node.running.wait_for("p1: differs on purpose");
    node.await_metric("pasc_corruptions_total{place=\"replica\"} 1");
    node.stop();
    assert_eq!(cluster.connect(1, &[]).ask("count"), 0);
    fs::remove_dir_all(cluster.data("p1")).unwrap();
    fs::rename(cluster.data("p1.diverged-1"), cluster.data("p1")).unwrap();
    assert_eq!(cluster.connect(1, &[]).ask("count"), 1);
}
