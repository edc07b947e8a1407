//! Lists that borrow their elements: they hold the words of each element, and share its strings and collections.
//!
//! So a query copies nothing that it does not read. Every such list starts out this way. `aliases` turns it into a list of deep
//! copies if it gets an owner, or if an element's source changes while the list is still needed.

use pasc_vm::instructions::{Instruction, Offset, Reg};
use pasc_vm::types::{Type, TypeId};

use super::code::{Code, Operand};
use super::memory::Location;
use super::source::Shape;
use super::views::Role;
use crate::aliases::{Choice, Note, has_containers};
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// The value of a comprehension, literal, slice, sum or sort as a list that borrows its elements, unless it must own them.
    pub(super) fn borrowing_list(&mut self, expr: &Expr, wanted: Option<Reg>) -> Option<Operand> {
        let element = self.borrowed_element(expr)?;
        let site = self.site(expr, Role::Borrower);
        if !self.generator.optimises || self.choice(site) == Choice::Copy {
            return None;
        }
        let (ty, span) = (expr.ty, expr.span);
        let cell = self.new_words(1, None, span);
        let place = cell.register;
        self.generator.views += 1;
        self.note(Note::Borrower(place, site));
        let add = |code: &mut Self, item: &Expr| {
            let value = code.separate(item, None);
            code.borrow(place, value, ty, item.span);
        };
        match &expr.kind {
            ExprKind::List(items) => items.iter().for_each(|item| add(self, item)),
            ExprKind::ListComprehension { item, clause } => {
                self.each(clause, |code| add(code, item))
            }
            ExprKind::ListSlice(list, from, to) => {
                self.borrow_range(place, list, element, Shape::Slice(from, to), span)
            }
            ExprKind::Arithmetic(_, left, right) => {
                self.borrow_range(place, left, element, Shape::Whole, span);
                self.borrow_range(place, right, element, Shape::Whole, span);
            }
            ExprKind::Sorted(list) => {
                self.borrow_range(place, list, element, Shape::Whole, span);
                self.emit(Instruction::ListArrange { place, ty }, span);
            }
            _ => unreachable!("no other list borrows"),
        }
        self.emit(
            Instruction::Seal {
                dst: place,
                src: place,
                ty,
            },
            span,
        );
        Some(self.read(Location::Memory(cell, Offset(0)), ty, wanted, span))
    }

    /// The type of the elements, if the expression makes a list for which borrowing pays.
    fn borrowed_element(&self, expr: &Expr) -> Option<TypeId> {
        let types = &self.module().types;
        let &Type::List { element } = self.ty(expr.ty)? else {
            return None;
        };
        let has_text_fields = self.is_record(element) && !types.is_plain(element);
        let pays = match &expr.kind {
            ExprKind::List(items) => !items.is_empty() && has_containers(types, element),
            ExprKind::ListComprehension { .. } | ExprKind::ListSlice(..) => {
                has_text_fields || has_containers(types, element)
            }
            ExprKind::Arithmetic(..) | ExprKind::Sorted(_) => has_containers(types, element),
            _ => false,
        };
        pays.then_some(element)
    }

    /// Adds all elements of another list, or a slice of them.
    fn borrow_range(
        &mut self,
        place: Reg,
        source: &Expr,
        element: TypeId,
        shape: Shape<'_>,
        span: Span,
    ) {
        let list = self.separate(source, None);
        let [index, end] = self.range_of(list.register, source.ty, shape, span);
        let (next, after) = (self.mark(), self.mark());
        self.count(index, end, span, next, after, |code| {
            let value = code.element(list.register, index.register, source.ty, element, span);
            code.borrow(place, value, source.ty, span);
        });
        self.release(list);
    }

    /// Adds a value, which is used up, to the list.
    fn borrow(&mut self, place: Reg, value: Operand, ty: TypeId, span: Span) {
        self.emit(
            Instruction::ListBorrow {
                place,
                value: value.register,
                ty,
            },
            span,
        );
        self.release(value);
    }
}
