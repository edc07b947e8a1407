//! A buffer for writing a file, which notices damage before the file is completed: what goes in and what comes out must have the same sum.

use crc32fast::Hasher;
use std::io::{BufWriter, Error, ErrorKind, Result, Write};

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
struct Summed<S> {
    stream: S,
    sum: Sum,
}

impl<S> Summed<S> {
    fn new(stream: S) -> Summed<S> {
        Summed {
            stream,
            sum: Sum::default(),
        }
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
