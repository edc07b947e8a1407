//! The memory as one lane sees it while it handles a message.
//!
//! One address space: an address with its top bit clear names a word of the state, one with its top
//! bit set a word of the lane's own memory. Reads of the state see the lane's log before the lane's
//! copy; a lane compares every word that it reads from its copy with the other copy, before the word
//! can leave. Every word of the state counts as a variable: lengths, discriminants, links
//! and list heads as well as what the program put there.

pub(crate) mod call_stack;
pub(crate) mod checksum;
pub(crate) mod delta;
mod delta_notes;
pub(crate) mod fuel;
pub(crate) mod heap;
pub(crate) mod held;
mod instances;
pub(crate) mod local;
pub(crate) mod merge;
pub(crate) mod patterns;
#[cfg(pasc_threaded)]
mod quick;
pub(crate) mod recent;
pub mod reclaim;
mod role;
mod spans;
pub(crate) mod state;
mod tracking;
mod view;
pub(crate) mod work;
mod zones;

pub use crate::program::abi::LANE;
#[cfg(pasc_threaded)]
pub(crate) use role::Paired;
pub(crate) use role::{First, Role, Second, Single, Survey};
pub(crate) use view::Memory;

use crate::base::barrier::{keep_loop, opaque, prefetch};
use crate::base::check::Check;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::{copy_words, fill_words};
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::program::signature;
use crate::seam::{keeps, point, seen, tick, touch};
use delta::Delta;
use state::PAGE_WORDS;
use work::Work;

/// The address `offset` words after `base`. A corrupted base wraps and fails its next use.
#[inline]
pub(crate) fn at(base: u64, offset: u64) -> u64 {
    base.wrapping_add(offset)
}

impl<R: Role> Memory<'_, R> {
    /// The word at an address.
    #[inline(always)]
    pub(crate) fn read(&self, address: u64) -> Result<u64, Stop> {
        #[cfg(pasc_threaded)]
        if let Some(word) = self.peek(address) {
            return Ok(word);
        }
        self.read_any(address)
    }

    /// Like [`Memory::read`], for a word that the log is likely to have.
    #[inline(always)]
    pub(crate) fn read_written(&self, address: u64) -> Result<u64, Stop> {
        #[cfg(pasc_threaded)]
        if let Some(word) = self.peek_state(address) {
            return Ok(word);
        }
        self.read_any(address)
    }

    #[cfg_attr(pasc_threaded, inline(never))]
    #[cfg_attr(not(pasc_threaded), inline)]
    fn read_any(&self, address: u64) -> Result<u64, Stop> {
        #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
        let mut word = if address & LANE == 0 {
            match self.work.delta.get(address) {
                Some(word) => word,
                None => self.read_copies(address)?,
            }
        } else {
            self.read_lane(address)?
        };
        point!("read", |v: &mut crate::seam::Visitor| {
            v.side = R::SIDE;
            v.local("value.read", &mut word);
        });
        Ok(word)
    }

    #[inline(always)]
    fn read_lane(&self, address: u64) -> Result<u64, Stop> {
        let index = (address ^ LANE) as usize;
        self.work.local.touch_bounds();
        if index >= self.work.local.top {
            return Err(Trap::Address.into());
        }
        let word = self.work.local.words.get(index).ok_or(Trap::Address)?;
        touch(word);
        Ok(*word)
    }

    /// The word of the state at an address as it was before the message.
    #[inline(always)]
    pub(crate) fn read_copies(&self, address: u64) -> Result<u64, Stop> {
        let [own, other] = self.copies();
        let Some(own) = own.get(address as usize) else {
            return Err(Trap::Address.into());
        };
        touch(own);
        let own = seen(own);
        if R::HARDENED {
            // The barrier keeps the compiler from taking the compared word for the lane's own.
            let Some(other) = other.get(opaque(address) as usize) else {
                return Err(Trap::State.into());
            };
            touch(other);
            if own != seen(other) && keeps(Check::StateRead) {
                return Err(Trap::State.into());
            }
        }
        Ok(own)
    }

    /// A word that may be outdated or damaged, and so may only choose what to prefetch.
    #[inline(always)]
    pub(crate) fn guess(&self, address: u64) -> u64 {
        let words = match address & LANE {
            0 => self.copies()[0],
            _ => &self.work.local.words,
        };
        words
            .get((address & !LANE) as usize)
            .map_or(0, |word| *word)
    }

    /// Starts fetching a word that will soon be needed, in both copies, so that several cache misses overlap.
    #[inline(always)]
    pub(crate) fn prefetch(&self, address: u64) {
        if address & LANE != 0 {
            return prefetch(&self.work.local.words, address ^ LANE);
        }
        let [own, other] = self.copies();
        prefetch(own, address);
        if R::HARDENED {
            prefetch(other, address);
        }
    }

    /// Like [`Memory::prefetch`], for a word that will be written. The log's table has an entry for each page of the state.
    #[inline(always)]
    pub(crate) fn prefetch_for_write(&self, address: u64) {
        self.prefetch(address);
        prefetch(&self.work.delta.table, (address & !LANE) / PAGE_WORDS);
    }

    /// Changes the word at an address: of the state in the log, of the lane at once.
    #[inline(always)]
    #[cfg_attr(
        not(pasc_probe),
        expect(unused_mut, reason = "a fault can change them")
    )]
    pub(crate) fn write(&mut self, mut address: u64, mut word: u64) -> Result<(), Stop> {
        point!("write", |v: &mut crate::seam::Visitor| {
            v.side = R::SIDE;
            v.local("address.write", &mut address);
            v.local("value.write", &mut word);
            crate::seam::Visit::visit(&mut self.work, v);
            crate::seam::session::overlay(self.copies()[0], v, R::SIDE);
            if R::HARDENED {
                crate::seam::session::overlay(self.copies()[1], v, 1 - R::SIDE);
            }
        });
        if R::SURVEYS {
            return Ok(());
        }
        #[cfg(pasc_threaded)]
        return match self.poke_lane(address, word) {
            Some(()) => Ok(()),
            None => self.write_state(address, word),
        };
        #[cfg(not(pasc_threaded))]
        self.write_any(address, word)
    }

    /// Most writes that come here only add a word to the log, for which no register has to be saved.
    #[cfg(pasc_threaded)]
    #[inline(never)]
    fn write_state(&mut self, address: u64, word: u64) -> Result<(), Stop> {
        match self.poke_state(address, word) {
            Some(()) => Ok(()),
            None => self.write_any(address, word),
        }
    }

    #[cfg_attr(pasc_threaded, inline(never))]
    #[cfg_attr(not(pasc_threaded), inline)]
    fn write_any(&mut self, address: u64, word: u64) -> Result<(), Stop> {
        self.tally(word);
        if address & LANE == 0 {
            touch(&self.work.delta.unnoted_end);
            if address == 0 || address >= self.work.delta.unnoted_end {
                self.note_writes(address, 1)?;
            }
            self.work.delta.set(address, word);
            self.charge_writes(1);
            return Ok(());
        }
        let index = (address ^ LANE) as usize;
        self.work.local.touch_bounds();
        if index < self.work.local.untracked || index >= self.work.local.top {
            self.note_lane_writes(index, 1)?;
        }
        match self.work.local.words.get_mut(index) {
            Some(place) => {
                touch(place);
                *place = word;
            }
            None => return Err(Trap::Address.into()),
        }
        Ok(())
    }

    /// Adds a word that the lane stores to [`Work::tally`].
    #[inline(always)]
    pub(crate) fn tally(&mut self, word: u64) {
        if R::HARDENED {
            touch(&self.work.tally);
            self.work.tally = signature::step(self.work.tally, word);
        }
    }

    /// Takes `steps` from the fuel.
    #[inline]
    pub(crate) fn charge(&mut self, steps: u64) -> Result<(), Stop> {
        tick()?;
        self.work.fuel.pay(steps).ok_or(ErrorCode::OutOfFuel.into())
    }

    /// The address of `size` new words in the arena, all 0.
    #[inline]
    pub(crate) fn alloc_arena(&mut self, size: u64) -> Result<u64, Stop> {
        let (address, words) = self.take_arena(size)?;
        fill_words(words, 0);
        Ok(address)
    }

    /// `size` new words in the arena, which the caller writes all: their address, and they.
    #[inline(always)]
    pub(crate) fn take_arena(&mut self, size: u64) -> Result<(u64, &mut [u64]), Stop> {
        self.charge(1 + size / 8)?;
        touch(&self.untouched_limits().temporary_words);
        let limit = self.untouched_limits().temporary_words;
        #[cfg(pasc_probe)]
        let before = self.work.local.words.len();
        let start = self.work.local.take(size, limit)?;
        self.tally(start as u64);
        #[cfg(pasc_probe)]
        if self.work.local.words.len() != before {
            point!("grown", |v: &mut crate::seam::Visitor| {
                v.side = R::SIDE;
                crate::seam::Visit::visit(&mut self.work, v);
            });
        }
        let words = &mut self.work.local;
        let block = words
            .words
            .get_mut(start..start.wrapping_add(size as usize));
        let block = block.ok_or(Stop::trap(Trap::Address))?;
        touch(block);
        Ok((LANE | start as u64, block))
    }

    /// The words of a block in the lane's own memory.
    #[inline]
    pub(crate) fn lane_block(&self, address: u64, size: u64) -> Result<&[u64], Stop> {
        self.work.local.block(address, size)
    }

    /// The addresses of what the lane works on, and of its state copy.
    #[inline]
    pub(crate) fn bases(&self) -> [usize; 2] {
        [
            std::ptr::from_ref::<Work>(&self.work).addr(),
            self.copies()[0].as_ptr().addr(),
        ]
    }

    /// Room for work that is no part of any value. Who pushes takes away again.
    pub(crate) fn scratch(&mut self) -> &mut Vec<u64> {
        touch(&self.work.local.scratch);
        touch(self.work.local.scratch.as_slice());
        &mut self.work.local.scratch
    }

    /// The limits of the process.
    #[inline(always)]
    pub(crate) fn limits(&self) -> &Limits {
        touch(self.untouched_limits());
        self.untouched_limits()
    }
}

/// What writing a word to the state costs in instructions: it is logged, compared and applied, and with a large
/// state it is seldom in the processor's cache.
const WRITE_FUEL: u64 = 8;

/// The words in a line of the processor's cache.
pub(crate) const LINE_WORDS: u64 = 8;

/// How many words [`Memory::move_words`] takes at once.
const RUN: usize = 32;

/// Copying runs of words, page by page of the log. Fault injection copies word by word instead, so that a fault can
/// hit each one.
impl<R: Role> Memory<'_, R> {
    /// Takes fuel for words that are written to the state. If too little is left, the next charge fails: the
    /// machine itself writes there after the handler has ended.
    #[inline(always)]
    fn charge_writes(&mut self, count: u64) {
        self.work.fuel.drain(WRITE_FUEL * count);
    }

    /// What is asked before writes that the log has to note, or that go nowhere.
    #[cold]
    #[inline(never)]
    fn note_writes(&mut self, start: u64, count: u64) -> Result<(), Stop> {
        touch(&self.untouched_limits().state_words);
        let end = start.saturating_add(count);
        if start == 0 || end > self.untouched_limits().state_words {
            return Err(Trap::Address.into());
        }
        if !self.work.attempts.is_empty() {
            (start..end).for_each(|address| self.work.delta.note(address));
        }
        Ok(())
    }

    /// Copies words that do not overlap.
    #[inline(always)]
    pub(crate) fn copy_words(&mut self, from: u64, to: u64, count: u64) -> Result<(), Stop> {
        match (from & LANE, to & LANE) {
            _ if count == 1 => self.write(to, self.read(from)?),
            (0, LANE) if !cfg!(pasc_probe) => self.load_words(from, to, count),
            (LANE, 0) if !cfg!(pasc_probe) => self.store_words(from, to, count),
            _ => self.move_words(from, to, count),
        }
    }

    /// Copies words that may overlap.
    #[inline]
    pub(crate) fn move_words(&mut self, from: u64, to: u64, count: u64) -> Result<(), Stop> {
        if count > 2 && !cfg!(pasc_probe) {
            return self.move_runs(from, to, count);
        }
        for step in 0..count {
            let index = if to > from { count - 1 - step } else { step };
            let word = self.read(at(from, index))?;
            self.write(at(to, index), word)?;
        }
        Ok(())
    }

    #[inline(never)]
    fn move_runs(&mut self, from: u64, to: u64, count: u64) -> Result<(), Stop> {
        if from & to & LANE != 0 && from.abs_diff(to) >= count {
            let (words, places) = self.lane_words_mut(from, count, to, count)?;
            copy_words(places, words);
            return Ok(());
        }
        if from & !to & LANE != 0 {
            return self.store_words(from, to, count);
        }
        let mut buffer = [0; RUN];
        let mut left = count;
        while left > 0 {
            let run = &mut buffer[..left.min(RUN as u64) as usize];
            let size = run.len() as u64;
            let offset = if to > from { left - size } else { count - left };
            let (from, to) = (at(from, offset), at(to, offset));
            if from & LANE == 0 {
                self.read_words(from, run)?;
            } else {
                copy_words(run, self.work.local.block(from, size)?);
            }
            if to & LANE == 0 {
                self.write_words(to, run)?;
            } else {
                self.prepare_lane_writes(to, size)?;
                copy_words(self.work.local.block_mut(to, size)?, run);
            }
            left -= size;
        }
        Ok(())
    }

    /// Changes words of the state from an address on.
    #[inline]
    pub(crate) fn write_words(&mut self, to: u64, words: &[u64]) -> Result<(), Stop> {
        if cfg!(pasc_probe) {
            return (to..)
                .zip(words)
                .try_for_each(|(address, word)| self.write(address, *word));
        }
        self.prepare_writes(to, words.len() as u64)?;
        self.work.delta.set_words(to, words);
        Ok(())
    }

    /// Sets words of the state to 0.
    pub(crate) fn write_zeros(&mut self, to: u64, count: u64) -> Result<(), Stop> {
        // Each lane makes its own zeros, because a flipped bit in a constant would reach both.
        let zeros = [opaque(0); RUN / 2];
        (0..count).step_by(zeros.len()).try_for_each(|done| {
            self.write_words(
                at(to, done),
                &zeros[..zeros.len().min((count - done) as usize)],
            )
        })
    }

    /// Fills `places` with the words of the state from an address on.
    pub(crate) fn read_words(&self, from: u64, places: &mut [u64]) -> Result<(), Stop> {
        if !cfg!(pasc_probe) {
            return load::<R>(self.copies(), &self.work.delta, from, places);
        }
        for (place, offset) in places.iter_mut().zip(0..) {
            *place = self.read(at(from, offset))?;
        }
        Ok(())
    }

    /// From the state to the lane.
    fn load_words(&mut self, from: u64, to: u64, count: u64) -> Result<(), Stop> {
        self.prepare_lane_writes(to, count)?;
        let copies = self.copies();
        let places = self.work.local.block_mut(to, count)?;
        load::<R>(copies, &self.work.delta, from, places)
    }

    /// Checks, notes and charges writes to a run of words of the state.
    #[inline]
    fn prepare_writes(&mut self, to: u64, count: u64) -> Result<(), Stop> {
        if to == 0 || to.saturating_add(count) > self.work.delta.unnoted_end {
            self.note_writes(to, count)?;
        }
        self.charge_writes(count);
        Ok(())
    }

    /// From the lane to the log.
    fn store_words(&mut self, from: u64, to: u64, count: u64) -> Result<(), Stop> {
        self.prepare_writes(to, count)?;
        let words = self.work.local.block(from, count)?;
        self.work.delta.set_words(to, words);
        Ok(())
    }
}

/// Fills `places` with the words of the state from an address on, as the lane sees them.
#[inline]
fn load<R: Role>(
    [own, other]: [&[u64]; 2],
    delta: &Delta,
    mut address: u64,
    mut places: &mut [u64],
) -> Result<(), Stop> {
    while !places.is_empty() {
        let here = (PAGE_WORDS - address % PAGE_WORDS).min(places.len() as u64);
        let (run, rest) = places.split_at_mut(here as usize);
        match delta.page(address) {
            None => compared::<R>(own, other, address, run)?,
            Some(page) => {
                for (index, place) in (address..).zip(run) {
                    match page.word(index) {
                        Some(word) => *place = word,
                        None => compared::<R>(own, other, index, std::slice::from_mut(place))?,
                    }
                }
            }
        }
        (places, address) = (rest, address + here);
    }
    Ok(())
}

/// The words of the state from an address on as they were before the message, which both copies agree on.
#[inline]
fn compared<R: Role>(
    own: &[u64],
    other: &[u64],
    address: u64,
    places: &mut [u64],
) -> Result<(), Stop> {
    let count = places.len();
    let run = |start: u64| start as usize..(start as usize).saturating_add(count);
    let own = own.get(run(address)).ok_or(Trap::Address)?;
    if !R::HARDENED {
        copy_words(places, own);
        return Ok(());
    }
    let other = other.get(run(opaque(address))).ok_or(Trap::State)?;
    // The copy is what gets compared, so the compiler cannot take the other lane's words for it.
    copy_words(places, own);
    keep_loop();
    let pairs = places.iter().zip(other);
    let different = pairs.fold(0, |all, (word, other)| all | word ^ other);
    match different {
        0 => Ok(()),
        _ => Err(Trap::State.into()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::memory::delta::Stamp;
    use crate::memory::local::LocalMemory;
    use crate::memory::state::StateCopy;

    struct Parts {
        work: Work,
        limits: Limits,
    }

    fn parts() -> Parts {
        let mut delta = Delta::new(0);
        delta.open(Stamp::default(), 0);
        let limits = Limits {
            temporary_words: 4,
            state_words: 100,
            ..Limits::default()
        };
        Parts {
            work: Work::new(LocalMemory::new(vec![0, 7], 0), delta, 100),
            limits,
        }
    }

    impl Parts {
        fn memory<'m, R: Role>(
            &'m mut self,
            own: &'m StateCopy,
            other: &'m StateCopy,
        ) -> &'m mut Memory<'m, R> {
            Memory::new(&mut self.work, &self.limits, own, other)
        }
    }

    fn state(words: &[u64]) -> StateCopy {
        StateCopy::from_words(words.to_vec())
    }

    #[test]
    fn a_lane_traps_on_a_word_that_differs_between_the_copies() {
        let (own, other) = (state(&[0, 5, 6]), state(&[0, 5, 7]));
        let trap = Err(Stop::trap(Trap::State));
        assert_eq!(parts().memory::<First>(&own, &other).read(1), Ok(5));
        assert_eq!(parts().memory::<First>(&own, &other).read(2), trap);
        assert_eq!(parts().memory::<Second>(&other, &own).read(1), Ok(5));
        assert_eq!(parts().memory::<Second>(&other, &own).read(2), trap);
        assert_eq!(parts().memory::<Single>(&own, &other).read(2), Ok(6));
    }

    #[test]
    fn a_written_word_is_read_from_the_log_and_the_state_stays() {
        let mut parts = parts();
        let own = state(&[0, 5]);
        let memory = parts.memory::<First>(&own, &own);
        memory.write(1, 9).unwrap();
        assert_eq!(memory.read(1), Ok(9));
    }

    #[test]
    fn addresses_outside_of_the_memory_trap_and_the_fixed_area_is_not_written() {
        let mut parts = parts();
        let own = state(&[0; 3]);
        let memory = parts.memory::<First>(&own, &own);
        let trap = Stop::trap(Trap::Address);
        assert_eq!(memory.read(64), Err(trap));
        assert_eq!(memory.read(LANE - 1), Err(trap));
        assert_eq!(memory.read(LANE | 2), Err(trap));
        assert_eq!(memory.read(LANE | 1), Ok(7));
        assert_eq!(memory.write(LANE | 1, 8), Err(trap));
        assert_eq!(memory.write(0, 8), Err(trap));
        assert_eq!(memory.write(100, 8), Err(trap));
    }

    #[test]
    fn the_arena_ends_at_its_limit() {
        let mut parts = parts();
        let own = state(&[0; 3]);
        let memory = parts.memory::<First>(&own, &own);
        assert_eq!(memory.alloc_arena(4), Ok(LANE | 2));
        assert_eq!(
            memory.alloc_arena(1),
            Err(Stop::error(ErrorCode::ArenaFull))
        );
    }

    const LENGTH: u64 = 200;

    #[test]
    fn runs_are_copied_as_their_words_are_read_and_written() {
        let state = StateCopy::from_words((0..LENGTH).map(|word| 1000 + word).collect());
        let mut damaged: Vec<u64> = state.words().to_vec();
        damaged[150] ^= 1;
        let damaged = StateCopy::from_words(damaged);
        let mut delta = Delta::new(0);
        delta.open(Stamp::default(), 0);
        let mut work = Work::new(LocalMemory::new(vec![0], 0), delta, 10_000);
        let limits = Limits::default();
        let memory = Memory::<First>::new(&mut work, &limits, &state, &state);
        let lane = memory.alloc_arena(2 * LENGTH).unwrap();
        for index in 0..90 {
            memory.write(at(lane, index), index).unwrap();
        }
        // The log has some words of the first two pages, and words behind the end of the state.
        for (to, count) in [(60, 10), (70, 0), (LENGTH - 5, 90)] {
            memory.copy_words(lane, to, count).unwrap();
        }
        for (from, count) in [(1, 1), (0, 64), (59, 100), (3, LENGTH + 80)] {
            memory.copy_words(from, at(lane, 100), count).unwrap();
            for index in 0..count {
                let copied = memory.read(at(lane, 100 + index)).unwrap();
                assert_eq!(copied, memory.read(from + index).unwrap());
            }
        }
        assert_eq!(memory.read(61), Ok(1));
        assert_eq!(memory.read(70), Ok(1070));
        let memory = Memory::<First>::new(&mut work, &limits, &state, &damaged);
        assert_eq!(memory.copy_words(100, lane, 50), Ok(()));
        let different = memory.copy_words(101, lane, 50);
        assert_eq!(different, Err(Trap::State.into()));
        let outside = memory.copy_words(LENGTH + 80, lane, 50);
        assert_eq!(outside, Err(Trap::Address.into()));
    }
}
