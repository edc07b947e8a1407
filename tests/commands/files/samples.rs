//! `pasc new --sample`, and other systems' files in `pasc test --all`.

use super::{Desk, gzip};
use crate::common::assert_has;

/// Creates a project, and checks that its snapshots pass and that its program declares these fields.
#[track_caller]
fn project(name: &str, sample: &str, options: &str, fields: &[&str]) -> Desk {
    let desk = Desk::new(name, "");
    desk.write("sample", sample);
    assert_has(
        &desk
            .must(&format!("new totals --sample sample {options}"))
            .err,
        "check both for private data",
    );
    let project = Desk(desk.0.join("totals"));
    assert_has(&project.must("test --all").err, "1 trace passed");
    let source = Vec::from_iter(project.text("totals.pasc").split_whitespace()).join(" ");
    for field in fields {
        assert_has(&source, &format!(" {field} "));
    }
    project
}

#[test]
fn the_declarations_fit_the_whole_table() {
    let table = format!(
        "Holder;private\n\nNo;Größe;Amount;Day;Count;If;X;X\n{}007;2,5;-0,29;31/01/2030;NA;FALSE;b;2\n",
        "1;2;1.250;01/02/2030;3;true;a;1\n".repeat(1200)
    );
    let fields = [
        "no: text",
        "grosse: Decimal",
        "amount: Decimal",
        "day: duration",
        "count: option<int>",
        "if_: bool",
        "x: text",
        "x_2: int",
    ];
    let project = project("sample_table", &table, "--as Payment", &fields);
    assert_eq!(project.text("trace.csv").lines().count(), 6);
    assert_has(&project.text("expected.jsonl"), "\"amount\": \"1250\"");
    project.must("fmt --check");

    std::fs::create_dir(project.0.join("traces")).unwrap();
    project.write("traces/week.csv.gz", gzip(project.text("trace.csv")));
    assert_eq!(project.pasc("test --all").code, 1);
    project.must("test --accept");
    assert_eq!(
        project.text("traces/week.expected.jsonl"),
        project.text("expected.jsonl")
    );
    project.write(
        "trace.csv",
        project.text("trace.csv").replace("1.250", "1.251"),
    );
    assert_has(&project.pasc("test --all").err, "1 trace passed, 1 failed");
    assert_has(
        &project
            .pasc("run totals.pasc --trace trace.csv --as Payment")
            .err,
        "--decimal-mark=comma",
    );
}

#[test]
fn what_the_whole_file_leaves_unclear_stays_text() {
    let table = "01/02/2030;1.250;a\n03/04/2030;2.500;b\n";
    project(
        "sample_unclear",
        table,
        "",
        &["column_1: text", "column_2: text"],
    );
    project(
        "sample_settled",
        table,
        "--date-order mdy --decimal-mark point --column sum=2",
        &["column_1: duration", "sum: Decimal"],
    );
}

#[test]
fn the_header_is_found_without_a_program() {
    for table in [
        "name,note,\na,b,c\nd,e,f\n",
        "name,amount,\na,1,c\nd,2,f\n",
        "Account,123,\nOwner,Shop,Private\n\nday,name,amount\n2030-01-01,a,5\n2030-01-02,b,6\n",
    ] {
        assert_eq!(
            project("sample_header", table, "", &["name: text"])
                .text("trace.csv")
                .lines()
                .count(),
            3
        );
    }
}

#[test]
fn a_converted_table_gets_expected_outputs_of_its_own() {
    let project = project("sample_converted", "a,b\n1,2\n", "", &[]);
    project.must("trace convert totals.pasc trace.csv trace.jsonl --as Row");
    assert_has(&project.must("test --accept").err, "2 traces passed");
}

#[test]
fn the_declarations_fit_nested_events() {
    let events = r#"{"Records": [
        {"kind": "push", "id": "12", "price": "19.99", "user": {"+1": 1, "-1": 2}, "tags": [], "any": 1, "tiny": 1e-30},
        {"kind": "decimal", "id": "13", "price": 5, "user": null, "tags": [1, null], "any": {}, "at": "2030-01-31T08:00:00Z"}]}"#;
    let fields = [
        "id: text",
        "price: Decimal",
        "user: option<User>",
        "plus_1: int",
        "tags: list<option<int>>",
        "any: text",
        "tiny: option<float>",
        "at: option<duration>",
    ];
    project("sample_events", events, "", &fields);
    project(
        "sample_types",
        events,
        "--type-field kind",
        &["message Push", "message Decimal_", "at: duration"],
    );
}

#[test]
fn a_broken_sample_leaves_no_project() {
    let desk = Desk::new("sample_broken", "");
    for sample in [
        "",
        "a,b\n",
        "a,b\nc,d\ne,f,g\nh,i,j\nk,l,m\n",
        "a,b,c\n1,2,3\n4,5\n6,7\n8,9\n1,2\n3,4\n",
        "a,b\n1,2\n3,4\n5\n",
    ] {
        desk.write("sample", sample);
        assert_eq!(desk.pasc("new totals --sample sample").code, 5);
        assert!(!desk.0.join("totals").exists());
    }
}

#[test]
fn a_new_project_runs_traces_as_a_service_and_ignores_other_tables() {
    let desk = Desk::new("new_default", "");
    desk.must("new adder");
    std::fs::create_dir(desk.0.join("adder/traces")).unwrap();
    desk.write("adder/traces/week.jsonl", desk.text("adder/trace.jsonl"));
    desk.write("adder/traces/week.csv", "notes\n");
    desk.must("test adder --accept");
    assert_has(
        &desk.text("adder/traces/week.expected.jsonl"),
        "--as-service",
    );
    assert_has(&desk.must("test adder --all").err, "2 traces passed");
}
