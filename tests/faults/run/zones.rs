//! Bits that flip in the rules of a time zone.

use super::{flip, wait_until_blocked};
use crate::common::{Ran, assert_has, command, file, folder};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};

const PROGRAM: &str = "message Row { at: duration }\non Row(m) { reply m }\n";
const FIRST: &[u8] = b"{\"at\": \"1990-04-01 12:00\"}\n";
const NEXT: &[u8] = b"{\"at\": \"1990-04-02 12:00\"}\n";
/// The start of Berlin's summer time in 1990.
const CHANGE_SECONDS: i64 = 638_326_800;

fn start() -> Child {
    let program = file(&folder("zone_flips"), "echo.pasc", PROGRAM);
    let mut command = command(&[
        "run",
        &program,
        "--trace=-",
        "--as=Row",
        "--zone=Europe/Berlin",
    ]);
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let child = piped.stderr(Stdio::piped()).spawn().unwrap();
    wait_until_blocked(&child);
    child
}

#[track_caller]
fn assert_next_record_traps(mut child: Child) {
    child.stdin.take().unwrap().write_all(NEXT).unwrap();
    let ran = Ran::of(child.wait_with_output().unwrap());
    assert_eq!((ran.code, &*ran.out), (4, ""), "{}", ran.err);
    assert_has(&ran.err, "corruption detected");
    assert!(!ran.err.contains("sent 2"), "{}", ran.err);
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn damaged_rules_end_the_run() {
    let child = start();
    assert!(flip(&child, " r--p ", b"CEMT", 0));
    assert_next_record_traps(child);

    // Each side has a parsed copy. The flip delays the change by half a year.
    for copy in 0..2 {
        let mut child = start();
        child.stdin.as_mut().unwrap().write_all(FIRST).unwrap();
        let mut reply = String::new();
        let mut out = BufReader::new(child.stdout.as_mut().unwrap());
        out.read_line(&mut reply).unwrap();
        assert_has(&reply, "Row");
        wait_until_blocked(&child);
        assert!(flip(
            &child,
            " rw-p ",
            &CHANGE_SECONDS.to_le_bytes()[..4],
            copy
        ));
        assert_next_record_traps(child);
    }
}
