//! Overwrites the few words of a state that belong to its process and not to its data, when another process takes the state over.
//!
//! Both copies change, so the lanes would not notice a fault here. Each copy is therefore written by a call of its own, in which the
//! word's address is a constant, and the result is read back.

use crate::compact::{EPOCH, RANDOM};
use crate::guard::Damaged;
use crate::machine::Machine;
use std::hint::black_box;

/// The word with the time of the last input; see [`pasc_vm::record`].
const TIME: usize = 6;

#[inline(never)]
fn flip_bits<const WORD: usize>(machine: &mut Machine, copy: usize, bits: u64) {
    for bit in (0..u64::BITS).filter(|bit| bits >> bit & 1 == 1) {
        machine.flip(copy, WORD, bit);
    }
}

fn overwrite<const WORD: usize>(machine: &mut Machine, value: &u64) -> Result<(), Damaged> {
    for copy in 0..2 {
        let bits = machine
            .word(copy, WORD)
            .map_or(0, |it| it ^ *black_box(value));
        flip_bits::<WORD>(machine, copy, bits);
    }
    let mut is_right = |copy| {
        machine
            .word(copy, WORD)
            .is_none_or(|it| it == *black_box(value))
    };
    match is_right(0) && is_right(1) {
        true => Ok(()),
        false => Err(Damaged("the header of a state")),
    }
}

impl Machine {
    pub fn set_epoch(&mut self, epoch: u64) -> Result<(), Damaged> {
        overwrite::<EPOCH>(self, &epoch)
    }

    /// Sets the time of the last input.
    pub fn set_time(&mut self, time: u64) -> Result<(), Damaged> {
        overwrite::<TIME>(self, &time)
    }

    /// Replaces the state of the random generator.
    pub fn set_generator(&mut self, words: &[u64; 4]) -> Result<(), Damaged> {
        overwrite::<{ RANDOM.start }>(self, &words[0])?;
        overwrite::<{ RANDOM.start + 1 }>(self, &words[1])?;
        overwrite::<{ RANDOM.start + 2 }>(self, &words[2])?;
        overwrite::<{ RANDOM.start + 3 }>(self, &words[3])
    }
}
