//! How many connections a node accepts. Each takes a file descriptor, and the log and the links must always get theirs.

use crate::setup::Setup;
use pasc_core::error::Failed;

/// Descriptors for the standard streams, the poll, the log and compaction.
const RESERVED: usize = 24;
/// Each direction of a link may need a second descriptor while it reconnects.
const PER_LINK: usize = 2;
/// HTTP connections, at least and at most.
const HTTP: [usize; 2] = [8, 64];
/// Connections to the node port for tools, besides those of the peers.
const TOOLS: usize = 4;

/// The number of open sockets at which new connections are refused.
#[derive(Clone, Copy, Default, Hash)]
pub(super) struct Capacity {
    pub(super) clients: usize,
    pub(super) guests: usize,
    /// Counted separately. As many again may be closing.
    pub(super) http: usize,
}

impl Capacity {
    pub(super) fn new(setup: &Setup) -> Result<Capacity, Failed> {
        let links = PER_LINK * setup.settings.peers.len();
        let limit = raise_file_limit();
        let http = (limit / 16).clamp(HTTP[0], HTTP[1]);
        let reserved = RESERVED + 2 * http + links + setup.ports.len() + setup.residents.len();
        let needed = reserved + links + TOOLS;
        if limit <= needed {
            let text = format!(
                "the node may open only {limit} files, but needs more than {needed}; raise `ulimit -n`"
            );
            return Err(Failed::Setup(text));
        }
        Ok(Capacity {
            clients: limit - needed,
            guests: limit - reserved,
            http,
        })
    }

    /// Makes room for a link that the setup did not have.
    pub(super) fn reserve_link(&mut self) {
        self.clients = self.clients.saturating_sub(2 * PER_LINK);
        self.guests = self.guests.saturating_sub(PER_LINK);
    }
}

/// Raises the limit on open files as far as the system allows, and returns it.
fn raise_file_limit() -> usize {
    #[cfg(unix)]
    {
        use nix::sys::resource::{Resource, getrlimit, setrlimit};
        if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let limit = setrlimit(Resource::RLIMIT_NOFILE, hard, hard).map_or(soft, |()| hard);
            return limit.try_into().unwrap_or(usize::MAX);
        }
    }
    usize::MAX
}
