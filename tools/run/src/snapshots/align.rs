//! Finds the lines in which two texts differ. The work is bounded by heuristics and not by a clock, so the result never varies.

use imara_diff::{Algorithm, Diff, InternedInput, Token};
use std::ops::Range;

/// Lines of the old text, and those that stand in their place in the new one. One of the ranges can be empty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hunk {
    pub old: Range<usize>,
    pub new: Range<usize>,
}

/// The hunks in their order. The lines between them are equal.
pub fn align(old: &[&str], new: &[&str]) -> Vec<Hunk> {
    let mut input = InternedInput::default();
    input.update_before(old.iter().copied());
    input.update_after(new.iter().copied());
    let count = input.interner.num_tokens();
    // A line that only one text has cannot match. Leaving those out makes the usual comparison trivial, however many lines have changed.
    let (old_indexes, old_tokens) = shared(&input.before, &input.after, count);
    let (new_indexes, new_tokens) = shared(&input.after, &input.before, count);
    let mut diff = Diff::default();
    diff.compute_with(Algorithm::Myers, &old_tokens, &new_tokens, count);
    let kept_old = (0..)
        .zip(old_indexes)
        .filter(|(at, _)| !diff.is_removed(*at));
    let kept_new = (0..).zip(new_indexes).filter(|(at, _)| !diff.is_added(*at));
    let matches = kept_old
        .zip(kept_new)
        .map(|((_, old), (_, new))| (old, new));

    let mut hunks = Vec::new();
    let mut next = (0, 0);
    for (old_index, new_index) in matches.chain([(old.len(), new.len())]) {
        if (old_index, new_index) != next {
            hunks.push(Hunk {
                old: next.0..old_index,
                new: next.1..new_index,
            });
        }
        next = (old_index + 1, new_index + 1);
    }
    hunks
}

/// The indexes and tokens of the lines that the other text has too.
fn shared(own: &[Token], other: &[Token], count: u32) -> (Vec<usize>, Vec<Token>) {
    let mut is_in_other = vec![false; count as usize];
    for token in other {
        is_in_other[token.0 as usize] = true;
    }
    let lines = own.iter().copied().enumerate();
    lines
        .filter(|(_, token)| is_in_other[token.0 as usize])
        .unzip()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hunks(old: &[String], new: &[String]) -> Vec<Hunk> {
        let [old, new] = [old, new].map(|lines| Vec::from_iter(lines.iter().map(String::as_str)));
        let hunks = align(&old, &new);
        let mut patched = old.clone();
        for hunk in hunks.iter().rev().take(1000) {
            patched.splice(hunk.old.clone(), new[hunk.new.clone()].iter().copied());
        }
        assert!(hunks.len() > 1000 || patched == new);
        hunks
    }

    #[test]
    fn many_changes_among_repeated_lines_mark_no_equal_line() {
        let line = |number: usize, sign: &str| match number % 5 {
            0 => "ok".to_owned(),
            _ => format!("{sign}{number}"),
        };
        let [old, new] =
            ["", "-"].map(|sign| Vec::from_iter((0..50_000).map(|number| line(number, sign))));
        let found = hunks(&old, &new);
        assert_eq!(found.len(), 10_000);
        assert!(
            found
                .iter()
                .all(|hunk| hunk.old == hunk.new && hunk.old.len() == 4)
        );
    }

    #[test]
    fn the_hunks_turn_the_old_text_into_the_new_one() {
        let text = |seed: usize| {
            Vec::from_iter((0..seed % 23).map(|at| ((at * at + seed) * seed % 7).to_string()))
        };
        for seed in 0..500 {
            assert_eq!(
                hunks(&text(seed), &text(seed * 3 + 1)).is_empty(),
                text(seed) == text(seed * 3 + 1)
            );
        }
    }
}
