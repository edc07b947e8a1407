//! CRC-32 (IEEE) of the few dozen bytes that a record or a frame has.
//!
//! In: any bytes. Out: what `crc32fast` gives, which does all work where the processor cannot multiply
//! without carries, and for bytes that are very few or many. In between it goes byte by byte through
//! tables for what is no multiple of 16; here the remainder comes first, behind zeros, which change no
//! remainder, and all blocks are folded alike.

#![cfg_attr(target_arch = "x86_64", allow(unsafe_code))]

/// The CRC of the bytes.
#[inline(always)]
pub(crate) fn crc32(bytes: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if (folding::BLOCK..=folding::MOST).contains(&bytes.len()) && *folding::IS_AVAILABLE {
        // SAFETY: the processor has the instructions.
        return unsafe { folding::crc32(bytes) };
    }
    by_library(bytes)
}

/// The CRC of the 20 bytes of these words. Reading them back from memory as blocks would have to wait for the stores.
#[inline]
pub(crate) fn crc32_of_words(first: u64, second: u64, last: u32) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if *folding::IS_AVAILABLE {
        // SAFETY: the processor has the instructions.
        return unsafe { folding::crc32_of_words(first, second, last) };
    }
    let mut bytes = [0; 20];
    bytes[..8].copy_from_slice(&first.to_le_bytes());
    bytes[8..16].copy_from_slice(&second.to_le_bytes());
    bytes[16..].copy_from_slice(&last.to_le_bytes());
    by_library(&bytes)
}

#[inline(never)]
fn by_library(bytes: &[u8]) -> u32 {
    crc32fast::hash(bytes)
}

#[cfg(target_arch = "x86_64")]
mod folding {
    use crate::base::barrier::keep_loop;
    use std::arch::x86_64::{
        __m128i, _mm_and_si128, _mm_clmulepi64_si128, _mm_cvtsi128_si64, _mm_set_epi32,
        _mm_set_epi64x, _mm_shuffle_epi8, _mm_srli_si128, _mm_xor_si128,
    };
    use std::sync::LazyLock;

    /// Whether the processor has the instructions.
    pub(super) static IS_AVAILABLE: LazyLock<bool> = LazyLock::new(|| {
        is_x86_feature_detected!("pclmulqdq") && is_x86_feature_detected!("ssse3")
    });

    /// The bytes that are folded at once; no fewer are taken.
    pub(super) const BLOCK: usize = 16;
    /// From more bytes on it is worth it to fold several blocks side by side.
    pub(super) const MOST: usize = 512;

    /// The remainders, bits reversed, of x^(128+32), x^(128-32), x^64; the polynomial; x^64 divided by it.
    const FAR: i64 = 0x1_7519_97d0;
    const NEAR: i64 = 0x0_ccaa_009e;
    const HALF: i64 = 0x1_63cd_6124;
    const POLYNOMIAL: i64 = 0x1_db71_0641;
    const QUOTIENT: i64 = 0x1_f701_1641;

    fn register(block: u128) -> __m128i {
        // SAFETY: baseline instructions of the architecture; no memory is touched.
        unsafe { _mm_set_epi64x((block >> 64) as i64, block as i64) }
    }

    /// A block of these, as the control of a shuffle, moves bytes up or down and fills the rest with zeros.
    static SHIFTS: [u8; 3 * BLOCK] = {
        let mut shifts = [0x80; 3 * BLOCK];
        let mut index = 0;
        while index < BLOCK {
            shifts[BLOCK + index] = index as u8;
            index += 1;
        }
        shifts
    };

    fn load(block: &[u8; BLOCK]) -> __m128i {
        register(u128::from_le_bytes(*block))
    }

    /// The CRC of at least [`BLOCK`] bytes; 0 of fewer.
    #[target_feature(enable = "pclmulqdq,ssse3")]
    pub(super) fn crc32(bytes: &[u8]) -> u32 {
        let remainder = bytes.len() % BLOCK;
        let Some(first) = bytes.first_chunk::<BLOCK>() else {
            return 0;
        };
        // The first four bytes are inverted, wherever they stand in the first one or two blocks.
        let inverted = register(0xffff_ffff);
        let window = |start: usize| SHIFTS[start..].first_chunk().map_or(inverted, load);
        let head = _mm_shuffle_epi8(_mm_xor_si128(load(first), inverted), window(remainder));
        let factors = _mm_set_epi64x(NEAR, FAR);
        let fold = |folded: __m128i, next: __m128i| {
            let low = _mm_clmulepi64_si128(folded, factors, 0x00);
            let high = _mm_clmulepi64_si128(folded, factors, 0x11);
            _mm_xor_si128(_mm_xor_si128(low, high), next)
        };
        let Some((second, others)) = bytes[remainder..].as_chunks::<BLOCK>().0.split_first() else {
            return 0;
        };
        let rest_inverted = _mm_shuffle_epi8(inverted, window(BLOCK + remainder));
        let mut folded = fold(head, _mm_xor_si128(load(second), rest_inverted));
        for block in others {
            keep_loop();
            folded = fold(folded, load(block));
        }
        reduce(folded, factors)
    }

    #[target_feature(enable = "pclmulqdq")]
    pub(super) fn crc32_of_words(first: u64, second: u64, last: u32) -> u32 {
        // The first four bytes are inverted, and end a block of zeros.
        let head = register(u128::from(!(first as u32)) << 96);
        let rest = u128::from(first >> 32) | u128::from(second) << 32 | u128::from(last) << 96;
        let factors = _mm_set_epi64x(NEAR, FAR);
        let folded = _mm_clmulepi64_si128(head, factors, 0x11);
        reduce(_mm_xor_si128(folded, register(rest)), factors)
    }

    /// The remainder of 128 bits.
    #[inline]
    #[target_feature(enable = "pclmulqdq")]
    fn reduce(folded: __m128i, factors: __m128i) -> u32 {
        let low_words = _mm_set_epi32(0, !0, 0, !0);
        let near = _mm_clmulepi64_si128(folded, factors, 0x10);
        let folded = _mm_xor_si128(_mm_srli_si128(folded, 8), near);
        let half = _mm_set_epi64x(0, HALF);
        let low = _mm_clmulepi64_si128(_mm_and_si128(folded, low_words), half, 0x00);
        let folded = _mm_xor_si128(_mm_srli_si128(folded, 4), low);
        let division = _mm_set_epi64x(QUOTIENT, POLYNOMIAL);
        let quotient = _mm_clmulepi64_si128(_mm_and_si128(folded, low_words), division, 0x10);
        let product = _mm_clmulepi64_si128(_mm_and_si128(quotient, low_words), division, 0x00);
        let remainder = _mm_cvtsi128_si64(_mm_xor_si128(folded, product));
        !((remainder.cast_unsigned() >> 32) as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_the_crc_of_every_length() {
        let bytes: Vec<u8> = (0..700u32).map(|n| (n * n / 3 + n) as u8).collect();
        for length in 0..600 {
            for start in [0, 1, 7, 100] {
                let bytes = &bytes[start..start + length];
                assert_eq!(crc32(bytes), crc32fast::hash(bytes), "{length} bytes");
            }
        }
        assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
    }

    #[test]
    fn words_have_the_crc_of_their_bytes() {
        let mut random = crate::base::seeded::SplitMix64(1);
        for _ in 0..100 {
            let words = [(); 3].map(|()| random.word());
            let bytes = words.map(u64::to_le_bytes).concat();
            let crc = crc32_of_words(words[0], words[1], words[2] as u32);
            assert_eq!(crc, crc32fast::hash(&bytes[..20]));
        }
    }

    #[test]
    fn every_bit_counts() {
        let bytes = [0x5a; 37];
        let right = crc32(&bytes);
        for bit in 0..8 * bytes.len() {
            let mut flipped = bytes;
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_ne!(crc32(&flipped), right, "bit {bit}");
        }
    }
}
