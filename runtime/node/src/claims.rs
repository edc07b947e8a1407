//! The descriptors that this process's connections and files own.
//!
//! If a fault closes a descriptor, the system gives its number to the next connection, which would then get what was meant for the old
//! one. And if a fault changes the number of a new descriptor, its owner would use and close somebody else's. Both show as a number
//! that is claimed twice.

use pasc_host::guard::Damaged;
use socket2::SockRef;
use std::collections::BTreeSet;
use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::sync::{Mutex, MutexGuard, PoisonError};

static CLAIMED: Mutex<BTreeSet<RawFd>> = Mutex::new(BTreeSet::new());

fn claimed() -> MutexGuard<'static, BTreeSet<RawFd>> {
    CLAIMED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A claim must be dropped before its descriptor is closed, so declare it before the field that holds the descriptor.
pub struct Claim(RawFd);

impl Claim {
    pub(crate) fn of_file(file: &impl AsRawFd) -> Result<Claim, Damaged> {
        let descriptor = file.as_raw_fd();
        let is_new = claimed().insert(descriptor);
        match is_new {
            true => Ok(Claim(descriptor)),
            false => Err(Damaged("the descriptor of a file")),
        }
    }

    /// Shuts the connection down if its descriptor has another owner, so that nothing reaches the wrong client.
    pub fn of_socket(socket: &impl AsFd) -> Result<Claim, Damaged> {
        Claim::of_file(&socket.as_fd()).map_err(|_| {
            let _ = SockRef::from(socket).shutdown(Shutdown::Both);
            Damaged("the descriptor of a socket")
        })
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        claimed().remove(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{self, Read, Write};
    use std::os::unix::net::UnixStream;

    #[test]
    fn a_socket_with_two_owners_delivers_nothing() -> io::Result<()> {
        let (mut socket, mut client) = UnixStream::pair()?;
        let first = Claim::of_socket(&socket)?;
        assert!(Claim::of_socket(&socket).is_err());
        assert!(Claim::of_file(&socket).is_err());
        assert!(socket.write_all(b"answer").is_err());
        assert_eq!(client.read(&mut [0])?, 0);
        drop(first);
        assert!(Claim::of_socket(&socket).is_ok());
        Ok(())
    }
}
