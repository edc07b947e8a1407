//! The data in a backup or in a stopped node's directory: dumping it as JSON Lines, loading such a dump, and rehearsing an upgrade on
//! it. Reading needs neither a cluster file nor the program. `docs/operating/backups.md` has the format.

mod dump;
mod example;
mod header;
mod invalid;
mod line;
mod load;
mod rehearse;
mod source;
mod stored_messages;
mod survey;

pub(crate) use dump::dump;
pub(crate) use load::Dump;
pub use rehearse::{Rehearsal, rehearse};
pub(crate) use source::{BEHIND, is_source_at, open_nodes};
pub use source::{Source, active_version, is_source, without_service};
pub use stored_messages::stored_messages;
pub use survey::is_dump;
pub(crate) use survey::is_dump_at;
