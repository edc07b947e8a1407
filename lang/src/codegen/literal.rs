//! Records and messages made from their parts.

use pasc_vm::isa::{Instruction, Offset, Reg, Words};
use pasc_vm::types::{Type, TypeId};

use super::code::{Code, Operand};
use super::memory::Location;
use crate::source::Span;
use crate::typed::constant::is_zero;
use crate::typed::*;

/// How long the record is going to live that is being made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Life {
    /// It is sent at once, so views may stand in it.
    Sent,
    /// Longer, so everything in it is its own.
    Kept,
}

impl Code<'_, '_> {
    /// A record in new memory.
    pub(super) fn record(
        &mut self,
        ty: TypeId,
        fields: &[Expr],
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let result = self.new_words(self.module().types.width(ty), wanted, span);
        let fields: Vec<Option<&Expr>> = fields.iter().map(Some).collect();
        self.fill(ty, &fields, result.register, 0, Life::Kept);
        result
    }

    /// A message that is sent at once.
    pub(super) fn message_body(&mut self, literal: &MessageLiteral) -> Operand {
        let before = self.open.len();
        self.block_statements(&literal.before);
        let width = self.module().types.width(literal.record);
        let body = self.new_words(width, None, literal.span);
        let fields: Vec<Option<&Expr>> = literal.fields.iter().map(Option::as_ref).collect();
        self.fill(literal.record, &fields, body.register, 0, Life::Sent);
        self.close(before);
        body
    }

    pub(super) fn new_words(&mut self, width: u32, wanted: Option<Reg>, span: Span) -> Operand {
        // A record without fields has an address too.
        let size = Words(width.max(1));
        self.produce(wanted, span, |dst| Instruction::New { dst, size })
    }

    /// Writes the fields of a record to new memory, whose words are zero.
    fn fill(&mut self, record: TypeId, fields: &[Option<&Expr>], base: Reg, at: u32, life: Life) {
        for (index, field) in fields.iter().enumerate() {
            let types = &self.module().types;
            let at = at + types.field_offset(record, index);
            match field {
                Some(field) => self.fill_field(field, base, at, life),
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

    fn fill_field(&mut self, field: &Expr, base: Reg, at: u32, life: Life) {
        let place = Location::Memory(Operand::borrowed(base), Offset(at));
        match &field.kind {
            ExprKind::Record(inner) => {
                let inner: Vec<Option<&Expr>> = inner.iter().map(Some).collect();
                return self.fill(field.ty, &inner, base, at, life);
            }
            kind if kind.is_collection() => return self.fill_collection(field, place),
            _ if is_zero(field) => return,
            _ => {}
        }
        let mut value = self.value(field);
        if self.is_record(field.ty) {
            self.store(place, value, field.ty, field.span);
            return self.release(value);
        }
        let shared = self.is_collection(field.ty) && !self.is_fresh(field);
        // What a function returns refers to nothing that it was given.
        let shared = shared || self.function.is_some() && !self.roots(field).is_empty();
        if life == Life::Kept && (shared || self.is_short_lived(field)) && !self.is_fresh(field) {
            value = self.own(value, field.ty, None, field.span);
        }
        self.write_word(place, value, field.span);
        self.release(value);
    }
}
