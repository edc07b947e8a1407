//! The reference evaluator: `docs/reference/language.md` as a program that is slow and obviously right.
//!
//! It walks the syntax tree, looks up names by their text, and works on immutable values. It shares nothing with the
//! checker's lowering, code generation or the machine. From the compiler, it takes only [`pasc_lang::Trees`]: the parsed
//! files in order, and the types of the few expressions whose value depends on their context.
//!
//! Where the language does not specify a result, evaluation ends with [`Stop::Unspecified`]:
//!
//! - work that could reach a limit, here measured against a budget of steps;
//! - `state_bytes` and the other functions about memory;
//! - a random element of a hashed set or map with several elements, which depends on the layout of its table;
//! - the use of a `var` name from a pattern after its part was replaced;
//! - a sum that is assigned to a list with such a part, which counts as appending if the compiler can tell that it is;
//! - the reason of a failure inside `std.decimal`;
//! - `extension`, which the host defines.
//!
//! It runs one version of a program, so it never runs `on upgrade`.

mod calls;
mod collections;
mod dates;
mod decimals;
mod expressions;
mod formats;
mod lambdas;
mod names;
mod operators;
mod packed;
mod patterns;
mod places;
mod process;
mod scalars;
mod statements;
mod transcript;
mod value;

use pasc_vm::error::ErrorCode;

pub(crate) use process::{Input, World};
pub(crate) use transcript::{Transcript, Turn, run_test};
pub(crate) use value::Value;

/// Why an expression or statement did not reach its end.
#[derive(Debug)]
enum Stop {
    Error(ErrorCode),
    Return(Value),
    Break,
    Continue,
    Fail(Option<Value>),
    /// The language does not specify the result, for this reason.
    Unspecified(&'static str),
}

type Result<T = Value> = std::result::Result<T, Stop>;

impl From<ErrorCode> for Stop {
    fn from(code: ErrorCode) -> Stop {
        Stop::Error(code)
    }
}
