//! The first stage of reading: unpacks gzip, and converts an encoding that an option names.

use crate::read::tally::{SharedTally, Tallied};
use encoding_rs::{Decoder, DecoderResult, Encoding};
use flate2::read::MultiGzDecoder;
use pasc_traces::frames;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

const BUFFER_BYTES: usize = 1 << 16;
const GZIP: &[u8] = b"\x1f\x8b";
/// The first bytes of files that pasc does not read, and what to do with each.
const UNSUPPORTED: [(&[u8], &str); 7] = [
    (
        b"PK\x03\x04",
        "a workbook or ZIP archive; save the sheet as CSV, or unpack the archive",
    ),
    (
        b"\xd0\xcf\x11\xe0",
        "an Excel workbook; save the sheet as CSV",
    ),
    (b"PAR1\x15", "a Parquet file; export it as CSV or JSON"),
    (b"%PDF-", "a PDF file; ask for an export as CSV or JSON"),
    (
        b"\x28\xb5\x2f\xfd",
        "compressed with zstd; pipe it through `zstd -dc`, and read `-`",
    ),
    (
        b"\xfd7zXZ",
        "compressed with xz; pipe it through `xz -dc`, and read `-`",
    ),
    (
        b"BZh91AY",
        "compressed with bzip2; pipe it through `bzip2 -dc`, and read `-`",
    ),
];

/// The bytes that the digest of a file covers.
pub fn unpack(source: Box<dyn Read + Send>) -> io::Result<BufReader<Box<dyn Read + Send>>> {
    Ok(Stream::unpacked(source)?.input)
}

/// The unpacked bytes of one file.
pub struct Stream {
    /// All of them, from the first on.
    pub input: BufReader<Box<dyn Read + Send>>,
    pub(crate) is_unpacked: bool,
    /// Enough of the first bytes to recognise a binary trace.
    pub(crate) first: Vec<u8>,
}

impl Stream {
    /// Reads just enough to recognise the kind of file.
    pub fn new(
        source: Box<dyn Read + Send>,
        encoding: Option<&'static Encoding>,
    ) -> io::Result<Stream> {
        Stream::unpacked(source)?.converted(encoding)
    }

    /// Like [`Stream::new`], and keeps a tally of the bytes.
    pub(crate) fn tallied(
        source: Box<dyn Read + Send>,
        encoding: Option<&'static Encoding>,
        tally: SharedTally,
    ) -> io::Result<Stream> {
        let mut stream = Stream::unpacked(source)?;
        debug_assert!(stream.input.buffer().is_empty(), "bytes would be lost");
        let source = stream.input.into_inner();
        stream.input = BufReader::with_capacity(BUFFER_BYTES, Box::new(Tallied { source, tally }));
        stream.converted(encoding)
    }

    fn unpacked(source: Box<dyn Read + Send>) -> io::Result<Stream> {
        let mut stream = Stream::plain(source, false)?;
        if stream.first == GZIP {
            // With a small buffer, the decoder could wait for input while it still holds output.
            let unpacked =
                BufReader::with_capacity(BUFFER_BYTES, Unpacked(MultiGzDecoder::new(stream.input)));
            stream = Stream::plain(Box::new(unpacked), true)?;
        }
        if let Some((_, what)) = UNSUPPORTED.iter().find(|(magic, _)| stream.first == *magic) {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                format!("it is {what}"),
            ));
        }
        Ok(stream)
    }

    fn converted(self, encoding: Option<&'static Encoding>) -> io::Result<Stream> {
        let Some(encoding) = encoding.filter(|_| self.first != frames::FAMILY) else {
            return Ok(self);
        };
        let converted = Converted {
            input: self.input,
            decoder: Some(encoding.new_decoder()),
            decoded: Cursor::default(),
        };
        Stream::plain(Box::new(converted), self.is_unpacked)
    }

    /// Reads no more than it takes to tell the kind of file, because a pipe may pause after any byte.
    fn plain(mut source: Box<dyn Read + Send>, is_unpacked: bool) -> io::Result<Stream> {
        let mut first = Vec::new();
        let magics = UNSUPPORTED
            .iter()
            .map(|(magic, _)| *magic)
            .chain([GZIP, frames::FAMILY]);
        while magics
            .clone()
            .any(|magic| magic.len() > first.len() && magic.starts_with(&first))
        {
            if source.by_ref().take(1).read_to_end(&mut first)? == 0 {
                break;
            }
        }
        let whole = Cursor::new(first.clone()).chain(source);
        Ok(Stream {
            input: BufReader::with_capacity(BUFFER_BYTES, Box::new(whole)),
            is_unpacked,
            first,
        })
    }
}

struct Unpacked<R>(MultiGzDecoder<R>);

impl<R: Read> Read for Unpacked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => io::Error::other("the gzip archive is cut off"),
            ErrorKind::InvalidInput | ErrorKind::InvalidData => {
                io::Error::other(format!("the gzip archive is damaged: {error}"))
            }
            _ => error,
        })
    }
}

/// A stream as UTF-8. A byte order mark overrides the given encoding.
struct Converted<R> {
    input: R,
    /// `None` at the end.
    decoder: Option<Decoder>,
    decoded: Cursor<Vec<u8>>,
}

impl<R: BufRead> Read for Converted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.decoded.fill_buf()?.is_empty()
            && let Some(decoder) = &mut self.decoder
        {
            let piece = self.input.fill_buf()?;
            let mut decoded = vec![0; 4096];
            let (result, read, written) =
                decoder.decode_to_utf8_without_replacement(piece, &mut decoded, piece.is_empty());
            decoded.truncate(written);
            match result {
                // The next stage knows the line, and reports it.
                DecoderResult::Malformed(..) => decoded.push(pasc_traces::text::INVALID),
                DecoderResult::InputEmpty if piece.is_empty() => self.decoder = None,
                _ => {}
            }
            self.input.consume(read);
            self.decoded = Cursor::new(decoded);
        }
        self.decoded.read(buffer)
    }
}
