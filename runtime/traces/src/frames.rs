//! Binary traces: the same inputs as JSON Lines, faster to read. `docs/reference/wire-format.md` shows the bytes.
//!
//! A damaged record is handed on as it is, and the machine refuses it. Where a length is damaged the reader
//! looks for the next record, and says what it skipped.

use crate::bytes::ahead::Ahead;
use crate::record::Record;
use crate::unusable::Unusable;
use pasc_vm::frame::{self, Frame};
use pasc_vm::process::Input;
use pasc_vm::timer::{self, Order};
use std::io::{self, BufRead};

/// The first bytes of a binary trace.
const MAGIC: [u8; 4] = *b"PSCF";
/// The first bytes of everything binary; no JSON begins so.
pub const FAMILY: &[u8] = b"PSC";
/// The version after the magic bytes.
const VERSION: u32 = 1;
/// The kind of a record that holds an input.
const INPUT: u8 = 1;
/// Where the input begins in a record.
const INPUT_AT: usize = 21;
/// The bytes of a record without its input: length, ordinal, time, kind, CRC.
const FIXED_BYTES: usize = INPUT_AT + 4;
/// The largest frame that any limit allows.
const MAX_INPUT_BYTES: usize = 1 << 30;
/// The longest record.
const MAX_RECORD_BYTES: usize = MAX_INPUT_BYTES + FIXED_BYTES;
/// How many damaged records in a row may vouch for the length of the one before them.
const MAX_DAMAGED: usize = 16;
/// How many bytes of bare frames a search checks in all, so that no file takes forever.
const MAX_SEARCHED_BYTES: u64 = 1 << 33;

/// Why a record could not be read.
#[derive(Debug)]
pub enum Problem {
    /// These bytes are no record, and why; the next one can be read.
    Malformed(String),
    /// The file cannot be read.
    Read(io::Error),
}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Problem {
        Problem::Read(error)
    }
}

/// The first bytes of a trace.
pub fn header() -> [u8; 8] {
    let mut bytes = [0; 8];
    bytes[..4].copy_from_slice(&MAGIC);
    bytes[4..].copy_from_slice(&VERSION.to_le_bytes());
    bytes
}

/// Appends the bytes of a record.
pub fn write_record(record: &Record, out: &mut Vec<u8>) {
    let length = (FIXED_BYTES + record.frame.len()) as u32;
    out.extend(length.to_le_bytes());
    out.extend(record.ordinal.to_le_bytes());
    out.extend(record.time.to_le_bytes());
    out.push(INPUT);
    out.extend(&record.frame);
    out.extend(record.crc.to_le_bytes());
}

/// What follows one after the other in a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Layout {
    /// The records of a trace.
    Records,
    /// Frames alone, as `pasc run --output frames` writes them.
    Bare,
}

/// Reads a binary trace, or bare frames as inputs at time 0.
pub struct Frames {
    layout: Layout,
    ahead: Ahead,
    /// The ordinal of the next bare frame.
    ordinal: u64,
    /// How many bytes of bare frames searches have checked.
    searched: u64,
}

impl Frames {
    /// Reads and checks the first bytes. Bare frames are numbered from `ordinal` on.
    pub fn open(input: &mut impl BufRead, name: &str, ordinal: u64) -> Result<Frames, Unusable> {
        let mut frames = Frames {
            layout: Layout::Bare,
            ahead: Ahead::default(),
            ordinal,
            searched: 0,
        };
        let wrong = |text: &str| Err(Unusable::file(name, text));
        let first = frames.ahead.look(input, 0, 8);
        let first = first.map_err(|error| Unusable::read(name, &error))?;
        if first.len() < 8 {
            return wrong("the binary trace ends within its first 8 bytes");
        }
        if first == header() {
            frames.layout = Layout::Records;
            frames.ahead.skip(8);
        } else if first[..4] == MAGIC {
            let version = u64_at(first, 4, 4);
            return wrong(&format!(
                "version {version} of binary traces is not known, only {VERSION}"
            ));
        } else if !begins_input(first) {
            return wrong("this is neither a binary trace, which begins with `PSCF`, nor frames");
        }
        Ok(frames)
    }

    /// The next record; `None` at the end of the trace.
    pub fn read(&mut self, input: &mut impl BufRead) -> Result<Option<Record>, Problem> {
        if self.ahead.look(input, 0, 1)?.is_empty() {
            return Ok(None);
        }
        let length = self.length(input, 0)?;
        if let Some(length) = length
            && self.is_length_right(input, length)?
        {
            let (layout, ordinal, offset) = (self.layout, self.ordinal, self.ahead.offset());
            let bytes = self.ahead.look(input, 0, length)?;
            let kind = bytes[INPUT_AT - 1];
            let record = record(layout, ordinal, bytes);
            self.ahead.skip(length);
            self.ordinal = self.ordinal.wrapping_add(1);
            if layout == Layout::Records && kind != INPUT {
                return Err(Problem::Malformed(format!(
                    "{length} bytes at offset {offset} are no input: kind {kind} of records is \
                     not known, only {INPUT}"
                )));
            }
            return record.in_time().map(Some).map_err(Problem::Malformed);
        }
        let reason = self.reason(input, length)?;
        let offset = self.ahead.offset();
        self.find_next(input)?;
        let skipped = self.ahead.offset() - offset;
        Err(Problem::Malformed(format!(
            "{skipped} bytes at offset {offset} are no record: {reason}"
        )))
    }

    /// Why the bytes here are no record.
    fn reason(&mut self, input: &mut impl BufRead, length: Option<usize>) -> io::Result<String> {
        let layout = self.layout;
        Ok(match length {
            Some(length) => match self.ahead.look(input, 0, length)?.len() {
                read if read < length => {
                    format!("the trace ends within the record, after {read} of {length} bytes")
                }
                _ => "the length is damaged".to_owned(),
            },
            None => match self.ahead.look(input, 0, 4)? {
                bytes @ [_, _, _, _] if layout == Layout::Records => format!(
                    "a record of {} bytes cannot be; it has {FIXED_BYTES} to {MAX_RECORD_BYTES}",
                    u64_at(bytes, 0, 4)
                ),
                [_, _, _, _] => "no frame begins here".to_owned(),
                _ => "the trace ends within the record's length".to_owned(),
            },
        })
    }

    /// The length of the record `at` bytes from here, as it says itself; `None` if it cannot be.
    fn length(&mut self, input: &mut impl BufRead, at: usize) -> io::Result<Option<usize>> {
        let layout = self.layout;
        let head = self.ahead.look(input, at, 8)?;
        Ok(match layout {
            Layout::Records if head.len() < 4 => None,
            Layout::Records => Some(u64_at(head, 0, 4) as usize)
                .filter(|length| (FIXED_BYTES..=MAX_RECORD_BYTES).contains(length)),
            Layout::Bare if !begins_input(head) => None,
            Layout::Bare => input_length(head),
        })
    }

    /// Whether a whole and undamaged record of this length lies `at` bytes from here.
    fn is_intact(
        &mut self,
        input: &mut impl BufRead,
        at: usize,
        length: usize,
    ) -> io::Result<bool> {
        let layout = self.layout;
        let bytes = self.ahead.look(input, at, length)?;
        Ok(bytes.len() == length
            && match layout {
                Layout::Records => {
                    let input = &bytes[INPUT_AT..length - 4];
                    let crc = Input::new(u64_at(bytes, 4, 8), u64_at(bytes, 12, 8), input).crc;
                    u64::from(crc) == u64_at(bytes, length - 4, 4)
                }
                Layout::Bare => is_input(bytes),
            })
    }

    /// Whether the record here has the length that it says, though it may be damaged elsewhere.
    fn is_length_right(&mut self, input: &mut impl BufRead, length: usize) -> io::Result<bool> {
        let layout = self.layout;
        let bytes = self.ahead.look(input, 0, length)?;
        if bytes.len() < length {
            return Ok(false);
        }
        let is_agreed = layout == Layout::Records && length_by_input(bytes) == Some(length);
        Ok(is_agreed || self.is_intact(input, 0, length)? || self.leads_on(input, length)?)
    }

    /// Whether lengths lead from `at` bytes behind here to an undamaged record or the end of the file.
    fn leads_on(&mut self, input: &mut impl BufRead, mut at: usize) -> io::Result<bool> {
        for _ in 0..=MAX_DAMAGED {
            if self.ahead.look(input, at, 1)?.is_empty() {
                return Ok(true);
            }
            let Some(length) = self.length(input, at)? else {
                return Ok(false);
            };
            if self.is_intact(input, at, length)? {
                return Ok(true);
            }
            if self.ahead.look(input, at, length)?.len() < length {
                return Ok(false);
            }
            at += length;
        }
        Ok(false)
    }

    /// Goes on to the next undamaged record, or to the end of the file.
    fn find_next(&mut self, input: &mut impl BufRead) -> io::Result<()> {
        // The input in a record has a length of its own. To go by it keeps the search out of the input,
        // where a sender could have put what looks like a record.
        if self.layout == Layout::Records
            && let Some(length) = length_by_input(self.ahead.look(input, 0, INPUT_AT + 8)?)
            && self.ahead.look(input, 0, length)?.len() == length
            && self.leads_on(input, length)?
        {
            self.ahead.skip(length);
            return Ok(());
        }
        loop {
            self.ahead.skip(1);
            if self.ahead.look(input, 0, 1)?.is_empty() || self.is_found(input)? {
                return Ok(());
            }
        }
    }

    /// Whether an undamaged record begins here, by all that can be known of it.
    fn is_found(&mut self, input: &mut impl BufRead) -> io::Result<bool> {
        let layout = self.layout;
        let head = self.ahead.look(input, 0, INPUT_AT + 8)?;
        let may_be = match layout {
            Layout::Records => {
                head.get(INPUT_AT..).is_some_and(begins_input)
                    && length_by_input(head) == Some(u64_at(head, 0, 4) as usize)
                    && head[INPUT_AT - 1] == INPUT
            }
            Layout::Bare => begins_input(head) && self.searched < MAX_SEARCHED_BYTES,
        };
        let Some(length) = self.length(input, 0)?.filter(|_| may_be) else {
            return Ok(false);
        };
        if layout == Layout::Bare {
            self.searched += length as u64;
        }
        self.is_intact(input, 0, length)
    }
}

/// Whether the bytes begin as an input of a process does.
fn begins_input(bytes: &[u8]) -> bool {
    let magics = [frame::MAGIC, timer::MAGIC, timer::START_MAGIC];
    magics.iter().any(|magic| bytes.starts_with(magic))
}

/// Whether the bytes are an undamaged input.
fn is_input(bytes: &[u8]) -> bool {
    Frame::parse(bytes).is_ok() || Order::parse(bytes).is_ok() || bytes == timer::start_input()
}

/// The length that an input states at its beginning; `None` if it cannot be.
fn input_length(bytes: &[u8]) -> Option<usize> {
    let length = u64_at(bytes.get(..8)?, 4, 4) as usize;
    (timer::start_input().len()..=MAX_INPUT_BYTES)
        .contains(&length)
        .then_some(length)
}

/// The length of the record that begins with these bytes, as its input states it.
fn length_by_input(bytes: &[u8]) -> Option<usize> {
    Some(FIXED_BYTES + input_length(bytes.get(INPUT_AT..)?)?)
}

/// The record that these bytes are.
fn record(layout: Layout, ordinal: u64, bytes: &[u8]) -> Record {
    if layout == Layout::Bare {
        return Record::new(ordinal, 0, bytes.to_vec());
    }
    let crc_at = bytes.len() - 4;
    Record {
        is_unsealed: false,
        ordinal: u64_at(bytes, 4, 8),
        time: u64_at(bytes, 12, 8),
        frame: bytes[INPUT_AT..crc_at].to_vec(),
        crc: u64_at(bytes, crc_at, 4) as u32,
    }
}

/// The little-endian number in `size` bytes, 8 at most.
fn u64_at(bytes: &[u8], at: usize, size: usize) -> u64 {
    bytes[at..at + size]
        .iter()
        .rev()
        .fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn two_records() -> (Vec<Record>, Vec<u8>) {
        let mut damaged = Record::new(u64::MAX, 5, b"not a frame".to_vec());
        damaged.crc ^= 1;
        let records = vec![Record::new(1, 0, Vec::new()), damaged];
        let mut bytes = Vec::new();
        records
            .iter()
            .for_each(|record| write_record(record, &mut bytes));
        (records, bytes)
    }

    /// What a trace of these records holds, and what was said of the rest.
    fn read_all(records: &[u8]) -> (Vec<Record>, Vec<String>) {
        read_file(&[&header(), records].concat())
    }

    fn read_file(mut bytes: &[u8]) -> (Vec<Record>, Vec<String>) {
        let (mut read, mut said) = (Vec::new(), Vec::new());
        let mut frames = Frames::open(&mut bytes, "trace", 1).unwrap();
        loop {
            match frames.read(&mut bytes) {
                Ok(None) => return (read, said),
                Ok(Some(record)) => read.push(record),
                Err(Problem::Malformed(text)) => said.push(text),
                Err(Problem::Read(error)) => panic!("{error}"),
            }
        }
    }

    #[test]
    fn records_are_read_as_they_were_written_the_damaged_too() {
        let (records, bytes) = two_records();
        assert_eq!(read_all(&bytes), (records, Vec::new()));
    }

    #[test]
    fn a_cut_is_noticed_everywhere_but_between_records() {
        let (records, bytes) = two_records();
        for length in 0..bytes.len() {
            let (read, said) = read_all(&bytes[..length]);
            assert_eq!(read, records[..read.len()]);
            if length == 0 || length == 25 {
                assert!(said.is_empty(), "cut at {length}");
            } else {
                assert!(said[0].contains("ends within"), "{said:?}");
            }
        }
    }

    #[test]
    fn lengths_and_kinds_that_cannot_be_are_skipped() {
        for length in [0, 24, MAX_RECORD_BYTES as u32 + 1, u32::MAX] {
            let (read, said) = read_all(&length.to_le_bytes());
            assert!(read.is_empty() && said[0].contains("cannot be"), "{said:?}");
        }
        let (records, mut bytes) = two_records();
        bytes[20] = 2;
        let (read, said) = read_all(&bytes);
        assert_eq!(read, records[1..]);
        assert!(said[0].contains("kind 2") && said[0].starts_with("25 bytes at offset 8 "));
    }

    /// Three frames, of which the second carries a record and a frame.
    fn three_frames() -> Vec<Vec<u8>> {
        let header = frame::Header {
            fingerprint: 7,
            incarnation: 0,
            number: 1,
            sender: b"p",
            destination: b"q",
        };
        let inner = frame::build(&header, b"inner").unwrap();
        let mut nested = Vec::new();
        write_record(&Record::new(9, 9, inner), &mut nested);
        let bodies: [&[u8]; 3] = [b"first", &nested, b"last"];
        let built = bodies.map(|body| frame::build(&header, body).unwrap());
        built.to_vec()
    }

    #[test]
    fn every_flipped_bit_of_a_length_costs_one_record_and_is_reported() {
        let frames = three_frames();
        let records = (1..).zip(&frames);
        let records: Vec<Record> = records
            .map(|(ordinal, frame)| Record::new(ordinal, 0, frame.clone()))
            .collect();
        let mut bytes = Vec::new();
        write_record(&records[0], &mut bytes);
        let (start, length) = (bytes.len(), FIXED_BYTES + frames[1].len());
        (records[1..].iter()).for_each(|record| write_record(record, &mut bytes));
        for bit in 0..32 {
            let mut bytes = bytes.clone();
            bytes[start + bit / 8] ^= 1 << (bit % 8);
            let (read, said) = read_all(&bytes);
            assert_eq!(read, [records[0].clone(), records[2].clone()], "bit {bit}");
            let skipped = format!("{length} bytes at offset {} ", 8 + start);
            assert!(said.len() == 1 && said[0].starts_with(&skipped), "{said:?}");
        }
    }

    #[test]
    fn after_noise_the_next_record_is_found() {
        let record = Record::new(3, 4, three_frames().remove(2));
        for noise in [1, 20, 300, 200_000] {
            let mut bytes = vec![b'P'; noise];
            write_record(&record, &mut bytes);
            let (read, said) = read_all(&bytes);
            assert_eq!(read, std::slice::from_ref(&record));
            let skipped = format!("{noise} bytes at offset 8 ");
            assert!(said.len() == 1 && said[0].starts_with(&skipped), "{said:?}");
        }
    }

    #[test]
    fn bare_frames_are_inputs_and_a_damaged_length_costs_one_of_them() {
        let mut frames = three_frames();
        frames.swap(1, 2);
        let records: Vec<Record> = (1..)
            .zip(&frames)
            .map(|(ordinal, frame)| Record::new(ordinal, 0, frame.clone()))
            .collect();
        assert_eq!(read_file(&frames.concat()), (records, Vec::new()));
        let start = frames[0].len();
        for bit in 0..32 {
            let mut bytes = frames.concat();
            bytes[start + 4 + bit / 8] ^= 1 << (bit % 8);
            let (read, said) = read_file(&bytes);
            let read: Vec<_> = read.into_iter().map(|record| record.frame).collect();
            assert_eq!(read, [frames[0].clone(), frames[2].clone()], "bit {bit}");
            let skipped = format!("{} bytes at offset {start} ", frames[1].len());
            assert!(said.len() == 1 && said[0].starts_with(&skipped), "{said:?}");
        }
    }
}
