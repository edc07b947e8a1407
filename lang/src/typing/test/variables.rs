//! The variables of a test, and the steps that declare and change them.

use pasc_vm::types::TypeId;

use super::probes::Draft;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::script::{Action, Assignment};
use crate::typed::*;
use crate::typing::checker::Checker;

/// A variable of a test.
pub(super) enum Variable<'t> {
    /// It depends on neither the state nor a `var`, so each probe that uses it computes it again. It need not fit into a message.
    Computed(&'t ast::TestLet),
    /// The runner holds its value.
    Held {
        name: ast::Name,
        ty: TypeId,
        changeable: bool,
    },
    /// It has an error, which was reported.
    Wrong,
}

impl Variable<'_> {
    /// A held variable that cannot be changed.
    pub(super) fn held(name: ast::Name, ty: TypeId) -> Self {
        Variable::Held {
            name,
            ty,
            changeable: false,
        }
    }

    /// Adds the variable of a checked step, and returns the step's action.
    pub(super) fn add(
        variables: &mut Vec<Self>,
        checked: Option<(Self, Action)>,
    ) -> Option<Action> {
        let (variable, action) = checked.unzip();
        variables.push(variable.unwrap_or(Variable::Wrong));
        action
    }
}

impl Checker<'_> {
    /// Declares the local for a variable in one probe, which need not use it.
    pub(super) fn declare_variable(
        &mut self,
        name: &ast::Name,
        ty: TypeId,
        changeable: bool,
    ) -> Option<LocalId> {
        let local = self.declare(name, Some(ty), changeable)?;
        self.scope.locals[local.0].used = true;
        Some(local)
    }

    pub(super) fn let_value(&mut self, declared: &ast::TestLet) -> Option<Expr> {
        let ty = match &declared.ty {
            Some(ty) => Some(self.names.ty(ty)?),
            None => None,
        };
        self.expr_expecting(&declared.value, ty)
    }

    pub(super) fn let_step<'t>(
        &mut self,
        declared: &'t ast::TestLet,
        variables: &[Variable],
        span: Span,
    ) -> Option<(Variable<'t>, Action)> {
        let name = &declared.name;
        let held = |ty| Variable::Held {
            name: name.clone(),
            ty,
            changeable: declared.changeable,
        };
        if self.called_setup(&declared.value).is_some() {
            let (action, ty) = self.call_step(&declared.value, Some(declared), variables)?;
            return Some((held(ty?), action));
        }
        let mut draft = self.begin_probe(variables, span)?;
        let value = self.let_value(declared)?;
        self.declare_variable(name, value.ty, declared.changeable);
        let mut stateful_calls = self.tests.calls.stateful.iter();
        let can_change = declared.changeable
            || self.scope.effects.reads
            || stateful_calls.any(|call| span.to(*call) == span)
            || draft.uses_var(&value, &self.scope);
        if !can_change {
            let action = self.evaluate(name, value, draft, span)?;
            return Some((Variable::Computed(declared), action));
        }
        let variable = held(value.ty);
        let kept = (name.text != "_").then(|| name.text.clone());
        let mut values = Vec::new();
        if kept.is_some() {
            values.push(value);
        } else {
            draft.statements.push(dropped(value));
        }
        let (probe, changed) = self.end_with_changes("let", draft, values)?;
        let assignment = Assignment {
            probe,
            declared: kept,
            changed,
        };
        Some((variable, Action::Assign(assignment)))
    }

    /// The step of a [`Variable::Computed`], which only finds out whether the value has an error.
    fn evaluate(
        &mut self,
        name: &ast::Name,
        value: Expr,
        mut draft: Draft,
        span: Span,
    ) -> Option<Action> {
        self.tests.stateless.push(span);
        let mut refused = self.tests.calls.refused.iter();
        if let Some((_, reason)) = refused.find(|(call, _)| span.to(*call) == span) {
            // The functions count as used.
            self.functions.calls.append(&mut self.scope.calls);
            return Some(Action::Refuse(reason.clone()));
        }
        draft.statements.push(dropped(value));
        let succeeded = Expr::new(ExprKind::Bool(true), self.names.basic.bool, span);
        let probe = self.end_probe("let", draft, Some(succeeded))?;
        Some(Action::Evaluate(name.text.clone(), probe))
    }

    /// An assignment or a call.
    pub(super) fn statement_step(
        &mut self,
        title: &str,
        statement: &ast::Statement,
        mut draft: Draft,
    ) -> Option<Action> {
        self.statement(statement, &mut draft.statements)?;
        let (probe, changed) = self.end_with_changes(title, draft, Vec::new())?;
        Some(Action::Assign(Assignment {
            probe,
            declared: None,
            changed,
        }))
    }
}

fn dropped(value: Expr) -> Statement {
    Statement {
        span: value.span,
        kind: StatementKind::Expr(value),
    }
}
