//! Warns of a copy that is stored over its original, although the original may have changed since the copy was made.
//!
//! Two idioms look similar, and are left alone: putting an unchanged copy back to undo a change, and emptying or removing the original
//! while the copy is in use.
//!
//! Two keys that are written differently count as different, except in a transfer that copies two entries of a map and stores both.

use std::collections::BTreeSet;

use pasc_vm::types::{Type, TypeId};

use super::Context;
use super::copies::{Copied, copy_in};
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::{Summaries, changes, may_meet, overlap, reaches, summaries};
use crate::flow::exact::{ExactPath, ExactStep};
use crate::flow::{ChangeKind, Event, Flow, Path, Step, Store};
use crate::source::Span;
use crate::typed::annotated::Note;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// An assignment whose value comes from an earlier copy of the same place.
#[derive(Debug)]
struct WriteBack {
    node: usize,
    span: Span,
    path: Path,
    exact: ExactPath,
    /// The place, as it is written.
    place: String,
    copy: Copied,
    name: String,
    declared: Span,
    /// The assignments that give one of the copy's variables an unrelated value.
    renewals: BTreeSet<Span>,
    /// The last key on the way to the place, if it is the key of a map and a variable or field.
    key: Option<(TypeId, Span)>,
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

fn write_back(context: &Context<'_>, flow: &Flow<'_>, store: &Store<'_>) -> Option<WriteBack> {
    if reads(store.value, store.place.root) {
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
        node: store.node,
        span: store.span,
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
        key: named_key(context, store.place),
    })
}

fn named_key(context: &Context<'_>, place: &Place) -> Option<(TypeId, Span)> {
    let (container, key) = place.path.iter().rev().find_map(|step| match step {
        PathStep::Index { container, key } => Some((*container, key)),
        PathStep::Field { .. } => None,
    })?;
    let is_list = matches!(context.types().get(container), Some(Type::List { .. }));
    (!is_list && key.is_local_or_field()).then_some((key.ty, key.span))
}

/// Reports the second store of a transfer, if nothing in the program can have made sure that its two keys differ.
fn warn_of_equal_keys(
    context: &mut Context<'_>,
    flow: &Flow<'_>,
    write_backs: &[WriteBack],
    store: &WriteBack,
    summaries: &Summaries,
) -> Option<()> {
    let (_, key) = store.key.filter(|(ty, _)| !is_compared(context, *ty))?;
    let mut is_changed = !store.copy.is_plain;
    let mut first = None;
    flow.graph
        .search(store.node, &mut BTreeSet::new(), |event| {
            is_changed |= changes(event, summaries)
                .iter()
                .any(|(path, _)| store.copy.is_in(path.root));
            match event {
                Event::Bind(local) => return *local != store.copy.start,
                Event::Change(_, target) if store.renewals.contains(&target.whole) => {
                    return false;
                }
                Event::Change(_, target)
                    if target.path.root == store.path.root
                        && target.path.steps == store.path.steps
                        && target.exact != store.exact =>
                {
                    first = first.or(write_backs.iter().find(|other| other.span == target.whole));
                }
                _ => {}
            }
            true
        });
    if !is_changed {
        return None;
    }
    let first = first?;
    let [key, other] = [key, first.key?.1].map(|span| context.source.slice(span));
    let place = &store.place;
    let message = format!(
        "this stores an old copy of `{place}`, and so undoes a change if `{other}` equals `{key}`"
    );
    context.report(
        Diagnostic::new(&codes::STALE_COPY, store.span, message)
            .label(store.declared, "the copy is made here")
            .label(first.span, "this may change the original")
            .hint(format!(
                "change `{place}` itself, or check that `{other} != {key}`"
            )),
    );
    Some(())
}

pub(super) fn check(context: &mut Context<'_>, flows: &[Flow<'_>]) {
    let mut write_backs = Vec::new();
    for flow in flows.iter().filter(|flow| !flow.body.is_library) {
        let stores = flow.stores.iter();
        let stores = stores.filter_map(|store| write_back(context, flow, store));
        write_backs.push((flow, Vec::from_iter(stores)));
    }
    let stores = write_backs.iter().flat_map(|(_, stores)| stores);
    let roots: BTreeSet<Root> = stores.map(|store| store.path.root).collect();
    if roots.is_empty() {
        return;
    }
    let summaries = summaries(context.instances, flows, &roots);
    for (flow, stores) in &write_backs {
        for store in stores.iter().filter(|store| is_copied(store, flows)) {
            let Some(change) = undone_change(flow, store, &summaries) else {
                warn_of_equal_keys(context, flow, stores, store, &summaries);
                continue;
            };
            let WriteBack { name, place, .. } = store;
            let message = format!("this stores an old copy of `{place}`, and so may undo a change");
            context.report(
                Diagnostic::new(&codes::STALE_COPY, store.span, message)
                    .label(store.declared, "the copy is made here")
                    .label(change, "this may change the original")
                    .hint(format!(
                        "change `{place}` itself, or store `{name}` before the other change"
                    )),
            );
        }
    }
}

/// A `proc` returns a copy only if it reads the place.
fn is_copied(store: &WriteBack, flows: &[Flow<'_>]) -> bool {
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
fn undone_change(flow: &Flow<'_>, store: &WriteBack, summaries: &Summaries) -> Option<Span> {
    let keys = store.exact.key_variables();
    let mut is_changed = !store.copy.is_plain;
    let mut is_excused = false;
    let mut found = None;
    flow.graph
        .search(store.node, &mut BTreeSet::new(), |event| {
            let made = changes(event, summaries);
            is_changed |= made.iter().any(|(path, _)| store.copy.is_in(path.root));
            // The same key may name another entry now.
            is_excused |= made
                .iter()
                .any(|(path, _)| path.root != store.path.root && keys.contains(&path.root));
            let mut on_original = made.iter().filter(|(path, _)| {
                path.root == store.path.root && may_meet(&path.steps, &store.path.steps)
            });
            match event {
                Event::Bind(local) => return *local != store.copy.start,
                Event::Change(_, target) if store.renewals.contains(&target.whole) => return false,
                // Only `entry` changes a place without code around it, and it just adds a missing key.
                Event::Change(ChangeKind::Replace, target) if target.whole == target.span => {}
                Event::Change(kind, target) if let Some((path, _)) = on_original.next() => {
                    if path.steps.len() <= store.path.steps.len()
                        && matches!(kind, ChangeKind::Replace | ChangeKind::Remove)
                    {
                        is_excused |= path.steps.len() < store.path.steps.len()
                            || *kind == ChangeKind::Remove
                            || target.exact == store.exact;
                    } else if target.exact.is_within(&store.exact) {
                        found = Some(target.whole);
                    }
                }
                Event::Call(_, _, span)
                    if on_original.any(|change| reaches(change, &store.path)) =>
                {
                    found = Some(*span)
                }
                _ => {}
            }
            true
        });
    found.filter(|_| is_changed && !is_excused)
}

/// Whether the program tests two variables or fields of this type for equality, which may rule out that two keys are equal.
fn is_compared(context: &Context<'_>, ty: TypeId) -> bool {
    let mut notes = context.program.bodies.iter().flat_map(|body| &body.notes);
    notes.any(|note| matches!(note, Note::Equality(compared) if *compared == ty))
}
