//! Timers keep their pace, whatever happens to the wall clock, their handlers or their deadlines.

use crate::common::{Cluster, Connected, file, until};
use std::os::unix::fs::FileExt;

const DAY: i64 = 86_400;

fn await_beats(node: &Connected) {
    let before = node.ask("beats");
    until("more beats", || node.ask("beats") > before + 2);
}

fn days_since(start: i64, time: i64) -> i64 {
    (time - start + DAY / 2).div_euclid(DAY)
}

#[test]
fn a_step_of_the_wall_clock_moves_only_wall_time() {
    let cluster = Cluster::of_probes("steps", 1);
    let mut node = cluster.connect(1, &[]);
    let start = node.ask("now");
    for (days, restarts) in [
        (3, true),
        (0, true),
        (-2, true),
        (5, false),
        (-1, false),
        (0, true),
    ] {
        if restarts {
            node.stop();
            cluster.fault("wall", days * DAY);
            node = cluster.connect(1, &[]);
        }
        cluster.fault("wall", days * DAY);
        until("the new date", || {
            days_since(start, node.ask("wall")) == days
        });
        await_beats(&node);
        assert_eq!(
            (days_since(start, node.ask("now")), node.ask("rung")),
            (0, 0)
        );
    }
}

#[test]
fn now_catches_up_but_never_freezes_for_a_program_without_a_wall_clock() {
    let cluster = Cluster::of_probes("old_time", 1);
    file(
        &cluster.folder,
        "probe.pasc",
        include_str!("probe.pasc").replace("WallClock", "Other"),
    );
    let start = cluster.connect(1, &[]).ask("now");
    for days in [3, 0] {
        // Directories of earlier releases have no anchor.
        std::fs::remove_file(cluster.data("p1/clock")).unwrap();
        cluster.fault("wall", days * DAY);
        let node = cluster.connect(1, &[]);
        await_beats(&node);
        assert_eq!(days_since(start, node.ask("now")), 3);
        node.stop();
    }
    cluster.fault("wall", 5 * DAY);
    assert_eq!(days_since(start, cluster.connect(1, &[]).ask("now")), 5);
}

#[test]
fn a_periodic_timer_outlives_a_failing_handler() {
    let node = Cluster::of_probes("failing_timer", 1).connect(1, &[]);
    node.ask("toggle");
    until("not ready", || {
        node.get("/ready")
            .contains("a timer handler of `p1` keeps failing")
    });
    node.ask("toggle");
    await_beats(&node);
    node.await_metric("pasc_ready 1");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_in_the_clock_restarts_the_node_and_fires_no_timer() {
    let mut node = Cluster::of_probes("clock_flip", 1).connect(1, &[]);
    let (start, id) = (node.ask("now"), node.running.child.id());
    // The clock holds the elapsed time at which the machine booted.
    let uptime = std::fs::read_to_string("/proc/uptime").unwrap();
    let boot = start - uptime.split('.').next().unwrap().parse::<i64>().unwrap();
    let maps = std::fs::read_to_string(format!("/proc/{id}/maps")).unwrap();
    let stack = maps.lines().find(|line| line.ends_with("[stack]")).unwrap();
    let mut ends = stack
        .split(['-', ' '])
        .map(|end| u64::from_str_radix(end, 16).unwrap());
    let memory = std::fs::File::options()
        .read(true)
        .write(true)
        .open(format!("/proc/{id}/mem"))
        .unwrap();
    node.running.signal("STOP");
    for address in (ends.next().unwrap()..ends.next().unwrap()).step_by(8) {
        let mut word = [0; 8];
        memory.read_exact_at(&mut word, address).unwrap();
        if (i64::from_ne_bytes(word) / 1_000_000).abs_diff(boot) < 60 {
            memory
                .write_all_at(&(i64::from_ne_bytes(word) ^ 1 << 53).to_ne_bytes(), address)
                .unwrap();
        }
    }
    node.running.signal("CONT");
    node.running.wait_for("the clock was damaged in memory");
    node.await_restart("trap");
    assert_eq!(
        (days_since(start, node.ask("now")), node.ask("rung")),
        (0, 0)
    );
    node.await_metric("pasc_corruptions_total{place=\"memory\"} 1");
}
