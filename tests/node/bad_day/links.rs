//! Links deliver in order, find moved peers, and admit only nodes of the same cluster.

use crate::common::{Cluster, Connected, until};
use std::fs;

fn pair(cluster: &Cluster, args: &[&str]) -> [Connected; 2] {
    let nodes = [1, 2].map(|node| cluster.connect(node, args));
    for (node, other) in nodes.iter().zip(["p2", "p1"]) {
        node.running.wait_for("the cluster's identity is");
        // One link is enough to agree on the identity.
        node.await_metric(&format!("pasc_link_connected{{node=\"{other}\"}} 1"));
    }
    nodes
}

#[test]
fn messages_that_look_like_http_arrive_once_and_in_order_after_a_pause() {
    let [one, two] = pair(&Cluster::of_probes("pause", 2), &[]);
    one.ask("item");
    until("the first message", || two.ask("arrived") == 1);
    two.running.signal("STOP");
    (0..12).for_each(|_| _ = one.ask("flood"));
    one.running.wait_for("lost the connection to p2");
    one.ask("flood");
    two.running.signal("CONT");
    until("all messages", || two.ask("arrived") == 131);
    assert_eq!(two.ask("misplaced"), 0);
    one.await_metric("pasc_link_lost_total{node=\"p2\"} 0");
}

#[test]
fn a_message_that_is_too_long_is_counted_and_blocks_no_other() {
    let cluster = Cluster::of_probes("too_long", 2);
    let (one, two) = (
        cluster.connect(1, &[]),
        cluster.connect(2, &["--set", "process.p.limits.message_bytes=70000"]),
    );
    one.running.wait_for("the cluster's identity is");
    one.ask("flood");
    one.ask("item");
    until("the short message", || two.ask("arrived") == 1);
    one.await_metric("pasc_link_lost_total{node=\"p2\"} 10");
}

#[test]
fn a_name_is_resolved_at_each_reconnect() {
    let cluster = Cluster::of_probes("names", 2);
    let listen = format!("nodes.listen.p2=second.invalid:{}", cluster.port + 1);
    let one = cluster.connect(1, &["--set", &listen]);
    one.running.wait_for("cannot resolve second.invalid");
    for round in 1..=2 {
        one.ask("item");
        cluster.fault("second.invalid", 1 + round);
        let two = cluster.connect(2, &["--set", &listen]);
        until("the message", || two.ask("arrived") == round);
        two.stop();
        one.running.wait_for("lost the connection to p2");
    }
}

#[test]
fn a_node_of_another_cluster_is_refused_even_with_the_same_name() {
    let cluster = Cluster::of_probes("foreign", 2);
    let elsewhere = [
        "--set",
        "nodes.directory=other",
        "--set",
        "process.p.params.peer=p1",
    ];
    pair(&cluster, &elsewhere)
        .into_iter()
        .for_each(Connected::stop);
    let [one, two] = pair(&cluster, &[]);
    two.stop();
    one.running.wait_for("lost the connection to p2");
    one.ask("item");
    for args in [
        &elsewhere[..],
        &[
            "--set",
            "nodes.directory=new",
            "--set",
            "name=staging",
            elsewhere[2],
            elsewhere[3],
        ],
    ] {
        let stray = cluster.connect(2, args);
        stray.ask("item");
        stray.running.wait_for("it belongs to the cluster `probe`");
        until("the refusal", || {
            cluster
                .status()
                .contains("p1 refuses p2: it belongs to the cluster")
        });
        assert_eq!((one.ask("arrived"), stray.ask("arrived")), (0, 0));
    }
    for name in ["other/p2/identity", "other/p2/identity-copy"] {
        fs::remove_file(cluster.folder.join(name)).unwrap();
    }
    cluster
        .connect(2, &elsewhere)
        .running
        .wait_for("p2 has data of unknown origin");
    // A member that lost its disk adopts the identity, and gets what was kept from the strays.
    fs::remove_dir_all(cluster.data("p2")).unwrap();
    let two = cluster.connect(2, &[]);
    let identity = two.running.wait_for("the cluster's identity is ");
    until("the message", || two.ask("arrived") == 1);
    until("the same identity", || {
        one.get("/status").contains(&identity)
    });
}

#[test]
fn a_swapped_directory_is_refused() {
    let cluster = Cluster::of_probes("swapped", 2);
    pair(&cluster, &[]).into_iter().for_each(Connected::stop);
    assert!(
        cluster
            .refused_settings(&["--set", "name=staging"])
            .contains("of the cluster `probe`")
    );
    fs::remove_dir_all(cluster.data("p1")).unwrap();
    fs::rename(cluster.data("p2"), cluster.data("p1")).unwrap();
    assert!(
        cluster
            .refused_settings(&[])
            .contains("belongs to node `p2`")
    );
    fs::remove_file(cluster.data("p1/identity")).unwrap();
    assert!(
        cluster
            .refused_settings(&[])
            .contains("holds the state of `p2`")
    );
}

#[test]
fn client_sockets_have_keepalive() {
    let node = Cluster::of_probes("keepalive", 1).connect(1, &[]);
    let ports = [node.client.peer_addr(), node.client.local_addr()].map(|end| end.unwrap().port());
    let established = format!(
        ":{:04X} 0100007F:{:04X} 01 00000000:00000000 02:",
        ports[0], ports[1]
    );
    until("a keepalive timer", || {
        fs::read_to_string("/proc/net/tcp")
            .unwrap()
            .contains(&established)
    });
}
