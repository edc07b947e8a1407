//! Runs the inputs of a program again in batches. Each must have the same result, and the state must end with the same words.

use pasc_vm::Program;
use pasc_vm::cores::{SecondCore, set_second_core};
use pasc_vm::error::ErrorCode;
use pasc_vm::process::{Failure, Handled, Hardened, Input, Options, Process, Staged};
use std::collections::VecDeque;

const SIZES: [u64; 4] = [1, 2, 7, 64];

/// The frames that an input has sent, if it has had a handler.
pub(crate) type Outcome = Result<Option<Vec<u8>>, ErrorCode>;

/// An input that has run as a single message.
pub(crate) struct Single {
    pub(crate) ordinal: u64,
    pub(crate) time: u64,
    pub(crate) frame: Vec<u8>,
    pub(crate) outcome: Outcome,
}

pub(crate) fn outcome(handled: &Result<Handled, Failure>) -> Outcome {
    match handled {
        Ok(Handled::Done { outputs, .. }) => Ok(Some(outputs.bytes().to_vec())),
        Err(Failure::Error(error)) => Err(error.code),
        _ => Ok(None),
    }
}

struct InTurn;

impl SecondCore for InTurn {
    fn join(&self, here: &mut dyn FnMut(), there: &mut (dyn FnMut() + Send)) {
        here();
        there();
    }
}

/// The program chooses the size of the batches, and whether the lanes run in lockstep.
pub(crate) fn check(
    program: &Program,
    options: &Options,
    singles: &[Single],
    words: &[u64],
) -> Result<(), String> {
    let is_apart = program.code.len() % 2 == 1;
    set_second_core(is_apart.then_some(&InTurn));
    let result = run(program, options, singles, words);
    set_second_core(None);
    result
}

fn run(
    program: &Program,
    options: &Options,
    singles: &[Single],
    words: &[u64],
) -> Result<(), String> {
    let size = SIZES[program.code.len() / 2 % SIZES.len()];
    let mut process = Process::<Hardened>::start(program, options).unwrap();
    let commit = |process: &mut Process<Hardened>, count: &mut u64| {
        let committed = process.commit_staged([std::mem::take(count); 2]);
        committed.map_err(|failure| format!("a batch of {size} fails: {failure}"))
    };
    let mut count = 0;
    for single in singles {
        let input = Input::new(single.ordinal, single.time, &single.frame);
        let of = |staged: Option<Staged>| staged.map(|it| outcome(&Ok(it.handled)));
        let outcomes = match process.halves() {
            Some([first, second]) => {
                let mut relay = VecDeque::new();
                [second, first].map(|mut half| of(half.stage(&input, &mut relay)))
            }
            None => process.stage([&input; 2]).map(of),
        };
        let outcomes = match outcomes {
            [Some(first), Some(second)] => {
                count += 1;
                vec![first, second]
            }
            _ => {
                commit(&mut process, &mut count)?;
                vec![outcome(&process.handle(&input))]
            }
        };
        if outcomes.iter().any(|it| *it != single.outcome) {
            return Err(format!(
                "input {} has another result in a batch of {size}",
                single.ordinal
            ));
        } else if count == size {
            commit(&mut process, &mut count)?;
        }
    }
    commit(&mut process, &mut count)?;
    if process.copies() != [words; 2] {
        return Err(format!("batches of {size} leave another state"));
    }
    Ok(())
}
