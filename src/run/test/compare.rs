//! The unoptimised build that tests are compared with. If there is none, the tests still run.

use crate::load;
use pasc_compare::Builds;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_lang::SourceFile;
use pasc_lang::testing::{self, Extras};
use pasc_vm::Program;
use std::path::Path;

/// The unoptimised build of a program and its tests, unless it exceeds a limit of the compiler.
pub(super) fn unoptimised(path: &Path, source: &SourceFile) -> Result<Option<Program>, Failed> {
    match testing::compile_tests(source, false, Extras::default()) {
        Ok(mut compiled) => {
            load::intact(&compiled.program, path)?;
            source.name_files(&mut compiled.program);
            Ok(Some(compiled.program))
        }
        Err(found) => {
            let first = found.iter().find(|it| it.is_error());
            note(
                source,
                first.map_or("it does not compile", |it| &it.message),
            );
            Ok(None)
        }
    }
}

pub(super) fn builds<'p>(
    source: &SourceFile,
    optimised: &'p Program,
    unoptimised: &'p Program,
) -> Option<Builds<'p>> {
    let builds = Builds::new(optimised, unoptimised);
    builds.inspect_err(|why| note(source, why)).ok()
}

fn note(source: &SourceFile, why: &str) {
    let name = &source.name;
    say(format!(
        "note: {name}: not compared with the unoptimised build: {why}"
    ));
}
