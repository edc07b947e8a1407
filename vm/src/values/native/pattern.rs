//! Searches texts with regular expressions.

use super::string::NOWHERE;
use super::{Words, read};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::patterns::Automaton;
use crate::memory::{Memory, Role};
use crate::program::pattern;
use crate::values::bytes;
use regex_automata::Input;

/// What it costs for each byte to find out that a pattern is invalid, or why.
const STEPS_PER_INVALID_BYTE: u64 = 100;

/// Pays for a search, and then runs it. `None` if the pattern is invalid.
fn search<R: Role, T>(
    memory: &mut Memory<'_, R>,
    [text, pattern, _]: Words,
    run: impl FnOnce(&mut Automaton, Input<'_>) -> T,
) -> Result<Option<T>, Stop> {
    let text = read(memory, text)?;
    let pattern = read(memory, pattern)?;
    let Some(size) = memory.work.patterns.get(&pattern).map(|found| found.size) else {
        memory.charge(STEPS_PER_INVALID_BYTE * pattern.len() as u64)?;
        return Ok(None);
    };
    memory.charge(size.steps(text.len()))?;
    let automaton = memory.work.patterns.get(&pattern).ok_or(Trap::Code)?;
    Ok(Some(run(automaton, Input::new(&text[..]))))
}

pub(super) fn is_match<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let found = search(memory, words, |Automaton { regex, cache, .. }, input| {
        regex.search_half_with(cache, &input.earliest(true))
    })?;
    Ok(found.map_or(NOWHERE, |end| u64::from(end.is_some())))
}

pub(super) fn captures<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let found = search(memory, words, |Automaton { regex, cache, .. }, input| {
        let mut groups = regex.create_captures();
        regex.search_captures_with(cache, &input, &mut groups);
        let spans = groups
            .iter()
            .map(|span| span.map_or([0, 0], |it| [it.start, it.end]));
        Vec::from_iter(spans.flatten().flat_map(|at| (at as u64).to_le_bytes()))
    })?;
    bytes::new(memory, &found.unwrap_or(vec![0]))
}

pub(super) fn pattern_error<R: Role>(
    memory: &mut Memory<'_, R>,
    [pattern, ..]: Words,
) -> Result<u64, Stop> {
    let pattern = read(memory, pattern)?;
    memory.charge(STEPS_PER_INVALID_BYTE * pattern.len() as u64)?;
    let error = pattern::parse(&String::from_utf8_lossy(&pattern)).err();
    bytes::new(memory, error.unwrap_or_default().as_bytes())
}
