//! Reports a change to a collection while other code goes over it.
//!
//! A loop that uses the indices of a list, as `for var` does, skips or repeats an element that has moved. `retain`, `sort` and assignments such as
//! `xs = xs.filter(…)` replace the collection with one that they compute from its old elements, so they lose any change in between.

use std::collections::BTreeSet;
use std::ops::Range;

use pasc_vm::types::Type;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::{
    Change, Summaries, changes, ends, may_meet, reaches, summaries, summaries_by,
};
use crate::flow::exact::{ExactPath, ExactStep};
use crate::flow::{ChangeKind, Event, Flow, Graph, Initial, Path, Step, Store, Target};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// Code that goes over a collection in a variable.
#[derive(Debug)]
struct Traversal {
    path: Path,
    exact: ExactPath,
    /// Where the collection is named.
    span: Span,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    /// A `for var` loop over a list, with the variable for its index.
    InPlace(LocalId),
    /// Another loop that uses the indices of a list. It may swap elements, as a sort does.
    Indexed(LocalId),
    /// The nodes that compute the collection's new value.
    Rebuild(Range<usize>),
}

fn traversals(context: &Context<'_>, flow: &Flow<'_>) -> Vec<Traversal> {
    let loops = flow
        .clauses
        .iter()
        .filter_map(|clause| in_place(flow, clause).or_else(|| indexed(context, flow, clause)));
    let rebuilds = flow
        .stores
        .iter()
        .filter_map(|store| rebuild(context, flow, store));
    loops.chain(rebuilds).collect()
}

fn rebuild(context: &Context<'_>, flow: &Flow<'_>, store: &Store<'_>) -> Option<Traversal> {
    let ty = context.types().get(store.place.ty)?;
    let is_collection = matches!(ty, Type::List { .. }) || ty.entries().is_some();
    is_collection.then(|| Traversal {
        path: flow.path(store.place),
        exact: flow.exact(store.place),
        span: store.place.span,
        kind: Kind::Rebuild(store.first_node..store.node),
    })
}

pub(super) fn check(context: &mut Context<'_>, flows: &[Flow<'_>]) {
    let mut all = Vec::new();
    for flow in flows.iter().filter(|flow| !flow.body.is_library) {
        for traversal in traversals(context, flow) {
            if !traversal.nodes(&flow.graph).is_empty() {
                all.push((flow, traversal));
            }
        }
    }
    let roots: BTreeSet<Root> = all
        .iter()
        .map(|(_, traversal)| traversal.path.root)
        .collect();
    if roots.is_empty() {
        return;
    }
    let with_swaps = summaries_by(context.instances, flows, &roots, changes_and_moves);
    let without_swaps = summaries(context.instances, flows, &roots);
    for (flow, traversal) in all {
        let summaries = if traversal.may_swap() {
            &without_swaps
        } else {
            &with_swaps
        };
        let mut events = traversal
            .nodes(&flow.graph)
            .into_iter()
            .map(|node| &flow.graph.nodes[node].event);
        if let Some(span) = events.find_map(|event| traversal.disturbance(event, summaries)) {
            context.report(traversal.error(span, context.source.slice(traversal.span)));
        }
    }
}

/// The list of a `for var` loop.
fn in_place(flow: &Flow<'_>, clause: &Clause) -> Option<Traversal> {
    let (Source::Range(_, end), Some(index)) = (&clause.source, clause.key) else {
        return None;
    };
    let ExprKind::ListLen(list) = &end.kind else {
        return None;
    };
    let mut aliases = flow
        .body
        .locals
        .iter()
        .filter_map(|local| local.alias.as_ref());
    let list_alias = aliases.find_map(|name| {
        let is_element =
            |step: &alias::Step| matches!(step, alias::Step::Index { key, .. } if key.0 == index);
        Some(
            name.alias
                .prefix(name.alias.path.iter().position(is_element)?),
        )
    })?;
    let place = list_alias.place(list.span);
    Some(Traversal {
        path: flow.path(&place),
        exact: flow.exact(&place),
        span: list.span,
        kind: Kind::InPlace(index),
    })
}

/// The list of `for i, x in xs` or `for i in 0..xs.len()`, if the loop finds elements by `i`.
fn indexed(context: &Context<'_>, flow: &Flow<'_>, clause: &Clause) -> Option<Traversal> {
    let index = clause.key?;
    let list = match &clause.source {
        Source::Values(list) => list,
        Source::Range(_, end) => measured_list(flow, end)?,
    };
    let Some(Type::List { .. }) = context.types().get(list.ty) else {
        return None;
    };
    let path = flow.path_of(list)?;
    let mut search = IndexUses {
        index,
        is_found: false,
    };
    walk::block(&mut search, flow.body.finished_block()?);
    search.is_found.then_some(Traversal {
        path,
        exact: flow.exact_of(list)?,
        span: list.span,
        kind: Kind::Indexed(index),
    })
}

/// The list whose length a number is, give or take a constant.
fn measured_list<'b>(flow: &Flow<'b>, end: &'b Expr) -> Option<&'b Expr> {
    match &end.kind {
        ExprKind::ListLen(list) => Some(list),
        ExprKind::Arithmetic(Arithmetic::Sub | Arithmetic::Add, left, _) => {
            measured_list(flow, left)
        }
        ExprKind::Local(local) if let Initial::Value(value) = flow.initial.get(local)? => {
            measured_list(flow, value)
        }
        _ => None,
    }
}

/// Finds out whether a loop's index names an element, or goes into a call.
struct IndexUses {
    index: LocalId,
    is_found: bool,
}

impl IndexUses {
    fn look_at(&mut self, key: &Expr) {
        match &key.kind {
            ExprKind::Local(local) => self.is_found |= *local == self.index,
            ExprKind::Arithmetic(Arithmetic::Add | Arithmetic::Sub, left, right)
                if matches!(right.kind, ExprKind::Int(_)) =>
            {
                self.look_at(left)
            }
            _ => {}
        }
    }

    fn look_at_arguments(&mut self, arguments: &[Argument]) {
        for argument in arguments {
            if let Argument::Value(value) = argument {
                self.look_at(value);
            }
        }
    }
}

impl Visitor for IndexUses {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Index(_, key) | ExprKind::Take(_, key) => self.look_at(key),
            ExprKind::Call(_, arguments) => self.look_at_arguments(arguments),
            _ => {}
        }
    }

    fn statement(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Change {
                change: ListChange::Insert(key, _),
                ..
            } => self.look_at(key),
            StatementKind::Call(_, arguments) => self.look_at_arguments(arguments),
            _ => {}
        }
    }

    fn place(&mut self, place: &Place) {
        for step in &place.path {
            if let PathStep::Index { key, .. } = step {
                self.look_at(key);
            }
        }
    }
}

/// Like [`changes`], but a swap counts as a removal, because it moves an element.
fn changes_and_moves(event: &Event, summaries: &Summaries) -> Vec<Change> {
    match event {
        Event::Change(_, target) if target.is_swap => {
            vec![(target.path.clone(), ChangeKind::Remove)]
        }
        _ => changes(event, summaries),
    }
}

impl Traversal {
    fn may_swap(&self) -> bool {
        matches!(self.kind, Kind::Indexed(_))
    }

    /// The nodes that run while the collection is gone over, in their order.
    fn nodes(&self, graph: &Graph) -> Vec<usize> {
        match &self.kind {
            Kind::InPlace(index) | Kind::Indexed(index) => graph.before_next_turn(*index),
            Kind::Rebuild(nodes) => {
                let is_read = |node: &usize| matches!(&graph.nodes[*node].event, Event::Read(path) if path.root == self.path.root && path.steps == self.path.steps);
                let after_read = nodes.clone().skip_while(|node| !is_read(node));
                after_read
                    .filter_map(|head| graph.loop_at(head))
                    .flatten()
                    .collect()
            }
        }
    }

    /// The code of an event, if it disturbs the traversal.
    fn disturbance(&self, event: &Event, summaries: &Summaries) -> Option<Span> {
        // Keys that are written differently usually name another collection.
        let is_other = |target: &Target| {
            let mut steps = target.exact.steps.iter().zip(&self.exact.steps);
            target.path.root == self.path.root
                && steps
                    .any(|(ours, theirs)| matches!(ours, ExactStep::Key(Some(_))) && ours != theirs)
        };
        let span = match event {
            Event::Change(_, target) if !is_other(target) => target.whole,
            Event::Call(_, places, span) if !places.iter().any(|place| is_other(&place.1)) => *span,
            _ => return None,
        };
        let made = if self.may_swap() {
            changes(event, summaries)
        } else {
            changes_and_moves(event, summaries)
        };
        made.iter()
            .any(|change| self.is_disturbed_by(change))
            .then_some(span)
    }

    fn is_disturbed_by(&self, change: &Change) -> bool {
        let Path { root, steps, .. } = &self.path;
        let element = [&steps[..], &[Step::Key(None)]].concat();
        let is_moved = ends(change, *root, &element);
        match self.kind {
            Kind::InPlace(_) | Kind::Indexed(_) => is_moved,
            Kind::Rebuild(_) => {
                is_moved
                    || change.0.root == *root
                        && may_meet(&change.0.steps, steps)
                        && reaches(change, &self.path)
            }
        }
    }

    fn error(&self, span: Span, name: &str) -> Diagnostic {
        let (message, label, hint) = match self.kind {
            Kind::InPlace(_) | Kind::Indexed(_) => (
                format!(
                    "this may move the elements of `{name}`, so the loop's next indices name the wrong ones"
                ),
                "the loop goes over this list",
                format!(
                    "make this change after the loop, for example with `{name}.retain(x => …)`, or `break` after it"
                ),
            ),
            Kind::Rebuild(_) => (
                format!(
                    "this may change `{name}` while its new value is computed, so the change is lost"
                ),
                "this is then replaced with a value from the old elements",
                "collect the changes in another variable, and make them afterwards".to_owned(),
            ),
        };
        Diagnostic::new(&codes::REMOVAL_IN_LOOP, span, message)
            .label(self.span, label)
            .hint(hint)
    }
}
