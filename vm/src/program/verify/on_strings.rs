//! Rules of the instructions on texts and bytes.

use super::kind::{Kind, Lies, strings};
use super::region::Typing;
use super::roots::Roots;
use super::rules::{Registers, Wrong, wrong};
use crate::program::instructions::{Instruction, Reg};
use crate::program::types::{Type, TypeId};

impl Typing<'_> {
    /// What an instruction on strings writes to which register.
    pub(super) fn on_strings(
        &mut self,
        registers: &mut Registers,
        instruction: Instruction,
    ) -> Result<Option<(Reg, Kind)>, Wrong> {
        use Instruction as I;
        Ok(match instruction {
            I::BytesLen { dst, src } => {
                self.string(registers, src)?;
                Some((dst, Kind::Int))
            }
            I::ByteAt { dst, src, index } => {
                if self.string(registers, src)? & strings::BYTES == 0 {
                    return wrong(format!("r{} is not of type bytes", src.0));
                }
                self.int(registers, index)?;
                Some((dst, Kind::Int))
            }
            I::Concat { dst, left, right } => Some((dst, self.concat(registers, left, right)?)),
            I::Append { place, value, ty } => {
                self.text_or_bytes(ty)?;
                let value = self.value(registers, value, ty)?;
                self.replace(registers, place, ty, value)?;
                None
            }
            I::DropFront { place, count, ty } => {
                if !matches!(self.program.types.get(ty), Some(Type::Bytes)) {
                    return wrong("the type is not bytes");
                }
                self.int(registers, count)?;
                self.replace(registers, place, ty, Roots::NONE)?;
                None
            }
            I::ListJoin {
                dst,
                list,
                separator,
                ty,
            } => {
                let element = self.element_type(ty)?;
                self.text_or_bytes(element)?;
                self.container(registers, list, ty)?;
                self.value(registers, separator, element)?;
                let types = &self.program.types;
                Some((dst, Kind::of_word(types, element, Lies::OWNED)))
            }
            _ => return wrong("the instruction is not one on strings"),
        })
    }

    fn text_or_bytes(&self, ty: TypeId) -> Result<(), Wrong> {
        match self.program.types.get(ty) {
            Some(Type::Text | Type::Bytes) => Ok(()),
            _ => wrong("the type is neither text nor bytes"),
        }
    }

    pub(super) fn own(
        &mut self,
        registers: &Registers,
        value: Reg,
        ty: TypeId,
    ) -> Result<Kind, Wrong> {
        self.value(registers, value, ty)?;
        let types = &self.program.types;
        Ok(if types.is_in_place(ty) {
            Kind::At {
                ty,
                offset: 0,
                lies: Lies::OWNED,
            }
        } else {
            Kind::of_word(types, ty, Lies::OWNED)
        })
    }

    fn concat(&self, registers: &Registers, left: Reg, right: Reg) -> Result<Kind, Wrong> {
        // An address is a text, but what is made of two may be too long for an address.
        let text = |may: u8| match may & strings::ADDRESS {
            0 => may,
            _ => may | strings::TEXT,
        };
        let may = text(self.string(registers, left)?) & text(self.string(registers, right)?);
        match may & !strings::ADDRESS {
            0 => wrong("the operands are neither two texts nor two byte strings"),
            may => Ok(Kind::Str {
                may,
                roots: Roots::NONE,
            }),
        }
    }
}
