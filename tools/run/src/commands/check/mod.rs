//! `pasc check`: errors and warnings of programs.
//!
//! In a folder, a module is checked as part of a program that uses it. It is also checked on its own if it has tests.

mod diagnostics;

use crate::cli::run::{NodeSupport, check_job};
use crate::commands::folders::{self, PathArgs};
use crate::folder::{Imports, canonical};
use crate::load::unloaded::Unloaded;
use crate::load::{self, Loaded};
use crate::project::{Shown, compile_part, is_test_file};
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count, say};
use pasc_job::describe::file::{JobFile, is_job_name};
use pasc_lang::{MAX_DIAGNOSTICS, Scope, SourceFile};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Check programs for errors
#[derive(Args)]
pub struct CheckArgs {
    #[command(flatten)]
    pub paths: PathArgs,
    /// Print each error and warning as a JSON object on stdout
    #[arg(long)]
    json: bool,
    /// Exit 1 if there is a warning
    #[arg(long)]
    deny_warnings: bool,
}

/// Checks the files, also those in folders. An error in one does not stop the check.
pub fn check(args: &CheckArgs, node: &dyn NodeSupport) -> Result<Code, Failed> {
    let paths = args.paths.all();
    let files = folders::programs(&paths)?;
    let imports = Imports::read(&files);
    let mut checker = Checker {
        json: args.json.then(Standard::new),
        shown: Shown::default(),
        warnings: 0,
        listed: files.iter().map(|file| canonical(file)).collect(),
        compiled: BTreeSet::new(),
        covered: BTreeSet::new(),
        imports: &imports,
        node,
    };
    let programs = imports.programs();
    let is_program = |file: &Path| !is_test_file(file) && programs.contains(&*canonical(file));
    let named: BTreeSet<&Path> = paths.iter().map(PathBuf::as_path).collect();
    let is_wanted = |file: &Path| {
        named.contains(file) || is_program(file) || is_test_file(file) || imports.has_tests(file)
    };
    let mut code = Code::Done;
    let mut left = files.clone();
    // An error can hide what the modules of its program have to report; those are left for the next round.
    while !left.is_empty() {
        let mut round = imports.cover(&left, is_wanted);
        // Programs go first, so that tests find their code compiled.
        round.sort_by_key(|file| (is_test_file(file), !is_program(file)));
        for file in &round {
            if let Err(failed) = checker.check(file, is_program(file)) {
                code = code.max(failed.report());
            }
        }
        let round: BTreeSet<_> = round.iter().collect();
        left.retain(|file| !round.contains(file) && !checker.covered.contains(&canonical(file)));
    }
    if code == Code::Done {
        for path in &paths {
            for file in folders::Found::below(path)?.jobs {
                let checked =
                    JobFile::read(&file).and_then(|job| job.iter().try_for_each(check_job));
                code = code.max(checked.map_or_else(|failed| failed.report(), |()| Code::Done));
            }
        }
    }
    checker.json.map_or(Ok(()), |mut out| out.flush())?;
    if code == Code::Done && args.deny_warnings && checker.warnings > 0 {
        return Err(Failed::new(
            Code::Found,
            format!(
                "`--deny-warnings` refuses {}",
                count(checker.warnings, "warning")
            ),
        ));
    }
    if code == Code::Done {
        say(format!("{} without errors", count(files.len(), "file")));
    }
    Ok(code)
}

/// Checks files one after the other, and remembers what it need not do again. Paths in it are canonical.
struct Checker<'a> {
    /// Where findings go as objects, if they are not for people.
    json: Option<Standard>,
    shown: Shown,
    /// How many warnings have been shown.
    warnings: usize,
    /// The files to be checked. Of other modules, only what these use is checked.
    listed: BTreeSet<PathBuf>,
    /// The files that were part of a program without errors.
    compiled: BTreeSet<PathBuf>,
    /// The files that would report nothing new on their own.
    covered: BTreeSet<PathBuf>,
    imports: &'a Imports,
    node: &'a dyn NodeSupport,
}

impl Checker<'_> {
    /// Checks a file with its modules. Unless it `is_program`, it may rely on the code that is already compiled.
    fn check(&mut self, path: &Path, is_program: bool) -> Result<(), Failed> {
        if is_job_name(path)
            && let Some(job) = JobFile::read(path)?
        {
            self.check(&job.program, true)?;
            return check_job(&job);
        }
        if path.extension().is_some_and(|ending| ending == "toml") {
            return self.node.check_cluster_file(path);
        }
        let Some(mut source) = self.load(path)? else {
            return Ok(());
        };
        let path_of = |main: &SourceFile, file: &SourceFile| match std::ptr::eq(file, main) {
            true => canonical(path),
            false => canonical(&path.with_file_name(&file.name)),
        };
        let relies =
            !is_program && (is_test_file(path) || self.compiled.contains(&canonical(path)));
        let checked = compile_part(path, &mut source, |source| {
            pasc_lang::check_scoped(source, |file| match path_of(source, file) {
                file if self.compiled.contains(&file) && relies => Scope::Called,
                file if self.listed.contains(&file) && !self.compiled.contains(&file) => {
                    Scope::Whole
                }
                _ => Scope::Usual,
            })
        });
        let files = std::iter::once(&source).chain(&source.modules);
        let (Ok(found) | Err(found)) = &checked;
        if found.len() < MAX_DIAGNOSTICS {
            let errors = found.iter().filter(|it| it.is_error());
            let broken = errors.map(|it| path_of(&source, source.locate(it.span).file));
            self.cover(
                files.map(|file| path_of(&source, file)).collect(),
                &broken.collect::<Vec<_>>(),
            );
        }
        let new = &self.shown.select(path, &source, found);
        self.warnings += new.iter().filter(|found| !found.is_error()).count();
        match &mut self.json {
            Some(out) => diagnostics::write(new, &source, out)?,
            None => load::show(new, &source),
        }
        match &checked {
            Ok(_) => Ok(()),
            Err(found) => Err(load::failure(found, &source)),
        }
    }

    /// Notes the files of a program. If some are `broken`, only the files that use these would fail in the same way.
    fn cover(&mut self, mut files: Vec<PathBuf>, broken: &[PathBuf]) {
        if broken.is_empty() {
            self.compiled.extend(files.iter().cloned());
        } else {
            files.retain(|file| {
                let reached = self.imports.reached_from(file);
                broken.iter().any(|it| reached.contains(it.as_path()))
            });
        }
        self.covered.extend(files);
    }

    fn load(&mut self, path: &Path) -> Result<Option<SourceFile>, Failed> {
        let loaded = load::load(path).and_then(|loaded| verified(path, loaded));
        if let (Err(unloaded), Some(out)) = (&loaded, &mut self.json) {
            diagnostics::write_object(&unloaded.object(), out)?;
        }
        Ok(loaded?)
    }
}

/// The source of what was loaded; nothing for a built program, which is verified.
fn verified(path: &Path, loaded: Loaded) -> Result<Option<SourceFile>, Unloaded> {
    match loaded {
        Loaded::Source(source) => Ok(Some(source)),
        Loaded::Built(program) => match pasc_vm::verify::verify(&program) {
            Ok(_) => Ok(None),
            Err(fault) => Err(Unloaded::damaged(path, format!("damaged: {fault}"))),
        },
    }
}
