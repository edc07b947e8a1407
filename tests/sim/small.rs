//! `pasc sim` on clusters of a few lines: each shows one thing that the simulator must notice, or must not
//! mistake for a defect.

use crate::common::{Ran, command, content, file, folder, pasc, patched, text};
use serde_json::Value as Json;
use std::path::Path;

/// A server that numbers requests, and a timer that fires every millisecond.
const SERVER: &str = "
message Ask { number: int, by: int }
message Told { number: int, place: int, share: int }
timer beat
state {
    places: int = 0
    beats: int = 0
}
on start { set beat in 1ms }
on timer beat {
    beats += 1
    set beat in 1ms
}
on Ask(m) {
    places += 1
    reply Told { number: m.number, place: places, share: 100 / m.by }
    send monitor, Noted { place: places }
}
param monitor: address = \"nobody\"
message Noted { place: int }
";

const CLUSTER: &str = "
name = 'small'
[[process]]
name = 'server'
program = 'server.pasc'
[clients]
count = 3
operations = 60
to = ['@server']
[[clients.operation]]
kind = 'other'
send = 'Ask'
body = { number = '$seq', by = 1 }
[clients.reply]
receive = 'Told'
seq = 'number'
";

fn cluster(folder: &Path) -> String {
    file(folder, "server.pasc", SERVER);
    file(folder, "cluster.toml", CLUSTER)
}

fn sim(cluster: &str, options: &[&str]) -> Ran {
    pasc(&[&["sim", cluster], options].concat())
}

#[test]
fn a_run_without_reads_ends_with_its_last_answer() {
    let folder = folder("sim_small_ends");
    let cluster = cluster(&folder);
    let log = text(&folder.join("log"));
    let ran = sim(&cluster, &["--report", "-", "--log", &log]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let log = std::fs::read_to_string(&log).unwrap();
    assert!(log.contains(" to an unknown address: Noted "), "{log}");
    let report: Json = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["operations"], 60);
    assert!(report["messages"].as_u64() < Some(10_000), "{report:#}");
}

#[test]
fn clients_wait_while_a_server_takes_its_time() {
    let folder = folder("sim_small_takes");
    let cluster = cluster(&folder);
    let options = [
        "--report",
        "-",
        "--set",
        "clients.count=20",
        "--set",
        "clients.operations=600",
    ];
    let median = |more: &[&str]| {
        let ran = sim(&cluster, &[&options, more].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        let report: Json = serde_json::from_str(&ran.out).unwrap();
        report["latency"][0].as_u64().unwrap()
    };
    // Each of 20 clients waits for the 19 others, and for the timer that fires in between.
    let (quick, slow) = (
        median(&[]),
        median(&["--set", "process.server.takes=500us"]),
    );
    assert!(quick < 8_000 && slow > 10_000, "{quick} and {slow} us");
}

/// As a fault can leave it.
#[test]
fn a_server_that_is_busy_with_itself_does_not_hold_up_the_run() {
    let folder = folder("sim_small_busy");
    let cluster = cluster(&folder);
    let busy = SERVER.replace("set beat in 1ms", "set beat in 0s");
    file(&folder, "server.pasc", busy);
    let ran = sim(&cluster, &["--report", "-"]);
    assert_ne!(ran.code, 0, "{}", ran.err);
    let report: Json = serde_json::from_str(&ran.out).unwrap();
    assert!(report["messages"].as_u64() < Some(100_000), "{report}");
    assert!(
        ran.out.contains("messages within 1 ms of virtual time"),
        "{report}"
    );
}

#[test]
fn a_handler_that_fails_fails_the_run_unless_the_cluster_expects_it() {
    let folder = folder("sim_small_errors");
    let cluster = cluster(&folder);
    let log = text(&folder.join("log"));
    let wrong =
        "clients.operation=[{ kind = 'other', send = 'Ask', body = { number = '$seq', by = 0 } }]";
    let fails = ["--for", "500ms", "--set", wrong, "--log", &log];
    let ran = sim(&cluster, &fails);
    assert_eq!(ran.code, 1, "{}", ran.err);
    let place = "server.pasc:16:";
    let is_told = ran.err.contains("runtime error R02: division by zero")
        && ran.err.contains(place)
        && ran.err.contains("FAIL  seed 1: runtime error");
    assert!(is_told, "{}", ran.err);
    let log = std::fs::read_to_string(&log).unwrap();
    let line = log.lines().find(|line| line.contains("runtime error R02"));
    assert!(line.is_some_and(|line| line.contains(place)), "{log}");
    let ran = sim(
        &cluster,
        &[&fails[..], &["--set", "checks.errors=false"]].concat(),
    );
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(
        ran.err.contains("runtime errors in handlers"),
        "{}",
        ran.err
    );
}

#[test]
fn what_a_server_did_not_send_before_it_crashed_disagrees_with_nothing() {
    let cluster = cluster(&folder("sim_small_agree"));
    let options = [
        "--seeds",
        "30",
        "--set",
        "checks.agree_messages=[{ message = 'Told', key = 'place' }]",
        "--set",
        "faults.crashes=3",
        "--set",
        "faults.within=100ms",
        "--set",
        "disk.sync=5ms",
    ];
    let ran = sim(&cluster, &options);
    assert_eq!(ran.code, 0, "{}", ran.err);
    // If messages leave before their records are synced, the server does forget what it told others.
    let early = ["--set", "process.server.durability=early"];
    let ran = sim(&cluster, &[&options[..], &early].concat());
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(
        ran.err
            .contains("server sent two different messages for place "),
        "{}",
        ran.err
    );
}

#[test]
fn numbers_that_no_memory_holds_are_refused() {
    let cluster = cluster(&folder("sim_small_numbers"));
    for key in [
        "faults.asc",
        "faults.crashes",
        "faults.partitions",
        "faults.corrupt",
        "clients.count",
        "clients.keys",
        "clients.operations",
        "process.server.count",
        "checks.steps",
    ] {
        let ran = sim(&cluster, &["--set", &format!("{key}=4000000000")]);
        assert_eq!(ran.code, 2, "{key}: {}", ran.err);
        let says = format!("`{key}` is 4000000000, but must be from ");
        assert!(ran.err.contains(&says), "{key}: {}", ran.err);
    }
}

/// Whoever follows the guide from the top meets what it shows.
#[test]
#[ignore = "second tier: slow"]
fn the_guide_works_step_by_step() {
    let folder = folder("sim_small_guide");
    let guide = content("docs/learning/simulator.md");
    let mut seen = String::new();
    let (mut commands, mut shown) = (0, 0);
    for block in guide.split("\n```").skip(1).step_by(2) {
        let (language, block) = block.split_once('\n').unwrap();
        match language {
            "pasc" => drop(file(&folder, "notes.pasc", block)),
            "toml" => drop(file(&folder, "notes.toml", block)),
            "diff" => {
                let program = std::fs::read_to_string(folder.join("notes.pasc")).unwrap();
                file(&folder, "notes.pasc", patched(&program, block));
            }
            "text" => {
                for line in block.lines() {
                    assert!(seen.lines().any(|seen| seen == line), "{line}\n{seen}");
                    shown += 1;
                }
            }
            _ => {
                for line in block.lines().filter(|line| line.starts_with("pasc ")) {
                    let (line, code) = line.split_once(" # exits ").unwrap_or((line, "0"));
                    let args: Vec<&str> = line.split_whitespace().skip(1).collect();
                    let ran = command(&args).current_dir(&folder).output().unwrap();
                    let err = String::from_utf8(ran.stderr).unwrap();
                    assert_eq!(
                        ran.status.code().unwrap().to_string(),
                        code,
                        "{line}: {err}"
                    );
                    seen += &err;
                    seen +=
                        &std::fs::read_to_string(folder.join("bug/seed-1.txt")).unwrap_or_default();
                    commands += 1;
                }
            }
        }
    }
    assert!(
        commands >= 7 && shown >= 11,
        "{commands} commands, {shown} lines"
    );
}
