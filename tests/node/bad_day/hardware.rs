//! A node repairs flipped bits, finds damage that nobody reads, and can run its lanes on two cores.

#![cfg(all(target_arch = "x86_64", feature = "inject"))]

use crate::common::{
    Cluster, Connected, assert_closed, connect, content, file, pasc, root, text, until,
};
use pasc_inject::native::attach::{find_word, flip_word, read_word};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::process::Command;

/// The value of `secret` in `probe.pasc`, after the word `hide`.
const SECRET: u64 = 2 * 1_234_567_890_123_456_789;

fn pid(node: &Connected) -> i32 {
    node.running.child.id().cast_signed()
}

/// The addresses of `secret` in both copies of the state. The next variable tells them from buffers.
fn hide_secret(node: &Connected) -> [u64; 2] {
    node.ask("hide");
    let mut places = find_word(pid(node), SECRET).unwrap();
    node.ask("mark");
    let is_at = |place: u64, word| read_word(pid(node), place).is_ok_and(|found| found == word);
    places.retain(|place| is_at(*place, SECRET) && is_at(place + 8, SECRET + 1));
    places.try_into().unwrap()
}

fn metric(node: &Connected, name: &str) -> Option<f64> {
    let metrics = node.get("/metrics");
    let line = metrics.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().parse().ok()
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_flipped_bit_is_repaired_when_it_is_read_and_reported_without_its_value() {
    let cluster = Cluster::of_probes("repair", 1);
    let listener = "message HardwareFaulty { is_faulty: bool }\n\
                    on HardwareFaulty(m) { reply Notice { line: \"faulty: {m.is_faulty}\" } }\n";
    let program = [include_str!("probe.pasc"), listener].concat();
    file(&cluster.folder, "probe.pasc", program);
    let mut node = cluster.connect(1, &["--set=nodes.scrub=0s", "--set=nodes.max_faults=4"]);
    let places = hide_secret(&node);
    for bit in [3, 61] {
        assert!(node.get("/ready").contains("200 OK"));
        let mut lines = places.map(|place| {
            flip_word(pid(&node), place, bit).unwrap();
            assert_eq!(node.ask("secret").cast_unsigned(), SECRET);
            node.running.wait_for("repaired `p1`: ")
        });
        lines.sort();
        for (line, copy) in lines.iter().zip(["A", "B"]) {
            assert!(line.starts_with(&format!("variable `secret`, copy {copy}, word ")));
            assert!(
                line.ends_with(&format!(", bit {bit}")) && line.len() < 50,
                "{line}"
            );
        }
    }
    let labels = "{process=\"p1\",variable=\"secret\",copy=\"B\"}";
    node.await_metric(&format!("pasc_repairs_total{labels} 2"));
    node.await_metric(&format!("pasc_last_repaired_bit{labels} 61"));
    node.await_metric("pasc_corruptions_total{place=\"memory\"} 4");
    node.await_metric("pasc_restarts_total{cause=\"trap\"} 0");
    assert!(node.get("/ready").contains("replace this machine"));
    node.running.wait_for("p1: faulty: true");
    assert_eq!(node.ask("add"), 1);

    // A restart does not make the machine look healthy.
    nix::sys::signal::kill(
        nix::unistd::Pid::from_raw(pid(&node)),
        nix::sys::signal::SIGABRT,
    )
    .unwrap();
    node.await_restart("crash");
    node.await_metric("pasc_corruptions_total{place=\"memory\"} 4");
    assert!(node.get("/ready").contains("replace this machine"));
    node.running.wait_for("p1: faulty: true");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn scrubbing_finds_damage_that_nobody_reads() {
    let cluster = Cluster::of_probes("scrub", 1);
    let mut node = cluster.connect(1, &[]);
    let places = hide_secret(&node);
    flip_word(pid(&node), places[0], 7).unwrap();
    node.running.wait_for("repaired `p1`: variable `secret`");
    assert_eq!(read_word(pid(&node), places[0]).unwrap(), SECRET);
    let pass = "pasc_last_scrub_timestamp_seconds{part=\"state\"}";
    until(pass, || metric(&node, pass) > Some(1e9));

    // Only the checksums notice if both copies agree on a wrong value.
    node.running.signal("STOP");
    let stat = format!("/proc/{}/stat", pid(&node));
    until("a stopped node", || {
        std::fs::read_to_string(&stat).unwrap().contains(") T ")
    });
    for place in places {
        flip_word(pid(&node), place, 7).unwrap();
    }
    node.running.signal("CONT");
    node.running.wait_for("cannot repair `p1`");
    node.await_restart("trap");
    assert_eq!(node.ask("secret").cast_unsigned(), SECRET);
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_node_that_may_not_repair_restarts() {
    let cluster = Cluster::of_probes("no_repair", 1);
    let mut node = cluster.connect(1, &["--set=nodes.repair=false"]);
    flip_word(pid(&node), hide_secret(&node)[1], 0).unwrap();
    node.await_restart("trap");
    assert_eq!(node.ask("secret").cast_unsigned(), SECRET);
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_setting_that_is_damaged_during_the_start_causes_a_restart() {
    let cluster = Cluster::of_probes("flipped_name", 2);
    let names = "address = 'stripe-{n}', node = 'p{n}'";
    let settings = content(&cluster.file).replace("address = 'p{n}'", names);
    file(&cluster.folder, "cluster.toml", settings);
    cluster.fault("hung-fsync", 1);
    let running = cluster.spawn(1, &[]);
    until("a sync", || cluster.folder.join("fsyncs").exists());
    // Only the settings hold the address of a peer, so the machine cannot notice this.
    let pid = running.child.id().cast_signed();
    for place in find_word(pid, u64::from_ne_bytes(*b"stripe-2")).unwrap() {
        flip_word(pid, place, 1).unwrap();
    }
    cluster.fault("hung-fsync", 0);
    let cause = running.wait_for("corruption detected: ");
    assert_eq!(cause, "a setting of the node was damaged in memory");
    let client = connect(&running.wait_for("` listens on "));
    assert_eq!(super::ask(&client, "add"), 1);
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_node_whose_machine_code_changes_stops_for_good() {
    let cluster = Cluster::of_probes("code", 1);
    // The period of the state's scrubbing does not apply to the code.
    let mut node = cluster.connect(1, &["--set=nodes.scrub=24h"]);
    let pass = "pasc_last_scrub_timestamp_seconds{part=\"code\"}";
    until(pass, || metric(&node, pass).is_some());
    // The padding in the header of the executable is as protected as its code, and does no harm.
    let maps = std::fs::read_to_string(format!("/proc/{}/maps", pid(&node))).unwrap();
    let first = maps.lines().find(|line| line.ends_with("/pasc")).unwrap();
    let start = u64::from_str_radix(first.split_once('-').unwrap().0, 16).unwrap();
    flip_word(pid(&node), start + 8, 20).unwrap();
    node.running.wait_for("/pasc has changed in memory");
    assert_eq!(node.running.child.wait().unwrap().code(), Some(4));
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn breakpoints_that_come_and_go_are_no_damage_and_hide_none() {
    let cluster = Cluster::of_probes("probes", 1);
    let mut node = cluster.connect(1, &["--set=nodes.scrub=1s"]);
    let await_pass = || {
        let pass = || metric(&node, "pasc_last_scrub_timestamp_seconds{part=\"code\"}");
        for _ in 0..2 {
            let before = pass();
            until("a pass over the code", || pass() > before);
        }
    };
    let process = format!("/proc/{}", pid(&node));
    let mut options = std::fs::File::options();
    let memory = options.read(true).write(true);
    let memory = memory.open(format!("{process}/mem")).unwrap();
    let replace = |address, byte: u8| {
        let mut old = [0];
        memory.read_exact_at(&mut old, address).unwrap();
        memory.write_all_at(&[byte], address).unwrap();
        old[0]
    };
    // The last bytes of the code of the binary and of a library are never executed.
    let maps = std::fs::read_to_string(format!("{process}/maps")).unwrap();
    let places = ["/pasc", "/faults.so"].map(|file| {
        let is_code = |line: &&str| line.contains("r-xp") && line.ends_with(file);
        let end = maps.lines().find(is_code).unwrap().split(['-', ' ']).nth(1);
        u64::from_str_radix(end.unwrap(), 16).unwrap() - 1
    });
    let originals = places.map(|place| replace(place, 0xcc));
    await_pass();
    replace(places[0], originals[0]);
    replace(places[1], originals[1]);
    replace(places[1] - 1, 0xcc);
    await_pass();
    replace(places[1], originals[1] ^ 1);
    node.running.wait_for("/faults.so has changed in memory");
    assert_eq!(node.running.child.wait().unwrap().code(), Some(4));
}

#[test]
fn scrubbing_replaces_files_that_have_rotted() {
    let cluster = Cluster::of_probes("rot", 1);
    let node = cluster.connect(1, &["--set=nodes.scrub_files=1s"]);
    let pass = "pasc_last_scrub_timestamp_seconds{part=\"files\"}";
    until(pass, || metric(&node, pass).is_some());
    node.await_metric("pasc_corruptions_total{place=\"disk\"} 0");
    for (file, offset) in [("snapshot-p1", 300), ("log-2", 200)] {
        (0..10).for_each(|_| _ = node.ask("add"));
        let path = cluster.data(&format!("p1/{file}"));
        let rotting = std::fs::File::options().write(true).open(path).unwrap();
        rotting.write_all_at(b"rot", offset).unwrap();
        assert!(node.running.wait_for("found damaged files").contains(file));
        node.running.wait_for("replaced the damaged files");
    }
    std::fs::write(cluster.data("p1/identity"), "rot").unwrap();
    node.running.wait_for("`identity` was damaged");
    node.stop();
    assert_eq!(cluster.connect(1, &[]).ask("count"), 20);
}

#[test]
fn a_request_that_is_damaged_as_it_arrives_is_not_handled() {
    let cluster = Cluster::of_probes("way_in", 1);
    let node = cluster.connect(1, &[]);
    let address = node.client.peer_addr().unwrap().to_string();
    // The flip turns each of these words into `add`.
    for (read, word) in [(1, "`dd"), (2, "`dd"), (3, "address")] {
        cluster.fault("flip-read", read);
        let mut client = connect(&address);
        client.write_all(word.as_bytes()).unwrap();
        assert_closed(client, "");
        node.running
            .wait_for("a client's request was damaged in memory");
    }
    cluster.fault("flip-read", 0);
    assert_eq!(node.ask("count"), 0);
}

#[test]
fn the_log_of_a_runtime_error_has_nothing_that_the_client_sent() {
    let cluster = Cluster::of_probes("quiet_error", 1);
    let node = cluster.connect(1, &[]);
    (&node.client).write_all(b"password hunter2").unwrap();
    let line = node.running.wait_for("runtime error");
    assert!(
        line.contains("while handling Received") && !line.contains("hunter2"),
        "{line}"
    );
}

/// Whether this machine has only one physical core.
fn lacks_cores() -> bool {
    let example = text(&root().join("examples/counter"));
    let (program, trace) = (
        format!("{example}/counter.pasc"),
        format!("{example}/trace.jsonl"),
    );
    let ran = pasc(&["run", &program, "--trace", &trace, "--two-cores"]);
    assert!(ran.code == 0 || ran.err.contains("`--two-cores` is not possible here"));
    ran.code != 0
}

#[test]
#[ignore = "second tier: slow"]
fn two_cores_give_the_answers_of_one() {
    for name in ["paxos", "resp", "zookeeper"]
        .into_iter()
        .filter(|_| !lacks_cores())
    {
        let example = text(&root().join(crate::common::home(name)));
        let (program, trace) = (
            format!("{example}/{name}.pasc"),
            format!("{example}/trace.jsonl"),
        );
        let ran = pasc(&[
            "run",
            &program,
            "--trace",
            &trace,
            "--two-cores",
            "--repair",
        ]);
        let expected = std::fs::read_to_string(format!("{example}/expected.jsonl")).unwrap();
        assert_eq!(ran.out, expected, "{name}: {}", ran.err);
    }
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_node_keeps_its_two_cores_through_repairs_and_restarts_or_refuses() {
    let cluster = Cluster::of_probes("cores", 1);
    let own = std::fs::read_to_string("/proc/self/status").unwrap();
    let allowed = own.split("Cpus_allowed_list:\t").nth(1).unwrap();
    let mut confined = Command::new("taskset");
    let one = allowed.split(|c: char| !c.is_ascii_digit()).next().unwrap();
    confined.args(["-c", one, crate::common::executable()]);
    let mut refused = cluster.spawn_with(confined, 1, &["--two-cores"]);
    refused.wait_for("only one physical core");
    assert_eq!(refused.child.wait().unwrap().code(), Some(2));
    if lacks_cores() {
        return;
    }

    let mut node = cluster.connect(1, &["--two-cores"]);
    for count in 1..3 {
        flip_word(pid(&node), hide_secret(&node)[0], 1).unwrap();
        assert_eq!(node.ask("secret").cast_unsigned(), SECRET);
        assert_eq!(node.ask("add"), count);
        let cores =
            ["A", "B"].map(|lane| metric(&node, &format!("pasc_lane_core{{lane=\"{lane}\"}}")));
        assert_ne!(cores[0].unwrap(), cores[1].unwrap());
        let tasks = std::fs::read_dir(format!("/proc/{}/task", pid(&node))).unwrap();
        let mut files = tasks.map(|task| task.unwrap().path().join("status"));
        let read = |file: &_| std::fs::read_to_string(file).unwrap_or_default();
        let second = files.find(|file| read(file).contains("lane-b")).unwrap();
        let pinned = format!("Cpus_allowed_list:\t{}\n", cores[1].unwrap());
        assert!(read(&second).contains(&pinned));
        let (first, id) = (cores[0].unwrap().to_string(), pid(&node).to_string());
        Command::new("taskset")
            .args(["-apc", &first, &id])
            .output()
            .unwrap();
        until("the second thread on its core", || {
            read(&second).contains(&pinned)
        });
        until("the second thread asleep", || {
            read(&second).contains("(sleeping)")
        });
        node.running.signal("SEGV");
        node.await_restart("crash");
    }
}
