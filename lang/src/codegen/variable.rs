//! Local variables: where they lie, and how they get their values.
//!
//! A variable that changes in place owns its value and has an address. Any other variable is a register, which may hold
//! a view.

use pasc_vm::instructions::{Instruction, Offset, Reg};

use super::code::{Code, Operand, Slot};
use super::expr::writes_once;
use super::memory::Location;
use super::views::Role;
use crate::aliases::{Choice, Note, Owner};
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn let_statement(&mut self, local: LocalId, value: &Expr) {
        let slot = if self.changed_in_place[local.0] && !self.is_scalar(value.ty) {
            self.owning_slot(local, value.small_literal().unwrap_or(value))
        } else {
            let by_parts = self.used_by_parts[local.0] || self.body.locals[local.0].parts_only;
            match by_parts.then(|| self.lookup(value)).flatten() {
                Some(found) => found,
                None if self.used_by_parts[local.0] && self.is_spread(value) => {
                    self.spread_value(value)
                }
                None => {
                    let dst = self.registers.take();
                    self.compute_into(value, dst);
                    self.note_origin(local, value);
                    Slot::Register(dst)
                }
            }
        };
        self.declare(local, slot);
    }

    /// The result of `get` as the address of the map's value, for code that looks only at the parts of the option.
    pub(super) fn lookup(&mut self, value: &Expr) -> Option<Slot> {
        let ExprKind::Get(map, key) = &value.kind else {
            return None;
        };
        let ty = self.module().types.fields(value.ty)[1].ty;
        let mut noted = self.noted(self.site(value, Role::Lookup), ty, value.span);
        if noted.choice == Choice::Copy || !self.generator.optimises {
            return None;
        }
        // If this is no good, the option is built, and its content is decided about by itself.
        (noted.span, noted.may_reuse, noted.may_detach) = (None, false, false);
        let found = self.found_by(map, key, value.span);
        self.note_value(noted, found.register);
        Some(Slot::Found(found.register))
    }

    fn owning_slot(&mut self, local: LocalId, value: &Expr) -> Slot {
        let (site, ty, span) = (self.site(value, Role::Variable), value.ty, value.span);
        let choice = self.generator.plan.choice(site);
        let owner = Owner::Variable(site, choice, ty);
        let dst = self.registers.take();
        let cell = Location::Memory(Operand::borrowed(dst), Offset(0));
        if value.kind.is_collection() {
            self.new_words(1, Some(dst), span);
            self.fill_collection(value, cell);
        } else if choice == Choice::Hold {
            let value = self.owned_value(value, Some(dst), owner).register;
            self.emit(Instruction::Hold { dst, value, ty }, span);
            return Slot::Place(dst);
        } else if self.is_record(ty) {
            self.owned_value(value, Some(dst), owner);
        } else {
            let start = self.owned_value(value, None, owner);
            self.new_words(1, Some(dst), span);
            self.write_word(cell, start, span);
            self.release(start);
        }
        self.variables[local.0] = self.generator.number();
        self.note(Note::Variable(dst, self.variables[local.0]));
        match self.is_record(ty) {
            true => Slot::Register(dst),
            false => Slot::Cell(dst),
        }
    }

    /// `local = value`, unless the variable is a place of someone else.
    pub(super) fn assign_local(&mut self, local: LocalId, value: &Expr, span: Span) {
        match self.slots[local.0] {
            Slot::None | Slot::Found(_) | Slot::Place(_) | Slot::Parts(..) => {
                unreachable!("a variable is assigned to where it is declared")
            }
            Slot::Cell(cell) => {
                let new = self.owned_value(value, None, Owner::Assignment);
                self.write_word(
                    Location::Memory(Operand::borrowed(cell), Offset(0)),
                    new,
                    span,
                );
                self.release(new);
            }
            Slot::Register(register) if self.is_scalar(value.ty) && writes_once(value) => {
                self.compute_into(value, register);
            }
            Slot::Register(register)
                if self.changed_in_place[local.0] && self.is_record(value.ty) =>
            {
                let new = self.owned_value(value, None, Owner::Assignment);
                self.settle(new, Some(register), span);
                self.note(Note::Variable(register, self.variables[local.0]));
            }
            Slot::Register(register) => {
                let new = self.separate(value, None);
                self.settle(new, Some(register), span);
            }
        }
    }

    /// A value that nothing else refers to.
    pub(super) fn owned_value(
        &mut self,
        value: &Expr,
        wanted: Option<Reg>,
        owner: Owner,
    ) -> Operand {
        let operand = self.separate(value, wanted);
        self.note(Note::Owned(operand.register, owner));
        operand
    }
}
