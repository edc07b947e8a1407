//! Reads traces and other systems' files into the records of a run.
//!
//! The bytes come through `intake/` and `stream.rs`. `records/` finds the records, and `messages/` converts them by the program's types,
//! with the plans of `pasc-traces`. `parser/` drives these stages, and `odd_rows/` watches for totals and balances.

mod declaration;
pub mod feed;
pub mod intake;
mod messages;
mod odd_rows;
mod other_formats;
mod parser;
mod reader;
mod records;
mod stream;
mod tally;
#[cfg(feature = "workbooks")]
mod workbook;
pub mod xml;

pub use messages::find_message;
pub use odd_rows::OddRow;
pub use odd_rows::labels::head;
pub(crate) use parser::Shape;
pub(crate) use parser::as_seen;
pub use parser::{Files, FinishedFile, Form, Parser, Remarks, Step};
pub use reader::Reader;
pub use records::{Found, Layout, Records, Wanted};
pub use stream::{Stream, unpack};
