//! What events and functions can change, and whether a change affects a place.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{ChangeKind, Event, Flow, Path, Step};
use crate::source::Span;
use crate::typed::alias::Alias;
use crate::typed::annotated::Instance;
use crate::typed::{FunctionId, LocalId, Place, Root};

/// A path, and how it changes.
pub(crate) type Change = (Path, ChangeKind);

/// The changes that each function can make in the state and in its `var` parameters.
pub(crate) type Summaries = BTreeMap<FunctionId, BTreeSet<Change>>;

/// The changes that an event can make.
pub(crate) fn changes(event: &Event, summaries: &Summaries) -> Vec<Change> {
    match event {
        Event::Change(kind, target) => {
            vec![(target.path.clone(), *kind)]
        }
        Event::Call(function, places, _) => {
            let made = summaries.get(function).into_iter().flatten();
            let in_caller = |(path, kind): &Change| {
                let Root::Local(parameter) = path.root else {
                    return Some((path.clone(), *kind));
                };
                let (_, place) = places.iter().find(|place| place.0 == parameter.0)?;
                let mut whole = place.path.clone();
                whole.steps.extend_from_slice(&path.steps);
                Some((whole, *kind))
            };
            made.filter_map(in_caller).collect()
        }
        _ => Vec::new(),
    }
}

/// Leaves out the state variables that are not `matched`. This ends, because no path is longer than its type is deep.
pub(crate) fn summaries(
    instances: &[Instance],
    flows: &[Flow<'_>],
    matched: &BTreeSet<Root>,
) -> Summaries {
    summaries_by(instances, flows, matched, changes)
}

/// The same with another opinion on what an event changes.
pub(crate) fn summaries_by(
    instances: &[Instance],
    flows: &[Flow<'_>],
    matched: &BTreeSet<Root>,
    changes: fn(&Event, &Summaries) -> Vec<Change>,
) -> Summaries {
    let mut summaries = Summaries::new();
    let mut grew = true;
    while std::mem::take(&mut grew) {
        for flow in flows.iter().rev() {
            let Some(id) = flow.function else { continue };
            let signature = instances[id.0].signature.as_ref();
            let parameters = signature.map_or(0, |it| it.parameters.len());
            let nodes = flow.graph.nodes.iter();
            let made = nodes.flat_map(|node| changes(&node.event, &summaries));
            let made = made.filter(|(path, _)| match path.root {
                Root::Local(local) => local.0 < parameters,
                Root::State(_) => matched.contains(&path.root),
            });
            let made = made.map(|(path, kind)| (Path { turn: None, ..path }, kind));
            let made: BTreeSet<Change> = made.collect();
            grew |= made.len() > summaries.get(&id).map_or(0, BTreeSet::len);
            summaries.insert(id, made);
        }
    }
    summaries
}

/// Whether a change may replace, remove or move what these steps lead to. The last step is one that can cease to exist.
pub(crate) fn ends((path, kind): &Change, root: Root, steps: &[Step]) -> bool {
    // A removal affects its last step, a replacement only the steps after that.
    let intact = match kind {
        ChangeKind::Remove => path.steps.len() - 1,
        ChangeKind::Replace => path.steps.len(),
        ChangeKind::Update | ChangeKind::Grow => return false,
    };
    let may_be_same = |steps: (&Step, &Step)| match steps {
        (Step::Key(None), _) | (_, Step::Key(None)) => true,
        (ours, theirs) => ours == theirs,
    };
    path.root == root && intact < steps.len() && path.steps.iter().zip(steps).all(may_be_same)
}

/// Whether two paths from one variable may share a part. Elements can move, so all keys count as the same.
pub(crate) fn overlap(ours: &[Step], theirs: &[Step]) -> bool {
    let mut steps = ours.iter().zip(theirs);
    steps.all(|steps| matches!(steps, (Step::Key(_), Step::Key(_))) || steps.0 == steps.1)
}

/// Whether two paths may share a part. Different literal keys do not.
pub(crate) fn may_meet(ours: &[Step], theirs: &[Step]) -> bool {
    let differ = |steps: (&Step, &Step)| matches!(steps, (Step::Key(Some(ours)), Step::Key(Some(theirs))) if ours != theirs);
    overlap(ours, theirs) && !ours.iter().zip(theirs).any(differ)
}

/// Whether a change on an overlapping path alters the value at `original`. Adding or removing its neighbours does not.
pub(crate) fn reaches((path, kind): &(Path, ChangeKind), original: &Path) -> bool {
    match kind {
        ChangeKind::Remove => path.steps.len() > original.steps.len(),
        _ => path.steps.len() >= original.steps.len(),
    }
}

/// The `var` names from patterns that need a check at run time. A lint finds them, and lowering adds the checks.
#[derive(Debug, Default)]
pub(crate) struct WatchedParts {
    /// By the span of their body, for each instance of it.
    pub(crate) parts: BTreeMap<Span, VecDeque<Vec<WatchedPart>>>,
    pub(crate) summaries: Summaries,
    /// The assignments that replace nothing, such as `xs = xs + ys`.
    pub(crate) updates: BTreeSet<Span>,
}

#[derive(Debug)]
pub(crate) struct WatchedPart {
    pub(crate) name: String,
    /// The way to the part, up to the last step that can cease to exist.
    pub(crate) alias: Alias,
    pub(crate) subject: LocalId,
    pub(crate) uses: BTreeSet<Span>,
    /// The calls and changes that may replace it.
    pub(crate) causes: BTreeSet<Span>,
}

/// What lowering must check at run time, because the lints cannot tell.
#[derive(Debug, Default)]
pub(crate) struct RunTimeChecks {
    pub(crate) parts: WatchedParts,
    /// By the span of their body, for each instance of it.
    pub(crate) copies: BTreeMap<Span, VecDeque<Vec<WatchedCopy>>>,
}

/// A copy that is stored back, after a change that hits its original only if two keys are equal.
#[derive(Debug)]
pub(crate) struct WatchedCopy {
    /// The variable that is declared when the copy is made.
    pub(crate) start: LocalId,
    /// Its keys can be computed before that declaration.
    pub(crate) original: Place,
    /// The assignments that store the copy, with what they say if it is stale.
    pub(crate) stores: BTreeMap<Span, String>,
    /// The assignments that make the copy again.
    pub(crate) renewals: BTreeSet<Span>,
    /// Whether a store can follow another store or a renewal.
    pub(crate) is_used_again: bool,
}
