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
fn snapshots_are_checked_without_a_job_file_and_for_a_named_program() {
    let desk = project("bare");
    for path in ["", "main.pasc"] {
        let said = desk.must(&format!("test {path}")).err;
        assert_has(&said, "1 trace passed");
        assert_has(&said, "1 listing unchanged");
    }
}

#[test]
fn a_second_program_hides_no_trace() {
    let desk = project("second");
    desk.write("ping.pasc", "message Ping {}\non Ping(m) { reply m }\n");
    assert_has(&desk.must("test main.pasc").err, "ok trace.csv");
    desk.write("trace.csv", PAYMENTS.replace("bob", "eve"));
    desk.fails("test main.pasc", 1, &["FAILED trace.csv"]);
    desk.write("copy.pasc", SUMS);
    desk.fails("test main.pasc", 2, &["several programs"]);
}

#[test]
fn linked_traces_are_checked_and_other_links_are_named() {
    let desk = project("linked");
    let shared = Desk(crate::common::folder("job_linked_shared"));
    shared.write("may.csv", PAYMENTS);
    std::os::unix::fs::symlink(&shared.0, desk.0.join("traces")).unwrap();
    desk.must("test --accept");
    shared.write("may.csv", PAYMENTS.replace("bob", "eve"));
    desk.fails("test", 1, &["FAILED traces/may.csv"]);
    std::fs::rename(desk.0.join("traces"), desk.0.join("data")).unwrap();
    assert_has(&desk.must("test").err, "skipped data");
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

const STEPS: &str = r#"message Start { steps: int }
message Step { left: int }
message Done { total: int }
state { total: int = 0 }
on Start(m) { send self, Step { left: m.steps } }
on Step(m) {
    total += 1
    if m.left > 1 { send self, Step { left: m.left - 1 } } else { send "ann", Done { total } }
}
"#;

#[test]
fn a_test_block_handles_the_messages_to_self_that_it_does_not_take() {
    let desk = Desk::new("job_own_messages", "");
    let test = |steps: &str| {
        desk.write(
            "main.pasc",
            format!("{STEPS}invariant \"few\" {{ total < 9 }}\ntest \"it\" {{\n{steps}\n}}\n"),
        );
        desk.pasc("test")
    };
    for steps in [
        "assert total == 3; expect Done { total: 3 }",
        "assert total == 0; expect Step { left: 3 }; expect nothing",
        "skip Step; assert total == 0",
        "skip all; assert total == 0",
        "expect Done { total: 3 }; send Start { steps: 1 } from \"ann\"; skip all; assert total == 3",
        "skip until Done; expect Done { total: 3 }",
        "send Start { steps: 2 } from \"ann\"; expect Step { left: 3 }; assert total == 2",
    ] {
        let ran =
            test(&format!("send Start {{ steps: 3 }} from \"ann\"; {steps}").replace("; ", "\n"));
        assert_eq!(ran.code, 0, "{steps}: {}", ran.err);
    }
    assert_has(
        &test("send Start { steps: 9 } from \"ann\"").err,
        "\"few\" does not hold",
    );
    assert_has(
        &test("send Start { steps: 3 } from \"ann\"\nexpect Step { left: 2 }").err,
        "expected 2, got 3",
    );
}

#[test]
fn a_doubt_fails_a_test_block() {
    let desk = Desk::new("job_doubt_in_block", "");
    let endless = "state { n: int = 0 }\non Go { attempt { for _ in 0..2000000 { reply Go {} } } else { n = 1 } }";
    for (handlers, said) in [
        (
            "on Go { send self, Day { day: none } }",
            "no handler for `Day`",
        ),
        (
            "on Go { reply Day { day: some(Date { year: 2030, month: 2, day: now / 1d + 31 }.unchecked()) } }",
            "does not exist",
        ),
        (endless, "`attempt` skipped its work"),
    ] {
        let program = format!(
            "use std.date\nmessage Go {{}}\nmessage Day {{ day: option<Date> }}\n{handlers}\n"
        );
        desk.write(
            "main.pasc",
            program + "test \"it\" {\n    send Go {} from \"ann\"\n}\n",
        );
        desk.fails("test", 1, &[said]);
    }
    desk.write(
        "main.pasc",
        desk.text("main.pasc")
            .replace("\"ann\"\n", "\"ann\"\n    expect error\n"),
    );
    desk.must("test");
}

#[test]
fn a_trace_counts_in_any_folder_below_traces_and_no_test_is_a_failure() {
    let desk = Desk::new("job_subfolders", STEPS);
    desk.fails("test", 1, &["found no test"]);
    desk.make_folder("traces/2030");
    desk.write(
        "traces/2030/may.jsonl",
        r#"{"from": "ann", "type": "Start", "body": {"steps": 2}}"#,
    );
    desk.fails(
        "test",
        1,
        &["traces/2030/may.expected.jsonl does not exist"],
    );
    desk.must("test --accept");
    desk.write("main.pasc", STEPS.replace("+=", "-="));
    for path in ["", "main.pasc"] {
        desk.fails(
            &format!("test {path}"),
            1,
            &["FAILED traces/2030/may.jsonl"],
        );
    }
}

#[test]
fn check_test_and_listing_take_a_job() {
    let desk = Desk::sums("chosen");
    let job = format!("program = 'main.pasc'\n{INPUT}[test.all]\n");
    desk.write("month.pasc.toml", job);
    desk.write("broken.pasc", "message {");
    for command in ["check", "listing --accept", "test --accept", "test"] {
        desk.must(&format!("{command} --job month.pasc.toml"));
    }
    desk.write("main.pasc", SUMS.replace("- fee", "- fee - 1"));
    desk.fails("listing --job month.pasc.toml", 1, &["changed: `on Pay`"]);
    desk.fails(
        "test --job month.pasc.toml",
        1,
        &["FAILED tests/month.all", "FAILED main.pasc.listing"],
    );
}
