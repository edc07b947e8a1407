//! A cluster whose program changes: one node after the other, while the others go on.

use super::{Running, connect, free_ports};
use crate::common::{command, content, copy_folder, file, folder, pasc, root, text};
use std::io::{Read, Write};
use std::path::Path;
use std::process::Command;

const FIRST: &str = "param peers: list<address> = [\"p1\", \"p2\"]
message Add { by: int }
message Tell { total: int }
message Read {}
message Sum { total: int, heard: int }
state { total: int = 0, heard: int = 0 }
on Add(m) {
    total += m.by
    broadcast [peer for peer in peers if peer != self], Tell { total }
    reply Sum { total, heard }
}
on Tell(m) { heard = m.total }
on Read { reply Sum { total, heard } }
";

#[test]
fn nodes_are_upgraded_one_by_one_and_keep_their_state() {
    let folder = folder("node_upgrade");
    file(&folder, "p.pasc", FIRST);
    let port = free_ports(2);
    let cluster = format!(
        "name = \"p\"\nnodes = {{ port = {port} }}\n\
         [[process]]\nname = \"p\"\nprogram = \"p.pasc\"\ncount = 2\n"
    );
    let cluster = file(&folder, "cluster.toml", cluster);
    let start = |name: &str| {
        let node = Running::start(&["node", &cluster, "--name", name]);
        node.wait_for("listening on ");
        node
    };
    let send = |to: &str, message: &str| {
        let ran = pasc(&["send", &cluster, to, message, "--wait", "60s"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        ran.out
    };
    // What one node tells the other takes a moment.
    let reads = |to: &str, expected: &str| {
        let answers = std::iter::repeat_with(|| send(to, "Read {}")).take(1000);
        assert!(
            answers.into_iter().any(|answer| answer.contains(expected)),
            "{expected}: {}",
            send(to, "Read {}")
        );
    };
    let (first, _second) = (start("p1"), start("p2"));
    send("p1", "Add { by: 10 }");
    reads("p2", "\"total\": 0, \"heard\": 10");
    assert_eq!(first.stop(), Some(0));

    let second_version = FIRST
        .replace(
            "message Tell { total: int }",
            "enum Why { Unknown, Added(int) }\nmessage Tell { why: Why = Why.Unknown, total: int }",
        )
        .replace("state {", "state { adds: int = 100, ")
        .replace("Tell { total }", "Tell { why: Why.Added(adds), total }")
        .replace(
            "heard = m.total",
            "heard = m.total; if m.why == Why.Unknown { adds += 1 }",
        )
        .replace(
            "{ total, heard }\n}\non Tell",
            "{ total, heard: adds }\n}\non Tell",
        );
    file(&folder, "p.pasc", &second_version);
    let first = start("p1");
    reads("p1", "\"total\": 10, \"heard\": 0");
    send("p1", "Add { by: 5 }");
    reads("p2", "\"total\": 0, \"heard\": 15");
    send("p2", "Add { by: 7 }");
    reads("p1", "\"total\": 15, \"heard\": 7");
    // The new variable began with its initial value, and the old version's message with the default of the new field.
    let answer = send("p1", "Add { by: 0 }");
    assert!(answer.contains("\"heard\": 101"), "{answer}");
    assert_eq!(first.stop(), Some(0));

    let third_version = second_version.replace("total: int = 0", "sum: int = 0");
    let third_version = third_version
        .replace("total += m.by", "sum += m.by; let total = sum")
        .replace("on Read {", "on Read { let total = sum;");
    file(&folder, "p.pasc", third_version);
    let ran = pasc(&["node", &cluster, "--name", "p1"]);
    let reason = "`total` is gone; write `drop total` if its value is not needed any more";
    assert!(ran.code != 0 && ran.err.contains(reason), "{}", ran.err);
    // Nothing was lost by the attempt.
    file(&folder, "p.pasc", second_version);
    let _first = start("p1");
    reads("p1", "\"total\": 15, \"heard\": 7");
}

/// A cluster file in a new folder, for a program of a release and with `data/` beside it.
fn released_cluster(folder: &Path, release: &str, program: &str) -> String {
    let program = root().join("tests/released").join(release).join(program);
    let cluster = content(&format!("tests/released/{release}/cluster.toml"));
    let cluster = cluster.replace("../notes.pasc", &program.display().to_string());
    let nodes = format!("[nodes]\nport = {}\ndirectory = \"data\"\n", free_ports(1));
    file(folder, "cluster.toml", cluster + &nodes)
}

fn assert_has_the_released_notes(cluster: &str) {
    let expected = content("tests/released/node.json");
    let message = r#"{"type": "Dump", "body": {}}"#;
    // The second start reads what the first one added.
    for _ in 0..2 {
        let node = Running::start(&["node", cluster]);
        node.wait_for("listening on ");
        let dump = || pasc(&["send", cluster, "notes", message, "--wait", "60s"]).out;
        // A timer that was set before the upgrade has to remove a note first.
        let since = std::time::Instant::now();
        while !dump().contains(expected.trim_end()) {
            assert!(since.elapsed() < super::PATIENCE, "{}", dump());
        }
    }
}

#[test]
fn a_node_opens_the_directory_that_a_released_version_left() {
    for release in ["02bbb64", "f4d0b75", "f147907"] {
        for program in ["notes.pascb", "../notes.pasc"] {
            let folder = folder("node_released");
            let left = root().join("tests/released").join(release).join("node");
            copy_folder(&left, &folder.join("data/notes"));
            assert_has_the_released_notes(&released_cluster(&folder, release, program));
        }
    }
}

#[test]
fn the_backup_of_a_released_version_is_restored() {
    for release in ["f4d0b75", "f147907"] {
        let folder = folder("backup_released");
        let cluster = released_cluster(&folder, release, "../notes.pasc");
        let backup = format!("tests/released/{release}/notes.backup");
        let ran = pasc(&["restore", &cluster, &backup]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert_has_the_released_notes(&cluster);
    }
}

const TOKEN: &str = "token-of-the-released-notes";

/// Repeats a call until its response contains this text.
fn await_response(address: &str, route: &str, headers: &str, body: &str, expected: &str) {
    let request = format!(
        "POST /{route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: Bearer {TOKEN}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n{headers}\r\n{body}",
        body.len()
    );
    let since = std::time::Instant::now();
    loop {
        let (mut stream, mut response) = (connect(address), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        if response.contains(expected) {
            return;
        }
        assert!(since.elapsed() < super::PATIENCE, "{response}");
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
}

fn serve_notes(folder: &Path) -> Command {
    file(folder, "notes.pasc", content("tests/released/notes.pasc"));
    file(folder, "tokens", format!("pasc-send {TOKEN}\n"));
    let mut serve = command(&["serve", "notes.pasc", "--token-file", "tokens"]);
    for option in ["--port", "--node-port"] {
        serve.args([option, &free_ports(1).to_string()]);
    }
    serve.current_dir(folder);
    serve
}

fn assert_serves_the_released_notes(folder: &Path) {
    let notes = content("tests/released/node.json");
    // The second start reads what the first one added.
    for _ in 0..2 {
        let server = Running::spawn(serve_notes(folder));
        let address = server.wait_for("listens on http://");
        // The pending timer has to remove a note first.
        await_response(&address, "Dump", "", "{}", notes.trim_end());
        // Without its stored key, this call would run again and change the history.
        let put = r#"{"name": "due", "value": "1", "keep": 15000000}"#;
        let key = "Idempotency-Key: due\r\n";
        await_response(&address, "Put", key, put, r#"{"notes": 5}"#);
        await_response(&address, "Dump", "", "{}", notes.trim_end());
    }
}

#[test]
fn a_released_service_keeps_its_state_timers_and_idempotency_keys() {
    let folder = folder("served_released");
    let left = root().join("tests/released/f147907/served");
    copy_folder(&left, &folder.join("notes-data"));
    assert_serves_the_released_notes(&folder);
}

#[test]
fn the_backup_of_a_released_service_is_restored() {
    let backup = text(&root().join("tests/released/f147907/served.backup"));
    let folder = folder("served_backup_released");
    let restored = serve_notes(&folder).args(["--restore", &backup]).status();
    assert!(restored.unwrap().success());
    assert_serves_the_released_notes(&folder);
}
