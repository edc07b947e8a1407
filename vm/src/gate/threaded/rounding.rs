//! Checks the processor's rounding mode, which both lanes obey.
//!
//! Reading it is slow on some processors. But a flipped bit stays there, and nothing that a region calculates counts before the region
//! has ended. So each lane checks it once, at that end, if it has calculated with floats.

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::work::Work;

/// The bits of the control register that change results: denormals are zero, the rounding mode, and flush to zero.
const ROUNDING_BITS: u32 = 1 << 6 | 3 << 13 | 1 << 15;

#[inline(always)]
pub(super) fn check(work: &mut Work) -> Result<(), Stop> {
    if !std::mem::take(&mut work.has_rounded) {
        return Ok(());
    }
    let control: u32;
    // SAFETY: without the option `nostack`, the assembly may use the stack below its pointer.
    unsafe {
        std::arch::asm!(
            "stmxcsr [rsp - 8]", "mov {control:e}, [rsp - 8]",
            control = out(reg) control, options(preserves_flags),
        );
    }
    if control & ROUNDING_BITS != 0 {
        return Err(Trap::Rounding.into());
    }
    Ok(())
}
