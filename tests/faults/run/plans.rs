//! Bits that flip in the plan of one side: which column or key fills a field, and how its value is converted.

use super::{Aim, flip_byte, wait_until_blocked};
use crate::common::{Ran, assert_has, command, file, folder};
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

const PROGRAM: &str = r#"message Row { amount: int, at: duration, fee: option<int>, limit: int = 7654321 }
on Row(m) { reply m }
"#;
/// The index of the column `amount`. Few other words in memory have this value.
const COLUMN: usize = 322;
const TIME: &str = "2030-01-31T08:00:00Z";
const TIME_MICROS: i64 = 1_896_076_800_000_000;

/// The first record makes the plan, and the next one relies on it.
struct Input {
    options: &'static [&'static str],
    first: String,
    next: String,
}

/// Flips one copy between the two records. Gives `None` if there are not that many copies.
fn run(program: &str, input: &Input, aim: Aim, copy: usize) -> Option<Ran> {
    let mut command = command(&["run", program, "--trace=-", "--as=Row", "--output=bodies"]);
    let piped = command.args(input.options).stdin(Stdio::piped());
    let piped = piped.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(input.first.as_bytes()).unwrap();
    let mut out = BufReader::new(child.stdout.as_mut().unwrap());
    out.read_line(&mut String::new()).unwrap();
    wait_until_blocked(&child);
    let is_hit = flip_byte(&child, " rw-p ", aim, copy);
    stdin.write_all(input.next.as_bytes()).unwrap();
    drop(stdin);
    let ran = Ran::of(child.wait_with_output().unwrap());
    is_hit.then_some(ran)
}

/// No flip may change the output, and each side must have a copy that is in use.
#[track_caller]
fn check_every_copy(input: &Input, aim: Aim) {
    const RIGHT: &str =
        r#"{"amount": 322, "at": "2030-01-31T08:00:00Z", "fee": null, "limit": 7654321}"#;
    let name = format!("flips_{}", crc32fast::hash(aim.needle));
    let program = file(&folder(&name), "echo.pasc", PROGRAM);
    let count_detected = || {
        let runs = (0..).map_while(|copy| run(&program, input, aim, copy));
        let mut detected = 0;
        for ran in runs {
            // A damaged argument is noticed only after the right output.
            let is_stopped = ran.code == 4 && ran.out.is_empty();
            assert!(is_stopped || ran.out.trim_end() == RIGHT, "{ran:?}");
            if ran.code != 0 {
                assert_has(&ran.err, "corruption detected");
            }
            detected += usize::from(is_stopped);
        }
        detected
    };
    // The layout of the heap varies from run to run, so a sweep can hit one copy twice and miss another.
    let hits_both_sides = (0..5).any(|_| count_detected() >= 2);
    assert!(hits_both_sides, "{}", aim.needle.escape_ascii());
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_damaged_plan_of_a_table_ends_the_run() {
    let names = String::from_iter((0..COLUMN).map(|index| format!("c{index},")));
    let cells = String::from_iter((0..COLUMN).map(|index| format!("{index},")));
    let row = format!("{cells}{COLUMN},{TIME},77770,\n");
    let input = Input {
        options: &["--delimiter=,", "--skip-lines=0", "--null=77770"],
        first: format!("{names}amount,at,fee,limit\n{row}"),
        next: row,
    };
    // Unaligned, these bytes also match any word with the value 1 that follows the right byte.
    let column = Aim {
        needle: &COLUMN.to_le_bytes(),
        index: 1,
        alignment: align_of::<usize>(),
    };
    check_every_copy(&input, column);
    // A setting, the last time, and an encoded default.
    check_every_copy(&input, Aim::at(b"77770", 4));
    check_every_copy(&input, Aim::at(&TIME_MICROS.to_le_bytes(), 0));
    check_every_copy(&input, Aim::at(&7_654_321_i64.to_le_bytes(), 0));
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_damaged_key_that_was_learned_ends_the_run() {
    // The flip turns the key of the first record into that of the next one.
    let input = Input {
        options: &["--allow=absent-key"],
        first: format!(r#"{{"amount": 1, "at": "{TIME}", "LIMIT": 1}}"#) + "\n",
        next: format!(r#"{{"amount": 322, "at": "{TIME}", "LIMIU": 1}}"#) + "\n",
    };
    check_every_copy(&input, Aim::at(b"LIMIT", 4));
}
