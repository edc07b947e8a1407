//! Runs each opcode and each native function many times on a small stack, which overflows if a tail call is not a jump.

use crate::exercise::exercise;
use crate::programs::{Piece, Types, as_on_two_cores, emit, frame, give, looping, reg, start};
use pasc_vm::assemble::Assembler;
use pasc_vm::extension::{self, Error, Extension};
use pasc_vm::instructions::{Instruction, NativeId, ROWS, Reg};
use pasc_vm::natives::{FIRST_EXTENSION, Native, NativeType};
use pasc_vm::process::{Failure, Hardened, Mode, Plain};
use pasc_vm::program::constants_offset;

const STACK_BYTES: usize = 128 << 10;
/// A call leaves at least 16 bytes on the stack, so this many calls do not fit.
const ROUNDS: i32 = 20_000;

/// The number of messages, each with [`ROUNDS`]: 1, or enough for the rounds that `PASC_ROUNDS` asks for.
fn messages() -> u64 {
    let rounds = std::env::var("PASC_ROUNDS").map_or(0, |text| {
        text.parse::<u64>().expect("`PASC_ROUNDS` is a number")
    });
    rounds.div_ceil(ROUNDS as u64).max(1)
}

fn run<M: Mode>(piece: Piece, has_two_cores: bool) -> Result<(), Failure> {
    let program = looping(ROUNDS, piece);
    let frame = frame(&program);
    let mut process = start::<M>(&program, u64::MAX);
    let mut handle =
        || (1..=messages()).try_for_each(|ordinal| give(&mut process, ordinal, &frame).map(drop));
    // Without optimisation, starting a process takes more than this stack, but always the same amount.
    std::thread::scope(|scope| {
        let small = std::thread::Builder::new().stack_size(STACK_BYTES);
        let thread = small.spawn_scoped(scope, || match has_two_cores {
            true => as_on_two_cores(handle),
            false => handle(),
        });
        thread.expect("a thread").join().expect("no panic")
    })
}

fn run_in_every_mode(piece: Piece) -> [Result<(), Failure>; 3] {
    [
        run::<Plain>(piece, false),
        run::<Hardened>(piece, false),
        run::<Hardened>(piece, true),
    ]
}

#[test]
fn each_opcode_runs_many_times_on_a_small_stack() {
    for row in ROWS {
        let ends = run_in_every_mode(&|types, code| exercise(row.opcode, types, code));
        assert!(ends.iter().all(Result::is_ok), "{row:?}: {ends:?}");
    }
}

fn emit_native(code: &mut Assembler, which: NativeId, dst: Reg, arguments: &[Reg]) {
    let [first, second, third] = [0, 1, 2].map(|index| *arguments.get(index).unwrap_or(&reg::ONE));
    emit(
        code,
        Instruction::Native {
            dst,
            first,
            second,
            third,
            which,
        },
    );
}

/// Calls a native function with valid arguments.
fn call(types: &Types, code: &mut Assembler, native: Native) {
    let id = |native| match native {
        // The number of an extension leads to its name, which is the first constant.
        Native::Extension => {
            NativeId(FIRST_EXTENSION + constants_offset(&types.table, types.empty).0)
        }
        _ => NativeId(native as u32),
    };
    let (bytes, float) = (reg::ENTRY, reg::CALLED);
    emit_native(code, id(Native::ToBytes), bytes, &[reg::TEXT]);
    let is_inverse = matches!(native, Native::FloatAsin | Native::FloatAcos);
    let number = if is_inverse { reg::ONE } else { reg::THREE };
    emit_native(code, id(Native::IntToFloat), float, &[number]);
    if native == Native::CountedAt {
        emit_native(code, id(Native::Counted), bytes, &[bytes, reg::ONE]);
        return emit_native(code, id(native), reg::PLACE, &[bytes, reg::ZERO]);
    }
    let arguments = native
        .arguments()
        .iter()
        .enumerate()
        .map(|(index, ty)| match ty {
            // A third argument can be the end of a range.
            NativeType::Int if index == 2 => reg::THREE,
            NativeType::Int => reg::ONE,
            NativeType::Bool => reg::TRUE,
            NativeType::Text | NativeType::Str => reg::TEXT,
            NativeType::Bytes => bytes,
            NativeType::Address => reg::ADDRESS,
            NativeType::Float => float,
        });
    emit_native(code, id(native), reg::PLACE, &Vec::from_iter(arguments));
}

struct Echo;

impl Extension for Echo {
    fn call(&mut self, input: &[u8], _: &mut u64) -> Result<Vec<u8>, Error> {
        Ok(input.to_vec())
    }
}

#[test]
fn each_native_function_runs_many_times_on_a_small_stack() {
    extension::register(reg::TEXT_CONTENT, || Echo);
    for &native in Native::ALL {
        let ends = run_in_every_mode(&|types, code| call(types, code, native));
        // These end the handler, so no loop can repeat them.
        let always_fails = matches!(native, Native::Fail | Native::FailWith);
        let is_expected = |end: &Result<(), Failure>| match end {
            Ok(()) => !always_fails,
            Err(failure) => always_fails && matches!(failure, Failure::Error(_)),
        };
        assert!(ends.iter().all(is_expected), "{native:?}: {ends:?}");
    }
}
