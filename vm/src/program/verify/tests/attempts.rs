//! Attempts begin and end in pairs, and what they leave behind is of no use after they were undone.

use super::*;
use crate::program::instructions::Count;

/// A program with an attempt that saves a register: what is done before it, in it, and after it failed. All ways lead
/// to the end.
fn attempt(before: &[I], inside: &[I], failed: &[I]) -> Program {
    program(ASK, |assembler| {
        let (to, end) = (assembler.label(), assembler.label());
        let emit = |assembler: &mut Assembler, code: &[I]| {
            code.iter().for_each(|it| assembler.emit(*it, (0, 0)));
        };
        emit(assembler, before);
        let (registers, to_failed) = (Count(1), to.target());
        let begin = I::Attempt {
            registers,
            to: to_failed,
        };
        emit(assembler, &[begin]);
        emit(assembler, inside);
        emit(assembler, &[I::Jump { to: end.target() }]);
        assembler.bind(to);
        emit(assembler, failed);
        assembler.bind(end);
        emit(assembler, &[I::Halt {}]);
    })
}

const WRITE: I = I::StoreState { src: R[0], to: N };

#[test]
fn an_attempt_ends_on_every_way() {
    let one = constant(R[0], 1);
    let write = [WRITE, I::Keep {}];
    assert_eq!(verify(&attempt(&[one], &write, &[WRITE])), Ok(()));
    refused(
        &attempt(&[one], &[WRITE], &[WRITE]),
        9,
        "an attempt is still open",
    );
    refused(
        &attempt(&[one], &[I::Keep {}, I::Keep {}], &[]),
        4,
        "no attempt is open",
    );
    refused(
        &attempt(&[one], &[I::Halt {}], &[]),
        3,
        "an attempt is still open",
    );
    refused(&body(&[I::Undo {}]), 0, "no attempt is open");
}

#[test]
fn as_many_attempts_are_open_on_every_way() {
    // A loop that begins one more each time.
    let program = program(ASK, |assembler| {
        let (top, end) = (assembler.label(), assembler.label());
        assembler.bind(top);
        let (registers, to) = (Count(0), end.target());
        assembler.emit(I::Attempt { registers, to }, (0, 0));
        assembler.emit(I::Jump { to: top.target() }, (0, 0));
        assembler.bind(end);
        assembler.emit(I::Halt {}, (0, 0));
    });
    refused(
        &program,
        0,
        "on some way here an attempt is open, on another it is not",
    );
}

#[test]
fn only_what_was_saved_is_there_after_a_failure() {
    let (one, two) = (constant(R[0], 1), constant(R[1], 2));
    let write = I::StoreState { src: R[1], to: N };
    let program = attempt(&[one, two], &[write, I::Keep {}], &[write]);
    refused(&program, 8, "r1 is read but not written on every path");
}

#[test]
fn new_words_do_not_bring_what_was_undone_back() {
    let label = I::LoadState {
        dst: R[1],
        from: LABEL,
    };
    let (new, keep, look) = (new(R[0], 1), store(R[0], 0, R[1]), load(R[1], R[0], 0));
    let inside = [label, keep, I::Keep {}];
    assert_eq!(verify(&attempt(&[new], &inside, &[])), Ok(()));
    refused(
        &attempt(&[new], &inside, &[look]),
        8,
        "r0 refers to memory that a write may have freed",
    );
    // What was stored before the attempt refers to what is there again.
    let before = [new, label, keep];
    assert_eq!(verify(&attempt(&before, &[I::Keep {}], &[look])), Ok(()));
}
