//! A handler can know where its record came from, and can take the malformed ones.

use super::Desk;
use crate::common::assert_has;

#[test]
fn fields_take_the_file_line_and_text_unless_a_column_has_that_name() {
    let desk = Desk::echo("provenance", "n: int, f: text, l: int, t: text");
    let options = "--column f=@file --column l=@line --column t=@text --null 3";
    for (file, body) in [
        (
            "n,line\n\n7,\"a\nb\"\n",
            r#"{"n": 7, "f": "input", "l": 3, "t": "7,\"a\nb\""}"#,
        ),
        (
            "[\n{\"n\":7}]",
            r#"{"n": 7, "f": "input", "l": 2, "t": "{\"n\":7}"}"#,
        ),
        (
            "n,@line\n7,9\n",
            r#"{"n": 7, "f": "input", "l": 9, "t": "7,9"}"#,
        ),
    ] {
        let ran = desk.reads(file, options, body);
        assert!(!ran.err.contains("warning"), "{}", ran.err);
    }
}

#[test]
fn a_malformed_record_becomes_a_message_at_the_time_of_its_predecessor() {
    let program = "message Row { n: int }
message Bad { file: text, line: int, raw: text, reason: text, seconds: int = 0 }
message Odd { line: bool }
on Row(m) { }
on Bad(m) { reply Bad { ..m, seconds: now / 1s } }
";
    let desk = Desk::new("malformed_as", program);
    desk.must("build main.pasc");
    let options = "--malformed-as Bad --column raw=@text --time-field at --time-unit s";
    let bodies = r#"{"file": "input", "line": 3, "raw": "9,1.5", "reason": "Row.n: `1.5` is not a whole number; declare the field as `Decimal` or `float`", "seconds": 5}
{"file": "input", "line": 5, "raw": "8", "reason": "expected 2 cells, found 1", "seconds": 6}"#;
    let ran = desk.reads("at,n\n5,1\n9,1.5\n6,2\n8\n", options, bodies);
    assert!(!ran.err.contains("warning"), "{}", ran.err);

    let good = r#"{"at": 5, "n": 1}"#;
    let ran = desk.read(format!("{good}\n{{oops\n{good}\n"), options);
    assert_has(
        &ran.out,
        r#""line": 2, "raw": "{oops", "reason": "malformed JSON"#,
    );
    assert_has(ran.summary(), "handled 3,");
    assert_eq!(
        desk.read(format!("[{good},"), options).code,
        5,
        "the file is cut off"
    );

    for (message, problem) in [
        ("Bad", "nothing fills `Bad.raw`"),
        ("Odd", "`Odd.line` cannot hold `@line`"),
        ("Bat", "did you mean `Bad`"),
    ] {
        let ran = desk.read(good, &format!("--malformed-as {message}"));
        assert_ne!(ran.code, 0);
        assert_has(&ran.err, problem);
    }
}
