//! Tells whether a listing has changed although the program's own statements have not.
//!
//! A listing shows statements and declarations, but not the value of a constant that became part of an instruction. So a constant is
//! always among the possible causes.

use super::{SOURCE_MARK, Sections, library};
use std::collections::BTreeSet;

/// A shorter statement, such as `0`, can occur in the library by chance.
const MIN_TELLING_BYTES: usize = 20;

/// What to add to the summary, if the program's own statements and declarations are the same.
pub(super) fn outside_the_program(kept: &Sections, now: &Sections) -> Option<&'static str> {
    let library = pasc_stdlib::names()
        .filter_map(pasc_stdlib::module)
        .map(without_spaces)
        .collect::<String>();
    let titles = BTreeSet::from_iter(kept.keys().chain(now.keys()));
    let changed = Vec::from_iter(
        titles
            .into_iter()
            .filter(|title| kept.get(*title) != now.get(*title)),
    );
    let is_code = |title: &&String| {
        ["on ", "function ", "invariant ", library::TITLE]
            .iter()
            .any(|start| title.starts_with(start))
    };
    if changed.is_empty() || !changed.iter().all(is_code) {
        return None;
    }
    let [before, after] = [kept, now]
        .map(|parts| Vec::from_iter(changed.iter().flat_map(|title| statements(parts, title))));
    if before == after {
        let digests = |parts: &Sections| {
            let parts = changed
                .iter()
                .filter_map(|title| parts.get(*title))
                .flatten();
            Vec::from_iter(
                parts
                    .flat_map(|part| part.lines())
                    .filter_map(library::digest_of)
                    .map(str::to_owned),
            )
        };
        if digests(kept) != digests(now) {
            return Some(
                ". Your statements are the same, so the cause is the library, the compiler or the value of a constant",
            );
        }
        return Some(
            ". Your statements are the same, so the cause is the compiler or the value of a constant",
        );
    }
    let (old, new) = (BTreeSet::from_iter(&before), BTreeSet::from_iter(&after));
    let is_own = |line: &&String| new.contains(line) && !library.contains(*line);
    let has_new_library = new
        .difference(&old)
        .any(|line| line.len() >= MIN_TELLING_BYTES);
    (has_new_library && before.iter().filter(is_own).eq(after.iter().filter(is_own)))
        .then_some(". Only the standard library has new statements, so the cause is probably a new release of pasc")
}

fn statements(parts: &Sections, title: &str) -> Vec<String> {
    let lines = parts
        .get(title)
        .into_iter()
        .flatten()
        .flat_map(|part| part.lines());
    lines
        .filter_map(|line| line.strip_prefix(SOURCE_MARK))
        .map(without_spaces)
        .collect()
}

fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}
