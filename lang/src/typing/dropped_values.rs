//! Warns of values that nothing uses.
//!
//! A call may drop its result if it has an effect. Effects are inferred, so calls are judged after all bodies are checked.

use pasc_vm::natives::Native;
use pasc_vm::types::TypeId;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// What a piece of code does besides computing a value.
#[derive(Default, Debug)]
pub(super) struct Actions {
    /// It sends, jumps or sets a timer, for example.
    acts: bool,
    declared: Vec<LocalId>,
    /// The variables around it that it changes.
    changed: Vec<Root>,
    callees: Vec<FunctionId>,
}

impl Actions {
    pub(super) fn of(value: &Expr) -> Actions {
        let mut actions = Actions::default();
        walk::expr(&mut actions, value);
        actions
    }

    pub(super) fn has_effect(&self, functions: &[Function]) -> bool {
        let mut effects = self.callees.iter().map(|it| &functions[it.0].effects);
        self.acts || !self.changed.is_empty() || effects.any(|it| it.acts || it.sends)
    }
}

impl Visitor for Actions {
    fn expr(&mut self, expr: &Expr) {
        self.acts |= matches!(
            expr.kind,
            ExprKind::Random(_) | ExprKind::Native(Native::Extension | Native::MergeFreeMemory, _)
        );
    }

    fn statement(&mut self, statement: &Statement) {
        use StatementKind::*;
        match statement.kind {
            Let { local, .. } => self.declared.push(local),
            Return(_) | Send { .. } | Broadcast { .. } | SetTimer { .. } | CancelTimer { .. } => {
                self.acts = true
            }
            _ => {}
        }
    }

    fn call(&mut self, function: FunctionId) {
        self.callees.push(function);
    }

    fn place(&mut self, place: &Place) {
        if !matches!(place.root, Root::Local(it) if self.declared.contains(&it)) {
            self.changed.push(place.root);
        }
    }
}

/// A value that a statement drops.
#[derive(Debug)]
pub(super) struct Dropped {
    span: Span,
    ty: TypeId,
    /// What its outermost operation does. Effects in operands do not excuse it.
    actions: Actions,
}

/// Whether a function changes one of its `var` parameters.
fn changes_arguments(function: &Function) -> bool {
    let mut actions = Actions::default();
    walk::block(&mut actions, &function.body.block);
    function
        .parameters
        .iter()
        .any(|it| actions.changed.contains(&Root::Local(it.local)))
}

impl Checker<'_> {
    /// Notes the value, if any, of an expression that stands as a statement.
    pub(super) fn note_dropped(&mut self, written: &ast::Expr, statement: &StatementKind) {
        use ast::ExprKind::{Attempt, Call, If, Match, Method};
        let (ty, actions) = match statement {
            StatementKind::Call(function, _) => {
                let signature = self.functions.instances[function.0].signature.as_ref();
                (
                    signature.and_then(|it| it.result),
                    Actions {
                        callees: vec![*function],
                        ..Actions::default()
                    },
                )
            }
            StatementKind::Expr(value) => match written.kind {
                Call(..) | Method(..) | If(_) | Match(_) | Attempt(_) => {
                    (Some(value.ty), Actions::of(value))
                }
                _ => (Some(value.ty), Actions::default()),
            },
            _ => return,
        };
        if let Some(ty) = ty.filter(|_| self.functions.module != PRELUDE) {
            self.scope.dropped.push(Dropped {
                span: written.span,
                ty,
                actions,
            });
        }
    }

    pub(super) fn warn_of_dropped(&mut self, dropped: &Dropped, functions: &[Function]) {
        let Dropped { span, ty, actions } = dropped;
        let mut callees = actions.callees.iter().map(|it| &functions[it.0]);
        let is_message = self.message_of(*ty).is_some();
        // A `proc` that builds an answer usually changes the state too.
        let is_answer = is_message
            && actions.changed.is_empty()
            && callees.clone().any(|it| !it.hidden && !it.effects.messages);
        let is_refused = |it: &Diagnostic| it.span == *span && it.code == &codes::UNUSED_VALUE;
        if !is_answer && (actions.has_effect(functions) || callees.any(changes_arguments))
            || self.names.diagnostics.iter().any(is_refused)
        {
            return;
        }
        let (message, hint) = if is_message {
            (
                "this message is never sent",
                "send it with `reply`, which needs braces in a `match` arm: `=> { reply … }`",
            )
        } else if *ty == self.names.basic.bool {
            (
                "the result of this check is not used",
                "test it with `if` or `assert`",
            )
        } else {
            (
                "this value is not used",
                "assign it, or ignore it with `let _ = …`",
            )
        };
        self.report(Diagnostic::new(&codes::DROPPED_VALUE, *span, message).hint(hint));
    }

    /// Warns if the value of a block starts with a minus, and looks like the rest of the line before it.
    pub(super) fn check_leading_minus(&mut self, before: &ast::Statement, last: Span) {
        use ast::StatementKind::{Assign, Expr, Let};
        let (Expr(value)
        | Assign { value, .. }
        | Let {
            value,
            otherwise: None,
            ..
        }) = &before.kind
        else {
            return;
        };
        let Some(rest) = self
            .source
            .slice(last)
            .strip_prefix('-')
            .filter(|_| self.functions.module != PRELUDE)
        else {
            return;
        };
        let [above, below] = [before.span, last].map(|it| self.source.position(it.start));
        // `-1` after a call is an ordinary result.
        let drops_operand = self
            .scope
            .dropped
            .last()
            .is_some_and(|it| it.span == value.span && Some(Some(it.ty)) == self.scope.result)
            && !rest.starts_with(|it: char| it.is_ascii_digit());
        if below.line > above.line
            && (below.column > above.column || rest.starts_with(' ') || drops_operand)
        {
            let message = "the next line is not subtracted from this value";
            self.report(
                Diagnostic::new(&codes::DROPPED_VALUE, value.span, message)
                    .label(last, "this is a new statement")
                    .hint(MOVE_THE_MINUS),
            );
        }
    }
}

pub(super) const MOVE_THE_MINUS: &str = "to subtract, move the `-` to the end of the previous line";
