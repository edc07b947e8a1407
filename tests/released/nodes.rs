//! The directories and backups of nodes and services that a release left.

use crate::common::{
    Running, command, connect, content, copy_folder, file, folder, free_ports, pasc, root, text,
};
use std::io::{Read, Write};
use std::path::Path;
use std::process::Command;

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
            assert!(since.elapsed() < crate::common::PATIENCE, "{}", dump());
        }
    }
}

#[test]
fn a_node_opens_the_directory_that_a_released_version_left() {
    for release in [
        "02bbb64", "f4d0b75", "f147907", "7fa589d", "836a23e", "736e08d", "cbc99bf", "6ff2be6",
    ] {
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
    for release in [
        "f4d0b75", "f147907", "7fa589d", "836a23e", "736e08d", "cbc99bf", "6ff2be6",
    ] {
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
        assert!(since.elapsed() < crate::common::PATIENCE, "{response}");
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
}

fn serve(folder: &Path, name: &str, program: &str) -> Command {
    file(folder, name, program);
    file(folder, "tokens", format!("pasc-send {TOKEN}\n"));
    let mut serve = command(&["serve", name, "--token-file", "tokens"]);
    for option in ["--port", "--node-port"] {
        serve.args([option, &free_ports(1).to_string()]);
    }
    serve.current_dir(folder);
    serve
}

fn serve_notes(folder: &Path) -> Command {
    serve(folder, "notes.pasc", &content("tests/released/notes.pasc"))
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
    for release in [
        "f147907", "7fa589d", "836a23e", "736e08d", "cbc99bf", "6ff2be6",
    ] {
        let folder = folder("served_released");
        let left = root().join(format!("tests/released/{release}/served"));
        copy_folder(&left, &folder.join("notes-data"));
        assert_serves_the_released_notes(&folder);
    }
}

fn assert_restores_the_released_notes(folder: &Path, source: &str) {
    let source = text(&root().join("tests/released").join(source));
    let restored = serve_notes(folder).args(["--restore", &source]).status();
    assert!(restored.unwrap().success());
    assert_serves_the_released_notes(folder);
}

#[test]
fn the_backup_of_a_released_service_is_restored() {
    for backup in [
        "f147907/served.backup",
        "7fa589d/served.backup",
        "836a23e/served.backup",
        "736e08d/served.backup",
        "cbc99bf/served.backup",
        "6ff2be6/served.backup",
    ] {
        assert_restores_the_released_notes(&folder("served_backup_released"), backup);
    }
}

#[test]
fn the_dump_of_a_released_service_is_loaded() {
    for dump in [
        "7fa589d/served.jsonl",
        "836a23e/served.jsonl",
        "736e08d/served.jsonl",
        "cbc99bf/served.jsonl",
        "6ff2be6/served.jsonl",
    ] {
        assert_restores_the_released_notes(&folder("served_dump_released"), dump);
    }
}

#[test]
fn the_data_of_std_service_moves_to_a_service_by_the_steps_in_the_manual() {
    let folder = folder("std_service");
    let page = content("docs/reference/std-service.md");
    let (_, example) = page.split_once("```pasc").unwrap();
    let (program, _) = example.split_once("```").unwrap();
    let backup = "tests/released/cbc99bf/std-service/bank.backup";
    let dump = text(&folder.join("bank.jsonl"));
    let ran = pasc(&["dump", backup, &dump]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let serve_bank = || serve(&folder, "bank.pasc", program);
    let restored = serve_bank().args(["--restore", &dump]).status();
    assert!(restored.unwrap().success());

    let server = Running::spawn(serve_bank());
    let address = server.wait_for("listens on http://");
    for (account, balance) in [("ann", 42), ("bob", 7)] {
        let deposit = format!(r#"{{"account": "{account}", "amount": 0}}"#);
        let expected = format!(r#"{{"amount": {balance}}}"#);
        await_response(&address, "Deposit", "", &deposit, &expected);
    }
}

const PRICED: &str = "tests/released/cbc99bf/priced/priced.pasc";
const TEXTS: &str = r#"{"net": "12.05", "due": "2030-01-31"}"#;

/// Deploys another version of the priced service, and waits for this answer from it.
fn assert_price(folder: &Path, version: u32, options: &[&str], expected: &str) {
    // The route tells when this version has taken over.
    let route = format!("Version{version}");
    let source =
        content(PRICED) + &format!("message {route} {{}}\non {route} {{ reply price() }}\n");
    let mut serve = serve(folder, "priced.pasc", &source);
    serve.args(options);
    let server = Running::spawn(serve);
    let address = server.wait_for("listens on http://");
    await_response(&address, &route, "", "{}", expected);
}

fn restore_priced(folder: &Path, source: &str) {
    let mut restore = serve(folder, "priced.pasc", &content(PRICED));
    restore
        .arg("--restore")
        .arg(root().join("tests/released").join(source));
    assert!(restore.status().unwrap().success());
}

#[test]
fn a_released_service_answers_with_records_until_an_option_asks_for_text() {
    let records = r#"{"net": {"whole": 12, "fraction": 50000000000000000}, "due": {"year": 2030, "month": 1, "day": 31}}"#;
    assert_price(&folder("priced_new"), 1, &[], TEXTS);
    for source in [
        "cbc99bf/priced/priced.backup",
        "cbc99bf/priced/priced.jsonl",
    ] {
        let folder = folder("priced_records");
        restore_priced(&folder, source);
        assert_price(&folder, 1, &[], records);
        assert_price(
            &folder,
            2,
            &["--set", "http.decimals_and_dates_as_text=true"],
            TEXTS,
        );
        assert_price(&folder, 3, &[], TEXTS);
    }
}

#[test]
fn a_service_keeps_the_forms_that_its_last_released_version_chose() {
    let mixed = r#"{"net": "12.05", "due": {"year": 2030, "month": 1, "day": 31}}"#;
    // A state forgets a version after three more, unless it needs that version.
    for (source, versions) in [
        ("6ff2be6/priced/priced.backup", 4),
        ("6ff2be6/priced/priced.jsonl", 1),
    ] {
        let folder = folder("priced_mixed");
        restore_priced(&folder, source);
        for version in 1..=versions {
            assert_price(&folder, version, &[], mixed);
        }
    }
}
