//! The first stage of reading: unpacks gzip, and refuses binary formats.

use crate::read::declaration;
use crate::read::other_formats::{BINARY, WORKBOOKS};
use crate::read::tally::{SharedTally, Tallied};
use encoding_rs::Encoding;
use flate2::bufread::GzDecoder;
use pasc_traces::frames;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

const BUFFER_BYTES: usize = 1 << 16;
const GZIP: &[u8] = b"\x1f\x8b";

/// The bytes that the digest of a file covers.
pub fn unpack(source: Box<dyn Read + Send>) -> io::Result<BufReader<Box<dyn Read + Send>>> {
    Ok(Stream::new(source)?.input)
}

/// The unpacked bytes of one file.
pub struct Stream {
    /// All of them, from the first on.
    pub input: BufReader<Box<dyn Read + Send>>,
    pub(crate) is_unpacked: bool,
    /// Enough of the first bytes to recognise a binary trace.
    pub(crate) first: Vec<u8>,
    /// The encoding that XML or OFX declares.
    pub declared: Option<&'static Encoding>,
}

impl Stream {
    /// Like [`Stream::new`], and keeps a tally of the bytes.
    pub(crate) fn tallied(source: Box<dyn Read + Send>, tally: SharedTally) -> io::Result<Stream> {
        let mut stream = Stream::new(source)?;
        debug_assert!(stream.input.buffer().is_empty(), "bytes would be lost");
        tally.lock().expect(stream.declared);
        let source = stream.input.into_inner();
        stream.input = BufReader::with_capacity(BUFFER_BYTES, Box::new(Tallied { source, tally }));
        Ok(stream)
    }

    pub fn is_workbook(&self) -> bool {
        WORKBOOKS.contains(&&self.first[..])
    }

    /// Leaves it empty.
    pub(crate) fn take_input(&mut self) -> BufReader<Box<dyn Read + Send>> {
        std::mem::replace(
            &mut self.input,
            BufReader::with_capacity(0, Box::new(io::empty())),
        )
    }

    /// Reads just enough to recognise the kind of file.
    pub fn new(source: Box<dyn Read + Send>) -> io::Result<Stream> {
        let mut stream = Stream::plain(source, false)?;
        if stream.first == GZIP {
            // With a small buffer, the decoder could wait for input while it still holds output.
            let unpacked = BufReader::with_capacity(
                BUFFER_BYTES,
                Unpacked(Some(GzDecoder::new(stream.input))),
            );
            stream = Stream::plain(Box::new(unpacked), true)?;
        }
        if let Some((_, what)) = BINARY.iter().find(|(magic, _)| stream.first == *magic) {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                format!("it is {what}"),
            ));
        }
        Ok(stream)
    }

    /// Reads no more than it takes to tell the kind of file, because a pipe may pause after any byte.
    fn plain(mut source: Box<dyn Read + Send>, is_unpacked: bool) -> io::Result<Stream> {
        let mut first = Vec::new();
        let magics = BINARY
            .iter()
            .map(|(magic, _)| *magic)
            .chain([GZIP, frames::FAMILY])
            .chain(WORKBOOKS);
        while magics
            .clone()
            .any(|magic| magic.len() > first.len() && magic.starts_with(&first))
        {
            if source.by_ref().take(1).read_to_end(&mut first)? == 0 {
                break;
            }
        }
        let mut start = first.clone();
        let declared = declaration::read(&mut source, &mut start)?;
        let whole = Cursor::new(start).chain(source);
        Ok(Stream {
            input: BufReader::with_capacity(BUFFER_BYTES, Box::new(whole)),
            is_unpacked,
            first,
            declared,
        })
    }
}

/// Reads all members of an archive, and the zeros that may pad it. `None` at the end.
struct Unpacked<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Unpacked<R> {
    fn read_members(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let count = member.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            match member.get_mut().fill_buf()? {
                [] => self.0 = None,
                [0, ..] => member.get_mut().consume(1),
                _ => {
                    self.0 = self
                        .0
                        .take()
                        .map(|member| GzDecoder::new(member.into_inner()))
                }
            }
        }
        Ok(0)
    }
}

impl<R: BufRead> Read for Unpacked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.read_members(buffer)
            .map_err(|error| match error.kind() {
                ErrorKind::UnexpectedEof => io::Error::other("the gzip archive is cut off"),
                ErrorKind::InvalidInput | ErrorKind::InvalidData => {
                    io::Error::other(format!("the gzip archive is damaged: {error}"))
                }
                _ => error,
            })
    }
}
