//! The code that computes the values of a test, with the test's variables in scope.
//!
//! A probe gets or computes only the variables that it uses, so one whose `let` failed does not affect other steps.

use std::collections::BTreeSet;

use pasc_vm::program::MessageId;
use pasc_vm::types::{Field, Type, TypeId};

use super::variables::Variable;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::script::ProbeId;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;
use crate::typing::checker::Checker;
use crate::typing::scope::{Region, Scope};

/// A probe whose scope is open.
pub(super) struct Draft {
    pub(super) statements: Vec<Statement>,
    /// The locals for the variables of the test, with their values unless the runner holds them.
    variables: Vec<(LocalId, Option<Expr>)>,
    /// The local for the message with the held variables.
    input: Option<LocalId>,
    /// Whether the runner gets the new values of the variables that the probe changes.
    gives_changes: bool,
    span: Span,
}

/// The locals that some code uses.
#[derive(Default)]
struct Uses {
    all: BTreeSet<usize>,
    changed: Vec<(LocalId, Span)>,
}

impl Visitor for Uses {
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Local(local) = expr.kind {
            self.all.insert(local.0);
        }
    }

    fn place(&mut self, place: &Place) {
        if let Root::Local(local) = place.root {
            self.all.insert(local.0);
            self.changed.push((local, place.span));
        }
    }
}

impl Draft {
    fn uses(&self, values: &[Expr]) -> Uses {
        let mut uses = Uses::default();
        for statement in &self.statements {
            walk::statement(&mut uses, statement);
        }
        for value in values {
            walk::expr(&mut uses, value);
        }
        let is_variable = |local| self.variables.iter().any(|variable| variable.0 == local);
        uses.changed.retain(|change| is_variable(change.0));
        uses
    }

    /// Drops the variables that neither the code nor the values of other variables use.
    fn keep_used(&mut self, mut uses: Uses) {
        for (local, value) in self.variables.iter().rev() {
            if let Some(value) = value
                && uses.all.contains(&local.0)
            {
                walk::expr(&mut uses, value);
            }
        }
        self.variables
            .retain(|(local, _)| uses.all.contains(&local.0));
    }

    /// Whether the value uses a variable of the test that later steps can change.
    pub(super) fn uses_var(&self, value: &Expr, scope: &Scope) -> bool {
        let uses = self.uses(std::slice::from_ref(value));
        let mut locals = self.variables.iter().map(|(local, _)| local.0);
        locals.any(|local| scope.locals[local].changeable && uses.all.contains(&local))
    }
}

impl Checker<'_> {
    pub(super) fn begin_probe(&mut self, variables: &[Variable], span: Span) -> Option<Draft> {
        self.begin_scope(Region::Initial);
        let mut draft = Draft {
            statements: Vec::new(),
            variables: Vec::new(),
            input: None,
            gives_changes: false,
            span,
        };
        if variables
            .iter()
            .any(|variable| matches!(variable, Variable::Held { .. }))
        {
            // It must be the first local. Its real type is known only at the end.
            draft.input = Some(self.declare_hidden("step", self.names.basic.int, span)?);
        }
        for variable in variables {
            let (local, value) = match variable {
                Variable::Computed(declared) => {
                    let value = self.let_value(declared)?;
                    let local = self.declare_variable(&declared.name, value.ty, false);
                    (local, Some(value))
                }
                Variable::Held {
                    name,
                    ty,
                    changeable,
                } => (self.declare_variable(name, *ty, *changeable), None),
                Variable::Wrong => return None,
            };
            draft.variables.extend(local.map(|local| (local, value)));
        }
        self.scope.region = Region::Observer;
        Some(draft)
    }

    /// Ends a probe. One that has an input gives its result as a value.
    pub(super) fn end_probe(
        &mut self,
        title: &str,
        mut draft: Draft,
        mut result: Option<Expr>,
    ) -> Option<ProbeId> {
        let uses = draft.uses(result.as_slice());
        if let (Some(&(local, span)), false) = (uses.changed.first(), draft.gives_changes) {
            let name = &self.scope.locals[local.0].name;
            let message = format!("this step cannot change `{name}`");
            let hint = "compute the value in a `let` before this step";
            return self.reject(Diagnostic::new(&codes::NO_EFFECTS, span, message).hint(hint));
        }
        draft.keep_used(uses);
        let locals = draft.variables.iter().map(|(local, _)| local.0);
        let used = Vec::from_iter(locals.map(|local| self.scope.locals[local].name.clone()));
        let binding = self.input(&mut draft)?;
        let mut statements = Vec::new();
        for (local, value) in draft.variables {
            let kind = StatementKind::Let {
                local,
                value: value?,
            };
            let span = self.scope.locals[local.0].span;
            statements.push(Statement { kind, span });
        }
        statements.extend(draft.statements);
        if let Some(result) = result.take_if(|_| binding.is_some()) {
            statements.push(self.give(vec![result], draft.span)?);
        }
        let block = Block {
            statements,
            value: result.map(Box::new),
        };
        let title = title.to_string();
        let body = self.finish(Some(block), draft.span)?;
        let probe = match binding {
            None => TestProbe::Plain(Probe { title, body }),
            Some((_, record)) => TestProbe::WithVariables(Handler {
                name: title,
                event: Event::Message(self.hidden_message(record)),
                binding,
                guard: None,
                body,
            }),
        };
        self.tests.probes.push(probe);
        self.tests.uses.push(used);
        Some(ProbeId(self.tests.probes.len() as u32 - 1))
    }

    /// The local and the type of the message with the held variables, if the probe has any. They get its fields as their values.
    fn input(&mut self, draft: &mut Draft) -> Option<Option<(LocalId, TypeId)>> {
        let held = draft.variables.iter_mut();
        let held = Vec::from_iter(held.filter(|(_, value)| value.is_none()));
        if held.is_empty() {
            return Some(None);
        }
        let fields = held.iter().map(|(local, _)| {
            let known = &self.scope.locals[local.0];
            Some((known.name.clone(), known.ty?))
        });
        let fields = fields.collect::<Option<_>>()?;
        // Each probe handles a message of its own.
        let name = format!("step {}", self.tests.probes.len());
        let record = self.hidden_record(&name, fields, draft.span)?;
        let input = draft.input?;
        self.scope.locals[input.0].ty = Some(record);
        for (index, (local, value)) in held.into_iter().enumerate() {
            let known = &self.scope.locals[local.0];
            let field = ExprKind::Field(Expr::local(input, record, draft.span).into(), index);
            *value = Some(Expr::new(field, known.ty?, known.span));
        }
        Some(Some((input, record)))
    }

    /// Ends a probe that gives these values, and then the variables that it changes. Returns their names too.
    pub(super) fn end_with_changes(
        &mut self,
        title: &str,
        mut draft: Draft,
        mut values: Vec<Expr>,
    ) -> Option<(ProbeId, Vec<String>)> {
        let changes = draft.uses(&values).changed;
        let mut names = Vec::new();
        for local in BTreeSet::from_iter(changes.iter().map(|(local, _)| local.0)) {
            let known = &self.scope.locals[local];
            names.push(known.name.clone());
            values.push(Expr::local(LocalId(local), known.ty?, draft.span));
        }
        draft.gives_changes = true;
        Some((self.end_with_values(title, draft, values)?, names))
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
        let first = self.names.messages.len() + usize::from(self.names.end.is_some());
        MessageId((first + index) as u32)
    }
}
