//! Sorting, reversing and merging inputs.

use super::*;

const DAYS: &str = r#"use std.date
message Row { name: text }
message Bad { line: int }
message Seen { what: text }
proc see(name: text) { send "out", Seen { what: "{name}@{date.of(now).day}" } }
on start { see("start") }
on Row(m) { see(m.name) }
on Bad(m) { see("line{m.line}") }
"#;

fn desk(name: &str, files: &[(&str, &str)]) -> Desk {
    let desk = Desk::job(name, DAYS, "");
    for (file, rows) in files {
        let rows = rows
            .split(' ')
            .map(|row| row.replace('@', ",2030-01-0") + "\n");
        desk.write(file, format!("name,at\n{}", String::from_iter(rows)));
    }
    desk
}

/// Each input has its files and further keys.
fn set_inputs(desk: &Desk, inputs: &[(&str, &str)]) {
    let tables = inputs
        .iter()
        .enumerate()
        .map(|(index, (file, keys))| format!("[input.i{}]\nfile = '{file}'\n{keys}\n", 9 - index));
    desk.set(&format!(
        "stdout = 'csv'\nas = 'Row'\n{}",
        String::from_iter(tables)
    ));
}

#[track_caller]
fn seen(desk: &Desk, inputs: &[(&str, &str)]) -> String {
    set_inputs(desk, inputs);
    Vec::from_iter(desk.must("run").out.lines().skip(1)).join(" ")
}

const TIMED: &str = "time-field = 'at'";
const SORTED: &str = "time-field = 'at'\norder = 'time'";
const REVERSED: &str = "time-field = 'at'\norder = 'newest-first'";

#[test]
fn files_are_sorted_together_and_equal_times_keep_their_order() {
    let desk = desk(
        "sorted",
        &[
            ("a1.csv", "b@3 c@3 e@5 a@2"),
            ("a2.csv", "d@3"),
            ("z.csv", "z@4 y@3 x@3"),
        ],
    );
    assert_eq!(
        seen(&desk, &[("a?.csv", SORTED)]),
        "start@2 a@2 b@3 c@3 d@3 e@5"
    );
    assert_eq!(seen(&desk, &[("z.csv", REVERSED)]), "start@3 x@3 y@3 z@4");
    let merged = seen(&desk, &[("z.csv", REVERSED), ("a1.csv", SORTED)]);
    assert_eq!(merged, "start@2 a@2 x@3 y@3 b@3 c@3 z@4 e@5");
    assert_has(
        &desk.must("run --explain a1.csv:5").out,
        "Row { name: \"a\" }",
    );

    set_inputs(&desk, &[("a1.csv", TIMED)]);
    desk.fails("run", 1, &["a1.csv:5: ", "`order = \"time\"`"]);
    set_inputs(&desk, &[("z.csv", REVERSED), ("a2.csv", TIMED)]);
    desk.fails("run", 1, &["a2.csv:2: ", "to merge inputs"]);
}

#[test]
fn an_input_without_times_does_not_move_the_clock() {
    let desk = desk(
        "untimed",
        &[
            ("table.csv", "t@9"),
            ("rows.csv", "a@3 b@4"),
            ("more.csv", "u@9"),
        ],
    );
    for keys in [TIMED, SORTED] {
        let inputs = [("table.csv", ""), ("rows.csv", keys), ("more.csv", "")];
        assert_eq!(seen(&desk, &inputs), "start@3 t@3 a@3 b@4 u@4");
    }
}

#[test]
fn a_malformed_record_keeps_the_time_of_its_predecessor() {
    let desk = desk("malformed_time", &[("rows.csv", "x@? b@5 x@? a@3 c@6")]);
    let keys = format!("{SORTED}\nmalformed-as = 'Bad'");
    assert_eq!(
        seen(&desk, &[("rows.csv", &keys)]),
        "start@3 line2@3 a@3 b@5 line4@5 c@6"
    );
}
