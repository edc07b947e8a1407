//! Code that chooses a branch: `if`, `match`, the conditions of `while`, and `let … else`.

use pasc_vm::types::{Type, TypeId};

use super::checker::{Checker, all};
use super::pattern::{Part, Taken, has_alias, is_flat, is_lookup, lets};
use super::shape::Shape;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::alias::Alias;
use crate::typed::conditions::{all_of, joined};
use crate::typed::*;

/// What a block is asked for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Asked {
    /// What it does.
    Effect,
    /// A value, of this type if it is known.
    Value(Option<TypeId>),
}

impl Asked {
    /// What the next arm is asked for, once this one has given a value of its type.
    fn after(self, block: &Block) -> Asked {
        match (self, &block.value) {
            (Asked::Value(None), Some(value)) => Asked::Value(Some(value.ty)),
            _ => self,
        }
    }
}

/// Variables with their values.
type Bound = Vec<(LocalId, Expr)>;

/// What patterns look at, and the variable that it comes from if they may change it.
pub(super) type Subject = (Expr, Option<Alias>);

/// Declares variables at the beginning of a block.
fn name_first(block: &mut Block, names: Vec<(LocalId, Expr)>) {
    block.statements.splice(..0, lets(names));
}

/// One arm of a `match`.
struct Checked {
    arm: Arm,
    shapes: Vec<Shape>,
    guard: Option<Span>,
    span: Span,
}

impl Checker<'_> {
    /// The subject of patterns, some of which `change` parts of it. Variables that it needs are bound.
    pub(super) fn matched(
        &mut self,
        subject: &ast::Expr,
        change: bool,
        bound: &mut Bound,
    ) -> Option<Subject> {
        if !change {
            return Some((self.expr(subject, None)?, None));
        }
        let variable = self.changeable_subject(subject, bound)?;
        Some((variable.value(subject.span), Some(variable)))
    }

    /// Binds the subject of patterns to a variable; `flat` says that only its first slot is
    /// looked at. The variable, and its value unless the subject is a variable already.
    pub(super) fn subject(
        &mut self,
        subject: Expr,
        flat: bool,
    ) -> Option<(Part, Option<(LocalId, Expr)>)> {
        let (ty, span) = (subject.ty, subject.span);
        if let ExprKind::Local(local) = subject.kind
            && !self.scope.locals[local.0].changeable
        {
            return Some((Part::whole(local, ty), None));
        }
        let has_tag = matches!(
            self.types().get(ty),
            Some(Type::Enum { .. } | Type::Option { .. })
        );
        if flat && has_tag && !matches!(subject.kind, ExprKind::Get(..)) {
            let tag = self.types().fields(ty)[0].ty;
            let local = self.declare_hidden("tag", tag, span)?;
            let kind = ExprKind::Field(subject.into(), 0);
            let value = Expr::new(kind, tag, span);
            return Some((Part::tag(local, ty), Some((local, value))));
        }
        let local = self.declare_hidden("subject", ty, span)?;
        self.scope.locals[local.0].parts_only = has_tag;
        Some((Part::whole(local, ty), Some((local, subject))))
    }

    pub(super) fn match_statement(
        &mut self,
        value: &ast::Match,
        span: Span,
    ) -> Option<StatementKind> {
        let (bound, mut arms) = self.match_arms(value, Asked::Effect, span)?;
        let last = arms.pop();
        let kind = StatementKind::If {
            arms,
            otherwise: last.map(|last| last.block),
        };
        let mut statements: Vec<Statement> = lets(bound).collect();
        statements.push(Statement { kind, span });
        Some(StatementKind::Block(Block::new(statements)))
    }

    pub(super) fn match_value(
        &mut self,
        value: &ast::Match,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let (bound, mut arms) = self.match_arms(value, Asked::Value(hint), span)?;
        let otherwise = arms.pop()?.block;
        let value = self.branching_value(arms, otherwise, span)?;
        Some(value.after(lets(bound).collect(), span))
    }

    /// The arms of a `match`, the last of which takes whatever is left, and what is bound first.
    fn match_arms(
        &mut self,
        value: &ast::Match,
        asked: Asked,
        span: Span,
    ) -> Option<(Bound, Vec<Arm>)> {
        self.scoped(|checker| {
            let mut patterns = value.arms.iter().flat_map(|arm| &arm.patterns);
            let mut bound = Bound::new();
            // Later arms see what a guard has changed.
            let has_guards = value.arms.iter().any(|arm| arm.condition.is_some());
            let change = patterns.any(has_alias) && (has_guards || !is_lookup(&value.subject));
            let subject = checker.matched(&value.subject, change, &mut bound);
            let is_value = usize::from(matches!(asked, Asked::Value(_)));
            checker.scope.values += is_value;
            let arms = checker.arms(value, subject, asked, span, &mut bound);
            checker.scope.values -= is_value;
            Some((bound, arms?))
        })
    }

    fn arms(
        &mut self,
        value: &ast::Match,
        subject: Option<Subject>,
        mut asked: Asked,
        span: Span,
        bound: &mut Bound,
    ) -> Option<Vec<Arm>> {
        let Some((subject, variable)) = subject else {
            self.arms_without_subject(value, asked);
            return None;
        };
        let ty = subject.ty;
        let mut patterns = value.arms.iter().flat_map(|arm| &arm.patterns);
        let (mut part, whole) = self.subject(subject, patterns.all(is_flat))?;
        part.variable = variable;
        bound.extend(whole);
        let mut arms = Vec::new();
        let mut complete = true;
        for arm in &value.arms {
            let arm = self.scoped(|checker| checker.arm(arm, &part, asked, &arms));
            match arm {
                Some(checked) => {
                    asked = asked.after(&checked.arm.block);
                    arms.push(checked);
                }
                None => complete = false,
            }
        }
        if !complete {
            return None;
        }
        let head = Span {
            start: span.start,
            end: value.subject.span.end,
        };
        self.exhaustive(arms, ty, head)
    }

    /// Looks for errors in arms whose subject had one.
    fn arms_without_subject(&mut self, value: &ast::Match, asked: Asked) {
        for arm in &value.arms {
            self.scoped(|checker| {
                for pattern in &arm.patterns {
                    checker.declare_names(pattern);
                }
                if let Some(condition) = &arm.condition {
                    checker.expr(condition, None);
                }
                checker.asked_block(&arm.body, asked);
            });
        }
    }

    fn asked_block(&mut self, block: &ast::Block, asked: Asked) -> Option<Block> {
        match asked {
            Asked::Effect => self.block(block),
            Asked::Value(hint) => self.value_block(block, hint),
        }
    }

    fn arm(
        &mut self,
        arm: &ast::Arm,
        part: &Part,
        asked: Asked,
        earlier: &[Checked],
    ) -> Option<Checked> {
        let bool = self.names.basic.bool;
        let first = arm.patterns.first()?.span;
        let span = first.to(arm.patterns.last()?.span);
        let mut shapes = Some(Vec::new());
        let mut alternatives: Vec<Expr> = Vec::new();
        let mut names = Vec::new();
        for pattern in &arm.patterns {
            let mut taken = Taken::default();
            let shape = self.pattern(pattern, part, false, &mut taken);
            if arm.patterns.len() > 1
                && let Some(span) = taken.first_name()
            {
                let message = "a pattern with `or` cannot bind names";
                let hint = "write `_` instead, or a separate arm for each alternative";
                self.report(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint));
                shapes = None;
            }
            if let Some(shape) = &shape {
                self.skip_guards(&taken.aliases, shape, earlier);
            }
            names = taken.names();
            alternatives.push(all_of(taken.tests, bool, pattern.span));
            shapes = shapes.zip(shape).map(|(mut shapes, shape)| {
                shapes.push(shape);
                shapes
            });
        }
        let holds = joined(alternatives, ExprKind::Or, span)?;
        let guard = arm.condition.as_ref();
        let guard = guard.map(|guard| self.expr_of(guard, bool));
        // Without a guard, a variable that is the whole pattern would leave nothing for later arms.
        if guard.is_none() {
            self.scope
                .matched_constants
                .retain(|name| arm.patterns.iter().all(|it| it.span != name.span));
        }
        let mut checked = Arm::new(holds, self.asked_block(&arm.body, asked)?);
        match guard {
            Some(guard) => checked.conditions.push(Condition {
                bound: names,
                holds: guard?,
            }),
            None => name_first(&mut checked.block, names),
        }
        Some(Checked {
            arm: checked,
            shapes: shapes?,
            guard: arm.condition.as_ref().map(|guard| guard.span),
            span,
        })
    }

    /// Tells the `var` names of a pattern which guards of earlier arms cannot have run before their arm.
    fn skip_guards(&mut self, aliases: &[LocalId], shape: &Shape, earlier: &[Checked]) {
        let is_apart = |arm: &&Checked| !arm.shapes.iter().any(|it| it.overlaps(shape));
        for local in aliases {
            if let Some(name) = &mut self.scope.locals[local.0].alias {
                let apart = earlier.iter().filter(is_apart);
                name.skipped_guards = apart.filter_map(|arm| arm.guard).collect();
            }
        }
    }

    /// The arms that can be taken; reports what they leave over.
    fn exhaustive(&mut self, arms: Vec<Checked>, ty: TypeId, head: Span) -> Option<Vec<Arm>> {
        let mut earlier: Vec<Shape> = Vec::new();
        let mut kept = Vec::new();
        for checked in arms {
            let mut adds = false;
            let known = earlier.len();
            for shape in &checked.shapes {
                if self.adds(shape, &earlier, ty) {
                    adds = true;
                }
                if checked.guard.is_none() {
                    earlier.push(shape.clone());
                }
            }
            if adds {
                kept.push(checked.arm);
            } else if !self.is_spare_arm(checked.span, &checked.shapes, &earlier[..known], ty) {
                let message = "this arm never runs, because earlier arms match all of its values";
                let hint = "put the more specific arm first. A name in a pattern matches any value; to compare with a variable, write `x if x == limit`";
                self.report(Diagnostic::new(&codes::UNREACHABLE, checked.span, message).hint(hint));
            }
        }
        if let Some(missing) = self.left_over(&earlier, ty) {
            let message = match missing.as_str() {
                "_" => "this `match` does not cover every value".to_string(),
                _ => format!("this `match` does not cover `{missing}`"),
            };
            let hint = format!("add an arm `{missing} => …`");
            return self.reject(Diagnostic::new(&codes::NOT_EXHAUSTIVE, head, message).hint(hint));
        }
        // The arms without a guard cover everything, so no arm after the last of them runs.
        while kept.pop_if(|arm| arm.conditions.len() > 1).is_some() {}
        Some(kept)
    }

    /// Whether an arm is a `_` after arms that list all values. That is harmless, unless one of them matches everything alone.
    fn is_spare_arm(&mut self, arm: Span, shapes: &[Shape], earlier: &[Shape], ty: TypeId) -> bool {
        let is_wildcard = self.source.slice(arm).split([' ', '=']).next() == Some("_");
        is_wildcard
            && (self.types().variants(ty).len() == 1
                || earlier
                    .chunks(1)
                    .all(|one| shapes.iter().all(|it| self.adds(it, one, ty))))
    }

    /// An arm of `if` or `while`. Each of its conditions, and its block, sees the names of the
    /// conditions before it.
    pub(super) fn condition_arm(
        &mut self,
        conditions: &[ast::Condition],
        block: &ast::Block,
        asked: Asked,
    ) -> Option<Arm> {
        self.scoped(|checker| {
            let mut names = Vec::new();
            let checked: Vec<Option<Condition>> = conditions
                .iter()
                .map(|condition| checker.condition(condition, &mut names))
                .collect();
            let block = checker.asked_block(block, asked);
            let (conditions, mut block) = (all(checked)?, block?);
            name_first(&mut block, names);
            Some(Arm { conditions, block })
        })
    }

    /// A condition after a pattern that gave these names, in whose place its own come.
    pub(super) fn condition(
        &mut self,
        condition: &ast::Condition,
        names: &mut Vec<(LocalId, Expr)>,
    ) -> Option<Condition> {
        let bool = self.names.basic.bool;
        let mut bound = std::mem::take(names);
        let holds = match condition {
            ast::Condition::Holds(value) => self.expr_of(value, bool)?,
            ast::Condition::Matches(pattern, value) => {
                let subject =
                    self.matched(value, has_alias(pattern) && !is_lookup(value), &mut bound);
                let Some((value, variable)) = subject else {
                    self.declare_names(pattern);
                    return None;
                };
                let (mut part, subject) = self.subject(value, is_flat(pattern))?;
                part.variable = variable;
                let mut taken = Taken::default();
                self.pattern(pattern, &part, false, &mut taken)?;
                bound.extend(subject);
                *names = taken.names();
                all_of(taken.tests, bool, pattern.span)
            }
        };
        Some(Condition { bound, holds })
    }

    /// `let pattern = value else { … }`
    pub(super) fn let_pattern(
        &mut self,
        changeable: bool,
        pattern: &ast::Pattern,
        subject: Option<Subject>,
        otherwise: Option<&ast::Block>,
        out: &mut Vec<Statement>,
    ) -> Option<()> {
        let otherwise = otherwise.map(|block| {
            let checked = self.block(block);
            if !super::block::leaves(block) {
                let message = "this `else` block continues with the code after it";
                let hint = "end it with `return`, `break` or `continue`";
                self.report(Diagnostic::new(&codes::ELSE_GOES_ON, block.span, message).hint(hint));
            }
            checked
        });
        let Some((value, variable)) = subject else {
            self.declare_names(pattern);
            return None;
        };
        let (ty, span) = (value.ty, pattern.span);
        let flat = is_flat(pattern);
        let (mut part, bound) = self.subject(value, flat)?;
        part.variable = variable;
        let mut taken = Taken::default();
        let shape = self.pattern(pattern, &part, changeable, &mut taken)?;
        if let Some((local, value)) = bound {
            let kind = StatementKind::Let { local, value };
            out.push(Statement { kind, span });
        }
        match (self.left_over(&[shape], ty), otherwise) {
            (Some(missing), None) => {
                let message =
                    format!("the value may be `{missing}`, which this pattern does not match");
                let hint = "add `else { return }`, or use `if let` or `match`";
                return self
                    .reject(Diagnostic::new(&codes::NOT_EXHAUSTIVE, span, message).hint(hint));
            }
            (None, Some(_)) => {
                let message = "this `else` never runs, because the pattern always matches";
                let hint = "to take the value out of an option, write `let some(x) = …`; otherwise delete the `else`";
                self.report(Diagnostic::new(&codes::UNREACHABLE, span, message).hint(hint));
            }
            (None, None) => {}
            (Some(_), Some(block)) => {
                let bool = self.names.basic.bool;
                let names = taken.names();
                let condition = all_of(std::mem::take(&mut taken.tests), bool, span);
                let kind = StatementKind::If {
                    arms: vec![Arm::new(condition, Block::new(Vec::new()))],
                    otherwise: Some(block?),
                };
                out.push(Statement { kind, span });
                out.extend(lets(names));
                return Some(());
            }
        }
        out.extend(lets(taken.names()));
        Some(())
    }

    pub(super) fn if_statement(&mut self, value: &ast::If) -> Option<StatementKind> {
        let mut arms = Vec::new();
        for (conditions, block) in &value.arms {
            arms.push(self.condition_arm(conditions, block, Asked::Effect));
        }
        let otherwise = match &value.otherwise {
            Some(block) => Some(self.block(block)?),
            None => None,
        };
        Some(StatementKind::If {
            arms: all(arms)?,
            otherwise,
        })
    }

    /// `if` with a value.
    pub(super) fn if_value(
        &mut self,
        value: &ast::If,
        mut hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        self.scope.values += 1;
        let mut arms = Vec::new();
        for (conditions, block) in &value.arms {
            let asked = Asked::Value(hint);
            let arm = self.condition_arm(conditions, block, asked);
            // All arms have the type of the first.
            let ty = arm.as_ref().and_then(|arm| arm.block.value.as_ref());
            hint = hint.or(ty.map(|value| value.ty));
            arms.push(arm);
        }
        let otherwise = value
            .otherwise
            .as_ref()
            .map(|block| self.value_block(block, hint));
        self.scope.values -= 1;
        let Some(otherwise) = otherwise else {
            let message = "an `if` used as a value needs an `else`";
            return self.reject(Diagnostic::new(&codes::NO_VALUE, span, message));
        };
        self.branching_value(all(arms)?, otherwise?, span)
    }

    /// Arms with a value, which has the type of the first arm that does not leave.
    fn branching_value(&mut self, arms: Vec<Arm>, otherwise: Block, span: Span) -> Option<Expr> {
        let blocks = arms.iter().map(|arm| &arm.block).chain([&otherwise]);
        let Some(ty) = blocks
            .filter_map(|block| block.value.as_ref())
            .map(|value| value.ty)
            .next()
        else {
            self.no_value(span);
            return None;
        };
        Some(Expr::new(ExprKind::If { arms, otherwise }, ty, span))
    }
}
