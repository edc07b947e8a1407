//! Expected outputs and listings as snapshots: `pasc run --expect`, `pasc test` and `--accept`.

use super::expected::marked;
use crate::common::{Ran, assert_has, command, content, file, folder};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const ECHO: &str = "param limit: int = 100\nmessage Echo { n: int }\n\
                    on Echo(m) { assert m.n < limit, \"{m.n} is too large\"; reply m }\n";
const RUN: &str = "run echo.pasc --trace trace.jsonl --expect expected.jsonl";

#[track_caller]
fn expect(folder: &Path, args: &str, code: i32) -> String {
    let args = Vec::from_iter(args.split(' '));
    let ran = Ran::of(command(&args).current_dir(folder).output().unwrap());
    assert_eq!(ran.code, code, "{args:?}: {}", ran.err);
    ran.out + &ran.err
}

fn calls(numbers: impl IntoIterator<Item = i32>) -> String {
    let call = |n| format!("{{\"from\": \"ann\", \"type\": \"Echo\", \"body\": {{\"n\": {n}}}}}\n");
    numbers.into_iter().map(call).collect()
}

fn echo(name: &str, trace: &str) -> PathBuf {
    let folder = folder(name);
    file(&folder, "echo.pasc", ECHO);
    file(&folder, "trace.jsonl", trace);
    folder
}

fn read(folder: &Path, name: &str) -> String {
    std::fs::read_to_string(folder.join(name)).unwrap()
}

#[test]
fn one_new_output_marks_one_line_and_checksums_still_count() {
    let numbers = || (0..5000).map(|it| it % 90);
    let folder = echo("review_aligned", &calls(numbers()));
    let saved = expect(&folder, "run echo.pasc --trace trace.jsonl", 0);
    let saved = &saved[..saved.rfind("}\n").unwrap() + 2];
    file(
        &folder,
        "expected.jsonl",
        saved.replacen("\"crc\": ", "\"crc\": 1", 3),
    );
    assert_has(&expect(&folder, RUN, 1), "the checksums of 2 more");
    file(&folder, "expected.jsonl", saved);
    file(
        &folder,
        "trace.jsonl",
        calls([99].into_iter().chain(numbers())),
    );
    assert_eq!(
        marked(&expect(&folder, RUN, 1)),
        [r#"+ {"to": "ann", "type": "Echo", "body": {"n": 99}}"#]
    );
    expect(&folder, &format!("{RUN} --accept"), 0);
    assert!(!read(&folder, "expected.jsonl").contains("crc"));
    expect(&folder, RUN, 0);

    file(&folder, "trace.jsonl", "\n");
    assert_has(&expect(&folder, RUN, 1), "`--full` shows all");
    assert_eq!(
        marked(&expect(&folder, &format!("{RUN} --full"), 1)).len(),
        2 * 5001
    );
}

#[test]
fn errors_and_refusals_can_be_expected() {
    let refused =
        "{\"from\": \"ann\", \"to\": \"other\", \"type\": \"Echo\", \"body\": {\"n\": 1}}\n";
    let folder = echo(
        "review_failures",
        &(calls([1, 500]) + refused + &calls([2])),
    );
    expect(&folder, RUN, 5);
    expect(&folder, &format!("{RUN} --accept"), 0);
    let saved = read(&folder, "expected.jsonl");
    insta::assert_snapshot!(saved);
    assert!(!expect(&folder, RUN, 0).contains("too large"));

    // An earlier difference does not turn them into surprises.
    file(
        &folder,
        "trace.jsonl",
        calls([7, 1, 500]) + refused + &calls([2]),
    );
    assert_eq!(marked(&expect(&folder, RUN, 1)).len(), 2);
    file(
        &folder,
        "trace.jsonl",
        calls([1, 600]) + refused + &calls([2]),
    );
    assert_has(&expect(&folder, RUN, 3), "600 is too large");
    file(&folder, "trace.jsonl", calls([1, 2]));
    assert_eq!(marked(&expect(&folder, RUN, 1)).len(), 4);
    file(&folder, "expected.jsonl", "{\"error\": \"R18\"}\n");
    file(&folder, "trace.jsonl", calls([700]) + refused);
    assert_has(&expect(&folder, RUN, 5), "error: trace.jsonl:2: refused");
}

#[test]
fn a_run_that_is_cut_off_accepts_nothing() {
    let folder = echo("review_cut_off", &(calls([1]) + "oops\n"));
    file(&folder, "expected.jsonl", "{\"error\": \"R18\"}\n");
    expect(&folder, &format!("{RUN} --accept"), 5);
    assert_eq!(read(&folder, "expected.jsonl"), "{\"error\": \"R18\"}\n");
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 3);
}

#[test]
fn accepting_spares_other_traces_and_never_guesses_the_program() {
    let folder = echo("echo", &calls([1]));
    file(&folder, "expected.jsonl", calls([2]));
    assert_has(
        &expect(&folder, &format!("{RUN} --accept"), 2),
        "is a trace",
    );
    assert_eq!(read(&folder, "expected.jsonl"), calls([2]));

    file(&folder, "expected.jsonl", "");
    file(&folder, "other.pasc", ECHO);
    assert_has(&expect(&folder, "test --accept", 2), "several programs");
    assert_has(&expect(&folder, "test --json", 2), "\"failed\"");
    assert_has(&expect(&folder, "test trace.jsonl", 2), "several programs");
}

#[test]
fn a_new_refusal_is_saved_and_other_options_are_named() {
    let folder = echo("review_notes", &calls([1]));
    expect(&folder, &format!("{RUN} --self echo --accept"), 0);
    let refused =
        "{\"from\": \"ann\", \"to\": \"other\", \"type\": \"Echo\", \"body\": {\"n\": 1}}\n";
    file(&folder, "trace.jsonl", calls([1]) + refused);
    expect(&folder, &format!("{RUN} --self echo --accept"), 0);
    assert_has(&read(&folder, "expected.jsonl"), "F07");
    file(&folder, "trace.jsonl", calls([2]));
    assert_has(
        &expect(&folder, &format!("{RUN} --seed 1"), 1),
        "other options: --self=echo",
    );
}

#[test]
fn a_project_runs_each_trace_with_its_recorded_options() {
    let folder = echo("review_project", &calls([1]));
    std::fs::create_dir(folder.join("traces")).unwrap();
    file(&folder, "traces/large.jsonl", calls([500]));
    assert_has(
        &expect(&folder, "test", 3),
        "expected.jsonl does not exist yet",
    );
    let large = "run echo.pasc --trace traces/large.jsonl --expect traces/large.expected.jsonl";
    expect(
        &folder,
        &format!("{large} --param limit=501 --process other=echo.pasc --accept"),
        0,
    );
    let saved = read(&folder, "traces/large.expected.jsonl");
    assert_has(
        &saved,
        r#"{"format": 3, "options": ["--param=limit=501", "--process=other=../echo.pasc"]}"#,
    );
    expect(&folder, "test --accept", 0);
    assert_eq!(read(&folder, "traces/large.expected.jsonl"), saved);
    assert_has(&expect(&folder, "test", 0), "2 traces passed, 0 failed");

    file(
        &folder,
        "traces/large.expected.jsonl",
        "{\"options\": [\"--lcov=x\"]}\n",
    );
    assert_has(
        &expect(&folder, "test", 5),
        "its options are wrong: `--lcov`: there is no such option",
    );
    std::fs::remove_file(folder.join("traces/large.jsonl")).unwrap();
    assert_has(&expect(&folder, "test", 1), "no trace belongs to it");
}

#[test]
fn a_new_project_passes_wherever_it_is() {
    let folder = folder("review_new");
    for (path, options) in [("a/b/shop/", ""), ("bank", " --replicated")] {
        expect(&folder, &format!("new {path}{options}"), 0);
        assert_has(
            &expect(&folder, &format!("test {path}"), 0),
            "1 listing unchanged",
        );
    }
}

#[test]
#[ignore = "second tier: needs `script`"]
fn a_terminal_is_asked_about_each_change() {
    let folder = echo("review_terminal", &calls([1]));
    let answers = file(&folder, "answers", "what\nn\ny\n");
    let command = format!("{} test --accept", crate::common::executable());
    let mut script = Command::new("script");
    script
        .args(["--quiet", "--command", &command, "/dev/null"])
        .current_dir(&folder);
    let said = script
        .stdin(Stdio::from(std::fs::File::open(answers).unwrap()))
        .output()
        .unwrap()
        .stdout;
    assert_eq!(
        String::from_utf8_lossy(&said)
            .matches("Accept this change?")
            .count(),
        3
    );
    assert_eq!(
        ["expected.jsonl", "echo.pasc.listing"].map(|it| folder.join(it).exists()),
        [false, true]
    );
}

/// Edits of the ledger, and then of its trace.
const EDITS: [(&str, &str); 22] = [
    ("message Capture {", "message Capture internal {"),
    ("message Refused  {", "message Refused status 409 {"),
    ("for 1000", "for 50"),
    ("= \"bank\"", "= \"bank\"\nparam fee: int = 0"),
    (
        "    available: map",
        "    calls: int = 0\n    available: map",
    ),
    (
        "message Issue ",
        "message Ping\non Ping(m) { reply m }\nmessage Issue ",
    ),
    (
        "on Pay(m) {",
        "on Pay(m) when m.to == self { reply Refused { reason: \"no\" } }\non Pay(m) {",
    ),
    ("only {bank} may", "only {bank} can"),
    ("duration = 7d", "duration = 8d"),
    (
        "    last_hold += 1\n",
        "    assert m.amount < 1000\n    last_hold += 1\n",
    ),
    (
        "    issued += m.amount\n",
        "    // Money comes from nowhere else.\n\n    issued += m.amount\n",
    ),
    (
        "on Show { reply balance(sender) }",
        "on Show { reply balance(bank) }",
    ),
    (
        "invariant \"the holds",
        "invariant \"positive\" { issued >= 0 }\ninvariant \"the holds",
    ),
    (
        "test \"the payee",
        "const few: list<(int, text)> = [(1, \"a\"), (2, \"b\")]\ntest \"few\" { assert few[issued].0 == 1 }\ntest \"the payee",
    ),
    (
        "    cancel expiry(m.hold)\n",
        "    cancel expiry(m.hold)\n    send bank, Expired { hold: m.hold, amount: 0 }\n",
    ),
    (
        "message Show    {}",
        "message Show    { detailed: bool = false }",
    ),
    (
        "{\"from\": \"bank\", \"type\": \"Issue\", \"body\": {\"to\": \"ann\", \"amount\": 0}}\n",
        "",
    ),
    (
        "{\"at\": 5000000,",
        "{\"from\": \"eve\", \"type\": \"Show\"}\n{\"at\": 5000000,",
    ),
    ("\"bob\", \"amount\": -5", "\"bob\", \"amount\": 5000"),
    (
        "\"savings\", \"amount\": 10}",
        "\"savings\", \"amount\": 11}",
    ),
    (
        "{\"from\": \"ann\", \"type\": \"Show\"",
        "{\"from\": \"bob\", \"type\": \"Show\"",
    ),
    (
        "{\"from\": \"cid\",",
        "{\"timer\": \"expiry\", \"key\": 9}\n{\"from\": \"cid\",",
    ),
];

#[test]
fn an_edit_marks_only_what_it_affects() {
    let folder = folder("review_edits");
    let originals =
        ["ledger.pasc", "trace.jsonl"].map(|it| (it, content(&format!("examples/ledger/{it}"))));
    let write = |old: &str, new: &str| {
        assert!(originals.iter().any(|it| it.1.contains(old)), "{old}");
        for (name, text) in &originals {
            file(&folder, name, text.replacen(old, new, 1));
        }
    };
    write("", "");
    file(
        &folder,
        "expected.jsonl",
        content("examples/ledger/expected.jsonl"),
    );
    expect(&folder, "test --accept", 0);
    let mut report = String::new();
    for (old, new) in EDITS {
        write(old, new);
        let said = Ran::of(
            command(&["test", "--full"])
                .current_dir(&folder)
                .output()
                .unwrap(),
        )
        .err;
        let summaries = said
            .lines()
            .filter(|it| it.starts_with("error: ledger.pasc"));
        // The instructions would change with every improvement of the compiler.
        let lines = marked(&said)
            .into_iter()
            .filter(|it| !it[1..].starts_with("          "));
        report += &format!("== {new:?}\n");
        report.extend(summaries.chain(lines).flat_map(|it| [it, "\n"]));
    }
    insta::assert_snapshot!(report);
}
