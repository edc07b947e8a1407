//! Products, quotients and rounding of decimals. No operation fails: it marks its result instead, and `std.decimal` then finds out why.

use super::Step;
use crate::base::error::Stop;
use crate::memory::{Role, at};
use crate::program::decimal::{Decimal, NO_RESULT, Precision};
use crate::program::instructions::{Reg, Word};
use crate::values::native::decimal::FUEL;

impl<R: Role> Step<'_, '_, R> {
    /// `None` if the fields are invalid.
    #[inline(always)]
    fn decimal(&self, register: Reg) -> Result<Option<Decimal>, Stop> {
        let field = |offset| self.context.memory.read(at(self.get(register), offset));
        let (whole, fraction) = (field(0)?.cast_signed(), field(1)?.cast_signed());
        Ok(Decimal::from_fields(whole, fraction))
    }

    #[inline(always)]
    fn set_decimal(mut self, register: Reg, result: Option<Decimal>) -> Result<(), Stop> {
        let [whole, fraction] = result.map_or(NO_RESULT, Decimal::fields);
        let memory = &mut *self.context.memory;
        memory.charge(FUEL)?;
        let address = memory.alloc_arena(2)?;
        memory.write(address, whole.cast_unsigned())?;
        memory.write(at(address, 1), fraction.cast_unsigned())?;
        self.set(register, address)
    }

    pub(crate) fn mul_decimal(self, word: Word) -> Result<(), Stop> {
        let operands = self.decimal(word.b())?.zip(self.decimal(word.c())?);
        let result = operands.and_then(|(left, right)| left.checked_mul(right, Precision::FULL));
        self.set_decimal(word.a(), result)
    }

    pub(crate) fn div_decimal(self, word: Word) -> Result<(), Stop> {
        let operands = self.decimal(word.b())?.zip(self.decimal(word.c())?);
        let result = operands.and_then(|(left, right)| left.checked_div(right, Precision::FULL));
        self.set_decimal(word.a(), result)
    }

    pub(crate) fn round_decimal(self, word: Word) -> Result<(), Stop> {
        let precision = Precision::from_word(self.get(word.c()));
        let operands = self.decimal(word.b())?.zip(precision);
        let result = operands.and_then(|(number, precision)| number.checked_round(precision));
        self.set_decimal(word.a(), result)
    }
}
