//! What a request can learn about its connection.

use crate::wire::Transcript;
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, recv};
use std::os::fd::RawFd;

#[derive(Clone, Copy)]
pub(crate) struct Client<'c> {
    pub(crate) transcript: &'c Transcript,
    pub(crate) socket: RawFd,
}

impl Client<'_> {
    /// Whether the connection is open, and has nothing that is still unread.
    pub(crate) fn is_silent(self) -> bool {
        let flags = MsgFlags::MSG_PEEK | MsgFlags::MSG_DONTWAIT;
        recv(self.socket, &mut [0], flags) == Err(Errno::EAGAIN)
    }
}
