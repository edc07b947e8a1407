//! Splits a file that has grown from run to run, and was then corrected, among the runs that have read it.
//!
//! A record stays with the run that has brought it. A new one takes the run of the record that it replaces, or else that of its
//! neighbours. At the growing end of the file, it is left to the next run.

use crate::books::digest::Digest;
use foldhash::HashMap;
use imara_diff::{Algorithm, Diff, InternedInput};
use std::ops::Range;

/// Returns the version for each record of the corrected file, which is `versions` for one that belongs to none yet. Returns `None` if
/// the order of the file has changed too much to tell.
///
/// `old` has the records of the last version. `brought` gives the versions that have brought each copy of a record, in ascending order.
pub(super) fn assign(
    mut old: Vec<Digest>,
    mut new: Vec<Digest>,
    versions: usize,
    brought: impl Fn(&Digest) -> Vec<usize>,
) -> Option<Vec<usize>> {
    let mut labels = label(&old, &brought);
    let grows_at_top = labels.first() > labels.last();
    if grows_at_top {
        old.reverse();
        new.reverse();
        labels = label(&old, &brought);
    }
    let mut assigned = assign_in_order(&old, &labels, &new, versions)?;
    if grows_at_top {
        assigned.reverse();
    }
    Some(assigned)
}

/// A record that was known from another file goes with the one before it.
fn label(records: &[Digest], brought: &impl Fn(&Digest) -> Vec<usize>) -> Vec<usize> {
    let mut seen = HashMap::<Digest, usize>::default();
    let mut last = 0;
    let mut label = |digest: &Digest| {
        let copy = seen.entry(*digest).or_default();
        last = brought(digest).get(*copy).copied().unwrap_or(last);
        *copy += 1;
        last
    };
    records.iter().map(&mut label).collect()
}

fn assign_in_order(
    old: &[Digest],
    labels: &[usize],
    new: &[Digest],
    versions: usize,
) -> Option<Vec<usize>> {
    let hunks = hunks(old, new);
    let mut assigned = vec![None; new.len()];
    let (mut from, mut to) = (0, 0);
    for (before, after) in hunks
        .iter()
        .chain([&(old.len()..old.len(), new.len()..new.len())])
    {
        for (slot, label) in assigned[to..after.start].iter_mut().zip(&labels[from..]) {
            *slot = Some(*label);
        }
        (from, to) = (before.end, after.end);
    }
    let mut lost = HashMap::<Digest, Vec<usize>>::default();
    for row in hunks.iter().flat_map(|(before, _)| before.clone()).rev() {
        lost.entry(old[row]).or_default().push(row);
    }
    let mut has_moved = false;
    for row in hunks.iter().flat_map(|(_, after)| after.clone()) {
        assigned[row] = lost
            .get_mut(&new[row])
            .and_then(Vec::pop)
            .map(|it| labels[it]);
        has_moved |= assigned[row].is_some();
    }
    if has_moved || !labels.is_sorted() {
        // Positions mean nothing, so the new records must all be corrections for one version.
        let lost = Vec::from_iter(lost.values().flatten().map(|row| labels[*row]));
        let added = assigned.iter().filter(|it| it.is_none()).count();
        let only = lost
            .first()
            .filter(|first| lost.iter().all(|it| it == *first) && added <= lost.len());
        return assigned.iter().map(|it| it.or(only.copied())).collect();
    }
    for (before, after) in hunks {
        let following = labels.get(before.end).copied().unwrap_or(versions);
        let mut replaced = labels[before].iter().copied();
        for slot in &mut assigned[after] {
            *slot = replaced.next().or(Some(following));
        }
    }
    assigned.into_iter().collect()
}

/// The parts in which two lists differ.
fn hunks(old: &[Digest], new: &[Digest]) -> Vec<(Range<usize>, Range<usize>)> {
    let mut input = InternedInput::default();
    input.update_before(old.iter().copied());
    input.update_after(new.iter().copied());
    let wide = |range: Range<u32>| range.start as usize..range.end as usize;
    let diff = Diff::compute(Algorithm::Myers, &input);
    diff.hunks()
        .map(|hunk| (wide(hunk.before), wide(hunk.after)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a record. Version 0 has brought `a` to `c`, version 1 `d` to `f`, and version 2 `g` to `i`.
    fn assigned(old: &str, new: &str) -> Option<String> {
        let digests = |text: &str| Vec::from_iter(text.bytes().map(|byte| Digest([byte; _])));
        let brought = |digest: &Digest| vec![usize::from(digest.0[0] - b'a') / 3];
        let versions = assign(digests(old), digests(new), 3, brought)?;
        Some(versions.iter().map(usize::to_string).collect())
    }

    #[test]
    fn a_correction_stays_with_its_run_and_further_records_wait_for_the_next() {
        for (old, new, versions) in [
            ("abcdefghi", "abXYefghi", "000111222"),
            ("abcdefghi", "abcdXefghYZ", "00011112223"),
            ("abcdefghi", "bcdefghiX", "001112223"),
            ("ihgfedcba", "ZihgfeXcba", "3222111000"),
            ("abcdefghi", "iabcdXfgh", "200011122"),
        ] {
            assert_eq!(assigned(old, new).as_deref(), Some(versions), "{new}");
        }
    }

    #[test]
    fn a_sorted_file_with_corrections_for_two_runs_is_unclear() {
        assert_eq!(assigned("abcdefghi", "ihgXedYba"), None);
    }
}
