//! The replicated store: members that rejoin, clusters without a quorum, and the first start.

use crate::common::{Cluster, page};

const ALL: &[usize] = &[1, 2, 3];

fn cluster(name: &str) -> Cluster {
    Cluster::of_builtin(name, "paxos/three", 3, None, "")
}

/// Adds 1 to a key, in the call with this number. The sum shows that no earlier call is lost.
#[track_caller]
fn count(cluster: &Cluster, number: u32) {
    let body = format!(r#"{{"number":{number},"command":["add","k","1"]}}"#);
    let words = format!(r#"send g1 {{"type":"Call","body":{body}}} --wait 60s --sender u{number}"#);
    cluster.expect(&words, 0, &format!("\"value\": \"{number}\""));
}

#[test]
#[ignore = "second tier: slow"]
fn a_member_rejoins_its_cluster_only_when_told_to() {
    let mut cluster = cluster("rejoin");
    cluster.launch(ALL, "");
    cluster.await_caught_up();
    count(&cluster, 1);
    cluster.back_up("--name n3");
    count(&cluster, 2);
    cluster.await_caught_up();
    cluster.expect("restore good --name n2 --replace", 2, "n2 is running");
    cluster.lose_disks(&[2]);
    cluster.expect("restore good --name n2", 2, "add `--rejoin`");
    cluster.expect("restore good --name n2 --rejoin", 0, "the state of n3");

    // Together with one other node, it would be a majority if it voted.
    cluster.kill(&[3]);
    cluster.launch(&[2], "");
    cluster.node(2).wait_for("listening on");
    cluster.await_answer(2, "not voting until it has caught up");
    cluster.expect(
        "backup none --wait 100ms",
        6,
        "n1: no leader with a majority",
    );
    assert!(!cluster.folder.join("none").exists());
    cluster.expect("backup forced --wait 100ms --force", 0, "may be missing");
    cluster.expect("backup forced --verify", 0, "may be missing");
    cluster.launch(&[3], "");
    cluster.await_caught_up();
    cluster.kill(&[3]);
    count(&cluster, 3);
}

#[test]
#[ignore = "second tier: slow"]
fn the_last_disk_restores_a_cluster_whose_other_nodes_start_empty() {
    let mut cluster = cluster("last_disk");
    cluster.launch(ALL, "");
    cluster.await_caught_up();
    count(&cluster, 1);
    cluster.back_up("--name n2");
    cluster.expect("restore data/n2 --name n1", 2, "n1 is running");
    cluster.lose_disks(&[1, 3]);
    cluster.expect("restore data/n2 --name n1", 5, "a node is running");
    cluster.kill(&[2]);
    cluster.expect("restore data/n2", 2, "add `--replace`");
    assert!(!cluster.folder.join("data/n1").exists());
    cluster.expect("restore data/n2 --name n2 --replace", 0, "n2.replaced-1");
    assert!(cluster.folder.join("data/n2.replaced-1/synced").exists());
    cluster.launch(&[2], "");
    cluster.node(2).wait_for("listening on");
    // The two empty nodes are a majority, and must not start without the data.
    for number in [1, 3] {
        cluster.launch(&[number], "--set nodes.bootstrap=true");
        cluster.node(number).wait_for("the cluster's identity is");
    }
    cluster.await_caught_up();
    count(&cluster, 2);
}

#[test]
#[ignore = "second tier: slow"]
fn a_new_cluster_starts_with_a_majority_but_lost_disks_do_not() {
    let (mut cluster, bootstrap) = (cluster("bootstrap"), "--set nodes.bootstrap=true");
    cluster.launch(&[1, 2], bootstrap);
    cluster.await_caught_up();
    count(&cluster, 1);
    cluster.launch(&[3], "");
    cluster.await_caught_up();
    cluster.kill(&[2]);
    count(&cluster, 2);

    cluster.await_caught_up();
    cluster.lose_disks(&[1, 2]);
    cluster.launch(&[1], bootstrap);
    cluster.node(1).wait_for("the cluster's identity is");
    cluster.launch(&[2], bootstrap);
    cluster
        .node(2)
        .wait_for("only members that kept their disks");
    assert!(page(cluster.port, "/ready").contains("not voting"));
}
