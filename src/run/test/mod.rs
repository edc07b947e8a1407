//! `pasc test`: runs the tests in programs, each in every mode.

mod report;
mod watch;

use crate::cli::mode::{self, ModeName};
use crate::load::{self, Loaded, folders};
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_run::project::{self, Shown};
use report::{Report, Tested};
use std::path::{Path, PathBuf};
use std::time::Instant;

const TEST_EXAMPLES: &str = "\
Examples:
  Run the tests of all programs in this directory and below:
    pasc test

  Run only the tests with `deposit` in their names, and repeat them whenever the program changes:
    pasc test bank.pasc --filter deposit --watch";

#[derive(Args)]
#[command(after_help = TEST_EXAMPLES)]
pub(crate) struct TestArgs {
    /// Programs, test files, or directories to search for both
    #[arg(default_value = ".", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Run only the tests whose names contain this text
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,
    /// Run the tests again whenever a program changes, until you press Ctrl-C
    #[arg(long)]
    watch: bool,
    /// Run the tests only in this mode [default: run them in every mode]
    #[arg(long, value_parser = mode::parser())]
    mode: Option<ModeName>,
    /// Print each result as a JSON object on stdout
    #[arg(long)]
    json: bool,
    /// Write a JUnit report, which most CI servers can read
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

/// Runs the tests, once or whenever a file changes.
pub(crate) fn test(args: &TestArgs) -> Result<Code, Failed> {
    if args.watch {
        return Ok(watch::watch(&args.files, || run_all(args)));
    }
    run_all(args)
}

/// Runs the tests of each file, also of folders; the code is the greatest that any of them asks for.
fn run_all(args: &TestArgs) -> Result<Code, Failed> {
    let modes = args.mode.map_or(mode::ALL.to_vec(), |mode| vec![mode]);
    let files = project::with_test_files(folders::programs(&args.files)?);
    let mut shown = Shown::default();
    let mut report = Report::open(args.json, args.junit.as_deref())?;
    let mut code = Code::Done;
    for file in &files {
        match test_file(file, args, &modes, &mut report, &mut shown) {
            Ok(found) => code = code.max(found),
            Err(failed) => {
                code = code.max(failed.report());
                report.broken(file, &failed);
            }
        }
    }
    report.finish(args.filter.as_deref())?;
    Ok(code)
}

fn test_file(
    path: &Path,
    args: &TestArgs,
    modes: &[ModeName],
    report: &mut Report,
    shown: &mut Shown,
) -> Result<Code, Failed> {
    let Loaded::Source(source) = load::load(path)? else {
        let text = format!(
            "{}: this is a compiled program; its tests are in the source",
            path.display()
        );
        return Err(Failed::usage(text));
    };
    let mut compiled = pasc_lang::compile_tests(&source).map_err(|found| {
        load::show(&shown.select(path, &source, &found), &source);
        load::failure(&found, &source)
    })?;
    source.name_files(&mut compiled.program);
    load::show(&shown.select(path, &source, &compiled.warnings), &source);
    load::intact(&compiled.program, path)?;
    if compiled.tests.is_empty() && project::test_files(path).is_empty() {
        say(format!("{}: no tests", source.name));
    }
    let program = project::tested_program(path, &source);
    let own = load::own_address(None, &program).unwrap_or_else(|_| "process".to_owned());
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
        let (mode, failed) = pasc_run::test::run(&compiled.program, test, &own, modes);
        code = code.max(failed.as_ref().map_or(Code::Done, |failed| failed.code));
        report.take(Tested {
            source: &source,
            name: &test.name,
            line: test.line,
            mode,
            seconds: since.elapsed().as_secs_f64(),
            failed,
        })?;
    }
    Ok(code)
}
