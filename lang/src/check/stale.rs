//! Warns of a copy that is stored over its original, although the original may have changed since the copy was made.
//!
//! Two idioms look similar, and are left alone: putting an unchanged copy back to undo a change, and emptying or removing the original
//! while the copy is in use.

use std::collections::BTreeSet;

use super::bodies::BodyFlow;
use super::checker::Checker;
use super::flow::{Builder, ChangeKind, Event, Path, Step, Store};
use super::lost::overlap;
use super::origin::{Origin, origin_of};
use super::replaced::{Summaries, changes};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// An assignment whose value comes from an earlier copy of the same place.
#[derive(Debug)]
pub(super) struct WriteBack {
    node: usize,
    span: Span,
    path: Path,
    /// The place, as it is written.
    place: String,
    copy: LocalId,
    name: String,
    declared: Span,
    /// Whether the value is just the copy's name.
    is_plain: bool,
}

/// The variables that an expression reads.
#[derive(Default)]
struct Reads(BTreeSet<Root>);

impl Visitor for Reads {
    fn expr(&mut self, expr: &Expr) {
        match expr.kind {
            ExprKind::Local(local) => self.0.insert(Root::Local(local)),
            ExprKind::State(state) => self.0.insert(Root::State(state)),
            _ => false,
        };
    }
}

impl Checker<'_> {
    pub(super) fn write_backs(&self, body: &Builder<'_>) -> Vec<WriteBack> {
        body.stores
            .iter()
            .filter_map(|store| self.write_back(body, store))
            .collect()
    }

    fn write_back(&self, body: &Builder<'_>, store: &Store<'_>) -> Option<WriteBack> {
        let mut reads = Reads::default();
        walk::expr(&mut reads, store.value);
        if reads.0.contains(&store.place.root) {
            return None;
        }
        let mut place = self.source.slice(store.place.span).to_owned();
        // The span of `m.insert(key, value)` lacks the key.
        if let (true, Some(PathStep::Index { key, .. })) =
            (store.is_insert, store.place.path.last())
        {
            place += &format!("[{}]", self.source.slice(key.span));
        }
        let copy = reads.0.into_iter().find_map(|root| {
            let Root::Local(local) = root else { return None };
            let is_copy = || matches!(origin_of(self, body, local), Origin::Place(it) | Origin::Entry(it) if it == place);
            (!body.scope.locals[local.0].is_hidden() && is_copy()).then_some(local)
        })?;
        Some(WriteBack {
            node: store.node,
            span: store.span,
            path: body.path(store.place),
            place,
            copy,
            name: body.scope.locals[copy.0].name.clone(),
            declared: body.scope.locals[copy.0].span,
            is_plain: matches!(store.value.kind, ExprKind::Local(_)),
        })
    }

    pub(super) fn warn_of_stale_copies(&mut self, bodies: &[BodyFlow]) {
        let roots: BTreeSet<Root> = bodies
            .iter()
            .flat_map(|body| &body.write_backs)
            .map(|store| store.path.root)
            .collect();
        if roots.is_empty() {
            return;
        }
        let summaries = self.summaries(bodies, &roots);
        for body in bodies {
            for store in &body.write_backs {
                let Some(change) = self.undone_change(body, store, &summaries) else {
                    continue;
                };
                let WriteBack { name, place, .. } = store;
                let message =
                    format!("this stores an old copy of `{place}`, and so may undo a change");
                self.report(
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

    /// A change of the original between the copy and the store.
    fn undone_change(
        &self,
        body: &BodyFlow,
        store: &WriteBack,
        summaries: &Summaries,
    ) -> Option<Span> {
        let copy = Root::Local(store.copy);
        let mut is_changed = !store.is_plain;
        let mut is_taken_out = false;
        let mut found = None;
        body.graph
            .search(store.node, &mut BTreeSet::new(), |event| {
                let made = changes(event, summaries);
                is_changed |= made.iter().any(|(path, _)| path.root == copy);
                let mut on_original = made.iter().filter(|(path, _)| {
                    path.root == store.path.root && may_meet(&path.steps, &store.path.steps)
                });
                match event {
                    Event::Bind(local) => return *local != store.copy,
                    Event::Change(ChangeKind::Replace, target)
                        if target.path.root == copy && target.path.steps.is_empty() =>
                    {
                        return false;
                    }
                    Event::Change(kind, target) if let Some((path, _)) = on_original.next() => {
                        let inside = self.source.slice(target.span).strip_prefix(&store.place);
                        if path.steps.len() <= store.path.steps.len()
                            && matches!(kind, ChangeKind::Replace | ChangeKind::Remove)
                        {
                            is_taken_out |= path.steps.len() < store.path.steps.len()
                                || *kind == ChangeKind::Remove
                                || inside == Some("");
                        } else if inside
                            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
                        {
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
        found.filter(|_| is_changed && !is_taken_out)
    }
}

/// Whether two paths may share a part. Different literal keys do not.
fn may_meet(ours: &[Step], theirs: &[Step]) -> bool {
    let differ = |steps: (&Step, &Step)| matches!(steps, (Step::Key(Some(ours)), Step::Key(Some(theirs))) if ours != theirs);
    overlap(ours, theirs) && !ours.iter().zip(theirs).any(differ)
}

/// Whether a change on an overlapping path alters the value at `original`. Adding or removing its neighbours does not.
fn reaches((path, kind): &(Path, ChangeKind), original: &Path) -> bool {
    match kind {
        ChangeKind::Remove => path.steps.len() > original.steps.len(),
        _ => path.steps.len() >= original.steps.len(),
    }
}
