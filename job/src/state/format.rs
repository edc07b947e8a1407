//! The file in which a job keeps its state.
//!
//! | bytes | content |
//! | --- | --- |
//! | 4 | `PSCJ` |
//! | 4 | the number of the format |
//! | 8 | the length of the header |
//! | … | the [`Header`], as JSON |
//! | 4 | CRC-32 over all bytes before |
//! | 20 each | the [entries](crate::identity::entries) of the records that have counted, sorted; format 1 has none |
//! | … | the machine's [snapshot](pasc_vm::record::stream), which has the timers, its own types and its own checksums |
//!
//! Integers are little-endian. Later formats keep the first five rows, so that damage is never taken for a newer format.

use crate::identity::Learned;
use crate::identity::entries::{ENTRY_BYTES, Entries, Entry};
use crate::identity::shapes::Shapes;
use pasc_vm::record::stream::{self, Head, Image, Tail};
use pasc_vm::recovery::RecoveryError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::SystemTime;

const MAGIC: [u8; 4] = *b"PSCJ";
const FORMAT: u32 = 2;
const PIECE_ENTRIES: usize = 1 << 14;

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
    /// `None` in format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) setup: Option<Setup>,
}

/// The circumstances of the last run, and the records up to it.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Setup {
    /// Stands for the program's source.
    pub(crate) program: u64,
    /// The parameters that only its command line had.
    pub(crate) passed_params: Vec<String>,
    pub(crate) shapes: Shapes,
    /// The number of entries, and their CRC-32.
    pub(crate) entries: (u64, u32),
}

impl Header {
    /// A `.previous` keeps the format that it had, so that its version of pasc can go back to it.
    pub fn format(&self) -> u32 {
        if self.setup.is_some() { FORMAT } else { 1 }
    }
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
    /// From format 1: the digest without what changes when an editor saves the same text again. Otherwise it is empty.
    pub(crate) text_sha256: String,
    /// `None` if the state has no entries for its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) learned: Option<Learned>,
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
    let mut bytes = [&MAGIC[..], &header.format().to_le_bytes(), &length, &json].concat();
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    out.write_all(&bytes)
}

pub(crate) fn write(
    out: &mut dyn Write,
    header: &Header,
    entries: &Entries,
    (head, words, tail): (Head, &[u64], Tail),
) -> io::Result<()> {
    write_header(out, header)?;
    let mut buffered = io::BufWriter::with_capacity(PIECE_ENTRIES * ENTRY_BYTES, &mut *out);
    entries.each_sorted(|piece| buffered.write_all(piece.as_flattened()))?;
    buffered.into_inner()?;
    let mut writer = stream::Writer::new(out, head);
    writer.write(words)?;
    writer.finish(&tail).map(drop)
}

/// Leaves the input at the start of the entries.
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

/// Reads the entries that follow a header, in pieces.
pub(crate) fn read_entries(
    input: &mut dyn Read,
    header: &Header,
    mut take: impl FnMut(&[Entry]),
) -> Result<(), Flaw> {
    let (mut left, expected) = header.setup.as_ref().map_or((0, 0), |it| it.entries);
    let (mut piece, mut crc) = (Vec::new(), crc32fast::Hasher::new());
    while left > 0 {
        piece.resize(left.min(PIECE_ENTRIES as u64) as usize, Entry::default());
        input.read_exact(piece.as_flattened_mut())?;
        crc.update(piece.as_flattened());
        take(&piece);
        left -= piece.len() as u64;
    }
    (crc.finalize() == expected)
        .then_some(())
        .ok_or(Flaw::Damaged)
}

/// Checks the entries that follow a header, and reads the snapshot.
pub(crate) fn read_image(input: &mut dyn Read, header: &Header) -> Result<Image, Flaw> {
    read_entries(input, header, |_| ())?;
    let image = Image::read(input)?;
    if image.tail.checksum != header.checksum {
        return Err(Flaw::Damaged);
    }
    Ok(image)
}

/// Reads a whole file without keeping its snapshot.
pub(crate) fn verify(input: &mut dyn Read) -> Result<Header, Flaw> {
    let header = read_header(input)?;
    read_entries(input, &header, |_| ())?;
    if stream::Reader::new(input)?.finish()?.checksum != header.checksum {
        return Err(Flaw::Damaged);
    }
    Ok(header)
}
