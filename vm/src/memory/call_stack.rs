//! The call stack of one lane: each caller's registers, and where it continues.
//!
//! A call pushes an entry: the registers below its base, then a mark with the return position and the base. The callee finds
//! its arguments from register 0 on, so a function names registers as a handler does, and code without calls pays nothing.
//! Each lane has its own stack, and return positions are compared like the targets of every jump.

use crate::base::barrier::opaque;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::fill_words;
use crate::base::trap::Trap;
use crate::program::instructions::REGISTERS;
use crate::seam::touch;

/// The open calls of a lane.
#[derive(Clone, Debug)]
pub(crate) struct CallStack {
    /// Entries up to `end`, then poison or what closed calls left.
    pub(crate) words: Vec<u64>,
    pub(crate) end: usize,
    pub(crate) depth: u64,
    /// The most words that were in use since the last reset.
    pub(crate) most: usize,
    pub(crate) poison: u64,
}

/// Copies word by word. Registers have just been written that way, and a wider read would have to wait for those writes.
#[inline(always)]
fn copy_registers(places: &mut [u64], words: &[u64]) {
    // In some builds `zip` stays a call, which keeps the instruction from ending in a jump.
    for index in 0..places.len().min(words.len()) {
        places[index] = opaque(words[index]);
    }
}

impl CallStack {
    /// No open calls; unused words hold `poison`.
    pub(crate) fn new(poison: u64) -> CallStack {
        CallStack {
            words: Vec::new(),
            end: 0,
            depth: 0,
            most: 0,
            poison,
        }
    }

    /// Whether no call is open.
    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.depth == 0
    }

    /// Where the callers go on, the last one first.
    pub(crate) fn returns(&self) -> Vec<u32> {
        let mut positions = Vec::new();
        touch(&self.end);
        let mut end = self.end;
        while let Some(mark) = end.checked_sub(1).and_then(|last| self.words.get(last)) {
            touch(mark);
            positions.push(*mark as u32);
            let entry = (mark >> 32) as usize + 1;
            end = end.saturating_sub(entry);
        }
        positions
    }

    #[cfg(pasc_probe)]
    pub(crate) fn visit(&mut self, v: &mut crate::seam::Visitor) {
        let CallStack {
            words,
            end,
            depth,
            most,
            poison,
        } = self;
        let used = (*most).min(words.len());
        v.slice("frames", &mut words[..used]);
        v.scalar("frames.end", end);
        v.scalar("frames.depth", depth);
        v.scalar("frames.most", most);
        v.scalar("frames.poison", poison);
    }

    /// Drops all calls; every word that was used becomes poison.
    #[inline(always)]
    pub(crate) fn reset(&mut self) {
        touch(&self.most);
        touch(&self.depth);
        touch(&self.end);
        if self.most > 0 {
            touch(&self.poison);
            let used = self.most.min(self.words.len());
            touch(&self.words[..used]);
            fill_words(&mut self.words[..used], self.poison);
            self.most = 0;
        }
        self.end = 0;
        self.depth = 0;
    }

    /// Whether a call with this base needs no more memory than there is, and is not too deep.
    #[inline(always)]
    pub(crate) fn has_room(&self, base: u8, limit: u64) -> bool {
        touch(&self.depth);
        touch(&self.end);
        let free = self.words.len().checked_sub(self.end);
        self.depth < limit && free.is_some_and(|free| free > usize::from(base))
    }

    /// Makes room for a call with this base.
    #[cold]
    #[inline(never)]
    pub(crate) fn make_room(&mut self, base: u8, limit: u64) -> Result<(), Stop> {
        if self.depth >= limit {
            return Err(Stop::error(ErrorCode::CallDepth));
        }
        // A counter that was hit must not ask the host for gigabytes.
        if self.end > self.words.len() {
            return Err(Trap::Address.into());
        }
        let length = (self.end + usize::from(base) + 1)
            .max(2 * self.words.len())
            .max(64);
        let more = length - self.words.len();
        if self.words.try_reserve_exact(more).is_err() {
            return Err(Stop::error(ErrorCode::OutOfMemory));
        }
        touch(&self.poison);
        self.words.resize(length, self.poison);
        Ok(())
    }

    /// Opens a call for which there is room: saves the registers below `base`, moves `arguments` of
    /// those from it on to the first ones, and notes that the caller goes on at `after`.
    #[inline(always)]
    pub(crate) fn call(
        &mut self,
        registers: &mut [u64; REGISTERS],
        (base, arguments): (u8, u8),
        after: u32,
    ) -> Result<(), Stop> {
        let count = usize::from(base);
        let free = self.words.get_mut(self.end..).ok_or(Trap::Address)?;
        let Some((saved, [mark, ..])) = free.split_at_mut_checked(count) else {
            return Err(Trap::Address.into());
        };
        touch(&registers[..count]);
        touch(&*saved);
        touch(mark);
        *mark = u64::from(after) | u64::from(base) << 32;
        touch(&self.most);
        self.end = self.end.wrapping_add(count + 1);
        self.depth = self.depth.wrapping_add(1);
        self.most = self.most.max(self.end);
        copy_registers(saved, &registers[..count]);
        // The verifier keeps the arguments within the registers.
        for index in 0..arguments {
            let argument = &registers[usize::from(base.wrapping_add(index))];
            touch(argument);
            registers[usize::from(index)] = opaque(*argument);
        }
        Ok(())
    }

    /// Closes the last call: the caller has its registers back. The entry's mark, which holds the
    /// position at which the caller goes on and the base of the call; [`NO_CALL`] if no call is open.
    /// One word, so that it stays in a machine register.
    #[inline(always)]
    pub(crate) fn leave(&mut self, registers: &mut [u64; REGISTERS]) -> u64 {
        touch(&self.end);
        touch(&self.depth);
        let last = self.end.wrapping_sub(1);
        let Some(mark) = self.words.get(last) else {
            return NO_CALL;
        };
        touch(mark);
        let mark = *mark;
        let start = last.wrapping_sub((mark >> 32) as usize);
        let (Some(entry), Some(depth)) = (self.words.get(start..last), self.depth.checked_sub(1))
        else {
            return NO_CALL;
        };
        let Some(place) = registers.get_mut(..entry.len()) else {
            return NO_CALL;
        };
        touch(entry);
        touch(&*place);
        copy_registers(place, entry);
        self.end = start;
        self.depth = depth;
        mark
    }

    /// Drops the last entry; the registers stay as they are. False if there is none.
    pub(crate) fn forget(&mut self) -> bool {
        touch(&self.end);
        touch(&self.depth);
        let last = self.end.wrapping_sub(1);
        let (Some(mark), Some(depth)) = (self.words.get(last), self.depth.checked_sub(1)) else {
            return false;
        };
        touch(mark);
        self.end = last.wrapping_sub((mark >> 32) as usize);
        self.depth = depth;
        true
    }
}

/// In place of an entry's mark: there is none, or it was damaged.
pub(crate) const NO_CALL: u64 = u64::MAX;

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_return_gives_the_caller_its_registers_back() {
        let mut calls = CallStack::new(1);
        let mut registers: [u64; REGISTERS] = std::array::from_fn(|index| index as u64);
        assert!(!calls.has_room(3, 2));
        calls.make_room(3, 2).unwrap();
        calls.call(&mut registers, (3, 2), 70).unwrap();
        assert_eq!(registers[..2], [3, 4]);
        registers[0..8].fill(99);
        assert!(calls.has_room(1, 2));
        calls.call(&mut registers, (1, 0), 80).unwrap();
        registers[0] = 5;
        assert_eq!(calls.leave(&mut registers), 80 | 1 << 32);
        assert_eq!(registers[0], 99);
        assert_eq!(calls.leave(&mut registers), 70 | 3 << 32);
        assert_eq!(registers[..4], [0, 1, 2, 99]);
        assert!(calls.is_empty());
    }

    #[test]
    fn words_that_were_used_become_poison_and_calls_without_room_are_refused() {
        let mut calls = CallStack::new(7);
        let mut registers = [5; REGISTERS];
        let none = calls.call(&mut registers, (2, 0), 1);
        assert_eq!(none, Err(Stop::trap(Trap::Address)));
        calls.make_room(2, 9).unwrap();
        calls.call(&mut registers, (2, 0), 1).unwrap();
        assert_eq!(calls.returns(), [1]);
        calls.reset();
        assert!(calls.is_empty() && calls.words.iter().all(|word| *word == 7));
    }

    #[test]
    fn calls_end_at_the_limit_and_returns_at_the_first_call() {
        let mut calls = CallStack::new(0);
        let mut registers = [0; REGISTERS];
        calls.make_room(0, 1).unwrap();
        calls.call(&mut registers, (0, 0), 1).unwrap();
        assert!(!calls.has_room(0, 1));
        let over = calls.make_room(0, 1);
        assert_eq!(over, Err(Stop::error(ErrorCode::CallDepth)));
        assert_ne!(calls.leave(&mut registers), NO_CALL);
        assert_eq!(calls.leave(&mut registers), NO_CALL);
    }
}
