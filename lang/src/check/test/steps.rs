//! The steps of tests, setups and their loops.

use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::natives::Native;
use pasc_vm::types::Type;

use super::probes::Variable;
use crate::check::checker::{Checker, all};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{self, StepKind};
use crate::typed::script::{Action, Expected, Operand, Step};
use crate::typed::*;

impl Checker<'_> {
    /// Checks steps, and adds the variables that they declare.
    pub(super) fn steps<'t>(
        &mut self,
        steps: &'t [ast::Step],
        variables: &mut Vec<Variable<'t>>,
    ) -> Option<Vec<Step>> {
        let mut checked = Vec::new();
        for &ast::Step {
            kind: ref step,
            span,
        } in steps
        {
            let declared = match step {
                StepKind::Let(it) => self.let_step(it, variables, span),
                StepKind::Bind(name, message, to) => {
                    self.bind_step(name, (message, to.as_ref()), variables, span)
                }
                _ => {
                    checked.push(
                        self.step(step, variables, span)
                            .map(|action| Step { span, action }),
                    );
                    continue;
                }
            };
            match declared {
                Some((variable, action)) => {
                    variables.push(variable);
                    checked.extend(action.map(|action| Some(Step { span, action })));
                }
                None => {
                    variables.push(Variable::Wrong);
                    checked.push(None);
                }
            }
        }
        all(checked)
    }

    fn step<'t>(
        &mut self,
        step: &'t StepKind,
        variables: &mut Vec<Variable<'t>>,
        span: Span,
    ) -> Option<Action> {
        Some(match step {
            StepKind::Start => Action::Start,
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
            StepKind::Call(call) => match self.debugged(call) {
                Some(values) => {
                    let mut draft = self.begin_probe(variables, span)?;
                    self.debug(values, span, &mut draft.statements)?;
                    Action::Debug(self.end_probe("debug", draft, None)?)
                }
                None => self.call_step(call, None, variables)?.0,
            },
            StepKind::Return(_) => {
                let message = "only a setup with a result type, such as `-> int`, can `return`, and only in its last step";
                return self.reject(Diagnostic::new(&codes::MISMATCH, span, message));
            }
            StepKind::Bind(..) | StepKind::Let(_) | StepKind::Error => return None,
        })
    }

    fn let_step<'t>(
        &mut self,
        declared: &'t ast::TestLet,
        variables: &[Variable],
        span: Span,
    ) -> Option<(Variable<'t>, Option<Action>)> {
        let ast::TestLet {
            name,
            value: written,
            ..
        } = declared;
        if self.called_setup(written).is_some() {
            let (action, ty) = self.call_step(written, Some(declared), variables)?;
            return Some((Variable::Held(name.clone(), ty?), Some(action)));
        }
        let draft = self.begin_probe(variables, span)?;
        let value = self.let_value(declared)?;
        if let Some(local) = self.declare(name, Some(value.ty), false) {
            self.scope.locals[local.0].used = true;
        }
        let mut stateful_calls = self.tests.stateful_calls.iter();
        if !self.scope.effects.reads && !stateful_calls.any(|it| span.to(*it) == span) {
            self.tests.stateless.push(span);
            return Some((Variable::Computed(declared), None));
        }
        let variable = Variable::Held(name.clone(), value.ty);
        let probe = self.end_with_values("let", draft, vec![value])?;
        Some((variable, Some(Action::Let(name.text.clone(), probe))))
    }

    fn bind_step<'t>(
        &mut self,
        name: &ast::Name,
        expected: (&ast::Literal, Option<&ast::Expr>),
        variables: &[Variable],
        span: Span,
    ) -> Option<(Variable<'t>, Option<Action>)> {
        let action = Action::Expect(
            self.addressed(expected, true, variables, span)?,
            Some(name.text.clone()),
        );
        Some((
            Variable::Held(name.clone(), self.message(&expected.0.name)?.1?),
            Some(action),
        ))
    }

    fn for_step<'t>(
        &mut self,
        clause: &ast::ForClause,
        body: &'t [ast::Step],
        variables: &mut Vec<Variable<'t>>,
        span: Span,
    ) -> Option<Action> {
        let draft = self.begin_probe(variables, span)?;
        let (outer, visible) = (variables.len(), self.scope.visible.len());
        let clause = self.clause(clause)?;
        // A list cannot hold records without fields.
        let mut fields = vec![("_".to_string(), self.names.basic.int)];
        let mut values = vec![self.number(0, span)];
        for local in self.scope.visible.split_off(visible) {
            let known = &mut self.scope.locals[local.0];
            known.used = true;
            if !known.is_hidden() {
                let (text, ty, span) = (known.name.clone(), known.ty?, known.span);
                fields.push((text.clone(), ty));
                values.push(Expr::local(local, ty, span));
                variables.push(Variable::Held(ast::Name { text, span }, ty));
            }
        }
        let element = self.hidden_record("test turn", fields, span)?;
        let item = Expr::new(ExprKind::Record(values), element, span).into();
        let list = self.names.intern(Type::List { element }, span)?;
        let turns = Expr::new(ExprKind::ListComprehension { item, clause }, list, span);
        let probe = self.end_with_values("for", draft, vec![turns]);
        let body = self.steps(body, variables);
        variables.truncate(outer);
        Some(Action::For(probe?, body?))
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
            let unused = self
                .tests
                .probes
                .pop_if(|_| is_partial && fields.is_empty());
            Some(Expected {
                message,
                probe: unused.is_none().then_some(probe),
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
