//! What clients and peers share: one poll, the queues of sockets to read and to write, and the routing table.

mod channel;
pub(crate) mod framing;
pub(crate) mod http;
mod listen;
mod poller;

pub(crate) mod stream;
mod wire;

pub use channel::Channel;
pub use listen::listen;
pub(crate) use pasc_core::header;
pub(crate) use pasc_core::routes::{Route, Routes};
pub(crate) use poller::{Poller, Socket, Source, due_for_refresh};
pub(crate) use wire::{Wire, is_damaged};

/// The most that is read from a socket at once.
pub(crate) const READ_BYTES: usize = 64 << 10;
/// A connection is cut off once this much waits to be written to it.
pub(crate) const MAX_UNSENT_BYTES: usize = 64 << 20;

/// The loop lends this to a part whenever the part opens, queues or closes a connection.
pub(crate) struct Network {
    pub(crate) poller: Poller,
    pub(crate) routes: Routes,
}
