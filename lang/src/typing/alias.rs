//! `var` in patterns: a name for a part of a variable, through which the part can be changed.
//!
//! With `Shape.Circle(var radius)`, `radius` is short for the value that the variable's circle holds. Once something
//! has replaced the circle, the name cannot be used any more; `replaced_parts.rs` checks that.

use pasc_vm::types::TypeId;

use crate::source::Span;
use crate::syntax::ast::{self, PatternKind};
use crate::typed::*;

/// A `var` name in a pattern.
#[derive(Clone, Debug)]
pub(super) struct PartName {
    pub(super) alias: Alias,
    /// The variable that holds the value as the pattern saw it.
    pub(super) subject: LocalId,
    /// The guards of earlier arms that do not run for any value that its own arm matches.
    pub(super) skipped_guards: Vec<Span>,
}

/// What a name is short for.
#[derive(Clone, Debug)]
pub(super) struct Alias {
    pub(super) root: Root,
    pub(super) path: Vec<Step>,
    /// For each enum on the path: the number of steps to it, and the variant that was matched.
    pub(super) variants: Vec<(usize, usize)>,
    pub(super) ty: TypeId,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Field {
        record: TypeId,
        index: usize,
    },
    Index {
        container: TypeId,
        key: (LocalId, TypeId),
    },
}

impl Alias {
    /// The parts that lie in these slots of one another.
    pub(super) fn part(&self, slots: &[(usize, TypeId)]) -> Alias {
        let mut part = self.clone();
        for &(index, ty) in slots {
            let record = part.ty;
            part.path.push(Step::Field { record, index });
            part.ty = ty;
        }
        part
    }

    /// What the first steps of the path lead to.
    pub(super) fn prefix(&self, steps: usize) -> Alias {
        Alias {
            path: self.path[..steps].to_vec(),
            ty: self.path.get(steps).map_or(self.ty, Step::inside),
            ..self.clone()
        }
    }

    /// Its value.
    pub(super) fn value(&self, span: Span) -> Expr {
        let mut value = Expr::new(
            match self.root {
                Root::Local(local) => ExprKind::Local(local),
                Root::State(state) => ExprKind::State(state),
            },
            self.root_ty(),
            span,
        );
        for (at, step) in self.path.iter().enumerate() {
            let ty = self.path.get(at + 1).map_or(self.ty, Step::inside);
            let base = value.into();
            let kind = match *step {
                Step::Field { index, .. } => ExprKind::Field(base, index),
                Step::Index { key, .. } => ExprKind::Index(base, local(key, span).into()),
            };
            value = Expr::new(kind, ty, span);
        }
        value
    }

    /// The place that changes if it is changed.
    pub(super) fn place(&self, span: Span) -> Place {
        let step = |step: &Step| match *step {
            Step::Field { record, index } => PathStep::Field { record, index },
            Step::Index { container, key } => PathStep::Index {
                container,
                key: local(key, span),
            },
        };
        Place {
            root: self.root,
            path: self.path.iter().map(step).collect(),
            ty: self.ty,
            span,
        }
    }

    fn root_ty(&self) -> TypeId {
        self.path.first().map_or(self.ty, Step::inside)
    }
}

impl Step {
    /// The type of what the step leads into.
    fn inside(&self) -> TypeId {
        match *self {
            Step::Field { record, .. } => record,
            Step::Index { container, .. } => container,
        }
    }
}

fn local((local, ty): (LocalId, TypeId), span: Span) -> Expr {
    Expr::local(local, ty, span)
}

/// Whether patterns look at the result of `get`. Their `var` names can then be ordinary variables, into which a value can move.
pub(super) fn is_lookup(subject: &ast::Expr) -> bool {
    matches!(&subject.kind, ast::ExprKind::Method(_, name, _) if name.text == "get")
}

/// Whether a pattern has a name through which the value can be changed.
pub(super) fn has_alias(pattern: &ast::Pattern) -> bool {
    match &pattern.kind {
        PatternKind::Var(_) => true,
        PatternKind::Name(_) | PatternKind::Literal(_) | PatternKind::Range(..) => false,
        PatternKind::Call(_, parts)
        | PatternKind::Variant(_, _, parts)
        | PatternKind::Tuple(parts) => parts.iter().any(has_alias),
        PatternKind::Record(_, fields) => fields.iter().any(|field| has_alias(&field.1)),
    }
}
