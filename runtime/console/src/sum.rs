//! The checksum with which a file is compared when it is read back.

use crc32fast::Hasher;
use std::io::{self, Read, Write};

/// The length and the checksum of some bytes.
#[derive(Clone, Default)]
pub struct Sum {
    bytes: u64,
    crc: Hasher,
}

impl Sum {
    pub fn of(bytes: &[u8]) -> Sum {
        let mut sum = Sum::default();
        sum.add(bytes);
        sum
    }

    pub fn add(&mut self, bytes: &[u8]) {
        self.bytes += bytes.len() as u64;
        self.crc.update(bytes);
    }

    /// Whether this is the sum of these bytes.
    pub fn describes(&self, input: &mut dyn Read) -> io::Result<bool> {
        let mut found = Sum::default();
        io::copy(input, &mut found)?;
        Ok(found.value() == self.value())
    }

    pub fn value(&self) -> (u64, u32) {
        (self.bytes, self.crc.clone().finalize())
    }
}

impl Write for Sum {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.add(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
