//! Looks at 16 bytes at once. Cells and keys are too short for a call to `memchr` for each to pay.

use wide::u8x16;

pub const BLOCK_BYTES: usize = 16;

/// Each search gives a mask, whose lowest bit stands for the first byte.
#[derive(Clone, Copy)]
pub struct Block(u8x16);

impl Block {
    /// The start of `bytes`. If they are too few, line breaks follow them.
    #[inline]
    pub fn of(bytes: &[u8]) -> Block {
        match bytes.first_chunk() {
            Some(block) => Block(u8x16::from_array(*block)),
            None => Block::padded(bytes),
        }
    }

    #[cold]
    fn padded(bytes: &[u8]) -> Block {
        let mut block = [b'\n'; BLOCK_BYTES];
        block[..bytes.len()].copy_from_slice(bytes);
        Block(u8x16::from_array(block))
    }

    #[inline]
    pub fn equal_to(self, byte: u8) -> u32 {
        self.0.simd_eq(u8x16::splat(byte)).to_bitmask()
    }

    /// The bytes at which the plain text of a JSON string stops.
    #[inline]
    pub(super) fn string_stops(self) -> u32 {
        const LAST_CONTROL: u8 = 0x1f;
        self.equal_to(b'"') | self.equal_to(b'\\') | self.at_most(LAST_CONTROL)
    }

    #[inline]
    fn at_most(self, byte: u8) -> u32 {
        self.0.min(u8x16::splat(byte)).simd_eq(self.0).to_bitmask()
    }
}
