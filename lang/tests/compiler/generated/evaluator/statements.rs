//! Blocks and statements.

use std::collections::BTreeMap;

use pasc_lang::ast::*;

use super::process::{Error, Evaluator, Flow, Result, Waiting};
use crate::generated::data::values::V;

impl Evaluator<'_> {
    /// The value of a block, if it ends with one.
    pub(crate) fn block(&mut self, block: &Block) -> Result<Option<V>> {
        self.scopes.push(BTreeMap::new());
        let result = self.statements(&block.statements);
        self.scopes.pop();
        result
    }

    pub(super) fn statements(&mut self, statements: &[Statement]) -> Result<Option<V>> {
        let mut last = None;
        for statement in statements {
            last = self.statement(statement)?;
        }
        Ok(last)
    }

    pub(crate) fn bind(&mut self, name: &str, value: V) {
        if name != "_"
            && let Some(scope) = self.scopes.last_mut()
        {
            scope.insert(name.to_string(), value);
        }
    }

    pub(super) fn statement(&mut self, statement: &Statement) -> Result<Option<V>> {
        self.spend(1)?;
        match &statement.kind {
            StatementKind::Let {
                pattern,
                ty,
                value,
                otherwise,
                ..
            } => {
                let mut value = self.expr(value)?;
                if let Some(ty) = ty {
                    value = self.coerced(value, ty);
                }
                if !self.takes(pattern, &value)? {
                    let Some(otherwise) = otherwise else {
                        panic!("the pattern does not take all")
                    };
                    self.block(otherwise)?;
                    panic!("the block does not leave");
                }
            }
            StatementKind::Assign {
                place,
                operator,
                value,
            } => {
                let value = self.expr(value)?;
                let place = self.place(place)?;
                let value = match operator {
                    None => value,
                    Some(operator) => {
                        let old = self.at(&place, false)?.clone();
                        self.arithmetic(*operator, old, value)?
                    }
                };
                *self.at(&place, operator.is_none())? = value;
            }
            StatementKind::Expr(value) | StatementKind::Value(value) => {
                return self.value_if_any(value);
            }
            StatementKind::If(value) => return self.if_value(value),
            StatementKind::Match(value) => return self.match_value(value),
            StatementKind::Attempt(value) => return self.attempt(value),
            StatementKind::Fail(value) => return self.fail(value.as_ref()),
            StatementKind::For { clause, body } => {
                let ended = self.each(clause, |evaluator| match evaluator.block(body) {
                    Ok(_) | Err(Flow::Continue) => Ok(()),
                    Err(flow) => Err(flow),
                });
                if !matches!(ended, Err(Flow::Break)) {
                    ended?;
                }
            }
            StatementKind::While { conditions, body } => loop {
                self.spend(1)?;
                self.scopes.push(BTreeMap::new());
                let result = match self.hold(conditions) {
                    Ok(true) => self.block(body).map(|_| true),
                    other => other,
                };
                self.scopes.pop();
                match result {
                    Ok(true) | Err(Flow::Continue) => {}
                    Ok(false) | Err(Flow::Break) => break,
                    Err(flow) => return Err(flow),
                }
            },
            StatementKind::Break => return Err(Flow::Break),
            StatementKind::Continue => return Err(Flow::Continue),
            StatementKind::Return(value) => {
                let value = value.as_ref().map(|value| self.expr(value)).transpose()?;
                return Err(Flow::Return(value));
            }
            StatementKind::Assert(condition) => {
                if !self.condition(condition)? {
                    return Err(Flow::Error(Error::Assertion));
                }
            }
            StatementKind::Send { to, message } => {
                let to = self.expr(to)?;
                self.send(&to, message)?;
            }
            StatementKind::Reply(message) => {
                let to = V::Address(self.sender.clone());
                self.send(&to, message)?;
            }
            StatementKind::Broadcast { to, message } => {
                let (V::List(all) | V::Set(all)) = self.expr(to)? else {
                    panic!("no list")
                };
                let (name, value) = self.message(message)?;
                for to in all {
                    self.outputs.push((to.shown(), name.clone(), value.clone()));
                }
            }
            StatementKind::SetTimer { timer, delay } => {
                let key = self.timer_key(timer)?;
                let V::Duration(delay) = self.expr(delay)? else {
                    panic!("no delay")
                };
                if delay < 0 {
                    return Err(Flow::Error(Error::BadDelay));
                }
                self.cancel(&timer.name.text, key.as_ref());
                self.world.generation += 1;
                self.world.waiting.push(Waiting {
                    name: timer.name.text.clone(),
                    key,
                    deadline: self
                        .now
                        .checked_add(delay)
                        .ok_or(Flow::Error(Error::Overflow))?,
                    generation: self.world.generation,
                });
            }
            StatementKind::CancelTimer(timer) => {
                let key = self.timer_key(timer)?;
                self.cancel(&timer.name.text, key.as_ref());
            }
            StatementKind::Error => panic!("an error in the tree"),
        }
        Ok(None)
    }

    pub(super) fn timer_key(&mut self, timer: &TimerName) -> Result<Option<V>> {
        timer.key.as_ref().map(|key| self.expr(key)).transpose()
    }

    pub(super) fn cancel(&mut self, name: &str, key: Option<&V>) {
        let same = |found: &Option<V>| match (found, key) {
            (Some(found), Some(key)) => found.same(key),
            _ => true,
        };
        self.world
            .waiting
            .retain(|timer| timer.name != name || !same(&timer.key));
    }

    pub(super) fn send(&mut self, to: &V, message: &Expr) -> Result<()> {
        let (name, value) = self.message(message)?;
        self.outputs.push((to.shown(), name, value));
        Ok(())
    }

    /// The name of a message and its value.
    fn message(&mut self, message: &Expr) -> Result<(String, V)> {
        let name = match &message.kind {
            ExprKind::Literal(literal) => &literal.name,
            ExprKind::Update(Some(name), ..) => name,
            other => panic!("{other:?} does not name a message"),
        };
        Ok((name.text.clone(), self.expr(message)?))
    }

    /// All is copied before, and back after a failure. What was spent stays spent.
    pub(crate) fn attempt(&mut self, attempt: &Attempt) -> Result<Option<V>> {
        let world = self.world.clone();
        let (scopes, passed) = (self.scopes.clone(), self.passed.clone());
        let (module, sent) = (self.module.clone(), self.outputs.len());
        let given = match self.block(&attempt.body) {
            Err(Flow::Error(_)) => None,
            Err(Flow::Fail(value)) => value,
            other => return other,
        };
        self.world = world;
        (self.scopes, self.passed) = (scopes, passed);
        self.module = module;
        self.outputs.truncate(sent);
        match (given, &attempt.otherwise) {
            (None, Some(otherwise)) => self.block(otherwise),
            (given, _) => Ok(given),
        }
    }

    pub(crate) fn fail(&mut self, value: Option<&Expr>) -> Result<Option<V>> {
        let value = value.map(|value| self.expr(value)).transpose()?;
        Err(Flow::Fail(value))
    }
}
