//! Fetches a copy, in a job of its own: receives it, prepares it, and makes it the snapshot on the disk.

use super::wire::{self, Answer, Ask, PIECE_BYTES};
use crate::header::closed;
use crate::identity::Identity;
use crate::journal::Adopter;
use crate::system::System;
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::copy::{CopyFailure, CopyRequest, Receiver, SourceState};
use pasc_host::process::Hosted;
use pasc_host::replica::most_state_words;
use std::io::{self, Read};
use std::sync::Arc;

/// A snapshot holds this much at most besides the words of the state.
const MOST_TYPE_BYTES: u64 = 16 << 20;

/// Sends a request to the node of a source, and returns the connection on which the answer comes.
pub type Connect = Box<dyn FnOnce(Ask) -> Result<Box<dyn Read>, CopyFailure> + Send>;

/// How to reach the node of a source.
pub(crate) struct Path {
    pub(crate) connect: Connect,
    pub(crate) node: String,
    pub(crate) own_identity: Identity,
}

/// Where a state comes from.
pub(crate) enum Source {
    Peer(Path),
    /// A snapshot of the process itself, which a replicated service converts when it switches to another program.
    Own(Vec<u8>),
}

/// One attempt, with the facts about the receiver at its start.
pub(super) struct Fetch {
    pub(super) system: Arc<dyn System>,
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
            program: pasc_host::known::verify(&self.origin.program)?,
            options: &self.origin.options,
            request: &self.request,
            epoch: self.epoch,
            now: self.now,
            wall_offset: self.wall_offset,
            entropy: [(); 4].map(|()| self.system.random()),
        };
        let source = match source {
            Source::Peer(path) => self.receive(address, path)?,
            Source::Own(snapshot) => SourceState {
                snapshot,
                records: Vec::new(),
                epoch: self.epoch,
                closings: Vec::new(),
            },
        };
        // Hardly anything is known about the state of a `plain` source before it has been checked.
        let (mut source, mut prepared) = (Some(source), None);
        self.system
            .catch_panic(&mut || prepared = source.take().map(|it| receiver.prepare(it)));
        let snapshot = prepared.ok_or("the copy is damaged")??;
        let snapshot = self.adopter.stage(address, snapshot)?;
        let mut machine = receiver.load(&snapshot)?;
        self.system.note_made(&mut machine);
        if self.repairs {
            machine.enable_repair();
        }
        Ok((Box::new(Hosted::of(machine, &self.origin)?), snapshot.len()))
    }

    fn receive(&self, address: &str, path: Path) -> Result<SourceState, CopyFailure> {
        let mut input = (path.connect)(Ask {
            identity: path.own_identity.clone(),
            to: path.node,
            source: self.request.source.clone(),
            receiver: address.to_owned(),
            note: self.request.note.clone(),
        })?;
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
        if !self
            .system
            .has_memory(if is_plain { 2 * length } else { 4 * length })
        {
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
        let closed = |from: &String| closed(&self.origin.program, from, address);
        Ok(SourceState {
            snapshot,
            records,
            epoch: offer.epoch,
            closings: offer.connections.iter().filter_map(closed).collect(),
        })
    }
}
