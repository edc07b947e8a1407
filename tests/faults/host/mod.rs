//! A sample of faults in real nodes, and controls with servers that are broken on purpose.
//!
//! `PASC_SEED` draws another sample. With `PASC_REPLAY=FAULT`, a campaign injects only that fault. Where the system has no namespaces to
//! confine the nodes, these tests fail unless they may be skipped.

#![cfg(all(feature = "inject", target_os = "linux", target_arch = "x86_64"))]

mod activity;
mod campaign;
mod client;
mod cluster;
mod draw;
mod fault;
mod memory;
mod report;
mod service;
mod slots;
mod threads;
mod trial;

use crate::common::{content, executable, file, folder, is_full, skip};
use campaign::Settings;
use report::{Outcome, Report, Run};
use std::env;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Every system call overwrites `r11`, so this fault does nothing.
const HARMLESS: &str = "4:write:main:epoll_wait:1:before:r11:0:kill";

/// Runs the calling test again in a process of its own, which calls `test`. That process is root in a user namespace, so it can confine
/// the nodes. This process cannot enter one, because it has several threads.
fn as_root(test: impl FnOnce()) {
    const IS_INSIDE: &str = "PASC_TEST_IS_ROOT";
    if env::var_os(IS_INSIDE).is_some() {
        return test();
    }
    let unshare = || {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "--net"]);
        command
    };
    let probe = unshare().arg("true").output();
    if !probe.is_ok_and(|output| output.status.success()) {
        return skip("this test needs user namespaces");
    }
    let thread = std::thread::current();
    let output = unshare()
        .arg(env::current_exe().unwrap())
        .args(["--ignored", "--nocapture", "--exact"])
        .arg(thread.name().unwrap())
        .env(IS_INSIDE, "1")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    println!("{printed}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && printed.contains("1 passed"));
}

/// For a node that runs alone.
fn single() -> Settings {
    Settings {
        executable: executable().into(),
        is_member: false,
        is_service: false,
        seed: env::var("PASC_SEED").map_or(0, |seed| seed.parse().unwrap()),
        threads: std::thread::available_parallelism().map_or(1, usize::from),
    }
}

fn replay(settings: &Settings, fault: &str) -> Run {
    campaign::replay(settings, &fault.parse().unwrap()).unwrap()
}

/// Replays the harmless fault in an executable that runs a line of shell before it becomes `pasc`.
fn replay_after(folder: &Path, line: &str) -> Run {
    let script = format!("#!/bin/sh\n{line}\nexec '{}' \"$@\"\n", executable());
    let script = file(folder, "pasc", script);
    std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
    let settings = Settings {
        executable: script.into(),
        ..single()
    };
    replay(&settings, HARMLESS)
}

#[track_caller]
fn assert_outcome(run: &Run, outcome: Outcome, says: &str) {
    assert!(
        run.outcome == outcome && run.to_string().contains(says),
        "{run}"
    );
}

#[track_caller]
fn assert_harmless(run: &Run) {
    assert!(!run.outcome.is_failure(), "{run}");
}

/// Runs a campaign, and checks that no fault did harm. `None` if it has only replayed a fault.
fn sample(settings: &Settings, samples: usize) -> Option<Report> {
    if let Ok(fault) = env::var("PASC_REPLAY") {
        assert_harmless(&replay(settings, &fault));
        return None;
    }
    let report = campaign::run(settings, samples).unwrap();
    println!("{samples} faults: {:?}", report.outcomes());
    let failures = report.runs.iter().filter(|run| run.outcome.is_failure());
    let failures = Vec::from_iter(failures.map(Run::to_string));
    assert!(
        failures.is_empty(),
        "to repeat a fault, run this test with PASC_REPLAY=FAULT:\n{}",
        failures.join("\n")
    );
    assert_eq!(report.runs.len(), samples);
    Some(report)
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_single_node_keeps_what_it_acknowledged() {
    as_root(|| {
        let Some(report) = sample(&single(), if is_full() { 1_000 } else { 80 }) else {
            return;
        };
        let schedules = || report.runs.iter().map(|run| &run.fault.schedule);
        for thread in ["main", "log"] {
            let is_hit = schedules().any(|schedule| schedule.moment.thread == thread);
            assert!(is_hit, "{thread}");
        }
        for activity in ["write", "compact"] {
            let is_hit = schedules().any(|schedule| schedule.activity.name() == activity);
            assert!(is_hit, "{activity}");
        }
        let has_effect = |run: &Run| run.outcome != Outcome::NoEffect;
        assert!(report.runs.iter().any(has_effect));
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_member_keeps_what_it_acknowledged() {
    as_root(|| {
        let settings = Settings {
            is_member: true,
            ..single()
        };
        sample(&settings, if is_full() { 500 } else { 15 });
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_service_loses_nothing_during_deploys_copies_and_healing() {
    as_root(|| {
        let settings = Settings {
            is_member: true,
            is_service: true,
            ..single()
        };
        sample(&settings, if is_full() { 400 } else { 4 });
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_replay_flips_the_bit_that_it_names() {
    as_root(|| {
        assert_outcome(&replay(&single(), HARMLESS), Outcome::NoEffect, "");
        let wild_stack = "4:write:main:epoll_wait:1:after:rsp:50:kill";
        assert_outcome(&replay(&single(), wild_stack), Outcome::Recovered, "");
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_restarts_when_its_log_thread_vanishes() {
    as_root(|| {
        // The flip turns `clone` into `exit`.
        let run = replay(&single(), "4:compact:log:clone:1:before:rax:2:kill");
        assert_outcome(&run, Outcome::Recovered, "");
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_write_that_returns_early_is_not_acknowledged() {
    as_root(|| {
        // These calls open the mark again, just before a batch is written. Which register holds a result depends on the compiler.
        for register in ["rbx", "rbp", "r12", "r13", "r14", "r15"] {
            for call in 25..=28 {
                let fault = format!("8:compact:log:openat:{call}:after:{register}:0:crash");
                assert_harmless(&replay(&single(), &fault));
            }
        }
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_that_saves_nothing_loses_writes() {
    as_root(|| {
        let line = r#"[ $1 = node ] && set -- "$@" --set 'process.store.durability="none"'"#;
        let run = replay_after(&folder("lost"), line);
        let says = "11 of 11 acknowledged writes are missing";
        assert_outcome(&run, Outcome::Lost, says);
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_value_that_changes_in_a_restart_is_wrong() {
    as_root(|| {
        let folder = folder("wrong");
        let source = content("tests/faults/host/store.pasc")
            + "message Booted {}\non Booted { for key in values.keys() { values[key] = b\"other\" } }\n";
        let source = file(&folder, "changing.pasc", source);
        let line = format!("[ $1 = build ] && set -- build '{source}' $3 $4");
        let run = replay_after(&folder, &line);
        assert_outcome(&run, Outcome::Wrong, "a read returned");
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_damaged_directory_cannot_start() {
    as_root(|| {
        let line = "for log in data/*/log-*; do [ -e $log ] && echo damaged > $log; done";
        let run = replay_after(&folder("damaged"), line);
        assert_outcome(&run, Outcome::CannotStart, "the node exited 5");
    });
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_that_never_answers_hangs() {
    // The campaign waits for 45 s.
    if is_full() {
        as_root(|| {
            let run = replay_after(&folder("hung"), "[ -e data ] && kill -STOP $$");
            assert_outcome(&run, Outcome::Hung, "no answer");
        });
    }
}

#[test]
#[ignore = "second tier: needs namespaces and ptrace"]
fn a_node_cannot_reach_other_files_or_processes() {
    as_root(|| {
        let folder = folder("confined");
        let outside = file(&folder, "outside", "intact");
        let mut other = Command::new("sleep").arg("600").spawn().unwrap();
        let id = other.id();
        let line = format!("echo changed > '{outside}' || kill -KILL {id} || echo both refused");
        let run = replay_after(&folder, &line);
        let has_ended = other.try_wait().unwrap().is_some();
        other.kill().and_then(|()| other.wait()).unwrap();
        assert!(!has_ended);
        assert_eq!(content(&outside), "intact");
        assert_harmless(&run);
        assert!(run.to_string().contains("both refused"), "{run}");
    });
}
