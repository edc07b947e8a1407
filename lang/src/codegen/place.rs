//! Assignments.

use pasc_vm::instructions::{Instruction, Offset};
use pasc_vm::types::TypeId;

use super::code::{Code, Operand, Slot};
use super::memory::Location;
use super::views::Role;
use crate::aliases::{Choice, Note, Site};
use crate::source::Span;
use crate::typed::constant::constant_int;
use crate::typed::*;

impl Code<'_, '_> {
    /// `place = value`
    pub(super) fn assign(&mut self, place: &Place, value: &Expr, span: Span) {
        if self.assign_outcome(place, value, span) || self.append_assigned(place, value, span) {
            return;
        }
        if let (Root::Local(local), []) = (place.root, &place.path[..])
            && !matches!(self.slots[local.0], Slot::Place(_))
        {
            return self.assign_local(local, value, span);
        }
        if self.store_spread(place, value) {
            return;
        }
        let (new, site) = (self.stored_value(value), self.site(value, Role::Store));
        let keys = self.keys(&place.path);
        match place.path.last() {
            Some(PathStep::Index { container, .. }) if !self.is_list(*container) => {
                let (key, before) = (keys[keys.len() - 1], &keys[..keys.len() - 1]);
                self.put_under(place, before, (key, new, *container), site, span);
            }
            _ => {
                let at = self.walk(place, place.path.len(), &keys);
                self.store(at, new, place.ty, Some(site), span);
            }
        }
        self.release(new);
    }

    /// `map.insert(key, value)`, where the place is that of the key.
    pub(super) fn put_entry(&mut self, place: &Place, value: &Expr, span: Span) {
        let Some((PathStep::Index { container, key }, path)) = place.path.split_last() else {
            unreachable!("the place of a key ends in an index");
        };
        let key = self.value(key);
        let (new, site) = (self.stored_value(value), self.site(value, Role::Store));
        let keys = self.keys(path);
        self.put_under(place, &keys, (key, new, *container), site, span);
        self.release(new);
    }

    /// Puts a value under a key into the container of this type that the last step of a place
    /// leads into; the keys are used up.
    fn put_under(
        &mut self,
        place: &Place,
        keys: &[Operand],
        (key, value, ty): (Operand, Operand, TypeId),
        site: Site,
        span: Span,
    ) {
        let at = self.walk(place, place.path.len() - 1, keys);
        let at = self.address(at, None, place.span);
        let (place, value) = (at.register, value.register);
        self.note(Note::Store {
            site,
            value,
            place,
            key: Some(key.register),
        });
        let put = match self.adopts(site) {
            true => Instruction::MapAdopt {
                place,
                key: key.register,
                value,
                ty,
            },
            false => Instruction::MapPut {
                place,
                key: key.register,
                value,
                ty,
            },
        };
        self.emit(put, span);
        self.release(at);
        self.release(key);
    }

    /// `place operator= value`
    pub(super) fn update(&mut self, place: &Place, operator: Arithmetic, value: &Expr, span: Span) {
        if let (Root::Local(local), []) = (place.root, &place.path[..])
            && let Slot::Register(register) = self.slots[local.0]
        {
            let old = Operand::borrowed(register);
            let new = self.arithmetic(operator, old, value, Some(register), span);
            return self.release(new);
        }
        if operator == Arithmetic::Join {
            return self.append(place, &[value], span);
        }
        let written = value.small_literal().unwrap_or(value);
        if let (Arithmetic::JoinLists(_), ExprKind::List(items)) = (operator, &written.kind) {
            return self.push_items(place, items, span);
        }
        // The right side first: it may be anything, and the place is to be found in
        // the state that it leaves.
        let simple = constant_int(value).is_some();
        let computed = (!simple).then(|| self.value(value));
        let keys = self.keys(&place.path);
        let at = self.walk(place, place.path.len(), &keys);
        let old = self.read(at.borrowed(), place.ty, None, place.span);
        let new = match computed {
            None => self.arithmetic(operator, old, value, None, span),
            Some(right) => self.combine(operator, old, right, None, span),
        };
        self.store(at, new, place.ty, None, span);
        self.release(new);
    }

    /// The address of a place.
    pub(super) fn place_address(&mut self, place: &Place) -> Operand {
        let at = self.place_location(place);
        self.address(at, None, place.span)
    }

    /// The keys of each `var` argument of a call. They all come before any of the places is looked up, because one of
    /// them may change another argument.
    pub(super) fn argument_keys(&mut self, arguments: &[Argument]) -> Vec<Vec<Operand>> {
        let keys = |it: &Argument| {
            it.place()
                .map_or(Vec::new(), |place| self.keys(&place.path))
        };
        arguments.iter().map(keys).collect()
    }

    /// The address of a place whose keys are computed already; they are used up.
    pub(super) fn address_at(&mut self, place: &Place, keys: &[Operand]) -> Operand {
        let at = self.walk(place, place.path.len(), keys);
        self.address(at, None, place.span)
    }

    pub(super) fn place_location(&mut self, place: &Place) -> Location {
        let keys = self.keys(&place.path);
        self.walk(place, place.path.len(), &keys)
    }

    /// The keys on the way to a place, from left to right.
    fn keys(&mut self, path: &[PathStep]) -> Vec<Operand> {
        let mut keys = Vec::new();
        for step in path {
            if let PathStep::Index { key, .. } = step {
                keys.push(self.value(key));
            }
        }
        keys
    }

    /// Follows the first `length` steps of a place's path; the keys are used up.
    fn walk(&mut self, place: &Place, length: usize, keys: &[Operand]) -> Location {
        let module = self.module();
        let mut at = match place.root {
            Root::State(state) => Location::State(self.state_offset(state)),
            Root::Local(local) => match self.slots[local.0] {
                Slot::Register(register) | Slot::Cell(register) | Slot::Place(register) => {
                    Location::Memory(Operand::borrowed(register), Offset(0))
                }
                Slot::None | Slot::Found(_) | Slot::Parts(..) => {
                    unreachable!("a variable is changed where it is declared")
                }
            },
        };
        let mut keys = keys.iter();
        for step in &place.path[..length] {
            match step {
                PathStep::Field { record, index, .. } => {
                    at = at.plus(module.types.field_offset(*record, *index));
                }
                PathStep::Index { container: ty, .. } => {
                    let ty = *ty;
                    let map = self.read(at, ty, None, place.span);
                    let Some(&key) = keys.next() else {
                        unreachable!("a key for each index")
                    };
                    self.release(map);
                    self.release(key);
                    let result = self.take();
                    let at_key =
                        self.at_instruction(ty, result.register, map.register, key.register);
                    self.emit(at_key, place.span);
                    at = Location::Memory(result, Offset(0));
                }
            }
        }
        at
    }

    /// Puts a value into a location, which is used up. Only a store with a site can move the value.
    pub(super) fn store(
        &mut self,
        at: Location,
        value: Operand,
        ty: TypeId,
        site: Option<Site>,
        span: Span,
    ) {
        if self.is_scalar(ty) {
            return self.write_word(at, value, span);
        }
        let at = self.address(at, None, span);
        let (place, value) = (at.register, value.register);
        if let Some(site) = site {
            self.note(Note::Store {
                site,
                value,
                place,
                key: None,
            });
        }
        match site.is_some_and(|site| self.adopts(site)) {
            true => self.emit(Instruction::Adopt { place, value, ty }, span),
            false => self.emit(Instruction::Assign { place, value, ty }, span),
        }
        self.release(at);
    }

    pub(super) fn adopts(&self, site: Site) -> bool {
        self.generator.plan.choice(site) == Choice::Adopt
    }
}
