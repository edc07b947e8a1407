//! What the compiler leaves out of a program's code.

use pasc_lang::SourceFile;
use pasc_run::snapshots::listing::{self, Library};
use pasc_vm::Program;

fn program(source: &SourceFile) -> Program {
    pasc_lang::compile(source).unwrap().program
}

/// The listing of a program from its handler for `Go` on, without the lines of the source.
fn code(text: &str) -> String {
    let listing = listing::text(&program(&SourceFile::new("code.pasc", text)), Library::Code);
    let lines = listing.lines().skip_while(|line| *line != "on Go");
    Vec::from_iter(lines.filter(|line| !line.contains(" | "))).join("\n")
}

#[test]
fn code_that_no_message_gets_to_is_left_out() {
    insta::assert_snapshot!(code(
        "message Go { n: int }
state { a: int = 0 }
fn twice(n: int) -> int {
    if 2 > 1 { return n + n }
    n
}
on Go(m) when m.n > 0 or true {
    if false { a = 1 } else if not (1 == 2) { a = 2 } else { a = 3 }
    while false { a = 4 }
    while true {
        a += twice(m.n)
        if m.n > 10 { break }
        continue
        a = 5 // intended: E0501
    }
    if a > 100 and 3 < 2 { a = 6 }
    return
    a = 7 // intended: E0501
}
"
    ));
}

#[test]
fn what_nothing_reads_is_not_computed() {
    insta::assert_snapshot!(code(
        "message Go { n: int, t: text }
state { a: int = 0 }
on Go(m) {
    let same = m.t == \"x\"
    let copy = m.n
    let first = a
    let sum = m.n + a
    a = copy
}
"
    ));
}

#[test]
fn values_are_returned_and_passed_on_without_copies() {
    insta::assert_snapshot!(code(
        "message Go { n: int }
state { a: int = 0, b: bool = false }
fn larger(a: int, b: int) -> int { if a < b { b } else { a } }
proc next() -> int { a + 1 }
on Go(m) {
    let got = larger(larger(next(), 3), m.n)
    b = m.n > 3 and got < 5
    for i in 0..got { a += i }
    while a > 0 { a -= 1 }
}
"
    ));
}

#[test]
fn what_a_register_still_holds_is_not_read_again() {
    insta::assert_snapshot!(code(
        "message Go { n: int }
state { a: int = 0, known: map<int, int> }
on Go(m) {
    if a > m.n { reply Go { n: a } }
    known[1] = a
    known[2] = a
}
"
    ));
}

#[test]
fn a_variable_that_another_statement_changes_is_no_reason_for_a_copy() {
    let copies = code(
        "message Go {}
state { known: map<int, int> }
proc add(n: int) -> int {
    known[n] = n
    n
}
on Go {
    if 1 not in known { reply Go }
    let sum = add(2) + add(3)
    known[sum] = 1
}
",
    );
    assert!(!copies.contains(" own "), "{copies}");
}

#[test]
fn what_the_same_statement_changes_is_copied() {
    let copies = code(
        "message Go { xs: list<int> }
state { xs: list<int> }
proc pushed(n: int) -> list<int> {
    xs.push(n)
    [n]
}
on Go {
    reply Go { xs: xs + pushed(1) } // intended: E0523
}
",
    );
    assert!(copies.contains(" own "), "{copies}");
}

#[test]
fn only_a_program_that_may_append_to_a_slice_in_an_attempt_needs_format_9() {
    let version = |handler: &str| {
        let text = format!(
            "message Go {{ t: text }}\nstate {{ t: text }}\nproc add() {{ t += \"!\" }}\non Go(m) {{ add(); {handler} }}"
        );
        let file = pasc_vm::program::file::write(&program(&SourceFile::new("code.pasc", text)));
        file.unwrap()[4]
    };
    assert_eq!(version("t = m.t.trim(); attempt { add() }"), 9);
    assert!(version("t = m.t; attempt { add() }") < 9);
    assert!(version("attempt { t = m.t.trim() }; add()") < 9);
}
