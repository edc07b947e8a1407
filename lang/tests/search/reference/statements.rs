//! Blocks and statements.

use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;

use super::names::Local;
use super::operators::binary;
use super::places::Reach;
use super::process::{Evaluator, Timer};
use super::value::Value;
use super::{Result, Stop};

/// Whether a loop goes on after its body has ended in this way.
fn loop_continues(body: Result<bool>) -> Result<bool> {
    match body {
        Err(Stop::Continue) => Ok(true),
        Err(Stop::Break) => Ok(false),
        other => other,
    }
}

impl<'p> Evaluator<'p> {
    /// Forgets the variables that `run` declares.
    pub(super) fn scoped<T>(&mut self, run: impl FnOnce(&mut Self) -> T) -> T {
        let count = self.locals.len();
        let result = run(self);
        self.locals.truncate(count);
        result
    }

    /// The value of a block is that of its last statement.
    pub(super) fn block(&mut self, block: &'p Block) -> Result {
        let mut statements = block.statements.iter();
        self.scoped(|this| statements.try_fold(Value::Nothing, |_, it| this.statement(it)))
    }

    pub(super) fn optional_block(&mut self, block: &'p Option<Block>) -> Result {
        block
            .as_ref()
            .map_or(Ok(Value::Nothing), |it| self.block(it))
    }

    pub(super) fn statement(&mut self, statement: &'p Statement) -> Result {
        self.spend(1)?;
        match &statement.kind {
            StatementKind::Expr(value) | StatementKind::Value(value) => return self.expr(value),
            StatementKind::If(branch) => return self.branch(branch),
            StatementKind::Match(choice) => return self.choose_arm(choice),
            StatementKind::Attempt(attempt) => return self.attempt(attempt),
            StatementKind::Break => return Err(Stop::Break),
            StatementKind::Continue => return Err(Stop::Continue),
            StatementKind::Fail(value) => return Err(Stop::Fail(self.optional(value.as_ref())?)),
            StatementKind::Return(value) => {
                let value = self.optional(value.as_ref())?;
                return Err(Stop::Return(value.unwrap_or(Value::Nothing)));
            }
            StatementKind::Let {
                pattern,
                value,
                otherwise,
                ..
            } => {
                if !self.bind(pattern, value)? {
                    self.optional_block(otherwise)?;
                    panic!("a `let` goes on without a match");
                }
            }
            StatementKind::Assign {
                place,
                operator,
                value,
            } => {
                let may_append = matches!(value.kind, ExprKind::Binary(BinaryOperator::Add, ..));
                let mut value = self.expr(value)?;
                let place = self.place(place)?;
                if let Some(operator) = operator {
                    value = binary(*operator, self.read(&place)?, value)?;
                    self.spend_on(&value)?;
                }
                self.write(&place, value)?;
                if operator.is_none() {
                    let before = self.count_replaced();
                    self.note_replaced(&place, &Reach::All);
                    if may_append && self.count_replaced() > before {
                        return Err(Stop::Unspecified(
                            "`xs = xs + ys` with a `var` name for a part of `xs`",
                        ));
                    }
                }
            }
            StatementKind::For { clause, body } => {
                self.each(clause, |this| {
                    loop_continues(this.block(body).map(|_| true))
                })?;
            }
            StatementKind::While { conditions, body } => {
                while loop_continues(self.guarded(conditions, body).map(|it| it.is_some()))? {}
            }
            StatementKind::Assert(written) => {
                let (condition, message) = written.parts();
                if !self.holds(Some(condition))? {
                    let message = self.optional(message)?.map(|it| it.to_text());
                    return Err(self.failed_assertion(message.as_deref()));
                }
            }
            StatementKind::Reply(message) => self.send(vec![self.sender.clone()], message)?,
            StatementKind::Send { to, message } => {
                let to = self.expr(to)?;
                self.send(vec![to], message)?;
            }
            StatementKind::Broadcast { to, message } => {
                let to = self.expr(to)?;
                self.send(to.elements(), message)?;
            }
            StatementKind::SetTimer { timer, delay } => {
                let mut timer = self.timer(timer)?;
                let delay = self.expr(delay)?.int();
                if delay < 0 {
                    return Err(ErrorCode::BadDelay.into());
                }
                timer.deadline = self.now.checked_add(delay).ok_or(ErrorCode::Overflow)?;
                self.world.timers.retain(|it| !it.is(&timer));
                self.world.timers.push(timer);
            }
            StatementKind::SetTimerAt { timer, time } => {
                let mut timer = self.timer(timer)?;
                timer.deadline = self.expr(time)?.int().max(self.now);
                self.world.timers.retain(|it| !it.is(&timer));
                self.world.timers.push(timer);
            }
            StatementKind::CancelTimer(timer) => {
                let timer = self.timer(timer)?;
                self.world.timers.retain(|it| !it.is(&timer));
            }
            StatementKind::Error => panic!("the tree has an error"),
        }
        Ok(Value::Nothing)
    }

    /// Evaluates a timer's key.
    fn timer(&mut self, timer: &'p TimerName) -> Result<Timer> {
        Ok(Timer {
            name: timer.name.text.rsplit('.').next().unwrap().to_string(),
            key: self.optional(timer.key.as_ref())?,
            deadline: 0,
            has_failed: false,
        })
    }

    fn send(&mut self, receivers: Vec<Value>, message: &'p Expr) -> Result<()> {
        let message = self.expr(message)?;
        self.spend(receivers.len() * message.encode().len() / 8)?;
        let outputs = receivers.into_iter().map(|to| (to, message.clone()));
        self.world.outputs.extend(outputs);
        Ok(())
    }

    pub(super) fn failed_assertion(&mut self, message: Option<&str>) -> Stop {
        self.reason = Some(message.unwrap_or(ErrorCode::Assertion.text()).to_string());
        ErrorCode::Assertion.into()
    }

    pub(super) fn attempt(&mut self, attempt: &'p Attempt) -> Result {
        let before = (self.world.clone(), self.locals.clone());
        self.reason = None;
        let (value, reason) = match self.block(&attempt.body) {
            Err(Stop::Error(ErrorCode::Assertion)) => (None, self.reason.take()),
            Err(Stop::Error(code)) => (None, Some(code.text().to_string())),
            Err(Stop::Fail(reason)) if attempt.reason.is_some() => (
                None,
                Some(reason.map_or("failed".into(), |it| it.to_text())),
            ),
            Err(Stop::Fail(value)) => (value, None),
            other => return other,
        };
        (self.world, self.locals) = before;
        self.scoped(|this| {
            if let Some(name) = &attempt.reason {
                let reason = reason.ok_or(Stop::Unspecified(
                    "the reason of a failure in `std.decimal`",
                ))?;
                let kept = &reason[..reason.floor_char_boundary(400)];
                this.locals
                    .push((&name.text, Local::Value(Value::text(kept))));
            }
            value.map_or_else(|| this.optional_block(&attempt.otherwise), Ok)
        })
    }
}
