//! `pasc test`: filter, reports for machines, differences for people, and the watch.

use crate::common::{command, file, folder, pasc, text};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

const PROGRAM: &str = r#"record Vote { ballot: int, value: bytes }
message Ask { n: int }
message Told { votes: map<int, Vote>, list: list<int> }
state { total: int = 0 }
on Ask(m) {
    total += m.n
    reply Told { votes: {n: Vote { ballot: n, value: b"v" } for n in [1, m.n]}, list: [1, m.n] }
}
test "it <adds>" {
    send Ask { n: 2 } from "a"
    expect Told { list: [1, 2] }
    assert total == 2
}
test "deep inside" {
    send Ask { n: 3 } from "a"
    expect Told { votes: {1: Vote { ballot: 1, value: b"w" }, 2: Vote { ballot: 2, value: b"v" }}, list: [1, 4] } to "a"
}
test "in another order" {
    send Ask { n: 3 } from "a"
    send Ask { n: 4 } from "b"
    expect Told to "b"
}
"#;

fn program(name: &str) -> String {
    file(&folder(name), "votes.pasc", PROGRAM)
}

#[test]
fn a_difference_shows_the_innermost_values() {
    let program = program("tester_difference");
    let ran = pasc(&["test", &program, "--mode", "plain"]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    insta::assert_snapshot!(ran.err.replace(&program, "votes.pasc"));
}

#[test]
fn a_filter_picks_tests_by_name() {
    let program = program("tester_filter");
    let ran = pasc(&["test", &program, "--filter", "adds"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(ran.summary(), "1 test passed, 0 failed");
    let ran = pasc(&["test", &program, "--filter", "multiplies"]);
    assert_eq!(ran.code, 2, "{}", ran.err);
    let said = "no test has `multiplies` in its name; there are \"it <adds>\", \"deep inside\"";
    assert!(ran.err.contains(said), "{}", ran.err);
}

#[test]
fn each_test_is_a_json_object() {
    let program = program("tester_json");
    let ran = pasc(&["test", &program, "--json", "--mode", "lockstep"]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    let objects: Vec<serde_json::Value> = ran
        .out
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let outcomes: Vec<_> = objects
        .iter()
        .map(|object| object["outcome"].as_str().unwrap())
        .collect();
    assert_eq!(outcomes, ["passed", "failed", "failed"]);
    assert_eq!(objects[0]["line"], 9);
    assert!(objects.iter().all(|object| object["mode"] == "lockstep"));
    for (more, mode) in [(&[][..], "lockstep"), (&["--mode", "plain"], "plain")] {
        let out = pasc(&[&["test", &program, "--json"], more].concat()).out;
        assert_eq!(out.matches(&format!("\"mode\":\"{mode}\"")).count(), 3);
    }
    assert_eq!(objects[1]["failed_line"], 16);
    assert_eq!(objects[0]["message"], serde_json::Value::Null);
    assert!(
        objects[1]["message"]
            .as_str()
            .unwrap()
            .contains("list[1]: expected 4, got 3")
    );
}

#[test]
fn a_junit_report_holds_every_test_and_every_broken_file() {
    let folder = folder("tester_junit");
    let program = file(&folder, "votes.pasc", PROGRAM);
    let broken = file(&folder, "broken.pasc", "message A { x: itn }\n");
    let junit = text(&folder.join("report.xml"));
    let ran = pasc(&[
        "test", &program, &broken, "--junit", &junit, "--mode", "plain",
    ]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    let report = std::fs::read_to_string(&junit).unwrap();
    let times = report.split("time=\"").skip(1);
    times.for_each(|time| assert!(time.split('"').next().unwrap().parse::<f64>().unwrap() < 60.0));
    let mut shown = report.replace(&text(&folder), "FOLDER");
    for time in report.split("time=\"").skip(1) {
        shown = shown.replace(
            &format!("time=\"{}\"", time.split('"').next().unwrap()),
            "time=…",
        );
    }
    insta::assert_snapshot!(shown);
}

#[test]
fn the_watch_runs_again_after_a_change_and_stops_with_its_input() {
    let folder = folder("tester_watch");
    let program = file(&folder, "votes.pasc", PROGRAM);
    let mut child = command(&[
        "test", &program, "--watch", "--filter", "deep", "--mode", "plain",
    ])
    .stdin(Stdio::piped())
    .stderr(Stdio::piped())
    .spawn()
    .unwrap();
    let stdin = child.stdin.take().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let mut wait_for = |wanted: &str| {
        let found = lines
            .by_ref()
            .map(Result::unwrap)
            .find(|line| line.contains(wanted));
        assert!(found.is_some(), "{wanted} did not come");
    };
    wait_for("0 tests passed, 1 failed");
    wait_for("waiting for changes");
    let mended = PROGRAM
        .replace("b\"w\"", "b\"v\"")
        .replace("2: Vote { ballot: 2", "3: Vote { ballot: 3")
        .replace("[1, 4]", "[1, 3]");
    file(&folder, "votes.pasc", mended);
    wait_for("1 test passed, 0 failed");
    drop(stdin);
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
#[ignore = "second tier: slow"]
fn a_timer_that_sets_itself_again_without_end_fails_its_test() {
    let source = "timer again\nstate { n: int = 0 }\non start { set again in 0s }\n\
                  on timer again { n += 1; set again in 0s }\n\
                  test \"ends\" {\n    start\n    advance 1s\n}\n";
    let program = file(&folder("tester_endless"), "endless.pasc", source);
    let ran = pasc(&["test", &program, "--mode", "plain"]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(ran.err.contains("endless.pasc:7\n"), "{}", ran.err);
    let said = "1000000 timers have fired and more are due";
    assert!(ran.err.contains(said), "{}", ran.err);
}

#[test]
fn without_arguments_the_programs_here_and_below_are_taken() {
    let folder = folder("tester_project");
    // Deeper than people nest folders, as generated code may be.
    let deep = folder.join("x/".repeat(60));
    std::fs::create_dir_all(&deep).unwrap();
    file(&folder, "votes.pasc", PROGRAM);
    file(&deep, "deep.pasc", PROGRAM);
    for (args, code, said) in [
        (
            vec!["test", "--filter", "adds"],
            0,
            "2 tests passed, 0 failed",
        ),
        (vec!["check"], 0, "2 files without errors"),
        (vec!["fmt", "--check"], 0, "2 files, 0 not formatted"),
    ] {
        let output = command(&args).current_dir(&folder).output().unwrap();
        let err = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(code), "{args:?}: {err}");
        assert_eq!(err.lines().last(), Some(said), "{args:?}: {err}");
        assert!(
            args[0] != "test" || err.contains("ok votes.pasc: "),
            "{err}"
        );
    }
}

const SHOP: &str = "tests/language/modules/shop";

#[test]
fn each_test_file_of_a_program_runs_once() {
    let (program, tests) = (format!("{SHOP}/shop.pasc"), format!("{SHOP}/tests"));
    for (paths, passed) in [
        (vec![&*program], 5),
        (vec![SHOP], 5),
        (vec![&tests, &program], 5),
        (vec![&tests], 3),
    ] {
        let ran = pasc(&[&["test"], &paths[..]].concat());
        assert_eq!(
            ran.summary(),
            format!("{passed} tests passed, 0 failed"),
            "{paths:?}"
        );
        assert!(!ran.err.contains("warning"), "{}", ran.err);
    }
}

#[test]
fn a_warning_in_a_module_is_shown_once_and_only_if_it_holds_for_the_program() {
    let folder = folder("warnings_in_modules");
    file(
        &folder,
        "server.pasc",
        "use \"./part.pasc\"\non start { part.used() }",
    );
    let part = file(
        &folder,
        "part.pasc",
        "on start { let spare = 1 }\nproc used() {}\nproc idle() {}",
    );
    let ran = pasc(&["check", "--json", &text(&folder)]);
    let found = ran.out.lines().map(|line| {
        let found: serde_json::Value = serde_json::from_str(line).unwrap();
        assert_eq!(found["file"], part);
        format!("{} {}", found["line"], found["code"])
    });
    assert_eq!(found.collect::<Vec<_>>(), [r#"1 "W0003""#, r#"3 "W0004""#]);
}
