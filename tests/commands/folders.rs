//! `pasc check` and `pasc test` on a folder: each file reports once, although few files are compiled.

use crate::common::{Ran, command, folder};
use pasc_run::folder::Imports;
use std::path::{Path, PathBuf};

/// Two programs that share a module, a cycle, a module with a test, one that nothing uses, and a test file with a helper.
/// Each file has a variable that nothing reads, outside the code that programs run wherever that is possible.
const FILES: [(&str, &str); 8] = [
    (
        "main.pasc",
        "use \"./part.pasc\"\nuse \"./shared.pasc\"\nuse \"./tested.pasc\"\nparam most: int = 9\nmessage A {}\non A { let in_main = VALUE }\n",
    ),
    (
        "part.pasc",
        "use \"./main.pasc\"\nmessage B {}\nstate { n: int = 0 }\non B {\nlet in_part = VALUE\nn = main.most\n}\n",
    ),
    (
        "shared.pasc",
        "fn uncalled() -> int {\nlet in_shared = VALUE\n1\n}\n",
    ),
    (
        "other.pasc",
        "use \"./shared.pasc\"\nmessage C {}\non C { let in_other = VALUE }\n",
    ),
    (
        "tested.pasc",
        "fn one() -> int {\nlet in_tested = VALUE\n1\n}\ntest \"own\" { assert one() == 1 }\n",
    ),
    (
        "unused.pasc",
        "fn two() -> int {\nlet in_unused = VALUE\n2\n}\n",
    ),
    (
        "tests/helper.pasc",
        "fn three() -> int {\nlet in_helper = VALUE\n3\n}\n",
    ),
    (
        "tests/a_test.pasc",
        "use \"../main.pasc\"\nuse \"./helper.pasc\"\nmessage D {}\non D { let in_test = VALUE }\ntest \"whole\" { assert part.n == 0 }\n",
    ),
];

/// Writes the files. `value` gives the expression for each.
fn project(name: &str, value: impl Fn(&str) -> &'static str) -> PathBuf {
    let folder = folder(name);
    std::fs::create_dir(folder.join("tests")).unwrap();
    for (file, text) in FILES {
        std::fs::write(folder.join(file), text.replace("VALUE", value(file))).unwrap();
    }
    folder
}

fn pasc_in(folder: &Path, args: &[&str]) -> Ran {
    Ran::of(command(args).current_dir(folder).output().unwrap())
}

/// The files of the diagnostics with this severity, sorted.
fn reported(ran: &Ran, severity: &str) -> Vec<String> {
    let objects = ran
        .out
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let files = objects.filter(|it| it["severity"] == severity);
    let mut files: Vec<_> = files
        .map(|it| it["file"].as_str().unwrap().to_owned())
        .collect();
    files.sort();
    files
}

fn all_files() -> Vec<&'static str> {
    let mut files = FILES.map(|(file, _)| file).to_vec();
    files.sort();
    files
}

#[test]
fn every_file_gets_its_warning_once() {
    let folder = project("folders_warnings", |_| "1");
    let ran = pasc_in(&folder, &["check", "--json"]);
    assert_eq!(ran.summary(), "8 files without errors");
    assert_eq!(reported(&ran, "warning"), all_files());
    // On its own, a program is not held up by the functions that it does not call.
    let ran = pasc_in(&folder, &["check", "--json", "other.pasc"]);
    assert_eq!(reported(&ran, "warning"), ["other.pasc"]);
}

#[test]
fn an_error_in_any_file_is_reported_once() {
    for (broken, _) in FILES {
        let folder = project("folders_error", |file| {
            if file == broken { "missing" } else { "1" }
        });
        let ran = pasc_in(&folder, &["check", "--json"]);
        assert_eq!(
            (ran.code, reported(&ran, "error")),
            (1, vec![broken.to_owned()])
        );
    }
    let ran = pasc_in(
        &project("folders_errors", |_| "missing"),
        &["check", "--json"],
    );
    assert_eq!(reported(&ran, "error"), all_files());
}

#[test]
fn a_syntax_error_does_not_hide_the_errors_of_modules_that_do_not_depend_on_it() {
    let folder = project("folders_syntax", |file| match file {
        "part.pasc" => "= =",
        "tests/helper.pasc" => "missing",
        _ => "1",
    });
    let ran = pasc_in(&folder, &["check", "--json"]);
    assert_eq!(reported(&ran, "error"), ["part.pasc", "tests/helper.pasc"]);
}

#[test]
fn only_files_with_tests_and_those_that_nothing_includes_are_compiled_for_tests() {
    let folder = project("folders_tests", |_| "1");
    let ran = pasc_in(&folder, &["test"]);
    assert_eq!(ran.summary(), "2 tests passed, 0 failed");
    let files: Vec<_> = all_files().iter().map(|file| folder.join(file)).collect();
    let imports = Imports::read(&files);
    let compiled = [
        "other.pasc",
        "tested.pasc",
        "tests/a_test.pasc",
        "unused.pasc",
    ];
    assert_eq!(
        imports.cover(&files, |file| imports.has_tests(file)),
        compiled.map(|file| folder.join(file))
    );
}

#[test]
fn a_test_file_may_use_a_program_whose_migration_takes_a_variable() {
    let folder = folder("migration");
    let program = "record Old { total: int }\nstate { total: int = 0 }\nmigration 1 doubled(old: Old) { total = 2 * old.total }\n\
                   message Add {}\non Add { total += 1 }\n";
    crate::common::file(&folder, "main.pasc", program);
    crate::common::file(
        &folder,
        "main_test.pasc",
        "use \"./main.pasc\"\ntest \"adds\" { send Add from \"ann\" }\n",
    );
    let ran = crate::common::pasc(&["check", &crate::common::text(&folder)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

/// Runs these test files of one program, first together and then one by one, and checks that the results are the same.
fn test_together(name: &str, files: &[&str]) -> Ran {
    let folder = folder(name);
    let program = "message Add {}\nmessage Sum { n: int }\nstate { n: int = 0 }\non Add when n < 9 { n += 1; reply Sum { n } }\n";
    std::fs::write(folder.join("main.pasc"), program).unwrap();
    std::fs::write(folder.join("helper.pasc"), "fn two() -> int { 2 }\n").unwrap();
    let names: Vec<String> = (0..files.len())
        .map(|it| format!("t{it}_test.pasc"))
        .collect();
    for (name, text) in names.iter().zip(files) {
        std::fs::write(folder.join(name), format!("use \"./main.pasc\"\n{text}\n")).unwrap();
    }
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let run = |names: &[&str]| pasc_in(&folder, &[&["test", "--json"], names].concat());
    let together = run(&names);
    let apart: Vec<Ran> = names.iter().map(|name| run(&[name])).collect();
    let without_summary = |ran: &Ran| ran.err.replace(&format!("{}\n", ran.summary()), "");
    assert_eq!(
        together.out,
        String::from_iter(apart.iter().map(|it| it.out.as_str()))
    );
    assert_eq!(
        without_summary(&together),
        String::from_iter(apart.iter().map(without_summary))
    );
    assert_eq!(Some(together.code), apart.iter().map(|it| it.code).max());
    together
}

const ADDS: &str = "test \"adds\" {\n    send Add {} from \"a\"\n    expect Sum { n: 1 }\n}";

#[test]
fn test_files_that_share_a_build_report_as_they_do_alone() {
    let own_message = "message Set {}\non Set { main.n = 5; debug(main.n) }\ntest \"sets\" {\n    send Set {} from \"a\"\n    assert main.n == 5\n}";
    let other_message = own_message.replace('5', "6");
    assert_eq!(
        test_together("passing", &[ADDS, own_message, &other_message, ADDS]).code,
        0
    );
    let fails = format!(
        "{ADDS}\n{}",
        ADDS.replace("n: 1", "n: 2").replace("adds", "fails")
    );
    let ran = test_together("failing", &[own_message, &fails, ADDS]);
    assert_eq!(ran.summary(), "3 tests passed, 1 failed");
}

#[test]
fn a_test_file_neither_gains_nor_suffers_from_what_another_declares() {
    let with_helper = "use \"./helper.pasc\"\ntest \"two\" { assert helper.two() == 2 }";
    let without_use = with_helper.split_once('\n').unwrap().1;
    assert_eq!(
        test_together("missing_use", &[with_helper, without_use]).code,
        1
    );
    let needs_handler = "test \"full\" {\n    for _ in 0..9 {\n        send Add {} from \"a\"\n        expect Sum\n    }\n    send Add {} from \"a\"\n    expect Sum { n: 0 }\n}";
    let has_handler = format!("on Add {{ reply Sum {{ n: 0 }} }}\n{needs_handler}");
    let ran = test_together("handler", &[&has_handler, needs_handler, ADDS]);
    assert_eq!(ran.summary(), "2 tests passed, 1 failed");
    let has_invariant = format!("invariant \"small\" {{ main.n < 1 }}\n{ADDS}");
    let ran = test_together("invariant", &[&has_invariant, ADDS, ADDS]);
    assert_eq!(ran.summary(), "2 tests passed, 1 failed");
}
