//! Protects the host's own work: [`twice`] for a computation, and [`Guarded`] for a variable.
//!
//! Both lanes believe what the host tells them, so the machine cannot notice a flipped bit in a clock or a counter.

use std::hash::{Hash, Hasher};
use std::hint::black_box;

/// A variable that no longer matches its checksum, with a name for the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0} was damaged in memory")]
pub struct Damaged(pub &'static str);

impl From<Damaged> for std::io::Error {
    fn from(damaged: Damaged) -> std::io::Error {
        std::io::Error::new(std::io::ErrorKind::InvalidData, damaged)
    }
}

/// A value that is compared with its checksum on every access.
#[derive(Clone, Debug)]
pub struct Guarded<T> {
    value: T,
    checksum: u64,
    name: &'static str,
}

impl<T: Hash> Guarded<T> {
    /// Guards a value. `name` appears in the error if it gets damaged.
    pub fn new(name: &'static str, value: T) -> Guarded<T> {
        Guarded {
            checksum: checksum(&value),
            value,
            name,
        }
    }

    /// Guards the first of two results under the checksum of the second, so a fault while they were made shows too.
    pub fn of_both(name: &'static str, [value, again]: [T; 2]) -> Guarded<T> {
        Guarded {
            value,
            checksum: checksum(&again),
            name,
        }
    }

    /// Returns the value if it is intact.
    pub fn get(&self) -> Result<&T, Damaged> {
        match checksum(black_box(&self.value)) == self.checksum {
            true => Ok(&self.value),
            false => Err(Damaged(self.name)),
        }
    }

    /// Changes the value, and returns it. The change must be repeatable.
    ///
    /// A checksum of the changed value would also vouch for a fault during the change. So the new checksum comes from a copy that is
    /// checked first and then changed in the same way. There is no other way to change the value.
    pub fn change(&mut self, mut change: impl FnMut(&mut T)) -> Result<&T, Damaged>
    where
        T: Clone,
    {
        let mut copy = self.clone();
        if let Err(damaged) = copy.get() {
            // If only the copy is damaged, the unchanged value must not pass for the new one.
            self.checksum = !checksum(&self.value);
            return Err(damaged);
        }
        change(&mut copy.value);
        self.checksum = checksum(black_box(&copy.value));
        change(black_box(&mut self.value));
        self.get()
    }

    /// Returns the value without a check, for uses that decide no input or output.
    pub fn unchecked(&self) -> &T {
        &self.value
    }
}

/// Computes something for side 0 and for side 1, and returns both results if they are equal. `name` appears in the error if they are not.
///
/// An error counts only if both sides have one, because a flipped bit can also make up an error. Both sides compute on this
/// thread, so a run uses [`sides::twice`](crate::sides::twice) instead.
#[inline]
pub fn twice<T: PartialEq, E: From<Damaged>>(
    name: &'static str,
    compute: impl FnMut(usize) -> Result<T, E>,
) -> Result<[T; 2], E> {
    agree(name, both(compute))
}

/// The second half of [`twice`].
#[inline]
pub fn agree<T: PartialEq, E: From<Damaged>>(
    name: &'static str,
    results: [Result<T, E>; 2],
) -> Result<[T; 2], E> {
    let results = match results {
        [Ok(first), Ok(second)] => [first, second],
        [Err(error), Err(_)] => return Err(error),
        _ => return Err(Damaged(name).into()),
    };
    // Without the barrier, the optimiser could go on with one copy for both.
    let [first, second] = black_box(&results);
    if first == second {
        Ok(results)
    } else {
        Err(Damaged(name).into())
    }
}

/// The first half of [`twice`], for results that are compared later or only in part. The optimiser cannot merge the two computations.
#[inline]
pub fn both<T>(mut compute: impl FnMut(usize) -> T) -> [T; 2] {
    [
        black_box(&mut compute)(black_box(0)),
        black_box(&mut compute)(black_box(1)),
    ]
}

/// A checksum that changes whenever exactly one word of the value does. It is for memory only, not for files.
pub fn checksum(value: &impl Hash) -> u64 {
    let hasher = Checksum::of(value);
    // A string does not hash its length, so the sum alone would miss one that has grown into zero bytes.
    hasher.sum.wrapping_add(hasher.bytes)
}

/// A checksum that another release may compute too, so it must never change.
pub fn stable_checksum(value: &impl Hash) -> u64 {
    Checksum::of(value).sum
}

struct Checksum {
    sum: u64,
    bytes: u64,
}

impl Checksum {
    #[inline]
    fn of(value: &impl Hash) -> Checksum {
        let mut hasher = Checksum { sum: 1, bytes: 0 };
        value.hash(&mut hasher);
        hasher
    }
}

impl Hasher for Checksum {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.bytes = self.bytes.wrapping_add(bytes.len() as u64);
        for piece in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..piece.len()].copy_from_slice(piece);
            // Each step can be inverted, so a difference never cancels out by itself.
            let mixed = self.sum.rotate_left(29) ^ u64::from_le_bytes(word);
            self.sum = mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        }
    }

    fn finish(&self) -> u64 {
        self.sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flipped_bit_is_noticed_and_a_change_does_not_hide_it() {
        for bit in 0..192 {
            let mut guarded = Guarded::new("the pair", [7u64, 0]);
            assert_eq!(guarded.change(|pair| pair[0] += 1), Ok(&[8, 0]));
            let word = guarded.value.get_mut(bit / 64);
            *word.unwrap_or(&mut guarded.checksum) ^= 1 << (bit % 64);
            assert!(guarded.change(|pair| pair[0] += 1).is_err());
            assert_eq!(guarded.get(), Err(Damaged("the pair")));
        }
    }

    #[test]
    fn a_string_that_has_grown_into_zero_bytes_is_noticed() {
        let mut guarded = Guarded::new("the name", "n4".to_owned());
        guarded.value.push('\0');
        assert_eq!(guarded.get(), Err(Damaged("the name")));
    }

    #[test]
    fn one_wrong_comparison_cannot_change_a_decision() {
        for faulty in 0..=6 {
            let comparisons = std::cell::Cell::new(1);
            let is_old =
                |file: &u64| (*file < 5) ^ (comparisons.replace(comparisons.get() + 1) == faulty);
            let old = twice("the old files", |_| {
                Ok::<_, Damaged>(Vec::from_iter((4..7).filter(is_old)))
            });
            assert_eq!(old.ok(), (faulty == 0).then_some([vec![4], vec![4]]));
        }
    }

    #[test]
    fn an_error_of_only_one_side_is_damage() {
        let error = Err(Damaged("a real error"));
        assert_eq!(twice("a step", |_| error).err(), error.err());
        for results in [[error, Ok(1)], [Ok(1), error]] {
            assert_eq!(
                twice("a step", |side| results[side]),
                Err(Damaged("a step"))
            );
        }
    }

    #[test]
    fn a_fault_in_either_run_of_a_repeated_change_is_noticed() {
        for faulty_run in 0..3 {
            let (mut guarded, mut run) = (Guarded::new("the pair", [7u64, 0]), 0);
            let updated = guarded.change(|pair| {
                run += 1;
                *pair = [pair[0] + 1, pair[1] ^ u64::from(run == faulty_run)];
            });
            assert_eq!(updated.ok(), (faulty_run == 0).then_some(&[8, 0]));
        }
    }
}
