//! The frames for another node, kept until it acknowledges them.
//!
//! After a reconnect, the link continues exactly where the receiver is. If the receiver cannot tell, the frames in doubt
//! count as lost, because sending them again could deliver them twice.

use super::signal::Progress;
use crate::net::framing::{Flow, write_from};
use pasc_host::guard::{Damaged, Guarded};
use pasc_vm::frame;
use std::io::{self, Write};

/// Once this many bytes are unsent, further frames are lost.
const MAX_UNSENT_BYTES: usize = 16 << 20;
const NAME: &str = "the queue of a link";

pub(super) struct Backlog {
    bytes: Vec<u8>,
    /// The offset and number of the oldest frame that is kept.
    oldest: Guarded<(usize, u64)>,
    /// The offset of the first unsent byte.
    written: usize,
    lost: u64,
}

impl Backlog {
    pub(super) fn new() -> Backlog {
        Backlog {
            bytes: Vec::new(),
            oldest: Guarded::new(NAME, (0, 0)),
            written: 0,
            lost: 0,
        }
    }

    pub(super) fn push(&mut self, frame: &[u8]) {
        match self.unsent_bytes() {
            0..MAX_UNSENT_BYTES => self.bytes.extend_from_slice(frame),
            _ => self.lost += 1,
        }
    }

    /// How many frames were dropped or never acknowledged.
    pub(super) fn lost(&self) -> u64 {
        self.lost
    }

    pub(super) fn unsent_bytes(&self) -> usize {
        self.bytes.len().saturating_sub(self.written)
    }

    pub(super) fn write_to(&mut self, socket: &mut impl Write) -> io::Result<Flow> {
        write_from(&self.bytes, &mut self.written, socket)
    }

    /// Drops the sent frames below a number, and returns how many there were.
    pub(super) fn acknowledge(&mut self, below: u64) -> Result<u64, Damaged> {
        let (_, before) = *self.oldest.get()?;
        let &(start, number) = self.oldest.change(|(start, number)| {
            while *number < below
                && let Some(length) = frame::length(&self.bytes[*start..])
                && *start + length <= self.written
            {
                *start += length;
                *number += 1;
            }
        })?;
        if 2 * start >= self.bytes.len() {
            self.bytes.drain(..start);
            self.bytes.shrink_to(2 * self.bytes.len());
            self.written -= start;
            self.oldest.change(|(offset, _)| *offset -= start)?;
        }
        Ok(number - before)
    }

    /// Prepares for a new connection, and returns the number of its first frame.
    pub(super) fn resume(&mut self, progress: Option<Progress>) -> Result<u64, Damaged> {
        self.lost += match progress {
            None => self.acknowledge(u64::MAX)?,
            Some(Progress { next, skipped }) => {
                // A skipped frame may have been sent only in part.
                self.written = self.bytes.len();
                u64::from(self.acknowledge(next)? > 0 && skipped)
            }
        };
        let (start, number) = *self.oldest.get()?;
        self.written = start;
        Ok(number)
    }

    /// Checks the lengths of the frames. The receiver checks the rest, but would wait for ever after a wrong length.
    pub(super) fn audit(&self) -> Result<(), Damaged> {
        let mut at = self.oldest.get()?.0;
        while let Some(length) = self.bytes.get(at..).and_then(frame::length) {
            at += length;
        }
        let is_intact = at == self.bytes.len() && self.written <= at;
        is_intact.then_some(()).ok_or(Damaged(NAME))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::header::build_frame;

    #[test]
    fn a_new_connection_repeats_nothing_and_counts_what_is_lost() {
        let frames = [0, 1, 2, 3].map(|content| build_frame(content, "a", "b", &[]));
        let progress = |next, skipped| Some(Progress { next, skipped });
        for (progress, first, lost) in [
            (progress(1, false), 1, 0),
            (progress(3, true), 3, 1),
            (None, 2, 2),
        ] {
            let mut backlog = Backlog::new();
            frames.iter().for_each(|frame| backlog.push(frame));
            // The connection breaks within the third frame.
            assert!(backlog.write_to(&mut &mut [0; 100][..]).is_err());
            assert_eq!(backlog.resume(progress), Ok(first));
            let mut sent = Vec::new();
            assert!(backlog.write_to(&mut sent).is_ok());
            assert_eq!(
                (sent, backlog.lost),
                (frames[first as usize..].concat(), lost)
            );
            assert_eq!(backlog.audit(), Ok(()));
            let last = backlog.bytes.len() - frames[3].len();
            backlog.bytes[last + 6] ^= 1;
            assert!(backlog.audit().is_err());
        }
    }
}
