//! Files of expected outputs. `docs/reference/expected-outputs.md` has their formats.
//!
//! `--accept` writes format 3, which is compared [exactly](Exact). A file without a format number is compared [loosely](Loose). Both may
//! have any layout and encoding that a trace may have.

mod exact;
mod failure;
mod format;
mod header;
mod loose;
mod report;
mod source;

pub use exact::{Cause, Exact, Kind, Verdict};
pub use failure::Failure;
pub use header::{FORMAT, Header};
pub use loose::Loose;
pub use report::Difference;
pub use source::Source;
