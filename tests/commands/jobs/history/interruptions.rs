//! Each command that changes a history is killed, fails, or has a rival.

use super::super::commit::{faults, stopped_after, traced, waiting_run};
use super::*;
use crate::common::command;
use std::process::Stdio;

/// A command, what it needs first, and the total after it.
type Change = (&'static str, fn(&Desk), u64);

const CHANGES: [Change; 11] = [
    ("run", |desk| desk.order(4, 1000), 3321),
    (
        "run --recount",
        |desk| {
            desk.order(2, 20);
            desk.order(4, 1000)
        },
        3341,
    ),
    (
        "run --recount --in-run 2 --input prices=prices.csv",
        |_| (),
        331,
    ),
    (
        "run --recount=all",
        |desk| {
            desk.write(
                "main.pasc",
                SHOP.replace("factor: int = 1", "factor: int = 2"),
            )
        },
        642,
    ),
    ("history undo", |_| (), 21),
    ("history forget 3", |_| (), 321),
    ("history rebuild --entry 2", |_| (), 21),
    (
        "history rebuild",
        |desk| desk.write("books.state", "damaged"),
        321,
    ),
    (
        "run --new-history",
        |desk| {
            desk.remove_history();
            desk.order(4, 1000)
        },
        3321,
    ),
    (
        "run --new-state",
        |desk| {
            desk.remove_history();
            desk.remove("books.state")
        },
        333,
    ),
    (
        "run",
        |desk| {
            desk.set(&format!("keep-history = '0s'\n{SHOP_JOB}"));
            desk.order(4, 1000)
        },
        3321,
    ),
];

fn writes(call: &str) -> bool {
    let names = [
        "write",
        "pwrite",
        "fsync",
        "fdatasync",
        "rename",
        "unlink",
        "mkdir",
        "fch",
        "ftruncate",
        "flock",
        "copy_file",
    ];
    names.iter().any(|name| call.starts_with(name)) || call.contains("O_CREAT")
}

#[test]
#[ignore = "second tier: needs strace"]
fn after_a_kill_or_an_error_at_any_call_the_same_command_finishes_the_work() {
    for (line, prepare, cents) in CHANGES {
        let desk = Desk::shop("interrupted");
        prepare(&desk);
        let (before, backup) = (desk.saved_cents(), desk.backup());
        let faults = faults(&desk, line, writes);
        let result = desk.cents();
        eprintln!("{line}: {} faults", faults.len());
        for fault in faults {
            desk.restore(&backup);
            let has_succeeded = traced(&desk, line, &fault);
            let found = desk.saved_cents();
            // A recount comes before the run of the new file.
            let is_halfway = line == "run --recount" && found == Some(341);
            assert!(
                found == Some(cents) || !has_succeeded && (found == before || is_halfway),
                "{line}, {fault}: {found:?}"
            );
            if !has_succeeded {
                let again = desk.pasc(line);
                let had_counted = found == Some(cents) && line.starts_with("run");
                assert!(
                    again.code == 0 || had_counted,
                    "{line}, {fault}: {}",
                    again.err
                );
            }
            assert_eq!(
                (desk.saved_cents(), desk.cents()),
                (Some(cents), result),
                "{line}, {fault}"
            );
            let verified = desk.pasc("history verify");
            assert_eq!(verified.code, 0, "{line}, {fault}: {}", verified.err);
        }
    }
}

#[test]
fn no_command_changes_the_books_during_a_run() {
    let desk = Desk::books("history_locked");
    let mut run = waiting_run(&desk, ".books.state.pasc-new");
    for (line, ..) in CHANGES.iter().filter(|(line, ..)| !line.contains("prices")) {
        desk.fails(line, 5, &["another run is writing it"]);
    }
    desk.must("history verify");
    run.kill().unwrap();
    run.wait().unwrap();
}

#[test]
#[ignore = "second tier: slow"]
fn two_commands_at_once_count_as_one_after_the_other() {
    let lines = [
        "run",
        "run --recount --in-run 3 --param fee=5",
        "history undo 3",
        "history forget 2",
        "history rebuild",
    ];
    let desk = Desk::shop("rivals");
    desk.order(4, 1000);
    let backup = desk.backup();
    let start = |line: &str| {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        command
            .current_dir(&desk.0)
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    };
    for pair in lines
        .iter()
        .flat_map(|first| lines.map(|second| [*first, second]))
    {
        let serial = [&[][..], &[0], &[1], &[0, 1], &[1, 0]].map(|order| {
            desk.restore(&backup);
            let mut successes = [false; 2];
            for index in order {
                successes[*index] = desk.pasc(pair[*index]).code == 0;
            }
            (successes, desk.saved_cents())
        });
        for delay_us in (0..20_000).step_by(1000) {
            desk.restore(&backup);
            let first = start(pair[0]);
            std::thread::sleep(std::time::Duration::from_micros(delay_us));
            let successes =
                [first, start(pair[1])].map(|mut child| child.wait().unwrap().success());
            // An undo that comes just after another's commit finishes that one, so both succeed with one effect.
            let is_same_undo = pair == ["history undo 3"; 2] && successes == [true; 2];
            let successes = if is_same_undo {
                [true, false]
            } else {
                successes
            };
            assert!(
                serial.contains(&(successes, desk.saved_cents())),
                "{pair:?}: {successes:?}"
            );
            desk.must("history verify");
        }
    }
}

#[test]
#[ignore = "second tier: needs strace"]
fn a_commit_between_the_looks_of_the_two_sides_is_no_sign_of_corruption() {
    let desk = Desk::shop("overtaken");
    let readers = [
        ("history", "keeps runs 1 to 4"),
        ("history verify", "replayed runs 1 to 5"),
        ("history show 6", "run 6 counted"),
        (
            "run --dry-run --allow nothing-new --two-cores=false",
            "rows,cents\n7,333",
        ),
    ];
    for (day, (line, expected)) in (4..).zip(readers) {
        desk.order(day, 1);
        // The second call finds the end of the first side's listing.
        let reader = stopped_after(&desk, line, "books.history", "getdents64", 2);
        desk.must("run");
        let ran = reader.finish();
        assert_eq!(ran.code, 0, "{line}: {}", ran.err);
        assert_has(&ran.out, expected);
    }
}
