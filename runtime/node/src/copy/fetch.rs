//! Fetches a copy, on a thread of its own: receives it, prepares it, and makes it the snapshot on the disk.

use super::wire::{self, ACCEPTED, Answer, Ask, PATIENCE, PIECE_BYTES, Paced, TARGET};
use crate::clients::Protocol;
use crate::endpoint::Endpoint;
use crate::identity::{Identity, random};
use crate::journal::Adopter;
use crate::memory;
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::copy::{CopyFailure, CopyRequest, Receiver, SourceState};
use pasc_host::process::Hosted;
use pasc_host::replica::most_state_words;
use pasc_vm::verify::Verified;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::sync::Arc;

/// A snapshot holds this much at most besides the words of the state.
const MOST_TYPE_BYTES: u64 = 16 << 20;
const MOST_STATUS_BYTES: u64 = 256;

/// How to reach the node of a source.
pub(crate) struct Path {
    pub(crate) endpoint: Endpoint,
    pub(crate) node: String,
    pub(crate) own_identity: Identity,
}

/// Where a state comes from.
#[expect(clippy::large_enum_variant, reason = "it is moved once")]
pub(crate) enum Source {
    Peer(Path),
    /// A snapshot of the process itself, which a replicated service converts when it switches to another program.
    Own(Vec<u8>),
}

/// One attempt, with the facts about the receiver at its start.
pub(super) struct Fetch {
    pub(super) origin: Arc<Origin>,
    pub(super) request: CopyRequest,
    pub(super) adopter: Adopter,
    pub(super) epoch: u64,
    pub(super) now: u64,
    pub(super) wall_offset: i64,
    pub(super) repairs: bool,
}

/// How an attempt has ended.
pub(crate) enum Outcome {
    /// The disk holds this process, which must now replace the old one.
    Adopted { hosted: Box<Hosted>, bytes: usize },
    /// Nothing has changed.
    Failed(CopyFailure),
    /// The disk holds either the old state or the copy, so the node cannot go on.
    Undecided(io::Error),
}

impl Fetch {
    pub(super) fn run(&self, source: Source) -> Outcome {
        let address = &self.origin.options.own_address;
        match self.stage(address, source) {
            Ok((mut hosted, bytes)) => {
                match self.adopter.adopt(address, hosted.machine().epoch()) {
                    Ok(()) => Outcome::Adopted { hosted, bytes },
                    Err(error) => Outcome::Undecided(error),
                }
            }
            Err(failure) => {
                self.adopter.discard(address);
                Outcome::Failed(failure)
            }
        }
    }

    /// Returns the process as it was loaded from its new file, and the size of that.
    fn stage(&self, address: &str, source: Source) -> Result<(Box<Hosted>, usize), CopyFailure> {
        let receiver = Receiver {
            mode: self.origin.mode,
            program: Verified::new(&self.origin.program)?,
            options: &self.origin.options,
            request: &self.request,
            epoch: self.epoch,
            now: self.now,
            wall_offset: self.wall_offset,
            entropy: [(); 4].map(|()| random()),
        };
        let source = match source {
            Source::Peer(path) => self.receive(address, &path)?,
            Source::Own(snapshot) => SourceState {
                snapshot,
                records: Vec::new(),
                epoch: self.epoch,
                closings: Vec::new(),
            },
        };
        // Hardly anything is known about the state of a `plain` source before it has been checked.
        let prepared = crate::watchdog::catch_panic(|| receiver.prepare(source));
        let snapshot = prepared.map_err(|_| "the copy is damaged")??;
        let snapshot = self.adopter.stage(address, snapshot)?;
        let mut machine = receiver.load(&snapshot)?;
        if self.repairs {
            machine.enable_repair();
        }
        Ok((Box::new(Hosted::of(machine, &self.origin)?), snapshot.len()))
    }

    fn receive(&self, address: &str, path: &Path) -> Result<SourceState, CopyFailure> {
        let mut input = self.ask(address, path)?;
        let (offer, length) = match wire::read_json(&mut input)? {
            Answer::Refusal(failure) => return Err(failure),
            Answer::Offer {
                offer,
                snapshot_bytes,
            } => (offer, snapshot_bytes),
        };
        path.own_identity.check(&offer.identity)?;
        let most_bytes =
            8 * most_state_words(&self.origin.program, &self.origin.options) + MOST_TYPE_BYTES;
        if length > most_bytes {
            return Err("its state exceeds the limit `state_words` of this process".into());
        }
        self.adopter.check_room(length)?;
        // At the peak, each copy of the state exists as words and as a snapshot.
        let (length, is_plain) = (length as usize, self.origin.mode == ModeName::Plain);
        if !memory::has_room(if is_plain { 2 * length } else { 4 * length }) {
            return Err("this node has too little memory for the copy".into());
        }
        let mut snapshot = Vec::with_capacity(length);
        while snapshot.len() < length {
            if wire::read_piece(&mut input, PIECE_BYTES, &mut snapshot)? == 0 {
                return Err("the snapshot ends early".into());
            }
        }
        let (mut records, mut record) = (Vec::new(), Vec::new());
        while wire::read_piece(&mut input, 2 * most_bytes as usize, &mut record)? > 0 {
            records.push(std::mem::take(&mut record));
        }
        let protocol = Protocol::of(&self.origin.program).ok();
        let closed = |from: &String| protocol?.closed(from, address);
        Ok(SourceState {
            snapshot,
            records,
            epoch: offer.epoch,
            closings: offer.connections.iter().filter_map(closed).collect(),
        })
    }

    /// Connects and asks. Returns the connection, on which the answer comes next.
    fn ask(&self, address: &str, path: &Path) -> Result<impl Read, CopyFailure> {
        let mut channel = Paced::new(path.endpoint.connect(PATIENCE)?);
        channel.write_all(format!("GET {TARGET} HTTP/1.1\r\n\r\n").as_bytes())?;
        let mut input = BufReader::with_capacity(PIECE_BYTES, channel);
        let mut head = Vec::new();
        for _ in 0..2 {
            let mut line = input.by_ref().take(MOST_STATUS_BYTES);
            line.read_until(b'\n', &mut head)?;
        }
        if head.starts_with(b"HTTP/1.1 404") {
            let problem = "its node runs a release of pasc that cannot send copies";
            return Err(CopyFailure::unsupported(problem));
        }
        if head != ACCEPTED {
            return Err("its node does not answer".into());
        }
        let ask = Ask {
            identity: path.own_identity.clone(),
            to: path.node.clone(),
            source: self.request.source.clone(),
            receiver: address.to_owned(),
            note: self.request.note.clone(),
        };
        wire::write_json(&ask, input.get_mut())?;
        Ok(input)
    }
}
