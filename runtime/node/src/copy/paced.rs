//! Gives up on a copy whose connection only trickles.

use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// A node gives up if the other one has moved fewer bytes in this time.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);

const MIN_BYTES: usize = 256 << 10;

/// A connection that fails if it only trickles. The socket's own timeouts cover complete silence.
pub(super) struct Paced<C> {
    connection: C,
    /// The time spent waiting, and the bytes moved, since there were last enough of them.
    waited: Duration,
    bytes: usize,
}

impl<C> Paced<C> {
    pub(super) fn new(connection: C) -> Paced<C> {
        Paced {
            connection,
            waited: Duration::ZERO,
            bytes: 0,
        }
    }

    fn pace(&mut self, call: impl FnOnce(&mut C) -> io::Result<usize>) -> io::Result<usize> {
        let too_slow = || io::Error::new(ErrorKind::TimedOut, "the other node is too slow");
        if self.waited > PATIENCE {
            return Err(too_slow());
        }
        let began = Instant::now();
        let count = call(&mut self.connection).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => too_slow(),
            _ => error,
        })?;
        (self.waited, self.bytes) = (self.waited + began.elapsed(), self.bytes + count);
        if self.bytes >= MIN_BYTES {
            (self.waited, self.bytes) = (Duration::ZERO, 0);
        }
        Ok(count)
    }
}

impl<C: Read> Read for Paced<C> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.pace(|connection| connection.read(into))
    }
}

impl<C: Write> Write for Paced<C> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.pace(|connection| connection.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.connection.flush()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_connection_that_trickles_is_given_up() {
        for (bytes, goes_on) in [(MIN_BYTES, true), (MIN_BYTES - 1, false)] {
            let mut paced = Paced::new(io::repeat(0));
            paced.waited = PATIENCE;
            paced.read_exact(&mut vec![0; bytes]).unwrap();
            assert_eq!(paced.read(&mut [0]).is_ok(), goes_on);
        }
    }
}
