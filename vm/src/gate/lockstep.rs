//! Lockstep by instruction, and why it is safe. The portable dispatcher and fault injection run this code, and the threaded dispatcher
//! takes the same steps.
//!
//! An instruction is dispatched once, and has four turns: lane A, the checkpoint, lane B, and the advance. Each lane has its own code,
//! position, registers, memory and fuel. Only the signature and the choice of the code to run exist once.
//!
//! - **Wrong data** is in one lane, because neither reads a value of the other. The gate compares their results.
//! - **A wrong dispatch or instruction** fails the checkpoint, which compares the lanes' words with each other and with its own opcode.
//! - **A jump of control** could skip or repeat work in both lanes. But every way from one lane's work to the other's crosses a checkpoint or an
//!   advance, and the signature comes out right only if these alternate, once for each word of the block. A jump that crosses neither
//!   misleads one lane. The signature is compared at the block's end, and at an error, because an attempt goes on after that.
//!   It is never reset, only reduced by its expected value, so skipping that comparison hides nothing.
//! - **A wrong decision** sends the lanes to different blocks. The signature starts from lane B's position, and is compared with a constant
//!   at lane A's, so it is wrong even if both blocks have the same words.
//! - **A pointer into the other lane** that lasts leaves one lane without an end, or fails the check of the bases. One that misdirects only
//!   a few stores shows in the [fuel's mark](crate::memory::fuel) or in the [tally](crate::memory::work::Work::tally).

use super::portable::{Course, ends_block};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::code::Guarded;
use crate::lane::exec::{Cpu, NO_END, Next};
use crate::memory::{First, Second};
use crate::program::instructions::Word;
use crate::program::signature;
#[cfg(pasc_probe)]
use crate::seam::{Visitor, visitor::SHARED};
use crate::seam::{keeps, point};

/// How each lane has ended its region.
pub(super) type Ends = [Result<Next, Stop>; 2];

/// What a dispatcher keeps while two lanes run a region.
pub(super) struct Lockstep {
    pub(super) courses: [Course; 2],
    /// The signature of the block so far.
    sum: u64,
    /// The opcode that was dispatched.
    entered: u8,
    /// How each lane has left its block, if it has.
    next: [Option<Result<Next, Stop>>; 2],
}

impl Lockstep {
    pub(super) fn new(positions: [u32; 2]) -> Lockstep {
        Lockstep {
            courses: positions.map(Course::new),
            sum: signature::start(positions[1]),
            entered: 0,
            next: [None; 2],
        }
    }

    #[inline]
    pub(super) fn run_first(&mut self, a: &mut Cpu<First>) -> Result<(), Stop> {
        let word = a.fetch(&self.courses[0], Some(&mut self.entered))?;
        self.next[0] = a.execute(self.entered, word, &self.courses[0]).transpose();
        Ok(())
    }

    #[inline]
    pub(super) fn checkpoint(&mut self, [code_a, code_b]: [Guarded; 2]) -> Result<(), Stop> {
        point!("checkpoint", |v: &mut Visitor| self.visit_turn(v));
        let [a, b] = &self.courses;
        let ends_block = ends_block(self.entered).ok_or(Trap::Code)?;
        let word = code_a.get(a.position).ok_or(Trap::Code)?;
        self.sum = signature::step(self.sum, word);
        if code_b.get(b.position) != Some(word) && keeps(Check::Signature) {
            return Err(Trap::Signature.into());
        }
        if Word(word).opcode() != self.entered && keeps(Check::Opcode) {
            return Err(Trap::Opcode.into());
        }
        let expected = match self.next[0] {
            _ if ends_block => code_a.get(a.position.wrapping_add(1)),
            Some(_) => code_a.signature(a.start, a.position),
            None => return Ok(()),
        };
        if expected != Some(self.sum) && keeps(Check::Signature) {
            return Err(Trap::Signature.into());
        }
        Ok(())
    }

    #[inline]
    pub(super) fn run_second(&mut self, b: &mut Cpu<Second>) -> Result<(), Stop> {
        let word = b.fetch(&self.courses[1], None)?;
        self.next[1] = b.execute(self.entered, word, &self.courses[1]).transpose();
        Ok(())
    }

    /// Moves both lanes on, or returns their ends.
    #[inline]
    pub(super) fn advance(&mut self, code_b: Guarded) -> Result<Option<Ends>, Stop> {
        point!("advance", |v: &mut Visitor| self.visit_turn(v));
        match std::mem::take(&mut self.next) {
            [None, None] => self.courses.iter_mut().for_each(Course::advance),
            [Some(Ok(Next::Block(a))), Some(Ok(Next::Block(b)))]
                if black_box(a) == b || !keeps(Check::Decision) =>
            {
                let expected = code_b
                    .get(self.courses[1].position.wrapping_add(1))
                    .ok_or(Trap::Code)?;
                self.sum = self
                    .sum
                    .wrapping_sub(expected)
                    .wrapping_add(signature::start(b));
                self.courses = [a, b].map(Course::new);
            }
            ends => return Ok(Some(ends.map(|end| end.unwrap_or(NO_END)))),
        }
        Ok(None)
    }

    /// An injected jump leaves an instruction by way of a trap, which a real jump would not leave behind.
    #[cfg(pasc_probe)]
    pub(super) fn forget_jump(&mut self) {
        self.next = self.next.map(|next| next.filter(|end| *end != NO_END));
    }

    /// Shows what passes from one turn to the next.
    #[cfg(pasc_probe)]
    fn visit_turn(&mut self, v: &mut Visitor) {
        for (side, next) in (0..).zip(&mut self.next) {
            if let Some(next) = next {
                v.side = side;
                v.local("turn.next", next);
            }
        }
        v.side = SHARED;
        v.local("signature", &mut self.sum);
        v.local("entered", &mut self.entered);
    }
}
