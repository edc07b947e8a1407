//! Makes programs from a list of choices. Any list gives a program that compiles. After the end of the list
//! the first choice is taken, so that shorter lists give smaller programs.

mod choices;
mod expressions;
mod operators;
mod programs;
mod statements;

pub(super) use programs::{Case, HELPER, case};
