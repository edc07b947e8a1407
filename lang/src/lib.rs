//! The pasc language: source text to checked program.
//!
//! In: a [`SourceFile`]. Out: a [`Program`] for the machine, or
//! [`Diagnostic`]s. No input, no output, no clock, no randomness: the same text gives
//! the same program, and any text gives an answer.
//!
//! Each folder is a stage, and imports only from those above it.
//!
//! | folder | what it does |
//! | --- | --- |
//! | `diagnostics/` | errors and warnings as data, their stable codes, their layout as text |
//! | `syntax/` | source text to tokens, and tokens to a syntax tree of bounded depth |
//! | `mistakes/` | adds hints for habits from other languages |
//! | `format/` | formats source files without changing their tokens or comments |
//! | `typed/` | the checked program, which the stages below build and read |
//! | `resolve/` | loads the files of a program, and resolves the declared names and types |
//! | `typing/` | checks types and effects, and turns the syntax tree into the typed tree |
//! | `flow/` | follows control and data through the typed tree |
//! | `lints/` | finds likely mistakes in the typed tree |
//! | `lowering/` | rewrites the typed tree: combines handlers, and adds checks at run time |
//! | `optimise/` | shortens bytecode, keeping its effects and errors in order |
//! | `aliases/` | decides from the bytecode which values are copied, moved or used where they lie |
//! | `codegen/` | generates bytecode, again and again until `aliases/` finds nothing to change, and verifies it |
//! | `editor/` | answers an editor's questions about unfinished code |
//!
//! This crate is internal to pasc, and has no stable API.

mod aliases;
mod check;
mod codegen;
mod diagnostics;
pub mod editor;
mod flow;
mod folder;
mod format;
mod lints;
mod lowering;
mod mistakes;
mod optimise;
mod resolve;
mod source;
mod syntax;
pub mod testing;
mod typed;
mod typing;

pub use diagnostics::{
    Diagnostic, Label, MAX_DIAGNOSTICS, MAX_LINE_WIDTH, Severity, codes, render, render_coloured,
};
pub use folder::{Scope, check_scoped};
pub use format::{Unformatted, format};
pub use resolve::{MAX_DECLARATIONS, MAX_FIELDS, MAX_MODULES, used_files};
pub use source::{Location, MAX_SOURCE_BYTES, Position, SourceFile, Span};
pub use syntax::dump_tokens;
pub use typed::MAX_REGISTERS;
pub use typing::FROM_MIGRATION;
pub use typing::{Tree, Trees};

pub use pasc_vm::frame::MAX_ADDRESS_BYTES;

/// The syntax tree, for pasc's tools.
pub mod tree {
    pub use crate::syntax::ast::*;
    pub use crate::syntax::{Parsed, parse};
}

use codegen::Build;
use pasc_vm::Program;
use pasc_vm::cores;
use std::hint::black_box;
use testing::{Extras, Script};

/// Checks a program and its tests as far as compiling them goes; without errors there
/// are only warnings left. Only this function warns of implicit copies.
pub fn check(source: &SourceFile) -> Result<Vec<Diagnostic>, Vec<Diagnostic>> {
    let (module, files, mut warnings) = checked(source, Extras::default())?;
    let build = Build {
        optimises: true,
        with_tests: true,
        is_for_run: false,
    };
    let generated = codegen::generate(&module, &files, build)?;
    warnings.extend(files.shown(generated.warnings));
    Ok(diagnostics::settle(warnings))
}

/// Checks a program, and returns the syntax trees of its files for the reference evaluator.
pub fn trees(source: &SourceFile) -> Result<Trees, Vec<Diagnostic>> {
    check::trees(&resolve::load(source))
}

/// What to compile. The default is the program as a server runs it.
#[derive(Clone, Copy, Default, Debug)]
pub struct Options {
    /// Leaves out the optimiser, inlining and copy elision. The program means the same and has the same state, but needs more
    /// instructions, calls and temporary memory.
    pub unoptimised: bool,
    pub tests: bool,
    /// The program is for one run on files, so its large maps may pause a handler to grow.
    pub is_for_run: bool,
    pub extras: Extras,
}

impl Options {
    pub fn with_tests() -> Options {
        Options {
            tests: true,
            ..Options::default()
        }
    }
}

#[derive(Debug)]
pub struct Compiled {
    pub program: Program,
    /// In the order of the source; empty without [`Options::tests`].
    pub tests: Vec<Script>,
    pub warnings: Vec<Diagnostic>,
}

/// [`compile_with`] the default options.
pub fn compile(source: &SourceFile) -> Result<Compiled, Vec<Diagnostic>> {
    compile_with(source, Options::default)
}

/// Compiles a program twice: see [`seal`]. Each compilation calls `options`, because in a value that they shared, one flipped bit
/// would change both alike.
pub fn compile_with(
    source: &SourceFile,
    options: impl Fn() -> Options + Sync,
) -> Result<Compiled, Vec<Diagnostic>> {
    compile_twice(source, &options)
}

/// Compiles a program once, for the search for miscompiles. The program is neither sealed nor verified, so nothing
/// replaces code that the verifier would refuse.
pub fn compile_once(source: &SourceFile, optimises: bool) -> Result<Program, Vec<Diagnostic>> {
    let (module, files, _) = checked(
        source,
        Extras {
            debug: true,
            is_lenient: true,
            ..Extras::default()
        },
    )?;
    let build = Build {
        optimises,
        with_tests: false,
        is_for_run: false,
    };
    Ok(codegen::generate_unverified(&module, &files, build)?.program)
}

fn compile_twice(
    source: &SourceFile,
    options: &(dyn Fn() -> Options + Sync),
) -> Result<Compiled, Vec<Diagnostic>> {
    let once = || -> Result<Compiled, Vec<Diagnostic>> {
        let options = black_box(options)();
        let (module, files, warnings) = checked(black_box(source), options.extras)?;
        let build = Build {
            optimises: !options.unoptimised,
            with_tests: options.tests,
            is_for_run: options.is_for_run,
        };
        let generated = codegen::generate(&module, &files, build)?;
        Ok(Compiled {
            program: generated.program,
            tests: generated.tests,
            warnings,
        })
    };
    let (mut compiled, again) = match cores::has_second_core() {
        true => {
            let (first, second) = cores::on_each(once, once);
            (first?, second)
        }
        false => (once()?, once()),
    };
    seal(
        &mut compiled.program,
        again.map(|again| again.program),
        source,
    );
    Ok(compiled)
}

/// Gives a program the digest of what a second compilation made of the same source. A bit that flips while the
/// compiler runs changes one of them, and a process whose program does not fit its digest does not start.
/// The compilations share only the source, which is therefore compared with what was read.
fn seal(program: &mut Program, again: Result<Program, Vec<Diagnostic>>, source: &SourceFile) {
    program.digest = match again {
        Ok(again) if again.debug == program.debug && source.is_intact() => Some(again.identity()),
        _ => Some(!program.identity()),
    };
}

/// A checked program, its files, and warnings.
type Checked = (typed::Module, resolve::Files, Vec<Diagnostic>);

/// The checked program with its warnings, or its errors and warnings.
fn checked(source: &SourceFile, extras: Extras) -> Result<Checked, Vec<Diagnostic>> {
    checked_files(source, resolve::load(source), extras)
}

fn checked_files(
    source: &SourceFile,
    files: resolve::Files,
    extras: Extras,
) -> Result<Checked, Vec<Diagnostic>> {
    let mut diagnostics = files.diagnostics.clone();
    let (module, mut found) = check::check(&files, extras);
    if diagnostics.iter().any(|it| it.code.breaks_structure()) {
        // The checker has seen only a guess at what the program is.
        found.clear();
    } else if !diagnostics.is_empty() {
        // What could not be read may have declared or used the names in question.
        found.retain(|diagnostic| {
            diagnostic.is_error()
                && !diagnostic.code.is_about_names()
                && !diagnostic.code.is_likely_mistake()
        });
    }
    diagnostics.extend(found);
    let mut diagnostics = files.shown(diagnostics);
    mistakes::explain(&mut diagnostics, source);
    let diagnostics = diagnostics::settle(diagnostics);
    match module {
        Some(module) if !diagnostics.iter().any(Diagnostic::is_error) => {
            Ok((module, files, diagnostics))
        }
        _ => {
            debug_assert!(diagnostics.iter().any(Diagnostic::is_error));
            Err(diagnostics)
        }
    }
}
