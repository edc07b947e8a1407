//! Statements.

use pasc_vm::types::{Type, TypeId};

use super::block::ends_with;
use super::branch::Asked;
use super::checker::Checker;
use super::leading_minus::MOVE_THE_MINUS;
use super::pattern::lets;
use super::pattern::{has_alias, is_lookup};
use super::place::Change;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::{Content, Note, Target};
use crate::typed::behaviour::jumps;
use crate::typed::conditions::unless;
use crate::typed::*;

impl Checker<'_> {
    /// Checks a statement, which may become several.
    pub(super) fn statement(
        &mut self,
        statement: &ast::Statement,
        out: &mut Vec<Statement>,
    ) -> Option<()> {
        out.extend(self.reach(statement.span));
        let span = statement.span;
        let kind = match &statement.kind {
            ast::StatementKind::Expr(value) | ast::StatementKind::Value(value)
                if let Some(values) = self.debugged(value) =>
            {
                return self.debug(values, span, out);
            }
            ast::StatementKind::Let { .. } => return self.let_statement(statement, out),
            ast::StatementKind::Assign {
                place,
                operator,
                value,
            } => self.assign(place, *operator, value, span)?,
            ast::StatementKind::Expr(value) => self
                .call_statement(value)
                .inspect(|it| self.note_dropped(value, it))?,
            ast::StatementKind::Value(value) => self
                .dropped_value(value)
                .inspect(|it| self.note_dropped(value, it))?,
            ast::StatementKind::If(value) => self.if_statement(value)?,
            ast::StatementKind::Match(value) => self.match_statement(value, span)?,
            ast::StatementKind::Attempt(value) => self.attempt_statement(value)?,
            ast::StatementKind::Fail(value) => self.fail(value.as_ref(), span, out)?,
            ast::StatementKind::For { clause, body }
                if clause.second.iter().chain([&clause.first]).any(has_alias) =>
            {
                self.scoped(|checker| checker.changing_loop(clause, body, span))?
            }
            ast::StatementKind::For { clause, body } => {
                let (clause, body) =
                    self.scoped(|checker| (checker.clause(clause), checker.loop_body(body)));
                let (mut clause, body) = (clause?, body?);
                self.note(Note::For(clause.clone(), body.clone()));
                out.extend(self.source_first(&mut clause)?);
                StatementKind::For { clause, body }
            }
            ast::StatementKind::While { conditions, body } => {
                self.scope.loops += 1;
                let arm = self.condition_arm(conditions, body, Asked::Effect);
                self.scope.loops -= 1;
                let arm = arm?;
                self.note(Note::While(arm.block.clone()));
                self.while_statement(arm, span)
            }
            ast::StatementKind::Break => self.in_loop(StatementKind::Break, "break", span)?,
            ast::StatementKind::Continue => {
                self.in_loop(StatementKind::Continue, "continue", span)?
            }
            ast::StatementKind::Return(value) => self.return_statement(value.as_ref(), span)?,
            ast::StatementKind::Send { to, message } => {
                let may = self.may_act(span, "send");
                self.note_message();
                let address = self.names.basic.address;
                let to = self.expr_of(to, address);
                let message = self.sent_message(message);
                if !may {
                    return None;
                }
                StatementKind::Send {
                    to: to?,
                    message: message?,
                }
            }
            ast::StatementKind::Broadcast { to, message } => {
                let may = self.may_act(span, "broadcast");
                self.note_message();
                let (to, message) = (self.addresses(to), self.sent_message(message));
                if !may {
                    return None;
                }
                StatementKind::Broadcast {
                    to: to?,
                    message: message?,
                }
            }
            ast::StatementKind::SetTimer { timer, delay } => {
                self.set_timer_in(timer, delay, span)?
            }
            ast::StatementKind::SetTimerAt { timer, time } => {
                self.set_timer_at(timer, time, span)?
            }
            ast::StatementKind::CancelTimer(timer) => {
                let may = self.may_act(span, "cancel a timer");
                let (timer, key) = self.timer_and_key(timer)?;
                self.note_timer(timer);
                if !may {
                    return None;
                }
                StatementKind::CancelTimer { timer, key }
            }
            ast::StatementKind::Reply(message) => self.reply(message, span)?,
            ast::StatementKind::Assert(condition) => self.assertion(condition)?,
            ast::StatementKind::Error => return None,
        };
        let kind = self.statement_with_entries(kind, span)?;
        out.push(Statement { kind, span });
        Some(())
    }

    /// A loop as long as the arm's condition holds.
    fn while_statement(&mut self, mut arm: Arm, span: Span) -> StatementKind {
        if let [Condition { bound, holds }] = &arm.conditions[..]
            && bound.is_empty()
            && !jumps(holds)
            && let Some(condition) = arm.conditions.pop()
        {
            let (condition, body) = (condition.holds, arm.block);
            return StatementKind::While { condition, body };
        }
        let leave = Statement {
            kind: StatementKind::Break,
            span,
        };
        let kind = StatementKind::If {
            arms: vec![arm],
            otherwise: Some(Block::new(vec![leave])),
        };
        let condition = Expr::new(ExprKind::Bool(true), self.names.basic.bool, span);
        let body = Block::new(vec![Statement { kind, span }]);
        StatementKind::While { condition, body }
    }

    /// A list or set of addresses.
    fn addresses(&mut self, to: &ast::Expr) -> Option<Expr> {
        let address = self.names.basic.address;
        let list = self.names.intern(Type::List { element: address }, to.span);
        let hint = self.collection_type(to, Some(address)).or(list);
        let to = self.expr(to, hint)?;
        if self.hinted_element(Some(to.ty)) == Some(address) {
            return Some(to);
        }
        let message = format!(
            "expected `list<address>`, found `{}`",
            self.type_name(to.ty)
        );
        let mut diagnostic = Diagnostic::new(&codes::NOT_A_COLLECTION, to.span, message);
        if to.ty == address {
            diagnostic = diagnostic.hint("use `send` for a single receiver");
        } else if self.names.message_of(to.ty).is_some() {
            let hint = "the receivers come first: `broadcast addresses, Message { … }`";
            diagnostic = diagnostic.hint(hint);
        }
        self.reject(diagnostic)
    }

    /// `assert condition`: a runtime error if it does not hold.
    fn assertion(&mut self, written: &ast::Assertion) -> Option<StatementKind> {
        let (condition, message) = written.parts();
        let holds = self.expr_of(condition, self.names.basic.bool);
        let message = match message {
            Some(message) => Some(self.expr_of(message, self.names.basic.text)?),
            None => None,
        };
        Some(unless(holds?, message, self.names.basic, condition.span))
    }

    fn reply(&mut self, message: &ast::Expr, span: Span) -> Option<StatementKind> {
        let word = span.keyword("reply");
        let may = if matches!(self.scope.region, Region::Guard | Region::Pure) {
            self.may_act(word, "reply")
        } else {
            self.has_sender(word)
        };
        let message = self.sent_message(message);
        self.note_message();
        self.scope.effects.sender = true;
        if !may {
            return None;
        }
        let to = Expr::new(ExprKind::Sender, self.names.basic.address, word);
        Some(StatementKind::Send {
            to,
            message: message?,
        })
    }

    fn let_statement(
        &mut self,
        statement: &ast::Statement,
        out: &mut Vec<Statement>,
    ) -> Option<()> {
        let ast::StatementKind::Let {
            changeable,
            pattern,
            ty,
            value,
            otherwise,
        } = &statement.kind
        else {
            return None;
        };
        if has_alias(pattern) && !is_lookup(value) {
            let mut bound = Vec::new();
            let mut subject = self.matched(value, true, &mut bound);
            if let (Some(ty), Some((value, _))) = (ty, &subject) {
                let (found, span) = (value.ty, value.span);
                let fits = self.names.ty(ty).map(|ty| self.same_type(ty, found, span));
                subject = subject.filter(|_| fits.flatten().is_some());
            }
            out.extend(lets(bound));
            return self.let_pattern(*changeable, pattern, subject, otherwise.as_ref(), out);
        }
        let (ty, value) = match ty {
            Some(ty) => {
                let ty = self.names.ty(ty);
                (ty, self.maybe_of(value, ty))
            }
            None => {
                let value = self.expr(value, None);
                (value.as_ref().map(|value| value.ty), value)
            }
        };
        let name = match &pattern.kind {
            ast::PatternKind::Name(name) if name != "none" && otherwise.is_none() => ast::Name {
                text: name.clone(),
                span: pattern.span,
            },
            _ => {
                let subject = value.map(|value| (value, None));
                return self.let_pattern(*changeable, pattern, subject, otherwise.as_ref(), out);
            }
        };
        if name.text == "_" {
            // The value is computed and dropped.
            let kind = StatementKind::Expr(value?);
            let span = statement.span;
            out.push(Statement { kind, span });
            return Some(());
        }
        let local = self.declare(&name, ty, *changeable)?;
        let value = value?;
        if !changeable {
            self.scope.locals[local.0].content = self.content(&value);
            if value.ty == self.names.basic.duration {
                self.note(Note::Duration(local, value.clone()));
            }
        }
        out.push(Statement {
            kind: StatementKind::Let { local, value },
            span: statement.span,
        });
        Some(())
    }

    fn content(&self, value: &Expr) -> Content {
        match &value.kind {
            ExprKind::Field(base, _) | ExprKind::Index(base, _) | ExprKind::GetOr(base, ..)
                if self.is_changeable(base) =>
            {
                Content::Part(value.span)
            }
            ExprKind::Block(block)
                if self.scope.added_keys.contains(&value.span) && block.value.is_some() =>
            {
                Content::Part(value.span)
            }
            _ => Content::Other,
        }
    }

    fn assign(
        &mut self,
        place: &ast::Expr,
        operator: Option<ast::BinaryOperator>,
        value: &ast::Expr,
        span: Span,
    ) -> Option<StatementKind> {
        if let (None, ast::ExprKind::Method(base, name, _)) = (operator, &value.kind)
            && has_same_names(base, place)
        {
            self.scope.replacing_method = Some(name.span);
        }
        let Some(place) = self.place(place, Change::Assignment) else {
            self.expr(value, None);
            return None;
        };
        if self.scope.values > 0 {
            self.scope.unstable.push(place.root);
        }
        let basic = self.names.basic;
        let scales = matches!(
            operator,
            Some(ast::BinaryOperator::Mul | ast::BinaryOperator::Div)
        );
        if let Some(operator) = operator.filter(|_| self.is_decimal(place.ty)) {
            let hint = (!scales || self.is_open_number(value)).then_some(place.ty);
            let value = self.expr(value, hint)?;
            if !scales || value.ty != basic.int {
                self.has_type(place.ty, &value, value.span)?;
            }
            return self.decimal_update(place, operator, value, span);
        }
        if place.ty == basic.duration && scales {
            let value = self.expr_of(value, basic.int)?;
            let operator = if operator == Some(ast::BinaryOperator::Mul) {
                self.note_conversion(&value, Target::Product);
                Arithmetic::Mul
            } else {
                Arithmetic::Div
            };
            return Some(StatementKind::Update {
                place,
                operator,
                value,
            });
        }
        if operator == Some(ast::BinaryOperator::Mul) {
            self.refuse_repetition(place.ty, span)?;
        }
        let value = self
            .expr(value, Some(place.ty))
            .filter(|checked| self.fits_place(&place, checked, value.span).is_some());
        Some(match operator {
            None => StatementKind::Assign {
                place,
                value: value?,
            },
            Some(operator) => {
                let operator = self.arithmetic(operator, place.ty, span)?;
                let value = value?;
                if operator == Arithmetic::Mul {
                    self.note_conversion(&place.value(), Target::Product);
                    self.note_conversion(&value, Target::Product);
                }
                if matches!(operator, Arithmetic::JoinLists(_))
                    && (self.has_entry(&place) || !is_pushed(&place, &value))
                {
                    // What the list already holds stays where it is.
                    return self.updating_call(PRELUDE, "list_extend", place, value, span);
                }
                StatementKind::Update {
                    place,
                    operator,
                    value,
                }
            }
        })
    }

    /// An expression that stands as a statement.
    fn call_statement(&mut self, value: &ast::Expr) -> Option<StatementKind> {
        if let ast::ExprKind::Method(base, name, arguments) = &value.kind
            && let Some(change) = self.changing_statement(base, name, arguments, value.span)
        {
            return change;
        }
        if let Some(call) = self.user_call(value, None) {
            let called = call?;
            if let Some(ty) = called.result
                && !self.has_effects(&called)
            {
                self.unused_value(value, ty);
            }
            self.forget_places(&called);
            return Some(called.statement());
        }
        let typed = self.expr(value, None)?;
        if let ExprKind::Remove(place, _) | ExprKind::Insert(place, _) | ExprKind::Take(place, _) =
            &typed.kind
        {
            if self.scope.values == 0 {
                // It is the last thing that the statement does, so nothing else in
                // the statement sees the change.
                let unstable = &mut self.scope.unstable;
                let last = unstable.iter().rposition(|root| *root == place.root);
                unstable.remove(last.unwrap_or(0));
            }
            return Some(StatementKind::Expr(typed));
        }
        if is_change_of_entry(&typed) {
            return Some(StatementKind::Expr(typed));
        }
        self.unused_value(value, typed.ty);
        None
    }

    fn unused_value(&mut self, value: &ast::Expr, ty: TypeId) {
        let span = value.span;
        let is_result = self.scope.result == Some(None)
            && self.functions.current.is_some_and(|id| {
                let index = self.functions.instances[id.0].declared;
                ends_with(&self.names.functions[index].declared.body, span)
            });
        let hint = if self.source.slice(span).starts_with('-') {
            Some(MOVE_THE_MINUS.to_string())
        } else if is_result {
            Some(format!(
                "to return it, declare the return type of the function: `-> {}`",
                self.type_name(ty)
            ))
        } else if self.scope.region == Region::Observer {
            Some("to discard it, write `let _ = …`".to_string())
        } else if matches!(
            value.kind,
            ast::ExprKind::Call(..) | ast::ExprKind::Method(..)
        ) {
            Some("this call changes nothing in place; assign its result to a variable".to_string())
        } else {
            None
        };
        let message = "this value is not used";
        self.report(Diagnostic::new(&codes::UNUSED_VALUE, span, message).maybe_hint(hint));
    }

    /// An arm's expression, whose value nothing takes.
    fn dropped_value(&mut self, value: &ast::Expr) -> Option<StatementKind> {
        if let ast::ExprKind::Method(base, name, arguments) = &value.kind
            && let Some(change) = self.changing_statement(base, name, arguments, value.span)
        {
            return change;
        }
        if let Some(call) = self.user_call(value, None) {
            let called = call?;
            self.forget_places(&called);
            return Some(called.statement());
        }
        self.expr(value, None).map(StatementKind::Expr)
    }

    pub(super) fn loop_body(&mut self, body: &ast::Block) -> Option<Block> {
        self.scope.loops += 1;
        let body = self.block(body);
        self.scope.loops -= 1;
        body
    }

    fn in_loop(&mut self, kind: StatementKind, word: &str, span: Span) -> Option<StatementKind> {
        if self.scope.loops > 0 {
            return Some(kind);
        }
        let message = format!("`{word}` outside a loop");
        self.reject(Diagnostic::new(&codes::OUTSIDE_LOOP, span, message))
    }
}

/// Whether an expression adds missing keys, and then calls a method that changes the place.
fn is_change_of_entry(expr: &Expr) -> bool {
    let ExprKind::Block(block) = &expr.kind else {
        return false;
    };
    matches!(
        block.value.as_ref().map(|value| &value.kind),
        Some(ExprKind::Remove(..) | ExprKind::Insert(..) | ExprKind::Take(..))
    )
}

/// How many new elements `+=` puts at the end of a list one by one; more are gone over by a loop.
const MAX_PUSHED: usize = 16;

/// Whether `place += value` is the elements of a list as it is written, put at the end one by one.
fn is_pushed(place: &Place, value: &Expr) -> bool {
    let ExprKind::List(items) = &value.small_literal().unwrap_or(value).kind else {
        return false;
    };
    let mut steps = place.path.iter();
    let indexed = steps.any(|step| matches!(step, PathStep::Index { .. }));
    // What lies inside a collection of the state is looked up for each write.
    let moves = indexed && matches!(place.root, Root::State(_));
    items.len() <= if moves { 1 } else { MAX_PUSHED }
}

/// Whether two expressions name the same variable and fields. Their keys may differ.
fn has_same_names(one: &ast::Expr, other: &ast::Expr) -> bool {
    use ast::ExprKind::{Field, Index, Name};
    match (&one.kind, &other.kind) {
        (Name(one), Name(other)) => one == other,
        (Field(one, field), Field(other, other_field)) => {
            field.text == other_field.text && has_same_names(one, other)
        }
        (Index(one, _), Index(other, _)) => has_same_names(one, other),
        _ => false,
    }
}
