//! The comparison with an unoptimised build, and `--no-optimise`.
//!
//! The compiler has no known miscompile, so the tests compile the two builds from slightly different sources.

use crate::common::{file, folder, pasc, text};
use pasc_lang::{SourceFile, compile, compile_with};
use pasc_run::compare::{Builds, Effort, Tally};
use pasc_run::test::FailedTest;
use std::path::Path;

const FILES: &str = r#"
record Version { name: text, number: int }
record File    { lines: list<text>, tags: set<int> }
message Put    { name: text, n: int }
message Done   { total: int }

state {
    files: map<Version, File>
    total: int = 0
}
timer flush(text)

fn doubled(n: int) -> int { n * 2 }

on Put(m) {
    files[Version { name: m.name, number: 1 }] = File { lines: ["a", "b"], tags: {1, 2} }
    total += m.n
    set flush(m.name) in 1s
    reply Done { total }
}

on timer flush(_name) { total = 0 }

test "it passes" {
    send Put { name: "x", n: 3 } from "ann"
    advance 2s
    assert doubled(total + 1) > 0
}
"#;

/// Runs the first test of `optimised`, and compares it with the unoptimised build of another source.
fn compared(optimised: &str, unoptimised: &str, effort: Effort) -> Result<Tally, FailedTest> {
    let build = |text, unoptimised| {
        let options = || pasc_lang::Options {
            unoptimised,
            ..pasc_lang::Options::with_tests()
        };
        compile_with(&SourceFile::new("p.pasc", text), options).unwrap()
    };
    let optimised = build(optimised, false);
    let unoptimised = build(unoptimised, true);
    let builds = Builds::new(&optimised.program, &unoptimised.program).unwrap();
    pasc_run::test::compare(
        builds,
        &optimised.tests[0],
        "p",
        effort,
        &mut Default::default(),
    )
}

fn changed(source: &str, from: &str, to: &str) -> String {
    assert!(source.contains(from), "{from}");
    source.replacen(from, to, 1)
}

fn notes(tally: &Tally) -> String {
    tally.notes().collect::<Vec<_>>().join("\n")
}

#[test]
fn each_kind_of_difference_is_reported_where_it_is() {
    let tally = compared(FILES, FILES, Effort::Bounded).unwrap();
    // The initial values, the message and its fields, the timer, and the assertion.
    assert_eq!((tally.compared(), notes(&tally).as_str()), (5, ""));
    let mut reports = String::new();
    for (from, to) in [
        ("total: int = 0", "total: int = 1"),
        (r#"["a", "b"]"#, r#"["a", "c"]"#),
        (r#"["a", "b"]"#, r#"["a"]"#),
        ("{1, 2}", "{2, 1}"),
        ("number: 1", "number: 2"),
        ("Done { total }", "Done { total: 0 }"),
        ("in 1s", "in 2s"),
        ("total += m.n", "total += m.n div (m.n - 3)"),
        ("total += m.n", "total += m.n + random(1)"),
        ("on Put(m) {", "on Put(m) when m.n > 3 {"),
        ("{ total = 0 }", "{ total = 1 }"),
        ("n * 2", "n * -2"),
    ] {
        let failed = compared(FILES, &changed(FILES, from, to), Effort::Bounded).unwrap_err();
        let (report, advice) = failed.text.rsplit_once('\n').unwrap();
        assert!(advice.contains("a bug in pasc") && advice.contains("`--no-optimise`"));
        reports += &format!("{to}: line {}: {report}\n\n", failed.line);
    }
    insta::assert_snapshot!(reports);
}

/// A program whose test sends `Go` a number of times.
fn program(state: &str, handler: &str, times: usize) -> String {
    let sends = "    send Go {} from \"ann\"\n".repeat(times);
    format!(
        "message Go {{}}\nstate {{\n{state}\n}}\non Go {{\n{handler}\n}}\ntest \"t\" {{\n{sends}}}\n"
    )
}

#[test]
fn builds_that_fail_with_different_errors_differ() {
    let failing = |handler| program("n: int = 0\nxs: list<int>", handler, 1);
    let division = failing("n = 1 / n");
    compared(&division, &division, Effort::Bounded).unwrap();
    let failed = compared(&division, &failing("n = xs[n]"), Effort::Bounded).unwrap_err();
    assert!(
        failed.text.contains("R02") && failed.text.contains("R11"),
        "{}",
        failed.text
    );
}

#[test]
fn long_values_are_cut_where_they_differ() {
    let long = |end| {
        let handler = format!("for _ in 0..10_000 {{ t += \"ab\" }}\nt += \"{end}\"");
        program("t: text", &handler, 1)
    };
    let failed = compared(&long("left"), &long("right"), Effort::Bounded).unwrap_err();
    assert!(failed.text.contains("ableft\"") && failed.text.contains("abright\""));
    assert!(failed.text.len() < 1000, "{}", failed.text);
}

#[test]
fn what_depends_on_the_layout_of_memory_is_no_difference_and_hides_none() {
    // Both leave the same keys, but in a table that has grown or not.
    let filled = |most: u32, end: &str| {
        let fill = format!(
            "for k in 0..{most} {{ keys.insert(k) }}\nfor k in 6..{most} {{ keys.remove(k) }}"
        );
        program(
            "keys: set<int>\nseen: list<int>",
            &format!("{fill}\n{end}"),
            1,
        )
    };
    for end in [
        "seen.push(state_bytes())",
        "seen.push(state_peak_bytes())",
        "for _ in 0..20 { seen.push(keys.random_element().get_or(0)) }",
    ] {
        let tally = compared(&filled(6, end), &filled(500, end), Effort::Bounded).unwrap();
        assert!(notes(&tally).contains("layout of memory"), "{end}");
        let wrong = format!("{end}\nkeys.insert(9)");
        let failed = compared(&filled(6, end), &filled(500, &wrong), Effort::Bounded).unwrap_err();
        assert!(failed.text.contains("`keys[9]`"), "{}", failed.text);
    }
}

#[test]
fn a_step_that_exhausts_the_unoptimised_build_is_noted_and_later_ones_are_compared() {
    let deep = "fn deep(n: int) -> int { if n < 0 { 0 } else { 1 + deep(n + 1) } }\n";
    let counting = |handler| format!("{deep}{}", program("n: int = 0", handler, 2));
    let optimised = counting("n += 1");
    let exhausted = counting("if n == 0 { n = deep(n) }\nn += 1");
    let tally = compared(&optimised, &exhausted, Effort::Bounded).unwrap();
    assert!(notes(&tally).starts_with("1 of 5 steps not compared"));
    let wrong = changed(&exhausted, "n += 1", "n += 2");
    let failed = compared(&optimised, &wrong, Effort::Bounded).unwrap_err();
    assert!(failed.text.contains("optimised: 2\n"), "{}", failed.text);
    // The other way round, the optimiser has made an endless recursion.
    compared(&exhausted, &optimised, Effort::Bounded).unwrap_err();
}

#[test]
fn a_limit_that_only_the_optimised_build_reaches_is_a_difference_even_if_an_attempt_hides_it() {
    // The generous limits of the comparison allow this depth, but those of the process do not.
    let deep = "fn deep(n: int) -> int { if n == 0 { 0 } else { deep(n - 1) } }\n";
    let depth = 2 * pasc_vm::limits::Limits::default().call_depth;
    let calling = |handler: &str| format!("{deep}{}", program("n: int = 0", handler, 1));
    let cheap = calling("n = deep(1)");
    for handler in [
        format!("n = deep({depth})"),
        format!("attempt {{ n = deep({depth}) }}"),
    ] {
        let costly = calling(&handler);
        let failed = compared(&costly, &cheap, Effort::Bounded).unwrap_err();
        assert!(
            failed.text.contains("the limit that is reached"),
            "{}",
            failed.text
        );
    }
    let caught = calling(&format!("attempt {{ n = deep({depth}) }}"));
    let tally = compared(&caught, &caught, Effort::Bounded).unwrap();
    assert_eq!(notes(&tally), "");
}

#[test]
#[ignore = "second tier: slow"]
fn a_large_state_is_compared_at_intervals_unless_every_step_is_asked_for() {
    let fill =
        "if large.is_empty() {\nlarge = b\"12345678\"\nfor _ in 0..20 { large = large + large }\n}";
    let source = program("large: bytes", fill, 150);
    let bounded = compared(&source, &source, Effort::Bounded).unwrap();
    assert!(notes(&bounded).contains("it would take too long"));
    assert!(bounded.compared() > 10);
    let unbounded = compared(&source, &source, Effort::Unbounded).unwrap();
    assert_eq!(unbounded.compared(), 301);
}

/// Writes the counter, and beside it a built program that adds wrongly but claims to come from that source.
fn miscompiled(folder: &Path) -> String {
    let source = std::fs::read_to_string("examples/counter/counter.pasc").unwrap();
    std::fs::write(folder.join("counter.pasc"), &source).unwrap();
    let wrong = changed(&source, "total += m.by", "total -= m.by");
    let mut program = compile(&SourceFile::new("counter.pasc", wrong))
        .unwrap()
        .program;
    program.debug.source_text = source;
    let built = folder.join("counter.pascb");
    std::fs::write(&built, pasc_vm::file::write(&program).unwrap()).unwrap();
    text(&built)
}

const TRACE: &str = "examples/counter/trace.jsonl";

#[test]
fn a_run_compares_on_request() {
    let source = "examples/counter/counter.pasc";
    let plain = pasc(&["run", source, "--trace", TRACE]);
    let same = pasc(&["run", source, "--trace", TRACE, "--compare"]);
    assert_eq!((same.code, &same.out), (0, &plain.out));
    assert!(same.summary().contains(", compared "), "{}", same.err);
    let folder = folder("compare_run");
    let built = miscompiled(&folder);
    let ran = pasc(&["run", &built, "--trace", TRACE, "--compare"]);
    assert_eq!((ran.code, ran.out.as_str()), (1, ""), "{}", ran.err);
    for part in [
        "trace.jsonl:1: the optimised",
        "Increment {",
        "the variable `total`",
    ] {
        assert!(ran.err.contains(part), "{}", ran.err);
    }
    std::fs::write(folder.join("counter.pasc"), "// Another program.\n").unwrap();
    let ran = pasc(&["run", &built, "--trace", TRACE, "--compare"]);
    assert_eq!(ran.code, 2, "{}", ran.err);
    assert!(ran.err.contains("needs the source"), "{}", ran.err);
}

#[test]
#[ignore = "second tier: slow"]
fn a_simulation_compares_on_request_and_stays_the_same() {
    let report = |more: &[&str]| {
        let args = ["sim", "servers/paxos/cluster.toml", "--report", "-"];
        let ran = pasc(&[&args, &["--set", "clients.operations=30"][..], more].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        serde_json::from_str::<serde_json::Value>(&ran.out).unwrap()
    };
    let (plain, compared) = (report(&[]), report(&["--compare"]));
    assert_eq!(plain["digest"], compared["digest"]);
    let count = |name: &str| compared["faults"][name].as_u64().unwrap_or(0);
    assert!(count("crashes") > 0 && count("asc") > 0, "{compared}");
    assert!(10 * count("compared") > 9 * plain["messages"].as_u64().unwrap());
}

#[test]
fn a_simulation_reports_a_difference_as_a_bug_in_pasc() {
    let set = format!(
        "process.counter.program={}",
        miscompiled(&folder("compare_sim"))
    );
    let cluster = "tools/sim/tests/clusters/counter.toml";
    let ran = pasc(&["sim", cluster, "--set", &set, "--compare"]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    for part in [
        "seed 1: bug in pasc",
        "`total`",
        "--compare --seed 1 --shrink",
    ] {
        assert!(ran.err.contains(part), "{}", ran.err);
    }
}

#[test]
fn an_unoptimised_build_has_other_code_and_does_the_same() {
    let folder = folder("compare_build");
    let source = "examples/counter/counter.pasc";
    let built = |name: &str, more: &[&str]| {
        let file = text(&folder.join(name));
        assert_eq!(
            pasc(&[&["build", source, "-o", &file], more].concat()).code,
            0
        );
        (
            pasc_vm::file::read(&std::fs::read(&file).unwrap()).unwrap(),
            file,
        )
    };
    let (optimised, _) = built("optimised.pascb", &[]);
    let (unoptimised, file) = built("counter.pascb", &["--no-optimise"]);
    assert_ne!(optimised.code, unoptimised.code);
    assert_eq!(optimised.schema(), unoptimised.schema());
    let run = [
        "--trace",
        TRACE,
        "--expect",
        "examples/counter/expected.jsonl",
    ];
    for args in [&["run", &file][..], &["run", source, "--no-optimise"]] {
        let ran = pasc(&[args, &run].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
    }
    assert_eq!(pasc(&["test", source, "--no-optimise"]).code, 0);
    let ran = pasc(&[&["run", &file, "--no-optimise"][..], &run].concat());
    assert!(
        ran.code == 2 && ran.err.contains("already compiled"),
        "{}",
        ran.err
    );
    // The option reaches the programs of a cluster file.
    let set = format!("process.counter.program={file}");
    let cluster = "tools/sim/tests/clusters/counter.toml";
    for command in ["sim", "node", "up"] {
        let ran = pasc(&[command, cluster, "--set", &set, "--no-optimise"]);
        assert!(
            ran.code == 2 && ran.err.contains("already compiled"),
            "{}",
            ran.err
        );
    }
}

#[test]
fn a_test_that_prints_its_variables_is_still_compared() {
    let program = "message M { n: int }\non M(m) { reply m }\n";
    let test = "test \"x\" { send M { n: 1 } from \"a\"; let m = expect M; debug(m.n) }\n";
    let folder = folder("compare_debug");
    file(&folder, "echo.pasc", format!("{program}{test}"));
    // These two files share a build.
    for name in ["a.test.pasc", "b.test.pasc"] {
        file(&folder, name, format!("use \"./echo.pasc\"\n{test}"));
    }
    let ran = pasc(&["test", &text(&folder)]);
    let said = ran.out + &ran.err;
    assert!(ran.code == 0 && !said.contains("not compared"), "{said}");
    assert_eq!(said.matches("m.n = 1").count(), 3, "{said}");
}
