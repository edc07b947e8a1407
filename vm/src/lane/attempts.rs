//! Attempts: parts of a handler whose changes are undone if they fail.
//!
//! An attempt begins like a call: it saves registers on the call stack, with the place where control goes on if it fails. A
//! savepoint notes how far log and outbox are, and from then on the log keeps what each write replaces. To undo the
//! attempt is to take all of this back. Nothing is taken back of fuel and temporary memory, so a handler that fails
//! again and again ends like any other that runs too long.
//!
//! Each lane undoes its own attempts. Besides the instruction only an error that both lanes met leads there, and each
//! lane asks for its own note of that error ([`Lane::undo_failed_attempt`]).

use super::Lane;
use super::outbox::Outbox;
use crate::base::error::{ErrorCode, ErrorPlace, Stop};
use crate::base::trap::Trap;
use crate::memory::LANE;
use crate::memory::call_stack::NO_CALL;
use crate::memory::work::Work;
use crate::program::instructions::REGISTERS;
use crate::seam::touch;

/// The words of a savepoint: end and depth of the call stack, writes that the log noted and the end of its pages, frames in
/// the outbox, and what the lane's own memory saves.
const PARTS: usize = 9;

impl Work {
    /// Opens an attempt, whose entry is on top of the call stack.
    pub(crate) fn attempt(&mut self, outbox: &Outbox) {
        let [noted, pages_end] = self.delta.begin_notes();
        let local = self.local.begin_attempt();
        let calls = &self.local.calls;
        touch(&self.attempts);
        touch(&calls.end);
        touch(&calls.depth);
        let (end, depth, sent) = (calls.end as u64, calls.depth, outbox.len() as u64);
        self.attempts.extend([end, depth, noted, pages_end, sent]);
        self.attempts.extend(local);
    }

    /// Whether an open attempt has to catch the current error, so that the handler must not end with it.
    pub(crate) fn catches_error(&self) -> bool {
        touch(&self.attempts);
        touch(&self.error_place);
        !self.attempts.is_empty() && self.error_place.code != ErrorCode::OutOfFuel as u8
    }

    /// Closes the last attempt: its savepoint.
    fn close_attempt(&mut self) -> Result<[u64; PARTS], Stop> {
        touch(&self.attempts);
        touch(self.attempts.as_slice());
        let parts = self.attempts.last_chunk::<PARTS>().copied();
        self.attempts
            .truncate(self.attempts.len().saturating_sub(PARTS));
        parts.ok_or(Stop::trap(Trap::ControlFlow))
    }

    /// The last attempt succeeded: only one around it can undo what it did.
    pub(crate) fn keep(&mut self, state_words: u64) -> Result<(), Stop> {
        let [end, _, _, _, _, local @ ..] = self.close_attempt()?;
        self.local.end_attempt(local);
        let calls = &mut self.local.calls;
        touch(&calls.end);
        if calls.end as u64 != end || !calls.forget() {
            return Err(Trap::ControlFlow.into());
        }
        match self.attempts.last_chunk::<PARTS>() {
            Some(&[_, _, noted, ..]) => self.delta.shorten_notes(noted as usize),
            None => self.delta.end_notes(state_words),
        }
        Ok(())
    }

    /// Where the last attempt goes on if it fails, provided that it tracks the arena and has changed none of the older words.
    pub(crate) fn self_contained_attempt(&self) -> Option<u32> {
        touch(self.attempts.as_slice());
        touch(self.local.notes.as_slice());
        let (&[end, .., outer_start, noted, _], start) = (
            self.attempts.last_chunk::<PARTS>()?,
            self.local.untracked as u64,
        );
        let mut changed = self.local.notes.get(noted as usize..)?.iter().step_by(2);
        let mark = self.local.calls.words.get((end as usize).checked_sub(1)?)?;
        (start > outer_start && changed.all(|index| *index >= start)).then_some(*mark as u32)
    }

    /// Gives back what a self-contained attempt has allocated.
    pub(crate) fn free_attempt_memory(&mut self) {
        if let Some(&[.., noted, _]) = self.attempts.last_chunk::<PARTS>() {
            self.local.notes.truncate(noted as usize);
            self.local.recent.clear();
            self.local
                .held
                .forget_from(LANE | self.local.untracked as u64);
            self.local.drop_from(self.local.untracked);
        }
    }

    /// Without open attempts nothing has to be noted.
    fn end_notes(&mut self, state_words: u64) {
        if self.attempts.is_empty() {
            self.delta.end_notes(state_words);
        }
    }

    /// Undoes the last attempt: where control goes on.
    pub(crate) fn undo(
        &mut self,
        registers: &mut [u64; REGISTERS],
        outbox: &mut Outbox,
        state_words: u64,
    ) -> Result<u32, Stop> {
        let [end, depth, noted, pages_end, sent, local @ ..] = self.close_attempt()?;
        self.local.undo(local);
        self.local.recent.clear();
        self.local.end_attempt(local);
        let calls = &mut self.local.calls;
        touch(&calls.end);
        touch(&calls.depth);
        (calls.end, calls.depth) = (end as usize, depth);
        let mark = calls.leave(registers);
        if mark == NO_CALL {
            return Err(Trap::ControlFlow.into());
        }
        touch(&self.local.scratch);
        self.local.scratch.clear();
        self.delta.undo(noted as usize, pages_end as u32);
        outbox.shorten(sent as usize, self.delta.poison);
        self.end_notes(state_words);
        Ok(mark as u32)
    }
}

impl Lane {
    /// After an error in an attempt: undoes it, and tells where control goes on. `None` if no attempt is open, or if there
    /// is no fuel to go on with.
    pub(crate) fn undo_failed_attempt(&mut self) -> Result<Option<u32>, Stop> {
        if !self.work.catches_error() {
            return Ok(None);
        }
        let code = self.work.error_place.code;
        if code == 0 {
            // Control came here without an error.
            return Err(Trap::ControlFlow.into());
        }
        // An assertion has noted its own reason.
        let kind = ErrorCode::ALL.iter().find(|kind| **kind as u8 == code);
        if let Some(kind) = kind.filter(|kind| **kind != ErrorCode::Assertion) {
            self.work.note_reason(kind.text().as_bytes());
        }
        if kind.is_some_and(|kind| kind.is_limit()) {
            self.caught_limit = code;
        }
        self.work.error_place = ErrorPlace::default();
        let state_words = self.constants.limits.state_words;
        let to = self
            .work
            .undo(&mut self.registers, &mut self.outbox, state_words)?;
        // The region goes on, and does not begin once more.
        touch(&self.work.borders);
        self.work.borders = self.work.borders.wrapping_sub(1);
        Ok(Some(to))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::memory::delta::{Delta, Stamp};
    use crate::memory::local::LocalMemory;

    const STATE_WORDS: u64 = 10_000;

    fn begin(work: &mut Work, registers: &mut [u64; REGISTERS], to: u32, outbox: &Outbox) {
        let calls = &mut work.local.calls;
        if calls.words.is_empty() {
            calls.make_room(2, 9).unwrap();
        }
        calls.call(registers, (2, 0), to).unwrap();
        work.attempt(outbox);
    }

    fn work() -> Work {
        let mut delta = Delta::new(!0);
        delta.open(Stamp::default(), 0);
        delta.end_notes(STATE_WORDS);
        Work::new(LocalMemory::new(vec![0], !0), delta, 100)
    }

    fn write(work: &mut Work, address: u64, word: u64) {
        if address >= work.delta.unnoted_end {
            work.delta.note(address);
        }
        work.delta.set(address, word);
    }

    #[test]
    fn what_is_undone_was_never_there() {
        let (mut work, mut outbox) = (work(), Outbox::new());
        let mut registers = [7; REGISTERS];
        write(&mut work, 200, 1);
        let before = work.delta.clone();
        begin(&mut work, &mut registers, 50, &outbox);
        registers[..3].fill(8);
        for (address, word) in [(200, 2), (201, 3), (900, 4), (200, 5)] {
            write(&mut work, address, word);
        }
        let start = outbox.open([0; 3], [1, 1]);
        outbox.close(start);
        begin(&mut work, &mut registers, 60, &outbox);
        write(&mut work, 201, 6);
        // A call that the error left open is gone with the attempt.
        work.local.calls.make_room(1, 9).unwrap();
        work.local.calls.call(&mut registers, (1, 0), 70).unwrap();
        assert_eq!(work.undo(&mut registers, &mut outbox, STATE_WORDS), Ok(60));
        assert_eq!((work.delta.get(201), outbox.len()), (Some(3), 1));
        assert_eq!(work.undo(&mut registers, &mut outbox, STATE_WORDS), Ok(50));
        assert_eq!(registers[..4], [7, 7, 8, 7]);
        assert!(work.delta.agrees_with(&before) && outbox.len() == 0);
        assert_eq!(
            (work.delta.get(900), work.delta.unnoted_end),
            (None, STATE_WORDS)
        );
        assert!(work.local.calls.is_empty());
        let none = work.undo(&mut registers, &mut outbox, STATE_WORDS);
        assert_eq!(none, Err(Trap::ControlFlow.into()));
    }

    #[test]
    fn an_open_attempt_catches_every_error_except_the_end_of_fuel() {
        let mut work = work();
        work.error_place.code = ErrorCode::Assertion as u8;
        assert!(!work.catches_error());
        begin(&mut work, &mut [7; REGISTERS], 50, &Outbox::new());
        assert!(work.catches_error());
        work.error_place.code = ErrorCode::OutOfFuel as u8;
        assert!(!work.catches_error());
    }

    #[test]
    fn notes_do_not_grow_with_repeated_writes() {
        let (mut work, mut outbox, mut registers) = (work(), Outbox::new(), [7; REGISTERS]);
        write(&mut work, 200, 1);
        let before = work.delta.clone();
        begin(&mut work, &mut registers, 50, &outbox);
        for round in 0..100_000 {
            begin(&mut work, &mut registers, 60, &outbox);
            write(&mut work, 200 + round % 7 * 30, round);
            assert_eq!(work.keep(STATE_WORDS), Ok(()));
            assert!(work.delta.notes.len() < 20_000);
        }
        assert_eq!(work.undo(&mut registers, &mut outbox, STATE_WORDS), Ok(50));
        assert!(work.delta.agrees_with(&before));
    }

    #[test]
    fn a_damaged_note_spoils_the_log_instead_of_growing_it() {
        let (mut work, mut outbox, mut registers) = (work(), Outbox::new(), [7; REGISTERS]);
        write(&mut work, 200, 1);
        begin(&mut work, &mut registers, 50, &outbox);
        write(&mut work, 200, 2);
        work.delta.notes[0] ^= 1 << 62;
        assert_eq!(work.undo(&mut registers, &mut outbox, STATE_WORDS), Ok(50));
        assert!(!work.delta.agrees_with(&work.delta.clone()));
    }

    #[test]
    fn an_attempt_that_succeeded_is_undone_with_the_one_around_it() {
        let (mut work, mut outbox) = (work(), Outbox::new());
        let mut registers = [7; REGISTERS];
        begin(&mut work, &mut registers, 50, &outbox);
        begin(&mut work, &mut registers, 60, &outbox);
        write(&mut work, 300, 1);
        assert_eq!(work.keep(STATE_WORDS), Ok(()));
        assert_eq!(work.delta.get(300), Some(1));
        assert_eq!(work.undo(&mut registers, &mut outbox, STATE_WORDS), Ok(50));
        assert_eq!((work.delta.get(300), work.delta.used), (None, 0));
    }
}
