//! The bits of `f32` and `f64` in a packed record. In an option, NaN stands for `none`.

use crate::base::barrier::opaque;
use crate::base::error::Stop;
use crate::program::packing::Number;
use crate::values::native::check_rounding;

/// A quiet NaN without a sign. It is spelt out, because processors make different ones.
const NAN_32: u64 = 0x7fc0_0000;
const NAN_64: u64 = 0x7ff8_0000_0000_0000;

/// The integer that holds the bits of a float, or of `none`. There is no result if the float is too large for an `f32`.
pub(super) fn narrow(number: Number, float: Option<u64>) -> Result<Option<u64>, Stop> {
    let is_single = number.size() == 4;
    Ok(match float {
        None => Some(if is_single { NAN_32 } else { NAN_64 }),
        Some(bits) if is_single => {
            let wide = f64::from_bits(bits);
            let single = wide as f32;
            let bits = opaque(i64::from(single.to_bits().cast_signed()).cast_unsigned());
            check_rounding()?;
            (single.is_finite() == wide.is_finite()).then_some(bits)
        }
        bits => bits,
    })
}

/// The float whose bits an integer holds, unless it is NaN.
pub(super) fn widen(number: Number, integer: u64) -> Result<Option<u64>, Stop> {
    let wide = if number.size() == 4 {
        f64::from(f32::from_bits(integer as u32))
    } else {
        f64::from_bits(integer)
    };
    let bits = opaque(wide.to_bits());
    check_rounding()?;
    Ok((!wide.is_nan()).then_some(bits))
}
