//! A core that computes one operation wrongly every time: two cores catch it, and one core does not.

use crate::workloads::{EXAMPLES, example_parts, own_program_parts};
use pasc_inject::{WorkloadInput, catch_quietly, frames, is_intact};
use pasc_vm_probed::cores::{SecondCore, set_second_core};
use pasc_vm_probed::instructions::{Instruction, NativeId, Word};
use pasc_vm_probed::probe::{Check, Input, Judged, Machine, Operation, session, set_defect};
use pasc_vm_probed::process::{Hardened, Options};
use pasc_vm_probed::{Program, limits::Limits};
use std::collections::BTreeSet;

/// Makes this thread a defective core. Its comparisons are defective too: they find everything equal.
fn spoil_core(defect: Option<Operation>, keeps_checks: bool) {
    set_defect(defect);
    let is_removed = defect.is_some() && !keeps_checks;
    session::remove(Check::ALL.iter().copied().filter(|_| is_removed));
}

/// A new thread for each call.
struct Thread(Option<Operation>);

impl SecondCore for Thread {
    fn join(&self, here: &mut dyn FnMut(), there: &mut (dyn FnMut() + Send)) {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                spoil_core(self.0, false);
                there();
            });
            here();
        });
    }
}

#[derive(Clone, Copy)]
enum Cores {
    One(Option<Operation>),
    Two([Option<Operation>; 2]),
}

/// What each input leads to, up to the first trap.
fn run(
    program: &Program,
    options: &Options,
    inputs: &[WorkloadInput],
    cores: Cores,
) -> Vec<Judged> {
    let mut machine = Machine::<Hardened>::start(program, options).unwrap();
    match cores {
        Cores::One(defect) => spoil_core(defect, true),
        Cores::Two([first, second]) => {
            spoil_core(first, false);
            set_second_core(Some(Box::leak(Box::new(Thread(second)))));
        }
    }
    let ends = inputs.iter().map_while(|input| {
        let input = Input::new(input.ordinal, input.time, &input.frame);
        catch_quietly(|| machine.handle(&input)).filter(|end| !matches!(end, Judged::Trap(_)))
    });
    let ends = ends.collect();
    spoil_core(None, true);
    set_second_core(None);
    ends
}

fn has_wrong_output(ends: &[Judged], right: &[Judged]) -> bool {
    match ends.iter().zip(right).find(|(end, right)| end != right) {
        Some((Judged::Done { outputs, record }, _)) => {
            is_intact(record) || frames(outputs).0.into_iter().any(is_intact)
        }
        _ => false,
    }
}

fn operations(program: &Program) -> Vec<Operation> {
    let instructions = program
        .code
        .iter()
        .filter_map(|word| Some((Word(*word), Instruction::decode(Word(*word))?)));
    let numbers = instructions.map(|(word, instruction)| match instruction {
        Instruction::Native {
            which: NativeId(number),
            ..
        } => (true, number),
        _ => (false, u32::from(word.opcode())),
    });
    let operation = |(is_native, number)| match is_native {
        true => Operation::Native(number),
        false => Operation::Instruction(number as u8),
    };
    BTreeSet::from_iter(numbers)
        .into_iter()
        .map(operation)
        .collect()
}

#[test]
#[ignore = "second tier: slow"]
fn nothing_wrong_leaves_two_cores_if_one_always_miscalculates() {
    let examples = EXAMPLES.into_iter().map(example_parts);
    let own = ["mixed", "containers"].into_iter().map(own_program_parts);
    let (mut tried, mut fool_one_core) = (BTreeSet::new(), BTreeSet::new());
    for (program, options, inputs) in examples.chain(own) {
        let program: Program = postcard::from_bytes(&postcard::to_vec(&program).unwrap()).unwrap();
        let limits = Limits {
            instructions: 100_000,
            state_words: 100_000,
            temporary_words: 100_000,
            ..Limits::default()
        };
        let options = Options {
            limits,
            ..Options::reproducible(&options.own_address)
        };
        let run = |cores| run(&program, &options, &inputs, cores);
        let right = run(Cores::One(None));
        assert_eq!(right.len(), inputs.len(), "{}", program.name);
        assert_eq!(run(Cores::Two([None, None])), right, "{}", program.name);
        for operation in operations(&program) {
            let defect = Some(operation);
            for cores in [[defect, None], [None, defect]] {
                let ends = run(Cores::Two(cores));
                // A core whose comparisons fail can lose a message, which changes the later answers.
                let first_other = ends.iter().zip(&right).find(|(end, right)| end != right);
                let has_left = matches!(first_other, Some((Judged::Done { .. }, _)));
                assert!(!has_left, "{}: {cores:?}", program.name);
            }
            tried.insert(format!("{operation:?}"));
            if has_wrong_output(&run(Cores::One(defect)), &right) {
                fool_one_core.insert(format!("{operation:?}"));
            }
        }
    }
    println!(
        "{} of {} defects fool one core",
        fool_one_core.len(),
        tried.len()
    );
    assert!(fool_one_core.len() > tried.len() / 3 && tried.len() > 60);
}
