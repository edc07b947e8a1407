//! Things that happen while a run waits for its reader.

use super::{flip, wait_until_blocked};
use crate::common::{assert_has, command, file, folder};
use std::fs::File;
use std::io::Write;
use std::process::{Child, Output, Stdio};

/// Each output has over 2 KiB, so it takes up one of a pipe's 16 pages, and the buffers hold about 30 outputs.
const PROGRAM: &str = r#"message Add { by: int }
message Sum { total: int, note: text }
state { total: int = 0 }
on Add(m) { total += m.by; reply Sum { total, note: "x".repeat(2100) + "after {m.by}\n" } }
"#;

fn line(number: u32) -> String {
    format!(
        "{{\"from\": \"ann\", \"type\": \"Add\", \"body\": {{\"by\": {}}}}}\n",
        70_000 + number
    )
}

/// Runs a long trace, lets something happen while the process waits for its reader, and reads the rest.
fn run(name: &str, format: &str, happens: impl FnOnce(&Child, &str)) -> Output {
    let folder = folder(name);
    let program = file(&folder, "sum.pasc", PROGRAM);
    let trace = file(
        &folder,
        "trace.jsonl",
        String::from_iter((0..2000).map(line)),
    );
    let child = command(&[
        "run",
        &program,
        "--trace",
        &trace,
        "--skip-malformed",
        "--output",
        format,
    ])
    .stdout(Stdio::piped())
    .stderr(Stdio::piped())
    .spawn()
    .unwrap();
    wait_until_blocked(&child);
    happens(&child, &trace);
    child.wait_with_output().unwrap()
}

/// No flip of a text may do harm, and one copy on each side must be in use.
///
/// Each copy is flipped in a run of its own, and the layout of the heap depends on how the compiler's threads take turns. So a sweep
/// can hit one copy twice, and miss another.
fn check_every_copy(name: &str, format: &str, needle: &str) {
    let hits_both_sides = (0..5).any(|_| count_detected_flips(name, format, needle) >= 2);
    assert!(hits_both_sides, "{needle}");
}

/// Flips each copy of a text in turn.
fn count_detected_flips(name: &str, format: &str, needle: &str) -> usize {
    let right = run(name, format, |_, _| {}).stdout;
    let mut detected = 0;
    for copy in 0.. {
        let mut is_hit = false;
        let output = run(name, format, |child, _| {
            is_hit = flip(child, " rw-p ", needle.as_bytes(), copy)
        });
        let said = String::from_utf8_lossy(&output.stderr);
        let failure = pasc_traces::FAILURE_LINE.as_bytes();
        let printed = output
            .stdout
            .strip_suffix(failure)
            .unwrap_or(&output.stdout);
        assert!(right.starts_with(printed), "copy {copy}: {said}");
        match output.status.code() {
            Some(4) => detected += 1,
            code => assert!(
                code == Some(0) && output.stdout == right,
                "copy {copy}: {said}"
            ),
        }
        if !is_hit {
            break;
        }
    }
    detected
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_damaged_input_is_neither_run_nor_skipped() {
    check_every_copy("changed_input", "jsonl", ": 70500");
    check_every_copy("malformed_input", "jsonl", ": 70500}");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_damaged_output_does_not_leave() {
    for format in ["jsonl", "bodies", "csv", "frames"] {
        check_every_copy("output", format, "after 70025");
    }
}

#[test]
fn a_trace_that_shrinks_is_a_damaged_file() {
    let output = run("shrinks", "jsonl", |_, trace| {
        drop(File::create(trace).unwrap())
    });
    assert_eq!(output.status.code(), Some(5));
    assert_has(
        &String::from_utf8_lossy(&output.stderr),
        "the file became shorter",
    );
}

#[test]
fn a_trace_may_grow() {
    let append = |_: &Child, trace: &str| {
        File::options()
            .append(true)
            .open(trace)
            .unwrap()
            .write_all(line(0).as_bytes())
            .unwrap()
    };
    let output = run("grows", "jsonl", append);
    assert_eq!(output.status.code(), Some(0));
    assert_has(
        &String::from_utf8_lossy(&output.stderr),
        "handled 2001, sent 2001",
    );
}
