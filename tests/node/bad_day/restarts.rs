//! A node comes back by itself as what it was, and always ends on SIGTERM.

use crate::common::{Cluster, file, free_ports, http, until};
use std::io::Write;
use std::process::Command;

#[test]
fn a_crashed_node_comes_back_with_the_binary_and_program_that_it_was_running() {
    let cluster = Cluster::of_probes("crash", 1);
    let binary = cluster.folder.join("pasc");
    assert!(
        Command::new("cp")
            .arg(crate::common::executable())
            .arg(&binary)
            .status()
            .unwrap()
            .success()
    );
    let mut node = cluster.connect_with(Command::new(&binary), 1, &[]);
    std::fs::remove_file(binary).unwrap();
    std::fs::remove_file(&cluster.file).unwrap();
    file(
        &cluster.folder,
        "probe.pasc",
        include_str!("probe.pasc").replace("111", "222"),
    );
    for signal in ["SEGV", "SEGV", "ILL", "BUS", "ABRT"] {
        let count = node.ask("add");
        node.running.signal(signal);
        node.await_restart("crash");
        assert_eq!((node.ask("count"), node.ask("version")), (count, 111));
    }
    node.await_metric("pasc_restarts_total{cause=\"crash\"} 5");
    node.stop();
}

#[test]
fn a_hangup_ends_no_node_before_or_after_a_restart() {
    let cluster = Cluster::of_probes("hangup", 1);
    let mut node = cluster.connect(1, &[]);
    for count in 1..=2 {
        node.running.signal("HUP");
        assert_eq!(node.ask("add"), count);
        node.running.signal("ABRT");
        node.await_restart("crash");
    }
    node.stop();
}

#[test]
fn a_hung_node_is_not_ready_and_restarts() {
    let cluster = Cluster::of_probes("hang", 1);
    let metrics = format!("127.0.0.1:{}", free_ports(1));
    let mut node = cluster.connect(1, &["--metrics", &metrics]);
    node.ask("add");
    cluster.fault("hung-loop", 1);
    until("not ready", || {
        http(&metrics, "GET /ready").contains("stuck in a handler")
    });
    node.await_restart("hang");
    cluster.fault("hung-loop", 0);
    assert_eq!(node.ask("count"), 1);
}

#[test]
fn a_hung_disk_is_reported_and_sigterm_still_ends_the_node() {
    let cluster = Cluster::of_probes("hung_disk", 1);
    let mut node = cluster.connect(1, &[]);
    cluster.fault("hung-disk", 1);
    node.client.write_all(b"add").unwrap();
    node.running
        .wait_for("a sync of the disk is taking more than");
    assert!(node.get("/ready").starts_with("HTTP/1.1 503"));
    until("the status", || {
        cluster.status().contains("p1 is not ready: a sync")
    });
    assert_eq!(node.running.stop(), Some(5));
}

#[test]
fn a_program_can_refuse_its_parameters_without_changing_its_state() {
    let cluster = Cluster::of_probes("misconfigured", 1);
    assert_eq!(cluster.connect(1, &[]).ask("boots"), 1);
    assert!(
        cluster
            .refused_settings(&["--set", "process.p.params.is_wrong=true"])
            .ends_with("p1: wrong on purpose")
    );
    assert_eq!(cluster.connect(1, &[]).ask("boots"), 2);
}
