//! The copies of inputs, programs and states in a history. Each is a gzip file, named after the SHA-256 of its content.
//!
//! A second, empty gzip member follows the content. Its comment is the CRC-32 of the first member, so that no byte can change unnoticed.

use super::{DAMAGED, names_in};
use crate::books::identity::versions::Version;
use crate::read::feed::OpenCopy;
use crate::read::intake::{Opener, Source};
use crate::read::unpack;
use crate::run::effects::Content;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use flate2::{Compression, CrcReader, CrcWriter};
use pasc_console::draft::Draft;
use pasc_console::exit::Failed;
use pasc_traces::{json, shown};
use pasc_vm::Program;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const BUFFER_BYTES: usize = 1 << 16;
/// Within a fifth of the size that `gzip` reaches, at many times its speed.
const LEVEL: Compression = Compression::new(2);

type Reader = Box<dyn Read + Send>;

#[derive(Clone)]
pub(crate) struct Copies {
    pub(super) folder: PathBuf,
    /// The contents that get their copy with the next entry.
    pending: Arc<BTreeMap<String, Origin>>,
}

/// Where a content is until it has a copy.
#[derive(Clone)]
pub(crate) struct Origin {
    name: String,
    open: Arc<dyn Fn() -> io::Result<Reader> + Send + Sync>,
}

impl PartialEq for Copies {
    fn eq(&self, other: &Copies) -> bool {
        self.folder == other.folder && self.pending.keys().eq(other.pending.keys())
    }
}

impl Origin {
    pub(crate) fn input(path: &Path, open: Opener) -> Origin {
        let path = path.to_owned();
        Origin {
            name: shown(&path, "stdin"),
            open: Arc::new(move || Ok(Box::new(unpack(open(&path)?)?))),
        }
    }

    pub(crate) fn file(path: &Path) -> Origin {
        let path = path.to_owned();
        Origin {
            name: path.display().to_string(),
            open: Arc::new(move || Ok(Box::new(File::open(&path)?))),
        }
    }

    pub(crate) fn bytes(name: &str, bytes: Arc<[u8]>) -> Origin {
        Origin {
            name: name.to_owned(),
            open: Arc::new(move || Ok(Box::new(Cursor::new(bytes.clone())))),
        }
    }

    pub(crate) fn program(name: &str, program: &Program) -> Result<Origin, Failed> {
        let bytes = pasc_vm::file::write(program).map_err(|error| Failed::file(name, error))?;
        Ok(Origin::bytes(name, bytes.into()))
    }

    pub(crate) fn version(&self) -> Result<Version, Failed> {
        let version = (self.open)().and_then(version_of);
        version.map_err(|error| Failed::read(&self.name, &error))
    }
}

/// The digest of an input, after unpacking.
pub fn sha256_of(path: &Path) -> io::Result<String> {
    Ok(version_of(crate::read::unpack(crate::read::intake::open(path)?)?)?.sha256)
}

pub(crate) fn version_of(input: impl Read) -> io::Result<Version> {
    let mut input = BufReader::with_capacity(BUFFER_BYTES, input);
    let mut hasher = Sha256::new();
    let mut bytes = 0;
    while let piece @ [_, ..] = input.fill_buf()? {
        let length = piece.len();
        hasher.update(piece);
        bytes += length as u64;
        input.consume(length);
    }
    let sha256 = json::hex(&hasher.finalize());
    Ok(Version {
        sha256,
        bytes,
        rows: None,
    })
}

/// Fails at the end of a content that does not have its digest.
pub(crate) struct Verified {
    input: Reader,
    hasher: Sha256,
    sha256: String,
}

impl Read for Verified {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        self.hasher.update(&buffer[..count]);
        if count == 0
            && !buffer.is_empty()
            && json::hex(&self.hasher.clone().finalize()) != self.sha256
        {
            return Err(io::Error::other(
                "it changed while it was read; run the command again once it is complete",
            ));
        }
        Ok(count)
    }
}

impl Source for Verified {}

fn trailer(crc: u32) -> Vec<u8> {
    let comment = format!("crc32 {crc:08x}\0");
    [
        b"\x1f\x8b\x08\x10\0\0\0\0\0\xff",
        comment.as_bytes(),
        b"\x03\0",
        &[0; 8],
    ]
    .concat()
}

/// Whether a copy has the content with this digest, and its own checksum.
pub fn is_sound(file: &mut dyn Read, sha256: &str) -> io::Result<bool> {
    let mut member = GzDecoder::new(CrcReader::new(BufReader::with_capacity(BUFFER_BYTES, file)));
    let content = match version_of(&mut member) {
        Err(error) if error.raw_os_error().is_none() => return Ok(false),
        content => content?,
    };
    let rest = member.into_inner();
    let expected = trailer(rest.crc().sum());
    let mut found = Vec::new();
    rest.take(expected.len() as u64 + 1)
        .read_to_end(&mut found)?;
    Ok(content.sha256 == sha256 && found == expected)
}

impl Copies {
    pub(crate) fn of(history: &Path) -> Copies {
        Copies {
            folder: history.join("copies"),
            pending: Arc::default(),
        }
    }

    pub(crate) fn path(&self, sha256: &str) -> PathBuf {
        // An entry cannot name a file elsewhere.
        self.folder
            .join(sha256.replace(|it: char| !it.is_ascii_hexdigit(), "_") + ".gz")
    }

    /// Notes where a content is. It gets a copy if the next entry needs it.
    pub(crate) fn expect(&mut self, sha256: &str, origin: Origin) {
        Arc::make_mut(&mut self.pending).insert(sha256.to_owned(), origin);
    }

    /// The same for a content whose digest is not known yet.
    pub(crate) fn add(&mut self, origin: Origin) -> Result<Version, Failed> {
        let version = origin.version()?;
        self.expect(&version.sha256, origin);
        Ok(version)
    }

    pub(crate) fn is_pending(&self, sha256: &str) -> bool {
        self.pending.contains_key(sha256)
    }

    pub(crate) fn has(&self, sha256: &str) -> bool {
        self.is_pending(sha256) || self.path(sha256).exists()
    }

    pub(crate) fn open(&self, sha256: &str) -> io::Result<Verified> {
        let input: Reader = match self.pending.get(sha256) {
            Some(origin) => (origin.open)()?,
            None => Box::new(GzDecoder::new(BufReader::new(File::open(
                self.path(sha256),
            )?))),
        };
        Ok(Verified {
            input,
            hasher: Sha256::new(),
            sha256: sha256.to_owned(),
        })
    }

    pub(crate) fn opener(&self) -> OpenCopy {
        let copies = self.clone();
        Arc::new(move |sha256| Ok(Box::new(copies.open(sha256)?)))
    }

    pub(crate) fn read(&self, sha256: &str) -> Result<Vec<u8>, Failed> {
        let mut bytes = Vec::new();
        let read = self
            .open(sha256)
            .and_then(|mut input| input.read_to_end(&mut bytes));
        read.map_err(|error| Failed::read(self.path(sha256).display(), &error))?;
        Ok(bytes)
    }

    pub(crate) fn program(&self, sha256: &str) -> Result<Program, Failed> {
        let program = pasc_vm::file::read(&self.read(sha256)?);
        program.map_err(|error| Failed::file(self.path(sha256).display(), error))
    }

    /// What is wrong with a copy on the disk, if anything.
    pub(crate) fn flaw(&self, sha256: &str) -> Result<Option<&'static str>, Failed> {
        let path = self.path(sha256);
        match File::open(&path).and_then(|mut file| is_sound(&mut file, sha256)) {
            Ok(true) => Ok(None),
            Ok(false) => Ok(Some("damaged")),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Some("missing")),
            Err(error) => Err(Failed::read(path.display(), &error)),
        }
    }

    /// Each copy on the disk and each draft of one, after its SHA-256.
    pub(crate) fn all(&self) -> Result<BTreeSet<(String, PathBuf)>, Failed> {
        let own = |name: String| {
            let (sha256, _) = name.trim_start_matches('.').split_once(".gz")?;
            let is_digest = sha256.len() == 64 && sha256.bytes().all(|it| it.is_ascii_hexdigit());
            is_digest.then(|| (sha256.to_owned(), self.folder.join(&name)))
        };
        Ok(names_in(&self.folder)?
            .into_iter()
            .filter_map(own)
            .collect())
    }

    /// Those of these contents that are pending, and have no sound copy.
    pub(crate) fn lacking(&self, wanted: &BTreeSet<&String>) -> Result<Vec<NewCopy<'_>>, Failed> {
        let mut lacking = Vec::new();
        for &sha256 in wanted {
            if self.is_pending(sha256) && self.flaw(sha256)?.is_some() {
                lacking.push(NewCopy {
                    copies: self,
                    sha256: sha256.clone(),
                });
            }
        }
        Ok(lacking)
    }
}

/// The copy of a pending content.
pub(crate) struct NewCopy<'a> {
    copies: &'a Copies,
    pub(crate) sha256: String,
}

impl Content for NewCopy<'_> {
    fn write(&self, draft: &mut Draft) -> Result<(), Failed> {
        let name = &self.copies.pending.get(&self.sha256).ok_or(DAMAGED)?.name;
        let path = draft.path().to_owned();
        let unreadable = |error| Failed::read(name, &error);
        let unwritable = |error| Failed::write(path.display(), &error);
        let input = self.copies.open(&self.sha256).map_err(unreadable)?;
        let mut input = BufReader::with_capacity(BUFFER_BYTES, input);
        let file = CrcWriter::new(BufWriter::with_capacity(BUFFER_BYTES, draft));
        let mut member = GzEncoder::new(file, LEVEL);
        while let piece @ [_, ..] = input.fill_buf().map_err(unreadable)? {
            let length = piece.len();
            member.write_all(piece).map_err(unwritable)?;
            input.consume(length);
        }
        let finished = member.finish().and_then(|mut file| {
            file.write_all(&trailer(file.crc().sum()))?;
            file.flush()
        });
        finished.map_err(unwritable)
    }

    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool> {
        is_sound(file, &self.sha256)
    }
}
