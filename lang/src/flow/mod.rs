//! Follows control and data through a body: what it reads and changes, in which order, and what its calls can change.

mod builder;
pub(crate) mod changes;
pub(crate) mod exact;
mod graph;
pub(crate) mod waiting;

use std::collections::{BTreeMap, BTreeSet};

use crate::source::Span;
use crate::typed::annotated::AnnotatedBody;
use crate::typed::*;
use waiting::WaitingValues;

pub(crate) use graph::{ChangeKind, Event, Graph, Node, Path, Sink, Step, Target};

/// The flow of one body.
pub(crate) struct Flow<'b> {
    pub(crate) body: &'b AnnotatedBody,
    /// The function whose body it is, unless that has errors.
    pub(crate) function: Option<FunctionId>,
    pub(crate) graph: Graph,
    pub(crate) initial: BTreeMap<LocalId, Initial<'b>>,
    /// The variables that stand for their values in keys; see `exact.rs`.
    defined: BTreeSet<LocalId>,
    pub(crate) stores: Vec<Store<'b>>,
    /// The clauses of all loops and comprehensions.
    pub(crate) clauses: Vec<&'b Clause>,
    /// The arguments of each call, by its span.
    pub(crate) arguments: BTreeMap<Span, &'b [Argument]>,
    pub(crate) waiting: WaitingValues,
    /// The variables of loops that have another value in each turn.
    loop_keys: BTreeSet<LocalId>,
}

/// What a variable starts as.
#[derive(Clone, Copy)]
pub(crate) enum Initial<'b> {
    Value(&'b Expr),
    /// The element of a list, or the value of a map, in a loop.
    Element(&'b Clause),
}

/// An assignment, or an insertion into a map.
pub(crate) struct Store<'b> {
    /// Where the code for the value begins.
    pub(crate) first_node: usize,
    pub(crate) node: usize,
    pub(crate) span: Span,
    pub(crate) place: &'b Place,
    pub(crate) value: &'b Expr,
    pub(crate) is_insert: bool,
}

impl Flow<'_> {
    /// The step for a key.
    fn key(&self, key: &Expr) -> Step {
        Step::Key(match &key.kind {
            ExprKind::Int(number) => Some(number.to_le_bytes().into()),
            ExprKind::Blob(bytes) => Some(bytes.clone()),
            ExprKind::Local(local)
                if !self.body.locals[local.0].changeable
                    && let Some(Initial::Value(value)) = self.initial.get(local)
                    && !matches!(value.kind, ExprKind::Local(_)) =>
            {
                return self.key(value);
            }
            _ => None,
        })
    }

    pub(crate) fn path(&self, place: &Place) -> Path {
        let mut path = Path::whole(place.root);
        for step in &place.path {
            match step {
                PathStep::Field { index, .. } => path.steps.push(Step::Field(*index)),
                PathStep::Index { key, .. } => self.add_key(&mut path, key),
            }
        }
        path
    }

    /// The variable, or the part of one, that an expression is.
    pub(crate) fn path_of(&self, expr: &Expr) -> Option<Path> {
        let mut path;
        match &expr.kind {
            ExprKind::Local(local) => path = Path::whole(Root::Local(*local)),
            ExprKind::State(state) => path = Path::whole(Root::State(*state)),
            ExprKind::Field(base, index) => {
                path = self.path_of(base)?;
                path.steps.push(Step::Field(*index));
            }
            ExprKind::Index(base, key) => {
                path = self.path_of(base)?;
                self.add_key(&mut path, key);
            }
            _ => return None,
        }
        Some(path)
    }

    fn add_key(&self, path: &mut Path, key: &Expr) {
        if let ExprKind::Local(local) = key.kind
            && self.loop_keys.contains(&local)
        {
            path.turn.get_or_insert((path.steps.len(), local));
        }
        path.steps.push(self.key(key));
    }
}
