//! Records, tuples, options and enums whose words stay in registers.
//!
//! A variable of which only parts are looked at needs no memory if its value is made where it is declared:
//! each word of the value has a register, as the parts of a pattern's subject mostly do.

use pasc_vm::instructions::{Immediate, Instruction, Offset, Reg};
use pasc_vm::types::TypeId;

use super::code::{Code, Operand, Slot};
use super::memory::Location;
use super::shapes::is_builtin;
use super::views::Role;
use crate::typed::constant::{constant_bool, constant_int};
use crate::typed::*;

/// A larger value stays in memory.
const MAX_WORDS: u32 = 8;

impl Code<'_, '_> {
    /// The first of the registers that hold a part of a local.
    pub(super) fn part(&self, expr: &Expr) -> Option<Reg> {
        match &expr.kind {
            ExprKind::Local(local) => match self.slots[local.0] {
                Slot::Parts(first, _) => Some(first),
                _ => None,
            },
            ExprKind::Field(base, index) => {
                let first = self.part(base)?;
                let offset = self.module().types.field_offset(base.ty, *index);
                Some(Reg(first.0 + offset as u8))
            }
            _ => None,
        }
    }

    /// Whether the words of a value go into registers: it is made here, and it is small.
    pub(super) fn is_spread(&self, value: &Expr) -> bool {
        let width = self.module().types.width(value.ty);
        self.generator.optimises
            && self.is_record(value.ty)
            && (1..=MAX_WORDS).contains(&width)
            && self.is_made(value)
    }

    fn is_made(&self, value: &Expr) -> bool {
        let made_by = |block: &Block| block.value.as_ref().is_some_and(|it| self.is_made(it));
        match &value.kind {
            ExprKind::Record(_) => true,
            ExprKind::Call(function, _) => self.is_inlined(*function),
            ExprKind::If { arms, otherwise } => {
                made_by(otherwise) || arms.iter().any(|arm| made_by(&arm.block))
            }
            ExprKind::Block(block) => made_by(block),
            // Words that refer to nothing are cheaper to read than to copy.
            _ => {
                self.part(value).is_some()
                    || self.module().types.is_plain(value.ty) && self.may_change(value)
            }
        }
    }

    /// Whether the value is part of a variable that the body changes.
    fn may_change(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::State(state) => self.written.contains(&Root::State(*state)),
            ExprKind::Local(local) => self.written.contains(&Root::Local(*local)),
            ExprKind::Field(base, _)
            | ExprKind::Index(base, _)
            | ExprKind::GetOr(base, ..)
            | ExprKind::Get(base, _) => self.may_change(base),
            _ => false,
        }
    }

    /// The value's words in new registers.
    pub(super) fn spread_value(&mut self, value: &Expr) -> Slot {
        let width = self.module().types.width(value.ty);
        let first = self.registers.take_row(width as usize);
        self.spread(value, first);
        Slot::Parts(first, width as u8)
    }

    /// Gives the registers of a value back but for that of a part.
    pub(super) fn keep_part(&mut self, value: Slot, part: Operand) -> Operand {
        let mut temporary = part.temporary;
        for register in value.registers() {
            match register == part.register {
                true => temporary = true,
                false => self.registers.release(register),
            }
        }
        Operand { temporary, ..part }
    }

    /// Puts the words of a value into registers from `first` on.
    pub(super) fn spread(&mut self, value: &Expr, first: Reg) {
        let (types, span) = (&self.module().types, value.span);
        let part = |offset: u32| Reg(first.0 + offset as u8);
        match &value.kind {
            ExprKind::Record(fields) => {
                // Constants come last: where control goes from here may depend on one.
                let mut constant = Vec::new();
                for (index, field) in fields.iter().enumerate() {
                    let register = part(types.field_offset(value.ty, index));
                    match is_constant(field) {
                        true => constant.push((field, register)),
                        false => self.spread(field, register),
                    }
                }
                for (field, register) in constant {
                    self.spread(field, register);
                }
            }
            ExprKind::Empty => {
                for word in 0..types.width(value.ty) {
                    let (dst, value) = (part(word), Immediate(0));
                    self.emit(Instruction::Const { dst, value }, span);
                }
            }
            ExprKind::If { arms, otherwise } if self.is_record(value.ty) => {
                self.each_arm(arms, otherwise, |code, value| code.spread(value, first));
            }
            ExprKind::Block(block) if self.is_record(value.ty) => {
                self.finish_block(block, |code, value| code.spread(value, first));
            }
            ExprKind::Call(function, arguments)
                if self.is_record(value.ty)
                    && self.is_inlined(*function)
                    && !is_builtin(self.module(), *function, "value_copy") =>
            {
                self.inline(*function, arguments, Some(first), true, span);
            }
            _ if !self.is_record(value.ty) => self.compute_into(value, first),
            _ if let Some(from) = self.part(value) => {
                for (offset, ty) in self.words_of(value.ty) {
                    self.part_word(value, from, (offset, ty), Some(part(offset)));
                }
            }
            _ => {
                let record = match types.is_plain(value.ty) {
                    true => self.view(value, None),
                    false => self.separate(value, None),
                };
                for (offset, ty) in self.words_of(value.ty) {
                    let at = Location::Memory(Operand::borrowed(record.register), Offset(offset));
                    self.read(at, ty, Some(part(offset)), span);
                }
                self.release(record);
            }
        }
    }

    /// One word of a value whose words are in the registers from `first` on.
    fn part_word(
        &mut self,
        value: &Expr,
        first: Reg,
        (offset, ty): (u32, TypeId),
        wanted: Option<Reg>,
    ) -> Operand {
        let word = Operand::borrowed(Reg(first.0 + offset as u8));
        if self.is_scalar(ty) {
            return self.settle(word, wanted, value.span);
        }
        let mut noted = self.noted(self.site(value, Role::Word(offset)), ty, value.span);
        noted.may_detach = false;
        self.lend(noted, word, wanted, value.span)
    }

    /// Writes a small value that is made here word by word; false if it is none, or refers to something.
    pub(super) fn store_spread(&mut self, place: &Place, value: &Expr) -> bool {
        let is_list_or_field = match place.path.last() {
            Some(PathStep::Index { container, .. }) => self.is_list(*container),
            _ => true,
        };
        if !is_list_or_field || !self.module().types.is_plain(value.ty) || !self.is_spread(value) {
            return false;
        }
        let slot = self.spread_value(value);
        let at = self.place_location(place);
        let base = match at {
            Location::Memory(base, _) => Some(base),
            _ => None,
        };
        for (offset, register) in (0..).zip(slot.registers()) {
            let word = Operand::borrowed(register);
            self.write_word(at.borrowed().plus(offset), word, value.span);
        }
        base.into_iter().for_each(|base| self.release(base));
        slot.registers()
            .for_each(|register| self.registers.release(register));
        true
    }

    /// A part of a local as a value: its register, or memory with its words.
    pub(super) fn part_value(&mut self, expr: &Expr, first: Reg, wanted: Option<Reg>) -> Operand {
        if !self.is_record(expr.ty) {
            return self.settle(Operand::borrowed(first), wanted, expr.span);
        }
        self.sealed_record(expr.ty, wanted, expr.span, |code, base| {
            for (offset, ty) in code.words_of(expr.ty) {
                let word = code.part_word(expr, first, (offset, ty), None);
                code.put_field(base, offset, word, ty, expr.span);
            }
        })
    }
}

fn is_constant(field: &Expr) -> bool {
    matches!(field.kind, ExprKind::Empty | ExprKind::Blob(_))
        || constant_int(field).is_some()
        || constant_bool(field).is_some()
}
