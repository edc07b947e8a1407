//! The undo-free log of writes of one lane.
//!
//! In: writes of words of the state while a handler runs. Out: the same words, in pages in the order
//! of their first write, to be compared with the other lane's log and applied to the lane's copy.
//! Until it is applied the state does not change; dropping the log is all that undoing takes.
//!
//! A page stands for 64 words of the state and says which of them were written. Reading and writing
//! a word costs two look-ups whatever the size of the state and of the log.

use super::checksum;
use super::state::{PAGE_WORDS, StateCopy};
use crate::base::barrier::opaque;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::fill::{copy_words, fill_words, lengthen, moved};
use crate::base::trap::Trap;
use crate::seam::{keeps, point, touch};

/// How many pages a log keeps for the next message, 528 KiB: a message that writes more asks for more.
const SPARE: usize = 1024;

/// How many pages a log has room for once it has more than one, 33 KiB: a loop in the memory of one lane that goes
/// some kilobytes too far does not come to what both lanes logged.
const ROOM: usize = 64;

/// The entries of the filter. Fault injection has few, so that pages share them in small programs too.
const FILTER: usize = if cfg!(pasc_probe) { 2 } else { 256 };

/// The epoch of a log that has lost a write. One stray store can make both logs lose the same one, so comparing them is not enough.
const INCOMPLETE: u64 = u64::MAX - 1;

/// Marks a page that is in use. If a loop overruns its buffer and wipes a page of both logs alike, only the missing mark shows it.
const SEAL: u32 = 0x5ea1_ed01;

/// Which message a log belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Stamp {
    /// The input's ordinal.
    pub(crate) ordinal: u64,
    /// The CRC of the input record.
    pub(crate) crc: u32,
}

/// The log.
#[derive(Clone, Debug)]
pub(crate) struct Delta {
    /// For each page of the state 1 + its index in `pages`, or 0.
    pub(crate) table: Vec<u32>,
    /// Pages in the order of their first write; those from `used` on are poisoned spares.
    pub(crate) pages: Vec<Page>,
    pub(crate) used: usize,
    /// Entry `n % FILTER` has a bit for each word of page `n` that may have been written.
    pub(crate) filter: [u64; FILTER],
    /// The number after that of the highest page.
    pub(crate) pages_end: u32,
    pub(crate) stamp: Stamp,
    pub(crate) epoch: u64,
    pub(crate) poison: u64,
    /// Writes from this address on are noted before they are logged: all while an attempt is open.
    pub(crate) unnoted_end: u64,
    /// For each such write the address and whether a word was logged there, then that word.
    pub(crate) notes: Vec<u64>,
}

impl Delta {
    /// An empty log whose unused words are `poison`.
    pub(crate) fn new(poison: u64) -> Delta {
        let stamp = Stamp::default();
        Delta {
            table: Vec::new(),
            pages: Vec::with_capacity(1),
            used: 0,
            filter: [0; FILTER],
            pages_end: 0,
            stamp,
            epoch: 0,
            poison,
            unnoted_end: 0,
            notes: Vec::new(),
        }
    }

    /// Starts the log of a message on a state of this epoch.
    pub(crate) fn open(&mut self, stamp: Stamp, epoch: u64) {
        self.forget();
        touch(&self.stamp);
        touch(&self.epoch);
        self.stamp = stamp;
        self.epoch = epoch;
    }

    /// Drops what was written, and gives back unusually many pages.
    #[inline]
    pub(crate) fn clear(&mut self) {
        self.forget();
        if self.pages.len() > SPARE {
            self.give_back();
        }
    }

    /// What was written becomes poison again.
    #[inline]
    fn forget(&mut self) {
        touch(&self.used);
        touch(&self.filter);
        touch(&self.pages_end);
        touch(&self.stamp);
        touch(&self.poison);
        touch(&self.table);
        touch(&self.pages);
        if self.used != 0 {
            self.clear_pages();
        }
        self.used = 0;
        self.pages_end = 0;
        self.stamp = Stamp::default();
    }

    #[inline(never)]
    fn clear_pages(&mut self) {
        for page in self.pages.iter_mut().take(self.used) {
            touch(page);
            let mut written = page.written;
            while written != 0 {
                page.words[written.trailing_zeros() as usize] = self.poison;
                written &= written - 1;
            }
            page.written = 0;
            touch(&self.filter);
            self.filter[page.number as usize % FILTER] = 0;
            if let Some(entry) = self.table.get_mut(page.number as usize) {
                touch(entry);
                *entry = 0;
            }
        }
    }

    /// Gives back the memory of pages that few messages need.
    #[cold]
    #[inline(never)]
    fn give_back(&mut self) {
        self.pages.truncate(SPARE);
        self.pages.shrink_to(SPARE);
    }

    /// The word that was written to the address, if one was.
    #[inline(always)]
    pub(crate) fn get(&self, address: u64) -> Option<u64> {
        if !self.may_have(address) {
            return None;
        }
        // The barrier keeps the work for a hit out of the path for a miss.
        self.find(opaque(address))
    }

    /// False only if nothing was written to the address.
    #[inline(always)]
    pub(crate) fn may_have(&self, address: u64) -> bool {
        touch(&self.filter);
        self.filter[(address / PAGE_WORDS) as usize % FILTER] & 1 << (address % PAGE_WORDS) != 0
    }

    #[inline(always)]
    fn find(&self, address: u64) -> Option<u64> {
        touch(&self.table);
        touch(&self.pages);
        touch(&self.used);
        let entry = self.table.get((address / PAGE_WORDS) as usize)?;
        touch(entry);
        let index = *entry;
        let index = (index as usize).wrapping_sub(1);
        // A spare page has no written word.
        let page = self.pages.get(index)?;
        let word = (address % PAGE_WORDS) as usize;
        touch(&page.written);
        touch(&page.words[word]);
        (page.written >> word & 1 == 1).then(|| page.words[word])
    }

    /// Logs a write. The caller has checked the address against the limit of the state.
    #[inline(never)]
    pub(crate) fn set(&mut self, address: u64, value: u64) {
        if !self.try_set(address, value) {
            self.set_with_room(address, value);
        }
    }

    /// The same as [`Delta::set`] without a call; false if the log would have to grow.
    #[inline(always)]
    pub(crate) fn try_set(&mut self, address: u64, value: u64) -> bool {
        touch(&self.table);
        touch(&self.pages);
        touch(&self.used);
        let Some(entry) = self.table.get((address / PAGE_WORDS) as usize) else {
            return false;
        };
        touch(entry);
        match *entry as usize {
            0 => return self.open_page(address, value),
            entry => self.set_in(entry - 1, address, value),
        }
        true
    }

    /// Logs a write to the page with this index.
    #[inline(always)]
    fn set_in(&mut self, index: usize, address: u64, value: u64) {
        let used = self.used;
        if let Some(page) = self.pages.get_mut(index).filter(|_| index < used) {
            let word = (address % PAGE_WORDS) as usize;
            touch(&page.written);
            touch(&page.words[word]);
            touch(&self.filter);
            self.filter[(address / PAGE_WORDS) as usize % FILTER] |= 1 << word;
            page.written |= 1 << word;
            page.words[word] = value;
        } else {
            self.lose_write();
        }
    }

    /// A fault has left the log without the page for a write. It can now neither agree with another log nor be applied.
    #[inline(always)]
    pub(super) fn lose_write(&mut self) {
        std::hint::cold_path();
        touch(&self.epoch);
        self.epoch = INCOMPLETE;
    }

    /// Opens the next page with this write; false if there is no room for it.
    #[inline(always)]
    fn open_page(&mut self, address: u64, value: u64) -> bool {
        let (number, word) = (address / PAGE_WORDS, (address % PAGE_WORDS) as usize);
        let index = self.used;
        let entry = self.table.get_mut(number as usize);
        let (Some(entry), Some(page)) = (entry, self.pages.get_mut(index)) else {
            return false;
        };
        touch(entry);
        touch(&self.filter);
        touch(&self.pages_end);
        touch(&page.number);
        touch(&page.seal);
        touch(&page.written);
        touch(&page.words[word]);
        page.number = number as u32;
        page.seal = SEAL;
        page.written = 1 << word;
        page.words[word] = value;
        *entry = index as u32 + 1;
        self.filter[number as usize % FILTER] |= 1 << word;
        self.pages_end = self.pages_end.max(number as u32 + 1);
        self.used = index + 1;
        true
    }

    #[cold]
    #[inline(never)]
    fn set_with_room(&mut self, address: u64, value: u64) {
        touch(&self.poison);
        let number = (address / PAGE_WORDS) as usize;
        if number >= self.table.len() {
            lengthen(&mut self.table, number + 1);
        }
        if self.used == self.pages.len() {
            if self.pages.len() == self.pages.capacity() {
                let room = (2 * self.pages.len()).max(ROOM);
                self.pages = moved(&self.pages, room, Page::moved);
            }
            let words = [self.poison; PAGE_WORDS as usize];
            self.pages.push(Page {
                number: 0,
                seal: 0,
                written: 0,
                words,
            });
        }
        if !self.open_page(address, value) {
            self.lose_write();
        }
    }

    /// Which message the log belongs to.
    pub(crate) fn stamp(&self) -> Stamp {
        touch(&self.stamp);
        self.stamp
    }

    /// The epoch of the state that the log follows on.
    pub(crate) fn epoch(&self) -> u64 {
        touch(&self.epoch);
        self.epoch
    }

    /// Says that all pages in use are looked at.
    #[inline]
    fn touch_pages(&self) {
        if cfg!(not(pasc_probe)) {
            return;
        }
        touch(&self.used);
        touch(&self.pages);
        for page in self.pages.iter().take(self.used) {
            touch(&page.number);
            touch(&page.seal);
            touch(&page.written);
            page.each_word(|word, _| touch(&page.words[word]));
        }
    }

    /// What was written, in the order of the first write of each page.
    pub(crate) fn pages(&self) -> impl Iterator<Item = &Page> {
        self.touch_pages();
        self.pages.iter().take(self.used)
    }

    /// The address after the highest page; that after the highest word written may be lower.
    pub(crate) fn pages_end(&self) -> u64 {
        touch(&self.pages_end);
        u64::from(self.pages_end) * PAGE_WORDS
    }

    /// The address after the highest one written; 0 for an empty log.
    pub(crate) fn end(&self) -> u64 {
        self.touch_pages();
        let end = |page: &Page| {
            u64::from(page.number) * PAGE_WORDS + 64 - u64::from(page.written.leading_zeros())
        };
        let used = self.pages.iter().take(self.used);
        used.map(end).max().unwrap_or(0)
    }

    /// Whether both logs hold the same places and values in the same order, for the same message.
    pub(crate) fn agrees_with(&self, other: &Delta) -> bool {
        for log in [self, other] {
            log.touch_pages();
            touch(&log.stamp);
            touch(&log.epoch);
        }
        let same = self.used == other.used
            && self.stamp == other.stamp
            && self.epoch == other.epoch
            && self.epoch != INCOMPLETE
            && self.pages.len() >= self.used
            && other.pages.len() >= other.used;
        if !same {
            return false;
        }
        let mut different = 0;
        let pairs = self.pages.iter().zip(&other.pages).take(self.used);
        for (index, (a, b)) in pairs.enumerate() {
            if !self.holds(index, a) {
                return false;
            }
            different |= a.difference(b);
        }
        different == 0
    }

    /// Whether the page at this index is sealed, and the table leads to it. This finds damage that is the same in both logs.
    #[inline(always)]
    fn holds(&self, index: usize, page: &Page) -> bool {
        touch(&self.table);
        self.table.get(page.number as usize).is_some_and(|entry| {
            touch(entry);
            *entry as usize == index + 1 && page.seal == SEAL
        })
    }

    /// Writes the log to the copy, advances the copy's epoch and consumes the log.
    ///
    /// Refuses, before it writes anything, a log of another message or epoch, and one that reaches
    /// beyond the copy.
    pub(crate) fn apply(&mut self, stamp: Stamp, copy: &mut StateCopy) -> Result<(), Stop> {
        self.apply_many(stamp, copy, 1)?;
        self.clear();
        Ok(())
    }

    /// The same for a log that has the writes of this many messages. It keeps its pages for the next batch.
    #[inline(always)]
    pub(crate) fn apply_many(
        &mut self,
        stamp: Stamp,
        copy: &mut StateCopy,
        messages: u64,
    ) -> Result<(), Stop> {
        touch(&self.stamp);
        if self.stamp != stamp && keeps(Check::Stamp) {
            return Err(Trap::Stamp.into());
        }
        touch(&self.epoch);
        if self.epoch != copy.epoch() && keeps(Check::ApplyEpoch) {
            return Err(Trap::Epoch.into());
        }
        let length = copy.words().len() as u64;
        if self.pages_end() > length && self.end() > length {
            return Err(Trap::Address.into());
        }
        match copy.has_checksums() {
            true => self.write_to::<true>(copy)?,
            false => self.write_to::<false>(copy)?,
        }
        copy.advance_epoch(messages);
        self.used = 0;
        self.forget();
        Ok(())
    }

    /// Moves each logged word to its place in the copy; what is left in the log is poison. A page of the
    /// log is a page of the copy. With `SUMS`, it updates the checksums.
    #[inline]
    #[cfg_attr(
        not(pasc_probe),
        expect(unused_mut, reason = "a fault can change them")
    )]
    fn write_to<const SUMS: bool>(&mut self, copy: &mut StateCopy) -> Result<(), Stop> {
        let mut index = 0;
        touch(&self.used);
        touch(&self.pages);
        let (pages, sums) = copy.pages_mut();
        while index < self.used {
            let Some(page) = self.pages.get_mut(index) else {
                return Err(Trap::Address.into());
            };
            touch(&page.seal);
            if page.seal != SEAL {
                return Err(Trap::Delta.into());
            }
            touch(&page.number);
            touch(&page.written);
            let mut number = page.number as usize;
            let mut written = page.written;
            let mut change = 0u64;
            if page.is_full() {
                let places = pages.get_mut(number).ok_or(Trap::Address)?;
                if SUMS {
                    change = checksum::of_replacement(places, &page.words);
                }
                copy_words(places, &page.words);
                fill_words(&mut page.words, self.poison);
                written = 0;
            }
            while written != 0 {
                let mut word = written.trailing_zeros() as usize;
                touch(&page.words[word]);
                let mut value = page.words[word];
                point!("apply", |v: &mut crate::seam::Visitor| {
                    v.side = crate::seam::visitor::SHARED;
                    v.local("apply.page", &mut index);
                    v.local("apply.base", &mut number);
                    v.local("apply.left", &mut written);
                    v.local("apply.word", &mut word);
                    v.local("apply.value", &mut value);
                    if SUMS {
                        v.local("apply.change", &mut change);
                    }
                });
                let place = pages.get_mut(number).and_then(|page| page.get_mut(word));
                let (Some(place), Some(logged)) = (place, page.words.get_mut(word)) else {
                    return Err(Trap::Address.into());
                };
                touch(place);
                if SUMS {
                    change = change.wrapping_add(checksum::change(word, *place, value));
                }
                *place = value;
                *logged = self.poison;
                written &= written.wrapping_sub(1);
            }
            if SUMS && let Some(sum) = sums.get_mut(number) {
                touch(sum);
                *sum = sum.wrapping_add(change);
            }
            page.written = 0;
            touch(&self.filter);
            self.filter[page.number as usize % FILTER] = 0;
            if let Some(entry) = self.table.get_mut(page.number as usize) {
                touch(entry);
                *entry = 0;
            }
            index += 1;
            touch(&self.used);
        }
        Ok(())
    }

    /// The page of an address, if a word was written to it.
    pub(crate) fn page(&self, address: u64) -> Option<&Page> {
        let index = *self.table.get((address / PAGE_WORDS) as usize)? as usize;
        let used = self.pages.get(..self.used)?;
        used.get(index.wrapping_sub(1))
    }

    /// Logs writes to words that follow each other, as [`Delta::set`] does one by one.
    #[inline(always)]
    pub(crate) fn set_words(&mut self, address: u64, words: &[u64]) {
        if (address % PAGE_WORDS) as usize + words.len() <= PAGE_WORDS as usize {
            self.set_run(address, words);
        } else {
            self.set_runs(address, words);
        }
    }

    #[inline(never)]
    fn set_runs(&mut self, mut address: u64, mut words: &[u64]) {
        let pages = self.used + words.len() / PAGE_WORDS as usize;
        if pages > self.pages.capacity() {
            self.pages = moved(&self.pages, pages.max(2 * self.pages.len()), Page::moved);
        }
        while !words.is_empty() {
            let (run, rest) = words.split_at(
                words
                    .len()
                    .min((PAGE_WORDS - address % PAGE_WORDS) as usize),
            );
            self.set_run(address, run);
            (address, words) = (address + run.len() as u64, rest);
        }
    }

    /// Logs writes to words of one page.
    #[inline(always)]
    fn set_run(&mut self, address: u64, run: &[u64]) {
        let [first, rest @ ..] = run else { return };
        self.set(address, *first);
        if rest.is_empty() {
            return;
        }
        let start = (address % PAGE_WORDS) as usize;
        let index = self.table.get((address / PAGE_WORDS) as usize);
        let index = index.map_or(0, |index| *index as usize).wrapping_sub(1);
        let used = self.used;
        if let Some(page) = self.pages.get_mut(index).filter(|_| index < used) {
            page.written |= u64::MAX >> (PAGE_WORDS as usize - run.len()) << start;
            self.filter[(address / PAGE_WORDS) as usize % FILTER] |= page.written;
            copy_words(&mut page.words[start..], run);
        } else {
            self.lose_write();
        }
    }
}

/// What was written of 64 words of the state.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    /// The first word's address divided by 64.
    pub(crate) number: u32,
    /// [`SEAL`], once the page is in use.
    pub(crate) seal: u32,
    /// Bit `i` is set if word `i` was written.
    pub(crate) written: u64,
    pub(crate) words: [u64; PAGE_WORDS as usize],
}

impl Page {
    /// The same page, word by word.
    fn moved(&self) -> Page {
        Page {
            number: opaque(u64::from(self.number)) as u32,
            seal: opaque(u64::from(self.seal)) as u32,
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
    fn difference(&self, other: &Page) -> u64 {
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

#[cfg(test)]
mod tests {
    use super::*;

    const STAMP: Stamp = Stamp { ordinal: 1, crc: 7 };

    fn log(writes: &[(u64, u64)]) -> Delta {
        let mut delta = Delta::new(!0);
        delta.open(STAMP, 0);
        writes
            .iter()
            .for_each(|(address, word)| delta.set(*address, *word));
        delta
    }

    #[test]
    fn a_read_sees_the_last_write_and_nothing_else() {
        let delta = log(&[(200, 1), (201, 2), (200, 3)]);
        assert_eq!(delta.get(200), Some(3));
        assert_eq!(delta.get(201), Some(2));
        assert_eq!(delta.get(202), None);
        assert_eq!(delta.get(1 << 40), None);
        assert_eq!(delta.end(), 202);
    }

    #[test]
    fn logs_that_differ_in_a_place_a_value_or_the_order_disagree() {
        let right = log(&[(200, 1), (900, 2)]);
        assert!(right.agrees_with(&log(&[(200, 1), (900, 2)])));
        assert!(!right.agrees_with(&log(&[(200, 1), (900, 3)])));
        assert!(!right.agrees_with(&log(&[(200, 1), (901, 2)])));
        assert!(!right.agrees_with(&log(&[(200, 1)])));
        assert!(!right.agrees_with(&log(&[(900, 2), (200, 1)])));
    }

    #[test]
    fn applying_twice_or_to_the_wrong_message_or_epoch_is_refused() {
        let mut copy = StateCopy::new(10, [1, 2], 0);
        let mut delta = log(&[(195, 5)]);
        assert_eq!(
            delta.apply(Stamp { ordinal: 2, crc: 7 }, &mut copy),
            Err(Trap::Stamp.into())
        );
        assert_eq!(copy.words()[195], 0);
        assert_eq!(delta.apply(STAMP, &mut copy), Ok(()));
        assert_eq!((copy.words()[195], copy.epoch()), (5, 1));
        assert_eq!(delta.apply(STAMP, &mut copy), Err(Trap::Stamp.into()));
        let mut late = log(&[(195, 6)]);
        assert_eq!(late.apply(STAMP, &mut copy), Err(Trap::Epoch.into()));
        assert_eq!(copy.words()[195], 5);
    }

    #[test]
    fn logs_that_lost_the_same_write_neither_agree_nor_apply() {
        let mut delta = log(&[(195, 5)]);
        delta.table[0] = 2;
        delta.set(5, 1);
        assert!(!delta.agrees_with(&delta.clone()));
        let applied = delta.apply(STAMP, &mut StateCopy::new(10, [1, 2], 0));
        assert_eq!(applied, Err(Trap::Epoch.into()));
    }

    #[test]
    fn logs_whose_pages_were_overwritten_alike_neither_agree_nor_apply() {
        for (address, poison) in [(5, 0), (195, 0), (5, !0), (195, !0)] {
            let mut delta = log(&[(address, 5)]);
            delta.pages[0] = Page {
                number: poison as u32,
                seal: poison as u32,
                written: poison,
                words: [poison; PAGE_WORDS as usize],
            };
            delta.set(address + 1, 6);
            assert!(!delta.agrees_with(&delta.clone()));
            let applied = delta.apply(STAMP, &mut StateCopy::new(10, [1, 2], 0));
            assert_eq!(applied, Err(Trap::Delta.into()));
        }
    }

    #[test]
    fn logs_whose_tables_were_overwritten_alike_do_not_agree() {
        let mut delta = log(&[(195, 5)]);
        delta.table.fill(0);
        assert!(!delta.agrees_with(&delta.clone()));
        delta.set(196, 6);
        assert!(!delta.agrees_with(&delta.clone()));
    }

    #[test]
    fn a_cleared_log_is_poison_again() {
        let mut delta = log(&[(200, 1), (300, 2)]);
        delta.clear();
        assert!(delta.pages().count() == 0 && delta.get(200).is_none());
        assert!(
            delta
                .pages
                .iter()
                .all(|page| page.words.iter().all(|word| *word == !0))
        );
    }

    #[test]
    fn a_log_keeps_few_pages_for_the_next_message() {
        let mut delta = Delta::new(!0);
        for message in 0..2 {
            delta.open(STAMP, message);
            let pages = 0..2 * SPARE as u64;
            pages.for_each(|page| delta.set(PAGE_WORDS * page, message));
            assert_eq!(delta.get(PAGE_WORDS), Some(message));
        }
        delta.clear();
        assert_eq!((delta.pages.len(), delta.get(PAGE_WORDS)), (SPARE, None));
        let poison = |page: &Page| page.written == 0 && page.words.iter().all(|word| *word == !0);
        assert!(delta.pages.capacity() < 2 * SPARE && delta.pages.iter().all(poison));
    }
}
