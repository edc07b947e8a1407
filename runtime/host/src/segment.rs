//! One file of a log that has been read.

use crate::batch::Sealed;
use crate::log::{Header, Unusable, crc_at_end, name};
use std::collections::BTreeSet;

/// One file of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Segment {
    /// What it begins with.
    pub header: Header,
    /// The CRC of the header.
    pub(crate) checksum: u32,
    /// How many bytes of the file count.
    pub(crate) length: usize,
    bytes: Vec<u8>,
    /// Where the batches that count begin and end.
    batches: std::ops::Range<usize>,
    /// The last batch that counts.
    pub(crate) last: u64,
}

impl Segment {
    /// Takes the intact batches from `start` on, up to the batch `end`.
    pub(crate) fn read(header: Header, start: usize, bytes: Vec<u8>, end: Option<u64>) -> Segment {
        let (mut at, mut last) = (start, header.after);
        while end.is_none_or(|end| last < end)
            && let Some(batch) = Sealed::parse(&bytes[at..])
            && batch.number == last + 1
        {
            last = batch.number;
            at += batch.bytes.len();
        }
        Segment {
            header,
            checksum: crc_at_end(&bytes[..start]),
            length: at,
            bytes,
            batches: start..at,
            last,
        }
    }

    /// Whether the file with this header can be the next one.
    pub(crate) fn precedes(&self, next: &Header) -> bool {
        next.previous
            .is_none_or(|previous| previous == self.checksum)
            && self.header.after <= next.after
    }

    /// Checks that it reaches the batch `end`. The newest file has none; it must reach `synced`, and nothing may follow.
    pub(crate) fn check_end(&self, end: Option<u64>, synced: u64) -> Result<(), Unusable> {
        let (file, offset) = (name(self.header.file), self.batches.end);
        let rest = &self.bytes[offset..];
        if self.last < end.unwrap_or(synced)
            || end.is_none() && Sealed::find(rest, self.last + 1).is_some()
        {
            return Err(if rest.is_empty() {
                Unusable::Cut(file)
            } else {
                Unusable::Damaged { file, offset }
            });
        }
        Ok(())
    }

    /// Keeps only the last batch, which the next file may have to repeat. The epochs and connections then hold as of before that.
    pub(crate) fn shed(&mut self) {
        let (mut epochs, mut kept) = (self.header.epochs.clone(), Vec::new());
        let mut open = BTreeSet::from_iter(self.header.connections.iter().copied());
        epochs.resize(self.header.processes.len(), 0);
        for batch in self.batches() {
            if batch.number == self.last {
                kept = batch.bytes.to_vec();
                break;
            }
            batch.track(&mut epochs, &mut open);
        }
        (self.header.epochs, self.header.connections) = (epochs, Vec::from_iter(open));
        self.batches = 0..kept.len();
        self.bytes = kept;
    }

    /// Drops the batches after this one, which the next file repeats.
    pub(crate) fn end_at(&mut self, last: u64) {
        let kept = self.batches().take_while(|batch| batch.number <= last);
        self.batches.end = self.batches.start + kept.map(|it| it.bytes.len()).sum::<usize>();
        (self.last, self.length) = (last, self.batches.end);
    }

    /// The batches that count.
    pub(crate) fn batches(&self) -> impl Iterator<Item = Sealed<'_>> {
        let mut rest = &self.bytes[self.batches.clone()];
        std::iter::from_fn(move || {
            let batch = Sealed::parse(rest)?;
            rest = &rest[batch.bytes.len()..];
            Some(batch)
        })
    }
}
