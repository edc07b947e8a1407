//! How a handshake begins, and how its failures are told apart. This needs no TLS library.

use std::io::{self, ErrorKind};
use std::time::Duration;

/// The first byte of a connection that speaks TLS.
pub(crate) const FIRST_BYTE: u8 = 0x16;
/// How long a handshake may take.
pub(crate) const HANDSHAKE_TIME: Duration = Duration::from_secs(10);

/// Explains an error for which [`is_unanswered`] holds.
pub(crate) const UNANSWERED: &str =
    "it does not answer with TLS; does its cluster file have `[tls]`?";

/// Whether one side has refused the other. The error then says why.
pub(crate) fn is_refusal(error: &io::Error) -> bool {
    // A local firewall causes the same kind of error.
    error.kind() == ErrorKind::PermissionDenied && error.raw_os_error().is_none()
}

/// Whether a handshake failed as it does if the other side knows no TLS.
pub(crate) fn is_unanswered(error: &io::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionReset, InvalidData, UnexpectedEof};
    matches!(
        error.kind(),
        UnexpectedEof | ConnectionReset | BrokenPipe | InvalidData
    )
}

pub(crate) fn refusal(why: String) -> io::Error {
    io::Error::new(ErrorKind::PermissionDenied, why)
}
