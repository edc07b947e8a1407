//! The syntax tree of the public API. The compiler does not use it: [`parse`] derives it from the compiler's own tree.

pub mod ast;
mod convert;
mod dump;
mod encode;

pub use dump::dump_tree;
pub use encode::FROM_MIGRATION;

use crate::diagnostics::Diagnostic;
use crate::source::SourceFile;
use convert::Convert;

/// A tree and what was wrong with the text.
#[derive(Debug)]
pub struct Parsed {
    /// The tree; what could not be read is left out.
    pub program: ast::Program,
    /// Errors of the lexer and the parser, in no order.
    pub diagnostics: Vec<Diagnostic>,
}

/// Reads a source file.
pub fn parse(source: &SourceFile) -> Parsed {
    let parsed = super::parse(source);
    Parsed {
        program: parsed.program.convert(),
        diagnostics: parsed.diagnostics,
    }
}
