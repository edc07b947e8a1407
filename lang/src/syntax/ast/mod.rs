//! The compiler's syntax tree: names as they were written, a span on everything, no types.
//!
//! Every node that can hold others of its kind knows its height. The parser keeps that below [`MAX_TREE_DEPTH`], so later stages
//! may recurse.

mod code;
mod declarations;
mod format;
mod steps;

pub use code::*;
pub use declarations::*;
pub use format::*;
pub use steps::*;

use crate::source::Span;

/// The highest tree of expressions, blocks and types that the parser builds.
pub const MAX_TREE_DEPTH: u32 = 100;

/// A name where it stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// The name.
    pub text: String,
    /// Its place.
    pub span: Span,
}

/// How a type is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypeForm {
    /// `name` or `name<arguments>`
    Named,
    /// `(arguments)`
    Tuple,
    /// `fn(arguments)`
    Function,
    /// `fn(arguments) -> type`, the last argument
    FunctionWithResult,
    /// `i32 text`, `16 bytes`: a size, which is the name, and the type in the only argument
    Sized,
    /// `var type` as a parameter in the type of a function; the type is the only argument
    Var,
    /// Nothing: a constant has the type of its value
    Inferred,
}

/// A type as written.
#[derive(Clone, Debug)]
pub struct Type {
    /// How it is written.
    pub form: TypeForm,
    /// Its name; of other forms the word or bracket that it begins with.
    pub name: Name,
    /// What stands between `<` and `>`, or in parentheses.
    pub arguments: Vec<Type>,
    /// All of it.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}
