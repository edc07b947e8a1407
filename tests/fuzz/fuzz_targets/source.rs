//! Source text that changes token by token: it compiles or gets diagnostics, and a program that compiles
//! handles messages alike in all modes.
#![no_main]
#![allow(
    dead_code,
    reason = "the robustness tests use the rest of these modules"
)]

#[path = "../../robustness/corpus.rs"]
mod corpus;
#[path = "../../robustness/dice.rs"]
mod dice;
#[path = "../../robustness/modes.rs"]
mod modes;
#[path = "../../robustness/mutate.rs"]
mod mutate;
#[path = "../../robustness/programs.rs"]
mod programs;
#[path = "../../robustness/sources.rs"]
mod sources;
#[path = "../../robustness/tally.rs"]
mod tally;
#[path = "../../robustness/tokens.rs"]
mod tokens;

use dice::Dice;
use libfuzzer_sys::{Corpus, fuzz_crossover, fuzz_mutator, fuzz_target};
use tally::Tally;

fuzz_target!(|data: &[u8]| -> Corpus {
    let Ok(text) = std::str::from_utf8(data) else {
        return Corpus::Reject;
    };
    // The text determines messages and limits, so that it is all that is needed to repeat a failure.
    let mut dice = Dice::new(0, crc32fast::hash(data).into());
    // Changes to a program that does not compile rarely make one that does.
    match sources::run(text.to_owned(), &mut dice, &mut Tally::default()) {
        true => Corpus::Keep,
        false => Corpus::Reject,
    }
});

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    let mut text = String::from_utf8_lossy(&data[..size]).into_owned();
    tokens::mutate(&mut text, &mut Dice::new(0, seed.into()));
    write(&text, &mut data[..max_size])
});

fuzz_crossover!(|one: &[u8], other: &[u8], out: &mut [u8], seed: u32| {
    let mut text = String::from_utf8_lossy(one).into_owned();
    let other = String::from_utf8_lossy(other);
    tokens::insert(&mut text, &other, &mut Dice::new(0, seed.into()));
    write(&text, out)
});

/// Writes as much of a text as there is room for, and returns how much that was.
fn write(text: &str, out: &mut [u8]) -> usize {
    let length = text.len().min(out.len());
    out[..length].copy_from_slice(&text.as_bytes()[..length]);
    length
}
