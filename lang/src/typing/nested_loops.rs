//! Comprehensions and sums with several `for`. They become nested loops that add to a hidden variable.

use pasc_vm::natives::Native;
use pasc_vm::types::TypeId;

use super::checker::Checker;
use crate::source::Span;
use crate::syntax::ast::BinaryOperator;
use crate::typed::*;

pub(super) enum Loops {
    One(Clause),
    /// The outermost comes first.
    Nested(Vec<Clause>),
}

impl Loops {
    pub(super) fn of(clauses: Vec<Clause>) -> Loops {
        <[Clause; 1]>::try_from(clauses).map_or_else(Loops::Nested, |[it]| Loops::One(it))
    }
}

/// The type of the result, and what each turn adds to it.
pub(super) enum Collected {
    Sum(Expr),
    List(TypeId, Expr),
    Set(TypeId, Expr),
    Map(TypeId, Expr, Expr),
}

impl Checker<'_> {
    pub(super) fn collect(
        &mut self,
        clauses: Vec<Clause>,
        collected: Collected,
        span: Span,
    ) -> Option<Expr> {
        let basic = self.names.basic;
        let ty = match &collected {
            Collected::Sum(value) => value.ty,
            Collected::List(ty, _) | Collected::Set(ty, _) | Collected::Map(ty, ..) => *ty,
        };
        let result = self.scoped(|checker| checker.declare_hidden("result", ty, span))?;
        self.scope.locals[result.0].changeable = true;
        let statement = |kind| Statement { kind, span };
        let place = Place {
            root: Root::Local(result),
            path: Vec::new(),
            ty,
            span,
        };
        let add = statement(match collected {
            Collected::Sum(value) if self.is_decimal(ty) => {
                self.decimal_update(place, BinaryOperator::Add, value, span)?
            }
            collected => collected.add_to(place, basic),
        });
        // A `for` statement would catch a `break` or `continue` that is meant for a loop around it, so these are loops of `any`.
        let mut loops = Expr::new(ExprKind::Bool(false), basic.bool, span).after(vec![add], span);
        for clause in clauses.into_iter().rev() {
            let (all, body) = (false, loops.into());
            loops = Expr::new(ExprKind::Quantifier { all, body, clause }, basic.bool, span);
        }
        let start = StatementKind::Let {
            local: result,
            value: Expr::new(ExprKind::Empty, ty, span),
        };
        let statements = [start, StatementKind::Expr(loops)].map(statement);
        Some(Expr::local(result, ty, span).after(statements.into(), span))
    }
}

impl Collected {
    fn add_to(self, mut place: Place, basic: Basic) -> StatementKind {
        let (ty, span) = (place.ty, place.span);
        match self {
            Collected::Sum(value) => {
                let operator = match ty == basic.float {
                    true => Arithmetic::Float(Native::FloatAdd),
                    false => Arithmetic::Add,
                };
                StatementKind::Update {
                    place,
                    operator,
                    value,
                }
            }
            Collected::List(_, item) => {
                let change = ListChange::Push(item);
                StatementKind::Change { place, change }
            }
            Collected::Set(_, item) => {
                let insert = ExprKind::Insert(place.into(), item.into());
                StatementKind::Expr(Expr::new(insert, basic.bool, span))
            }
            Collected::Map(container, key, value) => {
                place.path.push(PathStep::Index { container, key });
                place.ty = value.ty;
                StatementKind::Put { place, value }
            }
        }
    }
}
