//! Arithmetic on floats. Each result is checked against the processor's rounding mode.

use super::Step;
use crate::base::error::Stop;
use crate::memory::Role;
use crate::program::float::{Float, order_key};
use crate::program::instructions::Word;
use crate::values::native::float::result;

impl<R: Role> Step<'_, '_, R> {
    #[inline(always)]
    fn calculate(mut self, word: Word, operation: impl Fn(f64, f64) -> f64) -> Result<(), Stop> {
        let left = f64::from_bits(self.get(word.b()));
        let right = f64::from_bits(self.get(word.c()));
        self.set(word.a(), result(Float::new(operation(left, right)))?)
    }

    pub(crate) fn add_float(self, word: Word) -> Result<(), Stop> {
        self.calculate(word, |left, right| left + right)
    }

    pub(crate) fn sub_float(self, word: Word) -> Result<(), Stop> {
        self.calculate(word, |left, right| left - right)
    }

    pub(crate) fn mul_float(self, word: Word) -> Result<(), Stop> {
        self.calculate(word, |left, right| left * right)
    }

    pub(crate) fn div_float(self, word: Word) -> Result<(), Stop> {
        self.calculate(word, |left, right| left / right)
    }

    pub(crate) fn less_float(mut self, word: Word) -> Result<(), Stop> {
        self.set_bool(
            word.a(),
            order_key(self.get(word.b())) < order_key(self.get(word.c())),
        )
    }

    pub(crate) fn less_equal_float(mut self, word: Word) -> Result<(), Stop> {
        self.set_bool(
            word.a(),
            order_key(self.get(word.b())) <= order_key(self.get(word.c())),
        )
    }

    pub(crate) fn convert_int(mut self, word: Word) -> Result<(), Stop> {
        self.set(word.a(), result(Float::new(self.int(word.b()) as f64))?)
    }
}
