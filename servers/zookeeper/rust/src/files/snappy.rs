//! Reads the stream format of snappy-java, which differs from Snappy's own framing: a header, then blocks with their lengths.

use super::jute::{Decode, LONGEST, malformed};
use std::io::{self, BufRead, Cursor, Read};

const MAGIC: &[u8] = b"\x82SNAPPY\0";

pub(super) struct SnappyReader<R> {
    input: R,
    block: Cursor<Vec<u8>>,
}

impl<R: BufRead> SnappyReader<R> {
    pub(super) fn new(mut input: R) -> io::Result<Self> {
        // Two version numbers follow the magic.
        if !input.array::<16>()?.starts_with(MAGIC) {
            return Err(malformed("it is not compressed with snappy"));
        }
        let block = Cursor::default();
        Ok(SnappyReader { input, block })
    }
}

impl<R: BufRead> Read for SnappyReader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.block.fill_buf()?.is_empty() && !self.input.fill_buf()?.is_empty() {
            let compressed = self.input.buffer()?.unwrap_or_default();
            if snap::raw::decompress_len(&compressed)? > LONGEST {
                return Err(malformed("a compressed block is too long"));
            }
            self.block = Cursor::new(snap::raw::Decoder::new().decompress_vec(&compressed)?);
        }
        self.block.read(out)
    }
}
