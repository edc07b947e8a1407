//! Native functions on `float` that IEEE 754 does not require to be exact.
//!
//! The system's library gives different bits on different machines, so these come from the crate `libm`, which uses only exact operations.
//! Replicas of different releases must agree too: the crate's version is fixed, and `tests/language/tests/math.pasc` pins the results.

use super::Words;
use super::float::{operand, result};
use crate::base::error::Stop;
use crate::memory::{Memory, Role};
use crate::program::float::Float;

/// What a function costs in instructions.
const FUEL: u64 = 8;

macro_rules! functions {
    ($($name:ident $function:ident($($argument:ident),+);)+) => {$(
        pub(super) fn $name<R: Role>(memory: &mut Memory<'_, R>, [$($argument),+, ..]: Words) -> Result<u64, Stop> {
            memory.charge(FUEL)?;
            result(Float::new(libm::$function($(operand($argument)?.get()),+)))
        }
    )+};
}
functions! {
    float_exp exp(x);
    float_ln log(x);
    float_log2 log2(x);
    float_log10 log10(x);
    float_pow pow(x, y);
    float_sin sin(x);
    float_cos cos(x);
    float_tan tan(x);
    float_asin asin(x);
    float_acos acos(x);
    float_atan atan(x);
    float_atan2 atan2(y, x);
}
