//! Paths that tell keys apart by what they compute. Two equal ones name the same place, however the source spells them.

use std::collections::BTreeSet;

use super::{Flow, Initial};
use crate::typed::term::Term;
use crate::typed::*;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ExactPath {
    pub(crate) root: Root,
    pub(crate) steps: Vec<ExactStep>,
}

#[derive(Clone, Debug)]
pub(crate) enum ExactStep {
    Field(usize),
    /// A key without a term is not equal to any.
    Key(Option<Term>),
}

impl PartialEq for ExactStep {
    fn eq(&self, other: &ExactStep) -> bool {
        match (self, other) {
            (ExactStep::Field(ours), ExactStep::Field(theirs)) => ours == theirs,
            (ExactStep::Key(Some(ours)), ExactStep::Key(Some(theirs))) => ours == theirs,
            _ => false,
        }
    }
}

impl ExactPath {
    pub(crate) fn whole(root: Root) -> ExactPath {
        let steps = Vec::new();
        ExactPath { root, steps }
    }

    pub(crate) fn with(mut self, step: ExactStep) -> ExactPath {
        self.steps.push(step);
        self
    }

    /// Whether it is the other place, or a part of it.
    pub(crate) fn is_within(&self, other: &ExactPath) -> bool {
        self.root == other.root && self.steps.starts_with(&other.steps)
    }

    /// The variables that its keys read.
    pub(crate) fn key_variables(&self) -> BTreeSet<Root> {
        let terms = self.steps.iter().filter_map(|step| match step {
            ExactStep::Key(term) => term.as_ref(),
            ExactStep::Field(_) => None,
        });
        terms.flat_map(|term| &term.reads).copied().collect()
    }
}

impl Flow<'_> {
    pub(crate) fn exact(&self, place: &Place) -> ExactPath {
        let steps = place.path.iter().map(|step| match step {
            PathStep::Field { index, .. } => ExactStep::Field(*index),
            PathStep::Index { key, .. } => self.exact_key(key),
        });
        ExactPath {
            root: place.root,
            steps: steps.collect(),
        }
    }

    /// After `let name = m.name`, the keys `name` and `m.name` are the same.
    pub(crate) fn exact_key(&self, key: &Expr) -> ExactStep {
        ExactStep::Key(Term::with(key, &|local| self.definition(local)))
    }

    /// Whether a value is a variable that holds another element of the collection in which `element` lies.
    pub(crate) fn is_saved_sibling(&self, value: &Expr, element: &ExactPath) -> bool {
        let ExprKind::Local(local) = value.kind else {
            return false;
        };
        let Some(Initial::Value(saved)) = self.initial.get(&local) else {
            return false;
        };
        let (Some(saved), Some((ExactStep::Key(_), collection))) =
            (self.exact_of(saved), element.steps.split_last())
        else {
            return false;
        };
        saved != *element
            && saved.root == element.root
            && saved
                .steps
                .split_last()
                .is_some_and(|(_, steps)| steps == collection)
    }

    /// The variable, or the part of one, that an expression is.
    pub(crate) fn exact_of(&self, expr: &Expr) -> Option<ExactPath> {
        Some(match &expr.kind {
            ExprKind::Local(local) => ExactPath::whole(Root::Local(*local)),
            ExprKind::State(state) => ExactPath::whole(Root::State(*state)),
            ExprKind::Field(base, index) => self.exact_of(base)?.with(ExactStep::Field(*index)),
            ExprKind::Index(base, key) => self.exact_of(base)?.with(self.exact_key(key)),
            _ => return None,
        })
    }

    /// The value that stands for a variable in a key.
    pub(crate) fn definition(&self, local: LocalId) -> Option<&Expr> {
        let Some(Initial::Value(value)) = self.initial.get(&local) else {
            return None;
        };
        self.defined.contains(&local).then_some(*value)
    }

    /// Whether a new variable can be replaced by its value wherever it is a key. The checker's own variables are used at once.
    pub(crate) fn is_definition(&self, local: LocalId, value: &Expr) -> bool {
        let is_constant =
            |root: &Root| matches!(root, Root::Local(it) if !self.body.locals[it.0].changeable);
        let known = &self.body.locals[local.0];
        !known.changeable
            && Term::with(value, &|local| self.definition(local))
                .is_some_and(|term| known.is_hidden() || term.reads.iter().all(is_constant))
    }
}
