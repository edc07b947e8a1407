//! The bytes of a body that are left to decode.

use crate::codec::frame::is_text;
use crate::program::abi::MAX_ADDRESS_BYTES;
use crate::program::float::Float;
use crate::program::types::{Kind, TypeId, TypeTable};
use crate::seam::touch;

/// Takes bytes from the front of a body.
pub(super) struct Cursor<'b> {
    pub(super) rest: &'b [u8],
}

impl<'b> Cursor<'b> {
    #[inline(always)]
    pub(super) fn take(&mut self, length: usize) -> Option<&'b [u8]> {
        let (taken, rest) = self.rest.split_at_checked(length)?;
        touch(taken);
        self.rest = rest;
        Some(taken)
    }

    pub(super) fn int(&mut self) -> Option<i64> {
        Some(i64::from_le_bytes(self.take(8)?.try_into().ok()?))
    }

    pub(super) fn float(&mut self) -> Option<Float> {
        Float::from_bits(self.int()?.cast_unsigned())
    }

    #[inline(always)]
    pub(super) fn count(&mut self) -> Option<usize> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?) as usize)
    }

    pub(super) fn bool(&mut self) -> Option<bool> {
        match self.take(1)? {
            [0] => Some(false),
            [1] => Some(true),
            _ => None,
        }
    }

    /// The bytes of a string of the type, if they are what the type allows.
    #[inline(always)]
    pub(super) fn string(&mut self, kind: Kind) -> Option<&'b [u8]> {
        let length = self.count()?;
        let bytes = self.take(length)?;
        let allowed = match kind {
            Kind::Text => is_text(bytes),
            Kind::Address => (1..=MAX_ADDRESS_BYTES).contains(&length) && is_text(bytes),
            _ => true,
        };
        allowed.then_some(bytes)
    }

    /// Takes a text of 1 to 16 bytes in ASCII, without a branch on its length. Returns those as a number, and their count.
    #[inline(always)]
    pub(super) fn short_text(&mut self) -> Option<(u128, u64)> {
        let (count, rest) = self.rest.split_first_chunk::<4>()?;
        let bytes = rest.first_chunk::<16>().filter(|_| !cfg!(pasc_probe))?;
        let length @ 1..=16 = u32::from_le_bytes(*count) else {
            return None;
        };
        let bits = u128::from_le_bytes(*bytes) & u128::MAX >> (128 - 8 * length);
        if bits & u128::from_le_bytes([0x80; 16]) != 0 {
            return None;
        }
        self.rest = &rest[length as usize..];
        Some((bits, length.into()))
    }

    /// The number of a variant.
    pub(super) fn variant(&mut self, types: &TypeTable, ty: TypeId) -> Option<usize> {
        let variant = usize::from(*self.take(1)?.first()?);
        (variant < types.variants(ty).len()).then_some(variant)
    }

    /// The number of elements or entries of a container, if the remaining bytes can hold them. Those
    /// without bytes, which lists cannot have, cannot ascend, so there is at most one of them.
    pub(super) fn entries(&mut self) -> Option<usize> {
        let count = self.count()?;
        (count <= self.rest.len().max(1)).then_some(count)
    }
}
