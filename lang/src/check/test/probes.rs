//! The code that computes the values of a test, with the test's variables in scope.

use pasc_vm::program::MessageId;
use pasc_vm::types::{Field, Type, TypeId};

use crate::check::checker::Checker;
use crate::check::scope::{Region, Scope};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::script::ProbeId;
use crate::typed::*;

/// A variable of a test.
pub(super) enum Variable<'t> {
    /// It does not depend on the state, so each probe computes it again.
    Computed(&'t ast::TestLet),
    /// The runner holds its value.
    Held(ast::Name, TypeId),
    /// It has an error, which was reported.
    Wrong,
}

/// A probe whose scope is open.
pub(super) struct Draft {
    pub(super) statements: Vec<Statement>,
    /// The variable and the type of the message with the held variables.
    pub(super) input: Option<(LocalId, TypeId)>,
    pub(super) span: Span,
}

impl Checker<'_> {
    pub(super) fn begin_probe(&mut self, variables: &[Variable], span: Span) -> Option<Draft> {
        self.scope = Scope::new(Region::Initial);
        let held = Vec::from_iter(variables.iter().filter_map(|it| match it {
            Variable::Held(name, ty) => Some((name.text.clone(), *ty)),
            _ => None,
        }));
        let mut draft = Draft {
            statements: Vec::new(),
            input: None,
            span,
        };
        if !held.is_empty() {
            // Each probe handles a message of its own.
            let ty =
                self.hidden_record(&format!("step {}", self.tests.probes.len()), held, span)?;
            draft.input = Some((self.declare_hidden("step", ty, span)?, ty));
        }
        let mut fields = 0..;
        for variable in variables {
            let (name, value) = match variable {
                Variable::Computed(it) => (&it.name, self.let_value(it)?),
                Variable::Held(name, ty) => {
                    let (local, record) = draft.input?;
                    let field =
                        ExprKind::Field(Expr::local(local, record, span).into(), fields.next()?);
                    (name, Expr::new(field, *ty, name.span))
                }
                Variable::Wrong => return None,
            };
            if let Some(local) = self.declare(name, Some(value.ty), false) {
                self.scope.locals[local.0].used = true;
                let (kind, span) = (StatementKind::Let { local, value }, name.span);
                draft.statements.push(Statement { kind, span });
            }
        }
        self.scope.region = Region::Observer;
        Some(draft)
    }

    pub(super) fn let_value(&mut self, declared: &ast::TestLet) -> Option<Expr> {
        let ty = match &declared.ty {
            Some(ty) => Some(self.names.ty(ty)?),
            None => None,
        };
        self.expr_expecting(&declared.value, ty)
    }

    /// Ends a probe. Only one without an input can have a result.
    pub(super) fn end_probe(
        &mut self,
        title: &str,
        draft: Draft,
        result: Option<Expr>,
    ) -> Option<ProbeId> {
        let block = Block {
            statements: draft.statements,
            value: result.map(Box::new),
        };
        let (title, body) = (title.to_string(), self.finish(Some(block), draft.span)?);
        let probe = match draft.input {
            None => TestProbe::Plain(Probe { title, body }),
            Some((_, record)) => TestProbe::WithVariables(Handler {
                name: title,
                event: Event::Message(self.hidden_message(record)),
                binding: draft.input,
                guard: None,
                body,
            }),
        };
        self.tests.probes.push(probe);
        Some(ProbeId(self.tests.probes.len() as u32 - 1))
    }

    /// Ends a probe that gives these values.
    pub(super) fn end_with_values(
        &mut self,
        title: &str,
        mut draft: Draft,
        values: Vec<Expr>,
    ) -> Option<ProbeId> {
        draft.statements.push(self.give(values, draft.span)?);
        self.end_probe(title, draft, None)
    }

    /// A probe that gives one value.
    pub(super) fn value_probe(
        &mut self,
        title: &str,
        value: &ast::Expr,
        ty: TypeId,
        variables: &[Variable],
    ) -> Option<ProbeId> {
        let draft = self.begin_probe(variables, value.span)?;
        let value = self.expr_of(value, ty)?;
        self.end_with_values(title, draft, vec![value])
    }

    /// Code that gives values to the runner.
    pub(super) fn give(&mut self, values: Vec<Expr>, span: Span) -> Option<Statement> {
        // Different types can have the same fingerprint, so their numbers go into the names.
        let fields = values
            .iter()
            .enumerate()
            .map(|(index, it)| (format!("{index} {}", it.ty.0), it.ty));
        let record = self.hidden_record("test values", fields.collect(), span)?;
        let message = MessageLiteral {
            before: Vec::new(),
            message: self.hidden_message(record),
            record,
            fields: values.into_iter().map(Some).collect(),
            span,
        };
        Some(self.send_to_self(message, span))
    }

    pub(super) fn send_to_self(&self, message: MessageLiteral, span: Span) -> Statement {
        let to = Expr::new(ExprKind::SelfAddress, self.names.basic.address, span);
        let kind = StatementKind::Send { to, message };
        Statement { kind, span }
    }

    pub(super) fn hidden_record(
        &mut self,
        name: &str,
        fields: Vec<(String, TypeId)>,
        span: Span,
    ) -> Option<TypeId> {
        let fields = fields.into_iter().map(|(name, ty)| Field { name, ty });
        let (name, fields) = (name.to_string(), fields.collect());
        self.names.intern(Type::Record { name, fields }, span)
    }

    fn hidden_message(&mut self, record: TypeId) -> MessageId {
        let known = &mut self.tests.messages;
        let index = known
            .iter()
            .position(|it| *it == record)
            .unwrap_or_else(|| {
                known.push(record);
                known.len() - 1
            });
        MessageId((self.names.messages.len() + index) as u32)
    }
}
