//! Reports a copy that is stored over its original, although the original may have changed since the copy was made.
//!
//! Two idioms look similar, and are left alone: putting an unchanged copy back to undo a change, and emptying or removing the original
//! while the copy is in use.
//!
//! If the change names its place with another key, only the keys can tell. `lowering/watched_copies.rs` then adds a check at run time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use pasc_vm::types::Type;

use super::Context;
use super::copies::{Copied, copy_in};
use crate::diagnostics::{Diagnostic, Edit, codes};
use crate::flow::changes::{
    Summaries, WatchedCopy, changes, may_meet, overlap, reaches, summaries,
};
use crate::flow::exact::{ExactPath, ExactStep};
use crate::flow::{ChangeKind, Event, Flow, Initial, Path, Step, Store, Target};
use crate::source::Span;
use crate::typed::rewrite::{self, Rewriter};
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// An assignment whose value comes from an earlier copy of the same place.
struct WriteBack<'f> {
    store: &'f Store<'f>,
    path: Path,
    exact: ExactPath,
    /// The place, as it is written.
    place: String,
    copy: Copied,
    name: String,
    declared: Span,
    /// The assignments that give one of the copy's variables an unrelated value.
    renewals: BTreeSet<Span>,
}

/// Whether an expression reads a variable.
fn reads(value: &Expr, root: Root) -> bool {
    struct Search(Root, bool);
    impl Visitor for Search {
        fn expr(&mut self, expr: &Expr) {
            self.1 |= match expr.kind {
                ExprKind::Local(local) => self.0 == Root::Local(local),
                ExprKind::State(state) => self.0 == Root::State(state),
                _ => false,
            };
        }
    }
    let mut search = Search(root, false);
    walk::expr(&mut search, value);
    search.1
}

fn write_back<'f>(
    context: &Context<'_>,
    flow: &Flow<'_>,
    store: &'f Store<'f>,
) -> Option<WriteBack<'f>> {
    if reads(store.value, store.place.root) || context.is_explicit_copy(store.value) {
        return None;
    }
    let mut path = flow.path(store.place);
    let mut exact = flow.exact(store.place);
    let mut value = store.value;
    // `main = some(copy)` stores the content of the option.
    if let ExprKind::Record(slots) = &value.kind
        && let [_, content] = &slots[..]
        && context.names.option_value(value.ty).is_some()
    {
        path.steps.push(Step::Field(1));
        exact.steps.push(ExactStep::Field(1));
        value = content;
    }
    let copy = copy_in(context, flow, value, &exact)?;
    let variables = copy.variables.iter().map(|it| &flow.body.locals[it.0]);
    let named = variables
        .filter(|it| !it.is_hidden())
        .min_by_key(|it| it.span)?;
    let mut place = context.source.slice(store.place.span).to_owned();
    // The span of `m.insert(key, value)` lacks the key.
    if let (true, Some(PathStep::Index { key, .. })) = (store.is_insert, store.place.path.last()) {
        place += &format!("[{}]", context.source.slice(key.span));
    }
    let is_renewal = |it: &&Store| {
        it.place.path.is_empty() && copy.is_in(it.place.root) && !reads(it.value, it.place.root)
    };
    Some(WriteBack {
        store,
        path,
        exact,
        place,
        name: named.name.clone(),
        declared: named.span,
        renewals: flow
            .stores
            .iter()
            .filter(is_renewal)
            .map(|it| it.span)
            .collect(),
        copy,
    })
}

/// Returns the copies that need a check at run time.
pub(super) fn check(
    context: &mut Context<'_>,
    flows: &[Flow<'_>],
) -> BTreeMap<Span, VecDeque<Vec<WatchedCopy>>> {
    let mut write_backs = Vec::new();
    for flow in flows.iter().filter(|flow| !flow.body.is_library) {
        let stores = flow
            .stores
            .iter()
            .filter_map(|store| write_back(context, flow, store));
        write_backs.push((
            flow,
            Vec::from_iter(stores.filter(|it| is_copied(it, flows))),
        ));
    }
    let stores = write_backs.iter().flat_map(|(_, stores)| stores);
    let roots: BTreeSet<Root> = stores.map(|store| store.path.root).collect();
    let mut watched: BTreeMap<Span, VecDeque<_>> = BTreeMap::new();
    if roots.is_empty() {
        return watched;
    }
    let summaries = summaries(context.instances, flows, &roots);
    for (flow, stores) in &write_backs {
        let mut copies: Vec<WatchedCopy> = Vec::new();
        for store in stores {
            let search = Search {
                flow,
                store,
                all: stores,
                summaries: &summaries,
            };
            match search.undone_change() {
                Some(Undone::ByKeys(_))
                    if copies
                        .iter()
                        .any(|it| it.stores.contains_key(&store.store.span)) => {}
                Some(Undone::ByKeys(_)) if let Some(copy) = search.watch(context) => {
                    copies.push(copy)
                }
                Some(Undone::Certainly(change) | Undone::ByKeys(change)) => {
                    context.report(error(context, store, change))
                }
                None => {}
            }
        }
        watched.entry(flow.body.span).or_default().push_back(copies);
    }
    watched
}

fn error(context: &Context<'_>, back: &WriteBack<'_>, change: Span) -> Diagnostic {
    let WriteBack {
        name, place, store, ..
    } = back;
    let message = format!("this stores an old copy of `{place}`, and so may undo a change");
    let hint = format!(
        "change `{place}` itself, or store `{name}` before the other change; to overwrite that change, add `.copy()` to the stored value"
    );
    Diagnostic::new(&codes::STALE_COPY, store.span, message)
        .label(back.declared, "the copy is made here")
        .label(change, "this may change the original")
        .hint(hint)
        .confirmed_by(Edit::calling(".copy()", store.value.span, context.source))
}

/// A `proc` returns a copy only if it reads the place.
fn is_copied(store: &WriteBack<'_>, flows: &[Flow<'_>]) -> bool {
    let Some(getter) = store.copy.getter else {
        return true;
    };
    let callee = flows.iter().filter(|flow| flow.function == Some(getter));
    callee.flat_map(|flow| &flow.graph.nodes).any(|node| {
        matches!(&node.event, Event::Read(path) if path.root == store.path.root
            && path.steps.len() <= store.path.steps.len()
            && overlap(&path.steps, &store.path.steps))
    })
}

/// A change of the original between the copy and the store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Undone {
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

struct Search<'s> {
    flow: &'s Flow<'s>,
    store: &'s WriteBack<'s>,
    /// All write-backs of the body.
    all: &'s [WriteBack<'s>],
    summaries: &'s Summaries,
}

impl Search<'_> {
    fn undone_change(&self) -> Option<Undone> {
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
        let given = Vec::from_iter(arguments.filter_map(|argument| match argument {
            Argument::Value(value) => Some(self.flow.exact_key(value)),
            Argument::Place(_) => None,
        }));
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

    /// `None` if the original cannot be read at the place where the copy is made.
    fn watch(&self, context: &Context<'_>) -> Option<WatchedCopy> {
        let start = self.store.copy.start;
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
