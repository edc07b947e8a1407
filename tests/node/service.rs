//! The service of `pasc new --replicated`, with the commands of `service.pasc`, in the simulator and on real nodes.

use super::Running;
use super::tutorial::use_free_ports;
use crate::common::{command, content, file, folder, pasc, text};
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
    let mut new = command(&["new", name, "--replicated"]);
    assert!(new.current_dir(parent).output().unwrap().status.success());
    parent.join(name)
}

fn failing_project(test: &str) -> PathBuf {
    let project = new_project(&folder(test), "service");
    file(&project, "service.pasc", content("tests/node/service.pasc"));
    project
}

#[test]
fn a_project_with_the_same_name_in_another_folder_gets_other_ports() {
    let parent = folder("service_ports");
    let clusters = ["a", "b", "c", "d"].map(|name| {
        std::fs::create_dir(parent.join(name)).unwrap();
        let project = new_project(&parent.join(name), "bank");
        content(&text(&project.join("cluster.toml")))
    });
    assert!(clusters.iter().any(|cluster| *cluster != clusters[0]));
}

#[test]
fn simulated_nodes_agree_despite_failing_commands_and_lost_disks() {
    let project = failing_project("service_sim");
    let cluster = file(&project, "sim.toml", [SETTINGS, WORKLOAD].concat());
    let ran = pasc(&["sim", &cluster, "--seeds", "2", "--json", "-"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert!(report["sent"]["Rebuild"].as_u64() > Some(0), "{report}");
    assert!(report["sent"]["StateCopy"].as_u64() > Some(0), "{report}");
}

#[test]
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
        let expected = format!(
            "{}\n{}{}None\n\\\\\n{}\nerror: größe\n",
            before + 1,
            "failed: the command exceeded a limit\n".repeat(2),
            "failed: the command failed\n".repeat(3),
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
