//! Runs a program by walking its syntax tree. It shares nothing with the compiler and the machine: values
//! are copied whole, names are looked up by their text, and types are known only where they are written.

mod calls;
mod expressions;
mod methods;
mod packed;
mod places;
mod process;
mod statements;

pub(super) use process::{Error, Evaluator, Flow};
