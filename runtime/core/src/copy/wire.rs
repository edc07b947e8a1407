//! What two nodes say to each other during a copy.
//!
//! The receiver opens a connection to the node port and sends an HTTP request. All that follows the response's head comes
//! in pieces: a length in 4 bytes, the content and its CRC-32, as in a backup.
//!
//! | from | pieces |
//! | --- | --- |
//! | the receiver | [`Ask`] as JSON |
//! | the source | [`Answer`] as JSON; after an offer, the snapshot, then one redo record each, and an empty one |

use crate::copy::CopyFailure;
use crate::identity::Identity;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::{self, Cursor, ErrorKind, Read, Write};

pub const PIECE_BYTES: usize = 256 << 10;
const MAX_JSON_BYTES: usize = 16 << 20;

#[derive(Serialize, Deserialize)]
pub struct Ask {
    /// That of the receiver's node.
    pub identity: Identity,
    /// The node that it means to reach.
    pub to: String,
    pub source: String,
    pub receiver: String,
    pub note: Vec<u8>,
    /// Always true, and never read. A source on 0.2.0 refuses a request without it.
    #[serde(default)]
    pub takes_sparse: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Answer {
    Refusal(CopyFailure),
    Offer {
        offer: Box<Offer>,
        snapshot_bytes: u64,
    },
}

/// Describes the state of the source at the moment when it agreed.
#[derive(Serialize, Deserialize)]
pub struct Offer {
    pub identity: Identity,
    pub epoch: u64,
    /// The addresses of the connections that it believes to be open.
    pub connections: Vec<String>,
}

pub(crate) fn write_piece(content: &[u8], out: &mut impl Write) -> io::Result<()> {
    let length = u32::try_from(content.len()).map_err(io::Error::other)?;
    let crc = crc32fast::hash(content);
    out.write_all(&length.to_le_bytes())?;
    out.write_all(content)?;
    out.write_all(&crc.to_le_bytes())
}

/// Appends the content of the next piece to `into`, and returns its length.
pub(crate) fn read_piece(
    input: &mut impl Read,
    max_bytes: usize,
    into: &mut Vec<u8>,
) -> io::Result<usize> {
    let (length, start) = (read_word(input)? as usize, into.len());
    let damaged = || io::Error::other("a piece arrived damaged");
    if length > max_bytes {
        return Err(damaged());
    }
    input.take(length as u64).read_to_end(into)?;
    match read_word(input)? == crc32fast::hash(&into[start..]) {
        true => Ok(length),
        false => Err(damaged()),
    }
}

/// Reads the content of pieces as one stream, up to an empty one.
pub(super) struct PieceReader<'r, R>(pub(super) &'r mut R, pub(super) Cursor<Vec<u8>>);

impl<R: Read> Read for PieceReader<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let PieceReader(input, piece) = self;
        if piece.position() == piece.get_ref().len() as u64 {
            piece.set_position(0);
            piece.get_mut().clear();
            read_piece(input, PIECE_BYTES, piece.get_mut())?;
        }
        piece.read(into)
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

pub fn write_json(value: &impl Serialize, out: &mut impl Write) -> io::Result<()> {
    write_piece(&serde_json::to_vec(value)?, out)?;
    out.flush()
}

pub fn read_json<T: DeserializeOwned>(input: &mut impl Read) -> io::Result<T> {
    let mut json = Vec::new();
    read_piece(input, MAX_JSON_BYTES, &mut json)?;
    Ok(serde_json::from_slice(&json)?)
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
}
