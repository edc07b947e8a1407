//! `var` in patterns: a name for a part of a variable, through which the part can be changed.
//!
//! With `Shape.Circle(var radius)`, `radius` is short for the value that the variable's circle holds. Once something
//! has replaced the circle, the name cannot be used any more; `lints/replaced_parts.rs` checks that.

use pasc_vm::types::TypeId;

use super::tree::*;
use crate::source::Span;

/// A `var` name in a pattern.
#[derive(Clone, Debug)]
pub(crate) struct PartName {
    pub(crate) alias: Alias,
    /// The variable that holds the value as the pattern saw it.
    pub(crate) subject: LocalId,
    /// The guards of earlier arms that do not run for any value that its own arm matches.
    pub(crate) skipped_guards: Vec<Span>,
}

/// What a name is short for.
#[derive(Clone, Debug)]
pub(crate) struct Alias {
    pub(crate) root: Root,
    pub(crate) path: Vec<Step>,
    /// For each enum on the path: the number of steps to it, and the variant that was matched.
    pub(crate) variants: Vec<(usize, usize)>,
    pub(crate) ty: TypeId,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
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
    pub(crate) fn part(&self, slots: &[(usize, TypeId)]) -> Alias {
        let mut part = self.clone();
        for &(index, ty) in slots {
            let record = part.ty;
            part.path.push(Step::Field { record, index });
            part.ty = ty;
        }
        part
    }

    /// What the first steps of the path lead to.
    pub(crate) fn prefix(&self, steps: usize) -> Alias {
        Alias {
            path: self.path[..steps].to_vec(),
            ty: self.path.get(steps).map_or(self.ty, Step::inside),
            ..self.clone()
        }
    }

    /// Its value.
    pub(crate) fn value(&self, span: Span) -> Expr {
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
    pub(crate) fn place(&self, span: Span) -> Place {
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
