//! Searches the code between a copy and its store for a change of the original.

use std::collections::BTreeSet;

use pasc_vm::types::Type;

use super::{Context, WriteBack, reads};
use crate::flow::changes::{Summaries, WatchedCopy, changes, may_meet, reaches};
use crate::flow::exact::ExactStep;
use crate::flow::{ChangeKind, Event, Flow, Initial, Target};
use crate::source::Span;
use crate::typed::rewrite::{self, Rewriter};
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// A change of the original between the copy and the store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Undone {
    /// It hits the original if two keys are equal.
    ByKeys(Span),
    Certainly(Span),
}

/// What an event between the copy and the store does to the original.
enum Effect {
    Nothing,
    /// It empties or removes the original, so the code knows that the copy takes its place.
    Vacates,
    Changes(Undone),
}

pub(super) struct Search<'s> {
    pub(super) flow: &'s Flow<'s>,
    pub(super) store: &'s WriteBack<'s>,
    /// All write-backs of the body.
    pub(super) all: &'s [WriteBack<'s>],
    pub(super) summaries: &'s Summaries,
}

impl Search<'_> {
    pub(super) fn undone_change(&self) -> Option<Undone> {
        let store = self.store;
        let keys = store.exact.key_variables();
        let mut is_changed = !store.copy.is_plain;
        let mut is_excused = false;
        let mut found = None;
        self.flow
            .graph
            .search(store.store.node, &mut BTreeSet::new(), |event| {
                let made = changes(event, self.summaries);
                is_changed |= made.iter().any(|(path, _)| store.copy.is_in(path.root));
                // The same key may name another entry now.
                is_excused |= made
                    .iter()
                    .any(|(path, _)| path.root != store.path.root && keys.contains(&path.root));
                let mut on_original = made.iter().filter(|(path, _)| {
                    path.root == store.path.root && may_meet(&path.steps, &store.path.steps)
                });
                let effect = match event {
                    Event::Bind(local) => return *local != store.copy.start,
                    Event::Change(_, target) if store.renewals.contains(&target.whole) => {
                        return false;
                    }
                    Event::Change(kind, target) if on_original.next().is_some() => {
                        self.effect_of_change(*kind, target)
                    }
                    Event::Call(_, places, span)
                        if on_original.any(|change| reaches(change, &store.path)) =>
                    {
                        self.effect_of_call(places, *span)
                    }
                    _ => Effect::Nothing,
                };
                match effect {
                    Effect::Nothing => {}
                    Effect::Vacates => is_excused = true,
                    Effect::Changes(undone) => found = found.max(Some(undone)),
                }
                true
            });
        found.filter(|_| is_changed && !is_excused)
    }

    fn effect_of_change(&self, kind: ChangeKind, target: &Target) -> Effect {
        let WriteBack { path, exact, .. } = self.store;
        let depth = target.path.steps.len();
        let write_back = self.all.iter().find(|it| it.store.span == target.whole);
        let builds_on_old_value = write_back.is_some()
            || self
                .flow
                .stores
                .iter()
                .any(|it| it.span == target.whole && reads(it.value, path.root));
        match kind {
            // Only `entry` changes a place without code around it, and it just adds a missing key.
            _ if target.whole == target.span => Effect::Nothing,
            _ if write_back.is_some_and(|it| self.is_same_copy(it)) => Effect::Nothing,
            ChangeKind::Remove if depth <= path.steps.len() => Effect::Vacates,
            ChangeKind::Replace
                if exact.is_within(&target.exact)
                    && (depth < path.steps.len() || !builds_on_old_value) =>
            {
                Effect::Vacates
            }
            ChangeKind::Update | ChangeKind::Grow if depth < path.steps.len() => Effect::Nothing,
            _ => self.hit(target, target.whole),
        }
    }

    fn effect_of_call(&self, places: &[(usize, Target)], span: Span) -> Effect {
        let exact = &self.store.exact;
        if self
            .all
            .iter()
            .any(|it| it.store.span == span && self.is_same_copy(it))
        {
            return Effect::Nothing;
        }
        if let Some((_, place)) = places
            .iter()
            .find(|(_, place)| place.path.root == exact.root)
        {
            return self.hit(place, span);
        }
        let arguments = self
            .flow
            .arguments
            .get(&span)
            .into_iter()
            .copied()
            .flatten();
        let given = Vec::from_iter(
            arguments
                .filter_map(Argument::value)
                .map(|it| self.flow.exact_key(it)),
        );
        let mut keys = exact
            .steps
            .iter()
            .filter(|step| matches!(step, ExactStep::Key(_)));
        if keys.all(|key| given.contains(key)) {
            Effect::Changes(Undone::Certainly(span))
        } else {
            Effect::Changes(Undone::ByKeys(span))
        }
    }

    fn hit(&self, target: &Target, span: Span) -> Effect {
        let exact = &self.store.exact;
        let visits_all = target.path.turn.is_some_and(|(_, key)| {
            self.flow.clauses.iter().any(|clause| {
                let is_over_original =
                    matches!(&clause.source, Source::Values(values) if reads(values, exact.root));
                is_over_original && [clause.key, clause.value].contains(&Some(key))
            })
        });
        if target.exact.is_within(exact) || visits_all {
            Effect::Changes(Undone::Certainly(span))
        } else {
            Effect::Changes(Undone::ByKeys(span))
        }
    }

    fn is_same_copy(&self, other: &WriteBack<'_>) -> bool {
        other.copy.start == self.store.copy.start && other.exact == self.store.exact
    }

    /// The first variable on the copy's way that is still in scope at the store. Those inside a later value are not.
    fn first_visible_variable(&self) -> Option<LocalId> {
        let variables = &self.store.copy.variables;
        let mut inner = Declared::default();
        walk::expr(&mut inner, self.store.store.value);
        for local in variables {
            if let Some(Initial::Value(value)) = self.flow.initial.get(local) {
                walk::expr(&mut inner, value);
            }
        }
        variables
            .iter()
            .copied()
            .find(|local| !inner.0.contains(local))
    }

    /// `None` if the original cannot be read at the place where the copy is made.
    pub(super) fn watch(&self, context: &Context<'_>) -> Option<WatchedCopy> {
        let start = self.first_visible_variable()?;
        let Some(Initial::Value(_)) = self.flow.initial.get(&start) else {
            return None;
        };
        let mut original = self.store.store.place.clone();
        let mut keys = EarlyKeys {
            flow: self.flow,
            start,
            is_possible: true,
        };
        for step in &mut original.path {
            match step {
                PathStep::Index { key, .. } => keys.expr(key),
                PathStep::Field { record, .. } => {
                    keys.is_possible &= matches!(
                        context.types().get(*record),
                        Some(Type::Record { .. } | Type::Tuple { .. })
                    );
                }
            }
        }
        let stores = self.all.iter().filter(|it| self.is_same_copy(it));
        let message = |it: &WriteBack<'_>| {
            format!(
                "`{}` has changed since it was copied into `{}`, so storing the copy would undo that change",
                it.place, it.name
            )
        };
        let renewals: BTreeSet<Span> = stores
            .clone()
            .flat_map(|it| &it.renewals)
            .copied()
            .collect();
        let repeats = self
            .flow
            .graph
            .loops_after(start)
            .iter()
            .any(|it| it.contains(&self.store.store.node));
        keys.is_possible.then(|| WatchedCopy {
            start,
            original,
            is_used_again: repeats || !renewals.is_empty() || stores.clone().count() > 1,
            renewals,
            stores: stores.map(|it| (it.store.span, message(it))).collect(),
        })
    }
}

/// Collects the variables that code declares.
#[derive(Default)]
struct Declared(BTreeSet<LocalId>);

impl Visitor for Declared {
    fn statement(&mut self, statement: &Statement) {
        if let StatementKind::Let { local, .. } = statement.kind {
            self.0.insert(local);
        }
    }

    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::If { arms, .. } = &expr.kind {
            let bound = arms
                .iter()
                .flat_map(|arm| &arm.conditions)
                .flat_map(|it| &it.bound);
            self.0.extend(bound.map(|(local, _)| *local));
        }
    }
}

/// Rewrites a key so that it needs no variable from `start` on.
struct EarlyKeys<'e> {
    flow: &'e Flow<'e>,
    start: LocalId,
    is_possible: bool,
}

impl Rewriter for EarlyKeys<'_> {
    fn expr(&mut self, expr: &mut Expr) {
        match expr.kind {
            ExprKind::Local(local) if local >= self.start => match self.flow.definition(local) {
                Some(value) => {
                    *expr = value.clone();
                    self.expr(expr);
                }
                None => self.is_possible = false,
            },
            _ => rewrite::expr(self, expr),
        }
    }

    fn statement(&mut self, _: &mut Statement) {
        self.is_possible = false;
    }

    fn declare_before(&mut self, _: LocalId) -> Vec<(LocalId, Expr)> {
        self.is_possible = false;
        Vec::new()
    }
}
