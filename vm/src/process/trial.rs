//! Processes for trials: they take the state of another process, so that two builds of a program can be given the same
//! input in the same state. Nothing that they compute is kept.

use super::{Mode, Options, Plain, Process, StartError};
use crate::gate::Gate;
use crate::memory::state::{HASH_KEY, RANDOM};
use crate::program::instructions::{Immediate, Instruction, Kind, NativeId, Word};
use crate::program::natives::Native;
use crate::program::verify::Verified;
use crate::program::{Program, signature};

/// Where the instructions get their answers whose results depend on more than the values in the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answers {
    /// From the machine, as always.
    Real,
    /// The sizes of the state and what a handler has left are constants, no memory is merged, a random key is the first key, and extensions,
    /// which see the fuel that is left, return nothing.
    Fixed,
}

/// Starts a process that has no state until [`Process::load_words`] gives it one.
pub fn start(
    program: Verified,
    options: &Options,
    answers: Answers,
) -> Result<Process<Plain>, StartError> {
    match answers {
        Answers::Real => Process::without_state(program, options),
        Answers::Fixed => {
            let fixed = with_fixed_answers(program.program(), options.limits.state_words);
            Process::without_state(Verified::unchecked(&fixed), options)
        }
    }
}

impl<M: Mode> Process<M> {
    /// Takes the words of a state of the same schema. The options of this process must have that state's [`hash_key`].
    pub fn load_words(&mut self, state: &[u64]) {
        self.trap = None;
        for copy in self.gate.parts_mut().1 {
            state.clone_into(&mut copy.words);
        }
    }
}

/// The key of the hashes in a state.
pub fn hash_key(state: &[u64]) -> [u64; 2] {
    words_at(state, HASH_KEY)
}

/// The generator of random numbers in a state.
pub fn generator(state: &[u64]) -> [u64; 4] {
    words_at(state, RANDOM)
}

fn words_at<const N: usize>(state: &[u64], address: u64) -> [u64; N] {
    let words = state.get(address as usize..).and_then(<[u64]>::first_chunk);
    words.copied().unwrap_or([0; N])
}

fn with_fixed_answers(program: &Program, state_words: u64) -> Program {
    let mut program = Program {
        digest: None,
        ..program.clone()
    };
    let code = &mut program.code;
    let (mut start, mut position) = (0, 0);
    while let Some(instruction) = (code.get(position)).and_then(|it| Instruction::decode(Word(*it)))
    {
        if let Some(fixed) = fixed_answer(instruction, state_words) {
            code[position] = fixed.encode().0;
        }
        position += 1;
        if instruction.opcode().kind() == Kind::End {
            code[position] = signature::of_block(start as u32, &code[start..position]);
            position += 1;
            start = position;
        }
    }
    program
}

/// The replacement for an instruction. Its result has the same type.
fn fixed_answer(instruction: Instruction, state_words: u64) -> Option<Instruction> {
    match instruction {
        // The compiler samples only maps that have entries.
        Instruction::MapSample { dst, map, .. } => Some(Instruction::MapFirst { dst, map }),
        Instruction::Native {
            dst, first, which, ..
        } => match Native::from_number(which.0)? {
            // The argument is 0, 1 or 2: nothing is in use, the peak is half of the limit, and the limit.
            Native::StateBytes => Some(Instruction::MulImm {
                dst,
                left: first,
                value: Immediate(i32::try_from(4 * state_words).unwrap_or(i32::MAX)),
            }),
            Native::Remaining => Some(Instruction::AddImm {
                dst,
                left: first,
                value: Immediate(i32::MAX),
            }),
            Native::MergeFreeMemory => Some(Instruction::Lt {
                dst,
                left: first,
                right: first,
            }),
            // The argument is the extension's name, which is rarely hexadecimal.
            Native::Extension => Some(Instruction::Native {
                dst,
                first,
                second: first,
                third: first,
                which: NativeId(Native::FromHex as u32),
            }),
            _ => None,
        },
        _ => None,
    }
}
