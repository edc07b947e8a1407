//! Ordinary programs as replicated services, in the simulator. `tests/services/members.py` runs them on real nodes.

use crate::common::{command, content, file, folder, pasc, text};
use serde_json::Value;

const COUNTER: &str = "examples/counter/replicated.toml";
const NO_FAULTS: &str = "crashes=0, partitions=0, pauses=0, lost_disks=0, clock_steps=0, asc=0";

/// What members could easily do differently: timers that fail, random numbers, messages to itself, and a state that is full.
const AWKWARD: &str = r#"
message Add { key: int }
message Sum { total: int }
message Again { left: int }
timer flaky(int)
state { total: int = 0, starts: int = 0, log: list<(duration, int, address)>, ballast: list<bytes> }
on start { starts += 1 }
on Add(m) {
    total += 1
    reply Sum { total }
    attempt { ballast.push(b"x".repeat(20_000)) }
    attempt {
        set flaky(total % 8) in random(300) * 1ms
        send self, Again { left: 3 }
    }
}
on Again(m) {
    log.push((now, random(1000), sender))
    if m.left > 0 { send self, Again { left: m.left - 1 } }
}
on timer flaky(key) {
    assert now / 1ms % 3 == 0
    log.push((now, key, self))
    send "ops", Sum { total }
}
invariant "it starts once" { starts <= 1 and (total == 0 or starts == 1) }
"#;

/// Runs some seeds, which must pass, and returns how often each fault and event happened.
fn simulate(cluster: &str, seeds: &str, settings: &[&str]) -> Value {
    let mut arguments = vec!["sim", cluster, "--seeds", seeds, "--report", "-"];
    arguments.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    let ran = pasc(&arguments);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    serde_json::from_str::<Value>(&ran.out).unwrap()["faults"].take()
}

fn cluster_of(test: &str, program: &str, keys: &str) -> String {
    let folder = folder(test);
    file(&folder, "own.pasc", program);
    let process = "[[process]]\nname = 'own'\nprogram = 'own.pasc'\nreplicated = true\ncount = 3";
    file(
        &folder,
        "cluster.toml",
        format!("name = 'own'\n{process}\n{keys}"),
    )
}

#[test]
#[ignore = "second tier: slow"]
fn members_stay_equal_through_crashes_and_lost_disks() {
    for cluster in [
        COUNTER,
        "examples/lease/replicated.toml",
        "examples/ledger/replicated.toml",
    ] {
        // A wrong clock raises an alarm, and nothing else may.
        let faults = simulate(cluster, "4", &["faults.clock_steps=2"]);
        assert!(faults["diverged"].is_null(), "{faults}");
        let faults = simulate(cluster, "8", &["faults.clock_steps=0"]);
        assert!(faults["copies"].as_u64() > Some(0), "{faults}");
        assert_eq!(
            (&faults["diverged"], &faults["alarms"]),
            (&Value::Null, &Value::Null),
            "{faults}"
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn members_stay_equal_whatever_the_program_does() {
    let keys = r#"
limits = { state_words = 100_000 }
[clients]
count = 3
operations = 80
keys = 1
think = ["1ms", "500ms"]
to = ["@own"]
reply = { receive = "Sum", result = "total" }
operation = [{ kind = "add", send = "Add", body = { key = "$seq" } }]
[faults]
crashes = [2, 4]
lost_disks = 1
clock_steps = [0, 2]
lasts = ["1s", "3s"]
"#;
    let faults = simulate(&cluster_of("service_awkward", AWKWARD, keys), "6", &[]);
    assert_eq!(
        (&faults["diverged"], &faults["stopped"]),
        (&Value::Null, &Value::Null),
        "{faults}"
    );
}

#[test]
fn a_single_member_loses_nothing() {
    simulate(
        COUNTER,
        "6",
        &["process.counter.count=1", "faults.lost_disks=0"],
    );
}

#[test]
#[ignore = "second tier: slow"]
fn the_only_voter_among_three_members_loses_nothing() {
    let settings = [
        "process.counter-paxos.params.members=['counter1-paxos']",
        "clients.to=['counter1']",
        "faults={ nodes=['n1'], crashes=5, partitions=0, lost_disks=0 }",
        "disk.sync=50ms",
        "checks.agree=[]",
    ];
    simulate(COUNTER, "6", &settings);
}

#[test]
fn the_server_of_a_service_passes_its_tests() {
    let ran = pasc(&["test", "servers/paxos/tests/service_test.pasc"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn a_member_whose_data_differs_is_rebuilt() {
    let corruption = format!("faults={{ {NO_FAULTS}, corrupt=1, corrupt_in=['counter'] }}");
    let faults = simulate(COUNTER, "3", &[&corruption]);
    assert_eq!(faults["diverged"], 3, "{faults}");
}

#[test]
fn what_cannot_be_replicated_is_refused_with_its_line() {
    let programs = [
        (
            "message Booted {}\nstate { boots: int = 0 }\non Booted { boots += 1 }\n",
            "`Booted`",
        ),
        (
            "use std.port\n\non Received(m) { reply Write { data: m.data } }\n",
            "one member only",
        ),
        (
            "message Go {}\nstate { out: bytes }\non Go { out = extension(\"lua\", b\"\") }\n",
            "extension",
        ),
    ];
    for (program, reason) in programs {
        let ran = pasc(&["check", &cluster_of("service_refused", program, "")]);
        assert_ne!(ran.code, 0);
        assert!(
            ran.err.contains("own.pasc:3:") && ran.err.contains(reason),
            "{}",
            ran.err
        );
    }
    let program = "param id: text = \"\"\nmessage Go { id: text }\non Go { reply Go { id } }\n";
    let ran = pasc(&[
        "check",
        &cluster_of("service_refused", program, "params = { id = '{n}' }"),
    ]);
    assert!(
        ran.err.contains("`id` must be the same on all members"),
        "{}",
        ran.err
    );
}

#[test]
fn a_project_with_the_same_name_in_another_folder_gets_other_ports() {
    let parent = folder("service_ports");
    let clusters = ["a", "b", "c", "d"].map(|name| {
        std::fs::create_dir(parent.join(name)).unwrap();
        let mut new = command(&["new", "bank", "--replicated"]);
        let created = new.current_dir(parent.join(name)).output().unwrap();
        assert!(created.status.success());
        content(&text(&parent.join(name).join("bank/cluster.toml")))
    });
    assert!(clusters.iter().any(|cluster| *cluster != clusters[0]));
}
