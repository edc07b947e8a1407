//! The meaning of the language. Each file of `tests/programs/` holds tests of its own, which run on the
//! machine in every mode; operations that cannot be done give runtime errors.

use std::path::PathBuf;

use pasc_lang::SourceFile;
use pasc_vm::error::ErrorCode;
use pasc_vm::process::Hardened;

use crate::runner::{run, run_in};
use crate::support::compiled;

#[test]
fn the_tests_of_all_programs_hold_in_every_mode() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/programs");
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();
    let mut failures = Vec::new();
    let mut count = 0;
    for path in &paths {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let source = SourceFile::new(name.clone(), std::fs::read_to_string(path).unwrap());
        let compiled = compiled(&source);
        assert_eq!(compiled.warnings, [], "{name}");
        assert!(!compiled.tests.is_empty(), "{name}");
        for test in &compiled.tests {
            count += 1;
            if let Err(error) = run(&compiled.program, test) {
                failures.push(format!("{name}: {}: {error}", test.name));
            }
        }
    }
    assert!(count >= 37, "only {count} tests");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_test_that_does_not_hold_is_reported_with_its_line() {
    let text = "message Ask { n: int }
state { n: int = 0 }
on Ask(m) when m.n < 9 { n = m.n; reply Ask { n } }
invariant \"small\" { n < 5 }
test \"field\" { send Ask { n: 1 } from \"a\"; expect Ask { n: 2 } }
test \"destination\" { send Ask { n: 1 } from \"a\"; expect Ask to \"b\" }
test \"something\" { send Ask { n: 1 } from \"a\"; expect nothing }
test \"nothing\" { send Ask { n: 9 } from \"a\"; expect Ask }
test \"assertion\" { assert n == 1 }
test \"invariant\" { send Ask { n: 5 } from \"a\" }
";
    let compiled = compiled(&SourceFile::new("failing.pasc", text));
    let found: Vec<String> = compiled
        .tests
        .iter()
        .map(|test| run_in::<Hardened>(&compiled.program, test).unwrap_err())
        .collect();
    insta::assert_snapshot!(found.join("\n"));
}

#[test]
fn operations_that_cannot_be_done_fail_with_their_codes() {
    let cases = [
        ("n = xs[3]", ErrorCode::IndexOutOfRange),
        ("n = xs[-1]", ErrorCode::IndexOutOfRange),
        ("xs[3] = 1", ErrorCode::IndexOutOfRange),
        ("xs[n + 3] += 1", ErrorCode::IndexOutOfRange),
        ("xs.insert(4, 1)", ErrorCode::IndexOutOfRange),
        ("xs.remove(3)", ErrorCode::IndexOutOfRange),
        ("n = xs.remove(3)", ErrorCode::IndexOutOfRange),
        ("xs.truncate(-1)", ErrorCode::IndexOutOfRange),
        ("n = [1][1]", ErrorCode::IndexOutOfRange),
        ("m[7].push(1)", ErrorCode::MissingKey),
        (
            "d = 9_223_372_036_854_775_807us; d += 1us",
            ErrorCode::Overflow,
        ),
        ("d = 1d * 1_000_000_000", ErrorCode::Overflow),
        ("d = 1d / n", ErrorCode::DivisionByZero),
        (
            "n = sum(9_223_372_036_854_775_807 for _ in xs)",
            ErrorCode::Overflow,
        ),
        ("n = random(n)", ErrorCode::BadBound),
        ("set t in -1us", ErrorCode::BadDelay),
    ];
    for (body, code) in cases {
        let text = format!(
            "message Go {{}}\ntimer t\non timer t {{ }}\n\
             state {{ xs: list<int> = [1, 2, 3]; n: int = 0; d: duration = 0s; \
             m: map<int, list<int>> }}\n\
             on Go {{\n    {body}\n}}\ntest \"fails\" {{ send Go from \"p\" }}\n"
        );
        let compiled = compiled(&SourceFile::new("case.pasc", text));
        let error = run_in::<Hardened>(&compiled.program, &compiled.tests[0]).unwrap_err();
        let expected = format!("runtime error {}", code.code());
        assert!(error.contains(&expected), "{body}: {error}");
    }
}

#[test]
fn a_test_runs_a_let_that_no_step_uses() {
    let text = "test \"t\" {\n    let zero = 0\n    let _ = 1 / zero\n}\n";
    let compiled = compiled(&SourceFile::new("let.pasc", text));
    let failure = run(&compiled.program, &compiled.tests[0]).unwrap_err();
    assert!(
        failure.starts_with("line 3: ") && failure.contains("R02"),
        "{failure}"
    );
}
