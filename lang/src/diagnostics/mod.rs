//! Errors and warnings: their data, their stable codes, and their layout as text.
//!
//! Each stage words its own diagnostics. Only `render.rs` decides how they look.

pub mod codes;
mod diagnostic;
mod edit;
mod lacks;
pub(crate) mod phrases;
mod render;
mod suggest;

pub use codes::Severity;
pub(crate) use diagnostic::settle;
pub use diagnostic::{Diagnostic, Label, MAX_DIAGNOSTICS};
pub(crate) use edit::{Edit, Finding, Hint};
pub(crate) use lacks::{
    ATTRIBUTES, CAPITALIZED_OPTIONS, HASH_COMMENTS, LACKS, QUOTES_IN_TEXT, lacks,
};
pub use render::{MAX_LINE_WIDTH, render, render_coloured};
pub(crate) use suggest::{did_you_mean, is_one_slip_from};
