//! Records, tuples, options and enums whose words stay in registers.
//!
//! A variable of which only parts are looked at needs no memory if its value is made where it is declared:
//! each word of the value has a register, as the parts of a pattern's subject mostly do.

use pasc_vm::isa::{Immediate, Instruction, Offset, Reg};
use pasc_vm::types::TypeId;

use super::code::{Code, Operand, Slot};
use super::memory::Location;
use crate::typed::constant::{constant_bool, constant_int};
use crate::typed::*;

/// A larger value stays in memory.
const MAX_WORDS: u32 = 8;

/// How long the words are good for that are put into registers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Life {
    /// As long as the body changes nothing that they refer to, which it does not.
    Body,
    /// Longer than the function that returns them.
    Caller,
}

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
        self.is_record(value.ty) && (1..=MAX_WORDS).contains(&width) && self.is_made(value)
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
                    || self.has_scalar_words(value.ty) && self.is_short_lived(value)
            }
        }
    }

    /// Whether no word of a value of the type refers to anything.
    fn has_scalar_words(&self, ty: TypeId) -> bool {
        let mut fields = self.module().types.fields(ty).iter();
        self.is_scalar(ty) || self.is_record(ty) && fields.all(|it| self.has_scalar_words(it.ty))
    }

    /// The value's words in new registers: the first of them, and what they refer to.
    pub(super) fn spread_value(&mut self, value: &Expr) -> (Slot, Vec<Root>) {
        let width = self.module().types.width(value.ty);
        let first = self.registers.take_row(width as usize);
        let mut roots = Vec::new();
        self.spread(value, first, Life::Body, &mut roots);
        (Slot::Parts(first, width as u8), roots)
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
    pub(super) fn spread(&mut self, value: &Expr, first: Reg, life: Life, roots: &mut Vec<Root>) {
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
                        false => self.spread(field, register, life, roots),
                    }
                }
                for (field, register) in constant {
                    self.spread(field, register, life, roots);
                }
            }
            ExprKind::Empty => {
                for word in 0..types.width(value.ty) {
                    let (dst, value) = (part(word), Immediate(0));
                    self.emit(Instruction::Const { dst, value }, span);
                }
            }
            ExprKind::If { arms, otherwise } if self.is_record(value.ty) => {
                let end = self.mark();
                for arm in arms {
                    let next = self.mark();
                    let before = self.open.len();
                    self.enter_arm(arm, next);
                    self.spread_block(&arm.block, first, life, roots);
                    self.jump(end, arm.span());
                    self.place_mark(next);
                    self.close(before);
                }
                self.spread_block(otherwise, first, life, roots);
                self.place_mark(end);
            }
            ExprKind::Block(block) if self.is_record(value.ty) => {
                self.spread_block(block, first, life, roots);
            }
            ExprKind::Call(function, arguments)
                if self.is_record(value.ty) && self.is_inlined(*function) =>
            {
                self.inline(*function, arguments, Some(first), true, span);
            }
            _ if !self.is_record(value.ty) => {
                let word = match life {
                    Life::Body => self.lasting_value(value, Some(first)),
                    Life::Caller => self.returned(value, Some(first)),
                };
                self.settle(word, Some(first), span);
                roots.extend(self.roots(value));
            }
            _ if let Some(from) = self.part(value) => {
                for word in 0..types.width(value.ty) {
                    let (dst, src) = (part(word), Reg(from.0 + word as u8));
                    self.emit(Instruction::Move { dst, src }, span);
                }
                roots.extend(self.roots(value));
            }
            _ => {
                let place = match life {
                    _ if self.has_scalar_words(value.ty) => self.value(value),
                    Life::Body => self.lasting_value(value, None),
                    Life::Caller => self.returned(value, None),
                };
                for word in 0..types.width(value.ty) {
                    let (dst, base, offset) = (part(word), place.register, Offset(word));
                    self.emit(Instruction::Load { dst, base, offset }, span);
                }
                self.release(place);
                roots.extend(self.roots(value));
            }
        }
    }

    /// Writes a small value that is made here word by word; false if it is none, or refers to something.
    pub(super) fn store_spread(&mut self, place: &Place, value: &Expr) -> bool {
        let is_list_or_field = match place.path.last() {
            Some(PathStep::Index { container, .. }) => self.is_list(*container),
            _ => true,
        };
        if !is_list_or_field || !self.has_scalar_words(value.ty) || !self.is_spread(value) {
            return false;
        }
        let (slot, _) = self.spread_value(value);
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

    fn spread_block(&mut self, block: &Block, first: Reg, life: Life, roots: &mut Vec<Root>) {
        let mut make = |code: &mut Self| {
            let before = code.open.len();
            code.block_statements(&block.statements);
            if let Some(value) = code.reached_value(block) {
                code.spread(value, first, life, roots);
            }
            code.close(before);
        };
        match life {
            Life::Caller => self.scoped(block, &mut make),
            Life::Body => self.scoped_value(block, &mut make),
        }
    }

    /// A part of a local as a value: its register, or memory with its words.
    pub(super) fn part_value(&mut self, expr: &Expr, first: Reg, wanted: Option<Reg>) -> Operand {
        let word = Operand::borrowed;
        if !self.is_record(expr.ty) {
            return self.settle(word(first), wanted, expr.span);
        }
        let width = self.module().types.width(expr.ty);
        let result = self.new_words(width, wanted, expr.span);
        for offset in 0..width {
            let place = Location::Memory(word(result.register), Offset(offset));
            self.write_word(place, word(Reg(first.0 + offset as u8)), expr.span);
        }
        result
    }
}

fn is_constant(field: &Expr) -> bool {
    matches!(field.kind, ExprKind::Empty | ExprKind::Blob(_))
        || constant_int(field).is_some()
        || constant_bool(field).is_some()
}
