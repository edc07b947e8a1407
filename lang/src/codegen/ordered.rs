//! Ranks and ranges of ordered maps and sets. A window becomes a range of ranks, which a loop walks entry by entry.

use pasc_vm::abi::ENTRY_KEY;
use pasc_vm::instructions::{Immediate, Instruction, Offset, Reg, Short};
use pasc_vm::types::{Type, TypeId};

use super::code::{Code, Mark, Operand};
use super::memory::Location;
use crate::source::Span;
use crate::typed::*;

/// The first rank of a window, and the one after its last.
pub(super) struct Ranks {
    pub(super) from: Operand,
    pub(super) to: Operand,
}

impl Code<'_, '_> {
    /// The rank of a key, or a copy of the key that a number picks.
    pub(super) fn query(
        &mut self,
        query: Query,
        collection: &Expr,
        argument: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        if let Query::After = query {
            return self.key_after(collection, argument, wanted, span);
        }
        let ty = collection.ty;
        let operands = [self.value(collection), self.value(argument)];
        operands.iter().for_each(|operand| self.release(*operand));
        let [map, number] = operands.map(|operand| operand.register);
        let entry = match query {
            Query::Rank => {
                let (key, inclusive) = (number, Short(0));
                return self.produce(wanted, span, |dst| Instruction::MapRank {
                    dst,
                    map,
                    key,
                    inclusive,
                    ty,
                });
            }
            Query::Nth => self.produce(None, span, |dst| Instruction::MapNth {
                dst,
                map,
                rank: number,
                ty,
            }),
            _ => self.produce(None, span, |dst| Instruction::MapSample {
                dst,
                map,
                seed: number,
                ty,
            }),
        };
        let Some((key_ty, _)) = self.ty(ty).and_then(Type::entries) else {
            unreachable!("only maps and sets have keys");
        };
        let key = self.read(
            Location::Memory(entry, Offset(ENTRY_KEY)),
            key_ty,
            None,
            span,
        );
        self.detached(key, key_ty, wanted, span)
    }

    fn key_after(
        &mut self,
        collection: &Expr,
        given: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let (result, ty) = (self.destination(wanted), collection.ty);
        let operands = [self.value(collection), self.value(given), self.take()];
        let [map, key, entry] = operands.map(|operand| operand.register);
        let (none, end) = (self.mark(), self.mark());
        for step in [
            Instruction::MapEntry {
                dst: entry,
                map,
                key,
                ty,
            },
            Instruction::MapNext { dst: entry, entry },
        ] {
            self.emit(step, span);
            self.branch_on(Operand::borrowed(entry), none, false, span);
        }
        let place = Location::Memory(Operand::borrowed(entry), Offset(ENTRY_KEY));
        let next = self.read(place, given.ty, None, span);
        self.detached(next, given.ty, Some(result.register), span);
        self.jump(end, span);
        self.place_mark(none);
        self.detached(
            Operand::borrowed(key),
            given.ty,
            Some(result.register),
            span,
        );
        self.place_mark(end);
        operands.iter().for_each(|operand| self.release(*operand));
        result
    }

    /// A value that no later change can reach; the operand is used up.
    pub(super) fn detached(
        &mut self,
        value: Operand,
        ty: TypeId,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        if !self.is_scalar(ty) {
            return self.own(value, ty, wanted, span);
        }
        let src = value.register;
        self.release(value);
        self.produce(wanted, span, |dst| Instruction::Move { dst, src })
    }

    /// The values of a window's bounds.
    pub(super) fn window_bounds(&mut self, window: &Window) -> Vec<Operand> {
        let values = window.bounds.iter().map(|Bound { value, .. }| {
            let found = self.value(value);
            self.detached(found, value.ty, None, value.span)
        });
        values.collect()
    }

    /// The ranks of a window of the collection in a register; the bounds are used up.
    pub(super) fn window_ranks(
        &mut self,
        map: Reg,
        source: &Expr,
        window: &Window,
        bounds: Vec<Operand>,
    ) -> Ranks {
        let (ty, span) = (source.ty, source.span);
        let from = self.word(0, None, span);
        let to = self.produce(None, span, |dst| Instruction::MapLen { dst, map });
        for (bound, value) in window.bounds.iter().zip(bounds) {
            let dst = value.register;
            if let BoundKind::Skip | BoundKind::Limit = bound.kind {
                // Limited first, so that the sum cannot overflow.
                self.at_most(dst, to.register, span);
                self.emit(
                    Instruction::Add {
                        dst,
                        left: dst,
                        right: from.register,
                    },
                    span,
                );
            } else {
                let inclusive =
                    Short(matches!(bound.kind, BoundKind::After | BoundKind::UpTo).into());
                self.emit(
                    Instruction::MapRank {
                        dst,
                        map,
                        key: dst,
                        inclusive,
                        ty,
                    },
                    span,
                );
            }
            self.at_most(dst, to.register, span);
            self.at_least(dst, from.register, span);
            let limit = match bound.kind {
                BoundKind::From | BoundKind::After | BoundKind::Skip => from.register,
                BoundKind::Before | BoundKind::UpTo | BoundKind::Limit => to.register,
            };
            self.emit(
                Instruction::Move {
                    dst: limit,
                    src: dst,
                },
                span,
            );
            self.release(value);
        }
        Ranks { from, to }
    }

    fn at_most(&mut self, number: Reg, limit: Reg, span: Span) {
        self.replace_unless_ascending((number, limit), number, limit, span);
    }

    fn at_least(&mut self, number: Reg, limit: Reg, span: Span) {
        self.replace_unless_ascending((limit, number), number, limit, span);
    }

    fn replace_unless_ascending(
        &mut self,
        (left, right): (Reg, Reg),
        dst: Reg,
        src: Reg,
        span: Span,
    ) {
        let done = self.mark();
        let to = self.target(done);
        self.emit(Instruction::JumpLe { left, right, to }, span);
        self.emit(Instruction::Move { dst, src }, span);
        self.place_mark(done);
    }

    /// Goes over the entries with these ranks. The collection and the ranks are used up; `turn` makes the code for the entry
    /// at the address in a register.
    pub(super) fn window_loop(
        &mut self,
        collection: Operand,
        source: &Expr,
        ranks: Ranks,
        reversed: bool,
        (next, end): (Mark, Mark),
        turn: impl FnOnce(&mut Self, Reg),
    ) {
        let (map, ty, span) = (collection.register, source.ty, source.span);
        let (left, right) = (ranks.from.register, ranks.to.register);
        let cursor = self.take();
        let entry = cursor.register;
        let to = self.target(end);
        self.emit(
            Instruction::JumpLe {
                left: right,
                right: left,
                to,
            },
            span,
        );
        let (start, value) = if reversed {
            (right, Immediate(-1))
        } else {
            (left, Immediate(0))
        };
        self.emit(
            Instruction::AddImm {
                dst: entry,
                left: start,
                value,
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
        self.release(collection);
        let top = self.mark();
        self.place_loop_mark(top);
        turn(self, entry);
        self.place_mark(next);
        self.emit(
            Instruction::AddImm {
                dst: left,
                left,
                value: Immediate(1),
            },
            span,
        );
        let to = self.target(end);
        self.emit(
            Instruction::JumpLe {
                left: right,
                right: left,
                to,
            },
            span,
        );
        let step = match reversed {
            true => Instruction::MapPrevious { dst: entry, entry },
            false => Instruction::MapNext { dst: entry, entry },
        };
        self.emit(step, span);
        self.branch_on(cursor, top, true, span);
        self.release(ranks.from);
        self.release(ranks.to);
        self.place_mark(end);
    }
}
