//! Faults of whole nodes in `pasc sim`, the checks that apply while they last, and the messages of the host.

use crate::common::{Ran, file, folder, pasc, root, text};

const PROBE: &str = "tests/sim/probe.toml";
const NEEDS_ALL: &str = "process.s.params.needs=2";

fn sim(cluster: &str, settings: &[&str], options: &[&str]) -> Ran {
    let mut arguments = [&["sim", cluster], options].concat();
    arguments.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    pasc(&arguments)
}

#[track_caller]
fn expect(cluster: &str, settings: &[&str], verdict: &str) {
    let ran = sim(cluster, settings, &["--seeds", "10"]);
    assert!(ran.err.contains(verdict), "{settings:?}: {}", ran.err);
}

/// Runs the probe with one fault, which begins after 3.5 s.
fn replay(name: &str, settings: &[&str], fault: &str) -> Ran {
    let cluster = text(&root().join(PROBE));
    let clocks = "{ ahead = 0, ppm = 0 },".repeat(5);
    let run = format!(
        "cluster = {cluster:?}\nset = {settings:?}\nexpect = 'nothing'\n\
         [schedule]\nseed = 1\noperations = [40]\nloss = 0.0\nduplicate = 0.0\nreorder = 0.0\n\
         clocks = [{clocks}]\nplanned = [{{ after = 999, latest = 3500000, what = {{ {fault} }} }}]"
    );
    let path = file(&folder(&format!("sim_outages_{name}")), "run.toml", run);
    pasc(&["sim", "--replay", &path, "--log", "-"])
}

/// An outage of `s1` that lasts 5 s.
fn outage(kind: &str) -> String {
    format!("outage = {{ aim = {{ node = 0 }}, kind = {kind}, lasts = 5000000 }}")
}

/// When the log first has this text after the fault began, in tenths of a second.
#[track_caller]
fn first(ran: &Ran, wanted: &str) -> Option<u32> {
    assert_eq!(ran.code, 0, "{}", ran.err);
    let lines = ran.out.lines().filter(|line| line.contains(wanted));
    let times = lines.map(|line| line[..12].trim().parse::<f64>().unwrap());
    times
        .map(|time| (time * 10.0) as u32)
        .find(|time| *time >= 35)
}

#[test]
fn a_paused_node_does_nothing_and_loses_nothing() {
    let ran = replay("pause", &[], &outage("'pause'"));
    for event in ["s1 receives", "s1 timer fires", "s1 sends"] {
        assert_eq!(first(&ran, event), Some(85), "{event}");
    }
    assert_eq!(first(&ran, "is lost"), None);
}

#[test]
fn a_hung_sync_holds_only_synced_outputs_to_other_nodes() {
    let hung = outage("'hung_sync'");
    let ran = replay("hung", &[], &hung);
    assert_eq!(first(&ran, "s1 reports Notice: beat 6"), Some(60));
    assert_eq!(first(&ran, "s1 sends"), Some(85));
    for setting in [
        "process.s.durability=early",
        "process.s.params.peers=['s{n}']",
    ] {
        let ran = replay("hung", &[setting], &hung);
        assert_eq!(first(&ran, "s1 sends"), Some(36), "{setting}");
    }
}

#[test]
fn a_slow_sync_delays_outputs() {
    let slow = outage("{ slow_sync = { takes = 700000, everywhere = false } }");
    assert_eq!(first(&replay("slow", &[], &slow), "s1 sends"), Some(36 + 7));
}

#[test]
fn a_one_way_partition_spares_the_other_direction_and_clients() {
    for (kind, lost, kept) in [
        ("'deaf'", "s2", "s1"),
        ("'mute'", "s1", "s2"),
        ("{ deaf_to = 1 }", "s3", "s2"),
    ] {
        let ran = replay("one_way", &[], &outage(kind));
        let loses = |sender| first(&ran, &format!("from {sender} is lost")).is_some();
        assert_eq!(
            [lost, kept, "client1"].map(loses),
            [true, false, false],
            "{kind}"
        );
    }
}

#[test]
fn a_node_restarts_with_what_its_replaced_disk_has() {
    for (kind, state) in [
        ("{ lost_disk = { down = 3000000 } }", "booted at 0 after 0"),
        (
            "{ stale_disk = { age = 2000000, down = 1000000 } }",
            "booted at 6 after 3",
        ),
    ] {
        let ran = replay("disk", &[], &outage(kind));
        assert_eq!(first(&ran, state), Some(65), "{kind}");
        // Only the disk remembers which connections were open.
        let closed = kind.contains("stale").then_some(65);
        assert_eq!(first(&ran, "s1 reports Notice: closed"), closed);
    }
}

#[test]
fn timers_go_on_whatever_the_wall_clock_does() {
    let restart = ", restart = { down = 2000000, reboots = false }";
    let reboot = ", restart = { down = 2000000, reboots = true }";
    for (seconds, how, reports) in [
        (-100, "", [("offset -100", 35), ("beat 4", 40)]),
        (100, "", [("offset 100", 35), ("beat 4", 40)]),
        (-100, restart, [("offset -100", 55), ("booted at 5 ", 55)]),
        (100, restart, [("offset 100", 55), ("booted at 5 ", 55)]),
        (-100, reboot, [("booted at 3 ", 55), ("beat 4", 61)]),
        (100, reboot, [("offset 0", 55), ("booted at 105 ", 55)]),
    ] {
        let step = format!("clock_step = {{ aim = {{ node = 0 }}, error = {seconds}000000{how} }}");
        let ran = replay("clock", &[], &step);
        for (line, time) in reports {
            let line = format!("s1 reports Notice: {line}");
            assert_eq!(first(&ran, &line), Some(time), "{step}: {line}");
        }
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_healthy_majority_must_answer_while_a_fault_lasts() {
    for fault in ["faults.pauses=2", "faults.hung_disks=2", "faults.one_way=2"] {
        expect(PROBE, &[fault], "PASS");
        expect(
            PROBE,
            &[fault, NEEDS_ALL, "clients.operations=1"],
            "majority unavailable",
        );
        expect(PROBE, &[fault, NEEDS_ALL, "checks.available=1m"], "PASS");
    }
    // Without a majority, nobody has to answer.
    expect(PROBE, &["faults.pauses=5", "faults.at_most_down=3"], "PASS");
    expect(
        PROBE,
        &["faults.slow_disks=1", "faults.slow_sync=5s"],
        "majority unavailable",
    );
}

#[test]
fn the_session_of_a_dead_client_must_end_in_time() {
    let keeps = "process.s.params.expires=false";
    expect(PROBE, &[keeps], "s1 still has session 1,");
    expect(PROBE, &[keeps, "clients.operations=18"], "PASS");
    expect(PROBE, &["checks.sessions.variable=beats"], "is not a map");
}

#[test]
fn acknowledged_writes_survive_group_commit_but_not_the_only_disk() {
    let register = "tests/sim/register.toml";
    let slow = [
        "faults.slow_disks=2",
        "faults.hung_disks=1",
        "faults.disk=3",
        "process.server.snapshot_every=7",
    ];
    expect(register, &slow, "PASS");
    for loss in [
        "process.server.durability=early",
        "faults.lost_disks=1",
        "faults.stale_disks=1",
    ] {
        expect(
            register,
            &["disk.group_commit=true", loss],
            "but it is lost",
        );
    }
}

#[test]
fn the_operator_replaces_each_server_once_the_one_before_is_ready() {
    let replaces = "faults.replacements=1";
    let settings = [replaces, "process.s.params.unready_for=2000000"];
    let ran = sim(PROBE, &settings, &["--log", "-"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let lines = ran.out.lines();
    let lines = lines.filter(|line| line.ends_with("the operator replaces it"));
    let times = Vec::from_iter(lines.map(|line| line[..12].trim().parse::<f64>().unwrap()));
    assert_eq!(times.len(), 3);
    assert!(times.windows(2).all(|pair| pair[1] - pair[0] >= 2.0));

    let never = "process.s.params.unready_for=3600000000";
    expect(PROBE, &[replaces, never], "s1 is not ready");
    expect("tests/sim/register.toml", &[replaces], "but it is lost");
}

#[test]
fn the_operator_replaces_nothing_while_the_servers_differ() {
    let drains = ["faults.replacements=1", "faults.drain=true"];
    for (variable, replaces) in [("s.unparsed", true), ("s.sessions", false)] {
        let equal = format!("faults.drain_until_equal={variable}");
        let ran = sim(PROBE, &[drains[0], drains[1], &equal], &[]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert_eq!(ran.err.contains("servers replaced in turn"), replaces);
    }
    let unknown = "faults.drain_until_equal=s.nothing";
    expect(PROBE, &[drains[1], unknown], "has no `nothing`");
    expect(PROBE, &[unknown], "needs `faults.drain = true`");
}

#[test]
#[ignore = "second tier: slow"]
fn client_bytes_are_split_at_every_point_and_keep_their_order() {
    let (split, careless) = ("network.split=0.7", "process.s.params.joins_pieces=false");
    let ran = sim(PROBE, &[split], &["--for", "1m", "--log", "-"]);
    assert!((1..=5).all(|count| first(&ran, &format!("read {count}")).is_some()));
    expect(
        PROBE,
        &[split, "faults.crashes=3", "faults.pauses=2"],
        "PASS",
    );
    expect(PROBE, &[careless], "PASS");
    expect(PROBE, &[careless, split], "runtime error");
}

#[test]
fn a_timer_whose_handler_failed_fires_again() {
    let settings = [
        "process.visitor.params.broken_for=3s",
        "checks.errors=false",
    ];
    let ran = sim(PROBE, &settings, &["--log", "-"]);
    assert_eq!(first(&ran, "visitor reports Notice: beat 1"), Some(41));
}

#[test]
fn the_host_counts_alarms_and_refuses_a_misconfigured_process() {
    let ran = sim(PROBE, &["faults.crashes=3"], &[]);
    let shown =
        ["alarms raised", "divergences", "unknown addresses"].map(|row| ran.err.contains(row));
    assert_eq!(shown, [true, true, false], "{}", ran.err);
    expect(
        PROBE,
        &["process.s.params.is_misconfigured=true"],
        "s1 is misconfigured: wrong id",
    );
    let input = "model.inputs=[{ from = 'user', to = 's1', send = 'Ask', body = { number = 1 } }, \
        { from = 'user', to = 's1', send = 'Closed' }]";
    let ran = pasc(&["model", PROBE, "--set", input]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn a_failure_shrinks_to_its_outage_and_replays() {
    let folder = folder("sim_outages_shrink");
    let faults = [
        "faults.pauses=2",
        "faults.clock_steps=3",
        "faults.stale_disks=1",
        "network.split=0.5",
        NEEDS_ALL,
    ];
    let ran = sim(PROBE, &faults, &["--shrink", &text(&folder)]);
    assert!(
        ran.err.contains("with 1 operation, 1 pause\n"),
        "{}",
        ran.err
    );
    for chart in ["seed-1.txt", "seed-1.html"] {
        assert!(
            std::fs::read_to_string(folder.join(chart))
                .unwrap()
                .contains("pause begins")
        );
    }
    let ran = pasc(&["sim", "--replay", &text(&folder.join("seed-1.toml"))]);
    assert!(ran.err.contains("found available"), "{}", ran.err);
}

#[test]
fn impossible_faults_are_refused() {
    for (fault, error) in [
        (
            "clock_step = { aim = { node = 5 }, error = 1 }",
            "names node 5",
        ),
        (
            "clock_step = { aim = { node = 0 }, error = -9223372036854775808 }",
            "must be below",
        ),
    ] {
        let ran = replay("refused", &[], fault);
        assert!(ran.code == 2 && ran.err.contains(error), "{}", ran.err);
    }
    expect(PROBE, &["network.split=2"], "is a probability");
    expect(PROBE, &["faults.pauses=[2, 1]"], "the smaller one first");
}
