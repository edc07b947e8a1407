//! Editing a text, bytes or list in place: `a += b`, `a.extend(b)`, and `a = a + b`.

use pasc_vm::instructions::{Instruction, Offset, Reg};

use super::analysis::written_in_expr;
use super::code::{Code, Operand};
use super::memory::Location;
use super::shapes::{appended, appends, is_builtin};
use super::views::Role;
use crate::aliases::{Choice, Note, Owner, Value};
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// Appends these values to the place.
    pub(super) fn append(&mut self, place: &Place, values: &[&Expr], span: Span) {
        let values = values.iter().map(|value| self.value(value)).collect();
        self.append_operands(place, values, span);
    }

    fn append_operands(&mut self, place: &Place, values: Vec<Operand>, span: Span) {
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

    /// Appends if the assignment is `place = place + …`, or has that in an arm of an `if`; whether it is.
    pub(super) fn append_assigned(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        if let ExprKind::If { arms, otherwise } = &value.kind
            && appends(place, value)
            && self.may_edit(place, value)
        {
            self.each_arm(arms, otherwise, |code, result| {
                code.assign(place, result, span)
            });
            return true;
        }
        let Some((old, added)) = appended(place, value) else {
            return false;
        };
        if !self.may_edit(place, value) {
            return false;
        }
        if let ExprKind::GetOr(map, key, default) = &old.kind {
            self.append_to_entry(place, [map, key, default], &added, span);
        } else {
            self.look_up(old);
            self.append(place, &added, span);
        }
        true
    }

    /// `map[key] = map.get_or(key, default) + …`, where the default is a literal.
    fn append_to_entry(
        &mut self,
        place: &Place,
        [map, key, default]: [&Expr; 3],
        added: &[&Expr],
        span: Span,
    ) {
        let found = self.found_by(map, key, span);
        let is_present = self.is_found(found, None, span);
        let values = added.iter().map(|value| self.value(value)).collect();
        let present = self.mark();
        self.branch_on(is_present, present, true, span);
        self.assign(place, default, span);
        self.place_mark(present);
        self.append_operands(place, values, span);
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

    /// `left + right` on lists. If `left` can move, it grows in place instead of being copied. `None` if it cannot.
    pub(super) fn grown_list(&mut self, sum: &Expr, wanted: Option<Reg>) -> Option<Operand> {
        let ExprKind::Arithmetic(Arithmetic::JoinLists(_), left, right) = &sum.kind else {
            return None;
        };
        let (ty, span) = (sum.ty, sum.span);
        let site = self.site(sum, Role::Sum);
        let choice = self.generator.plan.choice(site);
        if !self.generator.optimises || choice == Choice::Copy || left.kind.is_collection() {
            return None;
        }
        let result = self.site(sum, Role::Element);
        let list = self.owned_value(
            left,
            None,
            Owner::Sum {
                site,
                choice,
                result,
            },
        );
        let place = if choice == Choice::Hold {
            self.produce(None, span, |dst| Instruction::Hold {
                dst,
                value: list.register,
                ty,
            })
        } else {
            let cell = self.new_words(1, None, span);
            self.write_word(Location::Memory(cell, Offset(0)).borrowed(), list, span);
            cell
        };
        self.release(list);
        let added = self.value(right);
        self.emit(
            Instruction::ListExtend {
                place: place.register,
                list: added.register,
                ty,
            },
            span,
        );
        self.release(added);
        let at = Location::Memory(place, Offset(0));
        if choice != Choice::Hold {
            let list = self.read(at, ty, wanted, span);
            self.note(Note::Made(list.register));
            return Some(list);
        }
        let noted = Value {
            span: None,
            ..self.noted(result, ty, span)
        };
        Some(self.read_value(noted, at, wanted, span))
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
