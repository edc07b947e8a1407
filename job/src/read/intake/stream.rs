//! Gives both sides the bytes of a source that can be read only once, such as a pipe.
//!
//! The second side peeks, which leaves the bytes in the pipe, and then the first side reads them. If the sides take turns, whichever runs out
//! of bytes does both. If they work at the same time, they meet for this, so both have printed everything before either waits for the pipe.

use super::Source;
use pasc_host::sides::{are_at_work, on_second_core};
use pasc_traces::bounded::{reserve, too_large};
use std::collections::VecDeque;
use std::io::{self, Cursor, ErrorKind, Read};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

/// After a fault, one side can end its batch without coming to a meeting.
const PATIENCE: Duration = Duration::from_millis(20);
/// The sides meet for each piece, so it is larger than a pipe usually is.
pub(super) const PIECE_BYTES: usize = 1 << 18;
/// How far one parser may be ahead of the other. The largest record of a binary trace has about half of this.
const MAX_LEAD_BYTES: usize = 2 << 30;

pub(super) fn taps(source: Box<dyn Source>) -> [Box<dyn Source>; 2] {
    let intake = Intake {
        source,
        copies: [Queue::new(), Queue::new()],
        turn: Turn::Nobody,
    };
    let shared = Arc::new((Mutex::new(intake), Condvar::new()));
    [0, 1].map(|side| -> Box<dyn Source> {
        let shared = shared.clone();
        Box::new(Tap { shared, side })
    })
}

struct Intake {
    source: Box<dyn Source>,
    copies: [Queue; 2],
    turn: Turn,
}

/// Which side has to do something next.
enum Turn {
    Nobody,
    /// The first side has run out of bytes.
    Second,
    /// The second side has peeked, if the source can do that.
    First(Option<io::Result<usize>>),
}

/// The bytes that one parser has not taken yet.
struct Queue {
    /// The kernel writes here.
    buffer: Vec<u8>,
    pieces: VecDeque<Cursor<Vec<u8>>>,
    waiting_bytes: usize,
    /// What follows the pieces.
    end: Option<io::Result<usize>>,
}

impl Queue {
    fn new() -> Queue {
        Queue {
            buffer: vec![0; PIECE_BYTES],
            pieces: VecDeque::new(),
            waiting_bytes: 0,
            end: None,
        }
    }

    /// Keeps the first bytes of the buffer.
    fn push(&mut self, count: usize) -> io::Result<()> {
        if self.waiting_bytes > MAX_LEAD_BYTES {
            return Err(too_large("a record with the gap before it", MAX_LEAD_BYTES));
        }
        let mut piece = Vec::new();
        let bytes = self.buffer.get(..count).unwrap_or_default();
        reserve(&mut piece, bytes.len())?;
        piece.extend_from_slice(bytes);
        self.end = None;
        self.waiting_bytes += piece.len();
        self.pieces.push_back(Cursor::new(piece));
        Ok(())
    }
}

impl Intake {
    fn peek(&mut self) {
        let second = &mut self.copies[1];
        let mut peeked = self.source.peek(&mut second.buffer);
        if let Some(Ok(count @ 1..)) = peeked {
            peeked = Some(second.push(count).map(|()| count));
        }
        self.turn = Turn::First(peeked);
    }

    /// An end or an error must show in two calls in a row, one for each copy.
    fn read(&mut self, peeked: Option<io::Result<usize>>) -> io::Result<()> {
        let [first, second] = &mut self.copies;
        match peeked {
            Some(Ok(peeked @ 1..)) => {
                // A read may return fewer bytes than the peek did.
                let (mut count, wanted) = (0, peeked.min(PIECE_BYTES));
                while count < wanted {
                    match self.source.read(&mut first.buffer[count..wanted]) {
                        // The first parser now lacks bytes that the second one has, so they will differ.
                        Ok(0) => break,
                        Ok(more) => count += more,
                        Err(error) if error.kind() == ErrorKind::Interrupted => {}
                        Err(error) => {
                            second.pieces.pop_back();
                            return Err(error);
                        }
                    }
                }
                first.push(count)?;
            }
            Some(Err(error)) if error.kind() == ErrorKind::Interrupted => {}
            Some(end) => {
                let copy = if first.end.is_none() { first } else { second };
                copy.end = Some(end);
            }
            None => match self.source.read(&mut first.buffer) {
                Ok(count @ 1..) => {
                    second.buffer[..count].copy_from_slice(&first.buffer[..count]);
                    first.push(count).and(second.push(count))?;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // A terminal reports its end only once.
                end => self.end_both(&end),
            },
        }
        Ok(())
    }

    /// Takes the next step towards more bytes, if that is up to this side. Returns whether it was.
    fn advance(&mut self, side: usize) -> bool {
        let is_alone = !are_at_work();
        match std::mem::replace(&mut self.turn, Turn::Nobody) {
            Turn::Nobody if is_alone || side == 0 => self.turn = Turn::Second,
            Turn::Second if is_alone || side == 1 => on_second_core(|| self.peek()),
            Turn::First(peeked) if is_alone || side == 0 => {
                if let Err(error) = self.read(peeked) {
                    self.end_both(&Err(error));
                }
            }
            turn => {
                self.turn = turn;
                return false;
            }
        }
        true
    }

    fn end_both(&mut self, end: &io::Result<usize>) {
        for copy in &mut self.copies {
            copy.end = Some(repeat(end));
        }
    }
}

fn repeat(end: &io::Result<usize>) -> io::Result<usize> {
    end.as_ref()
        .map(|_| 0)
        .map_err(|error| io::Error::new(error.kind(), error.to_string()))
}

/// One parser's end of an [`Intake`].
struct Tap {
    shared: Arc<(Mutex<Intake>, Condvar)>,
    side: usize,
}

impl Source for Tap {
    fn can_block(&self) -> bool {
        true
    }
}

impl Read for Tap {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (intake, change) = &*self.shared;
        let mut intake = intake.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            // The second side's piece counts only once the first side has read its own.
            let is_settled = !matches!(intake.turn, Turn::First(_));
            let own = &mut intake.copies[self.side];
            if let Some(piece) = own.pieces.front_mut().filter(|_| is_settled) {
                let count = piece.read(buffer)?;
                own.waiting_bytes -= count;
                own.pieces
                    .pop_front_if(|piece| piece.position() == piece.get_ref().len() as u64);
                return Ok(count);
            }
            if let [Some(first), Some(second)] = intake.copies.each_ref().map(|copy| &copy.end) {
                return repeat([first, second][self.side]);
            }
            if intake.advance(self.side) {
                change.notify_all();
            } else {
                let waited = change.wait_timeout(intake, PATIENCE);
                (intake, _) = waited.unwrap_or_else(PoisonError::into_inner);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &[u8] = b"one\ntwo\nthree\n";
    type Fault = fn(&mut [u8], usize) -> io::Result<usize>;

    /// Gives four bytes at a time, and spoils the result of one call.
    struct Faulty {
        rest: &'static [u8],
        calls_left: i32,
        fault: Fault,
    }

    impl Faulty {
        fn give(&mut self, buffer: &mut [u8], consumes: bool) -> io::Result<usize> {
            let count = self.rest.take(4).read(buffer)?;
            self.rest = &self.rest[count * usize::from(consumes)..];
            self.calls_left -= 1;
            if self.calls_left == 0 {
                (self.fault)(buffer, count)
            } else {
                Ok(count)
            }
        }
    }

    impl Read for Faulty {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.give(buffer, true)
        }
    }

    impl Source for Faulty {
        fn peek(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
            Some(self.give(buffer, false))
        }
    }

    #[test]
    fn a_fault_in_any_system_call_never_gives_both_the_same_wrong_bytes() {
        let faults: [Fault; 5] = [
            |_, _| Ok(0),
            |_, count| Ok(count / 2),
            |_, count| Ok(count + 1),
            |_, _| Err(ErrorKind::InvalidInput.into()),
            |bytes, count| {
                bytes[0] ^= 1;
                Ok(count)
            },
        ];
        for (number, fault) in faults.into_iter().enumerate() {
            for calls_left in 0..12 {
                let taps = taps(Box::new(Faulty {
                    rest: TEXT,
                    calls_left,
                    fault,
                }));
                let copies = taps.map(|tap| io::read_to_string(tap).ok());
                let right = copies
                    .each_ref()
                    .map(|it| it.as_ref().is_some_and(|it| it.as_bytes() == TEXT));
                assert!(
                    copies[0] != copies[1] || right[0] || copies[0].is_none(),
                    "fault {number} in call {calls_left}"
                );
                assert!(calls_left > 0 || right == [true; 2]);
            }
        }
    }
}
