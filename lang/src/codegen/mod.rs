//! Generates bytecode from the checked program.
//!
//! Every handler, guard, invariant, initial value and function becomes a region of code. Each region is generated
//! until `aliases` finds that no value in it can be seen to change.

mod analysis;
mod append;
mod attempt;
mod borrowing;
mod branch;
mod build;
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
mod partial;
mod parts;
mod place;
mod program;
mod rebuilt;
mod registers;
mod scripts;
mod shapes;
mod source;
mod statement;
mod swap;
mod sync;
mod unoptimised;
mod variable;
mod views;

pub(crate) use build::{Build, generate, generate_unverified};
pub(crate) use partial::diagnose;
pub use scripts::Script;
