//! The steps of tests and setups.

use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::natives::Native;

use super::variables::Variable;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{self, StepKind};
use crate::typed::script::{Action, Expected, Operand, Step};
use crate::typing::checker::{Checker, all};

impl Checker<'_> {
    /// Checks steps, and adds the variables that they declare.
    pub(super) fn steps<'t>(
        &mut self,
        steps: &'t [ast::Step],
        variables: &mut Vec<Variable<'t>>,
    ) -> Option<Vec<Step>> {
        let checked = steps.iter().map(|step| {
            let span = step.span;
            let action = self.step(&step.kind, variables, span)?;
            Some(Step { span, action })
        });
        all(checked.collect())
    }

    fn step<'t>(
        &mut self,
        step: &'t StepKind,
        variables: &mut Vec<Variable<'t>>,
        span: Span,
    ) -> Option<Action> {
        Some(match step {
            StepKind::Start => Action::Start,
            StepKind::End if self.names.end.is_none() => {
                let message = "the step `end` runs `on end`, which this program does not have";
                return self.reject(Diagnostic::new(&codes::UNKNOWN_NAME, span, message));
            }
            StepKind::End => Action::End,
            StepKind::Send { message, from } => {
                let sent = self.addressed((message, Some(from)), false, variables, span)?;
                Action::Send(sent.probe?, sent.to?)
            }
            StepKind::Expect { message, to } => Action::Expect(
                self.addressed((message, to.as_ref()), true, variables, span)?,
                None,
            ),
            StepKind::ExpectUnordered(messages) => {
                let messages = messages.iter().map(|(message, to)| {
                    self.addressed((message, to.as_ref()), true, variables, span)
                });
                Action::ExpectUnordered(all(messages.collect())?)
            }
            StepKind::ExpectNothing => Action::ExpectNothing,
            StepKind::SkipAll => Action::SkipAll,
            StepKind::Skip(message, to) => {
                Action::Skip(self.addressed((message, to.as_ref()), true, variables, span)?)
            }
            StepKind::SkipUntil(message, to) => {
                Action::SkipUntil(self.addressed((message, to.as_ref()), true, variables, span)?)
            }
            StepKind::Advance(delay) => Action::Advance(self.delay(delay, variables)?),
            StepKind::Assert(it) => Action::Assert(self.assert_step(it, variables)?),
            StepKind::ExpectError { code, text, .. } => {
                let known = ErrorCode::ALL
                    .iter()
                    .copied()
                    .find(|it| code.as_ref().is_some_and(|code| it.code() == code.text));
                if let (None, Some(code)) = (known, code) {
                    let message = format!("there is no runtime error `{}`", code.text);
                    let hint = "write a code such as `R03`, or a part of the error in quotes";
                    return self.reject(
                        Diagnostic::new(&codes::UNKNOWN_NAME, code.span, message).hint(hint),
                    );
                }
                Action::ExpectError(known, text.to_string())
            }
            StepKind::For(clause, body) => self.for_step(clause, body, variables, span)?,
            StepKind::If(branches, otherwise) => self.if_step(branches, otherwise, variables)?,
            StepKind::Call(call) => self.call_as_step(call, variables)?,
            StepKind::Return(_) => {
                let message = "only a setup with a result type, such as `-> int`, can `return`, and only in its last step";
                return self.reject(Diagnostic::new(&codes::MISMATCH, span, message));
            }
            StepKind::Let(declared) => {
                let checked = self.let_step(declared, variables, span);
                Variable::add(variables, checked)?
            }
            StepKind::Bind {
                changeable,
                name,
                message,
                to,
            } => {
                let expected = self.addressed((message, to.as_ref()), true, variables, span);
                let checked = expected.and_then(|expected| {
                    let variable = Variable::Held {
                        name: name.clone(),
                        ty: self.message(&message.name)?.1?,
                        changeable: *changeable,
                    };
                    Some((variable, Action::Expect(expected, Some(name.text.clone()))))
                });
                Variable::add(variables, checked)?
            }
            StepKind::Assign(statement) => {
                let draft = self.begin_probe(variables, span)?;
                self.statement_step("assignment", statement, draft)?
            }
            StepKind::Error => return None,
        })
    }

    /// A step that is only a call.
    fn call_as_step(&mut self, call: &ast::Expr, variables: &[Variable]) -> Option<Action> {
        if let Some(values) = self.debugged(call) {
            let mut draft = self.begin_probe(variables, call.span)?;
            self.debug(values, call.span, &mut draft.statements)?;
            return Some(Action::Debug(self.end_probe("debug", draft, None)?));
        }
        if self.called_setup(call).is_some() {
            return Some(self.call_step(call, None, variables)?.0);
        }
        let draft = self.begin_probe(variables, call.span)?;
        if let Some(name) = self.unknown_callee(call) {
            return self.unknown_setup(name);
        }
        let statement = ast::Statement {
            kind: ast::StatementKind::Expr(call.clone()),
            span: call.span,
            depth: call.depth,
        };
        self.statement_step("call", &statement, draft)
    }

    /// The name in a call, unless it stands for a declared function or a method.
    fn unknown_callee<'e>(&self, call: &'e ast::Expr) -> Option<&'e ast::Name> {
        let (name, function) = match &call.kind {
            ast::ExprKind::Call(name, _) => (
                name,
                self.names.function(&self.functions.module, &name.text),
            ),
            ast::ExprKind::Method(base, name, _) => {
                let (_, module) = self.module_before(base)?;
                (name, self.names.function(module, &name.text))
            }
            _ => return None,
        };
        function.is_none().then_some(name)
    }

    /// A message with its sender or receiver. A partial one may leave out fields.
    fn addressed(
        &mut self,
        (literal, address): (&ast::Literal, Option<&ast::Expr>),
        is_partial: bool,
        variables: &[Variable],
        span: Span,
    ) -> Option<Expected> {
        let mut draft = self.begin_probe(variables, span)?;
        let expected = self.message_literal(literal, is_partial).and_then(|sent| {
            let (message, fields) = (
                sent.message,
                Vec::from_iter((0..sent.fields.len()).filter(|it| sent.fields[*it].is_some())),
            );
            draft.statements.push(self.send_to_self(sent, span));
            let probe = self.end_probe(&literal.name.text, draft, None)?;
            let is_needed = !is_partial || !fields.is_empty();
            if !is_needed {
                self.tests.truncate_probes(probe.0 as usize);
            }
            Some(Expected {
                message,
                probe: is_needed.then_some(probe),
                fields,
                to: None,
            })
        });
        let to = match address {
            Some(address) => Some(self.test_address(address, variables)?),
            None => None,
        };
        Some(Expected { to, ..expected? })
    }

    fn test_address(
        &mut self,
        written: &ast::Expr,
        variables: &[Variable],
    ) -> Option<Operand<String>> {
        let (basic, span) = (self.names.basic, written.span);
        let named = variables.iter().find_map(|it| match (it, &written.kind) {
            (Variable::Computed(it), ast::ExprKind::Name(name)) if it.name.text == *name => {
                Some(it)
            }
            _ => None,
        });
        if let Some(named) = named {
            self.note_use(&named.name.text, span, named.name.span);
        }
        let reported = self.names.diagnostics.len();
        let constant = self.address_constant(named.map_or(written, |it| &it.value));
        if constant.is_some() {
            return constant.map(Operand::Constant);
        }
        self.names.diagnostics.truncate(reported);
        let draft = self.begin_probe(variables, span)?;
        let mut value = self.expr(written, Some(basic.address))?;
        // In `for who in ["ann", "bob"]`, the names are text.
        if value.ty == basic.text {
            value = self.native_expr(Native::ToAddress, vec![value], span);
        }
        self.same_type(basic.address, value.ty, span)?;
        self.end_with_values("address", draft, vec![value])
            .map(Operand::Computed)
    }

    fn delay(&mut self, delay: &ast::Expr, variables: &[Variable]) -> Option<Operand<u64>> {
        let (duration, reported) = (self.names.basic.duration, self.names.diagnostics.len());
        match self.constant(delay, Some(duration)) {
            Some(Value::Duration(micros @ 0..)) => Some(Operand::Constant(micros as u64)),
            Some(_) => {
                let message = "`advance` needs a duration that is not negative";
                self.reject(Diagnostic::new(&codes::CONSTANT_FAILS, delay.span, message))
            }
            None => {
                self.names.diagnostics.truncate(reported);
                self.value_probe("advance", delay, duration, variables)
                    .map(Operand::Computed)
            }
        }
    }
}
