//! A job never starts empty by accident, and never touches a state that is not its own.

use super::*;

#[test]
fn only_the_first_run_starts_empty_and_only_if_asked() {
    let desk = Desk::books("new");
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing("run --new-state", 5, &["the state exists"]);
    desk.must("run");
    desk.remove("books.state");
    for line in ["run", "run --new-state", "run --dry-run"] {
        desk.changes_nothing(line, 5, &["`pasc history rebuild` builds the state again"]);
    }
    desk.remove_history();
    desk.changes_nothing("run", 5, &["add `--new-state`"]);
    desk.changes_nothing("run --new-state --dry-run", 0, &["dry run"]);
    desk.set(&format!("{}{OUTPUTS}", BOOKS.replace("state = ", "# ")));
    desk.changes_nothing("run --new-state", 2, &["needs a job file with"]);
}

#[test]
fn a_state_of_another_job_kind_or_format_is_left_alone() {
    let desk = Desk::books("foreign");
    desk.pay("in/2.csv", "bob,1");
    desk.copy("pasc.toml", "other.pasc.toml");
    desk.changes_nothing(
        "run --job other.pasc.toml",
        5,
        &["state of the job file pasc.toml"],
    );

    let mut newer = desk.bytes("books.state");
    newer[4] = 5;
    let end = 16 + u64::from_le_bytes(newer[8..16].try_into().unwrap()) as usize;
    let crc = crc32fast::hash(&newer[..end]);
    newer[end..end + 4].copy_from_slice(&crc.to_le_bytes());
    for (bytes, why) in [
        (&newer[..], "a newer version"),
        (TOTALS.as_bytes(), "damaged"),
        (b"", "damaged"),
    ] {
        desk.write("books.state", bytes);
        desk.changes_nothing("run", 5, &[why]);
        desk.changes_nothing("run --new-state", 5, &["the state exists"]);
    }
    desk.remove_history();
    desk.write("books.state", TOTALS);
    desk.changes_nothing("run", 5, &["not the state of a job"]);
}

#[test]
fn every_damaged_byte_and_every_cut_is_noticed() {
    let desk = Desk::books("damaged");
    let sound = desk.bytes("books.state");
    let path = desk.0.join("books.state");
    assert!(pasc_job::books::state::read(&path).is_ok());
    for index in 0..sound.len() {
        let mut flipped = sound.clone();
        flipped[index] ^= 1 << (index % 8);
        for bytes in [&flipped, &sound[..index]] {
            desk.write("books.state", bytes);
            let failed = pasc_job::books::state::read(&path).err().unwrap();
            assert_has(failed.text.plain(), "the state is damaged");
        }
    }
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing("run", 5, &["the state is damaged", "pasc history rebuild"]);
    desk.changes_nothing("dump books.state", 5, &["the state is damaged"]);
}

#[test]
fn settings_that_contradict_a_state_are_refused_with_their_line() {
    let desk = Desk::books("settings");
    desk.changes_nothing(
        "run --advance 1d",
        2,
        &["only a `[test]` can have `advance`"],
    );
    for (settings, problem) in [
        (
            format!("advance = '1d'\n{BOOKS}"),
            "pasc.toml:3: with a state",
        ),
        (
            BOOKS.replace("books.state", "in/books.state"),
            "pasc.toml:2: the state is also an input",
        ),
        (
            format!("{BOOKS}[output.Total]\nfile = 'books.state'\nformat = 'csv'"),
            "pasc.toml:7: this file holds",
        ),
        (
            format!(
                "{}[output.Total]\nfile = '{{run}}.csv'",
                BOOKS.replace("state = ", "# ")
            ),
            "pasc.toml:7: only a job with a `state`",
        ),
        (
            format!("{BOOKS}state = 'other.state'"),
            "pasc.toml:6: `state` belongs at the top",
        ),
    ] {
        desk.set(&settings);
        desk.changes_nothing("run", 2, &[problem]);
    }
}

#[test]
fn tests_start_empty_and_questions_start_from_the_state() {
    let desk = Desk::books("readers");
    desk.set(&format!(
        "{BOOKS}{OUTPUTS}[test.first]\ninput = 'in/1.csv'\nadvance = '1d'"
    ));
    desk.changes_nothing("test --accept", 0, &[]);
    assert_has(&desk.text("tests/first.expected.jsonl"), "{\"rows\": 3}");
    desk.pay("in/2.csv", "bob,1");
    let ran = desk.changes_nothing("run --explain 2", 0, &[]);
    assert_has(&ran.out, "totals[\"bob\"]: 2 -> 3");
    assert_has(
        &desk.changes_nothing("run --changes rows", 0, &[]).out,
        "3 -> 4",
    );
    assert_has(
        &desk.changes_nothing("run --dry-run", 0, &[]).out,
        "bob,3.00",
    );
    desk.must("run");
    let ran = desk.changes_nothing("history show 2 --explain 2", 0, &[]);
    assert_has(&ran.out, "rows: 3 -> 4");
}

#[test]
fn each_way_out_of_a_damaged_state_counts_every_row_once() {
    let desk = Desk::books("ways_out");
    desk.copy("books.state", "backup");
    desk.pay("in/2.csv", "bob,1");
    desk.must("run");
    let books = || (desk.rows(), desk.text("totals.csv"));
    let right = books();
    for (bytes, problem) in [
        (Vec::new(), "is damaged"),
        (desk.bytes("backup"), "an old copy"),
    ] {
        desk.write("books.state", bytes);
        desk.changes_nothing("run", 5, &[problem, "pasc history rebuild"]);
        desk.must("history rebuild");
        assert_eq!(books(), right, "{problem}");
    }
    desk.changes_nothing(
        "run --new-state",
        5,
        &["move the state and books.history away"],
    );
    desk.remove_history();
    desk.write("books.state", "");
    desk.changes_nothing("run", 5, &["move it away and run the job on all files"]);
    desk.remove("books.state");
    desk.must("run --new-state");
    assert_eq!(books(), right);
}

#[test]
fn a_result_with_other_columns_stays_until_it_is_moved_away() {
    let desk = Desk::books("other_columns");
    desk.pay("in/2.csv", "bob,1");
    desk.write("totals.csv", "day,weight\n1,2\n");
    desk.changes_nothing("run", 2, &["which you no longer need, move it away"]);
    desk.remove("totals.csv");
    desk.must("run");
    assert_has(&desk.text("totals.csv"), "bob,3.00");
}
