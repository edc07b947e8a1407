//! Finds the variant or message that a value names, and remembers the answer.

use super::binding::{MAX_LEARNED_BYTES, MAX_LEARNED_NAMES};
use super::spellings::{Clash, FirstSpelling, Signature};
use crate::spelling::{cited, names};
use std::collections::HashMap;

/// It serves one file.
pub struct Choices {
    names: Vec<String>,
    spellings: Vec<FirstSpelling>,
    learned: HashMap<Box<str>, Option<usize>, foldhash::fast::RandomState>,
}

impl Choices {
    pub fn new<'n>(names: impl Iterator<Item = &'n str>) -> Choices {
        let names = Vec::from_iter(names.map(str::to_owned));
        Choices {
            spellings: names.iter().map(|_| FirstSpelling::default()).collect(),
            names,
            learned: HashMap::default(),
        }
    }

    /// The index of the name that `text` stands for.
    #[inline]
    pub fn choose(&mut self, text: &str, clash: &Clash) -> Result<Option<usize>, String> {
        match self.learned.get(text) {
            Some(index) => Ok(*index),
            None => self.learn(text, clash),
        }
    }

    fn learn(&mut self, text: &str, clash: &Clash) -> Result<Option<usize>, String> {
        let known = self.names.iter().map(String::as_str);
        let found = names::find(text, known, names::alike).map_err(|pair| {
            let [first, second] = pair.map(|index| &self.names[index]);
            format!("{} matches both `{first}` and `{second}`", cited(text))
        })?;
        if let Some(index) = found {
            self.spellings[index].note(text, Signature::of(text), &self.names[index], clash);
        }
        if self.learned.len() == MAX_LEARNED_NAMES {
            self.learned.clear();
        }
        if text.len() <= MAX_LEARNED_BYTES {
            self.learned.insert(text.into(), found);
        }
        Ok(found)
    }
}
