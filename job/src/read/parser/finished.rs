//! What a parser remembers of a file that it has read.

use crate::books::digest::Outline;
use serde::{Deserialize, Serialize};

/// A file that was read to its end.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinishedFile {
    /// The SHA-256 of the bytes that were read, after unpacking, if that was asked for.
    pub digest: Option<[u8; 32]>,
    /// The records that became inputs.
    pub records: u64,
    pub(crate) outline: Outline,
    /// `None` for JSON, a trace, or a table without records.
    pub(crate) shape: Option<Shape>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Shape {
    pub(crate) columns: Vec<String>,
    /// `None` if a footer or an archive shows that the file is whole.
    pub(crate) ends_with_break: Option<bool>,
}
