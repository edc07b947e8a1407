//! Repair and scrubbing: how a process survives damage to its state, and finds damage that no handler reads.
//!
//! After a trap that damaged state can cause, the process compares all pages, repairs those that differ, and tries once more.
//! `gate/repair.rs` decides what is right.

use super::{Failure, Mode, Process};
use crate::base::cores::on_each;
use crate::base::error::{Cause, Stop};
use crate::base::trap::Trap;
use crate::gate::repair::{self, Damage};
use crate::gate::{Gate, Outcome};
use crate::lane::inspect::owners;
use crate::memory::state::{ORDINAL, PAGE_WORDS, StateCopy};
use crate::process::Input;
use crate::seam::point;
use std::ops::Range;

/// How much damage a process remembers until the host takes it.
const MAX_KEPT: usize = 4096;

/// What a word of the state belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Owner {
    /// The machine's own words, such as the lists of its allocator.
    Machine,
    /// The variable with this name.
    Variable(String),
    /// No variable: the word is free.
    Free,
    /// One of these variables, which are too large to search, or none.
    OneOf(Vec<String>),
}

impl<M: Mode> Process<M> {
    /// From now on, keeps a checksum of each page of each copy, and repairs damaged state instead of trapping wherever they
    /// tell which copy is right. Has no effect on a process with only one copy.
    pub fn enable_repair(&mut self) {
        if let [a, b] = self.gate.parts_mut().1
            && !a.has_checksums()
        {
            on_each(|| a.add_checksums(), || b.add_checksums());
        }
    }

    /// How many pages of 512 bytes the state has.
    pub fn pages(&self) -> usize {
        let words = self.gate.parts().1.iter().map(|copy| copy.words().len());
        words.max().unwrap_or(0) / PAGE_WORDS as usize
    }

    /// Compares the copies of these pages, as far as they exist, and repairs or traps. Along with page 0, it compares the
    /// lanes' programs.
    pub fn scrub(&mut self, pages: Range<usize>) -> Result<(), Failure> {
        if self.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let pages = pages.start..pages.end.min(self.pages());
        let scrubbed = self.scrub_pages(pages);
        scrubbed.map_err(|stop| self.fail(stop))
    }

    fn scrub_pages(&mut self, pages: Range<usize>) -> Result<(), Stop> {
        point!("scrub", |v: &mut crate::seam::Visitor| {
            let (lanes, copies) = self.gate.parts_mut();
            crate::gate::stepped::visit_all(v, lanes, copies);
        });
        let ([a, b], [copy_a, copy_b]) = self.gate.parts() else {
            return Ok(());
        };
        if pages.start == 0 && !a.has_same_constants(b) {
            return Err(Trap::Constant.into());
        }
        if self.repairs() {
            return self.repair_where(pages, repair::is_sound).map(drop);
        }
        let words = pages.start * PAGE_WORDS as usize..pages.end * PAGE_WORDS as usize;
        match copy_a.words().get(words.clone()) == copy_b.words().get(words) {
            true => Ok(()),
            false => Err(Trap::State.into()),
        }
    }

    /// The damage that was found since the last call, or the first 4,096 words of it.
    pub fn take_damage(&mut self) -> Vec<Damage> {
        std::mem::take(&mut self.damage)
    }

    /// Finds what a word belongs to, by walking through the variables. Each walk ends after `steps`; a block takes about five.
    pub fn owner(&mut self, word: usize, steps: u64) -> Owner {
        let (lane, copy) = self.gate.first();
        match owners(lane, copy, word as u64, steps) {
            None => Owner::Machine,
            Some(Ok(name)) => Owner::Variable(name),
            Some(Err(unsearched)) if unsearched.is_empty() => Owner::Free,
            Some(Err(unsearched)) => Owner::OneOf(unsearched),
        }
    }

    /// Flips one bit of a checksum, as a fault would. False if there is no such checksum.
    pub fn flip_checksum(&mut self, copy: usize, page: usize, bit: u32) -> bool {
        let copy = self.gate.parts_mut().1.get_mut(copy);
        let page = copy.and_then(|copy| copy.page_mut(page));
        page.map(|(_, sum)| *sum ^= 1 << (bit % 64)).is_some()
    }

    pub(crate) fn repairs(&self) -> bool {
        self.gate.parts().1.iter().all(StateCopy::has_checksums)
    }

    /// Repairs the pages that fail a test. Returns whether there were any.
    fn repair_where(
        &mut self,
        pages: Range<usize>,
        is_good: impl Fn(&[StateCopy; 2], usize) -> bool,
    ) -> Result<bool, Stop> {
        let copies = self.gate.parts_mut().1.as_mut_array().ok_or(Trap::State)?;
        let mut has_repaired = false;
        for number in pages {
            if !is_good(copies, number) {
                // What stops the process comes last, and must be kept.
                self.damage.truncate(MAX_KEPT - 2 * PAGE_WORDS as usize);
                repair::repair(copies, number, &mut self.damage)?;
                has_repaired = true;
            }
        }
        Ok(has_repaired)
    }

    /// After a stop: repairs the damage that can have caused it, or returns the reason to give up.
    #[cold]
    pub(super) fn repair_after(&mut self, stop: Stop) -> Result<(), Stop> {
        let is_about_state = matches!(stop.cause(), Cause::Trap(Trap::State | Trap::Epoch));
        if !is_about_state || !self.repairs() {
            return Err(stop);
        }
        match self.repair_where(0..self.pages(), repair::is_equal)? {
            true => Ok(()),
            false => Err(stop),
        }
    }

    /// Handles an input again that has stopped, if the damage can be repaired.
    #[cold]
    #[inline(never)]
    pub(super) fn handle_again(&mut self, input: &Input, stop: Stop) -> Result<Outcome, Stop> {
        self.repair_after(stop)?;
        // The record and outputs of an input that was committed before the trap are lost.
        let is_committed = |copy: &StateCopy| copy.words()[ORDINAL as usize] == input.ordinal;
        if self.gate.parts().1.iter().any(is_committed) {
            return Err(stop);
        }
        self.out.clear();
        self.gate.handle(input, &mut self.out)
    }

    /// Reads the state, once more if that needs a repair.
    pub(super) fn repairing<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, Stop>,
    ) -> Result<T, Stop> {
        read(self).or_else(|stop| self.repair_after(stop).and_then(|()| read(self)))
    }

    /// A word that the machine keeps about its inputs and outputs. If the copies differ and cannot be repaired, the next input traps.
    #[inline]
    pub(super) fn bookkeeping(&mut self, address: u64) -> u64 {
        let word = |copy: &StateCopy| copy.words()[address as usize];
        if let [a, b] = self.gate.parts().1
            && word(a) != word(b)
            && self.repairs()
        {
            let _ = self.repair_where(0..1, repair::is_equal);
        }
        word(self.gate.first().1)
    }
}
