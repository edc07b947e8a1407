//! Ends of basic blocks. `after` is the position of the block that follows.

use super::{Next, Step};
use crate::base::barrier::by_branch;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::Role;
use crate::memory::call_stack::NO_CALL;
use crate::program::instructions::{Reg, Word};
use crate::seam::touch;
use crate::values::windows;

/// The target of the jump if it is taken, else the next block.
fn branch(word: Word, taken: bool, after: u32) -> Result<Next, Stop> {
    Ok(Next::Block(if taken {
        by_branch(word.immediate())
    } else {
        after
    }))
}

/// When a jump is taken. `a` and `b` are its operands, `k` is a constant inside of it.
#[derive(Clone, Copy)]
enum Condition {
    Always,
    /// `a`
    IsTrue,
    /// `not a`
    IsFalse,
    /// `a == b`
    Equal,
    /// `a != b`
    Unequal,
    /// `a < b`
    Less,
    /// `a <= b`
    LessEqual,
    /// `a == k`
    IsConstant,
    /// `a != k`
    IsNotConstant,
    /// `a < k`
    LessThanConstant,
    /// `a > k`
    MoreThanConstant,
}

/// The constant in a jump.
fn narrow(word: Word) -> i64 {
    i64::from(word.narrow())
}

impl<R: Role> Step<'_, '_, R> {
    /// Whether a conditional jump is taken.
    #[inline]
    fn holds(&self, condition: Condition, word: Word) -> bool {
        if matches!(condition, Condition::Always) {
            return true;
        }
        let (left, right) = (self.int(word.a()), word.b());
        match condition {
            Condition::Always => true,
            Condition::IsTrue => left != 0,
            Condition::IsFalse => left == 0,
            Condition::Equal => left == self.int(right),
            Condition::Unequal => left != self.int(right),
            Condition::Less => left < self.int(right),
            Condition::LessEqual => left <= self.int(right),
            Condition::IsConstant => left == narrow(word),
            Condition::IsNotConstant => left != narrow(word),
            Condition::LessThanConstant => left < narrow(word),
            Condition::MoreThanConstant => left > narrow(word),
        }
    }

    pub(crate) fn jump(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::Always, word), after)
    }

    pub(crate) fn jump_if(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::IsTrue, word), after)
    }

    pub(crate) fn jump_unless(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::IsFalse, word), after)
    }

    pub(crate) fn jump_equal(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::Equal, word), after)
    }

    pub(crate) fn jump_unequal(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::Unequal, word), after)
    }

    pub(crate) fn jump_less(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::Less, word), after)
    }

    pub(crate) fn jump_less_equal(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::LessEqual, word), after)
    }

    pub(crate) fn jump_equal_immediate(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::IsConstant, word), after)
    }

    pub(crate) fn jump_unequal_immediate(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::IsNotConstant, word), after)
    }

    pub(crate) fn jump_less_immediate(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::LessThanConstant, word), after)
    }

    pub(crate) fn jump_greater_immediate(self, word: Word, after: u32) -> Result<Next, Stop> {
        branch(word, self.holds(Condition::MoreThanConstant, word), after)
    }

    pub(crate) fn jump_next_less(mut self, word: Word, after: u32) -> Result<Next, Stop> {
        let Some(next) = self.int(word.b()).checked_add(1) else {
            return Err(Stop::error(ErrorCode::Overflow));
        };
        // Read before the write: the bound may stand in the register that is written.
        let bound = self.int(word.c());
        self.set(word.a(), next.cast_unsigned())?;
        branch(word, next < bound, after)
    }

    pub(crate) fn call(mut self, word: Word, after: u32) -> Result<Next, Stop> {
        self.save(word.a().0, word.b().0, after)?;
        branch(word, true, after)
    }

    /// Pushes a call stack entry with the registers below `base`.
    fn save(&mut self, base: u8, arguments: u8, after: u32) -> Result<(), Stop> {
        let memory = &mut self.context.memory;
        memory.charge(1 + u64::from(base) / 8)?;
        let limit = memory.limits().call_depth;
        let calls = &mut memory.work.local.calls;
        if !calls.has_room(base, limit) {
            calls.make_room(base, limit)?;
        }
        calls.call(self.registers, (base, arguments), after)
    }

    pub(crate) fn return_nothing(self, _: Word, _: u32) -> Result<Next, Stop> {
        let mark = self.context.memory.work.local.calls.leave(self.registers);
        if mark == NO_CALL {
            return Err(Trap::ControlFlow.into());
        }
        Ok(Next::Block(mark as u32))
    }

    pub(crate) fn return_value(mut self, word: Word, _: u32) -> Result<Next, Stop> {
        let value = self.get(word.a());
        let mark = self.context.memory.work.local.calls.leave(self.registers);
        if mark == NO_CALL {
            return Err(Trap::ControlFlow.into());
        }
        self.set(Reg((mark >> 32) as u8), value)?;
        Ok(Next::Block(mark as u32))
    }

    pub(crate) fn attempt(mut self, word: Word, after: u32) -> Result<Next, Stop> {
        self.save(word.a().0, 0, word.immediate())?;
        self.context.memory.work.attempt(self.context.outbox);
        Ok(Next::Block(after))
    }

    pub(crate) fn undo(self, _: Word, _: u32) -> Result<Next, Stop> {
        let memory = &mut self.context.memory;
        let state_words = memory.limits().state_words;
        let to = memory
            .work
            .undo(self.registers, self.context.outbox, state_words)?;
        Ok(Next::Block(to))
    }

    /// The end of a region, which is no place of a function. The lane counts it, as it does the
    /// region's start: how many there are is known from the handler that was chosen.
    fn end_region(&mut self) -> Result<(), Stop> {
        let work = &mut self.context.memory.work;
        if !work.local.calls.is_empty() {
            return Err(Trap::ControlFlow.into());
        }
        touch(&work.borders);
        work.borders = work.borders.wrapping_add(1);
        Ok(())
    }

    pub(crate) fn halt(mut self, _: Word, _: u32) -> Result<Next, Stop> {
        self.free_held()?;
        windows::close_all(self.context.memory)?;
        self.end_region()?;
        Ok(Next::Halt)
    }

    pub(crate) fn result(mut self, word: Word, _: u32) -> Result<Next, Stop> {
        self.end_region()?;
        let result = self.get(word.a());
        touch(&self.context.memory.work.result);
        self.context.memory.work.result = result;
        Ok(Next::Result(result))
    }
}
