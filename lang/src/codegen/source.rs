//! What a loop goes over, and how it keeps seeing that as it was when the loop began.
//!
//! A loop reads its collection where it lies, even through a slice or through `keys`, `values`, `entries`, `to_list` or
//! `reversed`. If the loop changes only the entry that it is at, it *resumes* at the key of the next one. Only otherwise
//! does it copy, and then no more than it is going to read.

use pasc_vm::abi::ENTRY_KEY;
use pasc_vm::instructions::{Immediate, Instruction, Offset, Reg};
use pasc_vm::types::{Type, TypeId};

use super::analysis::leaves_early;
use super::code::{Code, Mark, Operand, Slot};
use super::memory::Location;
use super::ordered::Ranks;
use super::shapes::{builtin_name, is_builtin};
use super::views::Role;
use crate::aliases::{Choice, Loop, Note, has_containers};
use crate::source::Span;
use crate::typed::*;

/// How the source of a loop is made from a collection.
#[derive(Clone, Copy)]
pub(super) enum Shape<'e> {
    Whole,
    Slice(&'e Expr, &'e Expr),
    Reversed,
    Keys,
    Values,
    Entries,
}

/// The parts of a loop that its source does not decide.
pub(super) struct Turns<'a, C> {
    pub(super) clause: &'a Clause,
    pub(super) next: Mark,
    pub(super) end: Mark,
    /// The body of a `for` statement.
    pub(super) body: Option<&'a Block>,
    pub(super) visit: &'a dyn Fn(&mut C),
}

/// A list that is made from all or part of one collection: what runs first, that collection, and how.
fn derived<'e>(module: &Module, list: &'e Expr) -> Option<(&'e [Statement], &'e Expr, Shape<'e>)> {
    match &list.kind {
        ExprKind::ListSlice(base, from, to) => Some((&[], base, Shape::Slice(from, to))),
        ExprKind::Block(block) => match derived(module, block.value.as_ref()?)? {
            ([], base, shape @ Shape::Slice(..)) => Some((&block.statements, base, shape)),
            _ => None,
        },
        ExprKind::Call(function, arguments) if let [Argument::Value(base)] = &arguments[..] => {
            let name = builtin_name(module, *function)?;
            let shape = match name.strip_prefix("ordered_").unwrap_or(name) {
                "map_keys" | "set_to_list" => Shape::Keys,
                "map_values" => Shape::Values,
                "map_entries" => Shape::Entries,
                "list_reversed" => Shape::Reversed,
                _ => return None,
            };
            Some((&[], base, shape))
        }
        _ => None,
    }
}

impl Code<'_, '_> {
    /// How a list is made from a collection, if the code may read that collection instead.
    pub(super) fn derived<'e>(
        &self,
        list: &'e Expr,
    ) -> Option<(&'e [Statement], &'e Expr, Shape<'e>)> {
        derived(self.module(), list).filter(|_| self.generator.optimises)
    }

    /// The length of a list that is not made for this; nothing if it has to be made.
    pub(super) fn derived_length(&mut self, list: &Expr, wanted: Option<Reg>) -> Option<Operand> {
        let (first, base, shape) = self.derived(list)?;
        let (before, span) = (self.open.len(), list.span);
        self.declarations(first);
        let values = self.value(base);
        let [from, to] = self.range_of(values.register, base.ty, shape, span);
        self.release(values);
        self.close(before);
        Some(self.combine(Arithmetic::Sub, to, from, wanted, span))
    }

    /// The first index of a collection that a shape covers, and the one after its last.
    pub(super) fn range_of(
        &mut self,
        list: Reg,
        ty: TypeId,
        shape: Shape<'_>,
        span: Span,
    ) -> [Operand; 2] {
        let Shape::Slice(from, to) = shape else {
            let from = self.word(0, None, span);
            let length = match self.is_list(ty) {
                true => self.produce(None, span, |dst| Instruction::ListLen { dst, list }),
                false => self.produce(None, span, |dst| Instruction::MapLen { dst, map: list }),
            };
            return [from, length];
        };
        let range = [from, to].map(|bound| {
            let number = self.take();
            self.compute_into(bound, number.register);
            number
        });
        let [from, to] = range.map(|bound| bound.register);
        let (wrong, right) = (self.mark(), self.mark());
        let limit = self.word(0, None, span);
        let dst = limit.register;
        self.jump_if_less(from, dst, wrong, span);
        self.jump_if_less(to, from, wrong, span);
        self.emit(Instruction::ListLen { dst, list }, span);
        self.jump_if_less(dst, to, wrong, span);
        self.jump(right, span);
        self.place_mark(wrong);
        // This fails, as the slice would have.
        self.emit(
            Instruction::ListSlice {
                dst,
                list,
                from,
                to,
                ty,
            },
            span,
        );
        self.place_mark(right);
        self.release(limit);
        range
    }

    fn jump_if_less(&mut self, left: Reg, right: Reg, mark: Mark, span: Span) {
        let to = self.target(mark);
        self.emit(Instruction::JumpLt { left, right, to }, span);
    }

    /// Goes over a list, set or map.
    pub(super) fn collection_loop(&mut self, source: &Expr, turns: &Turns<'_, Self>) {
        if let ExprKind::Call(function, arguments) = &source.kind
            && let [Argument::Value(data)] = &arguments[..]
            && self.generator.optimises
            && is_builtin(self.module(), *function, "bytes_to_list")
        {
            return self.byte_loop(data, turns);
        }
        let (site, span) = (self.site(source, Role::Loop), source.span);
        let whole = (&[][..], source, Shape::Whole);
        let derived = self.derived(source);
        // The list that the source names is the cheapest copy.
        let is_made = derived.is_some() && self.choice(site) == Choice::Copy;
        let (first, base, shape) = derived.filter(|_| !is_made).unwrap_or(whole);
        let before = self.open.len();
        self.declarations(first);
        let mut noted = self.noted(site, base.ty, span);
        let copied = self.copied_type(base.ty, shape, turns);
        let is_dear = copied.is_some_and(|ty| has_containers(&self.module().types, ty));
        // A copy that costs no more than the turns do is no surprise.
        if !is_dear && !turns.body.is_some_and(leaves_early) {
            noted.span = None;
        }
        let is_list = self.is_list(base.ty);
        let may_resume = match is_list {
            true => matches!(shape, Shape::Whole),
            false => self.is_changeable_place(base) && self.fixed_path(base).is_some(),
        };
        (noted.may_reuse, noted.may_detach, noted.looped) =
            (false, false, Some(Loop { may_resume }));
        if !self.generator.optimises && self.is_fixed(base) {
            // A constant owns its value here, so nothing can change that.
            noted.choice = Choice::Plain;
        }
        let window = &turns.clause.window;
        let mut read = window.bounds.iter().map(|it| &it.value).chain([base]);
        let view = match read.all(|it| self.starts_reading(it)) {
            true => self.reading(|code| code.view(base, None)),
            false => self.value(base),
        };
        let bounds = self.window_bounds(window);
        let is_copied = noted.choice == Choice::Copy && !is_made;
        let is_partial = !is_list && (copied.is_none() || !turns.clause.window.bounds.is_empty());
        let values = match is_made || is_copied && is_partial {
            true => view,
            false => self.lend(noted, view, None, span),
        };
        // A loop finds its way back through the variable, so it cannot resume in a value that was moved or copied from there.
        let is_view = self.choice(self.site(base, Role::Value)).is_view();
        let resumes = noted.choice == Choice::Resume && is_view;
        if is_list {
            self.elements(values, base, shape, resumes, turns);
        } else if is_copied && is_partial {
            let copy = self.copy_window(values, base, bounds, copied.is_some(), turns.clause);
            let window = Window {
                bounds: Vec::new(),
                reversed: turns.clause.window.reversed,
            };
            self.entries(copy, base, shape, (&window, Vec::new()), turns);
        } else if resumes {
            self.resuming(values, base, shape, bounds, turns);
        } else {
            self.entries(values, base, shape, (&turns.clause.window, bounds), turns);
        }
        self.close(before);
    }

    /// Goes over the numbers in bytes, without making their list.
    fn byte_loop(&mut self, data: &Expr, turns: &Turns<'_, Self>) {
        let span = data.span;
        let mut noted = self.noted(self.site(data, Role::Loop), data.ty, span);
        noted.may_reuse = false;
        noted.may_detach = false;
        let view = self.value(data);
        let bytes = self.lend(noted, view, None, span);
        let src = bytes.register;
        let number = self.word(0, None, span);
        let index = number.register;
        let length = self.produce(None, span, |dst| Instruction::BytesLen { dst, src });
        self.count(number, length, span, turns.next, turns.end, |code| {
            code.turn(turns, |code| {
                code.bind_register(turns.clause.key, index, span);
                if let Some(local) = turns.clause.value {
                    let byte =
                        code.produce(None, span, |dst| Instruction::ByteAt { dst, src, index });
                    code.declare(local, Slot::Register(byte.register));
                }
            });
        });
        self.release(bytes);
    }

    /// The type of the elements or values that a loop reads, unless it reads only keys.
    fn copied_type(&self, ty: TypeId, shape: Shape<'_>, turns: &Turns<'_, Self>) -> Option<TypeId> {
        match self.ty(ty)? {
            Type::List { element } => Some(*element),
            _ if matches!(shape, Shape::Keys) => None,
            ty => ty
                .entries()?
                .1
                .filter(|_| turns.clause.value.is_some_and(|it| self.is_read[it.0])),
        }
    }

    /// Whether the expression is a variable that changes in place, or a part of one.
    fn is_changeable_place(&self, expr: &Expr) -> bool {
        match &expr.kind {
            ExprKind::State(_) => true,
            ExprKind::Local(local) => self.body.locals[local.0].changeable,
            ExprKind::Field(base, _) | ExprKind::Index(base, _) => self.is_changeable_place(base),
            _ => false,
        }
    }

    /// Goes over a list, which is used up.
    fn elements(
        &mut self,
        values: Operand,
        base: &Expr,
        shape: Shape<'_>,
        resumes: bool,
        turns: &Turns<'_, Self>,
    ) {
        let (list, ty, span, clause) = (values.register, base.ty, base.span, turns.clause);
        let Some(&Type::List { element }) = self.ty(ty) else {
            unreachable!("only lists have elements");
        };
        let [first, bound] = self.range_of(list, ty, shape, span);
        let is_slice = matches!(shape, Shape::Slice(..));
        let number = if is_slice {
            self.word(0, None, span)
        } else {
            first
        };
        if is_slice {
            let (dst, left, right) = (bound.register, bound.register, first.register);
            self.emit(Instruction::Sub { dst, left, right }, span);
        }
        let step = if resumes { self.mark() } else { turns.next };
        self.count(number, bound, span, step, turns.end, |code| {
            code.turn(turns, |code| {
                code.bind_register(clause.key, number.register, span);
                let Some(local) = clause.value else { return };
                let at = code.take();
                let (dst, mut index, right) = (at.register, at.register, number.register);
                match shape {
                    Shape::Slice(..) => code.emit(
                        Instruction::Add {
                            dst,
                            left: first.register,
                            right,
                        },
                        span,
                    ),
                    Shape::Reversed => {
                        code.emit(
                            Instruction::Sub {
                                dst,
                                left: bound.register,
                                right,
                            },
                            span,
                        );
                        code.emit(
                            Instruction::AddImm {
                                dst,
                                left: dst,
                                value: Immediate(-1),
                            },
                            span,
                        );
                    }
                    _ => index = right,
                }
                code.emit(
                    Instruction::ListAt {
                        dst,
                        list,
                        index,
                        ty,
                    },
                    span,
                );
                let noted = code.noted(code.site(clause, Role::Element), element, span);
                let value = code.read_value(noted, Location::Memory(at, Offset(0)), None, span);
                code.declare(local, Slot::Register(value.register));
            });
            if resumes {
                code.place_mark(turns.next);
                code.note(Note::Resume {
                    collection: list,
                    key: number.register,
                    reads_values: clause.value.is_some(),
                });
            }
        });
        if is_slice {
            self.release(first);
        }
        self.release(values);
    }

    /// Goes over a window of a map or set, which is used up like the values of the window's bounds.
    fn entries(
        &mut self,
        map: Operand,
        base: &Expr,
        shape: Shape<'_>,
        window: (&Window, Vec<Operand>),
        turns: &Turns<'_, Self>,
    ) {
        let index = self.entry_index(shape, turns.clause, base.span);
        self.walk_entries(map, base, window, (turns.next, turns.end), |code, entry| {
            code.turn(turns, |code| {
                code.bind_entry(base, shape, entry, index, turns);
            });
        });
        index.into_iter().for_each(|index| self.release(index));
    }

    fn walk_entries(
        &mut self,
        map: Operand,
        base: &Expr,
        (window, bounds): (&Window, Vec<Operand>),
        (next, end): (Mark, Mark),
        turn: impl FnOnce(&mut Self, Reg),
    ) {
        if window.is_whole() {
            return self.entry_loop(map, base.span, next, end, turn);
        }
        let ranks = self.window_ranks(map.register, base, window, bounds);
        self.window_loop(map, base, ranks, window.reversed, (next, end), turn);
    }

    /// A counter for `for i, k in m.keys()`.
    fn entry_index(&mut self, shape: Shape<'_>, clause: &Clause, span: Span) -> Option<Operand> {
        let is_counted = clause.key.is_some() && !matches!(shape, Shape::Whole);
        is_counted.then(|| self.word(-1, None, span))
    }

    /// The types of the keys and values of a map or set, with their offsets in an entry.
    fn entry_parts(&self, ty: TypeId) -> ((TypeId, u32), Option<(TypeId, u32)>) {
        let Some((key, value)) = self.ty(ty).and_then(Type::entries) else {
            unreachable!("only maps and sets have entries");
        };
        let offset = ENTRY_KEY + self.module().types.width(key);
        ((key, ENTRY_KEY), value.map(|value| (value, offset)))
    }

    /// Declares the variables of a loop for the entry at an address. Returns the register of its key, if it has one.
    fn bind_entry(
        &mut self,
        base: &Expr,
        shape: Shape<'_>,
        entry: Reg,
        index: Option<Operand>,
        turns: &Turns<'_, Self>,
    ) -> Option<Reg> {
        let (clause, span) = (turns.clause, base.span);
        if let Some(Operand { register: dst, .. }) = index {
            self.emit(
                Instruction::AddImm {
                    dst,
                    left: dst,
                    value: Immediate(1),
                },
                span,
            );
            self.bind_register(clause.key, dst, span);
        }
        let (key, value) = self.entry_parts(base.ty);
        let read = |code: &mut Self, (ty, offset), role| {
            let noted = code.noted(code.site(clause, role), ty, span);
            let part = code.take();
            let at = Location::Memory(Operand::borrowed(entry), Offset(offset));
            code.read_value(noted, at, Some(part.register), span);
            part
        };
        let (key_name, value_name) = match (shape, &clause.source, clause.value, value) {
            (Shape::Entries, Source::Values(list), Some(local), Some(value))
                if let Some(&Type::List { element }) = self.ty(list.ty) =>
            {
                let pair = self.sealed_record(element, None, span, |code, pair| {
                    for (part, role) in [(key, Role::Key), (value, Role::Element)] {
                        let found = read(code, part, role);
                        code.put_field(pair, part.1 - ENTRY_KEY, found, part.0, span);
                    }
                });
                self.declare(local, Slot::Register(pair.register));
                (None, None)
            }
            (Shape::Whole, ..) => (clause.key, clause.value),
            (Shape::Keys, ..) => (clause.value, None),
            _ => (None, clause.value),
        };
        let key = key_name.map(|local| {
            let register = read(self, key, Role::Key).register;
            self.declare(local, Slot::Register(register));
            register
        });
        if let Some((local, value)) = value_name.zip(value).filter(|it| self.is_read[it.0.0]) {
            let register = read(self, value, Role::Element).register;
            self.declare(local, Slot::Register(register));
        }
        key
    }

    /// A copy of the window of a map or set, which is used up like the bounds. Its values may be left empty.
    fn copy_window(
        &mut self,
        map: Operand,
        base: &Expr,
        bounds: Vec<Operand>,
        with_values: bool,
        clause: &Clause,
    ) -> Operand {
        let (ty, span) = (base.ty, base.span);
        let (key, value) = self.entry_parts(ty);
        let cell = self.new_words(1, None, span);
        let empty = value
            .filter(|_| !with_values)
            .map(|(ty, _)| self.empty(ty, None, span));
        let marks = (self.mark(), self.mark());
        self.walk_entries(map, base, (&clause.window, bounds), marks, |code, entry| {
            let mut read = |(ty, offset)| {
                let at = Location::Memory(Operand::borrowed(entry), Offset(offset));
                code.read(at, ty, None, span)
            };
            let (found, content) = (read(key), value.filter(|_| with_values).map(read));
            let (place, key, value) = (
                cell.register,
                found.register,
                content.or(empty).unwrap_or(found).register,
            );
            code.emit(
                Instruction::MapPut {
                    place,
                    key,
                    value,
                    ty,
                },
                span,
            );
            content
                .into_iter()
                .chain([found])
                .for_each(|it| code.release(it));
        });
        empty.into_iter().for_each(|empty| self.release(empty));
        self.read(Location::Memory(cell, Offset(0)), ty, None, span)
    }

    /// Goes over a window of a map or set that changes at the current key. Each turn first notes the next key, and the next
    /// turn finds it again. The turns are counted, because an entry that is removed and put back goes to the end.
    fn resuming(
        &mut self,
        values: Operand,
        base: &Expr,
        shape: Shape<'_>,
        bounds: Vec<Operand>,
        turns: &Turns<'_, Self>,
    ) {
        let (map, ty, span, window) = (values.register, base.ty, base.span, &turns.clause.window);
        let index = self.entry_index(shape, turns.clause, span);
        let Ranks { from, to } = self.window_ranks(map, base, window, bounds);
        let (cursor, following, current) = (self.take(), self.take(), self.take());
        let (entry, key, left) = (cursor.register, following.register, from.register);
        let (end, top) = (turns.end, self.mark());
        let leave = |code: &mut Self| {
            let (left, right, to) = (to.register, left, code.target(end));
            code.emit(Instruction::JumpLe { left, right, to }, span);
        };
        leave(self);
        if window.is_whole() {
            self.emit(Instruction::MapFirst { dst: entry, map }, span);
            self.branch_on(Operand::borrowed(entry), end, false, span);
        } else {
            let (left, value) = if window.reversed {
                (to.register, -1)
            } else {
                (left, 0)
            };
            self.emit(
                Instruction::AddImm {
                    dst: entry,
                    left,
                    value: Immediate(value),
                },
                span,
            );
            self.emit(
                Instruction::MapNth {
                    dst: entry,
                    map,
                    rank: entry,
                    ty,
                },
                span,
            );
        }
        self.place_loop_mark(top);
        self.copy_next_key(entry, key, base, window.reversed);
        self.turn(turns, |code| {
            // Without a name for the key, no write can be at it.
            let src = code
                .bind_entry(base, shape, entry, index, turns)
                .unwrap_or(left);
            code.emit(
                Instruction::Move {
                    dst: current.register,
                    src,
                },
                span,
            );
        });
        self.place_mark(turns.next);
        let reads_values = self.copied_type(ty, shape, turns).is_some();
        self.note(Note::Resume {
            collection: map,
            key: current.register,
            reads_values,
        });
        self.emit(
            Instruction::AddImm {
                dst: left,
                left,
                value: Immediate(1),
            },
            span,
        );
        leave(self);
        let again = self.view(base, None);
        self.emit(
            Instruction::MapEntry {
                dst: entry,
                map: again.register,
                key,
                ty,
            },
            span,
        );
        self.branch_on(cursor, top, true, span);
        let used = [values, from, to, following, current, again].into_iter();
        used.chain(index).for_each(|it| self.release(it));
        self.place_mark(end);
    }

    /// Copies the key of the entry after this one to `dst`, or its own if it is the last.
    fn copy_next_key(&mut self, entry: Reg, dst: Reg, base: &Expr, reversed: bool) {
        let ((ty, offset), span) = (self.entry_parts(base.ty).0, base.span);
        let next = match reversed {
            true => self.produce(None, span, |dst| Instruction::MapPrevious { dst, entry }),
            false => self.produce(None, span, |dst| Instruction::MapNext { dst, entry }),
        };
        let found = self.mark();
        self.branch_on(Operand::borrowed(next.register), found, true, span);
        self.emit(
            Instruction::Move {
                dst: next.register,
                src: entry,
            },
            span,
        );
        self.place_mark(found);
        let key = self.read(Location::Memory(next, Offset(offset)), ty, None, span);
        self.detached(key, ty, Some(dst), span);
    }
}
