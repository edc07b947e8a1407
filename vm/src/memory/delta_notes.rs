//! Takes back the writes of a failed attempt. While an attempt is open, the log notes what each write replaces.

use super::delta::Delta;
use super::state::PAGE_WORDS;
use crate::seam::touch;

/// Notes up to this many words are never shortened.
const FEW_NOTES: usize = 16 << 10;

impl Delta {
    /// From now on the log notes what each write replaces: how much it noted so far, and the end of its pages.
    pub(crate) fn begin_notes(&mut self) -> [u64; 2] {
        touch(&self.unnoted_end);
        touch(&self.notes);
        touch(&self.pages_end);
        self.unnoted_end = 0;
        [self.notes.len() as u64, u64::from(self.pages_end)]
    }

    /// Forgets what was noted. Writes below `state_words` are not noted any more.
    pub(crate) fn end_notes(&mut self, state_words: u64) {
        touch(&self.unnoted_end);
        touch(&self.notes);
        self.unnoted_end = state_words;
        self.notes.clear();
        self.notes.shrink_to(super::local::KEPT_WORDS);
    }

    /// Notes what a write to the address is about to replace.
    #[cold]
    #[inline(never)]
    pub(crate) fn note(&mut self, address: u64) {
        let old = self.get(address);
        touch(&self.notes);
        let was_written = u64::from(old.is_some());
        self.notes
            .extend([address << 1 | was_written, old.unwrap_or(0)]);
    }

    /// Undoing the open attempt needs only the first note for each word. Drops the others from `noted` on, once they are the majority.
    #[inline]
    pub(crate) fn shorten_notes(&mut self, noted: usize) {
        if self.notes.len().saturating_sub(noted)
            > self
                .used
                .saturating_mul(4 * PAGE_WORDS as usize)
                .max(FEW_NOTES)
        {
            self.drop_repeated_notes(noted);
        }
    }

    #[cold]
    #[inline(never)]
    fn drop_repeated_notes(&mut self, noted: usize) {
        touch(self.notes.as_slice());
        let (mut seen, mut end) = (vec![0u64; self.used + 1], noted);
        for start in (noted..self.notes.len() - 1).step_by(2) {
            let address = self.notes[start] >> 1;
            let (page, bit) = (
                self.table.get((address / PAGE_WORDS) as usize),
                1 << (address % PAGE_WORDS),
            );
            let mask = page
                .filter(|page| **page != 0)
                .and_then(|page| seen.get_mut(*page as usize));
            if mask.is_none_or(|mask| std::mem::replace(mask, *mask | bit) & bit == 0) {
                self.notes.copy_within(start..start + 2, end);
                end += 2;
            }
        }
        self.notes.truncate(end);
    }

    /// Takes back all writes since so much was noted, when the pages ended there.
    pub(crate) fn undo(&mut self, noted: usize, pages_end: u32) {
        touch(&self.pages_end);
        self.pages_end = pages_end;
        touch(&self.notes);
        touch(self.notes.as_slice());
        while self.notes.len() > noted {
            let (Some(old), Some(place)) = (self.notes.pop(), self.notes.pop()) else {
                break;
            };
            match place & 1 {
                0 => self.unset(place >> 1),
                // The word has its page already. A damaged note must not make the log grow.
                _ if self.try_set(place >> 1, old) => {}
                _ => self.lose_write(),
            }
        }
    }

    /// Takes back the only write to an address. A page on which nothing is left is the last one.
    fn unset(&mut self, address: u64) {
        let number = (address / PAGE_WORDS) as usize;
        touch(&self.table);
        touch(&self.used);
        let Some(entry) = self.table.get_mut(number) else {
            return;
        };
        touch(entry);
        let index = (*entry as usize).wrapping_sub(1);
        let Some(page) = self.pages.get_mut(index) else {
            return;
        };
        let word = (address % PAGE_WORDS) as usize;
        touch(&page.written);
        touch(&page.words[word]);
        page.written &= !(1 << word);
        page.words[word] = self.poison;
        if page.written == 0 {
            *entry = 0;
            self.used = index;
        }
    }
}
