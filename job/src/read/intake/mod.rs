//! The way in: gives each of two parsers its own copy of a file.
//!
//! A checksum would leave the bytes unprotected until it is computed. So the kernel delivers them twice: once for a peek, which leaves
//! them in the file or pipe, and once for a read. A damaged copy, count or position reaches only one parser,
//! whose records then differ from the other's. Both get the same pieces and the same end, even if the file grows.

mod file;

pub use file::SystemFile;

use crate::shared::Shared;
use pasc_traces::bounded::{reserve, too_large};
use std::collections::VecDeque;
use std::io::{self, Cursor, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const PIECE_BYTES: usize = 1 << 16;
/// How far one parser may be ahead of the other. The largest record of a binary trace has about half of this.
const MAX_LEAD_BYTES: usize = 2 << 30;

/// The bytes of one file.
pub trait Source: Read + Send {
    /// Gives the next bytes without consuming them. `None` if this source cannot do that.
    fn peek(&mut self, _buffer: &mut [u8]) -> Option<io::Result<usize>> {
        None
    }

    /// Whether somebody has written to the file since it was opened.
    fn was_modified(&self) -> bool {
        false
    }
}

impl<T: AsRef<[u8]> + Send> Source for Cursor<T> {}

pub type Opener = Arc<dyn Fn(&Path) -> io::Result<Box<dyn Source>> + Send + Sync>;

/// Opens a file, or stdin for `-`.
pub fn open(path: &Path) -> io::Result<Box<dyn Source>> {
    Ok(Box::new(SystemFile::open(path)?))
}

/// Runs work where the second parser runs, which can be another core.
pub(crate) type ForSecond = fn(&mut (dyn FnMut() + Send));

/// An opener for two parsers that take turns. The first to ask for a file opens it for both.
pub(crate) fn shared(open: Opener) -> Opener {
    shared_with(open, |work| work())
}

/// Like [`shared`], but only `for_second` touches the second parser's bytes.
pub(crate) fn shared_with(open: Opener, for_second: ForSecond) -> Opener {
    let waiting: Shared<Option<(PathBuf, Tap)>> = Shared::default();
    Arc::new(move |path| {
        if let Some((_, tap)) = waiting.lock().take().filter(|(opened, _)| opened == path) {
            return Ok(Box::new(tap));
        }
        let intake = Shared::new(Intake {
            source: open(path)?,
            copies: [Queue::new(), Queue::new()],
            for_second,
        });
        let [first, second] = [0, 1].map(|side| Tap {
            intake: intake.clone(),
            side,
        });
        *waiting.lock() = Some((path.to_owned(), second));
        Ok(Box::new(first))
    })
}

struct Intake {
    source: Box<dyn Source>,
    copies: [Queue; 2],
    for_second: ForSecond,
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

    /// Takes the first bytes of the buffer.
    fn piece(&self, count: usize) -> io::Result<Vec<u8>> {
        if self.waiting_bytes > MAX_LEAD_BYTES {
            return Err(too_large("a record with the gap before it", MAX_LEAD_BYTES));
        }
        let mut piece = Vec::new();
        let bytes = self.buffer.get(..count).unwrap_or_default();
        reserve(&mut piece, bytes.len())?;
        piece.extend_from_slice(bytes);
        Ok(piece)
    }

    fn push(&mut self, piece: Vec<u8>) {
        self.end = None;
        self.waiting_bytes += piece.len();
        self.pieces.push_back(Cursor::new(piece));
    }
}

impl Intake {
    /// Asks the source for more. An end or an error must show in two calls in a row, one for each copy.
    fn fetch(&mut self) {
        let [first, second] = &mut self.copies;
        let mut peeked = None;
        (self.for_second)(&mut || peeked = self.source.peek(&mut second.buffer));
        let counts = match peeked {
            Some(Ok(peeked @ 1..)) => {
                // A read may give less than the peek did.
                let (mut count, wanted) = (0, peeked.min(PIECE_BYTES));
                while count < wanted {
                    match self.source.read(&mut first.buffer[count..wanted]) {
                        // The first parser now lacks bytes that the second one has, so they will differ.
                        Ok(0) => break,
                        Ok(more) => count += more,
                        Err(error) if error.kind() == ErrorKind::Interrupted => {}
                        error => return self.end_both(&error),
                    }
                }
                [count, peeked]
            }
            Some(Err(error)) if error.kind() == ErrorKind::Interrupted => return,
            Some(end) => {
                let copy = if first.end.is_none() { first } else { second };
                copy.end = Some(end);
                return;
            }
            None => match self.source.read(&mut first.buffer) {
                Ok(count @ 1..) => {
                    second.buffer[..count].copy_from_slice(&first.buffer[..count]);
                    [count, count]
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => return,
                // A terminal reports its end only once.
                end => return self.end_both(&end),
            },
        };
        let mut second_piece = Ok(Vec::new());
        (self.for_second)(&mut || second_piece = second.piece(counts[1]));
        match (first.piece(counts[0]), second_piece) {
            (Ok(read), Ok(peeked)) if self.source.was_modified() && read != peeked => {
                self.end_both(&Err(io::Error::other(
                    "the file was overwritten while it was read",
                )));
            }
            (Ok(read), Ok(peeked)) => {
                first.push(read);
                second.push(peeked);
            }
            (Err(error), _) | (_, Err(error)) => self.end_both(&Err(error)),
        }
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
    intake: Shared<Intake>,
    side: usize,
}

impl Source for Tap {}

impl Read for Tap {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let intake = &mut *self.intake.lock();
        loop {
            let own = &mut intake.copies[self.side];
            if let Some(piece) = own.pieces.front_mut() {
                let count = piece.read(buffer)?;
                own.waiting_bytes -= count;
                own.pieces
                    .pop_front_if(|piece| piece.position() == piece.get_ref().len() as u64);
                return Ok(count);
            }
            if let [Some(first), Some(second)] = intake.copies.each_ref().map(|copy| &copy.end) {
                return repeat([first, second][self.side]);
            }
            intake.fetch();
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

    struct Overwritten;

    impl Read for Overwritten {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            b"new".as_slice().read(buffer)
        }
    }

    impl Source for Overwritten {
        fn peek(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
            Some(b"old".as_slice().read(buffer))
        }

        fn was_modified(&self) -> bool {
            true
        }
    }

    #[test]
    fn both_parsers_learn_that_the_file_was_overwritten() {
        let open = shared(Arc::new(|_| Ok(Box::new(Overwritten))));
        for _ in 0..2 {
            let read = open(Path::new("trace")).and_then(|mut tap| tap.read(&mut [0; 8]));
            assert!(read.is_err_and(|error| error.to_string().contains("overwritten")));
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
                let open = shared(Arc::new(move |_| {
                    Ok(Box::new(Faulty {
                        rest: TEXT,
                        calls_left,
                        fault,
                    }))
                }));
                let taps = [(); 2].map(|()| open(Path::new("trace")).expect("it opens"));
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
