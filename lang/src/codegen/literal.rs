//! Records and messages made from their parts. A record shares the strings and containers of its parts.

use pasc_vm::instructions::{Instruction, Offset, Reg, Words};
use pasc_vm::types::{Type, TypeId};

use super::code::{Code, Operand};
use super::memory::Location;
use super::views::Role;
use crate::aliases::Choice;
use crate::source::Span;
use crate::typed::constant::is_zero;
use crate::typed::*;

/// A wider record with references in it is copied deeply into another one, by one instruction instead of two for each word.
const MAX_SHARED_WORDS: u32 = 256;

impl Code<'_, '_> {
    /// A record in new memory.
    pub(super) fn record(
        &mut self,
        ty: TypeId,
        fields: &[Expr],
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let fields: Vec<Option<&Expr>> = fields.iter().map(Some).collect();
        self.sealed_record(ty, wanted, span, |code, base| {
            code.fill(ty, &fields, base, 0)
        })
    }

    /// A record whose words `fill` writes. The verifier is told its type if it has views or records in it; otherwise it
    /// could not join the record, or a part of it, with another value.
    pub(super) fn sealed_record(
        &mut self,
        ty: TypeId,
        wanted: Option<Reg>,
        span: Span,
        fill: impl FnOnce(&mut Self, Reg),
    ) -> Operand {
        let (types, views) = (&self.module().types, self.generator.views);
        let result = self.new_words(types.width(ty), wanted, span);
        let dst = result.register;
        fill(self, dst);
        let is_nested = types.fields(ty).iter().any(|it| self.is_record(it.ty));
        if (is_nested || self.generator.views != views) && types.width(ty) > 0 {
            self.emit(Instruction::Seal { dst, src: dst, ty }, span);
        }
        result
    }

    /// A value that the next instruction stores. It meets no other value, so a record needs no seal.
    pub(super) fn stored_value(&mut self, value: &Expr) -> Operand {
        let ExprKind::Record(fields) = &value.kind else {
            return self.separate(value, None);
        };
        let result = self.new_words(self.module().types.width(value.ty), None, value.span);
        let fields: Vec<Option<&Expr>> = fields.iter().map(Some).collect();
        self.fill(value.ty, &fields, result.register, 0);
        result
    }

    /// The value of a type whose words are all zero.
    pub(super) fn empty(&mut self, ty: TypeId, wanted: Option<Reg>, span: Span) -> Operand {
        match self.is_record(ty) {
            true => self.sealed_record(ty, wanted, span, |_, _| {}),
            false => self.word(0, wanted, span),
        }
    }

    /// A message that is sent at once.
    pub(super) fn message_body(&mut self, literal: &MessageLiteral) -> Operand {
        let before = self.open.len();
        self.declarations(&literal.before);
        let width = self.module().types.width(literal.record);
        let body = self.new_words(width, None, literal.span);
        let fields: Vec<Option<&Expr>> = literal.fields.iter().map(Option::as_ref).collect();
        self.fill(literal.record, &fields, body.register, 0);
        self.close(before);
        body
    }

    pub(super) fn new_words(&mut self, width: u32, wanted: Option<Reg>, span: Span) -> Operand {
        // A record without fields has an address too.
        let size = Words(width.max(1));
        self.produce(wanted, span, |dst| Instruction::New { dst, size })
    }

    /// Writes the fields of a record to new memory, whose words are zero.
    fn fill(&mut self, record: TypeId, fields: &[Option<&Expr>], base: Reg, at: u32) {
        for (index, field) in fields.iter().enumerate() {
            let types = &self.module().types;
            let at = at + types.field_offset(record, index);
            match field {
                Some(field) => self.fill_field(field, base, at),
                None => self.fill_addresses(types.fields(record)[index].ty, base, at),
            }
        }
    }

    /// Gives a field that an `expect` leaves out a value that can be sent: its words are zero, and an address
    /// cannot be empty.
    fn fill_addresses(&mut self, ty: TypeId, base: Reg, at: u32) {
        let types = &self.module().types;
        if types.get(ty) == Some(&Type::Address) {
            let own = self.produce(None, Span::default(), |dst| Instruction::SelfAddress {
                dst,
            });
            let place = Operand::borrowed(base);
            self.write_word(Location::Memory(place, Offset(at)), own, Span::default());
            return self.release(own);
        }
        let parts = types.fields(ty).iter().enumerate();
        let parts: Vec<(TypeId, u32)> = parts
            .map(|(index, part)| (part.ty, at + types.field_offset(ty, index)))
            .collect();
        for (ty, at) in parts {
            self.fill_addresses(ty, base, at);
        }
    }

    fn fill_field(&mut self, field: &Expr, base: Reg, at: u32) {
        let place = Location::Memory(Operand::borrowed(base), Offset(at));
        match &field.kind {
            ExprKind::Record(inner) => {
                let inner: Vec<Option<&Expr>> = inner.iter().map(Some).collect();
                return self.fill(field.ty, &inner, base, at);
            }
            kind if kind.is_collection() => return self.fill_collection(field, place),
            _ if is_zero(field) => return,
            _ => {}
        }
        let is_copied = self.choice(self.site(field, Role::Value)) == Choice::Copy;
        if let Some(literal) = field.small_literal()
            && (is_copied || self.is_record(field.ty))
        {
            return self.fill_field(literal, base, at);
        }
        if is_copied && self.is_record(field.ty) {
            let view = self.view(field, None);
            self.store(place, view, field.ty, None, field.span);
            return self.release(view);
        }
        let value = self.separate(field, None);
        self.put_field(base, at, value, field.ty, field.span);
    }

    /// Writes the words of a value, which is used up, to new memory. What they refer to is not copied.
    pub(super) fn put_field(&mut self, base: Reg, at: u32, value: Operand, ty: TypeId, span: Span) {
        let types = &self.module().types;
        let place = Location::Memory(Operand::borrowed(base), Offset(at));
        if !self.is_record(ty) {
            self.write_word(place, value, span);
        } else if types.is_plain(ty) || types.width(ty) > MAX_SHARED_WORDS {
            self.store(place, value, ty, None, span);
        } else {
            for (offset, ty) in self.words_of(ty) {
                let from = Location::Memory(Operand::borrowed(value.register), Offset(offset));
                let word = self.read(from, ty, None, span);
                self.write_word(place.plus(offset), word, span);
                self.release(word);
            }
        }
        self.release(value);
    }
}
