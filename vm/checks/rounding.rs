//! Flips each bit of the processor's control register that changes the results of floats.

#![allow(unsafe_code, reason = "only assembly can change the register")]

use crate::programs::{Piece, as_on_two_cores, emit, frame, give, looping, reg, start};
use pasc_vm::instructions::Instruction;
use pasc_vm::process::{Failure, Hardened, Mode, Plain};
use pasc_vm::trap::Trap;
use std::arch::asm;

const STANDARD: u32 = 0x1f80;
/// Denormals are zero, the two bits of the rounding mode, and flush to zero.
const BITS: [u32; 4] = [6, 13, 14, 15];

fn run<M: Mode>(piece: Piece, bit: u32) -> Result<(), Failure> {
    let program = looping(2, piece);
    let frame = frame(&program);
    let mut process = start::<M>(&program, u64::MAX);
    // SAFETY: both words are valid settings, and only the machine runs in between.
    unsafe {
        asm!("ldmxcsr [{}]", in(reg) &(STANDARD ^ 1 << bit));
        let handled = give(&mut process, 1, &frame).map(drop);
        asm!("ldmxcsr [{}]", in(reg) &STANDARD);
        handled
    }
}

#[track_caller]
fn assert_ends(instructions: &[Instruction], expected: Result<(), Failure>) {
    let piece: Piece = &|_, code| instructions.iter().for_each(|it| emit(code, *it));
    for bit in BITS {
        assert_eq!(run::<Plain>(piece, bit), expected);
        assert_eq!(run::<Hardened>(piece, bit), expected);
        assert_eq!(as_on_two_cores(|| run::<Hardened>(piece, bit)), expected);
    }
}

#[test]
fn a_handler_that_has_calculated_a_float_traps_however_it_ends() {
    let convert = Instruction::ConvertInt {
        dst: reg::INT,
        src: reg::THREE,
    };
    let fail = Instruction::Div {
        dst: reg::INT,
        left: reg::ONE,
        right: reg::ZERO,
    };
    assert_ends(&[convert], Err(Failure::Trap(Trap::Rounding)));
    assert_ends(&[convert, fail], Err(Failure::Trap(Trap::Rounding)));
    assert_ends(&[], Ok(()));
}
