//! Whatever `pasc test` finds is checked or reported.

use super::*;

const TEST: &str = "[test.small]\ninput = { pay = 'small.csv' }\nparam = { fee = 1 }\n";

#[test]
fn a_bare_test_checks_all_of_a_job_and_commits_nothing() {
    let desk = Desk::sums("tested");
    desk.write("small.csv", "who,amount\neve,5\nnobody,1\n");
    desk.set(&format!("{INPUT}{OUTPUTS}{TEST}"));
    desk.write(
        "other.pasc.toml",
        format!("program = 'main.pasc'\n{INPUT}[test.small]\n"),
    );
    desk.fails(
        "test",
        3,
        &[
            "tests/small.expected.jsonl does not exist",
            "no listing yet",
        ],
    );
    desk.must("test --accept");
    assert_has(
        &desk.text("tests/small.expected.jsonl"),
        "a payer needs a name",
    );
    assert_has(&desk.text("tests/other.small.expected.jsonl"), "ann");
    assert_has(&desk.must("test").err, "2 traces passed");
    assert_has(&desk.must("test small.csv --explain end").out, "amount: 4");
    assert!(!desk.has("totals.csv") && !desk.has("out"));

    desk.set(&format!("{INPUT}{}", TEST.replace("fee = 1", "fee = 2")));
    desk.fails("test", 1, &["differs from tests/small.expected.jsonl"]);
    desk.set(INPUT);
    desk.fails(
        "test",
        1,
        &["tests/small.expected.jsonl: no trace belongs to it"],
    );
    desk.set(&format!("ignore = ['tests/small.expected.jsonl']\n{INPUT}"));
    assert_has(&desk.must("test").err, "has no `[test]`");
}

#[test]
fn a_doubt_keeps_a_test_from_being_accepted() {
    let desk = Desk::sums("doubted_test");
    desk.write("small.csv", "");
    desk.set(&format!("{INPUT}{TEST}"));
    desk.fails("test --accept", 1, &["allow = [\"empty-file\"]"]);
    assert!(!desk.has("tests/small.expected.jsonl"));
}

/// A project without a job file, with a saved trace and listing.
fn project(name: &str) -> Desk {
    let desk = Desk::new(&format!("job_{name}"), SUMS);
    desk.write("trace.csv", PAYMENTS);
    desk.must("run main.pasc --trace trace.csv --as Pay --expect expected.jsonl --accept");
    desk.must("listing --accept");
    desk
}

#[test]
fn skipped_snapshots_are_counted() {
    let desk = project("skipped");
    for path in ["", "main.pasc"] {
        let ran = desk.must(&format!("test {path} --junit report.xml"));
        assert_has(
            ran.summary(),
            "skipped 1 trace and 1 listing, which `--all` checks",
        );
        assert_has(
            &desk.text("report.xml"),
            r#"tests="2" skipped="2" failures="0" errors="0""#,
        );
    }
    assert!(!desk.must("test --all").err.contains("skipped"));
}

#[test]
fn a_second_program_hides_no_trace() {
    let desk = project("second");
    desk.write("ping.pasc", "message Ping {}\non Ping(m) { reply m }\n");
    assert_has(&desk.must("test --all main.pasc").err, "ok trace.csv");
    desk.write("trace.csv", PAYMENTS.replace("bob", "eve"));
    desk.fails("test --all main.pasc", 1, &["FAILED trace.csv"]);
    desk.write("copy.pasc", SUMS);
    desk.fails("test --all main.pasc", 2, &["several programs"]);
}

#[test]
fn linked_traces_are_checked_and_other_links_are_named() {
    let desk = project("linked");
    let shared = Desk(crate::common::folder("job_linked_shared"));
    shared.write("may.csv", PAYMENTS);
    std::os::unix::fs::symlink(&shared.0, desk.0.join("traces")).unwrap();
    desk.must("test --accept");
    shared.write("may.csv", PAYMENTS.replace("bob", "eve"));
    desk.fails("test --all", 1, &["FAILED traces/may.csv"]);
    std::fs::rename(desk.0.join("traces"), desk.0.join("data")).unwrap();
    assert_has(&desk.must("test --all").err, "skipped data");
}

#[test]
#[ignore = "second tier: slow"]
fn a_slow_invariant_is_named_once() {
    let invariants = "invariant \"slow\" { sum(1 for _ in 0..100000) > rows }\ninvariant \"quick\" { rows < 301 }\n";
    let desk = Desk::job(
        "slow",
        &format!("{SUMS}{invariants}"),
        &format!("{INPUT}[test.all]\n"),
    );
    desk.write("pay.csv", format!("who,amount\n{}", "ann,1\n".repeat(300)));
    let said = desk.must("test --accept").err;
    assert_eq!(
        said.matches("checking the invariant \"slow\" after")
            .count(),
        1,
        "{said}"
    );
    assert_has(&said, "`final-invariants = true`");
    desk.set(&format!("{INPUT}[test.all]\nfinal-invariants = true\n"));
    assert!(!desk.must("test").err.contains("slow"));
    desk.write("pay.csv", format!("who,amount\n{}", "ann,1\n".repeat(301)));
    desk.fails(
        "test --accept",
        1,
        &["at the end of the run, the invariant \"quick\""],
    );
}
