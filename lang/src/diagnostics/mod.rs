//! Errors and warnings: their data, their stable codes, and their layout as text.
//!
//! Each stage words its own diagnostics. Only `render.rs` decides how they look.

mod cause;
pub mod codes;
mod diagnostic;
mod edit;
pub(crate) mod intended;
mod lacks;
mod render;
mod suggest;

pub(crate) use cause::{Cause, Expected};
pub use codes::Severity;
pub(crate) use diagnostic::settle;
pub use diagnostic::{Diagnostic, Label, MAX_DIAGNOSTICS};
pub(crate) use edit::{Edit, Hint};
pub(crate) use lacks::{ATTRIBUTES, CAPITALIZED_OPTIONS, HASH_COMMENTS, QUOTES_IN_TEXT, lacks};
pub use render::{MAX_LINE_WIDTH, render, render_coloured};
pub(crate) use suggest::{did_you_mean, is_one_slip_from};
