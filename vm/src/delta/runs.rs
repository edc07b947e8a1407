//! Words that follow each other, a page at a time.

use super::{Delta, PAGE_WORDS, Page};
use crate::fill::{copy_words, moved};

impl Delta {
    /// The page of an address, if a word was written to it.
    pub(crate) fn page(&self, address: u64) -> Option<&Page> {
        let index = *self.table.get((address / PAGE_WORDS) as usize)? as usize;
        let used = self.pages.get(..self.used)?;
        used.get(index.wrapping_sub(1))
    }

    /// Logs writes to words that follow each other, as [`Delta::set`] does one by one.
    pub(crate) fn set_words(&mut self, mut address: u64, mut words: &[u64]) {
        let pages = self.used + words.len() / PAGE_WORDS as usize;
        if pages > self.pages.capacity() {
            self.pages = moved(&self.pages, pages.max(2 * self.pages.len()), Page::moved);
        }
        while let Some(first) = words.first() {
            self.set(address, *first);
            let start = (address % PAGE_WORDS) as usize;
            let (run, rest) = words.split_at(words.len().min(PAGE_WORDS as usize - start));
            let index = self.table.get((address / PAGE_WORDS) as usize);
            let index = index.map_or(0, |index| *index as usize).wrapping_sub(1);
            let used = self.used;
            if let Some(page) = self.pages.get_mut(index).filter(|_| index < used) {
                page.written |= u64::MAX >> (PAGE_WORDS as usize - run.len()) << start;
                copy_words(&mut page.words[start..], run);
            }
            (address, words) = (address + run.len() as u64, rest);
        }
    }
}
