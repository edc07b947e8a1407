//! Editing a text, bytes or list in place: `a += b`, `a.extend(b)`, `a = a + b` and `a = a[n..]`.

use pasc_vm::isa::Instruction;

use super::analysis::written_in_expr;
use super::code::{Code, Operand};
use super::shapes::{appended, dropped, is_builtin};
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
        if !self.may_edit(place, old, value) {
            return false;
        }
        self.append(place, &added, span);
        true
    }

    /// Drops bytes from the front if the assignment is `place = place[n..]`; whether it is.
    pub(super) fn drop_assigned(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        let Some((old, count)) = dropped(place, value) else {
            return false;
        };
        if !self.may_edit(place, old, value) {
            return false;
        }
        let (count, at) = (self.value(count), self.place_address(place));
        let drop = Instruction::DropFront {
            place: at.register,
            count: count.register,
            ty: place.ty,
        };
        self.emit(drop, span);
        self.release(at);
        self.release(count);
        true
    }

    /// Whether an assignment whose `value` begins by reading the place, as `old`, may edit the place instead. It may if
    /// the rest of the value changes neither the place nor its keys. If so, this emits the lookup of `old`, because a
    /// missing key is reported before any error of the rest.
    fn may_edit(&mut self, place: &Place, old: &Expr, value: &Expr) -> bool {
        let matters = |root: &Root| *root == place.root || matches!(root, Root::Local(_));
        if !self.generator.optimises || written_in_expr(self.module(), value).iter().any(matters) {
            return false;
        }
        let old = self.view(old, None);
        self.release(old);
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
                if self.generator.optimises
                    && is_builtin(self.module(), function, "list_extend") =>
            {
                self.append(place, &[more], span);
                true
            }
            _ => false,
        }
    }
}
