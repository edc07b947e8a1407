//! Sends a copy, on a thread of the HTTP server.
//!
//! The loop checks who is asking, asks the process, and opens the files as for a backup. This thread then sends the
//! snapshot and the records of that one process, so nothing of the others leaves the node.

use super::wire::{self, ACCEPTED, Answer, Ask, Offer, PATIENCE, PIECE_BYTES, Paced};
use crate::cores::release_core;
use crate::journal::{Adopter, Cut};
use crate::net::Channel;
use crate::tls::Certificate;
use mio::Waker;
use pasc_host::compact::snapshot_name;
use pasc_host::copy::{CopyFailure, each_record};
use pasc_host::log::Unusable;
use std::io::{self, BufWriter, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many copies a node sends at once.
const MOST_SENDING: usize = 8;
/// The CRC-32 of any bytes that end with their own CRC-32.
const RESIDUE: u32 = 0x2144_df1c;

type Decision = Result<(Offer, Cut, Adopter), CopyFailure>;

/// A request that waits for the loop.
pub(crate) struct Inquiry {
    pub(crate) ask: Ask,
    pub(crate) certificate: Option<Certificate>,
    decision: Sender<Decision>,
}

impl Inquiry {
    pub(crate) fn decide(self, decision: Decision) {
        // A thread that has given up needs no answer.
        let _ = self.decision.send(decision);
    }
}

pub(crate) struct CopyDesk {
    waker: Arc<Waker>,
    inquiries: Mutex<Vec<Inquiry>>,
    has_inquiries: AtomicBool,
    /// Each thread that sends a copy holds a clone.
    sending: Arc<()>,
}

impl CopyDesk {
    pub(crate) fn new(waker: Arc<Waker>) -> CopyDesk {
        CopyDesk {
            waker,
            inquiries: Mutex::default(),
            has_inquiries: AtomicBool::new(false),
            sending: Arc::default(),
        }
    }

    pub(crate) fn take_inquiries(&self) -> Vec<Inquiry> {
        match self.has_inquiries.swap(false, Ordering::SeqCst) {
            true => std::mem::take(&mut self.inquiries()),
            false => Vec::new(),
        }
    }

    fn inquiries(&self) -> MutexGuard<'_, Vec<Inquiry>> {
        let inquiries = self.inquiries.lock();
        inquiries.unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes the whole response. Calls `on_grant` once the other side has proved to be a node that may have the copy.
    pub(crate) fn respond(&self, channel: &mut Channel, on_grant: impl FnOnce()) -> io::Result<()> {
        release_core();
        let certificate = channel.certificate();
        let mut channel = Paced::new(channel);
        channel.write_all(ACCEPTED)?;
        let ask: Ask = wire::read_json(&mut channel)?;
        let source = ask.source.clone();
        let mut out = BufWriter::with_capacity(PIECE_BYTES, channel);
        let (offer, cut, adopter) = match self.ask_the_loop(ask, certificate) {
            Ok(granted) => granted,
            Err(failure) => return wire::write_json(&Answer::Refusal(failure), &mut out),
        };
        let _sending = self.sending.clone();
        on_grant();
        match send(offer, cut, &source, &mut out) {
            Ok(()) => out.flush(),
            Err(Broken::Connection(error)) => Err(error),
            Err(Broken::Files(problem)) => {
                adopter.report_damage(&problem.to_string());
                Err(io::Error::other(problem))
            }
        }
    }

    fn ask_the_loop(&self, ask: Ask, certificate: Option<Certificate>) -> Decision {
        if Arc::strong_count(&self.sending) > MOST_SENDING {
            return Err(format!("its node is already sending {MOST_SENDING} copies").into());
        }
        let (decision, decisions) = channel();
        self.inquiries().push(Inquiry {
            ask,
            certificate,
            decision,
        });
        self.has_inquiries.store(true, Ordering::SeqCst);
        // The loop also wakes up by itself every second.
        let _ = self.waker.wake();
        decisions.recv_timeout(PATIENCE / 2).unwrap_or_else(|_| {
            self.inquiries().clear();
            Err("its node is stuck, or its disk hangs".into())
        })
    }
}

/// Why a copy breaks off.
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
