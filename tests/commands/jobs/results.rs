//! Result files, and which runs may replace them.

use super::*;
use std::os::unix::fs::PermissionsExt;

#[test]
fn each_type_goes_to_its_file_and_only_a_successful_run_replaces_it() {
    let desk = Desk::sums("results");
    assert_eq!(desk.must("run").out, "");
    for (rows, code) in [("eve,1\nnobody,1\n", 3), ("eve,1\nbob,lots\n", 5)] {
        desk.write("pay.csv", format!("who,amount\n{rows}"));
        desk.fails("run", code, &["did not write totals.csv, out/count.jsonl"]);
        assert_eq!(desk.text("totals.csv"), TOTALS);
        assert_eq!(desk.text("out/count.jsonl"), "{\"rows\": 3}\n");
        desk.assert_no_draft();
    }
    desk.write("pay.csv", "who,amount\neve,0.125\n");
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), "who,amount\neve,0.125\n");
    desk.write("pay.csv", "who,amount\n");
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), "who,amount\n");
}

#[test]
fn other_types_go_to_stdout_and_a_file_can_have_checksums() {
    let desk = Desk::sums("checked");
    desk.set(&format!(
        "stdout = 'csv'\n{INPUT}[output.Total]\nfile = 'totals.csv'\nchecksums = true\n"
    ));
    assert_eq!(desk.must("run").out, "rows\n3\n");
    assert_has(
        &desk.must("verify totals.csv").err,
        "complete and unchanged",
    );
}

#[test]
fn only_listed_options_commit() {
    let desk = Desk::sums("dry");
    for option in [
        "--until 9",
        "--null NA",
        "--state",
        "--seed 1",
        "--mode plain --mode hardened",
    ] {
        desk.fails(&format!("run {option}"), 2, &["add `--dry-run`"]);
        let ran = desk.must(&format!("run {option} --dry-run"));
        assert_has(&ran.out, TOTALS);
        assert_has(&ran.err, "dry run");
    }
    desk.fails("run --checksums", 2, &["`--checksums`"]);
    for line in [
        "run --output bodies --dry-run",
        "run --explain 2",
        "profile",
        "inject --samples 5",
    ] {
        desk.must(line);
    }
    assert!(!desk.has("totals.csv") && !desk.has("out"));
    desk.must("run --param fee=0 --limit outputs=9 --allow late --repair --stats --color never");
    assert_eq!(desk.text("totals.csv"), TOTALS);
}

#[test]
fn a_result_replaces_no_input_and_no_other_file() {
    let desk = Desk::sums("protected");
    desk.write("other.csv", "day,weather\n1,rain\n");
    std::os::unix::fs::symlink("pay.csv", desk.0.join("link.csv")).unwrap();
    for (input, result, problem) in [
        ("pay.csv", "./out/../pay.csv", "also an input"),
        ("pay.csv", "link.csv", "also an input"),
        ("p*.csv", "paid.csv", "pattern"),
        ("pay.csv", "out/count.jsonl", "the same file"),
        ("pay.csv", "other.csv", "would be overwritten"),
    ] {
        desk.set(&(INPUT.replace("pay.csv", input) + &OUTPUTS.replace("totals.csv", result)));
        desk.fails("run", 2, &[problem]);
    }
    desk.fails("run --trace other.csv", 2, &["also an input"]);
    assert_eq!(desk.text("pay.csv"), PAYMENTS);
}

#[test]
fn a_link_stays_a_link_and_a_private_file_stays_private() {
    let desk = Desk::sums("kept");
    desk.write("real.csv", "");
    let real = desk.0.join("real.csv");
    std::fs::set_permissions(&real, PermissionsExt::from_mode(0o600)).unwrap();
    std::os::unix::fs::symlink("real.csv", desk.0.join("totals.csv")).unwrap();
    desk.must("run");
    assert_eq!(desk.text("real.csv"), TOTALS);
    assert_eq!(real.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn csv_on_stdout_without_a_row_says_how_to_get_its_header() {
    let desk = Desk::new(
        "job_header",
        "message Row { n: int }\non Row(m) when m.n > 1 { reply m }",
    );
    desk.write("rows.csv", "a,n\nx,1\n");
    let run = "run main.pasc --trace rows.csv --as Row --output csv";
    assert_has(&desk.must(run).err, "`--only MESSAGE`");
    assert_eq!(desk.must(&format!("{run} --only Row")).out, "n\n");
}
