//! Operand access and helpers for the common cases of instructions.

use crate::base::fill::fill_few_words;
use crate::lane::Constants;
use crate::memory::call_stack::NO_CALL;
use crate::memory::{LANE, Memory, Role};
use crate::program::instructions::REGISTERS;
use crate::program::natives::Native;
use crate::program::types::{Kind, TypeId};
use crate::values::list::quick as list;
use crate::values::map::MapType;
use crate::values::short;

// The bytes of an instruction that hold its operands.
pub(super) const A: usize = 1;
pub(super) const B: usize = 2;
pub(super) const C: usize = 3;
pub(super) const D: usize = 4;
pub(super) const E: usize = 5;

/// A lane at an instruction. It is always inlined away, so only the fields that a case uses cost anything.
pub(super) struct Quick<'q, 'm, R: Role> {
    pub(super) registers: &'q mut [u64; REGISTERS],
    pub(super) memory: &'q mut Memory<'m, R>,
    pub(super) constants: &'q Constants,
    pub(super) bytes: &'q [u8; 8],
    /// The position of the next block, if the instruction ends one.
    pub(super) after: u32,
}

impl<'q, R: Role> Quick<'q, '_, R> {
    #[inline(always)]
    pub(super) fn get(&self, operand: usize) -> u64 {
        self.registers[usize::from(self.bytes[operand])]
    }

    #[inline(always)]
    pub(super) fn int(&self, operand: usize) -> i64 {
        self.get(operand).cast_signed()
    }

    #[inline(always)]
    pub(super) fn float(&self, operand: usize) -> f64 {
        f64::from_bits(self.get(operand))
    }

    /// The word for the result of a calculation, unless it is NaN. The end of the region [checks how it was rounded](super::rounding).
    #[inline(always)]
    pub(super) fn rounded(&mut self, number: f64) -> Option<u64> {
        self.memory.work.has_rounded = true;
        (!number.is_nan()).then_some(number.to_bits())
    }

    #[inline(always)]
    pub(super) fn set_result(&mut self, value: u64) {
        self.registers[usize::from(self.bytes[A])] = value;
    }

    /// Stands in for [`Quick::set_result`] where the value goes to the dispatcher.
    #[inline(always)]
    pub(super) fn pass<T>(&mut self, value: T) -> T {
        value
    }

    /// The upper half of the instruction.
    #[inline(always)]
    pub(super) fn offset(&self) -> u64 {
        let [_, _, _, _, half @ ..] = *self.bytes;
        u32::from_le_bytes(half).into()
    }

    #[inline(always)]
    pub(super) fn immediate(&self) -> i64 {
        i64::from(self.offset() as i32)
    }

    /// The immediate operand, if dividing by it cannot fail.
    #[inline(always)]
    fn positive(&self) -> Option<i64> {
        (self.immediate() > 0).then_some(self.immediate())
    }

    /// Operand B divided by the immediate operand. A power of two needs no division.
    #[inline(always)]
    pub(super) fn quotient(&self) -> Option<i64> {
        let divisor = self.positive()?;
        if divisor & (divisor - 1) == 0 && self.int(B) >= 0 {
            return Some(self.int(B) >> divisor.trailing_zeros());
        }
        self.int(B).checked_div(divisor)
    }

    #[inline(always)]
    pub(super) fn remainder(&self) -> Option<i64> {
        let divisor = self.positive()?;
        if divisor & (divisor - 1) == 0 && self.int(B) >= 0 {
            return Some(self.int(B) & (divisor - 1));
        }
        self.int(B).checked_rem(divisor)
    }

    /// The constant in a jump.
    #[inline(always)]
    pub(super) fn narrow(&self) -> i64 {
        i16::from_le_bytes([self.bytes[B], self.bytes[C]]).into()
    }

    #[inline(always)]
    pub(super) fn ty(&self) -> TypeId {
        TypeId(self.offset() as u32)
    }

    /// An operand, if the instruction's type is a string.
    #[inline(always)]
    pub(super) fn string(&self, operand: usize) -> Option<u64> {
        let kind = self.constants.program.types.kind(self.ty())?;
        matches!(kind, Kind::Bytes | Kind::Text | Kind::Address).then_some(self.get(operand))
    }

    /// The words of an element; 0 unless the instruction's type is a list.
    #[inline(always)]
    pub(super) fn stride(&self) -> u32 {
        self.constants.program.types.stride(self.ty())
    }

    /// The length of a string, list or map.
    #[inline(always)]
    pub(super) fn length(&self) -> Option<u64> {
        match self.get(B) {
            0 => Some(0),
            header => Some(self.memory.peek(header)? & 0xffff_ffff),
        }
    }

    /// The same in the state, whether or not this message has changed it.
    #[inline(always)]
    pub(super) fn written_length(&self) -> Option<u64> {
        Some(self.memory.peek_state(self.get(B))? & 0xffff_ffff)
    }

    /// A few new words in the arena, all 0.
    #[inline(always)]
    pub(super) fn allocate(&mut self) -> Option<u64> {
        let size = Some(self.offset() as u32).filter(|size| *size < 8)?;
        let (older, new) = self.memory.quick_take(size, 0)?;
        fill_few_words(new, 0);
        let address = LANE | older.len() as u64;
        self.memory.tally(address);
        Some(address)
    }

    /// The index of a word of an element in the lane's own memory.
    #[inline(always)]
    pub(super) fn lane_element(&self, list: u64, operand: usize) -> Option<u64> {
        let element = list::lane_element(self.memory, list, self.get(operand), || {
            self.bytes[E].into()
        })?;
        Some(element + u64::from(self.bytes[D]))
    }

    #[inline(always)]
    pub(super) fn state_element_word(&self, list: u64) -> Option<u64> {
        let element = list::state_element(self.memory, list, self.get(C), self.bytes[E].into())?;
        self.memory.peek_state(element + u64::from(self.bytes[D]))
    }

    /// The element to push, if it is one word that needs no copy.
    #[inline(always)]
    pub(super) fn word_element(&self) -> Option<u64> {
        let types = &self.constants.program.types;
        if types.has_string_elements(self.ty()) {
            return short::own(self.memory, self.get(B));
        }
        types.has_scalar_elements(self.ty()).then_some(self.get(B))
    }

    #[inline(always)]
    pub(super) fn map_type(&self) -> Option<MapType<'q>> {
        MapType::of(&self.constants.program.types, self.ty()).ok()
    }

    /// The address of the value under a key that was just looked up.
    #[inline(always)]
    pub(super) fn recent_value(&self) -> Option<u64> {
        let entry =
            self.memory
                .work
                .local
                .recent
                .get(self.ty().0 as usize, self.get(B), self.get(C))?;
        Some(self.map_type()?.value_of(entry))
    }

    /// Advances a loop's counter. Returns whether it is still below the bound.
    #[inline(always)]
    pub(super) fn count(&mut self) -> Option<bool> {
        // The bound may stand in the register that is written.
        let (next, bound) = (self.int(B).checked_add(1)?, self.int(C));
        self.set_result(next.cast_unsigned());
        Some(next < bound)
    }

    /// Opens a call for which the stack has room.
    #[inline(always)]
    pub(super) fn call(&mut self) -> Option<u32> {
        let (work, base) = (&mut self.memory.work, self.bytes[A]);
        if !work
            .local
            .calls
            .has_room(base, self.constants.limits.call_depth)
        {
            return None;
        }
        work.fuel.pay(1 + u64::from(base) / 8)?;
        work.local
            .calls
            .call(self.registers, (base, self.bytes[B]), self.after)
            .ok()?;
        Some(self.offset() as u32)
    }

    /// Returns from a call.
    #[inline(always)]
    pub(super) fn leave(&mut self, result: Option<u64>) -> Option<u32> {
        let mark = self.memory.work.local.calls.leave(self.registers);
        if mark == NO_CALL {
            return None;
        }
        if let Some(result) = result {
            self.registers[usize::from((mark >> 32) as u8)] = result;
        }
        Some(mark as u32)
    }

    /// Runs a native function, if it is the one that this lane's instruction names.
    #[inline(always)]
    pub(super) fn native(
        mut self,
        native: Native,
        function: impl FnOnce(&mut Self) -> Option<u64>,
    ) -> Option<()> {
        if self.offset() >> 8 != native as u64 {
            return None;
        }
        let result = function(&mut self)?;
        self.memory.tally(result);
        self.set_result(result);
        Some(())
    }
}
