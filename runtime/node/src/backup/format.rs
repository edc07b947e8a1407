//! The format of a backup. Integers are little-endian.
//!
//! | bytes | content |
//! | --- | --- |
//! | 4 | `PSCK` |
//! | 4 | the version of the format |
//! | … | for each node, the item [`Part`], and then its files, each followed by its CRC-32 |
//! | … | the item [`End`] |
//!
//! An item is its length in 4 bytes, its JSON, and the CRC-32 of that JSON. A node sends the same, but without `End`.

use pasc_host::control::Verdict;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};

pub const MAGIC: [u8; 4] = *b"PSCK";
const VERSION: u32 = 1;
const MAX_ITEM_BYTES: u32 = 1 << 20;
const PIECE_BYTES: usize = 128 << 10;

/// Describes what follows.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Item {
    /// The files of a node follow.
    Part(Part),
    /// Nothing follows.
    End(End),
}

/// The state of one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Part {
    /// The name of the node.
    pub node: String,
    /// The date, in seconds since the Unix epoch.
    pub taken: u64,
    /// What its processes said about this state.
    pub verdict: Verdict,
    /// For the address of each process, its `name` in the cluster file. A node does not know these.
    pub kinds: BTreeMap<String, String>,
    /// The name and length of each file.
    pub files: Vec<(String, u64)>,
}

/// Shows that a backup is complete.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct End {
    /// How many parts it has.
    pub parts: usize,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// Writes the first bytes.
pub fn write_start(out: &mut dyn Write) -> io::Result<()> {
    out.write_all(&[MAGIC, VERSION.to_le_bytes()].concat())
}

/// Checks the first bytes.
pub fn read_start(input: &mut dyn Read) -> io::Result<()> {
    if read_word(input)?.to_le_bytes() != MAGIC {
        return Err(io::Error::other("this is not a backup of pasc"));
    }
    match read_word(input)? {
        VERSION => Ok(()),
        version => Err(io::Error::other(format!(
            "the backup has format {version}, but this version of pasc reads only format {VERSION}"
        ))),
    }
}

impl Item {
    /// Writes the item with its length and CRC.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let json = serde_json::to_vec(self)?;
        let (length, crc) = (json.len() as u32, crc32fast::hash(&json));
        out.write_all(&[&length.to_le_bytes(), &json[..], &crc.to_le_bytes()].concat())
    }

    /// Reads and checks an item.
    pub fn read(input: &mut dyn Read) -> io::Result<Item> {
        let (length, mut json) = (read_word(input)?, Vec::new());
        if length > MAX_ITEM_BYTES {
            return Err(damaged());
        }
        read_file(input, length.into(), &mut json)?;
        serde_json::from_slice(&json).map_err(|_| damaged())
    }
}

/// Writes `length` bytes of a file, and their CRC.
pub(crate) fn write_file(file: &mut dyn Read, length: u64, out: &mut dyn Write) -> io::Result<()> {
    let crc = copy(file, length, out)?;
    out.write_all(&crc.to_le_bytes())
}

/// Passes the content of a file on to `out`, and returns its CRC once that has been checked.
pub fn read_file(input: &mut dyn Read, length: u64, out: &mut dyn Write) -> io::Result<u32> {
    let crc = copy(input, length, out)?;
    (read_word(input)? == crc)
        .then_some(crc)
        .ok_or_else(damaged)
}

fn copy(input: &mut dyn Read, mut length: u64, out: &mut dyn Write) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut buffer = vec![0; length.min(PIECE_BYTES as u64) as usize];
    while length > 0 {
        let piece = &mut buffer[..length.min(PIECE_BYTES as u64) as usize];
        fill(input, piece)?;
        hasher.update(piece);
        out.write_all(piece)?;
        length -= piece.len() as u64;
    }
    Ok(hasher.finalize())
}

fn read_word(input: &mut dyn Read) -> io::Result<u32> {
    let mut bytes = [0; 4];
    fill(input, &mut bytes).map(|()| u32::from_le_bytes(bytes))
}

fn fill(input: &mut dyn Read, bytes: &mut [u8]) -> io::Result<()> {
    input.read_exact(bytes).map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof => io::Error::other("the backup is truncated"),
        _ => error,
    })
}

#[derive(Debug, thiserror::Error)]
#[error("the backup is damaged")]
struct WrongBytes;

/// The error for wrong bytes.
pub fn damaged() -> io::Error {
    io::Error::other(WrongBytes)
}

/// Whether an error comes from [`damaged`].
pub fn is_damaged(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|it| it.is::<WrongBytes>())
}
