//! What makes an accepted trace fail, and what does not.

use super::{Project, RUN, deposit, marked, show};
use crate::common::assert_has;

#[test]
fn a_new_field_a_longer_error_and_a_wrong_state_fail() {
    let project = Project::bank(
        "exact_fails",
        &[deposit("ann", 30), show("ann"), deposit("bob", -25)],
    );
    project.accept("");
    insta::assert_snapshot!(project.read("expected.jsonl"));
    project.expect(RUN, 0);
    for (old, new, code, shown) in [
        (
            "Balance { cents: int }",
            "Balance { cents: int, currency: text = \"EUR\" }",
            1,
            "body.currency was not expected",
        ),
        ("{-m.cents}", "{-m.cents}00", 3, "owes 2500"),
        (
            "log.push(m.cents)",
            "log.push(-m.cents)",
            1,
            "element: expected 30, got -30",
        ),
        (
            "    log: list<int>",
            "    log: list<int>\n    calls: int = 0",
            1,
            r#"+ {"state": "calls", "value": 0}"#,
        ),
        (
            "    log.push",
            "    set reminder(sender) in 1h\n    log.push",
            1,
            "timer reminder(",
        ),
    ] {
        project.edit(old, new);
        assert_has(&project.expect(RUN, code), shown);
    }
}

#[test]
fn edits_without_effects_pass() {
    let trace = [deposit("ann", 30), show("ann"), show("bob")];
    let project = Project::bank("exact_passes", &trace);
    project.accept("");
    for (old, new) in [
        ("message Show {}", "message Show { detailed: bool = false }"),
        (
            "    accounts: map<address, int>\n    log: list<int>",
            "    log: list<int>\n    accounts: map<address, int>",
        ),
    ] {
        project.edit(old, new);
        assert!(!project.expect(RUN, 0).contains("note"));
    }
    project.write("trace.jsonl", &(deposit("eve", 1) + &trace.concat()));
    assert_has(&project.expect(RUN, 0), "have the same effects");
    project.accept("");
    assert_has(&project.read("expected.jsonl"), "eve");
}

#[test]
fn an_output_cannot_move_to_another_input() {
    let project = Project::bank("exact_moves", &vec![deposit("ann", 1); 5]);
    let alarm = |count| {
        format!("log.push(m.cents)\n    if log.len() == {count} {{ reply Balance {{ cents: 0 }} }}")
    };
    project.edit("log.push(m.cents)", &alarm(3));
    project.accept("");
    project.edit("log.push(m.cents)", &alarm(4));
    let said = project.expect(RUN, 1);
    assert!(
        said.contains("trace.jsonl:3: ") && said.contains("trace.jsonl:4: "),
        "{said}"
    );

    let timer = |delay| format!("set reminder(sender) in {delay}\n    log.push");
    project.edit("log.push", &timer("1h"));
    project.accept(" --advance 1d");
    project.edit("log.push", &timer("2h"));
    assert_has(
        &project.expect(RUN, 1),
        "event.at: expected \"1h\", got \"2h\"",
    );
}

#[test]
fn an_inserted_input_marks_only_what_it_affects() {
    let mut trace = Vec::from_iter((1..300).flat_map(|number| {
        [
            deposit(&format!("u{number}"), 5),
            show(&format!("u{number}")),
        ]
    }));
    let project = Project::bank("exact_inserted", &trace);
    project.edit(
        "    log.push(m.cents)",
        "    set reminder(sender) in 1h\n    log.push(m.cents)",
    );
    project.accept("");
    trace.insert(101, deposit("u51", 2));
    project.write("trace.jsonl", &trace.concat());
    insta::assert_snapshot!(project.expect(RUN, 1));
}

#[test]
fn many_differences_mark_no_equal_line() {
    let trace = Vec::from_iter((1..1600).flat_map(|cents| [deposit("ann", cents), show("ann")]));
    let project = Project::bank("exact_many", &trace);
    project.edit("cents: accounts[sender]", "cents: log.len() % 2");
    project.accept("");
    project.edit(
        "cents: accounts[sender]",
        "cents: if log.len() % 4 == 1 { 0 } else { log.len() % 2 }",
    );
    let said = project.expect(&format!("{RUN} --full"), 1);
    assert_eq!(marked(&said).len(), 800);
    assert_has(&project.expect(RUN, 1), "more inputs; `--full` shows all");
}

#[test]
fn a_large_variable_has_a_digest() {
    let project = Project::bank("exact_digest", &[deposit("ann", 1)]);
    let fill = |last| format!("for n in 0..70000 {{ log.push(n) }}\n    log.push({last})");
    project.edit("log.push(m.cents)", &fill(1));
    project.accept("");
    assert_eq!(project.read("expected.jsonl").lines().count(), 4);
    project.edit("log.push(m.cents)", &fill(2));
    assert_has(&project.expect(RUN, 1), "= digest: expected");
}

#[test]
fn a_broken_invariant_fails_an_exact_file_and_a_loose_one() {
    let project = Project::bank("exact_invariant", &[deposit("ann", 1), deposit("ann", 9)]);
    project.accept("");
    let saved = project.read("expected.jsonl");
    // The final state is the same, and the invariant holds again by then.
    project.edit("+ m.cents - fee", "+ (if m.cents == 1 { -1 } else { 11 })");
    let broken = "trace.jsonl:1: after Deposit { cents: 1 } from \"ann\", the invariant \"nobody is in debt\" does not hold";
    for command in [RUN, "test trace.jsonl", "test --accept"] {
        assert_has(&project.expect(command, 1), broken);
    }
    assert_eq!(project.read("expected.jsonl"), saved);
    project.write("expected.jsonl", "");
    assert_has(&project.expect(RUN, 1), broken);
}

#[test]
fn an_invariant_that_reaches_a_limit_is_named() {
    let project = Project::bank("exact_limit", &[deposit("ann", 1)]);
    project.edit(
        "invariant",
        "invariant \"slow\" { sum(n for n in 0..100000) > 0 }\ninvariant",
    );
    let said = project.expect(&format!("{RUN} --accept --limit instructions=1000"), 1);
    assert_has(&said, "the invariant \"slow\" is no longer checked");
}

#[test]
fn another_order_of_entries_is_named() {
    let project = Project::bank("exact_order", &[deposit("ann", 1), deposit("bob", 1)]);
    project.accept("");
    project.write("trace.jsonl", &(deposit("bob", 1) + &deposit("ann", 1)));
    assert_has(&project.expect(RUN, 1), "its entries in another order");
}
