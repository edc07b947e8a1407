//! Editing a text, bytes or list in place: `a += b`, `a.extend(b)`, `a = a + b` and `a = a[n..]`.

use pasc_vm::instructions::Instruction;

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
        if !self.may_edit(place, value) {
            return false;
        }
        self.look_up(old);
        self.append(place, &added, span);
        true
    }

    /// Drops bytes from the front if the assignment is `place = place[n..]`; whether it is.
    pub(super) fn drop_assigned(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        let Some((old, count)) = dropped(place, value) else {
            return false;
        };
        if !self.may_edit(place, value) {
            return false;
        }
        if !matches!(count.kind, ExprKind::Local(_) | ExprKind::Int(_)) {
            self.look_up(old);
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

    /// Whether an assignment whose value begins by reading the place may edit the place instead. It may if the rest of the
    /// value changes neither the place nor its keys.
    fn may_edit(&self, place: &Place, value: &Expr) -> bool {
        let matters = |root: &Root| *root == place.root || matches!(root, Root::Local(_));
        self.generator.optimises && !written_in_expr(self.module(), value).iter().any(matters)
    }

    /// Looks the old value up first, so that a missing key is reported before any error in the rest of the new value.
    fn look_up(&mut self, old: &Expr) {
        let old = self.view(old, None);
        self.release(old);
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
