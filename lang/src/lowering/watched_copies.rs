//! Checks at run time that a copy is not stored over an original that has changed, as in a transfer between equal keys.
//!
//! A hidden variable remembers the original when the copy is made, and each store first compares the original with it.

use std::collections::{BTreeMap, VecDeque};

use pasc_vm::types::{Type, TypeId};

use super::watched::bodies;
use crate::flow::changes::WatchedCopy;
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::conditions::{all_of, unless};
use crate::typed::rewrite::{self, Rewriter};
use crate::typed::*;

pub(super) fn watch_copies(
    names: &mut Names<'_>,
    module: &mut Module,
    mut copies: BTreeMap<Span, VecDeque<Vec<WatchedCopy>>>,
) -> Option<()> {
    for body in bodies(module) {
        for copy in copies
            .get_mut(&body.span)
            .and_then(VecDeque::pop_front)
            .unwrap_or_default()
        {
            let option = names.intern(
                Type::Option {
                    value: copy.original.ty,
                },
                copy.original.span,
            )?;
            let remembered = declare(&mut body.locals, "the original", true);
            body.unstable.push(Root::Local(remembered));
            let mut watcher = Watcher {
                basic: names.basic,
                original: lookup(names, &copy.original, option),
                copy: &copy,
                remembered,
                locals: &mut body.locals,
            };
            rewrite::block(&mut watcher, &mut body.block);
        }
    }
    Some(())
}

fn declare(locals: &mut Vec<Local>, name: &str, changeable: bool) -> LocalId {
    locals.push(Local {
        name: name.to_owned(),
        changeable,
        parts_only: false,
    });
    LocalId(locals.len() - 1)
}

/// The value of a place as an option, which is `none` if one of its keys is missing.
fn lookup(names: &Names<'_>, place: &Place, option: TypeId) -> Expr {
    let Basic { bool, int, .. } = names.basic;
    let new = |kind, ty| Expr::new(kind, ty, place.span);
    let mut tests = Vec::new();
    for (depth, step) in place.path.iter().enumerate() {
        let PathStep::Index { container, key } = step else {
            continue;
        };
        let collection = place.prefix(depth).into();
        let key = || key.clone().into();
        if matches!(names.types.get(*container), Some(Type::List { .. })) {
            let length = new(ExprKind::ListLen(collection), int);
            tests.push(ExprKind::Compare(
                Comparison::GreaterEqual,
                key(),
                new(ExprKind::Int(0), int).into(),
            ));
            tests.push(ExprKind::Compare(Comparison::Less, key(), length.into()));
        } else {
            tests.push(ExprKind::Contains(key(), collection));
        }
    }
    let exists = all_of(
        tests.into_iter().map(|test| new(test, bool)).collect(),
        bool,
        place.span,
    );
    let block = |is_some, content| {
        let slots = vec![new(ExprKind::Bool(is_some), bool), content];
        Block::with_value(Vec::new(), new(ExprKind::Record(slots), option))
    };
    let arms = vec![Arm::new(exists, block(true, place.value()))];
    let otherwise = block(false, new(ExprKind::Empty, place.ty));
    new(ExprKind::If { arms, otherwise }, option)
}

struct Watcher<'w> {
    basic: Basic,
    copy: &'w WatchedCopy,
    /// Looks the original up.
    original: Expr,
    remembered: LocalId,
    locals: &'w mut Vec<Local>,
}

impl Watcher<'_> {
    fn check(&self, message: &str, span: Span) -> StatementKind {
        let remembered = Expr::local(self.remembered, self.original.ty, span);
        let is_same = ExprKind::Compare(
            Comparison::Equal,
            self.original.clone().into(),
            remembered.into(),
        );
        let message = Expr::new(ExprKind::Blob(message.into()), self.basic.text, span);
        unless(
            Expr::new(is_same, self.basic.bool, span),
            Some(message),
            self.basic,
            span,
        )
    }

    fn remember(&self, span: Span) -> StatementKind {
        let value = self.original.clone();
        let place = Place {
            root: Root::Local(self.remembered),
            path: Vec::new(),
            ty: value.ty,
            span,
        };
        StatementKind::Assign { place, value }
    }
}

impl Rewriter for Watcher<'_> {
    fn expr(&mut self, expr: &mut Expr) {
        rewrite::expr(self, expr);
        let span = expr.span;
        if let (ExprKind::Call(..), Some(message)) = (&expr.kind, self.copy.stores.get(&span)) {
            let check = Statement {
                kind: self.check(message, span),
                span,
            };
            let ty = expr.ty;
            let result = declare(self.locals, "the result", false);
            let call = StatementKind::Let {
                local: result,
                value: std::mem::replace(expr, Expr::local(result, ty, span)),
            };
            let rest = [call, self.remember(span.after())].map(|kind| Statement { kind, span });
            *expr = expr
                .clone()
                .after([check].into_iter().chain(rest).collect(), span);
        }
    }

    fn statement(&mut self, statement: &mut Statement) {
        rewrite::statement(self, statement);
        let span = statement.span;
        let message = self.copy.stores.get(&span);
        let mut kinds = Vec::new();
        match (&mut statement.kind, message) {
            (
                StatementKind::Assign { place, value } | StatementKind::Put { place, value },
                Some(message),
            ) if place.root == self.copy.original.root => {
                // Computing the value may change the original too.
                if !matches!(value.kind, ExprKind::Local(_)) {
                    let local = declare(self.locals, "the value", false);
                    let value = std::mem::replace(value, Expr::local(local, value.ty, value.span));
                    kinds.push(StatementKind::Let { local, value });
                }
                kinds.push(self.check(message, span));
            }
            (StatementKind::Call(..), Some(message)) => kinds.push(self.check(message, span)),
            (StatementKind::Assign { .. }, _) if self.copy.renewals.contains(&span) => {}
            _ => return,
        }
        kinds.push(statement.kind.clone());
        if self.copy.is_used_again {
            kinds.push(self.remember(span.after()));
        }
        let statements = kinds.into_iter().map(|kind| Statement { kind, span });
        statement.kind = StatementKind::Block(Block::new(statements.collect()));
    }

    fn declare_before(&mut self, local: LocalId) -> Vec<(LocalId, Expr)> {
        Vec::from_iter((local == self.copy.start).then(|| (self.remembered, self.original.clone())))
    }
}
