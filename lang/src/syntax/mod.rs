//! Source text to syntax tree: the lexer, the generated parser and its error recovery.
//!
//! Any text gives a tree. It holds everything that could be read, and its depth is bounded, so later
//! stages may recurse.

pub(crate) mod ast;
mod builder;
mod contextual;
mod dump;
mod foreign;
mod format;
mod lexer;
pub(crate) mod literals;
mod parser;
mod quoted;
mod recovery;
mod token;
mod tuples;

pub use dump::dump_tokens;
pub(crate) use lexer::lex;
pub(crate) use parser::parse_part;
pub use parser::{Parsed, parse};
pub(crate) use token::Token;
