//! The file in which a job keeps its state.
//!
//! | bytes | content |
//! | --- | --- |
//! | 4 | `PSCJ` |
//! | 4 | the number of the format |
//! | 8 | the length of the header |
//! | … | the [`Header`], as JSON |
//! | 4 | CRC-32 over all bytes before |
//! | … | the machine's [snapshot](pasc_vm::record::stream), which has the timers, its own types and its own checksums |
//!
//! Integers are little-endian. Later formats keep the first five rows, so that damage is never taken for a newer format.

use pasc_vm::record::stream::{self, Head, Image, Tail};
use pasc_vm::recovery::RecoveryError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::SystemTime;

const MAGIC: [u8; 4] = *b"PSCJ";
pub const FORMAT: u32 = 1;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// The name of the job file, without its folder.
    pub job: String,
    /// The runs that have counted.
    pub runs: u64,
    /// The time at which the last run ended, in microseconds since the epoch.
    pub time: u64,
    /// The values of all parameters in the last run, as source code.
    pub params: BTreeMap<String, String>,
    pub files: Vec<CountedFile>,
    /// The inputs of the last run that had no records, each with the time at which it was written.
    pub(crate) empty_files: Vec<(String, SystemTime)>,
    /// In a `.previous`: the files that the run after it has counted.
    pub(crate) later_files: Vec<CountedFile>,
    /// These three are also in the snapshot, and tie it to its header.
    pub(crate) last_input: u64,
    pub(crate) outputs: u64,
    pub(crate) checksum: u32,
}

/// A file whose records are in the state.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CountedFile {
    /// Relative to the job file where possible, and `-` for a pipe.
    pub file: String,
    pub run: u64,
    pub records: u64,
    /// The length and the digest after unpacking.
    pub bytes: u64,
    pub sha256: String,
    /// The digest without what changes when an editor or a spreadsheet saves the same text again.
    pub(crate) text_sha256: String,
}

/// Why a file cannot be used as a state.
pub(crate) enum Flaw {
    Foreign,
    Damaged,
    Newer,
    Unreadable(io::Error),
}

impl From<io::Error> for Flaw {
    fn from(error: io::Error) -> Flaw {
        match stream::flaw(&error) {
            Some(RecoveryError::Version) => Flaw::Newer,
            Some(_) => Flaw::Damaged,
            None => Flaw::Unreadable(error),
        }
    }
}

/// Whether a file starts like the state of a job.
pub fn is_state(path: &Path) -> bool {
    let mut magic = [0; 4];
    let mut read_magic = || File::open(path)?.read_exact(&mut magic);
    path.is_file() && read_magic().is_ok() && magic == MAGIC
}

pub(crate) fn write_header(out: &mut dyn Write, header: &Header) -> io::Result<()> {
    let json = serde_json::to_vec(header)?;
    let length = (json.len() as u64).to_le_bytes();
    let mut bytes = [&MAGIC[..], &FORMAT.to_le_bytes(), &length, &json].concat();
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    out.write_all(&bytes)
}

pub(crate) fn write(
    out: &mut dyn Write,
    header: &Header,
    (head, words, tail): (Head, &[u64], Tail),
) -> io::Result<()> {
    write_header(out, header)?;
    let mut writer = stream::Writer::new(out, head);
    writer.write(words)?;
    writer.finish(&tail).map(drop)
}

/// Leaves the input at the start of the snapshot.
pub(crate) fn read_header(input: &mut dyn Read) -> Result<Header, Flaw> {
    let magic: [u8; 4] = read_array(input)?;
    // One wrong byte is damage, and no sign of another kind of file.
    if magic
        .iter()
        .zip(MAGIC)
        .filter(|(found, own)| **found != *own)
        .count()
        > 1
    {
        return Err(Flaw::Foreign);
    }
    let format = read_array(input)?;
    let length = read_array(input)?;
    let mut json = Vec::new();
    input
        .take(u64::from_le_bytes(length))
        .read_to_end(&mut json)?;
    let mut crc = crc32fast::Hasher::new();
    for part in [&magic[..], &format, &length, &json] {
        crc.update(part);
    }
    if crc.finalize() != u32::from_le_bytes(read_array(input)?) {
        return Err(Flaw::Damaged);
    }
    if u32::from_le_bytes(format) > FORMAT {
        return Err(Flaw::Newer);
    }
    serde_json::from_slice(&json).map_err(|_| Flaw::Damaged)
}

fn read_array<const N: usize>(input: &mut dyn Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    input.read_exact(&mut bytes).map(|()| bytes)
}

/// Reads the snapshot that follows a header.
pub(crate) fn read_image(input: &mut dyn Read, header: &Header) -> Result<Image, Flaw> {
    let image = Image::read(input)?;
    if image.tail.checksum != header.checksum {
        return Err(Flaw::Damaged);
    }
    Ok(image)
}

/// Reads a whole file without keeping its snapshot.
pub(crate) fn verify(input: &mut dyn Read) -> Result<Header, Flaw> {
    let header = read_header(input)?;
    if stream::Reader::new(input)?.finish()?.checksum != header.checksum {
        return Err(Flaw::Damaged);
    }
    Ok(header)
}
