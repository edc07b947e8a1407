//! Each trace and listing is a test with a name.

use super::{Project, deposit, show};
use crate::common::assert_has;

/// The trace `week` has options, and `month` no longer passes.
fn project(name: &str) -> Project {
    let project = Project::bank(name, &[show("ann")]);
    std::fs::create_dir(project.0.join("traces")).unwrap();
    for trace in ["week", "month"] {
        project.write(&format!("traces/{trace}.jsonl"), &deposit("ann", 5));
    }
    project.expect("run bank.pasc --trace traces/week.jsonl --expect traces/week.expected.jsonl --param fee=3 --accept", 0);
    project.expect("test --accept", 0);
    project.write("traces/month.jsonl", &deposit("ann", 6));
    project
}

#[test]
fn one_trace_or_listing_runs_and_is_accepted_alone() {
    let project = project("named_alone");
    for name in [
        "traces/week.jsonl",
        "traces/week.expected.jsonl",
        "--filter week",
        "bank.pasc.listing",
        "./trace.jsonl",
    ] {
        assert!(!project.expect(&format!("test {name}"), 0).contains("month"));
    }
    let inside = Project(project.0.join("traces"));
    inside.expect("test week.jsonl", 0);
    for said in [inside.expect("test", 1), project.expect("test traces", 1)] {
        assert_has(&said, "1 trace passed, 1 failed");
    }
    assert_has(
        &project.expect("test traces/month.jsonl", 1),
        "`pasc test --accept traces/month.jsonl` saves it",
    );
    assert_has(
        &project.expect("test --filter year", 2),
        "traces/week.jsonl",
    );
    assert_has(
        &project.expect("test traces/year.jsonl", 5),
        "cannot be read",
    );

    project.edit("- fee", "- fee - 1");
    project.expect("test --accept traces/week.jsonl bank.pasc.listing", 0);
    assert_has(&project.read("traces/week.expected.jsonl"), "\"value\": 1}");
    assert_has(
        &project.expect("test", 1),
        "2 traces passed, 1 failed\nok bank.pasc.listing",
    );
}

#[test]
fn every_report_has_every_trace_and_listing() {
    let project = project("named_reports");
    project.write("gone.pasc.listing", &project.read("bank.pasc.listing"));
    let ran = project.run("test --json --junit junit.xml --coverage");
    let objects = ran
        .out
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let results = Vec::from_iter(objects.map(|object| {
        ["kind", "test", "outcome"]
            .map(|key| object[key].as_str().unwrap().to_owned())
            .join(" ")
    }));
    let expected = [
        "trace trace.jsonl passed",
        "trace traces/month.jsonl failed",
        "trace traces/week.jsonl passed",
        "listing bank.pasc.listing passed",
        "listing gone.pasc.listing failed",
    ];
    assert_eq!((ran.code, results), (1, expected.map(String::from).into()));
    assert_has(&ran.out, "expected 5, got 6");
    assert_has(&ran.err, "never ran: 11, 17-18");
    let junit = project.read("junit.xml");
    for part in [
        "tests=\"5\" skipped=\"0\" failures=\"2\" errors=\"0\"",
        "name=\"traces/week.jsonl\"",
        "expected 5, got 6",
    ] {
        assert_has(&junit, part);
    }
}

#[test]
fn a_renamed_trace_is_told_how_to_keep_its_options() {
    let project = project("named_renamed");
    std::fs::rename(
        project.0.join("traces/week.jsonl"),
        project.0.join("traces/days.jsonl"),
    )
    .unwrap();
    let said = project.expect("test traces", 1);
    assert!(
        said.starts_with("error: traces/week.expected.jsonl: no trace belongs to it"),
        "{said}"
    );
    assert_has(&said, "to keep its options (--param=fee=3)");
}
