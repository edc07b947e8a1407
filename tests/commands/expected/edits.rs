//! Makes small edits to the examples. An accepted trace must fail exactly when a plain run shows other outputs, errors, violations or
//! another final state.

use super::{Project, RUN};
use crate::common::{content, folder};

const EXAMPLES: [&str; 10] = [
    "acceptor",
    "coordinator",
    "counter",
    "gossip",
    "lease",
    "ledger",
    "lww-store",
    "participant",
    "raft",
    "resp",
];

/// Each replaces one occurrence of a text.
const EDITS: [(&str, &str); 24] = [
    (" + ", " - "),
    (" - ", " + "),
    (" += ", " -= "),
    (" -= ", " += "),
    (" == ", " != "),
    (" != ", " == "),
    (" < ", " <= "),
    (" <= ", " < "),
    (" > ", " >= "),
    (" >= ", " > "),
    (" and ", " or "),
    (" or ", " and "),
    (" * ", " + "),
    ("max(", "min("),
    ("false", "true"),
    ("true", "false"),
    (" 0", " 1"),
    (" 1", " 2"),
    ("\" }", "!\" }"),
    (": int }", ": int, extra: int = 0 }"),
    ("state {\n", "state {\n    extra: int = 0\n"),
    (
        "\n    reply ",
        "\n    assert now < 0s, \"late\"\n    reply ",
    ),
    ("\n    cancel ", "\n    // cancel "),
    ("\n    send ", "\n    // send "),
];

/// The edited sources of an example, in an order that mixes the kinds of edits.
fn edited(source: &str) -> Vec<String> {
    let end = source.find("\ntest \"").unwrap_or(source.len());
    let is_code = |at: usize| !source[..at].rsplit('\n').next().unwrap().contains("//");
    let mut edits = Vec::new();
    for (old, new) in EDITS {
        let places = source[..end]
            .match_indices(old)
            .filter(|(at, _)| is_code(*at));
        edits.extend(
            places.map(|(at, _)| format!("{}{new}{}", &source[..at], &source[at + old.len()..])),
        );
    }
    edits.sort_by_key(|text| crc32fast::hash(text.as_bytes()));
    edits
}

/// What a run shows, without what an edit may change by the way: checksums, source lines, and the numbering of timers.
fn behaviour(project: &Project, address: &str) -> Option<Vec<String>> {
    let ran = project.run(&format!(
        "run bank.pasc --trace trace.jsonl --self {address} --state --invariants"
    ));
    let outputs = ran.out.lines().map(|line| {
        let line = line.split(", \"crc\": ").next().unwrap();
        line.split("\"generation\": ")
            .map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()))
            .collect()
    });
    let problems = ran
        .err
        .lines()
        .filter(|line| line.contains(": trace.jsonl:"))
        .map(str::to_owned);
    (!ran.err.contains("error[")).then(|| outputs.chain(problems).collect())
}

/// Returns the number of edits that compile.
fn search(name: &str, examples: &[&str], edits_per_example: usize) -> usize {
    let project = Project(folder(name));
    let mut wrong = Vec::new();
    let mut verdicts = [0, 0];
    for example in examples {
        let source = content(&format!("examples/{example}/{example}.pasc"));
        project.write("bank.pasc", &source);
        project.write(
            "trace.jsonl",
            &content(&format!("examples/{example}/trace.jsonl")),
        );
        project.write("expected.jsonl", "");
        project.accept(&format!(" --self {example}"));
        let before = behaviour(&project, example).unwrap();
        let results = edited(&source).into_iter().filter_map(|text| {
            project.write("bank.pasc", &text);
            let has_changed = behaviour(&project, example)? != before;
            Some((
                text,
                has_changed,
                project.run(&format!("{RUN} --self {example}")),
            ))
        });
        for (text, has_changed, ran) in results.take(edits_per_example) {
            verdicts[usize::from(has_changed)] += 1;
            if has_changed != (ran.code != 0) {
                let line = text
                    .lines()
                    .zip(source.lines())
                    .find(|(new, old)| new != old)
                    .unwrap()
                    .0;
                wrong.push(format!(
                    "{example}: exit {} after `{}`\n{}",
                    ran.code,
                    line.trim(),
                    ran.err
                ));
            }
        }
    }
    println!(
        "{} edits changed nothing, and {} something",
        verdicts[0], verdicts[1]
    );
    assert!(
        wrong.is_empty(),
        "{} wrong verdicts:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
    assert!(verdicts.iter().all(|count| *count > 0));
    verdicts.iter().sum()
}

#[test]
fn a_few_edits_get_the_right_verdict() {
    assert_eq!(search("edits_few", &["ledger"], 8), 8);
}

#[test]
#[ignore = "second tier: compiles and runs hundreds of programs"]
fn hundreds_of_edits_get_the_right_verdict() {
    assert!(search("edits_many", &EXAMPLES, 80) >= 300);
}
