//! Every ignored test and every script is in a part of `.ci/run`. A test that no part runs would be lost without a sign.

use super::{files, is_rust, metadata, offences};
use crate::common::{Ran, content, root};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

// Put together here, so that this file does not hold them.
const IGNORE: &str = concat!("#[", "ignore");
const IGNORE_TRIAL: &str = concat!("with_ignored", "_flag");

/// Scripts that are in no step of `tests/scripts.py`, after the file that starts them.
const RUN_ELSEWHERE: [(&str, &[&str]); 8] = [
    (".ci/servers", &["tests/scripts.py"]),
    (".ci/run", &["docs/site/links.py"]),
    ("docs/site/build", &["docs/site/stage.py"]),
    (
        "tests/services/payouts.py",
        &["examples/ledger/payments.py", "examples/ledger/worker.py"],
    ),
    ("benches/files.py", &["benches/files/peers.py"]),
    ("benches/plots.py", &["benches/scaling.py"]),
    (
        "servers/zookeeper/tests/import.py",
        &["servers/zookeeper/import.py"],
    ),
    (
        "servers/simplekv/tests/queues.py",
        &[
            "servers/simplekv/tests/queues/locks.py",
            "servers/simplekv/tests/queues/rate_limits.py",
            "servers/simplekv/tests/queues/rq_jobs.py",
        ],
    ),
];

/// A row of `.ci/parts`.
struct Row {
    part: String,
    kind: String,
    arguments: Vec<String>,
}

fn rows() -> Vec<Row> {
    let parse = |line: &str| {
        let mut words = line.split_whitespace().map(str::to_owned);
        Some(Row {
            part: words.next().filter(|word| !word.starts_with('#'))?,
            kind: words.next().unwrap(),
            arguments: words.collect(),
        })
    };
    content(".ci/parts").lines().filter_map(parse).collect()
}

/// The rows that `.ci/run second-tier` runs.
fn second_tier() -> impl Iterator<Item = Row> {
    rows().into_iter().filter(|row| row.part != "essentials")
}

/// The tests that this binary would run with these arguments.
fn selected(arguments: &[String]) -> BTreeSet<String> {
    let mut suite = Command::new(std::env::current_exe().unwrap());
    let ran = Ran::of(suite.arg("--list").args(arguments).output().unwrap());
    assert_eq!(ran.code, 0, "{arguments:?}: {}", ran.err);
    let names = ran
        .out
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
    names.map(str::to_owned).collect()
}

/// The name in `.ci/parts` of the binary that holds a file's tests. That is the target whose root is nearest to the file.
fn binary_of<'m>(metadata: &'m serde_json::Value, file: &Path) -> &'m str {
    let mut candidates = Vec::new();
    for package in metadata["packages"].as_array().unwrap() {
        for target in package["targets"].as_array().unwrap() {
            let mut scope = Path::new(target["src_path"].as_str().unwrap());
            if scope.ends_with("main.rs") || scope.ends_with("lib.rs") {
                scope = scope.parent().unwrap();
            }
            if file.starts_with(scope) {
                let named = if target["kind"][0] == "lib" {
                    package
                } else {
                    target
                };
                candidates.push((scope, named["name"].as_str().unwrap()));
            }
        }
    }
    candidates.into_iter().max().map_or("", |(_, name)| name)
}

#[test]
fn every_ignored_test_says_why_it_is_in_the_second_tier() {
    let is_unexplained = |line: &str| line.contains(IGNORE) && !line.contains("= \"second tier: ");
    assert_eq!(offences(is_rust, is_unexplained), [""; 0]);
}

#[test]
fn every_ignored_test_of_the_suite_is_in_a_part() {
    let mut left_out = selected(&["--ignored".to_owned()]);
    assert!(!left_out.is_empty());
    for row in second_tier().filter(|row| row.arguments[0] == "suite") {
        left_out = &left_out - &selected(&row.arguments[1..]);
    }
    assert!(left_out.is_empty(), "add to .ci/parts: {left_out:?}");
}

/// Other systems lack the tests that need ptrace.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn every_filter_of_a_part_selects_a_test() {
    for row in rows().iter().filter(|row| row.arguments[0] == "suite") {
        let arguments = row.arguments[1..].iter().cloned();
        let (flags, filters): (Vec<_>, Vec<_>) = arguments.partition(|word| word.starts_with("--"));
        let names = selected(&flags);
        for filter in filters {
            assert!(
                names.iter().any(|name| name.contains(&filter)),
                "`{filter}` in .ci/parts selects no test"
            );
        }
    }
}

#[test]
fn every_ignored_test_of_another_binary_is_in_a_part() {
    let runs_all = |row: &Row| {
        row.arguments[1..] == ["--ignored"] || row.arguments[1..] == ["--include-ignored"]
    };
    let rows: Vec<Row> = second_tier().filter(runs_all).collect();
    let metadata = metadata();
    for (name, text) in files() {
        if is_rust(&name) && (text.contains(IGNORE) || text.contains(IGNORE_TRIAL)) {
            let binary = binary_of(&metadata, &root().join(&name));
            let is_run = binary == "suite" || rows.iter().any(|row| row.arguments[0] == binary);
            assert!(
                is_run,
                "no row of .ci/parts runs all ignored tests of `{binary}`, such as those in {name}"
            );
        }
    }
}

/// The text of a dictionary in `tests/scripts.py`. The first tier has no Python to ask.
fn steps(dictionary: &str) -> String {
    let source = content("tests/scripts.py");
    let (_, rest) = source.split_once(&format!("\n{dictionary} = {{")).unwrap();
    let (steps, _) = rest.split_once("\n}").unwrap();
    steps
        .replace("{ZOOKEEPER}", "servers/zookeeper/tests")
        .replace("{SIMPLEKV}", "servers/simplekv/tests")
}

/// The part `long` runs all other steps.
#[test]
fn every_short_step_of_the_scripts_is_in_a_part() {
    let name = |line: &str| Some(line.strip_prefix("    \"")?.split('"').next()?.to_owned());
    let defined: BTreeSet<_> = steps("SHORT").lines().filter_map(name).collect();
    let rows = second_tier().filter(|row| row.kind == "scripts");
    assert_eq!(defined, rows.flat_map(|row| row.arguments).collect());
}

#[test]
fn every_script_is_in_a_step() {
    let steps = steps("SHORT") + &steps("LONG");
    for (name, text) in files() {
        let is_ours = name.ends_with(".py") && !name.contains("node_modules/");
        if is_ours && (text.starts_with("#!") || text.contains("__main__")) {
            let is_run_elsewhere = RUN_ELSEWHERE.iter().any(|(starter, scripts)| {
                scripts.contains(&name.as_str()) && root().join(starter).exists()
            });
            assert!(
                is_run_elsewhere || steps.contains(&format!("\"{name}")),
                "no step runs {name}; add a short form to tests/scripts.py"
            );
        }
    }
}

#[test]
fn the_workflow_runs_every_part() {
    let workflow = content(".github/workflows/ci.yml");
    for Row { part, .. } in second_tier() {
        assert!(
            workflow.contains(&format!("\"{part}\"")),
            "the workflow leaves out `{part}`"
        );
    }
}
