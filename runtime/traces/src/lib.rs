//! What goes into processes and comes out of them, as files hold it.
//!
//! In: a file, a stream or lines of text. Out: [`Record`]s that the machine takes, values by their types,
//! lines of JSON. What is written reads back as the same. Nothing is printed.
//!
//! Reading has four stages, each in a folder: `bytes`, `records`, `plan` and `convert`. Results leave through `output`.

pub mod bounded;
mod bytes;
pub mod checksums;
mod convert;
pub mod doubt;
pub mod dump_line;
pub mod foreign;
pub mod frames;
pub mod inputs;
pub mod invisible;
pub mod json;
pub mod jsonl;
mod line;
pub mod literal;
mod messages;
pub mod near;
mod notation;
pub mod numbers;
mod options;
mod output;
mod parser;
mod plan;
pub mod random;
mod reader;
mod record;
mod records;
pub mod shared;
pub mod spelling;
mod stream;
mod summed;
mod tally;
pub mod text;
mod time;
mod unusable;

pub use bytes::intake;
pub use parser::Form;
pub use parser::{Files, FinishedFile, Parser, Remarks, Step};
pub use reader::Reader;
pub use record::{MAX_TIME, Record, Whose};
pub use records::objects::Objects;
pub use stream::unpack;
pub use summed::Output;
pub use text::BYTE_ORDER_MARK;
pub use unusable::{Problem, Unusable, brief, reason, shown};
