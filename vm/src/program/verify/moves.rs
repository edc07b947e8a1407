//! Rules of the instructions that save copies.
//!
//! A detached value is read-only and stays valid until the handler ends, unless a place adopts it. From then on, whatever
//! may refer to it depends on that place.
//!
//! A list that borrows its elements depends on all that they depend on. It cannot be read before it is sealed, or changed afterwards.

use super::kind::{Kind, Lies};
use super::region::Typing;
use super::roots::Roots;
use super::rules::{Registers, Wrong, wrong};
use crate::program::instructions::{Instruction, Reg};
use crate::program::types::TypeId;

/// The numbers from this one on stand for the places that `hold` makes, among those of variables.
const HELD_PLACES: usize = usize::MAX / 2;

impl Typing<'_> {
    /// What one of these instructions writes to which register.
    pub(super) fn on_moves(
        &mut self,
        registers: &mut Registers,
        instruction: Instruction,
        position: u32,
    ) -> Result<Option<(Reg, Kind)>, Wrong> {
        use Instruction as I;
        Ok(match instruction {
            I::Seal { dst, src, ty } => Some((dst, self.seal(registers, src, ty)?)),
            I::ListBorrow { place, value, ty } => {
                let roots = self.value(registers, value, self.element_type(ty)?)?;
                let site = self.borrowing_list(registers, place, ty)?;
                self.note_roots(registers, site, roots);
                None
            }
            I::ListArrange { place, ty } => {
                if !self.program.types.is_ordered(self.element_type(ty)?) {
                    return wrong("the type cannot be ordered");
                }
                self.borrowing_list(registers, place, ty)?;
                None
            }
            I::Detach {
                dst,
                place,
                slot,
                ty,
            } => {
                self.replace(registers, place, ty, Roots::NONE)?;
                let lies = Lies::read_only(Roots::held(slot.0));
                Some((dst, Kind::of_value(&self.program.types, ty, lies)))
            }
            I::Adopt { place, value, ty } => {
                let value = self.value(registers, value, ty)?;
                self.adopt(registers, place, ty, value)?;
                None
            }
            I::MapAdopt {
                place,
                key,
                value,
                ty,
            } => {
                let (key_type, Some(value_type)) = self.map_type(ty)? else {
                    return wrong("the type is not a map");
                };
                self.value(registers, key, key_type)?;
                let value = self.value(registers, value, value_type)?;
                self.adopt(registers, place, ty, value)?;
                None
            }
            I::Hold { dst, value, ty } => {
                let value = self.value(registers, value, ty)?;
                let roots = self.root(HELD_PLACES + position as usize);
                adopted(registers, value, roots)?;
                let lies = Lies {
                    stable: true,
                    write: true,
                    ..Lies::read_only(roots)
                };
                let offset = 0;
                Some((dst, Kind::At { ty, offset, lies }))
            }
            I::MapEntry { dst, map, key, ty } => {
                self.value(registers, key, self.map_type(ty)?.0)?;
                let lies = self.container(registers, map, ty)?.inside();
                Some((dst, Kind::Cursor { map: ty, lies }))
            }
            I::AssignKept { place, value, ty } => {
                self.value(registers, value, ty)?;
                if matches!(self.read(registers, place)?, Kind::At { lies, .. } if !lies.lane) {
                    return wrong(format!("r{} is not the address of new words", place.0));
                }
                self.replace(registers, place, ty, Roots::NONE)?;
                None
            }
            _ => return wrong("the instruction is not one that saves a copy"),
        })
    }

    /// The new word at `place` only ever holds a list that borrows its elements. Returns its site.
    fn borrowing_list(
        &mut self,
        registers: &Registers,
        place: Reg,
        ty: TypeId,
    ) -> Result<u32, Wrong> {
        // An attempt that began after the word was made could undo what an element refers to.
        if let Kind::Fresh {
            site, offset: 0, ..
        } = self.read(registers, place)?
            && self.sites.is_in_current_attempt(site)
        {
            self.sites.raise(site, 0, Kind::Borrowing { ty });
            if self.sites.word(site, 0, Roots::NONE) == Some(Kind::Borrowing { ty }) {
                return Ok(site);
            }
        }
        wrong(format!("r{} is not the place of a new list", place.0))
    }

    /// New words become a value, and can no longer be reached as new words. A value that refers to memory of others is
    /// read-only.
    fn seal(&mut self, registers: &mut Registers, src: Reg, ty: TypeId) -> Result<Kind, Wrong> {
        let is_list = self.element_type(ty).is_ok();
        let roots = if is_list {
            self.borrowing_list(registers, src, ty)?;
            self.read(registers, src)?.roots()
        } else {
            self.value(registers, src, ty)?
        };
        let Kind::Fresh { site, offset, .. } = self.read(registers, src)? else {
            return wrong(format!("r{} is not the address of new words", src.0));
        };
        let site = self.sites.find(site);
        for kind in registers {
            if matches!(*kind, Kind::Fresh { site: other, .. } if self.sites.find(other) == site) {
                *kind = Kind::Stale;
            }
        }
        let lies = match !is_list && roots == Roots::NONE && self.sites.raise_to(site, offset, ty) {
            true => Lies::OWNED,
            false => Lies::read_only(roots),
        };
        let offset = 0;
        Ok(Kind::At { ty, offset, lies })
    }

    /// A place adopts a value. Unlike an assignment, this frees nothing before the value is stored.
    fn adopt(
        &mut self,
        registers: &mut Registers,
        place: Reg,
        ty: TypeId,
        value: Roots,
    ) -> Result<(), Wrong> {
        let roots = self.read(registers, place)?.roots();
        self.replace(registers, place, ty, Roots::NONE)?;
        adopted(registers, value, roots)
    }
}

/// What may refer to an adopted value depends on its place from now on.
fn adopted(registers: &mut Registers, value: Roots, place: Roots) -> Result<(), Wrong> {
    if value.meets(Roots::GIVEN) {
        // The caller may hold it, and would not know.
        return wrong("an argument is adopted without a copy");
    }
    for roots in registers.iter_mut().filter_map(Kind::roots_mut) {
        *roots = roots.after_adoption(value, place);
    }
    Ok(())
}
