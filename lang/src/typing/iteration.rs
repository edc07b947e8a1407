//! Types of what goes over a collection or range: `for`, comprehensions, quantifiers,
//! sums.

use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::{Checker, all};
use super::nested_loops::{Collected, Loops};
use super::pattern::has_alias;
use super::pattern::{Part, Taken, lets};
use super::sketch::Form;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

/// What `name(… for …)` asks for.
#[derive(Clone, Copy)]
enum Asked {
    All,
    Any,
    Sum,
}

impl Asked {
    fn of(name: &str) -> Option<Asked> {
        Some(match name {
            "all" => Asked::All,
            "any" => Asked::Any,
            "sum" => Asked::Sum,
            _ => return None,
        })
    }
}

impl Checker<'_> {
    /// `all`, `any` and `sum` with a clause.
    pub(super) fn quantifier(
        &mut self,
        name: &ast::Name,
        body: &ast::Expr,
        clause: &ast::ForClause,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        if name.text == "min" || name.text == "max" {
            let list = hint.filter(|_| self.is_flexible(body));
            let list = self.default_type(&Form::List.with([list.into()]));
            let values = self.comprehension(false, body, clause, list, span)?;
            return self.extreme_of(name, values, span);
        }
        let Some(asked) = Asked::of(&name.text) else {
            self.unknown_function(name);
            return None;
        };
        let (clause, body) = self.scoped(|checker| {
            let clause = checker.clauses(clause);
            (clause, checker.asked_value(asked, body, hint))
        });
        match (asked, Loops::of(clause?)) {
            (_, Loops::One(clause)) => self.quantified_once(asked, body?, clause, span),
            (Asked::Sum, Loops::Nested(clauses)) => {
                self.collect(clauses, Collected::Sum(body?), span)
            }
            (_, Loops::Nested(clauses)) => {
                let inside_out = clauses.into_iter().rev();
                Some(inside_out.fold(body?, |body, clause| quantified(asked, body, clause, span)))
            }
        }
    }

    /// `all(xs)`, `any(xs)` and `sum(xs)`.
    pub(super) fn quantified_values(
        &mut self,
        name: &ast::Name,
        source: Expr,
        span: Span,
    ) -> Option<Expr> {
        let asked = Asked::of(&name.text)?;
        let (ty, in_list) = match self.types().get(source.ty) {
            Some(&Type::List { element }) => (element, true),
            Some(&(Type::Set { element } | Type::OrderedSet { element })) => (element, false),
            _ => {
                let message = format!("`{}` takes a list or set", name.text);
                let hint = format!("write `{}(… for key, value in …)`", name.text);
                let span = source.span;
                return self
                    .reject(Diagnostic::new(&codes::NOT_A_COLLECTION, span, message).hint(hint));
            }
        };
        self.scoped(|checker| {
            let item = checker.declare_hidden("item", ty, source.span)?;
            let body = Expr::local(item, ty, source.span);
            let body = checker.fits_asked(asked, body)?;
            let (key, value) = if in_list {
                (None, Some(item))
            } else {
                (Some(item), None)
            };
            let clause = Clause {
                key,
                value,
                source: Source::Values(source.into()),
                window: Window::default(),
                parts: Vec::new(),
                condition: None,
            };
            checker.quantified_once(asked, body, clause, span)
        })
    }

    fn quantified_once(
        &mut self,
        asked: Asked,
        body: Expr,
        clause: Clause,
        span: Span,
    ) -> Option<Expr> {
        if self.is_decimal(body.ty) {
            return self.collect(vec![clause], Collected::Sum(body), span);
        }
        Some(quantified(asked, body, clause, span))
    }

    fn asked_value(
        &mut self,
        asked: Asked,
        body: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<Expr> {
        match asked {
            Asked::Sum => {
                let body = self.expr(body, hint.filter(|ty| self.has_fractions(*ty)))?;
                self.fits_asked(asked, body)
            }
            Asked::All | Asked::Any => self.expr_of(body, self.names.basic.bool),
        }
    }

    /// The value, if it has a type that is asked for.
    fn fits_asked(&mut self, asked: Asked, value: Expr) -> Option<Expr> {
        let basic = self.names.basic;
        let (fits, expected) = match asked {
            Asked::Sum => (
                self.is_number(value.ty) || value.ty == basic.duration,
                "a number or a `duration`",
            ),
            Asked::All | Asked::Any => (value.ty == basic.bool, "`bool`"),
        };
        if fits {
            return Some(value);
        }
        let message = format!("expected {expected}, found `{}`", self.type_name(value.ty));
        self.reject(Diagnostic::new(&codes::MISMATCH, value.span, message))
    }

    /// All clauses of a comprehension, the outermost first.
    pub(super) fn clauses(&mut self, first: &ast::ForClause) -> Option<Vec<Clause>> {
        let clauses = [first].into_iter().chain(&first.further);
        all(clauses.map(|it| self.clause(it)).collect())
    }

    /// A `for … in … if …`; what it declares is to be seen until the scope ends.
    pub(super) fn clause(&mut self, clause: &ast::ForClause) -> Option<Clause> {
        let mut window = Window::default();
        let source = match &clause.source {
            ast::Source::Values(values) => {
                let values = self
                    .loop_source(values, &mut window)
                    .and_then(|values| self.iterable(values));
                values.map(|values| Source::Values(values.into()))
            }
            ast::Source::Range(from, to) => self.counted_range(from, to),
        };
        let known = source
            .as_ref()
            .and_then(|source| self.parts(source, clause));
        let (key_ty, value_ty) = known.unwrap_or((None, None));
        // The one name of a list is its element's, not its index's.
        let (first, second) = match (&clause.second, key_ty) {
            (None, None) => (None, Some(&clause.first)),
            (second, _) => (Some(&clause.first), second.as_ref()),
        };
        let mut parts = Vec::new();
        let key = first.and_then(|name| self.loop_variable(name, key_ty, &mut parts));
        let value = second.and_then(|name| self.loop_variable(name, value_ty, &mut parts));
        let bool = self.names.basic.bool;
        let condition = match &clause.condition {
            Some(condition) => Some(self.expr_of(condition, bool)?.into()),
            None => None,
        };
        known?;
        Some(Clause {
            key,
            value,
            source: source?,
            window,
            parts,
            condition,
        })
    }

    /// A loop over bytes goes over the list of their numbers.
    fn iterable(&mut self, values: Expr) -> Option<Expr> {
        if values.ty != self.names.basic.bytes {
            return Some(values);
        }
        let span = values.span;
        self.library_value(PRELUDE, "bytes_to_list", vec![Given::Value(values)], span)
    }

    /// Declares a variable of a loop, or those for the parts of its value.
    pub(super) fn loop_variable(
        &mut self,
        pattern: &ast::Pattern,
        ty: Option<TypeId>,
        parts: &mut Vec<Statement>,
    ) -> Option<LocalId> {
        let span = pattern.span;
        if let ast::PatternKind::Name(name) = &pattern.kind {
            let text = name.clone();
            return self.declare(&ast::Name { text, span }, ty, false);
        }
        let Some(ty) = ty.and_then(|ty| {
            if has_alias(pattern) {
                self.misplaced_var(span)
            } else {
                Some(ty)
            }
        }) else {
            self.declare_names(pattern);
            return None;
        };
        let local = self.declare_hidden("element", ty, span)?;
        let mut taken = Taken::default();
        self.pattern(pattern, &Part::whole(local, ty), false, &mut taken);
        if let Some(test) = taken.tests.first() {
            let message = "a `for` loop cannot compare its elements with a pattern";
            let hint = "use a new name here, and compare it with `if` inside the loop";
            self.report(Diagnostic::new(&codes::BAD_PATTERN, test.span, message).hint(hint));
        }
        parts.extend(lets(taken.names()));
        Some(local)
    }

    /// Types of a clause's key and value; a list has no key if there is one name.
    fn parts(
        &mut self,
        source: &Source,
        clause: &ast::ForClause,
    ) -> Option<(Option<TypeId>, Option<TypeId>)> {
        let int = self.names.basic.int;
        let (key, value, what, span) = match source {
            Source::Range(from, to) => (Some(int), None, "range", from.span.to(to.span)),
            Source::Values(values) => match self.types().get(values.ty) {
                Some(&(Type::Map { key, value } | Type::OrderedMap { key, value })) => {
                    (Some(key), Some(value), "map", values.span)
                }
                Some(&(Type::Set { element } | Type::OrderedSet { element })) => {
                    (Some(element), None, "set", values.span)
                }
                Some(&Type::List { element }) => {
                    let index = clause.second.as_ref().map(|_| int);
                    (index, Some(element), "list", values.span)
                }
                _ => {
                    let message = format!("cannot loop over `{}`", self.type_name(values.ty));
                    let mut diagnostic =
                        Diagnostic::new(&codes::NOT_A_COLLECTION, values.span, message);
                    if values.ty == int {
                        diagnostic = diagnostic.hint("to count, loop over a range: `0..n`");
                    } else if values.ty == self.names.basic.text {
                        diagnostic = diagnostic.hint(
                            "loop over `text.chars(t)` of `std.text`, or over `t.to_bytes()`",
                        );
                    }
                    return self.reject(diagnostic);
                }
            },
        };
        if let (Some(second), None) = (&clause.second, value) {
            let message = format!("a loop over a {what} takes one name, not two");
            let code = &codes::WRONG_COUNT;
            return self.reject(
                Diagnostic::new(code, second.span, message).label(span, "loops over this"),
            );
        }
        Some((key, value))
    }

    /// `[item for …]` or, for a `set`, `{item for …}`.
    pub(super) fn comprehension(
        &mut self,
        set: bool,
        item: &ast::Expr,
        clause: &ast::ForClause,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let hinted = self.hinted_element(hint);
        let (clause, item) = self.scoped(|checker| {
            let clause = checker.clauses(clause);
            let item = checker.expr_expecting(item, hinted);
            (clause, item)
        });
        let item: Box<Expr> = item?.into();
        let element = item.ty;
        let loops = Loops::of(clause?);
        let ty = match set {
            true => self.set_of(element, hint, span)?,
            false => self.names.intern(Type::List { element }, span)?,
        };
        match loops {
            Loops::One(clause) if set => Some(Expr::new(
                ExprKind::SetComprehension { item, clause },
                ty,
                span,
            )),
            Loops::One(clause) => Some(Expr::new(
                ExprKind::ListComprehension { item, clause },
                ty,
                span,
            )),
            Loops::Nested(clauses) if set => self.collect(clauses, Collected::Set(ty, *item), span),
            Loops::Nested(clauses) => self.collect(clauses, Collected::List(ty, *item), span),
        }
    }

    pub(super) fn map_comprehension(
        &mut self,
        key: &ast::Expr,
        value: &ast::Expr,
        clause: &ast::ForClause,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let parts = self.hinted_parts(hint);
        let (clause, key, value) = self.scoped(|checker| {
            let clause = checker.clauses(clause);
            let key = checker.expr_expecting(key, parts.map(|parts| parts.0));
            let value = checker.expr_expecting(value, parts.map(|parts| parts.1));
            (clause, key, value)
        });
        let (key, value) = (key?, value?);
        let ty = self.map_of(key.ty, value.ty, hint, span)?;
        match Loops::of(clause?) {
            Loops::One(clause) => {
                let (key, value) = (key.into(), value.into());
                Some(Expr::new(
                    ExprKind::MapComprehension { key, value, clause },
                    ty,
                    span,
                ))
            }
            Loops::Nested(clauses) => self.collect(clauses, Collected::Map(ty, key, value), span),
        }
    }
}

fn quantified(asked: Asked, body: Expr, clause: Clause, span: Span) -> Expr {
    let ty = body.ty;
    let body = body.into();
    let kind = match asked {
        Asked::Sum => ExprKind::Sum { body, clause },
        Asked::All => ExprKind::Quantifier {
            all: true,
            body,
            clause,
        },
        Asked::Any => ExprKind::Quantifier {
            all: false,
            body,
            clause,
        },
    };
    Expr::new(kind, ty, span)
}
