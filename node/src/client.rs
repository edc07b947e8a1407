//! A client's connection to a process.
//!
//! What the process writes for it waits as the frames that the machine made. Right before the bytes go to the socket
//! their CRC and destination are checked, so that no fault in the node's memory reaches a client.

use crate::exchange::send;
use crate::share::Share;
use crate::words::{Said, Words, is_end, number};
use mio::net::TcpStream;
use pasc_host::guard::checksum;
use pasc_vm::process::Outputs;
use std::collections::VecDeque;
use std::hint::black_box;
use std::io::{self, ErrorKind, IoSlice};
use std::ptr;

/// The most pieces that go to a socket at once.
const PIECES: usize = 64;

/// A connection.
pub(crate) struct Client {
    /// The process, an index.
    pub(crate) process: usize,
    /// Counts up over all runs of the node.
    pub(crate) number: u64,
    /// What the process calls it.
    pub(crate) address: String,
    pub(crate) words: Words,
    /// Whether the process was told, or will be, that the connection is closed. Nothing more is read then.
    pub(crate) is_over: bool,
    /// Whether it has to take what waits for it before more is read.
    pub(crate) is_behind: bool,
    /// Whether the process has asked not to read from it.
    pub(crate) is_paused: bool,
    /// Whether it has taken more than its share, and will be read later.
    pub(crate) is_resting: bool,
    pub(crate) share: Share,
    /// How many bytes have left.
    pub(crate) written: u64,
    /// How many had left when it was looked at last, because it did not read.
    pub(crate) watched: Option<u64>,
    /// The numbers of the outputs that still have to leave, so that none gets lost on the way.
    pub(crate) promised: VecDeque<u64>,
    /// Frames that wait, the first perhaps sent in part.
    frames: Vec<u8>,
    /// Where the first of them begins.
    at: usize,
    /// How many bytes of its data have left.
    within: usize,
    /// Covers the fields that decide which bytes go where.
    checksum: u64,
}

/// Pieces that go to a socket together.
struct Next<'f> {
    pieces: [IoSlice<'f>; PIECES],
    /// Of the frame of each piece: its length, and that of its data.
    lengths: [(usize, usize); PIECES],
    count: usize,
    /// Whether the connection ends after them.
    is_last: bool,
}

impl Next<'_> {
    /// Whether both are the same bytes at the same place.
    fn is(&self, other: &Next) -> bool {
        let mut pairs = self.pieces.iter().zip(&other.pieces);
        self.count == other.count && pairs.all(|(one, two)| ptr::eq(&**one, &**two))
    }
}

/// How far writing came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flow {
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
    pub(crate) fn new(
        process: usize,
        number: u64,
        address: String,
        words: Words,
        share: Share,
    ) -> Client {
        let mut client = Client {
            process,
            number,
            address,
            words,
            is_over: false,
            is_behind: false,
            is_paused: false,
            is_resting: false,
            share,
            written: 0,
            watched: None,
            promised: VecDeque::new(),
            frames: Vec::new(),
            at: 0,
            within: 0,
            checksum: 0,
        };
        client.checksum = client.compute_checksum();
        client
    }

    fn compute_checksum(&self) -> u64 {
        checksum(&(self.process, self.number, &self.address, self.words)) ^ self.within as u64
    }

    pub(crate) fn is_intact(&self) -> bool {
        self.checksum == self.compute_checksum()
    }

    /// Adds a frame of the process for this connection.
    pub(crate) fn push(&mut self, frame: &[u8]) {
        self.frames.extend_from_slice(frame);
    }

    /// How many bytes wait, with what is around them.
    pub(crate) fn waiting(&self) -> usize {
        self.frames.len() - self.at
    }

    /// Writes what waits as far as the socket takes it.
    pub(crate) fn write_to(&mut self, socket: &mut TcpStream) -> Flow {
        if !self.is_intact() {
            return Flow::Damaged;
        }
        loop {
            let Some(next) = self.next() else {
                return Flow::Damaged;
            };
            if next.count == 0 {
                if next.is_last {
                    return Flow::Over;
                }
                if self.waiting() > 0 {
                    // The length in a frame's header is wrong.
                    return Flow::Damaged;
                }
                // An idle connection holds no buffer.
                (self.frames, self.at) = (Vec::new(), 0);
                if self.promised.is_empty() {
                    self.promised = VecDeque::new();
                }
                return Flow::Done;
            }
            // A fault after the first check would reach the client, so check again right before writing.
            let again = black_box(&*self).next();
            if !again.is_some_and(|again| again.is(&next)) {
                return Flow::Damaged;
            }
            let written = match next.pieces.iter().all(|piece| piece.is_empty()) {
                true => Ok(0),
                false => send(socket, &next.pieces[..next.count]),
            };
            let lengths = next.lengths;
            match written {
                Ok(written) => self.advance(written, &lengths[..next.count]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Flow::Blocked,
                Err(_) => return Flow::Over,
            }
        }
    }

    /// What has to be written next; `None` if it is damaged.
    fn next(&self) -> Option<Next<'_>> {
        let mut next = Next {
            pieces: [IoSlice::new(&[]); PIECES],
            lengths: [(0, 0); PIECES],
            count: 0,
            is_last: false,
        };
        let mut within = self.within;
        let mut promised = self.promised.iter();
        for frame in Outputs::new(&self.frames[self.at..]).take(PIECES) {
            if !is_end(frame) && number(frame) != promised.next().copied() {
                return None;
            }
            let data = match self.words.said(frame, &self.address)? {
                Said::Write(data) => data,
                Said::Other => &[],
                Said::Close => {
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

    /// Passes over what has left.
    fn advance(&mut self, written: usize, lengths: &[(usize, usize)]) {
        self.written += written as u64;
        let mut left = self.within + written;
        for (frame, data) in lengths {
            if *data > left {
                break;
            }
            left -= data;
            self.at += frame;
            self.promised.pop_front();
        }
        self.checksum ^= (self.within ^ left) as u64;
        self.within = left;
        if 2 * self.at > self.frames.len() {
            self.frames.drain(..self.at);
            self.at = 0;
        }
    }
}

/// Reads once. `Ok(0)` means that the other side will send nothing more; `None`, that nothing is there yet.
pub(crate) fn read(mut read: impl FnMut() -> io::Result<usize>) -> Option<io::Result<usize>> {
    loop {
        return match read() {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            read => Some(read),
        };
    }
}
