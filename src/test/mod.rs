//! `pasc test`: runs the tests in programs, each in every mode.
//!
//! What a test computes is computed by the machine, in probes that the compiler added. Outputs wait
//! in a queue until they are expected; invariants are looked at after the start and each message.

mod expect;
mod report;
mod runner;
mod watch;

use crate::cli::TestArgs;
use crate::exit::{Code, Failed};
use crate::folders;
use crate::load::{self, Loaded};
use crate::mode::{self, ModeName, in_mode};
use crate::report::{count, say};
use pasc_lang::{CompiledTests, TestCase};
use pasc_vm::process::Mode;
use report::{Report, Tested};
use runner::{FailedTest, Runner};
use std::path::Path;
use std::time::Instant;

/// Runs the tests, once or whenever a file changes.
pub(crate) fn test(args: &TestArgs) -> Result<Code, Failed> {
    if args.watch {
        return watch::watch(args);
    }
    run_all(args)
}

/// Runs the tests of each file, also of folders; the code is the greatest that any of them asks for.
fn run_all(args: &TestArgs) -> Result<Code, Failed> {
    let modes = args.mode.map_or(mode::ALL.to_vec(), |mode| vec![mode]);
    let files = folders::programs(&args.files)?;
    let mut report = Report::open(args)?;
    let mut code = Code::Done;
    for file in &files {
        match test_file(file, args, &modes, &mut report) {
            Ok(found) => code = code.max(found),
            Err(failed) => {
                say(format!("error: {}", failed.text));
                code = code.max(failed.code);
                report.broken(file, &failed);
            }
        }
    }
    let (passed, failed) = report.counts();
    if passed + failed == 0
        && code == Code::Done
        && let Some(filter) = &args.filter
    {
        let names = report.left_out().join(", ");
        return Err(Failed::usage(format!(
            "no test has `{filter}` in its name; there are {names}"
        )));
    }
    report.finish()?;
    let tests = count(passed, "test");
    let broken = report.broken_files();
    say(format!("{tests} passed, {failed} failed{broken}"));
    Ok(code)
}

fn test_file(
    path: &Path,
    args: &TestArgs,
    modes: &[ModeName],
    report: &mut Report,
) -> Result<Code, Failed> {
    let Loaded::Source(source) = load::load(path)? else {
        let text = format!(
            "{}: this is a compiled program; its tests are in the source",
            path.display()
        );
        return Err(Failed::usage(text));
    };
    let mut compiled = pasc_lang::compile_tests(&source)
        .map_err(|diagnostics| load::refused(&diagnostics, &source))?;
    compiled.program.debug.source_name = source.name.clone();
    load::show(&compiled.warnings, &source);
    load::intact(&compiled.program, path)?;
    if compiled.tests.is_empty() {
        say(format!("{}: no tests", source.name));
    }
    let own = load::own_address(None, path).unwrap_or_else(|_| "process".to_owned());
    let mut code = Code::Done;
    for test in &compiled.tests {
        if args
            .filter
            .as_ref()
            .is_some_and(|text| !test.name.contains(text))
        {
            report.leave_out(&test.name);
            continue;
        }
        let since = Instant::now();
        let run = |mode: &ModeName| (mode.label(), run_in(&compiled, test, *mode, &own));
        let results: Vec<_> = modes.iter().map(run).collect();
        let mode = reported_mode(modes, &results);
        let failed = common_failure(results);
        code = code.max(failed.as_ref().map_or(Code::Done, |failed| failed.code));
        report.take(Tested {
            source: &source,
            name: &test.name,
            line: test.line,
            mode: in_mode!(mode, pasc_vm::M => M::NAME),
            seconds: since.elapsed().as_secs_f64(),
            failed,
        })?;
    }
    Ok(code)
}

fn run_in(
    compiled: &CompiledTests,
    test: &TestCase,
    mode: ModeName,
    own: &str,
) -> Option<FailedTest> {
    let program = &compiled.program;
    in_mode!(mode, pasc_vm::M => Runner::<M>::run(program, test, own)).err()
}

/// The mode that stands for all in a report: one in which the test failed, if any, and the default mode if possible.
fn reported_mode(modes: &[ModeName], results: &[(&str, Option<FailedTest>)]) -> ModeName {
    let ranked = modes.iter().zip(results);
    let best =
        ranked.min_by_key(|(mode, (_, failed))| (failed.is_none(), **mode != ModeName::Lockstep));
    best.map_or(ModeName::Lockstep, |(mode, _)| *mode)
}

/// The failure of a test that ran in several modes; nothing if it passed in all. Modes that disagree are named.
fn common_failure(results: Vec<(&str, Option<FailedTest>)>) -> Option<FailedTest> {
    let mut first = results.iter().find_map(|(_, failed)| failed.clone())?;
    let failures = results.iter().map(|(_, failed)| failed);
    if failures
        .clone()
        .any(|failed| failed.as_ref() != Some(&first))
    {
        let outcomes = results.iter().map(|(mode, failed)| match failed {
            None => format!("{mode} passes"),
            Some(failed) => format!("{mode} fails at line {}", failed.line),
        });
        let outcomes = outcomes.collect::<Vec<_>>().join(", ");
        first.text += &format!("\n   = the modes disagree, which is a bug in pasc: {outcomes}");
    }
    let codes = failures.flatten().map(|failed| failed.code);
    first.code = codes.fold(first.code, Code::max);
    Some(first)
}

#[cfg(test)]
mod tests {
    use super::{Code, FailedTest, common_failure};

    fn failure(line: u32, code: Code) -> Option<FailedTest> {
        let text = "expected nothing".to_owned();
        Some(FailedTest { code, line, text })
    }

    #[test]
    fn modes_are_named_only_if_they_disagree() {
        let found = failure(3, Code::Found);
        let same = vec![("plain", found.clone()), ("hardened", found.clone())];
        assert_eq!(common_failure(same), found);
        assert_eq!(
            common_failure(vec![("plain", None), ("hardened", None)]),
            None
        );
        let results = vec![
            ("plain", None),
            ("hardened", found),
            ("sequential", failure(4, Code::Trap)),
        ];
        let failed = common_failure(results);
        let outcomes = "plain passes, hardened fails at line 3, sequential fails at line 4";
        assert!(failed.is_some_and(|failed| {
            failed.text.ends_with(outcomes) && (failed.line, failed.code) == (3, Code::Trap)
        }));
    }
}
