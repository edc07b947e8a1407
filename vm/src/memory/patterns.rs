//! The automata of the patterns that a lane has used. Lanes share none, so a flipped bit in one shows as a difference.

use crate::program::pattern::{self, Size};
use regex_automata::meta::{Cache, Regex};
use std::collections::BTreeMap;

/// A lane forgets all its automata once they may take more than this.
const MAX_BYTES: usize = 64 << 20;
/// What the searches of one automaton may remember.
const SEARCH_BYTES: usize = 256 << 10;
/// A typical pattern remembers far less than it may.
const USUAL_SEARCH_BYTES: usize = 16 << 10;

#[derive(Clone)]
pub(crate) struct Automaton {
    pub(crate) regex: Regex,
    pub(crate) cache: Cache,
    pub(crate) size: Size,
}

#[derive(Clone, Default)]
pub(crate) struct Patterns {
    automata: BTreeMap<Box<[u8]>, Automaton>,
    bytes: usize,
}

impl std::fmt::Debug for Patterns {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} patterns", self.automata.len())
    }
}

impl Patterns {
    /// `None` if the pattern is invalid.
    pub(crate) fn get(&mut self, pattern: &[u8]) -> Option<&mut Automaton> {
        if !self.automata.contains_key(pattern) {
            let automaton = build(pattern)?;
            if self.bytes > MAX_BYTES {
                *self = Patterns::default();
            }
            self.bytes += automaton.regex.memory_usage() + USUAL_SEARCH_BYTES;
            self.automata.insert(pattern.into(), automaton);
        }
        self.automata.get_mut(pattern)
    }
}

fn build(pattern: &[u8]) -> Option<Automaton> {
    let (tree, size) = pattern::parse(str::from_utf8(pattern).ok()?).ok()?;
    // The crate's own limit counts bytes of memory, which differ between computers.
    let config = Regex::config()
        .nfa_size_limit(None)
        .hybrid_cache_capacity(SEARCH_BYTES);
    let regex = Regex::builder()
        .configure(config)
        .build_from_hir(&tree)
        .ok()?;
    let cache = regex.create_cache();
    Some(Automaton { regex, cache, size })
}
