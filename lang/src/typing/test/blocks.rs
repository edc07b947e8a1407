//! The steps that contain other steps: `for` and `if`.

use pasc_vm::types::Type;

use super::variables::Variable;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::script::{Action, Branch, Step};
use crate::typed::*;
use crate::typing::checker::{Checker, all};
use crate::typing::pattern::lets;

/// The variables that the head of a block declares, with code that reads them.
type Bound = Vec<(ast::Name, Expr)>;

impl Checker<'_> {
    pub(super) fn for_step<'t>(
        &mut self,
        clause: &ast::ForClause,
        body: &'t [ast::Step],
        variables: &mut Vec<Variable<'t>>,
        span: Span,
    ) -> Option<Action> {
        let draft = self.begin_probe(variables, span)?;
        let visible = self.scope.visible.len();
        let clause = self.clause(clause)?;
        let bound = self.bound_since(visible)?;
        // A list cannot hold records without fields.
        let mut fields = vec![("_".to_string(), self.names.basic.int)];
        let mut values = vec![self.number(0, span)];
        for (name, value) in &bound {
            fields.push((name.text.clone(), value.ty));
            values.push(value.clone());
        }
        let element = self.hidden_record("test turn", fields, span)?;
        let item = Expr::new(ExprKind::Record(values), element, span).into();
        let list = self.names.intern(Type::List { element }, span)?;
        let turns = Expr::new(ExprKind::ListComprehension { item, clause }, list, span);
        let probe = self.end_with_values("for", draft, vec![turns]);
        let body = self.inner_steps(body, bound, variables);
        Some(Action::For(probe?, body?))
    }

    pub(super) fn if_step<'t>(
        &mut self,
        branches: &'t [ast::Branch],
        otherwise: &'t [ast::Step],
        variables: &mut Vec<Variable<'t>>,
    ) -> Option<Action> {
        let branches = branches
            .iter()
            .map(|branch| self.branch_step(branch, variables));
        let branches = all(branches.collect());
        let otherwise = self.inner_steps(otherwise, Vec::new(), variables);
        Some(Action::If(branches?, otherwise?))
    }

    fn branch_step<'t>(
        &mut self,
        branch: &'t ast::Branch,
        variables: &mut Vec<Variable<'t>>,
    ) -> Option<Branch> {
        let span = branch.head;
        let mut draft = self.begin_probe(variables, span)?;
        let visible = self.scope.visible.len();
        let mut parts = Vec::new();
        let conditions = branch.conditions.iter();
        let conditions = conditions.map(|condition| self.condition(condition, &mut parts));
        let conditions = all(conditions.collect())?;
        let bound = self.bound_since(visible)?;
        let values = bound.iter().map(|(_, value)| value.clone()).collect();
        let mut statements = Vec::from_iter(lets(parts));
        statements.push(self.give(values, span)?);
        let block = Block::new(statements);
        let kind = StatementKind::If {
            arms: vec![Arm { conditions, block }],
            otherwise: None,
        };
        draft.statements.push(Statement { kind, span });
        let probe = self.end_probe("if", draft, None);
        let names = bound.iter().map(|(name, _)| name.text.clone()).collect();
        let steps = self.inner_steps(&branch.steps, bound, variables);
        Some(Branch {
            span,
            probe: probe?,
            bound: names,
            steps: steps?,
        })
    }

    /// Ends the scope of the locals that were declared after the first `visible` ones, and returns those with a name.
    fn bound_since(&mut self, visible: usize) -> Option<Bound> {
        let mut bound = Vec::new();
        for local in self.scope.visible.split_off(visible) {
            let known = &mut self.scope.locals[local.0];
            known.used = true;
            let span = known.span;
            if known.alias.is_some() {
                let message = "a step cannot have `var` in a pattern";
                let hint = "remove `var`, and assign to the whole variable";
                return self.reject(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint));
            }
            if !known.is_hidden() {
                let text = known.name.clone();
                let value = Expr::local(local, known.ty?, span);
                bound.push((ast::Name { text, span }, value));
            }
        }
        Some(bound)
    }

    /// The steps of a block, whose variables end with it.
    fn inner_steps<'t>(
        &mut self,
        steps: &'t [ast::Step],
        bound: Bound,
        variables: &mut Vec<Variable<'t>>,
    ) -> Option<Vec<Step>> {
        let outer = variables.len();
        let bound = bound.into_iter();
        variables.extend(bound.map(|(name, value)| Variable::held(name, value.ty)));
        let steps = self.steps(steps, variables);
        variables.truncate(outer);
        steps
    }
}
