//! Which calls of a disk fail.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A kind of call.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    Read,
    Write,
    Sync,
    /// Creates, renames, links or removes.
    Name,
    /// Opens, lists or asks for metadata.
    Lookup,
}

#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Errors {
    /// All kinds if `None`.
    pub calls: Option<Call>,
    /// What the names of the affected files begin with.
    pub files: String,
    /// This much of each file can still be read.
    pub(crate) readable_percent: u8,
    /// How many such calls succeed first.
    pub(crate) after: u32,
    pub(crate) once: bool,
    /// If more than 1, only one in this many fails, by chance.
    pub(crate) one_in: u32,
}

impl fmt::Display for Errors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let call = match self.calls {
            None => "call of the disk",
            Some(Call::Read) => "read",
            Some(Call::Write) => "write",
            Some(Call::Sync) => "sync",
            Some(Call::Name) => "change of a name",
            Some(Call::Lookup) => "lookup",
        };
        match (self.once, self.one_in) {
            (true, _) => write!(f, "one {call} fails"),
            (false, ..=1) => write!(f, "every {call} fails"),
            (false, count) => write!(f, "one {call} in {count} fails"),
        }?;
        if !self.files.is_empty() {
            write!(f, " for `{}*`", self.files)?;
        }
        if self.readable_percent > 0 {
            write!(f, " beyond the first {} %", self.readable_percent)?;
        }
        if self.after > 0 {
            write!(f, ", after {} that succeed", self.after)?;
        }
        Ok(())
    }
}
