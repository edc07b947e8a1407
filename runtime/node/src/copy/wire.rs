//! What two nodes say to each other during a copy.
//!
//! The receiver opens a connection to the node port and sends an HTTP request, which earlier releases answer with 404. All
//! that follows the response's head comes in pieces: a length in 4 bytes, the content and its CRC-32, as in a backup.
//!
//! | from | pieces |
//! | --- | --- |
//! | the receiver | [`Ask`] as JSON |
//! | the source | [`Answer`] as JSON; after an offer, the snapshot, then one redo record each, and an empty one |

use crate::backup::format::write_file;
use crate::identity::Identity;
use pasc_host::copy::CopyFailure;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// The target of the request. Another format gets another target.
pub(crate) const TARGET: &str = "pasc:copy-1";
pub(super) const ACCEPTED: &[u8] = b"HTTP/1.1 200 OK\r\n\r\n";

pub(super) const PIECE_BYTES: usize = 256 << 10;
const MOST_JSON_BYTES: usize = 16 << 20;

/// A node gives up if the other one has moved fewer bytes in this time.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);
const LEAST_BYTES: usize = 256 << 10;

#[derive(Serialize, Deserialize)]
pub(crate) struct Ask {
    /// That of the receiver's node.
    pub(crate) identity: Identity,
    /// The node that it means to reach.
    pub(crate) to: String,
    pub(crate) source: String,
    pub(crate) receiver: String,
    pub(crate) note: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Answer {
    Refusal(CopyFailure),
    Offer {
        offer: Box<Offer>,
        snapshot_bytes: u64,
    },
}

/// Describes the state of the source at the moment when it agreed.
#[derive(Serialize, Deserialize)]
pub(crate) struct Offer {
    pub(crate) identity: Identity,
    pub(crate) epoch: u64,
    /// The addresses of the connections that it believes to be open.
    pub(crate) connections: Vec<String>,
}

pub(super) fn write_piece(mut content: &[u8], out: &mut impl Write) -> io::Result<()> {
    let length = u32::try_from(content.len()).map_err(io::Error::other)?;
    out.write_all(&length.to_le_bytes())?;
    write_file(&mut content, length.into(), out)
}

/// Appends the content of the next piece to `into`, and returns its length.
pub(super) fn read_piece(
    input: &mut impl Read,
    most_bytes: usize,
    into: &mut Vec<u8>,
) -> io::Result<usize> {
    let (length, start) = (read_word(input)? as usize, into.len());
    let damaged = || io::Error::other("a piece arrived damaged");
    if length > most_bytes {
        return Err(damaged());
    }
    input.take(length as u64).read_to_end(into)?;
    match read_word(input)? == crc32fast::hash(&into[start..]) {
        true => Ok(length),
        false => Err(damaged()),
    }
}

fn read_word(input: &mut impl Read) -> io::Result<u32> {
    let mut bytes = [0; 4];
    match input.read_exact(&mut bytes) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
            Err(io::Error::other("the other node has closed the connection"))
        }
        read => read.map(|()| u32::from_le_bytes(bytes)),
    }
}

pub(super) fn write_json(value: &impl Serialize, out: &mut impl Write) -> io::Result<()> {
    write_piece(&serde_json::to_vec(value)?, out)?;
    out.flush()
}

pub(super) fn read_json<T: DeserializeOwned>(input: &mut impl Read) -> io::Result<T> {
    let mut json = Vec::new();
    read_piece(input, MOST_JSON_BYTES, &mut json)?;
    Ok(serde_json::from_slice(&json)?)
}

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
        if self.bytes >= LEAST_BYTES {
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
    fn every_flipped_bit_and_every_cut_of_a_piece_is_noticed() {
        let mut bytes = Vec::new();
        write_piece(b"content", &mut bytes).unwrap();
        let read = |mut bytes: &[u8]| read_piece(&mut bytes, 100, &mut Vec::new());
        assert_eq!(read(&bytes).unwrap(), 7);
        for bit in 0..8 * bytes.len() {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(read(&flipped).is_err() && read(&bytes[..bit / 8]).is_err());
        }
    }

    #[test]
    fn a_connection_that_trickles_is_given_up() {
        for (bytes, goes_on) in [(LEAST_BYTES, true), (LEAST_BYTES - 1, false)] {
            let mut paced = Paced::new(io::repeat(0));
            paced.waited = PATIENCE;
            paced.read_exact(&mut vec![0; bytes]).unwrap();
            assert_eq!(paced.read(&mut [0]).is_ok(), goes_on);
        }
    }
}
