//! The header of a log file: where the file continues the log, and what was known at that point.

use super::{name, read_item};
use crate::disk::Disk;
use serde::{Deserialize, Serialize};
use std::io::{self, ErrorKind};

const MAGIC: [u8; 4] = *b"PSCL";
/// Version 1 has no epochs in its headers.
pub(super) const VERSION: u32 = 2;

/// What a file of the log begins with: `PSCL`, its length in 4 bytes, this as JSON, and the CRC-32 of it all.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Header {
    /// The version of the format.
    pub version: u32,
    /// Which file of the log this is, from 1.
    pub file: u64,
    /// The last batch that counts in the files before.
    pub after: u64,
    /// The addresses of the processes, by their numbers in the entries.
    pub processes: Vec<String>,
    /// Connections that were open: process and number.
    pub connections: Vec<(usize, u64)>,
}

/// A header as it is stored.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Stored {
    #[serde(flatten)]
    pub(crate) header: Header,
    /// The epoch that each process had reached. It reveals missing records even if this file has no later ones.
    #[serde(default)]
    pub(crate) epochs: Vec<u64>,
}

impl Header {
    /// The header of a new file.
    pub fn new(file: u64, after: u64, processes: Vec<String>) -> Header {
        Header {
            version: VERSION,
            file,
            after,
            processes,
            connections: Vec::new(),
        }
    }

    /// Its bytes.
    pub fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let (header, epochs) = (self.clone(), Vec::new());
        Stored { header, epochs }.to_bytes()
    }

    /// Whether its file begins with it. A bit may have flipped before it got its CRC.
    pub fn check<D: Disk>(&self, disk: &D) -> io::Result<()> {
        Stored::check(disk, self.file, |stored| stored.header == *self)
    }
}

impl Stored {
    pub(crate) fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let json = serde_json::to_vec(self)?;
        let mut bytes = MAGIC.to_vec();
        bytes.extend((json.len() as u32 + 12).to_le_bytes());
        bytes.extend(json);
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Ok(bytes)
    }

    /// Reads the header of a file back.
    pub(crate) fn check<D: Disk>(
        disk: &D,
        file: u64,
        is_right: impl Fn(&Stored) -> bool,
    ) -> io::Result<()> {
        let mut bytes = Vec::new();
        read_item(&mut disk.reader(&name(file))?, &mut bytes)?;
        match Stored::parse(&bytes) {
            Some((stored, _)) if is_right(&stored) => Ok(()),
            _ => {
                let text = "it was damaged in memory before it was written";
                Err(io::Error::new(ErrorKind::InvalidData, text))
            }
        }
    }

    /// The header at the beginning of a file, and where the batches begin.
    pub(super) fn parse(bytes: &[u8]) -> Option<(Stored, usize)> {
        let length = u32::from_le_bytes(*bytes.get(4..)?.first_chunk()?) as usize;
        let (content, crc) = bytes.get(..length)?.split_last_chunk::<4>()?;
        if !content.starts_with(&MAGIC) || crc32fast::hash(content) != u32::from_le_bytes(*crc) {
            return None;
        }
        let header = serde_json::from_slice(content.get(8..)?).ok()?;
        Some((header, length))
    }
}
