//! Values that are read from variables: as views, copies or moves, whichever the plan says.
//!
//! Each such value gets a register of its own and a note, from which `aliases` learns how long the value is needed.

use std::rc::Rc;

use pasc_vm::instructions::{Count, Instruction, Offset, Reg};
use pasc_vm::program::abi::HELD_SLOTS;
use pasc_vm::types::TypeId;

use super::analysis::{Part, written_early};
use super::code::{Code, Operand, Slot};
use super::memory::Location;
use super::shapes::fixed_path;
use crate::aliases::{Choice, Note, Site, Value};
use crate::source::Span;
use crate::typed::*;

/// The sites that one node of the tree can have.
#[derive(Clone, Copy)]
pub(super) enum Role {
    Value,
    /// What `get`, `get_or` or `remove` finds.
    Element,
    /// The result of `get` as an address.
    Lookup,
    /// The collection that a loop goes over.
    Loop,
    Key,
    Store,
    Variable,
    /// A list that may borrow its elements.
    Borrower,
    /// A list that `+` may extend in place.
    Sum,
    /// A word of a record whose words are in registers.
    Word(u32),
}

impl Code<'_, '_> {
    pub(super) fn site<T>(&self, node: &T, role: Role) -> Site {
        let part = match role {
            Role::Value => 0,
            Role::Element => 1,
            Role::Lookup => 2,
            Role::Loop => 3,
            Role::Key => 4,
            Role::Store => 5,
            Role::Variable => 6,
            Role::Borrower => 7,
            Role::Sum => 8,
            Role::Word(offset) => 9 + offset,
        };
        let (frame, node) = (self.frame, std::ptr::from_ref(node).addr());
        Site { frame, node, part }
    }

    /// The choice for a value.
    pub(super) fn choice(&self, site: Site) -> Choice {
        match (self.generator.optimises, self.reads_in_place) {
            (true, _) => self.generator.plan.choice(site),
            (false, true) => Choice::Plain,
            (false, false) => Choice::Copy,
        }
    }

    pub(super) fn note(&mut self, note: Note) {
        if self.reachable {
            let position = self.generator.listing.position().0 as usize;
            self.generator.notes.push((position, note));
        }
    }

    /// The note of a value that may move, which does not name its register yet.
    pub(super) fn noted(&self, site: Site, ty: TypeId, span: Span) -> Value {
        let is_hidden = self.function.is_some_and(|function| function.hidden);
        Value {
            site,
            choice: self.choice(site),
            register: Reg(0),
            ty,
            span: if is_hidden { self.place } else { Some(span) },
            is_hidden,
            may_reuse: true,
            may_detach: true,
            looped: None,
        }
    }

    /// The value of an expression in a register that no variable uses.
    pub(super) fn separate(&mut self, expr: &Expr, wanted: Option<Reg>) -> Operand {
        if self.is_scalar(expr.ty) || !is_part_of_variable(expr) {
            return self.compute(expr, wanted);
        }
        if self.starts_reading(expr) {
            return self.copy_of(expr, wanted);
        }
        let mut value = self.noted(self.site(expr, Role::Value), expr.ty, expr.span);
        if let (Choice::Copy, Some(literal)) = (value.choice, expr.small_literal()) {
            return self.compute(literal, wanted);
        }
        value.may_detach = self.has_address(expr);
        if value.choice == Choice::Detach && value.may_detach {
            let at = self.origin(expr);
            return self.read_value(value, at, wanted, expr.span);
        }
        let view = self.view(expr, wanted.filter(|_| value.choice != Choice::Copy));
        self.lend(value, view, wanted, expr.span)
    }

    /// The value at a location, which is used up.
    pub(super) fn read_value(
        &mut self,
        value: Value,
        at: Location,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let ty = value.ty;
        if self.is_scalar(ty) {
            return self.read(at, ty, wanted, span);
        }
        if value.choice != Choice::Detach {
            let view = self.read(
                at,
                ty,
                wanted.filter(|_| value.choice != Choice::Copy),
                span,
            );
            return self.lend(value, view, wanted, span);
        }
        let at = self.address(at, None, span);
        self.release(at);
        let result = self.detach(at.register, ty, wanted, span);
        self.note_value(value, result.register);
        result
    }

    /// Takes the value out of the place whose address is in a register.
    pub(super) fn detach(
        &mut self,
        place: Reg,
        ty: TypeId,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let slot = Count((self.generator.number() % u32::from(HELD_SLOTS)) as u8);
        self.produce(wanted, span, |dst| Instruction::Detach {
            dst,
            place,
            slot,
            ty,
        })
    }

    /// Makes a view, which is used up, into the value that the plan asks for.
    pub(super) fn lend(
        &mut self,
        mut value: Value,
        view: Operand,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        // The verifier cannot join the addresses of records without words.
        if value.choice == Choice::Copy || self.module().types.width(value.ty) == 0 {
            return self.own(view, value.ty, wanted, span);
        }
        if value.choice == Choice::Detach {
            value.choice = Choice::Pinned;
        }
        let result = match wanted {
            None if view.temporary => view,
            _ => self.destination(wanted),
        };
        self.settle(view, Some(result.register), span);
        self.note_value(value, result.register);
        result
    }

    pub(super) fn note_value(&mut self, value: Value, register: Reg) {
        self.generator.views += 1;
        self.note(Note::Value(Value { register, ..value }));
    }

    /// Whether the expression names a register that keeps its value as long as the name can be used.
    pub(super) fn is_fixed(&self, expr: &Expr) -> bool {
        match &expr.kind {
            ExprKind::Local(local) => {
                let is_constant = !self.body.locals[local.0].changeable;
                is_constant && matches!(self.slots[local.0], Slot::Register(_))
            }
            ExprKind::Field(base, index) => self.cached_field(base, *index).is_some(),
            _ => false,
        }
    }

    /// Notes where a constant comes from, so that a later use can still move the value out of there.
    pub(super) fn note_origin(&mut self, local: LocalId, value: &Expr) {
        let site = self.site(value, Role::Value);
        let is_view = self.choice(site).is_view();
        self.origins[local.0] = None;
        if is_view && !self.body.locals[local.0].changeable && !self.is_scalar(value.ty) {
            self.origins[local.0] = self.fixed_path(value);
        }
    }

    /// The expression, if it names the same place wherever its variables can be used.
    pub(super) fn fixed_path(&mut self, expr: &Expr) -> Option<Rc<Expr>> {
        // The copy is kept, so that its sites are the same each time.
        let site = self.site(expr, Role::Value);
        let known = self.generator.paths.entry(site);
        let (body, in_place) = (self.body, &self.changed_in_place);
        known
            .or_insert_with(|| fixed_path(body, in_place, expr).map(Rc::new))
            .clone()
    }

    /// Whether [`Code::origin`] finds the place of a value.
    fn has_address(&self, expr: &Expr) -> bool {
        match &expr.kind {
            _ if self.part(expr).is_some() => false,
            _ if self.is_record(expr.ty) => true,
            ExprKind::Local(local) => match self.slots[local.0] {
                Slot::Cell(_) | Slot::Place(_) => true,
                _ => self.origins[local.0]
                    .as_ref()
                    .is_some_and(|it| self.has_address(it)),
            },
            _ => !self.is_fixed(expr),
        }
    }

    /// The place that a value was read from.
    fn origin(&mut self, expr: &Expr) -> Location {
        let ExprKind::Local(local) = expr.kind else {
            return self.location(expr);
        };
        match (self.slots[local.0], self.origins[local.0].clone()) {
            (Slot::Cell(cell) | Slot::Place(cell), _) => {
                Location::Memory(Operand::borrowed(cell), Offset(0))
            }
            (Slot::Register(register), Some(origin)) if !self.is_record(expr.ty) => {
                self.note(Note::Reread(register));
                self.origin(&origin)
            }
            _ => self.location(expr),
        }
    }

    /// Makes the code for a part of the body, in which the roots are unstable that it changes.
    pub(super) fn narrowed(&mut self, part: Part<'_>, make: impl FnOnce(&mut Self)) {
        self.mark_changes(part);
        if self.changed_by_parts.is_empty() {
            return make(self);
        }
        let unstable = written_early(self.module(), part);
        let before = std::mem::replace(&mut self.unstable, unstable);
        make(self);
        self.unstable = before;
    }
}

/// Whether the expression reads a value instead of making one.
pub(super) fn is_part_of_variable(expr: &Expr) -> bool {
    matches!(
        expr.kind,
        ExprKind::Local(_)
            | ExprKind::State(_)
            | ExprKind::Param(_)
            | ExprKind::Prebuilt(..)
            | ExprKind::Field(..)
            | ExprKind::Index(..)
    )
}
