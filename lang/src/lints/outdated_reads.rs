//! Reports a statement that reads a variable, and then changes it before it has used the value.
//!
//! In `total = total + fee()`, the sum starts from the old `total`, so the assignment undoes whatever `fee` does to it.

use std::collections::{BTreeMap, BTreeSet};

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::{Change, changes, may_meet, summaries};
use crate::flow::waiting::{Computed, Interruption};
use crate::flow::{ChangeKind, Event, Flow, Path, Step};
use crate::source::Span;
use crate::typed::{Function, FunctionId, Root};

/// A value that waits while the node of an event changes its variable. The change may still miss the part that was read.
struct Suspect<'f> {
    read: Path,
    span: Span,
    event: &'f Event,
}

impl Suspect<'_> {
    fn change(&self) -> Span {
        match self.event {
            Event::Change(_, target) => target.whole,
            Event::Call(.., span) => *span,
            _ => self.span,
        }
    }
}

pub(super) fn check(context: &mut Context<'_>, flows: &[Flow<'_>], functions: &[Function]) {
    let search = Search {
        context,
        functions,
        bodies: flows
            .iter()
            .filter_map(|flow| Some((flow.function?, flow)))
            .collect(),
    };
    let mut suspects = Vec::new();
    for flow in flows.iter().filter(|flow| !flow.body.is_library) {
        for interruption in &flow.waiting.interruptions {
            search.add_suspects(flow, interruption, &mut suspects);
        }
    }
    if suspects.is_empty() {
        return;
    }
    let roots = suspects.iter().map(|suspect| suspect.read.root).collect();
    let summaries = summaries(context.instances, flows, &roots);
    for suspect in suspects {
        // `xs.sort(by …)` with a function that changes `xs` has a better error.
        let is_reported =
            |it: &Diagnostic| it.code == &codes::REMOVAL_IN_LOOP && it.span == suspect.change();
        if context.found.iter().any(is_reported) {
            continue;
        }
        if changes(suspect.event, &summaries)
            .iter()
            .any(|change| outdates(change, &suspect.read))
        {
            context.report(error(&suspect));
        }
    }
}

fn outdates((changed, kind): &Change, read: &Path) -> bool {
    let is_about_keys =
        read.steps.len() <= changed.steps.len() || read.steps.last() == Some(&Step::Presence);
    changed.root == read.root
        && may_meet(&changed.steps, &read.steps)
        && (*kind != ChangeKind::Grow || is_about_keys)
}

fn error(suspect: &Suspect<'_>) -> Diagnostic {
    let message = "this is read before the same statement changes it, so the value is out of date";
    let hint = "make the change first, in a `let` of its own; if you mean the old value, add `.copy()` to it";
    Diagnostic::new(&codes::OUTDATED_READ, suspect.span, message)
        .label(suspect.change(), "this changes it")
        .hint(hint)
        .with_own_form()
}

struct Search<'s, 'f> {
    context: &'s Context<'s>,
    functions: &'s [Function],
    bodies: BTreeMap<FunctionId, &'f Flow<'f>>,
}

impl<'f> Search<'_, 'f> {
    fn add_suspects(
        &self,
        flow: &'f Flow<'_>,
        interruption: &Interruption,
        out: &mut Vec<Suspect<'f>>,
    ) {
        let event = &flow.graph.nodes[interruption.node].event;
        let changed = self.changed_roots(event);
        let mut top = interruption.top.filter(|_| !changed.is_empty());
        while let Some(index) = top {
            let waiting = &flow.waiting.all[index];
            top = waiting.below;
            let reads = match waiting.value {
                Computed::Read(ref path) => vec![path.clone()],
                // A call with effects is a step of its own, as in `(next_id(), next_id())`.
                Computed::Result(function, before) if self.has_used_arguments(function) => {
                    top = before;
                    continue;
                }
                Computed::Result(function, _) => self.state_read_by(function),
            };
            let is_assigned = |read: &Path| {
                let assigned = interruption.assigned.as_ref();
                assigned.is_none_or(|it| it.root == read.root && may_meet(&it.steps, &read.steps))
            };
            let reads = reads
                .into_iter()
                .filter(|read| changed.contains(&read.root) && is_assigned(read));
            out.extend(reads.map(|read| Suspect {
                read,
                span: waiting.span,
                event,
            }));
        }
    }

    fn has_used_arguments(&self, function: FunctionId) -> bool {
        let called = &self.functions[function.0];
        !called.effects.writes.is_empty()
            || called
                .parameters
                .iter()
                .any(|parameter| parameter.changeable)
            || self.context.function_name_of(function) == ("value_copy", true)
    }

    fn changed_roots(&self, event: &Event) -> BTreeSet<Root> {
        match event {
            Event::Change(_, target) => BTreeSet::from([target.path.root]),
            Event::Call(function, places, _) => {
                let state = self.functions[function.0]
                    .effects
                    .writes
                    .iter()
                    .copied()
                    .map(Root::State);
                state
                    .chain(places.iter().map(|(_, place)| place.path.root))
                    .collect()
            }
            _ => BTreeSet::new(),
        }
    }

    /// The parts of the state that a function or its callees read.
    fn state_read_by(&self, function: FunctionId) -> Vec<Path> {
        let mut found = Vec::new();
        let mut seen = BTreeSet::new();
        let mut open = vec![function];
        while let Some(function) = open.pop() {
            if !self.functions[function.0].effects.reads || !seen.insert(function) {
                continue;
            }
            for node in self
                .bodies
                .get(&function)
                .iter()
                .flat_map(|flow| &flow.graph.nodes)
            {
                match &node.event {
                    Event::Read(path) if matches!(path.root, Root::State(_)) => {
                        found.push(path.clone())
                    }
                    Event::Call(callee, ..) => open.push(*callee),
                    _ => {}
                }
            }
        }
        found
    }
}
