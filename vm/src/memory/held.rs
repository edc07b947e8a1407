//! What a lane holds while a value moves: blocks that no variable owns for the moment.
//!
//! An attempt can take over only what it has detached itself. Undoing it therefore only has to forget the latest entries,
//! while the log puts their references back.

use crate::program::types::TypeId;
use crate::seam::touch;

/// The words of an entry: the address, then `type:32 words of the place:32`.
const ENTRY: usize = 2;

/// A string or container, or a place of its own with a value in it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    /// 0 once a place has taken it over.
    pub(crate) address: u64,
    pub(crate) ty: TypeId,
    /// The size of the place's block; 0 for a string or container.
    pub(crate) place_words: u64,
}

impl Held {
    pub(crate) fn reference(address: u64, ty: TypeId) -> Held {
        Held::place(address, ty, 0)
    }

    pub(crate) fn place(address: u64, ty: TypeId, place_words: u64) -> Held {
        Held {
            address,
            ty,
            place_words,
        }
    }
}

/// All that a lane holds, oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct HeldList {
    pub(crate) words: Vec<u64>,
    /// How many entries there were when the innermost open attempt began.
    pub(crate) before_attempt: usize,
}

impl HeldList {
    #[inline]
    pub(crate) fn len(&self) -> usize {
        touch(&self.words);
        self.words.len() / ENTRY
    }

    pub(crate) fn push(&mut self, held: Held) {
        touch(&self.words);
        let rest = u64::from(held.ty.0) | held.place_words << 32;
        self.words.extend([held.address, rest]);
    }

    /// Removes the last entry, if there are more than `kept`.
    pub(crate) fn pop(&mut self, kept: usize) -> Option<Held> {
        let last = self.len().checked_sub(1).filter(|last| *last >= kept)?;
        let entry = self.words.get(ENTRY * last..)?.first_chunk::<ENTRY>()?;
        touch(entry);
        let [address, rest] = *entry;
        self.truncate(last);
        Some(Held::place(address, TypeId(rest as u32), rest >> 32))
    }

    pub(crate) fn truncate(&mut self, length: usize) {
        touch(&self.words);
        self.words.truncate(length.saturating_mul(ENTRY));
    }

    /// The entry with this reference, from entry `first` on, if it may be taken over.
    fn find(&self, first: usize, reference: u64) -> Option<usize> {
        touch(&self.before_attempt);
        touch(self.words.as_slice());
        let mut entries = (first.max(self.before_attempt)..self.len()).rev();
        entries.find(|entry| self.words[ENTRY * entry] == reference)
    }

    /// Whether one of the latest entries has this reference.
    pub(crate) fn has(&self, reference: u64, latest: usize) -> bool {
        let first = self.len().saturating_sub(latest);
        reference != 0 && self.find(first, reference).is_some()
    }

    /// Gives up a reference; whether it was held.
    pub(crate) fn take(&mut self, first: usize, reference: u64) -> bool {
        let found = self.find(first, reference);
        found.map(|entry| self.words[ENTRY * entry] = 0).is_some()
    }

    /// Gives up what the innermost attempt holds from this address of the arena on.
    pub(crate) fn forget_from(&mut self, start: u64) {
        touch(self.words.as_slice());
        let addresses = self
            .words
            .iter_mut()
            .step_by(ENTRY)
            .skip(self.before_attempt);
        addresses
            .filter(|address| **address >= start)
            .for_each(|address| *address = 0);
        self.trim();
    }

    /// Drops the latest entries that were taken over.
    pub(crate) fn trim(&mut self) {
        while let Some(last) = self.len().checked_sub(1)
            && self.find(last, 0).is_some()
        {
            self.truncate(last);
        }
    }

    #[inline]
    pub(crate) fn clear(&mut self) {
        self.truncate(0);
        touch(&self.before_attempt);
        self.before_attempt = 0;
    }
}
