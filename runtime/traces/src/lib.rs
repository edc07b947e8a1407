//! What goes into processes and comes out of them, as files hold it.
//!
//! In: a file, a stream or lines of text. Out: [`Record`]s that the machine takes, values by their types,
//! lines of JSON. What is written reads back as the same. Nothing is printed.
//!
//! Reading has four stages, each in a folder: `bytes`, `records`, `plan` and `convert`. Results leave through `output`.

pub mod bounded;
mod bytes;
#[doc(hidden)]
pub mod checksums;
mod convert;
#[doc(hidden)]
pub mod doubt;
#[doc(hidden)]
pub mod dump_line;
#[doc(hidden)]
pub mod foreign;
pub mod frames;
#[doc(hidden)]
pub mod inputs;
#[doc(hidden)]
pub mod invisible;
pub mod json;
pub mod jsonl;
mod line;
#[doc(hidden)]
pub mod literal;
mod messages;
pub mod near;
mod notation;
#[doc(hidden)]
pub mod numbers;
#[doc(hidden)]
mod options;
#[doc(hidden)]
mod output;
mod parser;
mod plan;
pub mod random;
mod reader;
mod record;
mod records;
#[doc(hidden)]
pub mod spelling;
mod stream;
mod summed;
mod tally;
pub mod text;
mod time;
mod unusable;

#[doc(hidden)]
pub use bytes::intake;
pub use parser::Form;
#[doc(hidden)]
pub use parser::{Files, FinishedFile, Parser, Remarks, Step};
pub use reader::Reader;
pub use record::{MAX_TIME, Record, Whose};
pub use records::objects::Objects;
#[doc(hidden)]
pub use stream::unpack;
pub use summed::Output;
pub use text::BYTE_ORDER_MARK;
pub use unusable::{Problem, Unusable, brief, reason, shown};
