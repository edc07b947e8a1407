//! Every short sequence of actions on one container, in several settings.
//!
//! Mistakes about aliasing need only a few statements, but exactly the right ones in the right order. Random programs
//! seldom have those, so this part of the search leaves nothing to chance.

mod actions;
mod empty;
mod operands;
mod replaced;
mod settings;
mod shared;
mod unreached;

use pasc_lang::SourceFile;

use crate::compare::{Builds, Tally, compare};
use actions::{Action, BASIC, FURTHER};
use settings::{SETTINGS, Setting};

/// How many sequences share a program.
const HANDLERS: usize = 200;

/// A sequence, and whether it runs twice, with the next key in the second turn.
type Sequence = (Vec<Action>, bool);

/// All sequences of one to `longest` actions, each by itself and in a loop.
fn sequences(actions: &[Action], longest: u32) -> impl Iterator<Item = Sequence> {
    let count = actions.len();
    let of_length = move |length| {
        (0..count.pow(length)).map(move |number| {
            let digits = (0..length).map(|digit| number / count.pow(digit) % count);
            digits.map(|digit| actions[digit]).collect::<Vec<_>>()
        })
    };
    let sequences = (1..=longest).flat_map(of_length);
    sequences.flat_map(|sequence| [(sequence.clone(), false), (sequence, true)])
}

/// Runs each sequence with two keys that are equal, and with two that differ.
fn try_program(setting: &Setting, sequences: &[Sequence], builds: Builds) -> Result<Tally, String> {
    let (mut text, mut inputs) = (setting.declarations(), Vec::new());
    for (number, (sequence, loops)) in sequences.iter().enumerate() {
        text += &setting.handler(number, &actions::statements(sequence), *loops);
        for fields in ["second: 0, flag: false", "second: 1, flag: true"] {
            inputs.push(format!(
                "send Go{number} {{ first: 0, {fields} }} from \"a\""
            ));
        }
    }
    let result = compare(&SourceFile::new("short.pasc", &text), &inputs, builds);
    result.map_err(|difference| format!("{text}\n{}\n\n{difference}", inputs.join("\n")))
}

/// Panics with the first sequence that shows a difference.
fn try_all(actions: &[Action], longest: u32) {
    let (mut tally, mut count) = (Tally::default(), 0);
    for setting in SETTINGS {
        let allowed = actions.iter().filter(|it| setting.allows(it)).copied();
        let sequences: Vec<Sequence> = sequences(&allowed.collect::<Vec<_>>(), longest).collect();
        for (number, some) in sequences.chunks(HANDLERS).enumerate() {
            let builds = [Builds::All, Builds::Optimised][usize::from(number % 8 != 0)];
            match try_program(setting, some, builds) {
                Ok(more) => tally.add(more),
                Err(finding) => {
                    let mut alone = some.chunks(1).map(|one| try_program(setting, one, builds));
                    panic!("{}", alone.find_map(Result::err).unwrap_or(finding));
                }
            }
        }
        count += sequences.len();
    }
    let Tally { inputs, errors, .. } = tally;
    println!("compared {count} sequences on {inputs} inputs, of which {errors} ended in an error");
    assert_eq!(inputs, 2 * count, "{:?}", tally.unspecified.first());
    assert!(
        errors < inputs / 3,
        "most sequences should run to their end"
    );
}

/// The full search has one more action in each sequence.
fn longest(usually: u32) -> u32 {
    usually + u32::from(std::env::var("PASC_FULL").is_ok_and(|it| it == "1"))
}

#[test]
#[ignore = "second tier: slow"]
fn every_sequence_of_three_basic_actions_does_what_the_evaluator_does() {
    try_all(BASIC, longest(3));
}

#[test]
#[ignore = "second tier: slow"]
fn every_pair_of_actions_does_what_the_evaluator_does() {
    try_all(&[BASIC, FURTHER].concat(), longest(2));
}
