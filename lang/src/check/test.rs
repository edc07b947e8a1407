//! Tests.

use pasc_vm::Value;
use pasc_vm::program::MessageId;

use super::checker::{Checker, all};
use super::modules::unqualified;
use super::scope::{Region, Scope};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    pub(super) fn test(&mut self, test: &ast::Test, span: Span) -> Option<Test> {
        let mut with: Vec<Option<(String, Value)>> = Vec::new();
        let mut own = None;
        for (index, (name, value)) in test.with.iter().enumerate() {
            self.given_once(name, &test.with[..index]);
            if name.text == "self" {
                own = Some(self.address_constant(value)?);
            } else if let Some(setting) = self.old_setting(test, name, value) {
                with.push(setting);
            } else {
                with.push(self.setting(name, value));
            }
        }
        let mut steps = Vec::new();
        let mut lets: Vec<&ast::TestLet> = Vec::new();
        for step in &test.steps {
            if let ast::StepKind::Let(value) = &step.kind {
                lets.push(value);
                // Its errors are reported even if nothing uses it.
                steps.extend(self.begin_probe(&lets).is_none().then_some(None));
            } else {
                steps.push(self.step(step, &lets));
            }
        }
        Some(Test {
            title: test.title.clone(),
            span,
            with: all(with)?,
            own,
            steps: all(steps)?,
        })
    }

    /// `with` gives no name a second value.
    fn given_once(&mut self, name: &ast::Name, before: &[(ast::Name, ast::Expr)]) {
        if let Some((first, _)) = before
            .iter()
            .find(|(first, _)| unqualified(&first.text) == unqualified(&name.text))
        {
            let message = format!("`{}` is set twice", name.text);
            self.report(
                Diagnostic::new(&codes::GIVEN_TWICE, name.span, message)
                    .label(first.span, "first set here"),
            );
        }
    }

    /// A value that `with` gives to a parameter.
    fn setting(&mut self, name: &ast::Name, value: &ast::Expr) -> Option<(String, Value)> {
        // As on the command line, the module can be left out.
        let param = self.names.params.get(name.text.as_str());
        let Some(param) = param.or_else(|| Some(self.param_named(&name.text)?.1)) else {
            let hint = self
                .names
                .near(&name.text, self.names.params.keys().copied());
            let message = format!("there is no parameter `{}`", name.text);
            return self.reject(
                Diagnostic::new(&codes::UNKNOWN_PARAMETER, name.span, message).maybe_hint(hint),
            );
        };
        let (declared, ty) = (&param.declared.name, param.ty);
        self.note_use(&name.text, name.span, declared.span);
        Some((declared.text.clone(), self.constant(value, ty)?))
    }

    /// Begins the scope of something that a test computes. Its `let`s are computed anew each time, which
    /// gives the same values, as they see nothing that changes.
    fn begin_probe(&mut self, lets: &[&ast::TestLet]) -> Option<Vec<Statement>> {
        self.scope = Scope::new(Region::Initial);
        let mut statements = Vec::new();
        for ast::TestLet { name, ty, value } in lets {
            let ty = match ty {
                Some(ty) => Some(self.names.ty(ty)?),
                None => None,
            };
            let value = self.expr_expecting(value, ty)?;
            let Some(local) = self.declare(name, Some(value.ty), false) else {
                continue;
            };
            self.scope.locals[local.0].used = true;
            let span = name.span;
            let kind = StatementKind::Let { local, value };
            statements.push(Statement { kind, span });
        }
        self.scope.region = Region::Observer;
        Some(statements)
    }

    fn step(&mut self, step: &ast::Step, lets: &[&ast::TestLet]) -> Option<Step> {
        let span = step.span;
        let kind = match &step.kind {
            ast::StepKind::Start => StepKind::Start,
            ast::StepKind::Send { message, from } => {
                let sent = self.probe_message(message, false, lets, span);
                let from = self.test_address(from, lets);
                StepKind::Send {
                    probe: sent?.1,
                    from: from?,
                }
            }
            ast::StepKind::Expect { message, to } => {
                StepKind::Expect(self.expected(message, to.as_ref(), lets, span)?)
            }
            ast::StepKind::ExpectUnordered(messages) => {
                let messages = messages.iter();
                let messages = messages
                    .map(|(message, to)| self.expected(message, to.as_ref(), lets, span))
                    .collect();
                StepKind::ExpectUnordered(all(messages)?)
            }
            ast::StepKind::Let(_) => return None,
            ast::StepKind::Advance(delay) => {
                let duration = self.names.basic.duration;
                let Value::Duration(micros) = self.constant(delay, Some(duration))? else {
                    return None;
                };
                let Ok(micros) = u64::try_from(micros) else {
                    let message = "`advance` needs a duration that is not negative";
                    return self.reject(Diagnostic::new(
                        &codes::CONSTANT_FAILS,
                        delay.span,
                        message,
                    ));
                };
                StepKind::Advance { micros }
            }
            ast::StepKind::ExpectNothing => StepKind::ExpectNothing,
            ast::StepKind::Assert(condition) => {
                let statements = self.begin_probe(lets)?;
                let bool = self.names.basic.bool;
                let value = self.expr_of(condition, bool).map(Box::new);
                let block = value.map(|value| Block {
                    statements,
                    value: Some(value),
                });
                let body = self.finish(block, condition.span)?;
                StepKind::Assert {
                    probe: Probe {
                        title: "assert".to_string(),
                        body,
                    },
                }
            }
            ast::StepKind::Error => return None,
        };
        Some(Step { span, kind })
    }

    fn expected(
        &mut self,
        message: &ast::Literal,
        to: Option<&ast::Expr>,
        lets: &[&ast::TestLet],
        span: Span,
    ) -> Option<Expected> {
        let expected = self.probe_message(message, true, lets, span);
        let to = match to {
            Some(to) => Some(self.test_address(to, lets)?),
            None => None,
        };
        let (message, probe, fields) = expected?;
        Some(Expected {
            message,
            probe: (!fields.is_empty()).then_some(probe),
            fields,
            to,
        })
    }

    /// An address in a test: a constant, or the name of a `let` that is one.
    fn test_address(&mut self, value: &ast::Expr, lets: &[&ast::TestLet]) -> Option<String> {
        let named = match &value.kind {
            ast::ExprKind::Name(name) => lets.iter().find(|it| it.name.text == *name),
            _ => None,
        };
        if let Some(named) = named {
            self.note_use(&named.name.text, value.span, named.name.span);
        }
        self.address_constant(named.map_or(value, |named| &named.value))
    }

    /// Code that sends the message to the process itself, and the numbers of the
    /// fields that it gives.
    fn probe_message(
        &mut self,
        literal: &ast::Literal,
        partial: bool,
        lets: &[&ast::TestLet],
        span: Span,
    ) -> Option<(MessageId, Probe, Vec<usize>)> {
        let mut statements = self.begin_probe(lets)?;
        let message = self.message_literal(literal, partial);
        let message = message?;
        let given = message
            .fields
            .iter()
            .enumerate()
            .filter(|(_, field)| field.is_some());
        let (id, fields) = (message.message, given.map(|(index, _)| index).collect());
        let to = Expr::new(ExprKind::SelfAddress, self.names.basic.address, span);
        let send = Statement {
            kind: StatementKind::Send { to, message },
            span,
        };
        statements.push(send);
        let block = Block::new(statements);
        let body = self.finish(Some(block), span)?;
        Some((
            id,
            Probe {
                title: literal.name.text.clone(),
                body,
            },
            fields,
        ))
    }

    fn address_constant(&mut self, value: &ast::Expr) -> Option<String> {
        let address = self.names.basic.address;
        match self.constant(value, Some(address))? {
            Value::Address(text) => Some(text),
            _ => None,
        }
    }
}
