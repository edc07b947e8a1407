//! Decrypted bytes that nobody has read yet.
//!
//! TLS decrypts whole records, and the rest of one can wait for as long as its client is paused. The record's tag no
//! longer protects it then, so a checksum takes over.

use pasc_host::guard::{Damaged, Guarded};
use std::hint::black_box;

const NAME: &str = "decrypted input";

pub(super) struct Plaintext {
    bytes: Vec<u8>,
    /// Covers all bytes, including those that have been read.
    crc: u32,
    consumed: Guarded<usize>,
}

impl Plaintext {
    pub(super) fn new() -> Plaintext {
        Plaintext {
            bytes: Vec::new(),
            crc: 0,
            consumed: Guarded::new(NAME, 0),
        }
    }

    /// A length that has flipped to zero does not count as empty.
    pub(super) fn is_empty(&self) -> bool {
        self.bytes.is_empty() && self.crc == 0
    }

    pub(super) fn push(&mut self, bytes: &[u8]) {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.crc);
        hasher.update(bytes);
        self.crc = hasher.finalize();
        self.bytes.extend_from_slice(bytes);
    }

    /// Copies the next bytes, and checks them afterwards, so that no flip fits between the check and the copy.
    pub(super) fn peek(&self, into: &mut [u8]) -> Result<usize, Damaged> {
        let rest = self.bytes.get(*self.consumed.get()?..);
        let rest = rest.ok_or(Damaged(NAME))?;
        let count = rest.len().min(into.len());
        into[..count].copy_from_slice(&rest[..count]);
        let is_intact = crc32fast::hash(black_box(&self.bytes)) == self.crc;
        is_intact.then_some(count).ok_or(Damaged(NAME))
    }

    pub(super) fn consume(&mut self, count: usize) -> Result<(), Damaged> {
        let consumed = self.consumed.change(|consumed| *consumed += count)?;
        if *consumed == self.bytes.len() {
            // An idle connection holds no buffer.
            *self = Plaintext::new();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flip_in_waiting_bytes_is_noticed() {
        let mut plaintext = Plaintext::new();
        plaintext.push(b"abc");
        plaintext.push(b"defgh");
        assert_eq!(plaintext.consume(2), Ok(()));
        let mut into = [0; 4];
        for bit in 0..64 {
            plaintext.bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(plaintext.peek(&mut into).is_err(), "bit {bit}");
            plaintext.bytes[bit / 8] ^= 1 << (bit % 8);
        }
        assert_eq!((plaintext.peek(&mut into), &into), (Ok(4), b"cdef"));
        plaintext.bytes.clear();
        assert!(!plaintext.is_empty() && plaintext.peek(&mut into).is_err());
    }
}
