//! A page of a log.

use crate::exec::opaque;

/// The words of a page.
pub(crate) const PAGE_WORDS: u64 = 64;

/// What was written of 64 words of the state.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    /// The first word's address divided by 64.
    pub(crate) number: u32,
    /// Bit `i` is set if word `i` was written.
    pub(crate) written: u64,
    pub(crate) words: [u64; PAGE_WORDS as usize],
}

impl Page {
    /// The same page, word by word.
    pub(super) fn moved(&self) -> Page {
        Page {
            number: opaque(u64::from(self.number)) as u32,
            written: opaque(self.written),
            words: std::array::from_fn(|word| opaque(self.words[word])),
        }
    }

    /// The word that was written to an address of the page, if one was.
    #[inline]
    pub(crate) fn word(&self, address: u64) -> Option<u64> {
        let word = (address % PAGE_WORDS) as usize;
        (self.written >> word & 1 == 1).then(|| self.words[word])
    }

    /// Whether all words were written, so that they can be handled together. Fault injection always takes them one by one.
    #[inline]
    pub(crate) fn is_full(&self) -> bool {
        self.written == u64::MAX && !cfg!(pasc_probe)
    }

    /// Returns 0 if both pages have the same words in the same places.
    #[inline]
    pub(super) fn difference(&self, other: &Page) -> u64 {
        let mut different = u64::from(self.number ^ other.number) | (self.written ^ other.written);
        if self.is_full() {
            let pairs = self.words.iter().zip(&other.words);
            return pairs.fold(different, |all, (a, b)| all | (a ^ b));
        }
        self.each_word(|place, word| different |= word ^ other.words[place]);
        different
    }

    /// Calls `visit` for each written word: its place in the page, and the word.
    pub(crate) fn each_word(&self, mut visit: impl FnMut(usize, u64)) {
        let mut written = self.written;
        while written != 0 {
            let word = written.trailing_zeros() as usize;
            visit(word, self.words[word]);
            written &= written - 1;
        }
    }
}
