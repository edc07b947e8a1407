//! Generates inputs that reach deep into a program, and looks for some that break an invariant.
//!
//! Values come from the program's constants, from earlier inputs and outputs, and from the state. The search keeps each sequence
//! of inputs that has done something new, and continues from those. The same seed gives the same result on every machine.

mod inputs;
mod memory;
mod search;
mod shrink;
mod trial;
mod walk;

pub use search::{Explorer, Scope, Violation};
pub use walk::Walk;
