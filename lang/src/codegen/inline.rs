//! Small functions in place of their calls.
//!
//! The code of an inlined function is made as that of any other, by a [`Code`] of its own that shares the
//! registers of its caller. So it means what a call means, but its parameters are the caller's own
//! registers where it has them, and its value goes to where the caller wants it.

use std::collections::BTreeSet;

use pasc_vm::instructions::Reg;

use super::analysis::{used_by_parts, written_by_call};
use super::code::{Code, Exit, Operand, Slot};
use super::registers::Registers;
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// Whether a call of the function is to be inlined here: there must be registers for it.
    pub(super) fn is_inlined(&self, function: FunctionId) -> bool {
        self.generator.optimises
            && self.generator.inlined[function.0].is_some()
            && self.registers.taken() < MAX_REGISTERS / 2
    }

    /// The function's code in place of a call. Without a result the operand holds nothing. With `spread` the
    /// words of the value go into registers from the wanted one on.
    pub(super) fn inline(
        &mut self,
        function: FunctionId,
        arguments: &[Argument],
        wanted: Option<Reg>,
        spread: bool,
        span: Span,
    ) -> Operand {
        let callee = &self.module().functions[function.0];
        let changed = written_by_call(self.module(), function, arguments);
        let result = match callee.result {
            Some(_) => self.destination(wanted),
            None => Operand::borrowed(Reg(0)),
        };
        let by_parts = used_by_parts(&callee.body);
        let mut slots = vec![(Slot::None, false); arguments.len()];
        for (index, argument) in arguments.iter().enumerate() {
            if let Argument::Value(value) = argument {
                slots[index] = self.lent_value(value, by_parts[index], &changed);
            }
        }
        let keys = self.argument_keys(arguments);
        for (index, argument) in arguments.iter().enumerate() {
            if let Argument::Place(place) = argument {
                slots[index] = match self.register_of(argument) {
                    Some(register) => (Slot::Register(register), false),
                    None => {
                        let at = self.address_at(place, &keys[index]);
                        (Slot::Place(at.register), at.temporary)
                    }
                };
            }
        }
        let mark = self.mark();
        let place = match (callee.hidden, self.function) {
            (false, _) => None,
            (true, Some(caller)) if caller.hidden => self.place,
            (true, _) => Some(span),
        };
        let call = (self.frame, function, arguments.as_ptr().addr(), span);
        let count = self.generator.frames.len();
        let frame = *self.generator.frames.entry(call).or_insert(count + 1);
        let outer_calls = self.generator.listing.open_calls.clone();
        if !callee.hidden {
            self.generator.listing.open_calls =
                [&[(span.start, span.end)], &*outer_calls].concat().into();
        }
        let mut code = Code::new(self.generator, &callee.body);
        code.frame = frame;
        code.caller = self.caller;
        code.function = Some(callee);
        code.place = place;
        code.exit = Some(Exit {
            mark,
            result: result.register,
            spread,
        });
        code.reachable = self.reachable;
        code.registers = std::mem::replace(&mut self.registers, Registers::new());
        code.marks = std::mem::take(&mut self.marks);
        for (parameter, (slot, owns)) in callee.parameters.iter().zip(slots) {
            code.declare(parameter.local, slot);
            if let Some(last) = code.open.last_mut() {
                last.owns = owns;
            }
        }
        code.run_function();
        code.close(0);
        (self.registers, self.marks) = (code.registers, code.marks);
        self.generator.listing.open_calls = outer_calls;
        self.reachable = false;
        self.place_mark(mark);
        result
    }

    /// The value of an argument, and whether its registers are given back after the function has run.
    fn lent_value(
        &mut self,
        value: &Expr,
        by_parts: bool,
        changed: &BTreeSet<Root>,
    ) -> (Slot, bool) {
        if by_parts && self.is_record(value.ty) {
            if let Some(first) = self.part(value) {
                let width = self.module().types.width(value.ty);
                return (Slot::Parts(first, width as u8), false);
            }
            if let Some(found) = self.lookup(value) {
                return (found, true);
            }
            if self.is_spread(value) {
                return (self.spread_value(value), true);
            }
        }
        let is_changed = match value.kind {
            ExprKind::Local(local) => changed.contains(&Root::Local(local)),
            _ => false,
        };
        if is_changed {
            let copy = self.take();
            self.compute_into(value, copy.register);
            return (Slot::Register(copy.register), true);
        }
        let value = self.value(value);
        (Slot::Register(value.register), value.temporary)
    }
}
