//! `std.service`, with the project in `bank/` and the commands of `service.pasc`, in the simulator and on real nodes.

use crate::common::{
    Running, await_caught_up, command, content, file, folder, pasc, text, use_free_ports,
};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Low limits keep runaway commands short. Frequent checkpoints make nodes copy the state often.
const SETTINGS: &str = r#"
extends = "cluster.toml"

[[process]]
name = "service"
params = { checkpoint_slots = 8 }
limits = { instructions = 120_000, state_words = 10_000 }
"#;

/// Each checkpoint has a digest of all results so far, and the result of `note` shows the order of a map.
const WORKLOAD: &str = r#"
[clients]
operations = 150
think = "100ms"     # so that calls go on after a node has lost its disk
operation = [
    { kind = "add", weight = 4, send = "Call", body = { number = "$seq", command = ["add", "$key", "1"] } },
    { kind = "read", weight = 2, send = "Call", body = { number = "$seq", command = ["get", "$key"] } },
    { kind = "other", weight = 4, send = "Call", body = { number = "$seq", command = ["note", "$key"] } },
    { kind = "other", send = "Call", body = { number = "$seq", command = ["overflow"] } },
    { kind = "other", after = 20, send = "Call", body = { number = "$seq", command = ["spin"] } },
    { kind = "other", after = 60, send = "Call", body = { number = "$seq", command = ["fill"] } },
]

[faults]
lost_disks = 1

[checks]
errors = false
agree_messages = [{ message = "Reached", key = "slot" }]
"#;

const CALLS: &str = r#"
from client import Client, CommandError
client = Client(timeout=100)
for command in ["add k 1", "spin", "allocate", "fill", "recurse", "divide", "get none", "echo \\ 2", "add k 1"]:
    try:
        print(client.call(*command.split()))
    except CommandError as error:
        print("failed:", error)
print(client.call("echo", "error: größe", "1"))
"#;

fn new_project(parent: &Path, name: &str) -> PathBuf {
    let project = parent.join(name);
    std::fs::create_dir(&project).unwrap();
    for template in ["NAME.pasc", "cluster.toml", "client.py"] {
        let text =
            content(&format!("tests/services/std_service/bank/{template}")).replace("NAME", name);
        let text = text.replace("port = PORT", "port = 7400");
        file(&project, &template.replace("NAME", name), text);
    }
    project
}

fn failing_project(test: &str) -> PathBuf {
    let project = new_project(&folder(test), "service");
    file(
        &project,
        "service.pasc",
        content("tests/services/std_service/service.pasc"),
    );
    project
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

#[test]
#[ignore = "second tier: slow"]
fn simulated_nodes_agree_despite_failing_commands_and_lost_disks() {
    let project = failing_project("service_sim");
    let cluster = file(&project, "sim.toml", [SETTINGS, WORKLOAD].concat());
    let ran = pasc(&["sim", &cluster, "--seeds", "2", "--report", "-"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert!(report["sent"]["Rebuild"].as_u64() > Some(0), "{report}");
    assert!(
        report["sent"]["ServiceCopyBegun"].as_u64() > Some(0),
        "{report}"
    );
}

#[test]
#[ignore = "second tier: needs Python"]
fn the_log_goes_on_after_runaway_commands_and_a_restart() {
    let project = failing_project("service_nodes");
    use_free_ports(&project);
    let cluster = file(&project, "limited.toml", SETTINGS);
    for before in [0, 2] {
        let nodes =
            ["n1", "n2", "n3"].map(|name| Running::start(&["node", &cluster, "--name", name]));
        let mut python = Command::new("python3");
        let python = python
            .args(["-X", "utf8", "-c", CALLS])
            .current_dir(&project);
        let output = python.output().unwrap();
        // Only `spin` reaches the limit on instructions. `allocate` and `fill` run out of memory, which an attempt catches.
        let expected = format!(
            "{}\n{}{}None\n\\\\\n{}\nerror: größe\n",
            before + 1,
            "failed: the command exceeded a limit\n",
            "failed: the command failed\n".repeat(4),
            before + 2
        );
        let errors = String::from_utf8_lossy(&output.stderr);
        assert_eq!(
            String::from_utf8_lossy(&output.stdout),
            expected,
            "{errors}"
        );
        drop(nodes);
    }
}

/// Each node runs its own version of this program, in which `STEP` is a number.
const COUNTER: &str = r#"
use std.service
record State { count: int = 0, notes: list<text> = [] }
fn execute(var data: State, command: list<text>) -> Outcome {
    match command[0] {
        "step" => { data.count += STEP }
        "note" => { data.notes.push("x".repeat(100_000)) }
        "count" => { return Outcome.Value(data.count.to_text()) }
        _ => {}
    }
    Outcome.Value(data.notes.len().to_text())
}
"#;

const RENAMING: &str = "
record OldState { count: int, notes: list<text> }
record Old { data: OldState }
on upgrade(old: Old) { data = State { count: old.data.count, memos: old.data.notes } }
";

/// Returns the project's folder, and the ports of its nodes.
fn counter_project(test: &str) -> (PathBuf, [u16; 3]) {
    let project = new_project(&folder(test), "service");
    let port = use_free_ports(&project);
    (project, [port, port + 1, port + 2])
}

/// Starts a node whose messages are too small for a state with several notes.
fn start_counter(project: &Path, node: &str, program: &str) -> Running {
    file(project, &format!("{node}.pasc"), program);
    let settings = format!(
        "extends = \"cluster.toml\"\n[[process]]\nname = \"service\"\nprogram = \"{node}.pasc\"\n\
         params = {{ checkpoint_slots = 8 }}\nlimits = {{ message_bytes = 200_000 }}\n"
    );
    let cluster = file(project, &format!("{node}.toml"), settings);
    Running::start(&["node", &cluster, "--name", node])
}

fn start_counters(project: &Path, steps: [&str; 3]) -> [Running; 3] {
    [0, 1, 2].map(|index| {
        let program = COUNTER.replace("STEP", steps[index]);
        start_counter(project, &format!("n{}", index + 1), &program)
    })
}

/// Sends commands of one word each, and returns the last result or error.
fn last_result(project: &Path, commands: &str) -> String {
    let script = "
import sys
from client import Client, CommandError
client = Client(timeout=100)
for command in sys.argv[1].split():
    try:
        result = client.call(command)
    except CommandError as error:
        result = error
print(result, end='')
";
    let mut python = Command::new("python3");
    let python = python.args(["-c", script, commands]).current_dir(project);
    let output = python.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "second tier: needs Python"]
fn empty_nodes_copy_a_state_that_is_larger_than_a_message_and_upgrade_it() {
    let (project, ports) = counter_project("service_replaced");
    let old = start_counters(&project, ["1"; 3]);
    await_caught_up(ports);
    assert_eq!(last_result(&project, &"note ".repeat(20)), "20");
    let renamed = COUNTER.replace("STEP", "1").replace("notes", "memos") + RENAMING;
    let mut new = Vec::new();
    for (running, node) in old.into_iter().zip(["n1", "n2", "n3"]) {
        await_caught_up(ports);
        drop(running);
        std::fs::remove_dir_all(project.join(".pasc/service").join(node)).unwrap();
        let running = start_counter(&project, node, &renamed);
        running.wait_for("copied the state of");
        new.push(running);
    }
    await_caught_up(ports);
    assert_eq!(last_result(&project, "note"), "21");
}

#[test]
#[ignore = "second tier: needs Python"]
fn a_node_whose_data_differs_is_rebuilt_although_its_answers_were_right() {
    let (project, ports) = counter_project("service_compared");
    let nodes = start_counters(&project, ["1", "1", "2"]);
    await_caught_up(ports);
    assert_eq!(
        last_result(&project, &format!("step {}", "idle ".repeat(20))),
        "0"
    );
    nodes[2].wait_for("s3 has diverged");
    nodes[2].wait_for("copied the state of");
    await_caught_up(ports);
    let [first, _second, _third] = nodes;
    drop(first);
    assert_eq!(last_result(&project, "count"), "1");
}

#[test]
#[ignore = "second tier: needs Python"]
fn a_call_on_which_all_nodes_disagree_fails_and_later_calls_go_on() {
    let (project, ports) = counter_project("service_disputed");
    let _nodes = start_counters(&project, ["1", "2", "3"]);
    await_caught_up(ports);
    assert!(last_result(&project, "step count").starts_with("the nodes disagree"));
    assert_eq!(last_result(&project, "note"), "1");
}
