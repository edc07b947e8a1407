//! A thread that hangs restarts the node. One that is slow does not, and peers hear that its node is busy.

use crate::common::{Cluster, Connected, file, free_ports, http, until};
use std::io::Write;

/// Has a thread of a new node `sleep` or `spin` for ever.
fn derail(kind: &str, thread: &str) -> Connected {
    let cluster = Cluster::of_probes(&format!("{kind}_{thread}"), 1);
    let node = cluster.connect(1, &["--metrics=127.0.0.1:0"]);
    node.ask("add");
    cluster.fault(&format!("{kind}-{thread}"), 1);
    cluster.fault("derail", 1);
    node
}

/// Spinning is measured in processor time, so a loaded machine does not look like a hang.
fn wait_while_spinning(node: &Connected, thread: &str) {
    const MAX_TICKS: u64 = 6000;
    let ticks = || {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", node.running.child.id())).ok()?;
        let mut stats = tasks.flatten().map(|task| task.path().join("stat"));
        stats.find_map(|stat| {
            let stat = std::fs::read_to_string(stat).ok()?;
            let fields = stat.split_once(&format!("({thread}) R "))?.1;
            fields.split(' ').nth(10)?.parse::<u64>().ok()
        })
    };
    while ticks().is_some_and(|ticks| ticks < MAX_TICKS) {
        std::thread::sleep(std::time::Duration::from_millis(100));
    }
}

#[test]
#[ignore = "second tier: slow"]
fn any_thread_that_hangs_restarts_the_node_but_a_slow_disk_or_a_pause_does_not() {
    let disk = Cluster::of_probes("slow_disk", 1);
    let mut waiting = disk.connect(1, &[]);
    disk.fault("hung-disk", 1);
    waiting.client.write_all(b"add").unwrap();
    waiting.await_metric("pasc_disk_stalled 1");
    let paused = Cluster::of_probes("paused", 1).connect(1, &[]);
    paused.running.signal("STOP");

    // These begin later, so the two above last for longer than any hang.
    let threads = ["log", "notes", "scrub-code", "scrub-files", "http"];
    let faults = threads.map(|thread| ("sleep", thread, "slept"));
    let others = [("sleep", "watchdog", "slept"), ("spin", "log", "computed")];
    let faults = faults.into_iter().chain(others);
    let nodes = faults.map(|(kind, thread, how)| (derail(kind, thread), thread, how));
    for (mut node, thread, how) in nodes.collect::<Vec<_>>() {
        wait_while_spinning(&node, thread);
        let why = node.await_restart("hang");
        assert!(why.contains(&format!("thread `{thread}` {how}")), "{why}");
        assert_eq!(node.ask("count"), 1);
        node.await_metric("pasc_corruptions_total{place=\"memory\"} 0");
    }

    disk.fault("hung-disk", 0);
    paused.running.signal("CONT");
    assert_eq!((waiting.ask(""), paused.ask("add")), (1, 1));
    for node in [waiting, paused] {
        node.await_metric("pasc_restarts_total{cause=\"hang\"} 0");
    }
}

/// A cluster in which the word `grind` takes for ever, and processes log what they hear about their peers.
pub(super) fn grinding(name: &str, nodes: u16) -> Cluster {
    let cluster = Cluster::of_probes(name, nodes);
    let more = "message PeerBusy { peer: address, is_busy: bool }\n\
                on PeerBusy(m) { reply Notice { line: \"{m.peer} busy: {m.is_busy}\" } }\n\
                on Received(m) when m.data == b\"grind\" { while m.data != b\"\" { count = 1 - count } }\n";
    let text =
        include_str!("probe.pasc").replace("on Received(m) {", &format!("{more}on Received(m) {{"));
    file(&cluster.folder, "probe.pasc", text);
    cluster
}

pub(super) const NO_LIMIT: &str = "--set=process.p.limits.instructions=1_000_000_000_000";

#[test]
#[ignore = "second tier: slow"]
fn peers_keep_their_links_to_a_busy_node_but_not_to_a_stopped_one() {
    let cluster = grinding("busy", 2);
    let metrics = format!("127.0.0.1:{}", free_ports(1));
    let mut two = cluster.connect(2, &[NO_LIMIT, "--metrics", &metrics]);
    let one = cluster.connect(1, &[]);
    two.await_metric("pasc_link_connected{node=\"p1\"} 1");
    one.await_metric("pasc_link_connected{node=\"p2\"} 1");
    two.client.write_all(b"grind").unwrap();
    one.running.wait_for("p1: p2 busy: true");
    one.await_metric("pasc_link_busy{node=\"p2\"} 1");

    // With its buffers full, the link would break within a second. Each question below goes unanswered for longer.
    (0..12).for_each(|_| _ = one.ask("flood"));
    until("the handler", || {
        http(&metrics, "GET /ready").ends_with("busy with `on Received` of `p2`\n")
    });
    until("the witness", || {
        let status = cluster.status();
        status.contains("p2 is too busy to answer, as it has told p1")
    });
    assert!(!http(&metrics, "GET /metrics").contains("pasc_busy_seconds_total 0\n"));
    assert!(one.get("/metrics").contains("connected{node=\"p2\"} 1"));

    two.running.signal("STOP");
    one.running.wait_for("p1: p2 busy: false");
    one.await_metric("pasc_link_connected{node=\"p2\"} 0");
}

/// Each stop interrupts the system calls that have a timeout.
#[test]
#[ignore = "second tier: slow"]
fn a_node_that_is_throttled_with_signals_does_not_restart() {
    let node = Cluster::of_probes("throttled", 1).connect(1, &["--metrics=127.0.0.1:0"]);
    for _ in 0..75 {
        node.running.signal("STOP");
        std::thread::sleep(std::time::Duration::from_millis(20));
        node.running.signal("CONT");
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
    assert_eq!(node.ask("add"), 1, "a restart would end the connection");
}
