//! Appending to a text, bytes or list where it lies: `a += b`, `a.extend(b)`, and `a = a + b`.

use pasc_vm::isa::Instruction;

use super::analysis::written_in_expr;
use super::code::{Code, Operand};
use super::shapes::{appended, is_builtin};
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// Appends these values to the place.
    pub(super) fn append(&mut self, place: &Place, values: &[&Expr], span: Span) {
        let values: Vec<Operand> = values.iter().map(|value| self.value(value)).collect();
        let at = self.place_address(place);
        let (is_list, ty, place) = (self.is_list(place.ty), place.ty, at.register);
        for operand in values {
            let value = operand.register;
            let append = match is_list {
                true => Instruction::ListExtend {
                    place,
                    list: value,
                    ty,
                },
                false => Instruction::Append { place, value, ty },
            };
            self.emit(append, span);
            self.release(operand);
        }
        self.release(at);
    }

    /// Appends if the assignment is `place = place + …`; whether it is.
    pub(super) fn append_assigned(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        let Some((old, added)) = appended(place, value) else {
            return false;
        };
        let is_key = |root: &Root| *root == place.root || matches!(root, Root::Local(_));
        if !self.generator.elides || written_in_expr(self.module(), value).iter().any(is_key) {
            return false;
        }
        // A missing key is reported before any error of what is added.
        let old = self.view(old, None);
        self.release(old);
        self.append(place, &added, span);
        true
    }

    /// Appends if the call is that of a list's `extend`; whether it is.
    pub(super) fn append_called(
        &mut self,
        function: FunctionId,
        arguments: &[Argument],
        span: Span,
    ) -> bool {
        match arguments {
            [Argument::Place(place), Argument::Value(more)]
                if is_builtin(self.module(), function, "list_extend") =>
            {
                self.append(place, &[more], span);
                true
            }
            _ => false,
        }
    }
}
