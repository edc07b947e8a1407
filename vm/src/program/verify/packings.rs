//! Packed layouts: what they say of a type is so.

use super::kind::{Kind, Lies, leaf, starts, strings};
use super::region::Typing;
use super::roots::Roots;
use super::rules::{Registers, Wrong, wrong};
use super::{Fault, fault};
use crate::program::Program;
use crate::program::instructions::Reg;
use crate::program::packing::{Form, Length, Number, PackingId, Part};
use crate::program::types::{Type, TypeId};

/// Checks that the parts of each packing are values of the type, and that it refers to those before it alone.
pub(super) fn check(program: &Program) -> Result<(), Fault> {
    for (index, packing) in program.packings.iter().enumerate() {
        let fits = |part: &Part| fits(program, index, packing.ty, *part);
        if program.types.get(packing.ty).is_none() || !packing.parts.iter().all(fits) {
            let name = program.types.name(packing.ty);
            return fault(None, format!("a packed layout does not fit {name}"));
        }
    }
    Ok(())
}

/// Whether the packing with number `index`, which is for `ty`, may have the part.
fn fits(program: &Program, index: usize, ty: TypeId, part: Part) -> bool {
    let types = &program.types;
    let inner = |id: PackingId| {
        let packing = program.packings.get(id.0 as usize);
        packing.filter(|_| (id.0 as usize) < index)
    };
    let mut offset = part.offset;
    if part.optional {
        let mut outer = starts(types, ty, offset);
        let is_option = outer.any(|ty| matches!(types.get(ty), Some(Type::Option { .. })));
        let has_none = match part.form {
            Form::Bytes(length) | Form::Text(length) | Form::List(length, _) => {
                matches!(length, Length::Before(number) if number.signed)
            }
            Form::Int(number) => number.is_float(),
            _ => false,
        };
        if !is_option || !has_none {
            return false;
        }
        offset = offset.saturating_add(1);
    }
    let word = leaf(types, ty, offset).and_then(|ty| types.get(ty));
    match (part.form, word) {
        (Form::Int(number), Some(Type::Int)) => is_number(number),
        (Form::Int(number), Some(Type::Float)) => [4, 8]
            .map(|size| Number::float(size, number.little_endian))
            .contains(&number),
        (Form::Bool, Some(Type::Bool)) => true,
        (Form::Bytes(length), Some(Type::Bytes)) | (Form::Text(length), Some(Type::Text)) => {
            is_length(length)
        }
        (Form::List(length, id), Some(Type::List { element })) => {
            let fits = inner(id).is_some_and(|inner| inner.ty == *element);
            fits && is_length(length) && length != Length::Terminated
        }
        (Form::Record(number, id), _) => {
            let inner = inner(id).map(|inner| inner.ty);
            let mut here = starts(types, ty, offset);
            is_number(number) && inner.is_some_and(|inner| here.any(|ty| ty == inner))
        }
        _ => false,
    }
}

fn is_number(number: Number) -> bool {
    (1..=8).contains(&number.bytes)
}

fn is_length(length: Length) -> bool {
    match length {
        Length::Before(number) => is_number(number),
        Length::Fixed(_) | Length::Terminated | Length::Rest => true,
    }
}

impl Typing<'_> {
    /// What a packing packs, and what unpacking gives: an option of it, and an index.
    fn packed_type(&self, id: PackingId) -> Result<(TypeId, TypeId), Wrong> {
        let types = &self.program.types;
        let known = |ty: Type| types.known_id(&ty).ok();
        let packing = self.program.packings.get(id.0 as usize);
        let ty = packing.map(|packing| packing.ty);
        let ty = ty.filter(|ty| types.is_in_place(*ty));
        let unpacked = ty.and_then(|value| {
            let elements = vec![known(Type::Option { value })?, known(Type::Int)?];
            known(Type::Tuple { elements })
        });
        match (ty, unpacked) {
            (Some(ty), Some(unpacked)) => Ok((ty, unpacked)),
            _ => wrong("the packed layout is not that of a record"),
        }
    }

    /// The bytes of a record.
    pub(super) fn pack(
        &mut self,
        registers: &Registers,
        value: Reg,
        id: PackingId,
    ) -> Result<Kind, Wrong> {
        let (packed, _) = self.packed_type(id)?;
        self.value(registers, value, packed)?;
        let (may, roots) = (strings::BYTES, Roots::NONE);
        Ok(Kind::Str { may, roots })
    }

    /// What some bytes hold from an index on.
    pub(super) fn unpack(
        &mut self,
        registers: &Registers,
        [bytes, from]: [Reg; 2],
        id: PackingId,
    ) -> Result<Kind, Wrong> {
        let (_, ty) = self.packed_type(id)?;
        if self.string(registers, bytes)? & strings::BYTES == 0 {
            return wrong(format!("r{} is not of type bytes", bytes.0));
        }
        self.int(registers, from)?;
        let (offset, lies) = (0, Lies::OWNED);
        Ok(Kind::At { ty, offset, lies })
    }
}
