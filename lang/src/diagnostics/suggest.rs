//! Proposes the name that a misspelt one was probably meant to be.

use super::edit::{Edit, Hint};
use crate::source::Span;

/// The hint that proposes the nearest of `candidates` for the name at `span`, if one is near enough. It has an edit unless another is as near.
pub(crate) fn did_you_mean<'a>(
    name: &str,
    span: Span,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<Hint> {
    let nearest = nearest(name, candidates);
    let first = *nearest.first()?;
    let is_unique = nearest.iter().all(|other| *other == first);
    let edit = is_unique.then(|| Edit::Replace(span, first.to_owned()));
    Some(Hint::new(format!("did you mean `{first}`?"), edit))
}

pub(crate) fn is_one_slip_from(name: &str, other: &str) -> bool {
    name.len().max(other.len()) <= MAX_COMPARED && distance(name, other) == 1
}

/// Longer names are never compared: they are no slips of the finger.
const MAX_COMPARED: usize = 64;

/// The candidates with the least distance, which is at most a third of the name's length.
fn nearest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    if name.len() > MAX_COMPARED {
        return Vec::new();
    }
    let limit = (name.len() / 3).max(1);
    let near: Vec<(usize, &str)> = candidates
        .into_iter()
        .filter(|candidate| candidate.len() <= MAX_COMPARED)
        .map(|candidate| (distance(name, candidate), candidate))
        .filter(|&(distance, candidate)| {
            distance <= limit && distance < candidate.len().min(name.len())
        })
        .collect();
    let least = near.iter().map(|&(distance, _)| distance).min();
    near.into_iter()
        .filter(|&(distance, _)| Some(distance) == least)
        .map(|(_, candidate)| candidate)
        .collect()
}

/// How many letters must be changed, inserted, removed or swapped with their neighbour. Names that
/// differ only in case have distance one.
fn distance(a: &str, b: &str) -> usize {
    if a.eq_ignore_ascii_case(b) {
        return usize::from(a != b);
    }
    strsim::osa_distance(a, b)
}

#[cfg(test)]
mod tests {
    use super::{distance, nearest};

    #[test]
    fn a_slip_of_the_finger_has_distance_one() {
        for (wrong, right) in [("itn", "int"), ("balot", "ballot"), ("Promisse", "Promise")] {
            assert_eq!(distance(wrong, right), 1, "{wrong}");
        }
    }

    #[test]
    fn the_nearest_name_is_proposed_and_a_far_one_is_not() {
        assert_eq!(nearest("vots", ["slot", "votes"]), ["votes"]);
        assert_eq!(nearest("sum3", ["sum1", "sum2"]), ["sum1", "sum2"]);
        assert_eq!(nearest("quorum", ["slot", "votes"]), [""; 0]);
        assert_eq!(nearest("x", ["y"]), [""; 0]);
        assert_eq!(nearest(&"v".repeat(65), [&*"v".repeat(64)]), [""; 0]);
    }
}
