//! Packed layouts: how a program's records lie in the bytes of protocols that are not pasc's own.

use super::types::TypeId;
use serde::{Deserialize, Serialize};

/// A packing: an index into `Program::packings`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct PackingId(pub u32);

/// How the values of a type lie in bytes: their parts one after the other, without gaps.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Packing {
    /// The type of the values.
    pub ty: TypeId,
    /// The parts, in the order of their bytes.
    pub parts: Vec<Part>,
}

/// A part of a packed value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Part {
    /// The distance in words from the value.
    pub offset: u32,
    /// The part is an option: a length of -1 stands for none, and so does a float that is NaN.
    pub optional: bool,
    /// What it is.
    pub form: Form,
}

/// What a part is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Form {
    /// A number.
    Int(Number),
    /// A byte, 0 or 1.
    Bool,
    /// So many bytes.
    Bytes(Length),
    /// The same; they are UTF-8.
    Text(Length),
    /// Elements in this packing; the length is their number.
    List(Length, PackingId),
    /// A value in this packing, after its length in bytes.
    Record(Number, PackingId),
}

/// How a number lies in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Number {
    /// How many, 1 to 8. For a float, it is 64 plus 4 or 8.
    pub bytes: u8,
    /// Whether the first bit is a sign.
    pub signed: bool,
    /// Whether the least significant byte comes first.
    pub little_endian: bool,
}

/// How long a part is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Length {
    /// This number stands before it.
    Before(Number),
    /// Always so long.
    Fixed(u32),
    /// It goes on to a byte of 0, which is no part of it.
    Terminated,
    /// It takes all that is left.
    Rest,
}

/// What [`Number::bytes`] has in addition for a float. Built programs store it that way.
const FLOAT: u8 = 64;

impl Number {
    /// An IEEE 754 number of 4 or 8 bytes.
    pub fn float(size: u8, little_endian: bool) -> Number {
        Number {
            bytes: FLOAT + size,
            signed: true,
            little_endian,
        }
    }

    #[inline]
    pub fn is_float(self) -> bool {
        self.bytes & FLOAT != 0
    }

    /// How many bytes it takes.
    #[inline]
    pub fn size(self) -> u8 {
        self.bytes & !FLOAT
    }

    /// The integer of the same size.
    #[inline]
    pub(crate) fn integer(self) -> Number {
        Number {
            bytes: self.size(),
            ..self
        }
    }

    /// How many bits of a word it does not use.
    #[inline]
    pub(crate) fn unused_bits(self) -> u32 {
        64u32.wrapping_sub(8 * u32::from(self.bytes)) & 63
    }

    /// The number whose bytes are the first ones of a word. None if it is too large for an `int`.
    #[inline]
    pub(crate) fn read(self, word: u64) -> Option<u64> {
        let unused = self.unused_bits();
        let high = match self.little_endian {
            true => word << unused,
            false => word.swap_bytes(),
        };
        if self.signed {
            return Some((high.cast_signed() >> unused).cast_unsigned());
        }
        let number = high >> unused;
        i64::try_from(number).is_ok().then_some(number)
    }

    /// The word whose first bytes are those of the number, zeros behind them. None if it does not fit.
    #[inline]
    pub(crate) fn written(self, number: u64) -> Option<u64> {
        let unused = self.unused_bits();
        let high = number << unused;
        let again = match self.signed {
            true => (high.cast_signed() >> unused).cast_unsigned(),
            false => high >> unused,
        };
        if again != number || !self.signed && number.cast_signed() < 0 {
            return None;
        }
        Some(match self.little_endian {
            true => high >> unused,
            false => high.swap_bytes(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_come_back_from_their_bytes_and_others_do_not_fit() {
        for bytes in 1..=8 {
            for (signed, little_endian) in
                [(false, false), (false, true), (true, false), (true, true)]
            {
                let number = Number {
                    bytes,
                    signed,
                    little_endian,
                };
                let bits = 8 * u32::from(bytes);
                let (least, greatest) = match (signed, bits) {
                    (true, _) => (i64::MIN >> (64 - bits), i64::MAX >> (64 - bits)),
                    (false, 64) => (0, i64::MAX),
                    (false, _) => (0, (1 << bits) - 1),
                };
                for value in [least, least + 1, 0, 1, greatest - 1, greatest] {
                    let word = number.written(value.cast_unsigned()).expect("it fits");
                    assert!(bits == 64 || word >> bits == 0, "{number:?} {value}");
                    // What stands behind the number does not matter.
                    let more = if bits == 64 { word } else { word | !0 << bits };
                    assert_eq!(number.read(more), Some(value.cast_unsigned()), "{number:?}");
                }
                for value in [least.wrapping_sub(1), greatest.wrapping_add(1)] {
                    let fits = number.written(value.cast_unsigned()).is_some();
                    assert_eq!(fits, bits == 64 && signed, "{number:?} {value}");
                }
            }
        }
        let word = Number {
            bytes: 8,
            signed: false,
            little_endian: true,
        };
        assert_eq!(word.read(1 << 63), None);
    }
}
