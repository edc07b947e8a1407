//! A barrier that the optimiser cannot see through, and that costs no instruction.
//!
//! After a compare of two values the optimiser knows them equal and goes on with one; behind the
//! barrier it knows nothing. `std::hint::black_box` does the same by way of memory, and a local
//! variable in memory keeps an instruction from ending in a jump to the next.

#![cfg_attr(target_arch = "x86_64", allow(unsafe_code))]

/// The same value by way of memory; what the optimiser knew of it is forgotten.
#[cfg(not(pasc_without = "barriers"))]
pub(crate) use std::hint::black_box;

/// The same value, in a build without barriers.
#[cfg(pasc_without = "barriers")]
#[inline(always)]
pub(crate) fn black_box<T>(value: T) -> T {
    value
}

/// The same number; what the optimiser knew of it is forgotten.
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn opaque(mut number: u64) -> u64 {
    if cfg!(pasc_without = "barriers") {
        return number;
    }
    // SAFETY: an empty text touches no memory, no stack, no flags, and leaves the register as it is.
    unsafe {
        std::arch::asm!("/* opaque {0} */", inout(reg) number, options(nomem, nostack, preserves_flags));
    }
    number
}

/// The same number; what the optimiser knew of it is forgotten.
#[cfg(not(pasc_threaded))]
#[inline]
pub(crate) fn opaque(number: u64) -> u64 {
    std::hint::black_box(number)
}

/// Clears the direction flag: with a flipped one string instructions, as in copies of memory, would go
/// downwards, alike in both lanes. Called where phases begin and where an instruction calls out.
#[inline(always)]
pub(crate) fn clear_direction() {
    #[cfg(all(
        target_arch = "x86_64",
        not(any(miri, pasc_probe, pasc_without = "direction"))
    ))]
    // SAFETY: the instruction touches no memory and no stack, and leaves the flag as Rust wants it.
    unsafe {
        std::arch::asm!("cld", options(nomem, nostack));
    }
}

/// The same number, made only where control comes by: a choice between this and another number must
/// be a branch, which the processor foresees, and not a conditional move, for which it waits.
#[inline(always)]
pub(crate) fn by_branch(number: u32) -> u32 {
    if cfg!(pasc_threaded) {
        opaque(u64::from(number)) as u32
    } else {
        number
    }
}

/// Keeps the compiler from turning the loop around it into a call of `memcpy` or `memset`. It costs no instruction.
#[inline(always)]
pub(crate) fn keep_loop() {
    std::sync::atomic::compiler_fence(std::sync::atomic::Ordering::SeqCst);
}

/// Asks the processor to bring a word into its cache. The index may be out of range.
#[inline(always)]
#[cfg_attr(not(pasc_threaded), expect(unused_variables, reason = "only a hint"))]
pub(crate) fn prefetch<T>(words: &[T], index: u64) {
    // SAFETY: a prefetch never faults and changes nothing, whatever its address.
    #[cfg(pasc_threaded)]
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(words.as_ptr().wrapping_add(index as usize).cast());
    }
}
