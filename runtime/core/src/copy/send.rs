//! Sends a copy.
//!
//! The loop checks who is asking, asks the process, and opens the files as for a backup. A job of the driver then sends the
//! snapshot and the records of that one process, so nothing of the others leaves the node.

use super::CopyFailure;
use super::wire::{self, Answer, Ask, Offer, PIECE_BYTES};
use crate::error::is_wrong_content;
use crate::journal::Adopter;
use crate::refusal::Refusal;
use crate::storage::cut::Cut;
use crate::storage::view::RESIDUE;
use pasc_host::compact::snapshot_name;
use pasc_host::extract::each_record;
use pasc_host::log::Unusable;
use std::io::{self, Read, Write};

pub type Decision = Result<Grant, CopyFailure>;

pub struct Grant {
    pub(crate) offer: Offer,
    pub(crate) cut: Cut,
    pub(crate) adopter: Adopter,
}

/// A request that waits for the loop.
pub struct Inquiry {
    pub ask: Ask,
    /// Whether the connection may speak for the node that it names.
    pub trust: Result<(), Refusal>,
    /// Must not block. The decision goes on to [`respond`].
    pub decide: Box<dyn FnOnce(Decision) + Send>,
}

/// Writes the refusal, or the state of the process `source`.
pub fn respond(decision: Decision, source: &str, out: &mut impl Write) -> io::Result<()> {
    let Grant {
        offer,
        mut cut,
        adopter,
    } = match decision {
        Ok(granted) => granted,
        Err(failure) => return wire::write_json(&Answer::Refusal(failure), out),
    };
    match send(offer, &mut cut, source, out) {
        Ok(()) => out.flush(),
        Err(Broken::Connection(error)) => Err(error),
        Err(Broken::Files(problem)) => {
            let is_memory = is_wrong_content(&problem) && cut.verify(&|_| ()).is_ok();
            adopter.report_damage(&problem.to_string(), is_memory);
            Err(io::Error::other(problem))
        }
    }
}

/// Why a copy fails.
enum Broken {
    Connection(io::Error),
    Files(Unusable),
}

impl From<Unusable> for Broken {
    fn from(problem: Unusable) -> Broken {
        Broken::Files(problem)
    }
}

fn send(
    offer: Offer,
    Cut(files): &mut Cut,
    source: &str,
    out: &mut impl Write,
) -> Result<(), Broken> {
    let name = snapshot_name(source);
    let found = files.iter_mut().find(|(file, ..)| *file == name);
    let (_, length, snapshot) = found.ok_or_else(|| Unusable::Missing(name.clone()))?;
    wire::write_json(
        &Answer::Offer {
            offer: Box::new(offer),
            snapshot_bytes: *length,
        },
        out,
    )
    .map_err(Broken::Connection)?;
    send_file(&name, snapshot, *length, out)?;
    let files = files
        .iter_mut()
        .map(|(name, length, file)| (name.clone(), file.take(*length)));
    each_record(files, source, |record| {
        wire::write_piece(record, out).map_err(Broken::Connection)
    })?;
    wire::write_piece(&[], out).map_err(Broken::Connection)
}

fn send_file(
    name: &str,
    snapshot: &mut impl Read,
    length: u64,
    out: &mut impl Write,
) -> Result<(), Broken> {
    let (mut piece, mut hasher) = (vec![0; PIECE_BYTES], crc32fast::Hasher::new());
    let (unreadable, mut broken) = (|error| Unusable::Io(name.to_owned(), error), None);
    for start in (0..length).step_by(PIECE_BYTES) {
        let piece = &mut piece[..(length - start).min(PIECE_BYTES as u64) as usize];
        snapshot.read_exact(piece).map_err(unreadable)?;
        hasher.update(piece);
        // The receiver may have hung up because the file is damaged, so it is read to its end in any case.
        broken = broken.or_else(|| wire::write_piece(piece, out).err());
    }
    match hasher.finalize() {
        RESIDUE => broken.map_or(Ok(()), |error| Err(Broken::Connection(error))),
        _ => Err(unreadable(io::Error::other("its checksum does not match")).into()),
    }
}
