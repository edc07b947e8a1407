//! A connection that somebody made to this node to send frames: another node, or a tool that wants answers.

use crate::outgoing::Outgoing;
use pasc_vm::frame::{self, MAGIC};

/// Frames that come in pieces.
#[derive(Default)]
pub(crate) struct Guest {
    /// The beginning of a frame.
    rest: Vec<u8>,
    pub(crate) standing: Standing,
    /// Answers.
    pub(crate) outgoing: Outgoing,
    /// Addresses that spoke over this connection and that no process has.
    pub(crate) names: Vec<Vec<u8>>,
}

/// Who is at the other end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Standing {
    /// A tool, or a node of an earlier release.
    #[default]
    Unknown,
    /// A node of this cluster, with the index of its inflow.
    Peer(usize),
    /// A node whose frames are ignored.
    Refused,
}

/// What came is no frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NoFrame;

impl Guest {
    /// Takes what was read and hands over each whole frame.
    pub(crate) fn take(
        &mut self,
        bytes: &[u8],
        longest: usize,
        mut hand: impl FnMut(&[u8]),
    ) -> Result<(), NoFrame> {
        let joined;
        let mut bytes = bytes;
        if !self.rest.is_empty() {
            self.rest.extend_from_slice(bytes);
            let wanted = frame::length(&self.rest).unwrap_or(0);
            if self.rest.len() < wanted && wanted <= longest {
                return Ok(());
            }
            joined = std::mem::take(&mut self.rest);
            bytes = &joined;
        }
        loop {
            let start = bytes.len().min(MAGIC.len());
            if bytes[..start] != MAGIC[..start] {
                return Err(NoFrame);
            }
            let length = frame::length(bytes);
            if bytes.len() >= 8 && length.is_none_or(|length| length > longest) {
                return Err(NoFrame);
            }
            let whole = length.and_then(|length| bytes.split_at_checked(length));
            let Some((frame, after)) = whole else {
                self.rest = bytes.to_vec();
                return Ok(());
            };
            hand(frame);
            bytes = after;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use pasc_vm::frame::{Header, build};

    #[test]
    fn frames_are_found_however_they_are_cut() {
        let frame = |length| {
            let header = Header {
                fingerprint: 1,
                incarnation: 0,
                number: 0,
                sender: b"a",
                destination: b"b",
            };
            build(&header, &vec![7; length]).unwrap()
        };
        let frames = [frame(0), frame(100), frame(3)];
        let all = frames.concat();
        for size in 1..all.len() {
            let (mut guest, mut found) = (Guest::default(), Vec::new());
            for piece in all.chunks(size) {
                let taken = guest.take(piece, 1000, |frame| found.push(frame.to_vec()));
                assert_eq!(taken, Ok(()));
            }
            assert_eq!(found, frames, "pieces of {size} bytes");
        }
    }

    #[test]
    fn what_is_no_frame_is_refused_at_once() {
        for bytes in [&b"X"[..], b"PSCX", b"PSC1\x01\0\0\0", b"PSC1\xff\xff\0\0"] {
            assert_eq!(Guest::default().take(bytes, 1000, |_| ()), Err(NoFrame));
        }
    }
}
