//! Files to programs: source text is compiled, a built program is read; the first bytes tell which.

use super::builtin;
use super::sources;
use super::unloaded::Unloaded;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{coloured, say};
use pasc_host::guard::Damaged;
use pasc_lang::{Diagnostic, MAX_SOURCE_BYTES, Options, SourceFile, compile_with};
use pasc_traces::bounded::Bounded;
use pasc_traces::text::{self, Style};
use pasc_vm::Program;
use pasc_vm::file::{MAGIC, MAX_FILE_BYTES};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// The module that makes a program a member of a replicated service.
pub(crate) const SERVICE_MODULE: &str = "pasc_service.pasc";

/// Whether this command prints the values of `debug` statements.
static KEEPS_DEBUG: AtomicBool = AtomicBool::new(false);

/// Programs that are compiled from now on have the code of their `debug` statements.
pub fn keep_debug() {
    KEEPS_DEBUG.store(true, Ordering::Relaxed);
}

/// Whether this command has shown the warnings of its programs already.
static HIDES_WARNINGS: AtomicBool = AtomicBool::new(false);

/// Programs that are compiled from now on do not show their warnings.
pub(crate) fn hide_warnings() {
    HIDES_WARNINGS.store(true, Ordering::Relaxed);
}

/// The program as a server runs it, whether or not this command prints the values of `debug`.
pub fn without_debug(path: &Path) -> Result<Program, Failed> {
    match load(path)? {
        Loaded::Source(source) => Ok(compiled_with(path, source, Build::Optimised, true, false)?.0),
        Loaded::Built(program) => intact(&program, path).map(|()| *program),
    }
}

fn keeps_debug() -> bool {
    KEEPS_DEBUG.load(Ordering::Relaxed)
}

/// What a file holds.
pub enum Loaded {
    Source(SourceFile),
    Built(Box<Program>),
}

/// How source text is compiled.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Build {
    Optimised,
    /// Optimised, and for one run on files.
    ForRun,
    Unoptimised,
}

impl Build {
    fn options(self, keeps_debug: bool) -> Options {
        let mut options = Options {
            unoptimised: self == Build::Unoptimised,
            is_for_run: self == Build::ForRun,
            ..Options::default()
        };
        options.extras.debug = keeps_debug;
        options
    }
}

/// The bytes of a source file, its text, and how it was saved.
pub(crate) struct SavedSource {
    pub bytes: Vec<u8>,
    pub text: String,
    pub(crate) style: Style,
}

/// Reads a file. A built program whose bytes are damaged is refused.
pub fn load(path: &Path) -> Result<Loaded, Unloaded> {
    let unreadable = |error| Unloaded::unreadable(path, &error);
    if builtin::is_builtin(path) {
        let source = builtin::source(path).map_err(std::io::Error::other);
        return source.map(Loaded::Source).map_err(unreadable);
    }
    let name = path.display().to_string();
    let mut file = Bounded::open(path).map_err(unreadable)?;
    if file.starts_with(&MAGIC).map_err(unreadable)? {
        let bytes = file.read(MAX_FILE_BYTES, "a built program");
        return match pasc_vm::file::read(&bytes.map_err(unreadable)?) {
            Ok(program) => Ok(Loaded::Built(Box::new(program))),
            Err(error) => {
                let problem = format!("{error}; run `pasc build` again");
                Err(Unloaded::damaged(path, problem))
            }
        };
    }
    let text = read_source(path, file)?.text;
    sources::program(name, path, text)
        .map(Loaded::Source)
        .map_err(unreadable)
}

/// Reads source text. `path` is for messages.
pub(crate) fn read_source(path: &Path, file: Bounded) -> Result<SavedSource, Unloaded> {
    let bytes = file.read(MAX_SOURCE_BYTES, "a source file");
    let bytes = bytes.map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => Unloaded::too_long(path, error.to_string()),
        _ => Unloaded::unreadable(path, &error),
    })?;
    match text::decode(&bytes) {
        Ok((text, style)) => Ok(SavedSource { bytes, text, style }),
        Err(why) => Err(Unloaded::not_text(path, why.line, why.problem)),
    }
}

/// The program of a file; what is wrong with its source is reported.
pub fn program(path: &Path) -> Result<Program, Failed> {
    built(path, Build::Optimised)
}

/// The same in either build.
pub fn built(path: &Path, build: Build) -> Result<Program, Failed> {
    Ok(program_and_source(path, build)?.0)
}

/// The program of a file, to be run here: its runtime errors name the source as it was given, as
/// diagnostics do. A program that goes elsewhere does not tell where it was made.
pub fn runnable(path: &Path, build: Build) -> Result<Program, Failed> {
    let (mut program, source) = program_and_source(path, build)?;
    if let Some(source) = source {
        source.name_files(&mut program);
    }
    Ok(program)
}

/// The same with a mark before each statement, unless the program is built already.
pub fn with_coverage(path: &Path, build: Build) -> Result<Program, Failed> {
    let source = match load(path)? {
        Loaded::Source(source) => source,
        Loaded::Built(program) => return intact(&program, path).map(|()| *program),
    };
    covered(path, &source, build)
}

pub(crate) fn covered(path: &Path, source: &SourceFile, build: Build) -> Result<Program, Failed> {
    let compiled = compile_with(source, || {
        let mut options = build.options(keeps_debug());
        options.extras.coverage = true;
        options
    });
    let mut compiled = compiled.map_err(|diagnostics| refused(&diagnostics, source))?;
    if !HIDES_WARNINGS.load(Ordering::Relaxed) {
        show(&compiled.warnings, source);
    }
    intact(&compiled.program, path)?;
    source.name_files(&mut compiled.program);
    Ok(compiled.program)
}

/// The title of the invariant that [`watching`] adds.
pub(crate) const WATCH: &str = "--changes";

/// The program of a source file, with a last invariant that reports the value of an expression as `debug` does.
pub(crate) fn watching(path: &Path, build: Build, expression: &str) -> Result<Program, Failed> {
    let Loaded::Source(source) = load(path)? else {
        return Err(Failed::usage(format!(
            "{}: `--changes` needs the source of the program",
            path.display()
        )));
    };
    // The program's own errors come first.
    runnable(path, build)?;
    watched(path, source, build, expression)
}

pub(crate) fn watched(
    path: &Path,
    source: SourceFile,
    build: Build,
    expression: &str,
) -> Result<Program, Failed> {
    let text = format!(
        "{}\ninvariant \"{WATCH}\" {{\ndebug(({}))\ntrue\n}}\n",
        source.text,
        pasc_traces::literal::source_of(expression)
    );
    let source = SourceFile::new(&source.name, text).with_modules(source.modules);
    let mut compiled = compile_with(&source, || build.options(true)).map_err(|found| {
        let first = found.iter().find(|diagnostic| diagnostic.is_error());
        let problem = first.map_or("", |error| &error.message);
        let hint = first.and_then(|error| error.hint.as_ref()).map(|hint| format!("\n   = {hint}"));
        Failed::usage(format!(
            "`--changes` cannot read `{expression}`: {problem}{}\n   = write the path as the program would, in quotes for the shell: --changes 'accounts[\"ann\"].cents'",
            hint.unwrap_or_default()
        ))
    })?;
    intact(&compiled.program, path)?;
    source.name_files(&mut compiled.program);
    Ok(compiled.program)
}

/// The unoptimised build of `program`, which was loaded from `path`. The source of a built program must be beside it.
pub fn unoptimised(path: &Path, program: &Program) -> Result<Program, Failed> {
    let source = match load(path)? {
        Loaded::Source(source) => source,
        Loaded::Built(_) => source_beside(path, program)?,
    };
    let compiled = compile_with(&source, || Build::Unoptimised.options(false));
    let mut compiled = compiled.map_err(|diagnostics| refused(&diagnostics, &source))?;
    intact(&compiled.program, path)?;
    source.name_files(&mut compiled.program);
    Ok(compiled.program)
}

fn source_beside(path: &Path, program: &Program) -> Result<SourceFile, Failed> {
    let beside = path.with_extension("pasc");
    let is_built_from = |source: &SourceFile| {
        let mut files = std::iter::once(source).chain(&source.modules);
        files.all(|file| program.debug.source_text.contains(&file.text))
    };
    match load(&beside) {
        Ok(Loaded::Source(source)) if is_built_from(&source) => Ok(source),
        _ => Err(Failed::usage(format!(
            "{}: `--compare` needs the source from which this program was built, as {}",
            path.display(),
            beside.display()
        ))),
    }
}

fn program_and_source(path: &Path, build: Build) -> Result<(Program, Option<SourceFile>), Failed> {
    match load(path)? {
        Loaded::Built(_) if build == Build::Unoptimised => Err(Failed::usage(format!(
            "{}: this program is already compiled; use its source, or a file that \
             `pasc build --no-optimise` wrote, and leave optimisations on here",
            path.display()
        ))),
        Loaded::Built(program) => {
            intact(&program, path)?;
            Ok((*program, None))
        }
        Loaded::Source(source) => {
            let Some(builtins) = builtin::provider(path).filter(|_| build != Build::Unoptimised)
            else {
                return compiled(path, source, build, true);
            };
            if let Some(program) = builtins.cached(&source) {
                return Ok((program, Some(source)));
            }
            let (program, source) = compiled(path, source, Build::Optimised, true)?;
            source.iter().for_each(|it| builtins.cache(it, &program));
            Ok((program, source))
        }
    }
}

/// Compiles a source, which comes back with its program.
pub fn compiled(
    path: &Path,
    source: SourceFile,
    build: Build,
    shows_warnings: bool,
) -> Result<(Program, Option<SourceFile>), Failed> {
    compiled_with(path, source, build, shows_warnings, keeps_debug())
}

fn compiled_with(
    path: &Path,
    source: SourceFile,
    build: Build,
    shows_warnings: bool,
    keeps_debug: bool,
) -> Result<(Program, Option<SourceFile>), Failed> {
    // The members of a service would each print the same values, so only the simulator's model does.
    let is_member = source.modules.iter().any(|it| it.name == SERVICE_MODULE);
    let compile = || compile_with(&source, || build.options(keeps_debug && !is_member));
    // The compiler stops at its first error, which a flipped bit may have caused.
    let compiled = compile().map_err(|diagnostics| match compile() {
        Err(_) if is_as_read(&source) => refused(&diagnostics, &source),
        _ => Damaged("the program").into(),
    })?;
    if shows_warnings && !HIDES_WARNINGS.load(Ordering::Relaxed) {
        show(&compiled.warnings, &source);
    }
    intact(&compiled.program, path)?;
    Ok((compiled.program, Some(source)))
}

/// Whether a source still has the checksum of its second reading.
fn is_as_read(source: &SourceFile) -> bool {
    let present = SourceFile::new(&source.name, &source.text);
    present.clone().read_again(source) == present && source.modules.iter().all(is_as_read)
}

/// Refuses a program that is not the one that both compilations gave.
pub(crate) fn intact(program: &Program, path: &Path) -> Result<(), Failed> {
    if program.is_intact() {
        return Ok(());
    }
    let text = "corruption detected: two compilations of the program differ. Run the command again, also if \
                the file was saved just now";
    Err(Failed::new(
        Code::Trap,
        format!("{}: {text}", path.display()),
    ))
}

/// Reports what the compiler found.
pub(crate) fn show(diagnostics: &[Diagnostic], source: &SourceFile) {
    let render = if coloured() {
        pasc_lang::render_coloured
    } else {
        pasc_lang::render
    };
    for diagnostic in diagnostics {
        say(render(diagnostic, source));
    }
}

/// Reports what the compiler found in a source that it did not accept.
pub fn refused(diagnostics: &[Diagnostic], source: &SourceFile) -> Failed {
    show(diagnostics, source);
    failure(diagnostics, source)
}

/// The end of a command that found errors in a source, which were reported.
pub(crate) fn failure(diagnostics: &[Diagnostic], source: &SourceFile) -> Failed {
    let errors: Vec<&Diagnostic> = diagnostics.iter().filter(|one| one.is_error()).collect();
    let first = errors.first().map_or("E0020", |error| error.code.number);
    Failed::new(
        Code::Found,
        format!(
            "{}: {}; run `pasc explain {first}` for details",
            source.name,
            pasc_console::report::count(errors.len(), "error")
        ),
    )
}
