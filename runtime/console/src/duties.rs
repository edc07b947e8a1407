//! Keeps a flipped bit from ending a command with exit code 0 before its work is done.
//!
//! At the start, each side reads from its own arguments what the command owes. It ticks a duty off only once it has seen the outcome
//! itself. The process [exits](crate::exit::end) 0 only if neither side has a duty left.

use crate::exit::{Code, Failed};
use pasc_host::guard::{Damaged, both};
use std::sync::atomic::{AtomicU8, Ordering::SeqCst};

#[derive(Clone, Copy, PartialEq)]
#[repr(u8)]
pub enum Duty {
    /// The results and the state of a run are in place.
    Results = 1,
    /// A run has ended well, and all its output has left.
    Run = 2,
    /// A command has done its work on a history.
    History = 4,
    /// A history starts after the runs that it is to forget.
    Forgetting = 8,
    /// The copies that no run needs are gone.
    Pruning = 16,
    /// The file of `--outcome` is in place.
    Outcome = 32,
}

static OPEN: [AtomicU8; 2] = [const { AtomicU8::new(0) }; 2];

/// Replaces the duties of each side by those that it names.
pub fn assign(of_side: impl Fn(usize) -> Vec<Duty>) {
    both(|side| {
        let all = of_side(side)
            .into_iter()
            .fold(0, |all, duty| all | duty as u8);
        OPEN[side].store(all, SeqCst);
    });
}

pub fn tick_off(side: usize, duty: Duty) {
    OPEN[side].fetch_and(!(duty as u8), SeqCst);
}

/// Each side ticks a duty off if it finds that done, or finds that there is nothing to do.
pub fn tick_off_if(duty: Duty, mut is_done: impl FnMut(usize) -> bool) {
    both(|side| {
        if is_done(side) {
            tick_off(side, duty);
        }
    });
}

pub(crate) fn are_done(side: usize) -> bool {
    OPEN[side].load(SeqCst) == 0
}

pub(crate) fn neglected() -> Failed {
    Damaged("the exit code").into()
}

/// The exit code of a command that has only its outcome left to write.
pub fn code_before_outcome(code: Code) -> Code {
    let is_open = |duties: &AtomicU8| duties.load(SeqCst) & !(Duty::Outcome as u8) != 0;
    if code == Code::Done && OPEN.iter().any(is_open) {
        return neglected().report();
    }
    code
}
