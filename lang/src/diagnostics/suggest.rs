//! Proposes the name that a misspelt one was probably meant to be.

/// The hint that proposes the nearest of `candidates`, if one is near enough.
pub(crate) fn did_you_mean<'a>(
    name: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<String> {
    nearest(name, candidates).map(|near| format!("did you mean `{near}`?"))
}

pub(crate) fn is_one_slip_from(name: &str, other: &str) -> bool {
    name.len().max(other.len()) <= MAX_COMPARED && distance(name, other) == 1
}

/// Longer names are never compared: they are no slips of the finger.
const MAX_COMPARED: usize = 64;

/// The candidate with the least distance that is at most a third of the name's
/// length; of several, the first.
fn nearest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if name.len() > MAX_COMPARED {
        return None;
    }
    let limit = (name.len() / 3).max(1);
    candidates
        .into_iter()
        .filter(|candidate| candidate.len() <= MAX_COMPARED)
        .map(|candidate| (distance(name, candidate), candidate))
        .filter(|&(distance, candidate)| {
            distance <= limit && distance < candidate.len().min(name.len())
        })
        .min_by_key(|&(distance, _)| distance)
        .map(|(_, candidate)| candidate)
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
        assert_eq!(nearest("vots", ["slot", "votes"]), Some("votes"));
        assert_eq!(nearest("quorum", ["slot", "votes"]), None);
        assert_eq!(nearest("x", ["y"]), None);
        assert_eq!(nearest(&"v".repeat(65), [&*"v".repeat(64)]), None);
    }
}
