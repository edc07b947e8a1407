//! What the operator sees over HTTP and in the log.

use crate::common::{Cluster, PATIENCE, connect, file, free_ports, http, pasc, until};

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
