//! Fetches a copy, in a job of its own: receives it, prepares it, and makes it the snapshot on the disk.

use super::messages::{CopyFailure, CopyRequest};
use super::rebuild::Rebuilding;
use super::receiver::{Prepared, Receiver, SourceState};
use super::wire::{self, Answer, Ask, PieceReader};
use crate::header::closed;
use crate::identity::Identity;
use crate::instance::Instance;
use crate::journal::Adopter;
use crate::service::max_state_words;
use crate::storage::change::Change;
use crate::system::System;
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_vm::record::stream::{Image, MAX_TYPE_BYTES, Reader};
use std::io::{self, Read};
use std::sync::Arc;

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
    Peer(Box<Path>),
    /// The state of the process itself, for another version of its program.
    Own(Box<Rebuilding>),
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
    Adopted { hosted: Box<Instance>, bytes: usize },
    /// Nothing has changed.
    Failed(CopyFailure),
    /// A rebuilt state has been discarded.
    Withdrawn,
    /// The disk holds either the old state or the copy, so the node cannot go on.
    Undecided(io::Error),
}

impl Fetch {
    pub(super) fn run(&self, source: Source) -> Outcome {
        let address = &self.origin.options.own_address;
        let staged = match source {
            Source::Peer(path) => self.stage(address, *path).map_err(Outcome::Failed),
            Source::Own(rebuilding) => rebuilding.run(self).ok_or(Outcome::Withdrawn),
        };
        match staged {
            Ok((mut hosted, change)) => {
                let bytes = 8 * hosted.machine().usage().saved as usize;
                match self
                    .adopter
                    .adopt(change, address, hosted.machine().epoch())
                {
                    Ok(()) => Outcome::Adopted { hosted, bytes },
                    Err(error) => Outcome::Undecided(error),
                }
            }
            Err(outcome) => outcome,
        }
    }

    /// Returns the process as it was loaded from its new file, and the change that holds that file.
    fn stage(&self, address: &str, path: Path) -> Result<(Box<Instance>, Change), CopyFailure> {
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
        let source = self.receive(address, path)?;
        // Hardly anything is known about the state of a `plain` source before it has been checked.
        let (mut source, mut prepared) = (Some(source), None);
        self.system
            .catch_panic(&mut || prepared = source.take().map(|it| receiver.prepare(it)));
        let Prepared {
            mut machine,
            digest,
        } = prepared.ok_or("the copy is damaged")??;
        receiver.check_announced(&machine)?;
        let change = self.adopter.stage(address, &mut machine)?;
        drop(machine);
        let mut machine = receiver.load(Image::read(&mut change.snapshot(address)?)?, digest)?;
        self.system.note_made(&mut machine);
        if self.repairs {
            machine.enable_repair();
        }
        Ok((Box::new(Instance::new(machine, &self.origin)?), change))
    }

    fn receive(&self, address: &str, path: Path) -> Result<SourceState, CopyFailure> {
        let mut input = (path.connect)(Ask {
            identity: path.own_identity.clone(),
            to: path.node,
            source: self.request.source.clone(),
            receiver: address.to_owned(),
            note: self.request.note.clone(),
            takes_sparse: true,
        })?;
        let (offer, length) = match wire::read_json(&mut input)? {
            Answer::Refusal(failure) => return Err(failure),
            Answer::Offer {
                offer,
                snapshot_bytes,
            } => (offer, snapshot_bytes),
        };
        path.own_identity.check(&offer.identity)?;
        self.adopter.check_room(length)?;
        let max_words = max_state_words(&self.origin.program, &self.origin.options);
        let snapshot = self.receive_snapshot(
            &mut PieceReader(&mut input, Default::default()).take(length),
            max_words,
        )?;
        let records = Box::new(std::iter::from_fn(move || {
            let mut record = Vec::new();
            let length = wire::read_piece(
                &mut input,
                (16 * max_words + MAX_TYPE_BYTES) as usize,
                &mut record,
            );
            length
                .map(|length| (length > 0).then_some(record))
                .transpose()
        }));
        let closed = |from: &String| closed(&self.origin.program, from, address);
        Ok(SourceState {
            snapshot,
            records,
            epoch: offer.epoch,
            closings: offer.connections.iter().filter_map(closed).collect(),
        })
    }

    fn receive_snapshot(&self, input: &mut dyn Read, max_words: u64) -> Result<Image, CopyFailure> {
        let (mut reader, mut words) = (Reader::new(input)?, Vec::new());
        if reader.head.words as u64 > max_words.next_multiple_of(64) {
            return Err("its state exceeds the limit `state_words` of this process".into());
        }
        let copies = if self.origin.mode == ModeName::Plain {
            1
        } else {
            2
        };
        // The ninth byte of each word is for checksums, and for what the records add.
        if !self.system.has_memory(9 * copies * reader.head.words) {
            return Err("this node has too little memory for the copy".into());
        }
        while reader.read(&mut words)? {}
        Ok(Image {
            head: reader.head,
            words,
            tail: reader.finish()?,
        })
    }
}
