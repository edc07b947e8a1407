//! Reports a copy that is stored over its original, although the original may have changed since the copy was made.
//!
//! Two idioms look similar, and are left alone: putting an unchanged copy back to undo a change, and emptying or removing the original
//! while the copy is in use.
//!
//! If the change names its place with another key, only the keys can tell. `lowering/watched_copies.rs` then adds a check at run time.

mod between;
mod copies;
mod setters;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::{WatchedCopy, overlap, summaries};
use crate::flow::exact::{ExactPath, ExactStep};
use crate::flow::{Event, Flow, Path, Step, Store};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;
use between::{Search, Undone};
use copies::{Copied, copy_in};
use setters::{SetterCall, Setters};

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
    let setters = Setters::of(flows);
    let calls = Vec::from_iter(flows.iter().map(|flow| setters.calls(flow)));
    let indirect = Vec::from_iter(
        calls
            .iter()
            .map(|calls| Vec::from_iter(calls.iter().map(SetterCall::as_store))),
    );
    let mut write_backs = Vec::new();
    for (flow, indirect) in flows
        .iter()
        .zip(&indirect)
        .filter(|(flow, _)| !flow.body.is_library)
    {
        let stores = flow
            .stores
            .iter()
            .chain(indirect)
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
                    context.report(error(store, change))
                }
                None => {}
            }
        }
        watched.entry(flow.body.span).or_default().push_back(copies);
    }
    watched
}

fn error(back: &WriteBack<'_>, change: Span) -> Diagnostic {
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
        .with_own_form()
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
