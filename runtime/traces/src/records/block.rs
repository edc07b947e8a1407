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
        let is = |byte| self.0.simd_eq(u8x16::splat(byte));
        let is_control = self.0.min(u8x16::splat(LAST_CONTROL)).simd_eq(self.0);
        (is(b'"') | is(b'\\') | is_control).to_bitmask()
    }
}

pub const CHUNK_BYTES: usize = 4 * BLOCK_BYTES;

/// Four blocks, for searches through whole lines.
#[derive(Clone, Copy)]
pub struct Chunk<'b>(pub &'b [u8; CHUNK_BYTES]);

impl Chunk<'_> {
    #[inline(always)]
    pub fn equal_to(self, byte: u8) -> u64 {
        self.mask(|block| block.simd_eq(u8x16::splat(byte)))
    }

    /// Both kinds of quotes, spaces, control characters and `!`.
    #[inline(always)]
    pub fn quotes_and_blanks(self) -> u64 {
        self.mask(|block| {
            block.min(u8x16::splat(b'"')).simd_eq(block) | block.simd_eq(u8x16::splat(b'\''))
        })
    }

    #[inline(always)]
    fn mask(self, test: impl Fn(u8x16) -> u8x16) -> u64 {
        let blocks = self.0.as_chunks().0.iter().rev();
        blocks.fold(0, |mask, block| {
            mask << BLOCK_BYTES | u64::from(test(u8x16::from_array(*block)).to_bitmask())
        })
    }
}
