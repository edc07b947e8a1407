//! What is written first is computed first, where that can be told from the outside.

use pasc_vm::natives::Native;

use super::checker::Checker;
use super::pattern::lets;
use super::scope::Region;
use crate::source::Span;
use crate::typed::behaviour::{has_effects, jumps, keys_of};
use crate::typed::*;

/// What can be told of when an expression is computed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Haste {
    /// Nothing: it is the same at any time.
    None,
    /// It sees what is written before it is computed.
    Reads,
    /// It may be an error, too.
    Fails,
    /// It may change what others see.
    Writes,
}

impl Haste {
    /// Whether it makes a difference which of two is computed first.
    fn matters(self, other: Haste) -> bool {
        let (less, more) = (self.min(other), self.max(other));
        more == Haste::Writes && less > Haste::None || less >= Haste::Fails
    }
}

impl Checker<'_> {
    fn haste(&self, expr: &Expr) -> Haste {
        match &expr.kind {
            ExprKind::Int(_)
            | ExprKind::Float(_)
            | ExprKind::Bool(_)
            | ExprKind::Blob(_)
            | ExprKind::Empty
            | ExprKind::Param(_)
            | ExprKind::Prebuilt(..)
            | ExprKind::SelfAddress
            | ExprKind::Sender
            | ExprKind::Now => Haste::None,
            ExprKind::Local(local) if !self.scope.locals[local.0].changeable => Haste::None,
            ExprKind::Local(_) | ExprKind::State(_) => Haste::Reads,
            ExprKind::Field(base, _) => self.haste(base),
            ExprKind::Index(base, key) => self.haste(base).max(self.haste(key)).max(Haste::Fails),
            ExprKind::Arithmetic(_, left, right) | ExprKind::Compare(_, left, right) => {
                self.haste(left).max(self.haste(right)).max(Haste::Fails)
            }
            ExprKind::Record(items) | ExprKind::List(items) | ExprKind::Set(items) => {
                let all = items.iter().map(|item| self.haste(item));
                all.max().unwrap_or(Haste::None)
            }
            _ => Haste::Writes,
        }
    }

    /// Whether the second is to be computed after the first, and not before.
    pub(super) fn keeps_order(&self, first: &Expr, second: &Expr) -> bool {
        self.haste(first).matters(self.haste(second))
    }

    /// Binds values that are `written` in another order than they are asked for to hidden variables,
    /// where that can be told: what computes them in the order in which they are written.
    pub(super) fn in_written_order(
        &mut self,
        values: &mut [Option<Expr>],
        written: &[usize],
    ) -> Option<Vec<Statement>> {
        let hastes: Vec<Haste> = values
            .iter()
            .map(|value| {
                value
                    .as_ref()
                    .map_or(Haste::None, |value| self.haste(value))
            })
            .collect();
        let turned = written.iter().enumerate().any(|(position, &later)| {
            let before = written[..position].iter();
            let mut before = before.filter(|earlier| **earlier > later);
            before.any(|earlier| hastes[*earlier].matters(hastes[later]))
        });
        // A constant has no effects, and no variables either.
        if !turned || self.scope.region == Region::Constant {
            return Some(Vec::new());
        }
        let mut values: Vec<Option<&mut Expr>> = values.iter_mut().map(Option::as_mut).collect();
        let values = written.iter().filter_map(|index| values[*index].take());
        self.computed_first("field", values.collect())
    }

    /// Replaces values with hidden variables. Returns the statements that compute them, in this order.
    pub(super) fn computed_first(
        &mut self,
        what: &str,
        values: Vec<&mut Expr>,
    ) -> Option<Vec<Statement>> {
        self.scoped(|checker| {
            let mut bound = Vec::new();
            for value in values {
                if checker.haste(value) > Haste::None {
                    let (ty, span) = (value.ty, value.span);
                    let local = checker.declare_hidden(what, ty, span)?;
                    bound.push((
                        local,
                        std::mem::replace(value, Expr::local(local, ty, span)),
                    ));
                }
            }
            Some(lets(bound).collect())
        })
    }

    /// `bytes[index]`. As with lists, all indices are evaluated before the variable is read.
    pub(super) fn byte_at(&mut self, mut bytes: Expr, mut index: Expr, span: Span) -> Option<Expr> {
        let writes = has_effects(&index, |it| self.functions.instances[it.0].acts);
        let mut before = Vec::new();
        if let Some(mut keys) = keys_of(&mut bytes)
            && (writes || !keys.is_empty() && self.haste(&index) >= Haste::Fails)
            && self.scope.region != Region::Constant
        {
            keys.push(&mut index);
            before = self.computed_first("key", keys)?;
        }
        let byte = self.native_expr(Native::ByteAt, vec![bytes, index], span);
        Some(byte.after(before, span))
    }

    /// Statements that compute the source of a `for` loop first, if a `break` or `continue` in it would otherwise
    /// act on that loop instead of the one around it.
    pub(super) fn source_first(&mut self, clause: &mut Clause) -> Option<Vec<Statement>> {
        let mut values: Vec<&mut Expr> = match &mut clause.source {
            Source::Values(source) => vec![source],
            Source::Range(from, to) => vec![from, to],
        };
        let bounds = clause.window.bounds.iter_mut();
        values.extend(bounds.map(|bound| &mut bound.value));
        if !values.iter().any(|value| jumps(value)) {
            return Some(Vec::new());
        }
        self.computed_first("source", values)
    }
}
