//! The node port: who may link, who may administer, and how a cluster gets there.

use super::{assert_fails, get, succeeded};
use crate::common::{Cluster, assert_has, connect, exchange, pasc};

const SECRETS: &str = r#"{"type": "Secrets", "body": {}}"#;

#[test]
#[ignore = "second tier: slow"]
fn a_node_with_a_bad_certificate_is_refused_and_logged() {
    let cluster = Cluster::of_relays("bad_nodes", 3);
    cluster.create_other_authority();
    cluster.forge("expired", "127.0.0.1", Some("pasc:node:n2"), 2001);
    cluster.forge("elsewhere", "127.0.0.9", Some("pasc:node:n2"), 2999);
    let n1 = cluster.start(1);
    for (stem, why) in [
        ("expired", "has expired"),
        ("other/node-n2", "is not from a trusted authority"),
        ("tls/node-n3", "is not that of n2, but that of the node n3"),
        ("elsewhere", "is not valid for 127.0.0.1"),
        ("tls/admin", ""),
    ] {
        let n2 = cluster.holding(stem).start(2);
        // Both directions are refused, and both nodes say so.
        n2.wait_for("refused the link to n1");
        let mut directions = [false; 2];
        while directions != [true; 2] {
            let line = n1.wait_for("refused ");
            if line.contains(&format!("its certificate {why}")) {
                directions[usize::from(line.starts_with("the link to n2"))] = true;
            }
        }
        let status = pasc(&["status", &cluster.file]).out;
        assert_has(&status, "n1 is not ready");
    }
    let _plain = cluster.using("plain.toml").start(2);
    n1.wait_for("refused a connection at 127.0.0.1: it does not use TLS");
    cluster.await_metric(1, "pasc_link_connected{node=\"n2\"} 0");
}

#[test]
fn only_an_administrator_may_send_messages_and_read_the_status() {
    let cluster = Cluster::of_relays("admins", 1);
    cluster.create_other_authority();
    cluster.forge("expired", "127.0.0.1", Some("pasc:admin"), 2001);
    cluster.forge("host", "127.0.0.1", None, 2999);
    succeeded(cluster.cert(&["client", "app"]));
    succeeded(cluster.cert(&["admin", "second"]));
    let node = cluster.spawn(1, &["--metrics", "127.0.0.1:0"]);
    let metrics = node
        .wait_for("metrics are at http://")
        .replace("/metrics", "");
    node.wait_for("listening on ");
    for (stem, why) in [
        ("expired", "has expired"),
        ("other/admin", "is not from"),
        (
            "tls/node-n1",
            "is not an administrator's, but that of the node n1",
        ),
        (
            "tls/client-app",
            "is not an administrator's, but that of the client `app`",
        ),
        ("host", "is not an administrator's, but that of `CN="),
    ] {
        let holder = cluster.holding(stem);
        assert_fails(&holder.send("p1", SECRETS), why);
        node.wait_for(&format!("its certificate {why}"));
        let unanswered = [
            "send",
            &holder.file,
            "p1",
            SECRETS,
            "--answers",
            "0",
            "--wait",
            "60s",
        ];
        assert_fails(&pasc(&unanswered), why);
        let status = pasc(&["status", &holder.file]);
        assert_eq!(status.code, 1);
        assert_has(&status.out, "certificate");
    }
    assert_fails(
        &cluster.using("plain.toml").send("p1", SECRETS),
        "needs `[tls]`",
    );
    node.wait_for("it does not use TLS");
    let address = cluster.address(1);
    assert!(exchange(cluster.client(&address, None), "GET /status").is_err());
    node.wait_for("it has no certificate");

    for address in [&address, &metrics] {
        for path in ["/health", "/ready", "/metrics"] {
            assert_has(&get(connect(address), path), "200 OK");
        }
        assert_has(&get(connect(address), "/status"), "403 Forbidden");
    }
    assert_has(
        &get(cluster.client(&address, Some("tls/client-app")), "/metrics"),
        "200 OK",
    );
    let second = cluster.holding("tls/admin-second");
    assert_has(&succeeded(second.send("p1", SECRETS)), "Done");
    assert_has(&succeeded(pasc(&["status", &cluster.file])), "n1 is ready");
    assert_fails(
        &cluster.holding("missing").send("p1", SECRETS),
        "missing.pem cannot be read",
    );
}

#[test]
fn a_repeated_refusal_is_counted_but_logged_once() {
    let cluster = Cluster::of_relays("flood", 1);
    let node = cluster.start(1);
    for _ in 0..200 {
        let _ = exchange(connect(&cluster.address(1)), "PSC1");
    }
    cluster.await_metric(1, "pasc_tls_refusals_total 200");
    node.signal("TERM");
    let lines = node.lines.iter().filter(|line| line.contains("refused"));
    // A slow machine may reach the reminder after a minute.
    assert!((1..=3).contains(&lines.count()));
}

#[test]
fn a_node_speaks_only_for_its_own_processes() {
    let cluster = Cluster::of_relays("impostor", 3);
    let n1 = cluster.start(1);
    let further = "[[process]]\nname = 'p'\ncount = 2\n\
                   [[process]]\nname = 'p3'\nnode = 'n2'\nprogram = 'relay.pasc'\n\
                   [[process]]\nname = 'pasc-send2'\nnode = 'n2'\nprogram = 'relay.pasc'";
    let impostor = cluster.with("impostor.toml", further);
    let _n2 = impostor.start(2);
    for address in ["p3", "pasc-send2"] {
        impostor.relay(address, "p1", "forged");
        n1.wait_for(&format!("has no process `{address}` on n2"));
    }
    impostor.relay("p2", "p1", "genuine");
    assert_eq!(n1.wait_for("heard "), "genuine from p2");
}

#[test]
fn a_new_node_learns_the_identity_and_is_heard_once_it_is_known() {
    let cluster = Cluster::of_relays("join", 1);
    let n1 = cluster.start(1);
    let identity = n1.wait_for("the cluster's identity is ");
    succeeded(cluster.cert(&["node", "n2=127.0.0.1"]));
    let grown = cluster.with("grown.toml", "[[process]]\nname = 'p'\ncount = 2");
    let n2 = grown.start(2);
    assert_eq!(n2.wait_for("the cluster's identity is "), identity);
    n1.wait_for("has no process `p2` on n2");

    let add = |line: &str| succeeded(cluster.send("p1", &format!("Add {{ line: \"{line}\" }}")));
    add(&format!("n2 {} p1", cluster.address(2)));
    n1.wait_for("the address `p1` is taken");
    add(&format!("n2 localhost:{} p2", cluster.port + 1));
    n1.wait_for("refused n2 at 127.0.0.1: its certificate is not valid for localhost");
    add(&format!("n2 {} p2", cluster.address(2)));
    grown.assert_reaches("p1", "p2", &n2);
    grown.assert_reaches("p2", "p1", &n1);
}

#[test]
fn certificates_without_a_role_are_bound_by_their_host() {
    let cluster = Cluster::of_relays("hosts", 2);
    cluster.forge("n1", "127.0.0.1", None, 2999);
    cluster.forge("n2", "localhost", None, 2999);
    let settings = format!(
        "nodes.listen.n2 = 'localhost:{}'\nnodes.bind = '127.0.0.1'\ntls = {{ certificate = '{{node}}.pem', key = '{{node}}.key' }}",
        cluster.port + 1
    );
    let cluster = cluster.with("hosts.toml", &settings);
    let n1 = cluster.start(1);
    let wrong = ["certificate={}.pem", "key={}.key"]
        .map(|set| format!("tls.{}", set.replace("{}", &cluster.path("n1"))));
    let impostor = cluster.spawn(2, &["--set", &wrong[0], "--set", &wrong[1]]);
    n1.wait_for("refused n2 at 127.0.0.1: its certificate is not valid for localhost");
    drop(impostor);
    let n2 = cluster.start(2);
    cluster.assert_reaches("p1", "p2", &n2);
}

#[test]
fn a_running_cluster_switches_to_tls_node_by_node() {
    let required = Cluster::of_relays("switch", 2);
    let optional = required.with("optional.toml", "tls.required = false");
    let mut nodes = [1, 2].map(|node| required.using("plain.toml").start(node));
    for (index, settings, encrypted) in [
        (0, &optional, 0),
        (1, &optional, 1),
        (0, &required, 1),
        (1, &required, 1),
    ] {
        nodes[index].signal("TERM");
        nodes[index].child.wait().unwrap();
        nodes[index] = settings.start(index as u16 + 1);
        optional.assert_reaches("p1", "p2", &nodes[1]);
        optional.assert_reaches("p2", "p1", &nodes[0]);
        optional.await_metric(
            1,
            &format!("pasc_link_encrypted{{node=\"n2\"}} {encrypted}"),
        );
        optional.await_metric(
            2,
            &format!("pasc_link_encrypted{{node=\"n1\"}} {encrypted}"),
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_running_cluster_changes_its_authority_without_a_restart() {
    let cluster = Cluster::of_relays("rotate", 3);
    for name in ["ca.pem", "node-n3.pem", "node-n3.key"] {
        crate::common::file(&cluster.folder, name, cluster.read(&format!("tls/{name}")));
    }
    let nodes = [1, 2].map(|node| cluster.start(node));
    // This node trusts both authorities, but never gets a new certificate.
    let stale = "tls = { authority = 'ca.pem', certificate = 'node-n3.pem', key = 'node-n3.key' }";
    let n3 = cluster.with("stale.toml", stale).start(3);
    for step in ["rotate", "renew", "retire"] {
        succeeded(cluster.cert(&[step]));
        nodes.iter().for_each(|node| _ = node.wait_for("reloaded "));
        if step == "rotate" {
            crate::common::file(&cluster.folder, "ca.pem", cluster.read("tls/ca.pem"));
            n3.wait_for("reloaded ");
            assert_fails(
                &cluster.cert(&["retire"]),
                "an earlier authority has signed it",
            );
        } else if step == "retire" {
            nodes[0].wait_for("its certificate is not from a trusted authority");
        }
        cluster.assert_reaches("p1", "p2", &nodes[1]);
        cluster.assert_reaches("p2", "p1", &nodes[0]);
    }
    cluster.await_metric(1, "pasc_link_lost_total{node=\"n2\"} 0");
    cluster.await_metric(3, "pasc_link_connected{node=\"n1\"} 0");
}

#[cfg(feature = "sim")]
#[test]
#[ignore = "second tier: slow"]
fn bench_measures_a_cluster_with_tls_and_says_why_it_is_refused() {
    let cluster = Cluster::of_relays("bench", 3);
    let three = crate::common::text(&crate::common::root().join("servers/paxos/three.toml"));
    let text = format!(
        "extends = '{three}'\nnodes = {{ port = {}, directory = 'data' }}\n[tls]\n",
        cluster.port
    );
    crate::common::file(&cluster.folder, "cluster.toml", text);
    let _nodes = [1, 2, 3].map(|node| cluster.start(node));
    (1..=3).for_each(|node| cluster.await_metric(node, "pasc_ready 1"));
    // Exit code 6 means that a slow machine has not answered in time.
    let bench = |file: &str, time: &str| pasc(&["bench", file, "--for", time, "--warmup", "0s"]);
    let mut runs = ["500ms", "5s", "50s"]
        .into_iter()
        .map(|time| bench(&cluster.file, time));
    succeeded(runs.find(|ran| ran.code != 6).unwrap());
    assert_fails(
        &bench(&cluster.holding("tls/node-n1").file, "60s"),
        "is not an administrator's",
    );
}

#[test]
fn only_an_administrator_gets_a_backup() {
    let cluster = Cluster::of_relays("backups", 1);
    let node = cluster.spawn(1, &["--metrics", "127.0.0.1:0"]);
    let metrics = node.wait_for("metrics are at http://");
    node.wait_for("listening on ");
    let (address, target) = (cluster.address(1), "pasc:backup?0");
    for address in [&address, &metrics.replace("/metrics", "")] {
        assert_has(&get(connect(address), target), "403 Forbidden");
    }
    let as_node = cluster.client(&address, Some("tls/node-n1"));
    assert_has(&get(as_node, target), "403 Forbidden");
    let backup = ["backup", &cluster.file, &cluster.path("backup")];
    assert_has(&succeeded(pasc(&backup)), "intact");
}
