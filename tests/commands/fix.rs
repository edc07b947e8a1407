//! `pasc check --fix`, which makes a program of 0.1.4 compile with its old meaning.

use crate::common::{as_powershell_saves, assert_has, file, folder, pasc, text};

/// What the command adds stands between `«` and `»`.
const MAIN: &str = r#"use std.date
use std.decimal
use "./fees.pasc"
const ratio«: float» = 0.5
message Go { n: int, name: bytes }
message Done { report: text }
state { jobs: list<int> = [1, 1, 2], first: Date = "2030-01-31" }
on Go(m) {
    fees.total = fees.total«.copy()» + fees.charge(m.n)
    var preview = jobs«.copy()»
    preview.push(3)
    for i, job in jobs { if job == 1 { jobs.remove(i) } } // the old ones« // intended: E0513»
    let due = Date { ..first, month: first.month + 1 }«.unchecked()»
    reply Done { report: "{fees.total} {preview} {jobs} {due} {ratio} {m.name.to_«ascii_»upper().to_text()}" }
}
test "the old results" {
    send Go { n: 19, name: b"a" } from "ann"
    expect Done { report: "10 [1, 1, 2, 3] [1] 2030-02-31 0.5 A" }
}
"#;

const FEES: &str =
    "state { total: int = 0 }\nproc charge(n: int) -> int {\n    total -= 1\n    n/10 * 10\n}\n";

fn old(marked: &str) -> String {
    marked.split(['«', '»']).step_by(2).collect()
}

#[test]
fn each_mistake_gets_its_form_and_is_listed() {
    let folder = folder("fix");
    let main = file(&folder, "main.pasc", old(MAIN));
    let fees = file(&folder, "fees.pasc", as_powershell_saves(FEES));
    assert_eq!(pasc(&["test", &main]).code, 1);
    let ran = pasc(&["check", "--fix", &text(&folder)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_has(&ran.err, "fees.pasc:4: E0516: this quotient loses");
    assert_has(&ran.err, "main.pasc:12: E0513");
    assert_has(&ran.err, "edited 7 places");
    assert_eq!(
        std::fs::read_to_string(&main).unwrap(),
        MAIN.replace(['«', '»'], "")
    );
    assert_eq!(
        std::fs::read(&fees).unwrap(),
        as_powershell_saves(&FEES.replace("n/10", "n div 10"))
    );
    assert_eq!(pasc(&["test", &main]).code, 0);
    assert_has(&pasc(&["check", "--fix", &main]).err, "nothing to fix");
}

#[test]
fn a_form_that_does_not_fit_gives_way_to_the_comment() {
    let line = "on Go { reply Pair { total, fee: fee() } }";
    let head = "message Go\nmessage Pair { total: int, fee: int }\nstate { total: int = 0 }\nproc fee() -> int { total -= 1; 1 }\n";
    let main = file(
        &folder("fix_comment"),
        "main.pasc",
        format!("{head}{line}\n"),
    );
    assert_eq!(pasc(&["check", "--fix", &main]).code, 0);
    assert_eq!(
        std::fs::read_to_string(&main).unwrap(),
        format!("{head}{line} // intended: E0523\n")
    );
}

#[test]
fn a_file_with_a_syntax_error_stays_as_it_is() {
    let source = "fn f(n: int) -> int { n / 2 * 3 }\nfn g( {\n";
    let main = file(&folder("fix_syntax"), "main.pasc", source);
    assert_eq!(pasc(&["check", "--fix", &main]).code, 1);
    assert_eq!(std::fs::read_to_string(&main).unwrap(), source);
}

#[test]
fn a_program_that_needs_edits_keeps_its_old_case() {
    let folder = crate::common::folder("fix_case");
    let program = |share: &str| {
        format!(
            "message M {{ n: int, t: text }}\n// t.to_lower()\n\
             on M(m) {{ reply M {{ n: {share}, t: \"x.to_lower() {{m.t.to_lower().trim().to_upper()}}\" }} }}\n"
        )
    };
    let old = program("m.n div 2 * 3").replace(
        "lower().trim().to_upper",
        "ascii_lower().trim().to_ascii_upper",
    );
    for (before, after) in [
        (program("m.n / 2 * 3"), old),
        (program("m.n"), program("m.n")),
    ] {
        let path = crate::common::file(&folder, "main.pasc", before);
        assert_eq!(crate::common::pasc(&["check", "--fix", &path]).code, 0);
        assert_eq!(std::fs::read_to_string(&path).unwrap(), after);
    }
}
