//! Lists, sets and maps: made from their parts, searched, and changed in place.

use pasc_vm::instructions::{Immediate, Instruction, Offset, Reg};
use pasc_vm::types::{Type, TypeId};

use super::code::{Code, Operand};
use super::memory::Location;
use super::source::Shape;
use super::views::Role;
use crate::aliases::Note;
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// A list, set or map in new memory.
    pub(super) fn collection(&mut self, expr: &Expr, wanted: Option<Reg>) -> Operand {
        if is_empty_literal(expr) {
            return self.word(0, wanted, expr.span);
        }
        let cell = self.new_words(1, None, expr.span);
        let borrowed = Operand::borrowed(cell.register);
        self.fill_collection(expr, Location::Memory(borrowed, Offset(0)));
        self.read(
            Location::Memory(cell, Offset(0)),
            expr.ty,
            wanted,
            expr.span,
        )
    }

    /// Puts what a literal or comprehension holds into an empty place.
    pub(super) fn fill_collection(&mut self, expr: &Expr, place: Location) {
        if is_empty_literal(expr) {
            return;
        }
        let ty = expr.ty;
        let place = self.address(place, None, expr.span);
        let at = place.register;
        match &expr.kind {
            ExprKind::List(items) => items.iter().for_each(|item| self.push(at, item, ty)),
            ExprKind::Set(items) => items.iter().for_each(|item| self.put_item(at, item, ty)),
            ExprKind::Map(entries) => {
                for (key, value) in entries {
                    self.put(at, key, value, ty);
                }
            }
            ExprKind::ListComprehension { item, clause } => {
                self.each(clause, |code| code.push(at, item, ty));
            }
            ExprKind::SetComprehension { item, clause } => {
                self.each(clause, |code| code.put_item(at, item, ty));
            }
            ExprKind::MapComprehension { key, value, clause } => {
                self.each(clause, |code| code.put(at, key, value, ty));
            }
            _ => unreachable!("only literals of collections are filled in place"),
        }
        self.release(place);
    }

    fn push(&mut self, place: Reg, item: &Expr, ty: TypeId) {
        let value = self.value(item);
        let push = Instruction::ListPush {
            place,
            value: value.register,
            ty,
        };
        self.emit(push, item.span);
        self.release(value);
    }

    fn put_item(&mut self, place: Reg, item: &Expr, ty: TypeId) {
        let item_value = self.value(item);
        self.put_key(place, item_value.register, ty, item.span);
        self.release(item_value);
    }

    /// Puts an element into a set.
    fn put_key(&mut self, place: Reg, key: Reg, ty: TypeId, span: Span) {
        let put = Instruction::MapPut {
            place,
            key,
            // Sets have no values.
            value: key,
            ty,
        };
        self.emit(put, span);
    }

    fn put(&mut self, place: Reg, key: &Expr, value: &Expr, ty: TypeId) {
        let span = key.span.to(value.span);
        let (key, value) = (self.value(key), self.value(value));
        let put = Instruction::MapPut {
            place,
            key: key.register,
            value: value.register,
            ty,
        };
        self.emit(put, span);
        self.release(key);
        self.release(value);
    }

    /// The instruction for the address of what stands at an index.
    pub(super) fn at_instruction(
        &self,
        ty: TypeId,
        dst: Reg,
        container: Reg,
        index: Reg,
    ) -> Instruction {
        if self.is_list(ty) {
            let list = container;
            Instruction::ListAt {
                dst,
                list,
                index,
                ty,
            }
        } else {
            let (map, key) = (container, index);
            Instruction::MapAt { dst, map, key, ty }
        }
    }

    /// `item in list`
    pub(super) fn list_contains(
        &mut self,
        item: &Expr,
        list: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        if let Some((_, map, Shape::Keys)) = self.derived(list) {
            return self.contains(item, map, wanted, span);
        }
        let (ty, list_ty) = (item.ty, list.ty);
        let (item, values) = (self.value(item), self.value(list));
        let result = self.word(1, wanted, span);
        let (next, over, end) = (self.mark(), self.mark(), self.mark());
        let left = item.register;
        self.list_loop(values, span, next, over, |code, list, index| {
            let element = code.element(list, index, list_ty, ty, span);
            let right = element.register;
            let to = code.target(end);
            if code.compares_as_word(ty) {
                code.emit(Instruction::JumpEq { left, right, to }, span);
                code.release(element);
            } else {
                code.release(element);
                let equal = code.produce(None, span, |dst| Instruction::Equal {
                    dst,
                    left,
                    right,
                    ty,
                });
                code.branch_on(equal, end, true, span);
            }
        });
        self.word(0, Some(result.register), span);
        self.place_mark(end);
        self.release(item);
        result
    }

    /// The element of a list of this type at an index that is in range.
    pub(super) fn element(
        &mut self,
        list: Reg,
        index: Reg,
        list_ty: TypeId,
        ty: TypeId,
        span: Span,
    ) -> Operand {
        let at = self.take();
        let find = self.at_instruction(list_ty, at.register, list, index);
        self.emit(find, span);
        self.read(Location::Memory(at, Offset(0)), ty, None, span)
    }

    /// `list.push(value)` and its like.
    pub(super) fn change(&mut self, place: &Place, change: &ListChange, span: Span) {
        let ty = place.ty;
        let (index, item) = match change {
            ListChange::Push(item) => (None, item),
            ListChange::Insert(index, item) => (Some(self.value(index)), item),
            ListChange::Truncate(length) => {
                let (length, at) = (self.value(length), self.place_address(place));
                let place = at.register;
                self.emit(
                    Instruction::ListTruncate {
                        place,
                        length: length.register,
                        ty,
                    },
                    span,
                );
                self.release(at);
                return self.release(length);
            }
        };
        let value = self.stored_value(item);
        let at = self.place_address(place);
        self.add_item(
            (at.register, ty),
            index.map(|it| it.register),
            item,
            value,
            span,
        );
        index
            .into_iter()
            .chain([at])
            .for_each(|it| self.release(it));
    }

    /// Puts the value of an item, which is used up, into the list in a place: at an index, or at the end.
    fn add_item(
        &mut self,
        (place, ty): (Reg, TypeId),
        index: Option<Reg>,
        item: &Expr,
        new: Operand,
        span: Span,
    ) {
        let site = self.site(item, Role::Store);
        let add = |value| match index {
            Some(index) => Instruction::ListInsert {
                place,
                index,
                value,
                ty,
            },
            None => Instruction::ListPush { place, value, ty },
        };
        if !self.adopts(site) {
            let value = new.register;
            self.note(Note::Store {
                site,
                value,
                place,
                key: None,
            });
            self.emit(add(value), span);
            return self.release(new);
        }
        // A value that moves replaces an empty element.
        let empty = self.empty(item.ty, None, span);
        self.emit(add(empty.register), span);
        let list = self.read(
            Location::Memory(Operand::borrowed(place), Offset(0)),
            ty,
            None,
            span,
        );
        let dst = empty.register;
        if index.is_none() {
            self.emit(
                Instruction::ListLen {
                    dst,
                    list: list.register,
                },
                span,
            );
            self.emit(
                Instruction::AddImm {
                    dst,
                    left: dst,
                    value: Immediate(-1),
                },
                span,
            );
        }
        self.emit(
            self.at_instruction(ty, dst, list.register, index.unwrap_or(dst)),
            span,
        );
        self.store(
            Location::Memory(empty, Offset(0)),
            new,
            item.ty,
            Some(site),
            span,
        );
        self.release(list);
        self.release(new);
    }

    /// `list += [item, …]`: only the new elements are copied.
    pub(super) fn push_items(&mut self, place: &Place, items: &[Expr], span: Span) {
        let values: Vec<Operand> = items.iter().map(|item| self.stored_value(item)).collect();
        let at = self.place_address(place);
        for (item, value) in items.iter().zip(values) {
            self.add_item((at.register, place.ty), None, item, value, span);
        }
        self.release(at);
    }

    /// `set.insert(item)`; whether it is new, if that is asked for.
    pub(super) fn insert(
        &mut self,
        place: &Place,
        item: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let key = self.value(item);
        let at = self.place_address(place);
        let found = self.take();
        let borrowed = Operand::borrowed(at.register);
        let set = self.read(Location::Memory(borrowed, Offset(0)), place.ty, None, span);
        let find = Instruction::MapFind {
            dst: found.register,
            map: set.register,
            key: key.register,
            ty: place.ty,
        };
        self.emit(find, span);
        self.release(set);
        // Found or not is decided before the set changes.
        let zero = self.word(0, None, span);
        self.release(zero);
        self.release(found);
        let (left, right) = (found.register, zero.register);
        let result = self.produce(wanted, span, |dst| Instruction::Eq { dst, left, right });
        self.put_key(at.register, key.register, place.ty, span);
        self.release(at);
        self.release(key);
        result
    }

    /// `set.insert(item)` as a statement.
    pub(super) fn insert_statement(&mut self, place: &Place, item: &Expr, span: Span) {
        let key = self.value(item);
        let at = self.place_address(place);
        self.put_key(at.register, key.register, place.ty, span);
        self.release(at);
        self.release(key);
    }

    /// `list.remove(index)`: the element.
    pub(super) fn take_item(
        &mut self,
        place: &Place,
        index: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let ty = place.ty;
        let index = self.value(index);
        let at = self.place_address(place);
        let borrowed = Operand::borrowed(at.register);
        let list = self.read(Location::Memory(borrowed, Offset(0)), ty, None, span);
        let element_ty = match self.ty(ty) {
            Some(&Type::List { element }) => element,
            _ => unreachable!("elements are taken out of lists"),
        };
        self.release(list);
        let element = self.produce(None, span, |dst| Instruction::ListAt {
            dst,
            list: list.register,
            index: index.register,
            ty,
        });
        let noted = self.noted(self.site(place, Role::Element), element_ty, span);
        let result = self.read_value(noted, Location::Memory(element, Offset(0)), wanted, span);
        self.remove_at(at, index, ty, span);
        result
    }

    /// `list.remove(index)` as a statement.
    pub(super) fn take_statement(&mut self, place: &Place, index: &Expr, span: Span) {
        let index = self.value(index);
        let at = self.place_address(place);
        self.remove_at(at, index, place.ty, span);
    }

    /// Takes an element out of the list in a place; both operands are used up.
    fn remove_at(&mut self, at: Operand, index: Operand, ty: TypeId, span: Span) {
        let remove = Instruction::ListRemove {
            place: at.register,
            index: index.register,
            ty,
        };
        self.emit(remove, span);
        self.release(at);
        self.release(index);
    }

    /// `key in map`
    pub(super) fn contains(
        &mut self,
        key: &Expr,
        map: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let found = self.find(key, map, span);
        self.is_found(found, wanted, span)
    }

    /// Whether the result of a lookup, which is used up, is an address.
    pub(super) fn is_found(&mut self, found: Operand, wanted: Option<Reg>, span: Span) -> Operand {
        let zero = self.word(0, None, span);
        self.release(found);
        self.release(zero);
        let (left, right) = (found.register, zero.register);
        self.produce(wanted, span, |dst| Instruction::Ne { dst, left, right })
    }

    /// `key in map`, as the address of the value under the key, or 0.
    pub(super) fn find(&mut self, key: &Expr, map: &Expr, span: Span) -> Operand {
        let (key, found_in) = (self.value(key), self.value(map));
        self.find_in(found_in, key, map.ty, span)
    }

    /// `map.get(key)`, as the address of the value under the key, or 0.
    pub(super) fn found_by(&mut self, map: &Expr, key: &Expr, span: Span) -> Operand {
        let (found_in, key) = (self.value(map), self.value(key));
        self.find_in(found_in, key, map.ty, span)
    }

    /// The address of the value under a key, or 0; the operands are used up.
    fn find_in(&mut self, map: Operand, key: Operand, ty: TypeId, span: Span) -> Operand {
        self.release(key);
        self.release(map);
        let (map, key) = (map.register, key.register);
        self.produce(None, span, |dst| Instruction::MapFind { dst, map, key, ty })
    }

    /// What a map has under a key, as an option.
    pub(super) fn get(
        &mut self,
        get: &Expr,
        map: &Expr,
        key: &Expr,
        wanted: Option<Reg>,
    ) -> Operand {
        let (types, span) = (&self.module().types, get.span);
        let (ty, at) = (types.fields(get.ty)[1].ty, types.field_offset(get.ty, 1));
        let found = self.found_by(map, key, span);
        self.sealed_record(get.ty, wanted, span, |code, option| {
            let end = code.mark();
            code.branch_on(Operand::borrowed(found.register), end, false, span);
            let one = code.word(1, None, span);
            code.write_word(
                Location::Memory(Operand::borrowed(option), Offset(0)),
                one,
                span,
            );
            code.release(one);
            let noted = code.noted(code.site(get, Role::Element), ty, span);
            let content = code.read_value(noted, Location::Memory(found, Offset(0)), None, span);
            code.put_field(option, at, content, ty, span);
            code.place_mark(end);
        })
    }

    /// The value under a key, or the default, which is computed in any case.
    pub(super) fn get_or(
        &mut self,
        get: &Expr,
        map: &Expr,
        key: &Expr,
        default: &Expr,
        wanted: Option<Reg>,
    ) -> Operand {
        let span = get.span;
        let (found_in, key) = (self.value(map), self.value(key));
        let result = self.destination(wanted);
        self.compute_into(default, result.register);
        let found = self.find_in(found_in, key, map.ty, span);
        let end = self.mark();
        self.branch_on(Operand::borrowed(found.register), end, false, span);
        let noted = self.noted(self.site(get, Role::Element), get.ty, span);
        self.read_value(
            noted,
            Location::Memory(found, Offset(0)),
            Some(result.register),
            span,
        );
        self.place_mark(end);
        result
    }

    /// `m.remove(key)`: whether there was such a key.
    pub(super) fn remove(
        &mut self,
        place: &Place,
        key: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let key = self.value(key);
        let at = self.place_address(place);
        self.release(at);
        self.release(key);
        let (ty, place, key) = (place.ty, at.register, key.register);
        self.produce(wanted, span, |dst| Instruction::MapRemove {
            dst,
            place,
            key,
            ty,
        })
    }

    pub(super) fn list_slice(
        &mut self,
        list: &Expr,
        from: &Expr,
        to: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let ty = list.ty;
        let values = [list, from, to].map(|value| self.value(value));
        for value in values {
            self.release(value);
        }
        let [list, from, to] = values.map(|value| value.register);
        self.produce(wanted, span, |dst| Instruction::ListSlice {
            dst,
            list,
            from,
            to,
            ty,
        })
    }
}

pub(super) fn is_empty_literal(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::List(items) | ExprKind::Set(items) => items.is_empty(),
        ExprKind::Map(entries) => entries.is_empty(),
        _ => false,
    }
}
