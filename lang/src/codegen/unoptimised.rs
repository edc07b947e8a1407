//! The one copy rule of unoptimised code, which is what optimised code is compared with.
//!
//! Every value is copied when it is read, so each variable owns what it holds. The exception needs no analysis: while an
//! expression that changes nothing runs, nothing can change. Its parts are read in place, and only its result is copied.
//! Otherwise every `map.get(key)` would copy the map.

use pasc_vm::instructions::Reg;

use super::analysis::only_reads;
use super::code::{Code, Operand};
use crate::typed::Expr;

impl Code<'_, '_> {
    /// Whether the exception begins with this expression.
    pub(super) fn starts_reading(&self, expr: &Expr) -> bool {
        !self.generator.optimises && !self.reads_in_place && only_reads(self.module(), expr)
    }

    /// Makes code that changes nothing.
    pub(super) fn reading<T>(&mut self, make: impl FnOnce(&mut Self) -> T) -> T {
        self.reads_in_place = true;
        let made = make(self);
        self.reads_in_place = false;
        made
    }

    /// A copy of the value of an expression that changes nothing.
    pub(super) fn copy_of(&mut self, expr: &Expr, wanted: Option<Reg>) -> Operand {
        let view = self.reading(|code| code.view(expr, None));
        self.detached(view, expr.ty, wanted, expr.span)
    }
}
