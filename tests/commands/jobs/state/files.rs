//! Which files a run with a state reads.

use super::*;
use crate::commands::files::gzip;
use crate::common::command;
use std::io::Write;
use std::process::Stdio;

fn piped(desk: &Desk, text: &str, options: &[&str]) -> Ran {
    let mut run = command(&[&["run", "--trace", "-"], options].concat());
    let run = run.current_dir(&desk.0).stdin(Stdio::piped());
    let mut child = run
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(text.as_bytes())
        .unwrap();
    Ran::of(child.wait_with_output().unwrap())
}

#[test]
fn a_known_file_is_skipped_however_it_is_named_or_packed() {
    let desk = Desk::books("known");
    desk.pay("in/2.csv", "bob,1");
    assert_has(
        &desk.must("run").err,
        "skipped 1 file that the state has already: in/1.csv",
    );
    desk.write("in/1.csv.gz", gzip(PAYMENTS));
    desk.remove("in/1.csv");
    desk.pay("in/3.csv", "bob,4");
    let ran = desk.must("run --trace ./in/1.csv.gz in/../in/2.csv in/3.csv");
    assert_has(&ran.err, "skipped 2 files");
    assert_eq!(desk.text("totals.csv"), "who,amount\nann,1.80\nbob,7.00\n");

    // Renaming the input must not make its files new.
    desk.set(&format!(
        "{}{OUTPUTS}",
        BOOKS.replace("input.pay", "input.bank")
    ));
    desk.changes_nothing("run", 1, &["skipped 3 files", "nothing new"]);
}

#[test]
fn a_run_with_nothing_new_writes_nothing_even_if_that_is_allowed() {
    let desk = Desk::books("nothing_new");
    desk.write("totals.csv", "who,amount\n");
    desk.changes_nothing("run", 1, &["allow = [\"nothing-new\"]"]);
    let ran = desk.changes_nothing(
        "run --allow nothing-new",
        0,
        &["warning: there is nothing new"],
    );
    assert_eq!(ran.out, "");
    let ran = desk.changes_nothing("run --allow nothing-new --dry-run", 0, &[]);
    assert_has(&ran.out, TOTALS);
}

#[test]
fn known_content_never_counts_again() {
    let desk = Desk::books("copied");
    desk.write("in/2.csv", gzip(PAYMENTS));
    desk.pay("in/3.csv", "bob,1");
    desk.pay("in/4.csv", "bob,1");
    let places = "in/2.csv:2: this record was already counted, from in/1.csv in run 1";
    desk.changes_nothing("run", 1, &[places, "Pay { who: \"ann\", amount: 1.5 }"]);
    let ran = desk.must("run --allow copied-file");
    assert_has(&ran.err, "in/4.csv has all records of in/3.csv");
    assert_eq!(desk.rows(), 4);

    assert_has(
        &piped(&desk, PAYMENTS, &[]).err,
        "stdin:2: this record was already counted",
    );
    for (text, code, rows) in [
        ("eve,1", 0, 5),
        ("eve,2", 0, 6),
        ("eve,1", 1, 6),
        ("eve,2\neve,3", 1, 6),
    ] {
        let ran = piped(&desk, &format!("who,amount\n{text}\n"), &[]);
        assert_eq!((ran.code, desk.rows()), (code, rows), "{}", ran.err);
    }
    let ran = piped(&desk, PAYMENTS, &["--allow", "copied-file,nothing-new"]);
    assert_eq!((ran.code, desk.rows()), (0, 6), "{}", ran.err);
}

#[test]
fn a_file_that_was_only_saved_again_is_a_copy() {
    let desk = Desk::books("saved_again");
    desk.set(&format!("{BOOKS}reuses-name = true\n{OUTPUTS}"));
    for text in [
        PAYMENTS.replace('\n', "\r\n"),
        PAYMENTS.replace("ann", "\"ann\""),
        PAYMENTS.trim_end().to_owned(),
        format!("\u{feff}{PAYMENTS}"),
    ] {
        desk.write("in/1.csv", text);
        desk.changes_nothing("run", 1, &["already counted"]);
    }
}

#[test]
fn a_known_name_needs_a_setting_and_must_not_just_grow() {
    let desk = Desk::books("changed");
    desk.pay("in/1.csv", "eve,1");
    desk.changes_nothing(
        "run",
        1,
        &["in/1.csv has changed since run 1", "reuses-name = true"],
    );
    desk.set(&format!("{BOOKS}reuses-name = true\n{OUTPUTS}"));
    desk.must("run");
    for grown in ["eve,1\neve,2", "eve,2\neve,1"] {
        desk.pay("in/1.csv", grown);
        desk.changes_nothing("run", 1, &["from in/1.csv in run 2"]);
    }
    desk.write("in/1.csv", PAYMENTS);
    desk.changes_nothing("run", 1, &["nothing new"]);
    desk.pay("in/1.csv", "eve,2\neve,3");
    desk.must("run");
    assert_eq!(desk.rows(), 6);
}

#[test]
fn a_file_can_grow_under_its_name() {
    let desk = Desk::books("grown");
    desk.write("in/1.csv", PAYMENTS.replace('\n', "\r\n"));
    desk.changes_nothing("run", 1, &["nothing new"]);
    desk.pay("in/1.csv", "bob,2\nann,0.3\nbob,2\nann,1.50");
    assert_has(&desk.must("run").err, "skipped 3 known records in in/1.csv");
    desk.pay("in/1.csv", "bob,2\nann,0.3\neve,1\nann,1.50");
    desk.changes_nothing("run", 1, &["changed-file"]);
    desk.must("run --allow changed-file");
    assert_eq!(desk.rows(), 5);
}

#[test]
fn an_input_may_be_quiet_unless_it_is_required_or_repeats() {
    let desk = Desk::books("quiet");
    let set = |key: &str| {
        let card = format!("[input.card]\nfile = 'card/*.csv'\nas = 'Pay'\n{key}\n");
        desk.set(&format!("{BOOKS}{card}{OUTPUTS}"));
    };
    desk.pay("in/2.csv", "bob,1");
    set("repeats = true");
    desk.changes_nothing("run", 5, &["no file matches"]);
    set("required = true");
    desk.changes_nothing("run", 1, &["quiet-input"]);
    set("");
    assert_has(
        &desk.must("run").err,
        "the input `card` has no file for `card/*.csv`",
    );
    desk.make_folder("card");
    desk.pay("card/1.csv", "eve,1");
    assert_has(
        &desk.must("run").err,
        "the input `pay` has nothing new in `in/*`",
    );
}

#[test]
fn digests_are_taken_again_after_a_change() {
    let desk = Desk::books("relearn");
    desk.set(&format!("{BOOKS}overlap = 'skip'\n{OUTPUTS}"));
    desk.pay("in/2.csv", "bob,2\neve,1");
    desk.must("run");
    desk.write(
        "main.pasc",
        SUMS.replace("Pay { who: text,", "Pay { who: text, line: int = 0,"),
    );
    desk.set(&format!(
        "{BOOKS}overlap = 'skip'\ncolumn = {{ line = '@line' }}\n{OUTPUTS}"
    ));
    desk.pay("in/3.csv", "eve,1\nbob,2\nbob,2");
    desk.remove("in/1.csv");
    desk.must("run");
    assert_eq!(desk.rows(), 5);
    desk.must("history verify");

    desk.must("history undo");
    desk.must("history forget 3");
    desk.changes_nothing("run", 1, &["unlearned-file", "in/1.csv"]);
    desk.write("in/old.csv.gz", gzip(PAYMENTS));
    desk.must("run");
    assert_eq!(desk.rows(), 5);
    desk.must("history verify");
}

#[test]
fn repeated_tables_and_files_without_records_are_not_remembered() {
    let desk = Desk::books("forgotten");
    desk.pay("table.csv", "eve,1");
    desk.set(&format!(
        "{BOOKS}[input.table]\nfile = 'table.csv'\nas = 'Pay'\nrepeats = true\n{OUTPUTS}"
    ));
    desk.changes_nothing("run", 1, &["nothing new"]);
    for quiet in ["in/2.csv", "in/3.csv"] {
        desk.write(quiet, "who,amount\n");
        desk.must("run");
        desk.changes_nothing("run", 1, &["nothing new"]);
    }
    desk.pay("in/3.csv", "bob,1");
    desk.must("run");
    assert_eq!(desk.rows(), 7);
    desk.changes_nothing("run", 1, &["nothing new"]);
    let dump = desk.must("dump books.state").out;
    assert_has(
        &dump,
        "{\"file\": \"in/3.csv\", \"run\": 4, \"records\": 1, \"bytes\": 17, ",
    );
    assert_eq!(dump.matches("\"file\"").count(), 2);
}

#[test]
fn a_file_that_has_failed_is_not_remembered() {
    let desk = Desk::books("failed");
    desk.pay("in/2.csv", "bob,1\nnobody,1");
    desk.changes_nothing(
        "run",
        3,
        &["did not write totals.csv, out/count.jsonl, books.state"],
    );
    desk.pay("in/2.csv", "bob,1");
    desk.must("run");
    assert_eq!(desk.rows(), 4);
}

#[test]
fn a_renamed_folder_or_input_is_not_taken_for_another_account() {
    let desk = Desk::job("state_sources", SUMS, "");
    let set = |name: &str, pattern: &str, source: &str| {
        let input = format!("[input.{name}]\nfile = '{pattern}'\nas = 'Pay'\nsource = '{source}'");
        desk.set(&format!(
            "state = 'books.state'\noverlap = 'skip'\n{input}\n{OUTPUTS}"
        ));
    };
    set("pay", "in/*/*.csv", "folder");
    for (folder, options) in [("in/a", "--new-state"), ("in/b", "")] {
        desk.make_folder(folder);
        desk.pay(&format!("{folder}/1.csv"), "fee,5");
        desk.must(&format!("run {options}"));
    }
    desk.pay("elsewhere.csv", "fee,5");
    desk.changes_nothing("run --trace elsewhere.csv", 1, &["its source is unclear"]);
    std::fs::rename(desk.0.join("in/a"), desk.0.join("in/c")).unwrap();
    desk.changes_nothing("run", 1, &["from in/a/1.csv in run 1"]);
    set("other", "in/c/*.csv", "input");
    desk.changes_nothing("run", 1, &["--count in/c/1.csv"]);
    desk.must("run --count in/c/1.csv");
    assert_eq!(desk.rows(), 3);
}
