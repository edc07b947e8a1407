//! What the tests share: compiling, the examples, and the number of random cases.

use std::path::PathBuf;

use pasc_lang::{CompiledTests, Diagnostic, SourceFile};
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
pub(crate) fn compiled(source: &SourceFile) -> CompiledTests {
    pasc_lang::compile_tests(source)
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

/// The formatted source compiles to the same program, and formatting it again changes nothing.
pub(crate) fn assert_formatting_changes_nothing(source: &SourceFile, before: &Program) {
    let formatted = pasc_lang::format(source);
    let formatted = formatted.unwrap_or_else(|error| panic!("{error:?}\n{}", source.text));
    let after = SourceFile::new(&source.name, formatted).with_modules(source.modules.clone());
    let texts = format!("{}\n{}", source.text, after.text);
    let twice = pasc_lang::format(&after);
    assert_eq!(twice.as_ref(), Ok(&after.text), "{texts}");
    let (before, after) = (before.clone(), program(&after));
    assert_eq!(without_debug(before), without_debug(after), "{texts}");
}

/// The random numbers of the model tests: xorshift.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: u32) -> Self {
        Random(u64::from(seed).wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % bound as u64) as usize
    }
}
