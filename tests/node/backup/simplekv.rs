//! SimpleKV, where either each node has all keys, or each has only some.

use crate::common::{Cluster, assert_answer, connect};

const KEYS: u32 = 30;

fn cluster(name: &str, count: u16, copies: u32) -> Cluster {
    let more =
        format!("process = [{{ name = 'store', count = {count}, params.copies = {copies} }}]");
    Cluster::of_builtin(name, "simplekv/cluster", count, Some("store"), &more)
}

fn increment_all(cluster: &Cluster, node: u16, expected: u32) {
    let mut client = connect(&cluster.client_address(node));
    for key in 0..KEYS {
        let (request, answer) = (format!("INCR k{key}\r\n"), format!(":{expected}\r\n"));
        assert_answer(&mut client, &[request.as_bytes()], answer.as_bytes());
    }
}

#[test]
#[ignore = "second tier: slow"]
fn one_node_that_has_all_keys_restores_a_cluster_of_another_size() {
    let mut old = cluster("replicas", 3, 3);
    old.launch(&[1, 2, 3], "");
    old.await_caught_up();
    old.kill(&[3]);
    increment_all(&old, 1, 1);
    old.expect("backup two --wait 1m --name n1", 0, "two");
    old.kill(&[2]);
    old.expect("backup none --wait 100ms --name n1", 6, "n1: ");
    old.launch(&[2], "");
    old.launch(&[3], "");
    old.node(3).wait_for("` listens on");
    let backup = old.back_up("--name n3");
    drop(old);

    let mut new = cluster("replicas_new", 2, 3);
    new.expect(
        &format!("restore {backup}"),
        0,
        "n2: restored the state of n3",
    );
    new.launch(&[1, 2], "");
    new.await_caught_up();
    increment_all(&new, 2, 2);
    increment_all(&new, 1, 3);
}

#[test]
#[ignore = "second tier: slow"]
fn nodes_that_have_only_some_keys_are_all_backed_up() {
    let mut old = cluster("shards", 2, 1);
    old.launch(&[1, 2], "");
    old.await_caught_up();
    increment_all(&old, 1, 1);
    old.expect("backup half --name n1", 0, "lacks the data of n2");
    let backup = old.back_up("");
    let single = cluster("shards_single", 1, 1);
    single.expect(&format!("restore {backup}"), 5, "no place for `s2`");
    old.lose_disks(&[1, 2]);
    old.expect("restore good", 0, "n2: restored the state of n2");
    old.launch(&[1, 2], "");
    old.await_caught_up();
    increment_all(&old, 2, 2);
}
