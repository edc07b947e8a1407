//! One lane at one instruction. All of the dispatcher's raw pointers are followed here.
//!
//! A fault in one of them can break every rule below. The fault model allows that, and the outcome is a crash or a failed check.

use super::quick::Quick;
use crate::base::error::{Cause, ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::gate::dispatch::LaneAddresses;
use crate::lane::code::Guarded;
use crate::lane::exec::{Context, Cpu, NO_END, Next, Step};
use crate::lane::{Lane, Run};
use crate::memory::state::StateCopy;
use crate::memory::{Memory, Role};
use crate::program::instructions::Word;
use std::hint::cold_path;
use std::marker::PhantomData;

/// The address of a word of code.
pub(super) type Ip = *const u64;

const WORD_BYTES: usize = size_of::<u64>();

/// A lane and the instruction that it executes. It keeps two rules:
///
/// 1. Only cursors use the lane, and the copies of the state stay as they are, from [`Cursor::begin`] on. No method lets a mutable
///    reference outlive it, so there is never more than one.
/// 2. `ip` points into the lane's [`Guarded`] code, whatever the words are. A jump checks its bounds. Otherwise `ip` moves by at most two
///    words, and only from a word whose opcode has been found valid. The two words of the guard have no such opcode.
pub(super) struct Cursor<R> {
    pub(super) lane: *mut Lane,
    pub(super) ip: Ip,
    role: PhantomData<R>,
}

impl<R> Clone for Cursor<R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R> Copy for Cursor<R> {}

impl<R: Role> Cursor<R> {
    /// Prepares a lane for a region. The cursor stands at the first word of the code.
    ///
    /// # Safety
    /// The caller keeps rule 1 for as long as it uses the cursor.
    #[inline(always)]
    pub(super) unsafe fn begin(lane: *mut Lane, [own, other]: [&StateCopy; 2]) -> Self {
        // SAFETY: the caller holds the lane.
        unsafe {
            Memory::<R>::new(&mut (*lane).work, &(*lane).constants.limits, own, other);
            (*lane).run.end = NO_END;
            Cursor::from_parts(lane, (*lane).constants.code.guarded().start())
        }
    }

    /// # Safety
    /// The arguments are the fields of a cursor.
    #[inline(always)]
    pub(super) unsafe fn from_parts(lane: *mut Lane, ip: Ip) -> Self {
        Cursor {
            lane,
            ip,
            role: PhantomData,
        }
    }

    /// Lets this lane prefetch words of the other's arena.
    ///
    /// # Safety
    /// The lanes take turns on one thread for as long as this cursor is used.
    #[inline(always)]
    pub(super) unsafe fn prefetch_for(self, other: Self) {
        // SAFETY: rule 1 holds for both lanes, so the other is not borrowed while this one runs.
        unsafe {
            Memory::<R>::resume(&mut (*self.lane).work)
                .set_other_arena(&raw const (*other.lane).work.local.words)
        };
    }

    #[inline(always)]
    fn with_cpu<T>(self, work: impl FnOnce(Cpu<R>, &mut Run) -> T) -> T {
        // SAFETY: rule 1, which also keeps alive what `begin` lent to the memory. The references are to different fields.
        let (registers, context, run) = unsafe {
            let context = Context {
                constants: &(*self.lane).constants,
                memory: Memory::resume(&mut (*self.lane).work),
                outbox: &mut (*self.lane).outbox,
            };
            (&mut (*self.lane).registers, context, &mut (*self.lane).run)
        };
        work(
            Cpu {
                registers,
                code: self.code(),
                context,
            },
            run,
        )
    }

    #[inline(always)]
    fn code(&self) -> Guarded<'_> {
        // SAFETY: rule 1. Nothing changes the constants.
        unsafe { (*self.lane).constants.code.guarded() }
    }

    /// The bytes of the instruction. Loading an operand by itself is faster than shifting it out of the word.
    #[inline(always)]
    pub(super) fn bytes(&self) -> &[u8; WORD_BYTES] {
        // SAFETY: rule 2.
        unsafe { &*self.ip.cast() }
    }

    #[inline(always)]
    pub(super) fn word(self) -> Word {
        Word(u64::from_le_bytes(*self.bytes()))
    }

    #[inline(always)]
    pub(super) fn position(self) -> u32 {
        self.code().position(self.ip)
    }

    /// Tries a common case of the instruction.
    #[inline(always)]
    pub(super) fn quick<T>(self, case: impl FnOnce(Quick<R>) -> Option<T>) -> Option<T> {
        self.with_cpu(
            #[inline(always)]
            |cpu, _| {
                case(Quick {
                    registers: cpu.registers,
                    memory: cpu.context.memory,
                    constants: cpu.context.constants,
                    bytes: self.bytes(),
                    after: self.position().wrapping_add(2),
                })
            },
        )
    }

    /// Pays for the block, and tries a common case of its last instruction. If either fails, neither has happened.
    #[inline(always)]
    pub(super) fn quick_end<T>(self, case: impl FnOnce(Quick<R>) -> Option<T>) -> Option<T> {
        self.pay_for_block()?;
        let result = self.quick(case);
        if result.is_none() {
            cold_path();
            let bytes = self.block_bytes();
            self.with_cpu(|cpu, _| cpu.context.memory.work.fuel.refund_for_code(bytes));
        }
        result
    }

    /// Executes the general meaning of an instruction that does not end a block.
    #[inline(always)]
    pub(super) fn general<T>(self, meaning: impl FnOnce(Step<R>, Word) -> T) -> T {
        self.with_cpu(
            #[inline(always)]
            |mut cpu, _| meaning(cpu.step(), self.word()),
        )
    }

    /// The same for the last instruction of a block. Returns the next block, unless the lane has ended.
    #[inline(always)]
    pub(super) fn general_end(
        self,
        meaning: impl FnOnce(Step<R>, Word, u32) -> Result<Next, Stop>,
    ) -> Option<u32> {
        if self.pay_for_block().is_none() {
            self.stop(ErrorCode::OutOfFuel.into(), Word(0));
            return None;
        }
        let position = self.position();
        match self.general(|step, word| meaning(step, word, position.wrapping_add(2))) {
            Ok(Next::Block(to)) => return Some(to),
            Err(stop) => self.stop(stop, self.word()),
            end => self.with_cpu(|cpu, run| {
                let signature = cpu.code.get(position.wrapping_add(1));
                cpu.context.memory.work.halt = (position, signature.unwrap_or(0));
                run.end = end;
            }),
        }
        None
    }

    /// The size of the current block, up to and including this instruction.
    #[inline(always)]
    fn block_bytes(self) -> u64 {
        self.with_cpu(|_, run| self.ip.addr().wrapping_sub(run.before_block) as u64)
    }

    #[inline(always)]
    fn pay_for_block(self) -> Option<()> {
        let bytes = self.block_bytes();
        self.with_cpu(|cpu, _| cpu.context.memory.work.fuel.pay_for_code(bytes))
    }

    /// The signature of the current block, up to and including this instruction.
    pub(super) fn signature_so_far(self) -> Option<u64> {
        let words = (self.block_bytes() / WORD_BYTES as u64) as u32;
        self.code().signature(
            self.position().wrapping_add(1).wrapping_sub(words),
            self.position(),
        )
    }

    /// Enters the block at a position, if the code has one.
    #[inline(always)]
    pub(super) fn jump(self, to: u32) -> Option<Self> {
        Some(self.enter(self.code().place(to)?))
    }

    /// Enters the block behind this instruction.
    ///
    /// # Safety
    /// The instruction's opcode is valid (rule 2).
    #[inline(always)]
    pub(super) unsafe fn fall_through(self) -> Self {
        self.enter(self.ip.wrapping_add(2))
    }

    #[inline(always)]
    fn enter(self, ip: Ip) -> Self {
        self.with_cpu(|_, run| run.before_block = ip.addr().wrapping_sub(WORD_BYTES));
        Cursor { ip, ..self }
    }

    /// Ends the lane. For an error, it notes the position and the operands of `word`.
    #[cold]
    #[inline(never)]
    pub(super) fn stop(self, stop: Stop, word: Word) {
        let position = self.position();
        self.with_cpu(|mut cpu, run| {
            if let Cause::Error(code) = stop.cause() {
                cpu.step().note_place(code, word, position);
            }
            run.end = Err(stop);
        });
    }

    #[inline(always)]
    pub(super) fn trap(self, trap: Trap) {
        cold_path();
        self.with_cpu(|_, run| run.end = Err(trap.into()));
    }

    /// How the lane has ended, and where its parts lie.
    #[inline(always)]
    pub(super) fn finish(self) -> (Result<Next, Stop>, LaneAddresses) {
        self.with_cpu(|cpu, run| {
            let end = std::mem::replace(&mut run.end, NO_END);
            let checked = super::rounding::check(&mut cpu.context.memory.work);
            (checked.and(end), cpu.addresses())
        })
    }
}
