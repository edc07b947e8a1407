//! What only a real node can say about an error.

use nix::libc::{EBADF, EINVAL, ENOTSOCK};
use pasc_core::error::{Failed, is_full};
use pasc_core::storage::aside;
use pasc_host::compact::Lost;
use pasc_host::log::Unusable;
use std::io;

/// The text of a failure. If the disk is full, it also lists the old states that are set aside there.
pub fn explain(failed: &Failed) -> String {
    match failed {
        Failed::Lost(directory, Lost::Files(Unusable::Io(_, error))) if is_full(error) => {
            let old_states = aside::list(&crate::directory::files(directory));
            format!("{failed}{}", aside::describe(&old_states))
        }
        _ => failed.to_string(),
    }
}

/// Whether accepting a connection failed because a descriptor was closed by mistake, and perhaps reused. Trying again never helps.
pub fn is_descriptor_lost(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(EBADF | EINVAL | ENOTSOCK))
}
