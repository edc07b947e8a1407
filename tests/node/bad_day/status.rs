//! What the operator sees over HTTP and in the log.

use crate::common::{Cluster, PATIENCE, connect, file, free_ports, http, pasc, until};
use std::process::Stdio;

#[test]
#[ignore = "second tier: slow"]
fn both_ports_speak_http_but_the_metrics_port_takes_no_messages() {
    let (cluster, port) = (Cluster::of_probes("http", 1), free_ports(1));
    let metrics = format!("127.0.0.1:{port}");
    let node = cluster.connect(1, &["--metrics", &metrics]);
    let _idle: Vec<_> = (0..100).map(|_| connect(&metrics)).collect();
    for address in [&metrics, &node.web] {
        let long = format!("GET /{}", "x".repeat(100_000));
        for (request, code) in [
            ("GET /metrics?a=b", "200"),
            ("POST /ready", "405"),
            ("GET /x", "404"),
            (&long, "400"),
        ] {
            assert_eq!(&http(address, request)[9..12], code);
        }
        let head = http(address, "HEAD /health");
        assert!(
            head.contains("Content-Length: 3") && head.ends_with("\r\n\r\n"),
            "{head}"
        );
    }
    let send = [
        "send",
        &cluster.file,
        "p1",
        "Received { data: b\"add\" }",
        "--wait",
        "60s",
    ];
    assert_ne!(
        pasc(&[&send[..], &["--set", &format!("nodes.port={port}")]].concat()).code,
        0
    );
    assert_eq!(pasc(&send).code, 0);
    assert_eq!(node.ask("count"), 1);
}

#[test]
fn a_node_is_ready_while_it_reaches_a_majority() {
    let cluster = Cluster::of_probes("ready", 3);
    let (one, two) = (cluster.connect(1, &[]), cluster.connect(2, &[]));
    until("ready", || one.get("/ready").starts_with("HTTP/1.1 200"));
    // A majority is enough to settle the identity.
    one.running.wait_for("the cluster's identity is");
    two.stop();
    until("no quorum", || {
        cluster.status().contains("p1 is not ready: no quorum")
    });
}

#[test]
fn a_program_can_say_why_it_is_not_ready() {
    let cluster = Cluster::of_probes("problem", 1);
    let observe = "message Observe {}\nmessage Seen { ready: bool, problem: text, adds_total: int }\n\
                   on Observe { reply Seen { ready: count > 0, problem: \"empty\", adds_total: count } }\n";
    file(
        &cluster.folder,
        "probe.pasc",
        [include_str!("probe.pasc"), observe].concat(),
    );
    let node = cluster.connect(1, &[]);
    until("the reason", || {
        node.get("/ready").ends_with("`p1` cannot serve: empty\n")
    });
    node.ask("add");
    node.await_metric("pasc_ready 1");
    node.await_metric("# TYPE pasc_program_adds_total counter");
}

#[test]
fn a_notice_becomes_one_line_with_a_timestamp() {
    let node = Cluster::of_probes("notice", 1).connect(1, &[]);
    node.running.wait_for("the cluster's identity is");
    node.ask("notice");
    let line = node.running.lines.recv_timeout(PATIENCE).unwrap();
    let (time, text) = line
        .strip_prefix("info: ")
        .unwrap()
        .split_once(' ')
        .unwrap();
    assert!(humantime::parse_rfc3339(time).is_ok(), "{line}");
    assert_eq!(text, "p1: one\\nerror: two");
}

#[test]
fn all_are_ready_only_if_each_node_answers_for_itself() {
    let cluster = Cluster::of_probes("all_ready", 3);
    let _majority = [cluster.start(1), cluster.start(2)];
    until("two ready nodes", || {
        let summary = "the cluster serves: 2 of 3 members ready, 1 unknown\n";
        cluster.status().starts_with(summary)
    });
    cluster.expect("status --ready --json", 1, "2 of 3 members ready");
    cluster.expect("status --wait 1s", 2, "--ready");

    let mut waiting = cluster.command("status --ready --wait 120s --json");
    let waiting = waiting.stdout(Stdio::piped()).spawn().unwrap();
    let _third = cluster.start(3);
    let waited = waiting.wait_with_output().unwrap();
    let nodes: serde_json::Value = serde_json::from_slice(&waited.stdout).unwrap();
    assert!(waited.status.success() && nodes[2]["ready"] == true);

    let doubled = format!("nodes.listen.p3 = '{}'", cluster.address(1));
    let mistaken = cluster.with("mistaken.toml", &doubled);
    mistaken.expect("status --ready", 1, "2 of 3 members ready");

    // The nodes of this cluster have the same names and processes.
    let other = Cluster::of_probes("all_ready_too", 3);
    let _others = [1, 2, 3].map(|node| other.start(node));
    for ready in [&cluster, &other] {
        until("an identity on each node", || {
            let status = ready.run("status --ready --json");
            status.code == 0 && !status.out.contains("\"identity\": null")
        });
    }
    let foreign = format!("nodes.listen.p3 = '{}'", other.address(3));
    let mixed = cluster.with("mixed.toml", &foreign);
    mixed.expect("status", 0, "the members do not form one cluster");
    mixed.expect("status --ready", 1, "p3 is not ready");
}

#[test]
fn status_and_backup_need_no_source() {
    let cluster = Cluster::of_probes("no_source", 1);
    let node = cluster.connect(1, &[]);
    node.ask("add");
    std::fs::remove_file(cluster.path("probe.pasc")).unwrap();
    cluster.expect("status --ready --wait 120s", 0, "p1 is ready");
    cluster.expect("backup saved", 0, "p1 loaded");
    cluster.expect("backup saved --verify", 5, "probe.pasc");
    file(&cluster.folder, "probe.pasc", include_str!("probe.pasc"));
    cluster.expect("backup saved --verify", 0, "intact");
}
