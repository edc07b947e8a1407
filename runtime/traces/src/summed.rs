//! Buffers that notice damage: what goes into them and what comes out is summed up, and must be the same.
//!
//! A flipped bit in a buffer, or in its length, would otherwise change or cut a trace without a word.

use crc32fast::Hasher;
use std::io::{
    BufRead, BufReader, BufWriter, Chain, Cursor, Error, ErrorKind, Read, Result, Write,
};

/// The size in bytes of a buffer.
const BUFFER_BYTES: usize = 1 << 16;

/// Length and CRC of all bytes so far.
#[derive(Default)]
struct Sum {
    bytes: u64,
    crc: Hasher,
}

impl Sum {
    fn add(&mut self, bytes: &[u8]) {
        self.bytes += bytes.len() as u64;
        self.crc.update(bytes);
    }

    fn is(&self, other: &Sum) -> bool {
        self.bytes == other.bytes && self.crc.clone().finalize() == other.crc.clone().finalize()
    }
}

/// A stream and the sum of what went through.
pub(crate) struct Summed<S> {
    stream: S,
    sum: Sum,
    has_ended: bool,
}

impl<S> Summed<S> {
    pub(crate) fn new(stream: S) -> Summed<S> {
        Summed {
            stream,
            sum: Sum::default(),
            has_ended: false,
        }
    }
}

impl<S: Read> Read for Summed<S> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let read = self.stream.read(buffer)?;
        self.sum.add(&buffer[..read]);
        self.has_ended = read == 0 && !buffer.is_empty();
        Ok(read)
    }
}

impl<S: Write> Write for Summed<S> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let written = self.stream.write(bytes)?;
        self.sum.add(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> Result<()> {
        self.stream.flush()
    }
}

/// A buffered input.
pub(crate) struct Input<S> {
    buffer: BufReader<Chain<Cursor<Vec<u8>>, Summed<S>>>,
    taken: Sum,
    /// The least that the stream holds.
    size: u64,
}

impl<S: Read> Input<S> {
    /// An input of which the first bytes were read already, and that holds at least `size` bytes.
    pub(crate) fn new(first: Vec<u8>, rest: Summed<S>, size: u64) -> Input<S> {
        Input {
            buffer: BufReader::with_capacity(BUFFER_BYTES, Cursor::new(first).chain(rest)),
            taken: Sum::default(),
            size,
        }
    }

    /// Whether nothing is buffered.
    pub(crate) fn is_empty(&self) -> bool {
        self.buffer.buffer().is_empty()
    }

    /// Whether the stream has ended and all of it was taken, as it was.
    pub(crate) fn is_complete(&self) -> bool {
        let stream = self.buffer.get_ref().get_ref().1;
        stream.has_ended && stream.sum.bytes >= self.size && stream.sum.is(&self.taken)
    }
}

impl<S: Read> Read for Input<S> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let read = self.buffer.read(buffer)?;
        self.taken.add(&buffer[..read]);
        Ok(read)
    }
}

impl<S: Read> BufRead for Input<S> {
    fn fill_buf(&mut self) -> Result<&[u8]> {
        self.buffer.fill_buf()
    }

    fn consume(&mut self, bytes: usize) {
        let buffer = self.buffer.buffer();
        self.taken.add(&buffer[..bytes.min(buffer.len())]);
        self.buffer.consume(bytes);
    }
}

/// A buffered output.
pub struct Output<S: Write> {
    buffer: BufWriter<Summed<S>>,
    given: Sum,
}

impl<S: Write> Output<S> {
    /// A buffer before a stream.
    pub fn new(stream: S) -> Output<S> {
        Output {
            buffer: BufWriter::with_capacity(BUFFER_BYTES, Summed::new(stream)),
            given: Sum::default(),
        }
    }
}

impl<S: Write> Write for Output<S> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let written = self.buffer.write(bytes)?;
        self.given.add(&bytes[..written]);
        Ok(written)
    }

    /// Fails with [`ErrorKind::InvalidData`] if something else was written than what was given.
    fn flush(&mut self) -> Result<()> {
        self.buffer.flush()?;
        if self.buffer.get_ref().sum.is(&self.given) {
            return Ok(());
        }
        let text = "a bit flipped in memory, so the results are damaged; run it again";
        Err(Error::new(ErrorKind::InvalidData, text))
    }
}
