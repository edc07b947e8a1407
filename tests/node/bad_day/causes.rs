//! Memory, the environment and bugs each get their own diagnosis, and none of them blames the hardware.

use super::watchdog::{NO_LIMIT, grinding};
use crate::common::{Cluster, Connected, connect, file, free_ports, http, until};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;

fn assert_healthy_hardware(node: &Connected) {
    node.await_metric("pasc_corruptions_total{place=\"memory\"} 0");
    node.await_metric("pasc_corruptions_total{place=\"disk\"} 0");
    node.await_metric("pasc_hardware_faulty 0");
}

/// The bytes of writable memory that a node has mapped.
fn data_bytes(node: &Connected) -> u64 {
    let status = format!("/proc/{}/status", node.running.child.id());
    let status = std::fs::read_to_string(status).unwrap();
    let mut words = status.split("VmData:").nth(1).unwrap().split_whitespace();
    words.next().unwrap().parse::<u64>().unwrap() << 10
}

fn limit_data(node: &Connected, bytes: u64) {
    let arguments = [
        format!("--pid={}", node.running.child.id()),
        format!("--data={bytes}:"),
    ];
    assert!(
        Command::new("prlimit")
            .args(arguments)
            .status()
            .unwrap()
            .success()
    );
}

#[test]
#[ignore = "second tier: needs prlimit"]
fn a_full_memory_refuses_growth_and_is_named_when_it_ends_the_node() {
    let cluster = Cluster::of_probes("memory", 1);
    let more = "on Received(m) {\n\
                if m.data == b\"hoard\" { hoard.push(b\"12345678\".repeat(100_000)) }\n\
                if m.data == b\"waste\" { count = b\"12345678\".repeat(10_000_000).len() }";
    let text = include_str!("probe.pasc").replace("on Received(m) {", more);
    let text = text.replace("state {", "state {\nhoard: list<bytes>");
    file(&cluster.folder, "probe.pasc", text);
    let mut node = cluster.connect(1, &["--set=nodes.max_faults=1"]);
    node.ask("add");
    let (address, empty) = (node.client.peer_addr().unwrap(), data_bytes(&node));
    limit_data(&node, empty + (70 << 20));
    let is_answered = |word: &str| {
        let mut client = connect(&address.to_string());
        client.write_all(word.as_bytes()).unwrap();
        BufReader::new(client)
            .lines()
            .next()
            .is_some_and(|line| line.is_ok())
    };
    assert!((0..100).any(|_| !is_answered("hoard")));
    node.running
        .wait_for("out of memory, so requests that need more fail");
    assert_eq!(node.ask("add"), 2);
    assert!(
        !node
            .get("/metrics")
            .contains("pasc_memory_refusals_total 0")
    );
    node.await_metric("pasc_restarts_total{cause=\"memory\"} 0");

    // There is room for the temporary memory of one lane.
    limit_data(&node, data_bytes(&node) + (130 << 20));
    assert!(!is_answered("waste"));
    node.running
        .wait_for("restarting after running out of memory in `on Received` of `p1`");
    node.client = connect(&node.running.wait_for("` listens on "));
    node.await_metric("pasc_restarts_total{cause=\"memory\"} 1");
    assert_eq!(node.ask("count"), 2);
    assert_healthy_hardware(&node);

    // The state no longer fits, which says nothing about the files.
    limit_data(&node, empty);
    node.running.signal("ABRT");
    node.running.wait_for("out of memory while starting");
    assert_eq!(node.running.child.wait().unwrap().code(), Some(5));
    assert_eq!(cluster.connect(1, &[]).ask("count"), 2);
}

#[test]
fn a_request_that_keeps_crashing_the_node_is_called_a_bug() {
    let cluster = grinding("bug", 1);
    let metrics = format!("127.0.0.1:{}", free_ports(1));
    let options = [NO_LIMIT, "--set=nodes.max_faults=1", "--metrics", &metrics];
    let mut node = cluster.connect(1, &options);
    for is_repeated in [false, true] {
        node.client.write_all(b"grind").unwrap();
        until("the handler", || {
            http(&metrics, "GET /ready").contains("busy with")
        });
        node.running.signal("SEGV");
        let why = node.await_restart("crash");
        assert!(
            why.starts_with(" in `on Received` of `p1`: SIGSEGV"),
            "{why}"
        );
        assert_eq!(why.contains("a bug in pasc"), is_repeated, "{why}");
    }
    node.await_metric("pasc_restarts_total{cause=\"bug\"} 1");
    assert_healthy_hardware(&node);
}

#[test]
fn a_starting_node_waits_for_its_name_its_address_and_its_port() {
    let cluster = Cluster::of_probes("late_name", 1);
    let metrics = format!("--metrics=own.invalid:{}", free_ports(1));
    let running = cluster.spawn_with(Command::new(crate::common::executable()), 1, &[&metrics]);
    running.wait_for("cannot resolve `own.invalid");
    let taken = TcpListener::bind(("127.0.0.1", cluster.port)).unwrap();
    cluster.fault("own.invalid", 1);
    running.wait_for("is in use; still trying");
    running.signal("STOP");
    drop(taken);
    running.signal("CONT");
    running.wait_for("` listens on ");
    assert_eq!(running.stop(), Some(0));

    // This range is reserved for documentation, so no machine has the address.
    let running = cluster.spawn_with(
        Command::new(crate::common::executable()),
        1,
        &["--metrics=192.0.2.1:9141"],
    );
    running.wait_for("this machine does not have that address; still trying");
    assert_eq!(running.stop(), Some(0));
}

#[test]
fn a_lookup_that_never_ends_is_repeated() {
    let cluster = Cluster::of_probes("silent_names", 2);
    let listen = format!(
        "--set=nodes.listen={{ p1 = '127.0.0.1:{}', p2 = 'second.invalid:{}' }}",
        cluster.port,
        cluster.port + 1
    );
    cluster.fault("second.invalid", -1);
    let (one, _two) = (cluster.connect(1, &[&listen]), cluster.connect(2, &[]));
    one.running.wait_for("the name service does not answer");
    cluster.fault("second.invalid", 1);
    one.await_metric("pasc_link_connected{node=\"p2\"} 1");
    assert!(
        !one.get("/metrics")
            .contains("pasc_environment_errors_total 0")
    );
}
