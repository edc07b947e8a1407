//! Expressions.

use pasc_vm::assemble::load_int;
use pasc_vm::instructions::{FixedOffset, Immediate, Instruction, Offset, Reg};
use pasc_vm::program;

use super::code::{Code, Operand, Slot};
use super::memory::Location;
use super::shapes::is_builtin;
use super::views::is_part_of_variable;
use crate::source::Span;
use crate::typed::constant::{constant_bool, constant_int};
use crate::typed::*;

impl Code<'_, '_> {
    /// The value in some register: a variable's own, or a temporary one.
    pub(super) fn value(&mut self, expr: &Expr) -> Operand {
        self.compute(expr, None)
    }

    /// The value, in the wanted register if one is wanted. That register must not
    /// hold anything that the expression reads, unless [`writes_once`] says so.
    pub(super) fn compute(&mut self, expr: &Expr, wanted: Option<Reg>) -> Operand {
        let is_at_hand = wanted.is_none() && self.is_fixed(expr);
        if !is_at_hand && self.starts_reading(expr) {
            return self.copy_of(expr, wanted);
        }
        if let ExprKind::Local(local) = expr.kind
            && self.is_scalar(expr.ty)
            && self.unstable.contains(&Root::Local(local))
        {
            // What comes later in the expression may write the variable's register.
            let result = self.destination(wanted);
            self.view(expr, Some(result.register));
            return result;
        }
        let is_read = !self.is_scalar(expr.ty) && is_part_of_variable(expr);
        if is_read && !is_at_hand {
            return self.separate(expr, wanted);
        }
        self.view(expr, wanted)
    }

    /// The value for the very next instruction: a variable is read where it lies, and nothing watches over it.
    pub(super) fn view(&mut self, expr: &Expr, wanted: Option<Reg>) -> Operand {
        let span = expr.span;
        if let Some(value) = constant_int(expr) {
            let result = self.destination(wanted);
            let load = load_int(&mut self.generator.pool, result.register, value);
            self.emit(load, span);
            return result;
        }
        if let Some(value) = constant_bool(expr) {
            return self.word(i32::from(value), wanted, span);
        }
        if let Some(first) = self.part(expr) {
            return self.part_value(expr, first, wanted);
        }
        if let Some(list) = self
            .grown_list(expr, wanted)
            .or_else(|| self.borrowing_list(expr, wanted))
        {
            return list;
        }
        match &expr.kind {
            ExprKind::Int(_) | ExprKind::Bool(_) => unreachable!("literals are constant"),
            ExprKind::Float(number) => {
                let result = self.destination(wanted);
                let bits = number.to_bits().cast_signed();
                let load = load_int(&mut self.generator.pool, result.register, bits);
                self.emit(load, span);
                result
            }
            ExprKind::Query(query, map, argument) => {
                self.query(*query, map, argument, wanted, span)
            }
            ExprKind::Blob(bytes) => self.blob(bytes, wanted, span),
            ExprKind::Local(local) => match self.slots[local.0] {
                Slot::Register(register) => self.settle(Operand::borrowed(register), wanted, span),
                Slot::Found(_) => unreachable!("only parts of the subject of a pattern are read"),
                Slot::Cell(cell) | Slot::Place(cell) => {
                    let cell = Operand::borrowed(cell);
                    self.read(Location::Memory(cell, Offset(0)), expr.ty, wanted, span)
                }
                Slot::None | Slot::Parts(..) => {
                    unreachable!("a variable is used where it is declared, parts are known")
                }
            },
            ExprKind::Field(base, index)
                if let Some(register) = self.cached_field(base, *index) =>
            {
                self.settle(Operand::borrowed(register), wanted, span)
            }
            ExprKind::Field(base, 0) if self.found(base).is_some() => self.truth(expr, wanted),
            ExprKind::Field(base, index) if self.is_spread(base) => {
                let slot = self.spread_value(base);
                let offset = self.module().types.field_offset(base.ty, *index);
                let first = slot.registers().nth(offset as usize).unwrap_or(Reg(0));
                let part = self.part_value(expr, first, wanted);
                self.keep_part(slot, part)
            }
            ExprKind::State(_)
            | ExprKind::Param(_)
            | ExprKind::Prebuilt(..)
            | ExprKind::Field(..)
            | ExprKind::Index(..) => {
                let location = self.location(expr);
                self.read(location, expr.ty, wanted, span)
            }
            ExprKind::SelfAddress => {
                self.produce(wanted, span, |dst| Instruction::SelfAddress { dst })
            }
            ExprKind::Sender => self.produce(wanted, span, |dst| Instruction::Sender { dst }),
            ExprKind::Negate(operand) => self.unary(operand, wanted, span, |dst, src| {
                Instruction::Neg { dst, src }
            }),
            ExprKind::Not(operand) => self.unary(operand, wanted, span, |dst, src| {
                Instruction::Not { dst, src }
            }),
            ExprKind::Now => self.produce(wanted, span, |dst| Instruction::Now { dst }),
            ExprKind::Random(bound) => self.unary(bound, wanted, span, |dst, bound| {
                Instruction::Random { dst, bound }
            }),
            ExprKind::ToText(address) => {
                // An address with nothing after it is a text with the same bytes.
                let empty = self.word(0, None, span);
                let text = self.unary(address, wanted, span, |dst, left| Instruction::Concat {
                    dst,
                    left,
                    right: empty.register,
                });
                self.release(empty);
                text
            }
            ExprKind::ListLen(list) if let Some(length) = self.derived_length(list, wanted) => {
                length
            }
            ExprKind::ListLen(list) => self.unary(list, wanted, span, |dst, list| {
                Instruction::ListLen { dst, list }
            }),
            ExprKind::ListContains(item, list) => self.list_contains(item, list, wanted, span),
            ExprKind::MapLen(map) => self.unary(map, wanted, span, |dst, map| {
                Instruction::MapLen { dst, map }
            }),
            ExprKind::BytesLen(bytes) => self.unary(bytes, wanted, span, |dst, src| {
                Instruction::BytesLen { dst, src }
            }),
            ExprKind::Arithmetic(operator, left, right) => {
                let left = self.value(left);
                self.arithmetic(*operator, left, right, wanted, span)
            }
            ExprKind::Compare(comparison, left, right) => {
                self.compare_values(*comparison, left, right, wanted, span)
            }
            ExprKind::And(..) | ExprKind::Or(..) => self.truth(expr, wanted),
            ExprKind::Contains(key, map) => self.contains(key, map, wanted, span),
            ExprKind::Empty => self.empty(expr.ty, wanted, span),
            ExprKind::Get(map, key) => self.get(expr, map, key, wanted),
            ExprKind::GetOr(map, key, default) => self.get_or(expr, map, key, default, wanted),
            ExprKind::Remove(place, key) => self.remove(place, key, wanted, span),
            ExprKind::Insert(place, item) => self.insert(place, item, wanted, span),
            ExprKind::Take(place, index) => self.take_item(place, index, wanted, span),
            ExprKind::Record(fields) => self.record(expr.ty, fields, wanted, span),
            ExprKind::List(_)
            | ExprKind::ListComprehension { .. }
            | ExprKind::Set(_)
            | ExprKind::SetComprehension { .. }
            | ExprKind::Map(_)
            | ExprKind::MapComprehension { .. } => self.collection(expr, wanted),
            ExprKind::Sum { body, clause } => self.sum(body, clause, wanted, span),
            ExprKind::Quantifier { all, body, clause } => {
                self.quantifier(*all, body, clause, wanted, span)
            }
            ExprKind::If { arms, otherwise } => self.if_value(arms, otherwise, wanted),
            ExprKind::Native(native, arguments) => self.native(*native, arguments, wanted, span),
            ExprKind::ListSlice(list, from, to) => self.list_slice(list, from, to, wanted, span),
            ExprKind::Sorted(list) => {
                let ty = list.ty;
                self.unary(list, wanted, span, |dst, list| Instruction::ListSort {
                    dst,
                    list,
                    ty,
                })
            }
            ExprKind::Encode(value) => {
                let ty = value.ty;
                self.unary(value, wanted, span, |dst, value| Instruction::Encode {
                    dst,
                    value,
                    ty,
                })
            }
            ExprKind::Pack(packing, value) => {
                let packing = *packing;
                self.unary(value, wanted, span, |dst, value| Instruction::Pack {
                    dst,
                    value,
                    packing,
                })
            }
            ExprKind::Unpack(packing, source, from) => {
                let values = [source, from].map(|value| self.value(value));
                values.iter().for_each(|value| self.release(*value));
                let [src, from] = values.map(|value| value.register);
                self.produce(wanted, span, |dst| Instruction::Unpack {
                    dst,
                    src,
                    from,
                    packing: *packing,
                })
            }
            ExprKind::Call(function, arguments)
                if let [Argument::Value(value)] = &arguments[..]
                    && is_builtin(self.module(), *function, "value_copy") =>
            {
                let view = self.view(value, None);
                self.detached(view, expr.ty, wanted, span)
            }
            ExprKind::Call(function, arguments) => self.call(*function, arguments, wanted, span),
            ExprKind::Block(block) => {
                let result = self.destination(wanted);
                self.finish_block(block, |code, value| {
                    code.compute_into(value, result.register)
                });
                result
            }
        }
    }

    /// The address in the register of a local that is an option's value, or 0.
    pub(super) fn found(&self, local: &Expr) -> Option<Operand> {
        let ExprKind::Local(local) = local.kind else {
            return None;
        };
        match self.slots[local.0] {
            Slot::Found(register) => Some(Operand::borrowed(register)),
            _ => None,
        }
    }

    pub(super) fn word(&mut self, value: i32, wanted: Option<Reg>, span: Span) -> Operand {
        let value = Immediate(value);
        self.produce(wanted, span, |dst| Instruction::Const { dst, value })
    }

    fn blob(&mut self, bytes: &[u8], wanted: Option<Reg>, span: Span) -> Operand {
        if bytes.is_empty() {
            return self.word(0, wanted, span);
        }
        let of = self.generator.pool.bytes(bytes);
        self.produce(wanted, span, |dst| Instruction::Address { dst, of })
    }

    fn unary(
        &mut self,
        operand: &Expr,
        wanted: Option<Reg>,
        span: Span,
        instruction: impl FnOnce(Reg, Reg) -> Instruction,
    ) -> Operand {
        let operand = self.view(operand, None);
        self.release(operand);
        self.produce(wanted, span, |dst| instruction(dst, operand.register))
    }

    /// The value in this register and no other.
    pub(super) fn compute_into(&mut self, expr: &Expr, dst: Reg) {
        let value = self.compute(expr, Some(dst));
        debug_assert_eq!(value.register, dst);
    }

    /// Where the value of an expression lies that is a variable or a part of one.
    pub(super) fn location(&mut self, expr: &Expr) -> Location {
        let module = self.module();
        match &expr.kind {
            ExprKind::State(state) => Location::State(self.state_offset(*state)),
            ExprKind::Param(param) | ExprKind::Prebuilt(param, _) => {
                let offset = module.types.field_offset(module.params_record, param.0);
                Location::Fixed(FixedOffset(program::FIXED_START + offset))
            }
            ExprKind::Field(base, 1) if let Some(found) = self.found(base) => {
                Location::Memory(found, Offset(0))
            }
            ExprKind::Field(base, index) => {
                let offset = module.types.field_offset(base.ty, *index);
                self.location(base).plus(offset)
            }
            ExprKind::Index(..) => self.indexed(expr),
            _ => Location::Memory(self.view(expr, None), Offset(0)),
        }
    }

    /// Where an element or value of a container lies. Indices are computed from left to right, and
    /// looked up after that; a variable is read then, too, so that what an index changes moves
    /// nothing away. What is no variable is computed before them.
    fn indexed(&mut self, expr: &Expr) -> Location {
        let (mut root, mut indices) = (expr, Vec::new());
        while self.part(root).is_none() {
            root = match &root.kind {
                ExprKind::Index(base, index) => {
                    indices.push(&**index);
                    base
                }
                ExprKind::Field(base, field) => {
                    if self.found(base).is_some() || self.cached_field(base, *field).is_some() {
                        break;
                    }
                    base
                }
                _ => break,
            };
        }
        let is_variable = matches!(
            root.kind,
            ExprKind::State(_)
                | ExprKind::Local(_)
                | ExprKind::Param(_)
                | ExprKind::Prebuilt(..)
                | ExprKind::Field(..)
        );
        let held = (!is_variable).then(|| self.value(root));
        let indices: Vec<Operand> = indices.iter().rev().map(|it| self.value(it)).collect();
        self.step(expr, root, held, &indices)
    }

    /// Where a part of `root` lies, whose value may be in a register; what it has indices for is
    /// used up.
    fn step(
        &mut self,
        part: &Expr,
        root: &Expr,
        held: Option<Operand>,
        indices: &[Operand],
    ) -> Location {
        if std::ptr::eq(part, root) {
            return match held {
                Some(held) => Location::Memory(held, Offset(0)),
                None => self.location(root),
            };
        }
        match &part.kind {
            ExprKind::Field(base, field) => {
                let offset = self.module().types.field_offset(base.ty, *field);
                self.step(base, root, held, indices).plus(offset)
            }
            ExprKind::Index(base, _) => {
                let Some((index, before)) = indices.split_last() else {
                    unreachable!("there are as many indices as steps that take one")
                };
                let container = match held {
                    Some(held) if std::ptr::eq(&**base, root) => held,
                    None if std::ptr::eq(&**base, root) => self.view(base, None),
                    _ => {
                        let at = self.step(base, root, held, before);
                        self.read(at, base.ty, None, base.span)
                    }
                };
                self.release(*index);
                self.release(container);
                let result = self.take();
                let (dst, container) = (result.register, container.register);
                let at = self.at_instruction(base.ty, dst, container, index.register);
                self.emit(at, part.span);
                Location::Memory(result, Offset(0))
            }
            _ => unreachable!("parts are fields and elements"),
        }
    }
}

/// Whether the code for the expression writes its result once, after everything was
/// read, so that a variable in the expression may be the destination.
pub(super) fn writes_once(expr: &Expr) -> bool {
    !expr.kind.is_collection()
        && !matches!(
            expr.kind,
            ExprKind::And(..)
                | ExprKind::Or(..)
                | ExprKind::ListContains(..)
                | ExprKind::GetOr(..)
                | ExprKind::Get(..)
                | ExprKind::Empty
                | ExprKind::Call(..)
                | ExprKind::Block(_)
                | ExprKind::Take(..)
                | ExprKind::Insert(..)
                | ExprKind::Record(_)
                | ExprKind::Quantifier { .. }
                | ExprKind::Sum { .. }
                | ExprKind::If { .. }
        )
}
