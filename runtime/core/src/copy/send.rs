//! Sends a copy.
//!
//! The loop checks who is asking, asks the process, and opens the files as for a backup. A job of the driver then sends the
//! snapshot and the records of that one process, so nothing of the others leaves the node.

use super::wire::{self, Answer, Ask, Offer, PIECE_BYTES};
use crate::journal::Adopter;
use crate::storage::cut::Cut;
use pasc_host::compact::snapshot_name;
use pasc_host::copy::{CopyFailure, each_record};
use pasc_host::log::Unusable;
use std::io::{self, Read, Write};

/// The CRC-32 of any bytes that end with their own CRC-32.
const RESIDUE: u32 = 0x2144_df1c;

pub type Decision = Result<(Offer, Cut, Adopter), CopyFailure>;

/// A request that waits for the loop.
pub struct Inquiry {
    pub ask: Ask,
    /// Whether the connection may speak for the node that it names. The error is a phrase.
    pub trust: Result<(), String>,
    /// Must not block. The decision goes on to [`respond`].
    pub decide: Box<dyn FnOnce(Decision) + Send>,
}

/// Writes the refusal, or the state of the process `source`.
pub fn respond(decision: Decision, source: &str, out: &mut impl Write) -> io::Result<()> {
    let (offer, cut, adopter) = match decision {
        Ok(granted) => granted,
        Err(failure) => return wire::write_json(&Answer::Refusal(failure), out),
    };
    match send(offer, cut, source, out) {
        Ok(()) => out.flush(),
        Err(Broken::Connection(error)) => Err(error),
        Err(Broken::Files(problem)) => {
            adopter.report_damage(&problem.to_string());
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
    Cut(mut files): Cut,
    source: &str,
    out: &mut impl Write,
) -> Result<(), Broken> {
    let name = snapshot_name(source);
    let found = files.iter_mut().find(|(file, ..)| *file == name);
    let (_, length, snapshot) = found.ok_or_else(|| Unusable::Missing(name.clone()))?;
    let answer = Answer::Offer {
        offer: Box::new(offer),
        snapshot_bytes: *length,
    };
    wire::write_json(&answer, out).map_err(Broken::Connection)?;
    let (mut piece, mut hasher) = (vec![0; PIECE_BYTES], crc32fast::Hasher::new());
    let unreadable = |error| Unusable::Io(name.clone(), error);
    for start in (0..*length).step_by(PIECE_BYTES) {
        let piece = &mut piece[..(*length - start).min(PIECE_BYTES as u64) as usize];
        snapshot.read_exact(piece).map_err(unreadable)?;
        hasher.update(piece);
        wire::write_piece(piece, out).map_err(Broken::Connection)?;
    }
    if hasher.finalize() != RESIDUE {
        return Err(unreadable(io::Error::other("its checksum does not match")).into());
    }
    let files = files.into_iter();
    let files = files.map(|(name, length, file)| (name, file.take(length)));
    let mut send_piece = |piece: &[u8]| wire::write_piece(piece, out).map_err(Broken::Connection);
    each_record(files, source, &mut send_piece)?;
    send_piece(&[])
}
