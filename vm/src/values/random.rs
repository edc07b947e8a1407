//! The generator behind `random`: xoshiro256** by Blackman and Vigna, its state in the committed
//! state, so that a replay draws the same numbers.

use crate::base::error::Stop;
use crate::memory::state::RANDOM;
use crate::memory::{Memory, Role};

/// The next state, and the number that it gives.
fn step([a, b, c, d]: [u64; 4]) -> ([u64; 4], u64) {
    let number = b.wrapping_mul(5).rotate_left(7).wrapping_mul(9);
    let (c, d) = (c ^ a, d ^ b);
    ([a ^ d, b ^ c, c ^ (b << 17), d.rotate_left(45)], number)
}

/// A number from 0 to `bound - 1`, each as likely as the others.
pub(crate) fn draw(memory: &mut Memory<impl Role>, bound: u64) -> Result<u64, Stop> {
    let mut state = [0; 4];
    for (index, word) in state.iter_mut().enumerate() {
        *word = memory.read(RANDOM + index as u64)?;
    }
    // Numbers beyond the last whole multiple of the bound would favour small results.
    let excess = (u64::MAX % bound + 1) % bound;
    let number = loop {
        memory.charge(1)?;
        let (next, number) = step(state);
        state = next;
        if number <= u64::MAX - excess {
            break number;
        }
    };
    for (index, word) in state.iter().enumerate() {
        memory.write(RANDOM + index as u64, *word)?;
    }
    Ok(number % bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_generator_gives_the_numbers_of_its_reference() {
        // From the state 1, 2, 3, 4: the first numbers of the authors' C code.
        let mut state = [1, 2, 3, 4];
        let mut numbers = Vec::new();
        for _ in 0..4 {
            let (next, number) = step(state);
            state = next;
            numbers.push(number);
        }
        assert_eq!(
            numbers,
            [11520, 0, 1_509_978_240, 1_215_971_899_390_074_240]
        );
    }
}
