//! Values and messages as text and as binary records, for jobs, nodes and HTTP alike. What is written reads back as the same.
//!
//! A record of another system becomes a message in three steps: `records` finds its members, `plan` says which field each one fills, and
//! `convert` converts them. The readers of whole files are in `pasc-job`.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod bounded;
pub mod bytes;
pub mod checksums;
mod code;
pub mod convert;
pub mod doubt;
pub mod dump_line;
pub mod frames;
pub mod inputs;
pub mod invisible;
pub mod json;
pub mod jsonl;
pub mod line;
pub mod literal;
pub mod near;
pub mod notation;
pub mod numbers;
pub mod options;
pub mod phrase;
pub mod plan;
pub mod random;
pub mod record;
pub mod records;
pub mod spelling;
mod summed;
pub mod text;
pub mod time;
pub mod unusable;

pub use code::Code;
pub use phrase::Phrase;
pub use record::{MAX_TIME, Record, Whose};
pub use records::objects::Objects;
pub use summed::Output;
pub use text::BYTE_ORDER_MARK;
pub use unusable::{FAILURE_LINE, Problem, Unusable, brief, is_from_system, reason, shown};
