//! The servers for ZooKeeper and Redis clients in the simulator. Their READMEs describe the longer runs.

use crate::common::{content, copy_server, file, folder, is_full, pasc, text};

fn simulate(name: &str) {
    let seeds = if is_full() { "6" } else { "2" };
    let ran = pasc(&["sim", &format!("servers/{name}.toml"), "--seeds", seeds]);
    assert_eq!(ran.code, 0, "{name}: {}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn the_tests_in_all_their_files_pass() {
    // Naming SimpleKV's folder would compile the whole server once for each of its modules.
    let ran = pasc(&[
        "test",
        "servers/zookeeper",
        "servers/simplekv/tests/client.pasc",
        "servers/simplekv/tests/model",
    ]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn clusters_keep_their_guarantees_under_faults() {
    for name in [
        "zookeeper/tests/sim",
        "zookeeper/tests/sim-external",
        "zookeeper/tests/sim-reconfig",
        "zookeeper/tests/sim-one",
        "zookeeper/tests/sim-copies",
        "simplekv/tests/sim",
        "simplekv/tests/sim-ring",
        "simplekv/tests/sim-two",
        "simplekv/tests/sim-apart",
        "simplekv/tests/sim-calm",
        "simplekv/tests/sim-clocks",
        "simplekv/tests/sim-lost-disk",
        "simplekv/tests/sim-stale-disk",
        "simplekv/tests/sim-disks",
        "simplekv/tests/sim-replace",
        "simplekv/tests/sim-replace-ring",
        "simplekv/tests/sim-members",
        "simplekv/tests/sim-remove",
        "simplekv/tests/sim-copies",
        "simplekv/tests/sim-leave",
        "simplekv/tests/sim-restore",
    ] {
        simulate(name);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_simulator_finds_the_writes_that_simplekv_loses_without_majorities() {
    let eventual = "process.store.params.majority=false";
    let lenient = "process.checker.params.is_atomic=false";
    let file = "servers/simplekv/tests/sim-replace.toml";
    let ran = pasc(&[
        "sim", file, "--seeds", "10", "--set", eventual, "--set", lenient,
    ]);
    assert!(ran.code != 0 && ran.err.contains("checker"), "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn no_second_disk_is_damaged_while_a_node_cannot_read_its_files() {
    let ran = pasc(&[
        "sim",
        "servers/zookeeper/tests/disks.toml",
        "--seed",
        "99000184",
    ]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn clusters_survive_stale_files_flushes_and_small_memory_limits() {
    for name in [
        "zookeeper/tests/sim-files",
        "zookeeper/tests/sim-unequal",
        "simplekv/tests/sim-flush",
        "simplekv/tests/sim-full",
        "simplekv/tests/sim-evict",
    ] {
        simulate(name);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn clusters_keep_serving_while_faults_last() {
    for name in [
        "paxos/tests/disks",
        "zookeeper/tests/disks",
        "paxos/tests/bad-day",
        "paxos/tests/bad-day-slow",
        "zookeeper/tests/bad-day",
        "zookeeper/tests/bad-day-external",
        "zookeeper/tests/bad-day-slow",
        "simplekv/tests/bad-day",
        "simplekv/tests/sim-majority",
        "simplekv/tests/sim-large",
        "simplekv/tests/sim-links",
        "simplekv/tests/sim-busy",
    ] {
        simulate(name);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_simulator_finds_bugs_that_are_planted_in_zookeeper() {
    // The file, the correct code, the bug, and what the simulator has to report.
    let bugs = [
        (
            "server/requests/effects",
            "server == self or watches.exist()",
            "server == self",
            "a watch fires before",
        ),
        (
            "server/clients/watchers",
            "modes.bit_and(once) != 0",
            "modes == 0",
            "a watch fires only once",
        ),
        (
            "server/clients/network",
            "else { not wire.is_write(kind) }",
            "else { false }",
            "in the order of the requests",
        ),
        (
            "server/requests/effects",
            "effect.answer, effect.zxid)",
            "effect.answer, effect.zxid - 2)",
            "never go back in time",
        ),
        (
            "tree/updates",
            "version == node.stat.version",
            "version <= node.stat.version",
            "linearizable",
        ),
    ];
    for (module, correct, bug, report) in bugs {
        let copy = folder("servers_planted");
        for server in ["paxos", "zookeeper"] {
            copy_server(server, &copy);
        }
        // This marks the folder within which programs can import files.
        file(&copy, "Cargo.toml", "");
        let name = format!("zookeeper/{module}.pasc");
        let source = content(&format!("servers/{name}"));
        assert_eq!(source.matches(correct).count(), 1, "{correct}");
        file(&copy, &name, source.replace(correct, bug));
        let ran = pasc(&[
            "sim",
            &text(&copy.join("zookeeper/tests/sim.toml")),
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
