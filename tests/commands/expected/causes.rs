//! `--explain`, `--changes`, and the inputs that differences and `debug` lines name.

use super::{Project, RUN, deposit, show};
use crate::common::{Ran, assert_has, command};

#[test]
fn the_hints_of_a_difference_lead_to_the_source_line() {
    let mut trace = vec![deposit("bob", 2); 800];
    trace[11] = deposit("ann", 30);
    trace[516] = show("ann");
    let project = Project::bank("causes_hints", &trace);
    project.accept(" --param fee=1");
    project.edit("- fee", "+ (if m.cents > 9 { fee } else { -fee })");
    let commands = [
        ("", 1),
        (" --changes accounts[\"ann\"]", 0),
        (" --explain 12", 0),
    ];
    insta::assert_snapshot!(
        commands
            .map(|(options, code)| project.expect(&format!("test trace.jsonl{options}"), code))
            .join("\n")
    );
    assert_eq!(
        project.expect(&format!("{RUN} --explain 12"), 0),
        project.expect("test trace.jsonl --explain 12", 0)
    );
}

#[test]
fn an_explanation_says_why_nothing_happened() {
    let ignored = "{\"from\": \"ann\", \"type\": \"Ignored\"}\n".to_owned();
    let refused = show("ann").replace("\"type\"", "\"to\": \"other\", \"type\"");
    let project = Project::bank(
        "causes_nothing",
        &[
            show("bob"),
            ignored,
            refused,
            deposit("ann", -4),
            deposit("eve", 1),
        ],
    );
    let explain = |line| {
        project.expect(
            &format!("run bank.pasc --trace trace.jsonl --explain {line}"),
            0,
        )
    };
    insta::assert_snapshot!(Vec::from_iter((1..=5).map(explain)).join("\n"));
    assert_has(
        &project.expect("run bank.pasc --trace trace.jsonl --explain 6", 2),
        "names no input",
    );
    assert_has(
        &project.expect("run bank.pasc --trace trace.jsonl --explain 1 --state", 2),
        "print only their answer",
    );
}

#[test]
fn a_line_covers_its_timers_and_shared_lines_have_numbers() {
    let later = show("ann").replace("{\"from\"", "{\"at\": \"2h\", \"from\"");
    let project = Project::bank("causes_timers", &[deposit("ann", 4), later]);
    project.edit(
        "    log.push",
        "    set reminder(sender) in 1h\n    debug(m.cents)\n    log.push",
    );
    let run = "run bank.pasc --trace trace.jsonl";
    insta::assert_snapshot!(
        [1, 2]
            .map(|line| project.expect(&format!("{run} --explain {line}"), 0))
            .join("\n")
    );
    assert_has(
        &project.expect(run, 0),
        "debug: bank.pasc:16: m.cents = 4  [Deposit at trace.jsonl:1]",
    );

    project.write(
        "trace.jsonl",
        &format!(
            "[{}]",
            [7, 8, 9]
                .map(|cents| deposit("ann", cents).trim_end().to_owned())
                .join(",")
        ),
    );
    assert_has(
        &project.expect(run, 0),
        "m.cents = 9  [Deposit at trace.jsonl:1 (input 3)]",
    );
    let said = project.expect(&format!("{run} --explain input:3"), 0);
    assert!(
        said.contains("log[2]: absent -> 9") && !said.contains("cents: 8"),
        "{said}"
    );
}

#[test]
fn a_path_is_any_expression_of_any_process() {
    let other = deposit("bob", 7).replace("\"type\"", "\"to\": \"other\", \"type\"");
    let project = Project::bank(
        "causes_paths",
        &[deposit("ann", 4), show("ann"), other, deposit("bob", 5)],
    );
    let changes = |path: &str, code| {
        project.expect(
            &format!(
                "run bank.pasc --process other=bank.pasc --trace trace.jsonl --changes {path}"
            ),
            code,
        )
    };
    insta::assert_snapshot!(
        ["accounts", "log.len()", "other/log", "accounts[\"cid\"]"]
            .map(|path| changes(path, 0))
            .join("\n")
    );
    assert_has(&changes("acounts", 2), "did you mean `accounts`");
}

#[test]
fn a_path_can_be_a_timer_or_larger_than_a_message() {
    let project = Project::bank(
        "causes_timer_path",
        &[deposit("ann", 4), deposit("bob", 5), deposit("ann", 6)],
    );
    project.edit(
        "log.push(m.cents)",
        "set reminder(sender) in m.cents * 1h\n    for n in 0..300 { log.push(n) }",
    );
    let changes = |path, code| {
        let args = [
            "run",
            "bank.pasc",
            "--trace",
            "trace.jsonl",
            "--limit",
            "message_bytes=200",
            "--changes",
            path,
        ];
        let ran = Ran::of(command(&args).current_dir(&project.0).output().unwrap());
        assert_eq!(ran.code, code, "{}", ran.err);
        ran.out + &ran.err
    };
    assert_has(
        &changes("timer reminder(\"ann\")", 0),
        "trace.jsonl:3: timer reminder(\"ann\"): 4h -> 6h, by Deposit { cents: 6 } from \"ann\"\n2 inputs",
    );
    assert_has(&changes("timer reminder", 0), "3 inputs changed");
    assert_has(&changes("timer other", 2), "the program has no timer other");
    assert_has(&changes("log", 0), "trace.jsonl:3: log[799]: absent -> 199");
}
