//! The file in which a job keeps its state.
//!
//! | bytes | content |
//! | --- | --- |
//! | 4 | `PSCJ` |
//! | 4 | the number of the format |
//! | 8 | the length of the header |
//! | … | the [`Header`], as JSON |
//! | 4 | CRC-32 over all bytes before |
//! | 20 each | the [entries](crate::books::identity::entries) of the records that have counted, sorted; format 1 has none |
//! | … | the machine's [snapshot](pasc_vm::record::stream), which has the timers, its own types and its own checksums; a state before run 1 has none |
//!
//! Integers are little-endian. Later formats keep the first five rows, so that damage is never taken for a newer format.

use crate::books::identity::Learned;
use crate::books::identity::entries::{ENTRY_BYTES, Entry, Stored};
use crate::books::identity::shapes::Shapes;
use crate::books::identity::versions::{Rows, Version};
use pasc_vm::record::stream::{self, Image};
use pasc_vm::recovery::RecoveryError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::SystemTime;

const MAGIC: [u8; 4] = *b"PSCJ";
const FORMAT: u32 = 4;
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
    /// In a `.previous` of 0.1.4: the files that the run after it has counted.
    pub(crate) later_files: Vec<CountedFile>,
    /// These three are also in the snapshot, and tie it to its header.
    pub(crate) last_input: u64,
    pub(crate) outputs: u64,
    pub(crate) checksum: u32,
    /// `None` if the last run wrote format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) setup: Option<Setup>,
    /// `None` before format 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) history: Option<Link>,
}

/// The entry of the job's history that has led to a state.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Link {
    pub(crate) entry: u64,
    pub(crate) sha256: String,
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
    /// The identity of the built program, and the SHA-256 of its copy in the history. Format 2 has neither.
    #[serde(default)]
    pub(crate) built: Option<(u64, String)>,
    /// The SHA-256 of each file of each repeated table.
    #[serde(default)]
    pub(crate) tables: BTreeMap<String, Vec<String>>,
}

impl Header {
    pub fn format(&self) -> u32 {
        match (&self.history, &self.setup) {
            _ if self.files.iter().any(|file| file.sheet.is_some()) => FORMAT,
            (Some(_), _) => 3,
            (None, Some(_)) => 2,
            (None, None) => 1,
        }
    }
}

/// A file whose records are in the state.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CountedFile {
    /// Relative to the job file where possible, and `-` for a pipe.
    pub file: String,
    /// From format 4: the setting `sheet`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sheet: Option<String>,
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rows: Option<Rows>,
    /// Set if a recount has replaced this version, so that its records are only known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced: Option<Replaced>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replaced {
    InPlace,
    /// The correction came from another file, so this version may still be there.
    FromElsewhere,
}

impl CountedFile {
    /// Without its records.
    pub(crate) fn new(file: &str, run: u64, version: &Version) -> CountedFile {
        CountedFile {
            file: file.to_owned(),
            sheet: None,
            run,
            records: 0,
            bytes: version.bytes,
            sha256: version.sha256.clone(),
            text_sha256: String::new(),
            learned: None,
            rows: version.rows.clone(),
            replaced: None,
        }
    }

    pub(crate) fn version(&self) -> Version {
        Version {
            sha256: self.sha256.clone(),
            bytes: self.bytes,
            rows: self.rows.clone(),
        }
    }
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

fn write_header(out: &mut dyn Write, header: &Header) -> io::Result<()> {
    let json = serde_json::to_vec(header)?;
    let length = (json.len() as u64).to_le_bytes();
    let format = header.format().max(3);
    let mut bytes = [&MAGIC[..], &format.to_le_bytes(), &length, &json].concat();
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    out.write_all(&bytes)
}

pub(crate) fn write(
    out: &mut dyn Write,
    header: &Header,
    entries: &Stored,
    image: Option<&Image>,
) -> io::Result<()> {
    write_header(out, header)?;
    let mut buffered = io::BufWriter::with_capacity(PIECE_ENTRIES * ENTRY_BYTES, &mut *out);
    entries.each_sorted(|piece| buffered.write_all(piece.as_flattened()))?;
    buffered.into_inner()?;
    let Some(image) = image else {
        return Ok(());
    };
    let mut writer = stream::Writer::new(out, image.head);
    writer.write(&image.words)?;
    writer.finish(&image.tail).map(drop)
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

/// Reads the snapshot that follows the entries.
pub(crate) fn read_image(input: &mut dyn Read, header: &Header) -> Result<Option<Image>, Flaw> {
    let image = (header.runs > 0).then(|| Image::read(input)).transpose()?;
    let checksum = image.as_ref().map(|image| image.tail.checksum);
    check_end(input, header, checksum).map(|()| image)
}

/// The same without keeping it.
pub(crate) fn verify_image(input: &mut dyn Read, header: &Header) -> Result<(), Flaw> {
    let mut read = || stream::Reader::new(input)?.finish();
    let tail = (header.runs > 0).then(&mut read).transpose()?;
    check_end(input, header, tail.map(|tail| tail.checksum))
}

fn check_end(input: &mut dyn Read, header: &Header, checksum: Option<u32>) -> Result<(), Flaw> {
    if checksum.is_some_and(|it| it != header.checksum) || input.read(&mut [0])? > 0 {
        return Err(Flaw::Damaged);
    }
    Ok(())
}

/// Reads a whole file, and keeps only its header.
pub(crate) fn verify(input: &mut dyn Read) -> Result<Header, Flaw> {
    let header = read_header(input)?;
    read_entries(input, &header, |_| ())?;
    verify_image(input, &header).map(|()| header)
}
