//! `pasc test`: runs the tests in programs, each in every mode and against the unoptimised build.

mod compare;
mod report;
mod rerun;
mod watch;

use crate::load::{self, Build, Loaded, folders};
use clap::Args;
use pasc_compare::{Effort, Tally};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_lang::testing::{self, Extras};
use pasc_run::cli::coverage::CoverageArgs;
use pasc_run::cli::mode::{self, ModeName};
use pasc_run::cli::optimise::OptimiseArgs;
use pasc_run::coverage::Coverage;
use pasc_run::folder::Imports;
use pasc_run::project::{self, Shown};
use pasc_vm::extension::observer;
use report::{Report, Tested};
use rerun::Rerun;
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
    /// Compare every step with an unoptimised build, even in tests where that takes long [default: most steps]
    #[arg(long, conflicts_with_all = ["no_compare", "no_optimise"])]
    compare: bool,
    /// Do not compare with an unoptimised build
    #[arg(long)]
    no_compare: bool,
    #[command(flatten)]
    optimise: OptimiseArgs,
    #[command(flatten)]
    coverage: CoverageArgs,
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
    // A file without tests needs no compilation of its own if another one includes it.
    let imports = Imports::read(&files);
    let files = imports.cover(&files, |file| imports.has_tests(file));
    let mut shown = Shown::default();
    let mut coverage = Coverage::default();
    let mut report = Report::open(args.json, args.junit.as_deref())?;
    let mut code = Code::Done;
    for file in &files {
        match test_file(file, args, &modes, &mut report, &mut shown, &mut coverage) {
            Ok(found) => code = code.max(found),
            Err(failed) => {
                code = code.max(failed.report());
                report.broken(file, &failed);
            }
        }
    }
    args.coverage.report(&coverage)?;
    report.finish(args.filter.as_deref())?;
    Ok(code)
}

fn test_file(
    path: &Path,
    args: &TestArgs,
    modes: &[ModeName],
    report: &mut Report,
    shown: &mut Shown,
    coverage: &mut Coverage,
) -> Result<Code, Failed> {
    let Loaded::Source(source) = load::load(path)? else {
        let text = format!(
            "{}: this is a compiled program; its tests are in the source",
            path.display()
        );
        return Err(Failed::usage(text));
    };
    let optimises = args.optimise.build() == Build::Optimised;
    let extras = Extras {
        debug: true,
        ..Extras::default()
    };
    let mut compiled = testing::compile_tests(&source, optimises, extras).map_err(|found| {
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
    let filter = args.filter.as_deref().unwrap_or("");
    let (tests, others): (Vec<_>, Vec<_>) =
        (compiled.tests.iter().enumerate()).partition(|(_, test)| test.case.name.contains(filter));
    others
        .iter()
        .for_each(|(_, test)| report.leave_out(&test.case.name));
    let compares = !args.no_compare && optimises;
    let unoptimised = match compares && !tests.is_empty() {
        true => compare::unoptimised(path, &source)?,
        false => None,
    };
    let builds =
        (unoptimised.as_ref()).and_then(|it| compare::builds(&source, &compiled.program, it));
    let effort = if args.compare {
        Effort::Unbounded
    } else {
        Effort::Bounded
    };
    let mut code = Code::Done;
    let rerun = Rerun::new(&source, &own, optimises);
    if args.coverage.is_wanted() {
        rerun.cover(filter, coverage)?;
    }
    for (number, test) in tests {
        let since = Instant::now();
        let ((mode, failed), observed) =
            observer::collect(|| pasc_run::test::run_script(&compiled.program, test, &own, modes));
        pasc_run::debug::print(&observed.values, false);
        let failed = failed.map(|it| rerun.explain(number, it, modes));
        // A difference comes first, because it may be why the test fails.
        let (failed, tally) = match builds.map(|it| pasc_run::test::compare(it, test, &own, effort))
        {
            Some(Err(difference)) => (Some(difference), None),
            Some(Ok(tally)) => (failed, Some(tally)),
            None => (failed, None),
        };
        code = code.max(failed.as_ref().map_or(Code::Done, |failed| failed.code));
        report.take(Tested {
            source: &source,
            name: &test.case.name,
            line: test.case.line,
            mode,
            seconds: since.elapsed().as_secs_f64(),
            failed,
        })?;
        for note in tally.iter().flat_map(Tally::notes) {
            say(format!("  note: {note}"));
        }
    }
    Ok(code)
}
