//! `pasc test`: runs the tests in programs, each in every mode and against the unoptimised build.

mod build;
mod jobs;
mod junit;
mod report;
mod rerun;
mod shared;
mod snapshots;
mod traces;
mod watch;

use super::folders::{self, PathArgs};
use crate::cli::coverage::CoverageArgs;
use crate::cli::inspect::InspectArgs;
use crate::cli::mode::{self, ModeName};
use crate::cli::optimise::OptimiseArgs;
use crate::compare::{Effort, Tally};
use crate::coverage::Coverage;
use crate::folder::Imports;
use crate::load::{self, Loaded};
use crate::project::{self, Shown};
use crate::test::Spares;
use build::{Build, Outcome, Settings};
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_lang::{Diagnostic, SourceFile, testing};
use report::{Report, Tested};
use rerun::Rerun;
use shared::SharedBuilds;
use snapshots::{Snapshots, is_snapshot};
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Instant;

const TEST_EXAMPLES: &str = "\
Examples:
  Check all tests, traces and listings in this directory and below; then review what has changed:
    pasc test
    pasc test --accept

  Check one trace, and find out what the input on its line 517 did:
    pasc test traces/week.jsonl
    pasc test traces/week.jsonl --explain 517

  Run only the tests with `deposit` in their names, and repeat them whenever the program changes:
    pasc test bank.pasc --filter deposit --watch";

/// Run the tests in your programs, and check their traces and listings
#[derive(Args)]
#[command(after_help = TEST_EXAMPLES)]
pub struct TestArgs {
    #[command(flatten)]
    paths: PathArgs,
    /// Save the changed outputs and listings; on a terminal, ask about each
    #[arg(long, conflicts_with_all = ["watch", "explain", "changes"])]
    accept: bool,
    /// Show each difference of a trace or a listing in full, however long
    #[arg(long)]
    full: bool,
    /// Run only the tests whose names contain this text; the name of a trace or a listing is its path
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
    #[command(flatten)]
    inspect: InspectArgs,
}

/// Runs the tests, once or whenever a file changes.
pub fn test(args: &TestArgs) -> Result<Code, Failed> {
    let run = || {
        if args.inspect.is_given() {
            Snapshots::find(args)?.inspect(args)
        } else {
            run_all(args)
        }
    };
    if !args.watch {
        return run();
    }
    let files = || {
        let (snapshots, _) =
            pasc_console::report::record(false, || Snapshots::find(args).unwrap_or_default());
        snapshots
            .files()
            .map(Path::to_owned)
            .chain(args.paths.all())
            .collect()
    };
    Ok(watch::watch(files, run))
}

/// Runs the tests of each file, also of folders; the code is the greatest that any of them asks for.
fn run_all(args: &TestArgs) -> Result<Code, Failed> {
    let paths = args.paths.all();
    let programs = paths.iter().filter_map(|path| match is_snapshot(path) {
        true => folders::program_of_job(path).ok()?,
        false => Some(path.clone()),
    });
    let sources = Vec::from_iter(programs);
    let modes = &args.mode.map_or(mode::ALL.to_vec(), |mode| vec![mode]);
    let files = project::with_test_files(folders::programs(&sources)?);
    // A file without tests needs no compilation of its own if another one includes it.
    let imports = Imports::read(&files);
    let files = imports.cover(&files, |file| imports.has_tests(file));
    let shared = SharedBuilds::new(&files);
    let mut run = Run {
        args,
        modes,
        shown: Shown::default(),
        coverage: Coverage::default(),
        report: Report::open(args.json, args.junit.as_deref())?,
    };
    let mut code = Code::Done;
    for file in &files {
        match run.test_file(file, &shared) {
            Ok(found) => code = code.max(found),
            Err(failed) => {
                code = code.max(failed.report());
                run.report.broken(file, &failed);
            }
        }
    }
    let Run {
        mut report,
        coverage,
        ..
    } = run;
    let mut snapshots = Snapshots::default();
    if !report.has_broken_files() {
        snapshots = Snapshots::find(args)?;
        snapshots.filter(args.filter.as_deref().unwrap_or(""), &mut report);
    }
    if !sources.is_empty() {
        load::hide_warnings();
    }
    let coverage = RefCell::new(coverage);
    if args.coverage.is_wanted() {
        snapshots.cover(&coverage);
    }
    args.coverage.report(&coverage.borrow())?;
    if snapshots.is_empty() {
        report.refuse_if_empty(args.filter.as_deref())?;
    }
    if !sources.is_empty() {
        report.summarise();
    }
    if !report.has_broken_files() {
        code = code.max(snapshots.check(args, &mut report)?);
    }
    report.finish()?;
    Ok(code)
}

/// One run through all files.
struct Run<'a> {
    args: &'a TestArgs,
    modes: &'a [ModeName],
    shown: Shown,
    coverage: Coverage,
    report: Report,
}

impl Run<'_> {
    fn test_file(&mut self, path: &Path, shared: &SharedBuilds) -> Result<Code, Failed> {
        let source = &shared
            .source(path)
            .cloned()
            .map_or_else(|| read_source(path), Ok)?;
        let program = project::tested_program(path, source);
        let own = load::own_address(None, &program).unwrap_or_else(|_| "process".to_owned());
        let optimises = self.args.optimise.build() == load::Build::Optimised;
        let effort = match self.args.compare {
            true => Effort::Unbounded,
            false => Effort::Bounded,
        };
        let settings = Settings {
            own: &own,
            modes: self.modes,
            optimises,
            effort: (optimises && !self.args.no_compare).then_some(effort),
        };
        let Some(joint) = shared.build(path, |source| Build::of_joint(source, &settings)) else {
            let build = self.compile(path, source, &settings)?;
            return self.run_tests(path, source, &settings, &build, false);
        };
        // The file must also be correct without the others.
        let checked = testing::check(source, build::extras());
        let warnings = checked.map_err(|found| self.refuse(path, source, &found))?;
        self.show(path, source, &warnings);
        self.run_tests(path, source, &settings, joint, true)
    }

    fn compile(
        &mut self,
        path: &Path,
        source: &SourceFile,
        settings: &Settings,
    ) -> Result<Build, Failed> {
        let source = &mut source.clone();
        let tested = project::compile_part(path, source, |it| {
            build::compile(it, settings.optimises, build::extras())
        });
        let tested = tested.map_err(|found| self.refuse(path, source, &found))?;
        self.show(path, source, &tested.warnings);
        let filter = self.args.filter.as_deref().unwrap_or("");
        let runs_any = tested.tests.iter().any(|it| it.name.contains(filter));
        Build::of_file(path, source, tested, runs_any && settings.effort.is_some())
    }

    fn run_tests(
        &mut self,
        path: &Path,
        source: &SourceFile,
        settings: &Settings,
        build: &Build,
        is_shared: bool,
    ) -> Result<Code, Failed> {
        let tests = build.tests_of(source);
        if tests.is_empty() && project::test_files(path).is_empty() {
            say(format!("{}: no `test` blocks", source.name));
        }
        let filter = self.args.filter.as_deref().unwrap_or("");
        let (tests, others): (Vec<_>, Vec<_>) =
            (tests.into_iter().enumerate()).partition(|(_, (test, _))| test.name.contains(filter));
        for (_, (test, _)) in others {
            self.report.leave_out(&test.name);
        }
        let rerun = Rerun::new(source, settings.own, settings.optimises);
        if self.args.coverage.is_wanted() {
            rerun.cover(filter, &mut self.coverage)?;
        }
        // A watch would keep every version that it has seen.
        if !self.args.watch {
            build.verify_once();
        }
        let pair = build.pair(source);
        let mut spares = Spares::default();
        let (mut code, mut own_build) = (Code::Done, None);
        for (number, (test, line)) in tests {
            let since = Instant::now();
            let mut outcome = build.run(test, pair, settings, &mut spares);
            if is_shared && !outcome.has_passed() {
                let own = match own_build.take() {
                    Some(own) => own,
                    None => self.compile(path, source, settings)?,
                };
                outcome = own.run(
                    own.tests_of(source)[number].0,
                    own.pair(source),
                    settings,
                    &mut Spares::default(),
                );
                own_build = Some(own);
            }
            let Outcome {
                mode,
                failed,
                compared,
                values,
            } = outcome;
            crate::debug::print(&values, false);
            // A difference comes first, because it may be why the test fails.
            let (failed, tally) = match compared.transpose() {
                Err(difference) => (Some(difference), None),
                Ok(tally) => (
                    failed.map(|it| rerun.explain(number, it, settings.modes)),
                    tally,
                ),
            };
            code = code.max(failed.as_ref().map_or(Code::Done, |failed| failed.code));
            self.report.take(Tested {
                source,
                name: &test.name,
                line,
                mode,
                time: since.elapsed(),
                failed,
            })?;
            for note in tally.iter().flat_map(Tally::notes) {
                say(format!("  note: {note}"));
            }
        }
        Ok(code)
    }

    fn show(&mut self, path: &Path, source: &SourceFile, found: &[Diagnostic]) {
        load::show(&self.shown.select(path, source, found), source);
    }

    fn refuse(&mut self, path: &Path, source: &SourceFile, found: &[Diagnostic]) -> Failed {
        self.show(path, source, found);
        load::failure(found, source)
    }
}

fn read_source(path: &Path) -> Result<SourceFile, Failed> {
    match load::load(path)? {
        Loaded::Source(source) => Ok(source),
        Loaded::Built(_) => Err(Failed::usage(format!(
            "{}: this is a compiled program; its tests are in the source",
            path.display()
        ))),
    }
}
