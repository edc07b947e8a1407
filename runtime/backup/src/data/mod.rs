//! The data in a backup or in a stopped node's directory: dumping it as JSON Lines, loading such a dump, and rehearsing an upgrade on
//! it. Reading needs neither a cluster file nor the program. `docs/operating/backups.md` has the format.

mod dump;
mod invalid;
mod line;
mod load;
mod rehearse;
mod source;

pub use dump::dump;
pub use load::{is_dump, restore};
pub use rehearse::{Rehearsal, check_services, rehearse};
pub use source::{Source, active_version, is_source, without_service};
