//! Reads and compiles the program of a replicated service.

use super::builtin;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_core::service::module;
use pasc_host::sides::both;
use pasc_lang::SourceFile;
use pasc_run::load::{self, Build, Loaded};
use pasc_vm::Program;
use std::path::Path;

/// Checks that a program can be replicated, and compiles it together with the service's module.
pub(crate) fn build(path: &Path, build: Build) -> Result<Program, Failed> {
    Ok(build_both(path, &source(path)?, build, true)?.1)
}

pub(crate) fn source(path: &Path) -> Result<SourceFile, Failed> {
    let Loaded::Source(source) = load::load(path)? else {
        let text = "a replicated process needs the source of its program, not a built one";
        return Err(Failed::usage(format!("{}: {text}", path.display())));
    };
    Ok(source)
}

/// The program as it runs alone, and as members run it.
pub(crate) fn build_both(
    path: &Path,
    source: &SourceFile,
    build: Build,
    shows_warnings: bool,
) -> Result<(Program, Program), Failed> {
    let (ordinary, _) = load::compiled(path, source.clone(), build, shows_warnings)?;
    let refusals = Vec::from_iter(
        pasc_core::service::refusals(&ordinary)
            .iter()
            .map(ToString::to_string),
    );
    if !refusals.is_empty() {
        return Err(Failed::new(Code::Found, refusals.join("\n")));
    }
    if shows_warnings && ordinary.end_message().is_some() {
        say("warning: a service never runs `on end`, because its input has no end");
    }
    let [first, second] = both(|_| with_service(path, source));
    let joined = first?.read_again(&second?);
    Ok((ordinary, load::compiled(path, joined, build, false)?.0))
}

fn with_service(path: &Path, source: &SourceFile) -> Result<SourceFile, Failed> {
    let module = |name| {
        let text = builtin::text(format!("{}/{name}", module::FOLDER).as_ref());
        Ok(SourceFile::new(
            name,
            text.map_err(|error| Failed::in_file(path, error))?,
        ))
    };
    Ok(with_modules(
        source,
        module::FILES
            .into_iter()
            .map(module)
            .collect::<Result<_, Failed>>()?,
    ))
}

/// Adds modules, and uses the first.
pub(crate) fn with_modules(source: &SourceFile, added: Vec<SourceFile>) -> SourceFile {
    let text = module::with_use(&source.text, &added[0].name);
    SourceFile::new(&source.name, text).with_modules([source.modules.clone(), added].concat())
}
