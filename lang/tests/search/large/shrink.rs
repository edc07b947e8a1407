//! Makes a finding small: removes inputs, declarations, statements and parts of expressions while the difference stays.
//!
//! It works on the text and its brackets. Many of its tries do not compile, and those cost little.

use std::ops::Range;

use super::program::Case;

/// How many tries a finding gets.
const MAX_TRIES: usize = 4000;

/// The position after the bracket that closes the one at `start`.
fn closing(text: &str, start: usize) -> usize {
    let mut depth = 0;
    let end = text.bytes().skip(start).position(|byte| {
        depth += i32::from(b"([{".contains(&byte)) - i32::from(b")]}".contains(&byte));
        depth <= 0
    });
    end.map_or(text.len(), |end| start + end + 1)
}

/// The statement or declaration that begins at `start`, with the lines of its blocks.
fn statement(text: &str, start: usize) -> Range<usize> {
    let mut end = start;
    while let Some(byte) = text.as_bytes().get(end) {
        match byte {
            b'(' | b'[' | b'{' => end = closing(text, end),
            b')' | b']' | b'}' => break,
            b'\n' => return start..end + 1,
            _ => end += 1,
        }
    }
    start..end
}

/// The contents of the outermost brackets in a range.
fn groups(text: &str, range: Range<usize>) -> Vec<Range<usize>> {
    let (mut found, mut at) = (Vec::new(), range.start);
    while let Some(offset) = text[at..range.end].find(['(', '[', '{']) {
        let start = at + offset;
        at = closing(text, start).min(range.end);
        found.push(start + 1..(at - 1).max(start + 1));
    }
    found
}

#[derive(Clone, Copy, PartialEq)]
enum Pass {
    Declarations,
    Statements,
    Expressions,
}

/// The ways to shorten the text at a position: a range, and what replaces it.
fn edits(text: &str, at: usize, pass: Pass) -> Vec<(Range<usize>, &str)> {
    let (before, after) = text.split_at(at);
    let is_line = before.is_empty() || before.ends_with('\n');
    if pass == Pass::Expressions {
        let is_name = |it: char| it.is_alphanumeric() || "_.".contains(it);
        let bracket = at + after.find(|it| !is_name(it)).unwrap_or(0);
        if before.ends_with(is_name) || !text[bracket..].starts_with('(') {
            return Vec::new();
        }
        // An expression in parentheses or a call becomes one of its operands, or a constant.
        let whole = at..closing(text, bracket);
        let inside = bracket + 1..whole.end - 1;
        let parts = groups(text, inside.clone()).into_iter().map(|it| &text[it]);
        let words = text[inside]
            .split([',', ' '])
            .filter(|it| it.contains(['v', 's']));
        let parts = ["0", "true", "false"]
            .into_iter()
            .chain(words.take(4))
            .chain(parts.take(4));
        let shorter = parts.filter(|part| part.len() < whole.len());
        return shorter.map(|part| (whole.clone(), part)).collect();
    }
    let is_top = before.matches('{').count() == before.matches('}').count();
    if !is_line || is_top != (pass == Pass::Declarations) {
        return Vec::new();
    }
    let whole = statement(text, at);
    let blocks = groups(text, whole.clone()).into_iter().map(|it| &text[it]);
    let blocks = blocks.filter(|block| !is_top && block.contains('\n'));
    let parts = [""].into_iter().chain(blocks).filter(|_| !whole.is_empty());
    let mut edits: Vec<_> = parts.map(|part| (whole.clone(), part)).collect();
    // A timer can go only together with its handler, which follows it.
    if is_top && text[whole.end..].starts_with("on timer") {
        edits.push((at..statement(text, whole.end).end, ""));
    }
    edits
}

/// `differs` says whether a case still shows the difference.
pub(super) fn shrink(mut case: Case, mut differs: impl FnMut(&Case) -> bool) -> Case {
    let mut tries = 0;
    let mut attempt = |case: &mut Case, change: &dyn Fn(&mut Case)| {
        let mut smaller = case.clone();
        change(&mut smaller);
        tries += 1;
        let is_kept = tries <= MAX_TRIES && differs(&smaller);
        if is_kept {
            *case = smaller;
        }
        is_kept
    };
    // Most findings need only the last input, and perhaps the one before.
    for kept in [1, 2, 4] {
        attempt(&mut case, &|it| {
            _ = it.inputs.drain(..it.inputs.len().saturating_sub(kept))
        });
    }
    use Pass::*;
    for pass in [
        Declarations,
        Statements,
        Declarations,
        Expressions,
        Statements,
        Declarations,
    ] {
        for at in (0..case.inputs.len()).rev() {
            attempt(&mut case, &|it| _ = it.inputs.remove(at));
        }
        let files: [fn(&mut Case) -> &mut String; 2] = [|it| &mut it.main, |it| &mut it.lib];
        for file in files {
            // From the end, because code can go only after the code that uses it.
            for at in (0..file(&mut case).len()).rev() {
                let text = file(&mut case);
                if !text.is_char_boundary(at) || pass != Expressions && !text[..at].ends_with('\n')
                {
                    continue;
                }
                let text = text.clone();
                for (range, part) in edits(&text, at, pass) {
                    if attempt(&mut case, &|it| file(it).replace_range(range.clone(), part)) {
                        break;
                    }
                }
            }
        }
    }
    case
}
