//! Bits that flip in the constants of a run while it waits for input.

use super::{flip, wait_until_blocked};
use crate::common::{Ran, assert_has, command, file, folder};
use std::io::Write;
use std::process::{Child, Stdio};

/// An `int` and a length of time are printed without a table, but the digits of a point in time come from one.
const PROGRAM: &str = "message Pay { cents: int, price: float, wait: duration, due: duration }\non Pay(m) { reply m }\n";
const BODY: &str =
    r#"{"cents": 4300, "price": 19.99, "wait": "43s", "due": "2030-01-01T00:00:43Z"}"#;

fn start(name: &str, options: &[&str]) -> Child {
    let program = file(&folder(name), "echo.pasc", PROGRAM);
    let mut command = command(&[
        "run",
        &program,
        "--trace=-",
        "--skip-malformed",
        "--output=bodies",
    ]);
    let child = command
        .args(options)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_until_blocked(&child);
    child
}

/// In `plain` mode, nothing else could notice the damage.
#[test]
#[ignore = "second tier: needs ptrace"]
fn a_damaged_table_changes_no_number() {
    let powers = [1e0_f64, 1e1, 1e2].map(f64::to_le_bytes).concat();
    let line = format!(r#"{{"from": "ann", "type": "Pay", "body": {BODY}}}"#);
    for table in [&b"383940414243"[..], &powers] {
        for (options, input) in [
            (&["--mode=plain"][..], &*line),
            (&["--mode=plain", "--as=Pay"], BODY),
        ] {
            // Other systems' short numbers are read without a table.
            let with_exponent = input.replace("19.99", "1999e-2");
            let mut detected = 0;
            for copy in 0.. {
                let mut child = start("tables", options);
                let is_hit = flip(&child, " r--p ", table, copy);
                child
                    .stdin
                    .take()
                    .unwrap()
                    .write_all(format!("{input}\n{with_exponent}\n").as_bytes())
                    .unwrap();
                let ran = Ran::of(child.wait_with_output().unwrap());
                assert!(ran.out.lines().all(|line| line == BODY), "{}", ran.out);
                assert!(ran.code == 4 || ran.out.lines().count() == 2, "{}", ran.err);
                detected += usize::from(ran.err.contains("a number was converted wrongly"));
                if !is_hit {
                    break;
                }
            }
            assert!(detected > 0, "no table was in use with {options:?}");
        }
    }
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn any_damaged_constant_ends_a_run_while_it_waits_and_before_it_exits() {
    for keeps_waiting in [true, false] {
        let mut child = start("constant", &["--checksums"]);
        assert!(flip(&child, " r--p ", b"a Parquet file", 0));
        let _stdin = child.stdin.take().filter(|_| keeps_waiting);
        let ran = Ran::of(child.wait_with_output().unwrap());
        assert_eq!((ran.code, &*ran.out), (4, ""), "{}", ran.err);
        assert_has(&ran.err, "doubtful");
    }
}
