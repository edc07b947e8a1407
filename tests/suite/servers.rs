//! The servers for ZooKeeper and Redis clients in the simulator. Their READMEs describe the longer runs.

use crate::common::{content, file, folder, pasc, root, text};
use std::fs;

#[test]
fn the_tests_in_all_their_files_pass() {
    let ran = pasc(&["test", "examples/zookeeper", "examples/simplekv"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn clusters_keep_their_guarantees_under_faults() {
    for name in [
        "zookeeper/sim",
        "zookeeper/sim-external",
        "simplekv/sim",
        "simplekv/sim-ring",
        "simplekv/sim-two",
    ] {
        let ran = pasc(&["sim", &format!("examples/{name}.toml"), "--seeds", "6"]);
        assert_eq!(ran.code, 0, "{name}: {}", ran.err);
    }
}

#[test]
fn clusters_keep_serving_while_faults_last() {
    for name in [
        "paxos/bad-day",
        "paxos/bad-day-slow",
        "zookeeper/bad-day",
        "zookeeper/bad-day-external",
        "zookeeper/bad-day-slow",
        "simplekv/bad-day",
    ] {
        let ran = pasc(&["sim", &format!("examples/{name}.toml"), "--seeds", "4"]);
        assert_eq!(ran.code, 0, "{name}: {}", ran.err);
    }
}

#[test]
fn the_simulator_finds_bugs_that_are_planted_in_zookeeper() {
    // The file, the correct code, the bug, and what the simulator has to report.
    let bugs = [
        (
            "zookeeper",
            "server == self or has_watches()",
            "server == self",
            "a watch fires before",
        ),
        (
            "watch",
            "modes.bit_and(once) != 0",
            "modes == 0",
            "a watch fires only once",
        ),
        (
            "zookeeper",
            "else { not wire.is_write(kind) }",
            "else { false }",
            "in the order of the requests",
        ),
        (
            "zookeeper",
            "effect.answer, effect.zxid)",
            "effect.answer, effect.zxid - 2)",
            "never go back in time",
        ),
        (
            "tree",
            "version == node.stat.version",
            "version <= node.stat.version",
            "linearizable",
        ),
    ];
    for (module, correct, bug, report) in bugs {
        let copy = folder("servers_planted");
        for example in ["paxos", "zookeeper"] {
            fs::create_dir_all(copy.join(example)).unwrap();
            let entries = fs::read_dir(root().join("examples").join(example)).unwrap();
            for entry in entries.flatten().filter(|entry| entry.path().is_file()) {
                fs::copy(entry.path(), copy.join(example).join(entry.file_name())).unwrap();
            }
        }
        // This marks the folder within which programs can import files.
        file(&copy, "Cargo.toml", "");
        let name = format!("zookeeper/{module}.pasc");
        let source = content(&format!("examples/{name}"));
        assert_eq!(source.matches(correct).count(), 1, "{correct}");
        file(&copy, &name, source.replace(correct, bug));
        let ran = pasc(&[
            "sim",
            &text(&copy.join("zookeeper/sim.toml")),
            "--seeds",
            "10",
        ]);
        assert!(
            ran.code == 1 && ran.err.contains(report),
            "{bug}: {}",
            ran.err
        );
    }
}
