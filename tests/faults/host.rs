//! `pasc inject --level host`: a sample of faults in real nodes, and controls with servers that are broken on purpose.
//!
//! Where the system has no namespaces to confine the nodes, these tests fail unless they may be skipped.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::common::{Ran, content, file, folder, is_full, pasc, skip, text};
use serde_json::Value;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Every system call overwrites `r11`, so this fault does nothing.
const HARMLESS: &str = "4:write:main:epoll_wait:1:before:r11:0:kill";

/// Runs the command; `None` if the system cannot confine nodes.
fn inject(options: &[&str]) -> Option<Ran> {
    let ran = pasc(&[&["inject", "--level", "host"], options].concat());
    if !ran.err.contains("could not confine the nodes") {
        return Some(ran);
    }
    let unshare = ["--map-root-user", "--mount", "--net", "true"];
    let unshared = Command::new("unshare").args(unshare).output();
    assert!(!unshared.is_ok_and(|it| it.status.success()), "{}", ran.err);
    skip("this test needs user namespaces");
    None
}

/// Replays the harmless fault in an executable that runs a line of shell before it becomes `pasc`.
fn replay_after(folder: &Path, line: &str) -> Option<Ran> {
    let pasc = crate::common::executable();
    let script = format!("#!/bin/sh\n{line}\nexec '{pasc}' \"$@\"\n");
    let script = file(folder, "pasc", script);
    std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
    inject(&["--binary", &script, "--replay", HARMLESS])
}

fn assert_reports(ran: Option<Ran>, code: i32, says: &str) {
    if let Some(ran) = ran {
        assert!(ran.code == code && ran.err.contains(says), "{ran:?}");
    }
}

/// The JSON report of a campaign in which no fault did harm.
fn sample(campaign: &str, samples: u64) -> Option<Value> {
    let json = text(&folder(campaign).join("report.json"));
    let count = samples.to_string();
    let ran = inject(&[
        "--campaign",
        campaign,
        "--samples",
        &count,
        "--report",
        &json,
    ])?;
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: Value = serde_json::from_str(&content(&json)).unwrap();
    assert_eq!(report["injected"], samples);
    Some(report)
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_single_node_keeps_what_it_acknowledged() {
    let Some(report) = sample("single", if is_full() { 1_000 } else { 80 }) else {
        return;
    };
    for (group, names) in [
        ("threads", ["main", "log"]),
        ("activities", ["write", "compact"]),
    ] {
        let is_hit = |name: &&str| report[group][name].as_u64() > Some(0);
        assert!(names.iter().all(is_hit), "{}", report[group]);
    }
    assert_ne!(report["with_effect"], serde_json::json!([]));
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_member_keeps_what_it_acknowledged() {
    if let Some(report) = sample("member", if is_full() { 500 } else { 15 }) {
        assert_eq!(report["nodes"], 3);
    }
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_service_loses_nothing_during_deploys_copies_and_healing() {
    if let Some(report) = sample("service", if is_full() { 400 } else { 4 }) {
        assert_eq!(report["failures"], 0);
    }
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_replay_flips_the_bit_that_it_names() {
    assert_reports(inject(&["--replay", HARMLESS]), 0, ": no effect");
    let wild_stack = "4:write:main:epoll_wait:1:after:rsp:50:kill";
    assert_reports(inject(&["--replay", wild_stack]), 0, ": recovered");
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_restarts_when_its_log_thread_vanishes() {
    // The flip turns `clone` into `exit`.
    let ran = inject(&["--replay", "4:compact:log:clone:1:before:rax:2:kill"]);
    assert_reports(ran, 0, ": recovered");
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_write_that_returns_early_is_not_acknowledged() {
    // These calls open the mark again, just before a batch is written. Which register holds a result depends on the compiler.
    for register in ["rbx", "rbp", "r12", "r13", "r14", "r15"] {
        for call in 25..=28 {
            let fault = format!("8:compact:log:openat:{call}:after:{register}:0:crash");
            assert_reports(inject(&["--replay", &fault]), 0, &fault);
        }
    }
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_that_saves_nothing_loses_writes() {
    let line = r#"[ $1 = node ] && set -- "$@" --set 'process.store.durability="none"'"#;
    let ran = replay_after(&folder("lost"), line);
    assert_reports(ran, 1, "lost: 11 of 11 acknowledged writes are missing");
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_value_that_changes_in_a_restart_is_wrong() {
    let folder = folder("wrong");
    let source = content("tools/inject/src/native/host/store.pasc")
        + "message Booted {}\non Booted { for key in values.keys() { values[key] = b\"other\" } }\n";
    let source = file(&folder, "changing.pasc", source);
    let line = format!("[ $1 = build ] && set -- build '{source}' $3 $4");
    let ran = replay_after(&folder, &line);
    assert_reports(ran, 1, "wrong: a read returned");
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_damaged_directory_cannot_start() {
    let line = "for log in data/*/log-*; do [ -e $log ] && echo damaged > $log; done";
    let ran = replay_after(&folder("damaged"), line);
    assert_reports(ran, 1, "cannot start: the node exited 5");
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_that_never_answers_hangs() {
    // The campaign waits for 45 s.
    if is_full() {
        let ran = replay_after(&folder("hung"), "[ -e data ] && kill -STOP $$");
        assert_reports(ran, 1, "hung: no answer");
    }
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_cannot_reach_other_files_or_processes() {
    let folder = folder("confined");
    let outside = file(&folder, "outside", "intact");
    let mut other = Command::new("sleep").arg("600").spawn().unwrap();
    let id = other.id();
    let line = format!("echo changed > '{outside}' || kill -KILL {id} || echo both refused");
    let ran = replay_after(&folder, &line);
    let has_ended = other.try_wait().unwrap().is_some();
    other.kill().and_then(|()| other.wait()).unwrap();
    assert!(!has_ended);
    assert_eq!(content(&outside), "intact");
    assert_reports(ran, 0, "both refused");
}

#[test]
fn options_of_other_levels_are_refused() {
    for (options, says) in [
        (&["counter.pasc"][..], "runs its own program"),
        (&["--html", "report.html"], "`--html` has no effect"),
        (&["--only", "memory"], "registers, hot-stack"),
        (&["--campaign", "full"], "`single`, `member` or `service`"),
        (&["--mode", "plain", "--mode", "hardened"], "one mode"),
        (&["--replay", "1:2:rax:6"], "is not a fault of the host"),
    ] {
        assert_reports(inject(options), 2, says);
    }
}
