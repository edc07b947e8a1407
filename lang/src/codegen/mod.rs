//! Generates bytecode from the checked program.
//!
//! Every handler, guard, invariant, initial value and function becomes a region of code. Values never
//! alias: whatever is bound or stored is either the only reference to its storage, or never changes.

mod analysis;
mod attempt;
mod branch;
mod call;
mod code;
mod collection;
mod effects;
mod expr;
mod generator;
mod inline;
mod listing;
mod literal;
mod loops;
mod memory;
mod message;
mod operator;
mod ordered;
mod parts;
mod place;
mod program;
mod registers;
mod statement;
mod sync;
mod test_cases;
mod views;

pub(crate) use program::generate;
pub(crate) use test_cases::generate_with_tests;
pub use test_cases::{CompiledTests, Expected, Step, StepKind, TestCase};
