//! Checks at run time that a `var` name from a pattern is not used after its part was replaced.
//!
//! Each such name gets a flag. Code that may replace the part is followed by a look at it, which clears the flag if the part
//! is gone or has another value. Every use of the name asserts the flag. Only names with the warning W0011 pay for this.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::{Type, TypeId};

use super::alias::Alias;
use super::checker::Checker;
use super::order::keys_of;
use super::pattern::{all_of, lets};
use crate::source::Span;
use crate::typed::rewrite::{self, Operation, Rewriter};
use crate::typed::*;

#[derive(Debug)]
pub(super) struct WatchedPart {
    pub(super) name: String,
    pub(super) alias: Alias,
    pub(super) subject: LocalId,
    pub(super) uses: BTreeSet<Span>,
    /// The calls and changes that may replace it.
    pub(super) causes: BTreeMap<Span, Evidence>,
}

/// What shows that a part which still exists is the same one as before.
#[derive(Debug)]
pub(super) enum Evidence {
    /// Its value.
    Value,
    /// The code may also change the part in place. So a new value is fine if the lists at these steps keep their lengths.
    Lengths(BTreeSet<usize>),
}

impl Checker<'_> {
    pub(super) fn watch_parts(&mut self, module: &mut Module) {
        let handlers = module
            .handlers
            .iter_mut()
            .flat_map(|it| it.guard.iter_mut().chain([&mut it.body]));
        let initial = module.state.iter_mut().flat_map(|it| &mut it.initial);
        let probes = initial.chain(&mut module.invariants).map(|it| &mut it.body);
        let functions = module.functions.iter_mut().map(|it| &mut it.body);
        let tests = module.probes.iter_mut().map(|it| match it {
            TestProbe::Plain(probe) => &mut probe.body,
            TestProbe::WithVariables(handler) => &mut handler.body,
        });
        for body in functions.chain(handlers).chain(probes).chain(tests) {
            let parts = self
                .functions
                .watched
                .get_mut(&body.span)
                .and_then(|it| it.pop_front());
            let Some(parts) = parts.filter(|it| !it.is_empty()) else {
                continue;
            };
            let first_flag = body.locals.len();
            let mut watcher = Watcher {
                checker: self,
                parts: &parts,
                first_flag,
                locals: &mut body.locals,
                unstable: &mut body.unstable,
                span: body.span,
            };
            for _ in &parts {
                watcher.local(true);
            }
            rewrite::block(&mut watcher, &mut body.block);
        }
    }
}

struct Watcher<'w> {
    checker: &'w Checker<'w>,
    parts: &'w [WatchedPart],
    first_flag: usize,
    locals: &'w mut Vec<Local>,
    unstable: &'w mut Vec<Root>,
    /// Where the new code seems to stand.
    span: Span,
}

impl Rewriter for Watcher<'_> {
    fn declare_before(&mut self, local: LocalId) -> Vec<(LocalId, Expr)> {
        let own = self.flags().filter(|it| it.1.subject == local);
        own.map(|(flag, _)| (flag, self.condition(ExprKind::Bool(true))))
            .collect()
    }

    fn statement(&mut self, statement: &mut Statement) {
        rewrite::statement(self, statement);
        let span = statement.span;
        let Some(operation) = Operation::of_statement(statement) else {
            return;
        };
        let (mut all, after) = self.around(operation, span, true);
        if !all.is_empty() {
            let kind = std::mem::replace(&mut statement.kind, StatementKind::Break);
            all.push(Statement { kind, span });
            all.extend(after);
            statement.kind = StatementKind::Block(Block::new(all));
        }
    }

    fn expr(&mut self, expr: &mut Expr) {
        let (ty, span) = (expr.ty, expr.span);
        let mut root = &*expr;
        while let ExprKind::Field(base, _) | ExprKind::Index(base, _) = &root.kind {
            root = base;
        }
        let (places, is_part) = (vec![root.span], !std::ptr::eq(root, expr));
        let (mut all, after) = if is_part && let Some(mut operands) = keys_of(expr) {
            operands.iter_mut().for_each(|key| self.expr(key));
            self.around(Operation { operands, places }, span, false)
        } else {
            rewrite::expr(self, expr);
            let Some(operation) = Operation::of_expr(expr) else {
                return;
            };
            self.around(operation, span, true)
        };
        let mut value = std::mem::replace(expr, Expr::new(ExprKind::Empty, ty, span));
        if !after.is_empty() {
            self.compute_first(&mut value, &mut all);
            all.extend(after);
        }
        *expr = value.after(all, span);
    }
}

impl<'w> Watcher<'w> {
    fn flags(&self) -> impl Iterator<Item = (LocalId, &'w WatchedPart)> + use<'w> {
        (self.first_flag..).map(LocalId).zip(self.parts)
    }

    /// The statements to run before and after an operation.
    fn around(
        &mut self,
        operation: Operation,
        span: Span,
        changes: bool,
    ) -> (Vec<Statement>, Vec<Statement>) {
        let (mut before, mut checks, mut after) = (Vec::new(), Vec::new(), Vec::new());
        self.span = span;
        for (flag, part) in self.flags() {
            if operation.places.iter().any(|it| part.uses.contains(it)) {
                let text = format!(
                    "the value that `{}` stands for was replaced after it was matched",
                    part.name
                );
                let text = Expr::new(
                    ExprKind::Blob(text.into()),
                    self.checker.names.basic.text,
                    span,
                );
                let kind =
                    self.checker
                        .unless(self.condition(ExprKind::Local(flag)), Some(text), span);
                checks.push(Statement { kind, span });
            }
            if let Some(evidence) = part.causes.get(&span).filter(|_| changes) {
                let is_intact = self.is_intact(flag, &part.alias, evidence, &mut checks);
                let is_gone = self.assign(flag, self.condition(ExprKind::Bool(false)));
                after.push(Statement::attempt(
                    vec![self.assign(flag, is_intact)],
                    vec![is_gone],
                    span,
                ));
            }
        }
        if !checks.is_empty() {
            for operand in operation.operands {
                self.compute_first(operand, &mut before);
            }
        }
        before.extend(checks);
        (before, after)
    }

    /// Whether the part is still what it was `before`. The code fails if a key or index is gone.
    fn is_intact(
        &mut self,
        flag: LocalId,
        alias: &Alias,
        evidence: &Evidence,
        before: &mut Vec<Statement>,
    ) -> Expr {
        let (basic, types, span) = (self.checker.names.basic, self.checker.types(), self.span);
        let at = |steps| Box::new(alias.prefix(steps).value(span));
        let mut tests = vec![self.condition(ExprKind::Local(flag))];
        for steps in 0..alias.path.len() {
            if self.checker.option_value(at(steps).ty).is_some() {
                tests.push(self.condition(ExprKind::Field(at(steps), 0)));
            }
        }
        for &(steps, variant) in &alias.variants {
            let tag = Expr::new(ExprKind::Field(at(steps), 0), basic.int, span);
            tests.push(self.equal(tag, self.checker.number(variant as i64, span)));
        }
        let mut is_same = self.is_unchanged(
            || ExprKind::Encode(alias.value(span).into()),
            ExprKind::Blob(Vec::new()),
            basic.bytes,
            before,
        );
        if let Evidence::Lengths(steps) = evidence {
            let lists = steps
                .iter()
                .filter(|it| matches!(types.get(at(**it).ty), Some(Type::List { .. })));
            let lengths = lists.map(|it| {
                self.is_unchanged(
                    || ExprKind::ListLen(at(*it)),
                    ExprKind::Int(0),
                    basic.int,
                    before,
                )
            });
            let lengths = all_of(lengths.collect(), basic.bool, span);
            is_same = self.condition(ExprKind::Or(is_same.into(), lengths.into()));
        }
        tests.push(is_same);
        all_of(tests, basic.bool, span)
    }

    /// Saves a value `before`, or `missing` if it does not exist, and compares it with its later self.
    fn is_unchanged(
        &mut self,
        value: impl Fn() -> ExprKind,
        missing: ExprKind,
        ty: TypeId,
        before: &mut Vec<Statement>,
    ) -> Expr {
        let (saved, span) = (self.local(true), self.span);
        before.extend(lets(vec![(saved, Expr::new(missing, ty, span))]));
        let save = self.assign(saved, Expr::new(value(), ty, span));
        before.push(Statement::attempt(vec![save], Vec::new(), span));
        self.equal(Expr::local(saved, ty, span), Expr::new(value(), ty, span))
    }

    fn compute_first(&mut self, value: &mut Expr, out: &mut Vec<Statement>) {
        let local = self.local(false);
        let name = Expr::local(local, value.ty, value.span);
        out.extend(lets(vec![(local, std::mem::replace(value, name))]));
    }

    fn local(&mut self, changeable: bool) -> LocalId {
        let local = LocalId(self.locals.len());
        self.locals.push(Local {
            name: "each check".to_string(),
            changeable,
            parts_only: false,
        });
        self.unstable
            .extend(changeable.then_some(Root::Local(local)));
        local
    }

    fn assign(&self, local: LocalId, value: Expr) -> Statement {
        let span = self.span;
        let place = Place {
            root: Root::Local(local),
            path: Vec::new(),
            ty: value.ty,
            span,
        };
        let kind = StatementKind::Assign { place, value };
        Statement { kind, span }
    }

    fn equal(&self, left: Expr, right: Expr) -> Expr {
        self.condition(ExprKind::Compare(
            Comparison::Equal,
            left.into(),
            right.into(),
        ))
    }

    fn condition(&self, kind: ExprKind) -> Expr {
        Expr::new(kind, self.checker.names.basic.bool, self.span)
    }
}
