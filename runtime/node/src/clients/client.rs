//! The checked path between a client's socket and its process.
//!
//! Outputs wait as the frames that the machine made. Right before their bytes go to the socket, the CRC, destination and
//! number of each frame are checked, so that no fault in the node's memory reaches a client.

use super::protocol::{Command, Protocol, is_end_marker};
use crate::net::stream::try_io;
use crate::net::{Wire, header};
use pasc_core::error::Halt;
use pasc_host::guard::checksum;
use pasc_vm::process::Outputs;
use std::collections::VecDeque;
use std::hint::black_box;
use std::io::{ErrorKind, IoSlice, Write};
use std::ptr;

/// The most pieces that go to a socket at once.
const PIECES: usize = 64;

pub(super) struct Client {
    process: usize,
    /// Counts up over all runs of the node.
    number: u64,
    address: String,
    protocol: Protocol,
    /// The numbers of the outputs that still have to leave, so that none gets lost on the way.
    expected: VecDeque<u64>,
    /// How many of the last of them still wait for the disk.
    held: usize,
    /// The frames that may leave. The first may have been written in part.
    frames: Vec<u8>,
    /// Where the first of them begins.
    at: usize,
    /// How many bytes of its data have been written.
    within: usize,
    written_bytes: u64,
    /// Covers the fields that decide which bytes go where.
    checksum: u64,
}

/// Pieces that go to a socket together.
struct Next<'f> {
    pieces: [IoSlice<'f>; PIECES],
    /// For each piece, the length of its frame and of all data in that frame.
    lengths: [(usize, usize); PIECES],
    count: usize,
    /// How many bytes of the first frame's data have been written before.
    within: usize,
    /// Whether the connection ends after them.
    is_last: bool,
}

impl Next<'_> {
    /// Whether both are the same bytes at the same place.
    fn is_same(&self, other: &Next) -> bool {
        let mut pairs = self.pieces.iter().zip(&other.pieces);
        self.count == other.count && pairs.all(|(one, two)| ptr::eq(&**one, &**two))
    }

    /// Where writing continues once the socket has taken this many bytes.
    fn after(&self, written: usize) -> Progress {
        let mut progress = Progress {
            written,
            frames: 0,
            frame_bytes: 0,
            within: self.within + written,
        };
        for (frame, data) in &self.lengths[..self.count] {
            if *data > progress.within {
                break;
            }
            progress.within -= data;
            progress.frame_bytes += frame;
            progress.frames += 1;
        }
        progress
    }
}

struct Progress {
    written: usize,
    /// The frames that are complete, and their size.
    frames: usize,
    frame_bytes: usize,
    /// How many bytes of the next frame's data have been written.
    within: usize,
}

/// How far writing came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Flow {
    /// Everything was written.
    Done,
    /// The client has to read first.
    Blocked,
    /// The process closed the connection, or it is broken.
    Over,
    /// What was to be written is damaged.
    Damaged,
}

impl Client {
    pub(super) fn new(process: usize, number: u64, address: String, protocol: Protocol) -> Client {
        let mut client = Client {
            process,
            number,
            address,
            protocol,
            expected: VecDeque::new(),
            held: 0,
            frames: Vec::new(),
            at: 0,
            within: 0,
            written_bytes: 0,
            checksum: 0,
        };
        client.checksum = client.compute_checksum();
        client
    }

    pub(super) fn process(&self) -> usize {
        self.process
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    pub(super) fn protocol(&self) -> &Protocol {
        &self.protocol
    }

    pub(super) fn written_bytes(&self) -> u64 {
        self.written_bytes
    }

    fn compute_checksum(&self) -> u64 {
        checksum(&(self.process, self.number, &self.address, self.protocol)) ^ self.within as u64
    }

    pub(super) fn is_intact(&self) -> bool {
        self.checksum == self.compute_checksum()
    }

    /// Turns `count` bytes that were read into a frame. It does so twice, because a fault before the CRC is computed
    /// would change what the client said.
    pub(super) fn frame_request<'b>(
        &self,
        buffer: &'b mut [u8],
        count: usize,
        to: &str,
    ) -> Result<&'b [u8], Halt> {
        let (from, again) = (&self.address, black_box(count));
        let first = self.protocol.received(buffer, count, from, to);
        let crc = first.last_chunk::<4>().copied();
        let frame = self.protocol.received(buffer, again, from, to);
        if frame.last_chunk::<4>().copied() != crc {
            let why = format!("a request of {from} was damaged in memory");
            return Err(Halt::Corrupted(why));
        }
        Ok(frame)
    }

    /// An output that need not wait for the disk overtakes those of other processes that do.
    pub(super) fn expect_output(&mut self, number: u64, is_held: bool) {
        let overtaken = if is_held { 0 } else { self.held };
        let position = self.expected.len().saturating_sub(overtaken);
        self.expected.insert(position, number);
        self.held += usize::from(is_held);
    }

    pub(super) fn note_released(&mut self, frame: &[u8]) {
        if !is_end_marker(frame) {
            self.held = self.held.saturating_sub(1);
        }
    }

    /// Whether a frame from another node or from a tool is intact, and a message for this connection.
    pub(super) fn accepts(&self, frame: &[u8]) -> bool {
        self.protocol.command(frame, &self.address).is_some()
    }

    /// Adds an output that may leave.
    pub(super) fn push(&mut self, frame: &[u8]) {
        self.frames.extend_from_slice(frame);
    }

    pub(super) fn discard_outputs(&mut self) {
        (self.expected, self.frames, self.at) = Default::default();
    }

    /// The size of the frames that wait, headers included.
    pub(super) fn unsent_bytes(&self) -> usize {
        self.frames.len() - self.at
    }

    /// Writes as much as the socket takes.
    pub(super) fn write_to(&mut self, wire: &mut Wire) -> Flow {
        let flow = self.write_frames(wire);
        if !matches!(flow, Flow::Done | Flow::Over) {
            return flow;
        }
        match try_io(|| wire.flush()) {
            None => Flow::Blocked,
            Some(Ok(())) => flow,
            Some(Err(_)) => Flow::Over,
        }
    }

    fn write_frames(&mut self, wire: &mut Wire) -> Flow {
        loop {
            if !self.is_intact() {
                return Flow::Damaged;
            }
            let Some(next) = self.next_pieces() else {
                return Flow::Damaged;
            };
            if next.count == 0 {
                if next.is_last {
                    return Flow::Over;
                }
                if self.unsent_bytes() > 0 {
                    // The length in a frame's header is wrong.
                    return Flow::Damaged;
                }
                // An idle connection holds no buffer.
                (self.frames, self.at) = (Vec::new(), 0);
                if self.expected.is_empty() {
                    self.expected = VecDeque::new();
                }
                return Flow::Done;
            }
            let write = |wire: &mut Wire| match next.pieces.iter().all(|piece| piece.is_empty()) {
                true => Ok([0; 2]),
                false => wire.write_counted(&next.pieces[..next.count]),
            };
            // A fault after the first check would reach the client, so check again right before the bytes leave. With
            // TLS, that is after they have been encrypted.
            let encrypted = wire.session().is_some().then(|| write(wire));
            let again = black_box(&*self).next_pieces();
            let Some(again) = again.as_ref().filter(|again| again.is_same(&next)) else {
                return Flow::Damaged;
            };
            let written = encrypted.unwrap_or_else(|| write(wire));
            match written {
                Ok([first, second]) => {
                    let (first, second) = (next.after(first), again.after(second));
                    self.advance(first, second);
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Flow::Blocked,
                Err(_) => return Flow::Over,
            }
        }
    }

    /// Returns the bytes to write next, or `None` if they are damaged.
    fn next_pieces(&self) -> Option<Next<'_>> {
        let mut next = Next {
            pieces: [IoSlice::new(&[]); PIECES],
            lengths: [(0, 0); PIECES],
            count: 0,
            within: self.within,
            is_last: false,
        };
        let mut within = self.within;
        let mut expected = self.expected.iter();
        for frame in Outputs::new(&self.frames[self.at..]).take(PIECES) {
            if !is_end_marker(frame) && header::number(frame) != expected.next().copied() {
                return None;
            }
            let data = match self.protocol.command(frame, &self.address)? {
                Command::Write(data) => data,
                Command::Other => &[],
                Command::Close => {
                    next.is_last = true;
                    break;
                }
            };
            next.pieces[next.count] = IoSlice::new(data.get(within..)?);
            next.lengths[next.count] = (frame.len(), data.len());
            next.count += 1;
            within = 0;
        }
        Some(next)
    }

    /// Drops the bytes that have been written. The position comes from one calculation, and what guards it from the other.
    fn advance(&mut self, first: Progress, second: Progress) {
        self.written_bytes += first.written as u64;
        self.checksum ^= (self.within ^ second.within) as u64;
        self.expected
            .drain(..second.frames.min(self.expected.len()));
        self.within = first.within;
        self.at += first.frame_bytes;
        if 2 * self.at > self.frames.len() {
            self.frames.drain(..self.at);
            self.at = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use pasc_vm::frame::{self, Header};

    const ANSWERS: [&[u8]; 3] = [b"abcd", b"efgh", b"ij"];

    fn client_with_answers() -> Client {
        let source = "message Received { data: bytes }\nmessage Write { data: bytes }\non Received(m) { reply Write { data: m.data } }";
        let source = pasc_lang::SourceFile::new("echo.pasc", source);
        let program = pasc_lang::compile(&source).unwrap().program;
        let protocol = Protocol::of(&program).unwrap();
        let mut client = Client::new(0, 1, "ann".to_owned(), protocol);
        for (number, data) in (1..).zip(ANSWERS) {
            let header = Header {
                fingerprint: program.types.fingerprint(program.messages[1].record),
                incarnation: 0,
                number,
                sender: b"echo",
                destination: b"ann",
            };
            let body = [&(data.len() as u32).to_le_bytes(), data].concat();
            client.expect_output(number, false);
            client.push(&frame::build(&header, &body).unwrap());
        }
        client
    }

    /// What the client would get next, after a write whose count has these two copies.
    fn rest_after(first: usize, second: usize) -> Vec<u8> {
        let mut client = client_with_answers();
        let next = client.next_pieces().unwrap();
        let (first, second) = (next.after(first), next.after(second));
        client.advance(first, second);
        let next = client.next_pieces().filter(|_| client.is_intact());
        let pieces = next.iter().flat_map(|next| &next.pieces[..next.count]);
        pieces.flat_map(|piece| piece.to_vec()).collect()
    }

    #[test]
    fn a_damaged_count_of_written_bytes_repeats_and_skips_nothing() {
        let all = ANSWERS.concat();
        for right in 0..=all.len() {
            assert_eq!(rest_after(right, right), all[right..]);
            for wrong in (0..32).filter(|wrong| *wrong != right) {
                assert_eq!(rest_after(right, wrong), b"", "{right} and {wrong}");
                assert_eq!(rest_after(wrong, right), b"", "{wrong} and {right}");
            }
        }
    }
}
