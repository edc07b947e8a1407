//! A compiled program with its tests, and the unoptimised build that they are compared with.

use crate::cli::mode::ModeName;
use crate::compare::{Builds, Effort, Tally};
use crate::load;
use crate::test::{FailedTest, Spares, compare, run_script};
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_lang::testing::{Extras, Script};
use pasc_lang::{Compiled, Diagnostic, Options, SourceFile};
use pasc_vm::Program;
use pasc_vm::extension::observer::{self, Values};
use std::path::Path;

/// How tests are compiled and run.
pub(super) struct Settings<'a> {
    /// The address of the process.
    pub(super) own: &'a str,
    pub(super) modes: &'a [ModeName],
    pub(super) optimises: bool,
    /// `None` if tests are not compared with the unoptimised build.
    pub(super) effort: Option<Effort>,
}

/// How a test ended.
pub(super) struct Outcome {
    pub(super) mode: &'static str,
    pub(super) failed: Option<FailedTest>,
    /// The result of the comparison with the unoptimised build.
    pub(super) compared: Option<Result<Tally, FailedTest>>,
    /// What its `debug` statements showed.
    pub(super) values: Values,
}

impl Outcome {
    pub(super) fn has_passed(&self) -> bool {
        self.failed.is_none() && !matches!(self.compared, Some(Err(_)))
    }
}

pub(super) struct Build {
    source: SourceFile,
    tested: Compiled,
    unoptimised: Option<Program>,
}

/// Tests print the values of `debug` statements.
pub(super) fn extras() -> Extras {
    Extras {
        debug: true,
        ..Extras::default()
    }
}

/// Compiles a program with its tests.
pub(super) fn compile(
    source: &SourceFile,
    optimises: bool,
    extras: Extras,
) -> Result<Compiled, Vec<Diagnostic>> {
    pasc_lang::compile_with(source, || Options {
        unoptimised: !optimises,
        is_for_run: false,
        tests: true,
        extras,
    })
}

impl Build {
    /// Takes the result of compiling one file. The tests still run if it has no unoptimised build.
    pub(super) fn of_file(
        path: &Path,
        source: &SourceFile,
        mut tested: Compiled,
        compares: bool,
    ) -> Result<Build, Failed> {
        source.name_files(&mut tested.program);
        load::intact(&tested.program, path)?;
        let mut build = Build {
            source: source.clone(),
            tested,
            unoptimised: None,
        };
        if compares && let Err(why) = build.add_unoptimised(extras()) {
            note_not_compared(source, &why);
        }
        build
            .unoptimised
            .iter()
            .try_for_each(|it| load::intact(it, path))?;
        Ok(build)
    }

    /// Compiles the source of a [`pasc_lang::testing::Joint`]. If anything goes wrong, each file gets its own build, which reports it.
    pub(super) fn of_joint(source: SourceFile, settings: &Settings) -> Option<Build> {
        let extras = Extras {
            joint: true,
            ..extras()
        };
        let mut tested = compile(&source, settings.optimises, extras).ok()?;
        source.name_files(&mut tested.program);
        let mut build = Build {
            source,
            tested,
            unoptimised: None,
        };
        if settings.effort.is_some() {
            build.add_unoptimised(extras).ok()?;
        }
        let is_intact =
            build.tested.program.is_intact() && build.unoptimised.iter().all(Program::is_intact);
        is_intact.then_some(build)
    }

    /// The unoptimised build can exceed a limit of the compiler. The error says why there is none.
    ///
    /// Both builds need the same `extras`: a step gets only the variables that its code uses, including those in `debug`.
    fn add_unoptimised(&mut self, extras: Extras) -> Result<(), String> {
        let mut program = match compile(&self.source, false, extras) {
            Ok(compiled) => compiled.program,
            Err(found) => {
                let first = found.into_iter().find(|it| it.is_error());
                return Err(first.map_or("it does not compile".to_owned(), |it| it.message));
            }
        };
        self.source.name_files(&mut program);
        self.unoptimised = Some(program);
        Ok(())
    }

    /// The tests of a file in their order, each with its line.
    pub(super) fn tests_of(&self, file: &SourceFile) -> Vec<(&Script, u32)> {
        let name = |path: &str| Path::new(path).file_name().map(ToOwned::to_owned);
        let is_own = |test: &&Script| name(&self.source.locate(test.span).name) == name(&file.name);
        let tests = self.tested.tests.iter().filter(is_own);
        tests
            .map(|test| (test, self.source.position(test.span.start).line))
            .collect()
    }

    /// Spares each process that starts from this build another verification. The programs then stay in memory for good.
    pub(super) fn verify_once(&self) {
        let programs = std::iter::once(&self.tested.program).chain(&self.unoptimised);
        programs.for_each(pasc_host::known::add);
    }

    /// Both builds, if they can be compared. `file` is for the note that says why not.
    pub(super) fn pair(&self, file: &SourceFile) -> Option<Builds<'_>> {
        let builds = Builds::new(&self.tested.program, self.unoptimised.as_ref()?);
        builds.inspect_err(|why| note_not_compared(file, why)).ok()
    }

    pub(super) fn run<'p>(
        &self,
        test: &Script,
        pair: Option<Builds<'p>>,
        settings: &Settings,
        spares: &mut Spares<'p>,
    ) -> Outcome {
        let Settings {
            own, modes, effort, ..
        } = *settings;
        let ((mode, failed), observed) =
            observer::collect(|| run_script(&self.tested.program, test, own, modes, spares));
        let compared = pair
            .zip(effort)
            .map(|(pair, effort)| compare(pair, test, own, effort, spares));
        Outcome {
            mode,
            failed,
            compared,
            values: observed.values,
        }
    }
}

fn note_not_compared(source: &SourceFile, why: &str) {
    let name = &source.name;
    say(format!(
        "note: {name}: not compared with the unoptimised build: {why}"
    ));
}
