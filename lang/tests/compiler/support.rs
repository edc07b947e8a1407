//! What the tests share: compiling, the examples, and the number of random cases.

use std::path::PathBuf;

use pasc_lang::{Compiled, Diagnostic, SourceFile};
use pasc_vm::Program;

/// Whether long tests run their full form.
pub(crate) fn is_full() -> bool {
    std::env::var("PASC_FULL").is_ok_and(|value| value == "1")
}

/// How many cases a long test tries.
pub(crate) fn cases(short: u32, full: u32) -> u32 {
    if is_full() { full } else { short }
}

/// The source file of an example.
pub(crate) fn example(name: &str) -> SourceFile {
    let root = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../examples");
    let text = std::fs::read_to_string(root.join(name).join(format!("{name}.pasc"))).unwrap();
    SourceFile::new(format!("{name}.pasc"), text)
}

/// Diagnostics as text.
pub(crate) fn rendered(source: &SourceFile, diagnostics: &[Diagnostic]) -> String {
    let list: Vec<String> = diagnostics
        .iter()
        .map(|d| pasc_lang::render(d, source))
        .collect();
    list.join("\n")
}

/// The program and tests of a source that has no errors.
pub(crate) fn compiled(source: &SourceFile) -> Compiled {
    pasc_lang::compile_with(source, pasc_lang::Options::with_tests)
        .unwrap_or_else(|diagnostics| panic!("{}", rendered(source, &diagnostics)))
}

/// The program of a source that has no errors, without its tests.
pub(crate) fn program(source: &SourceFile) -> Program {
    let compiled = pasc_lang::compile(source).unwrap_or_else(|mut found| {
        found.retain(Diagnostic::is_error);
        panic!("{}\n{}", source.text, rendered(source, &found))
    });
    compiled.program
}

/// All errors and warnings of a source.
pub(crate) fn diagnostics(source: &SourceFile) -> Vec<Diagnostic> {
    let (Ok(found) | Err(found)) = pasc_lang::check(source);
    found
}

/// A program without its source text and places.
pub(crate) fn without_debug(program: Program) -> Program {
    let debug = pasc_vm::program::Debug::default();
    Program { debug, ..program }
}
