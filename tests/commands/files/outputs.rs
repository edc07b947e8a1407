//! Outputs that other programs, and other runs, can read.

use super::Desk;
use crate::common::assert_has;

#[test]
fn csv_escapes_formulas_but_never_numbers() {
    let desk = Desk::echo("formulas", "t: text, d: Decimal");
    let table = "t,d\n=1+1,-0.5\n-3,19.99\n\" @SUM(A1,A2)\",-1\n";
    desk.write("in.csv", table);
    let ran = desk.must("run main.pascb --trace in.csv --as Row --output csv");
    assert_eq!(ran.out, "t,d\n'=1+1,-0.5\n-3,19.99\n\"' @SUM(A1,A2)\",-1\n");
    assert_has(&ran.err, "2 cells");
    assert_eq!(
        desk.must("run main.pascb --trace in.csv --as Row --output csv --no-escape")
            .out,
        table
    );
}

#[test]
fn one_run_can_feed_another() {
    let desk = Desk::echo(
        "feed",
        "t: text, d: option<Decimal>, f: option<float>, w: option<duration>, u: option<User>",
    );
    let bodies = r#"{"t": " a;\"b\"\nc", "d": -1.234, "f": "inf", "w": "1965-01-01T00:00:00.000001Z", "u": {"user_id": 1, "tags": ["x,y"]}}
{"t": "", "d": null, "f": null, "w": null, "u": null}
{"t": "null", "d": 0, "f": 0.5, "w": "2030-01-31T08:00:00.250Z", "u": null}"#;
    desk.write("first.jsonl", bodies);
    for (format, options) in [
        ("bodies", ""),
        ("csv", ""),
        ("jsonl", "--body-field body --time-unit us"),
    ] {
        desk.reads(
            desk.must(&format!(
                "run main.pascb --trace first.jsonl --as Row --output {format}"
            ))
            .out,
            options,
            bodies,
        );
    }
}

#[test]
fn only_chooses_among_several_types() {
    let desk = Desk::new(
        "only",
        "message A { a: int }\nmessage B { b: int }\nmessage C { c: int }\non A(m) { reply m; reply B { b: 2 } }\n",
    );
    desk.write("in.csv", "a\n1\n");
    let run = |options: &str| {
        desk.pasc(&format!(
            "run main.pasc --trace in.csv --as A --output {options}"
        ))
    };
    assert_eq!(run("csv --only B").out, "b\n2\n");
    assert_eq!(run("csv --only C").out, "c\n");
    assert_eq!(run("bodies --only A").out, "{\"a\": 1}\n");
    for options in ["csv", "csv --only D"] {
        let ran = run(options);
        assert!(ran.code == 2 && ran.err.contains("`--only"), "{}", ran.err);
    }
}
