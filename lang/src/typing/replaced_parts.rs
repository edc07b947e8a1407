//! Finds the uses of a `var` name from a pattern where the part that it stands for may no longer exist.
//!
//! The name is short for a path. That path leads to the matched part until something replaces an enum, option or
//! collection on the way, or removes or moves the element. A direct change of this kind before a use is an error. If a change
//! only might hit the part, as in a call, there is a warning, and `watched/` adds a check at run time.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::{Type, TypeTable};

use super::alias;
use super::bodies::BodyFlow;
use super::checker::Checker;
use super::flow::{Builder, ChangeKind, Event, Path, Step};
use super::watched::WatchedPart;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::{FunctionId, LocalId, Root};

/// What a `var` name from a pattern stands for.
#[derive(Debug)]
pub(super) struct MatchedPart {
    name: LocalId,
    text: String,
    alias: alias::Alias,
    subject: LocalId,
    skipped_guards: Vec<Span>,
    path: Path,
    /// The number of steps up to the last one that can cease to exist: a key, or the value of a variant or option.
    fragile: usize,
}

/// A path, and how it changes.
pub(super) type Change = (Path, ChangeKind);

/// The changes that each function can make in the state and in its `var` parameters.
pub(super) type Summaries = BTreeMap<FunctionId, BTreeSet<Change>>;

/// The `var` names in the patterns of a body.
pub(super) fn matched_parts(body: &Builder<'_>, types: &TypeTable) -> Vec<MatchedPart> {
    let is_fragile = |step: &alias::Step| match *step {
        alias::Step::Field { record, .. } => {
            matches!(types.get(record), Some(Type::Option { .. }))
                || types.variants(record).len() > 1
        }
        alias::Step::Index { .. } => true,
    };
    let locals = body.scope.locals.iter().enumerate();
    let parts = locals.filter_map(|(index, local)| {
        let name = local.alias.as_ref()?;
        let last = name.alias.path.iter().rposition(is_fragile)?;
        Some(MatchedPart {
            name: LocalId(index),
            text: local.name.clone(),
            alias: name.alias.clone(),
            subject: name.subject,
            skipped_guards: name.skipped_guards.clone(),
            path: body.path_of(&name.alias.value(local.span))?,
            fragile: last + 1,
        })
    });
    parts.collect()
}

/// Whether a change may replace, remove or move what these steps lead to. The last step is one that can cease to exist.
pub(super) fn ends((path, kind): &Change, root: Root, steps: &[Step]) -> bool {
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

impl MatchedPart {
    fn is_ended_by(&self, change: &Change) -> bool {
        ends(change, self.path.root, &self.path.steps[..self.fragile])
    }

    /// Whether the code at `span` lies in a guard that does not run before the arm of this name.
    fn skips(&self, span: Span) -> bool {
        let mut guards = self.skipped_guards.iter();
        guards.any(|guard| guard.start <= span.start && span.end <= guard.end)
    }
}

/// The changes that an event can make.
pub(super) fn changes(event: &Event, summaries: &Summaries) -> Vec<Change> {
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

impl Checker<'_> {
    pub(super) fn check_replaced_parts(&mut self, bodies: &[BodyFlow]) {
        let parts = bodies.iter().flat_map(|body| &body.parts);
        let matched: BTreeSet<Root> = parts.map(|part| part.path.root).collect();
        if matched.is_empty() {
            return;
        }
        let summaries = self.summaries(bodies, &matched);
        for body in bodies {
            let parts = body
                .parts
                .iter()
                .filter_map(|part| self.check_uses(body, part, &summaries));
            let parts = parts.collect();
            self.functions
                .watched
                .parts
                .entry(body.span)
                .or_default()
                .push_back(parts);
        }
        let events = bodies
            .iter()
            .flat_map(|it| &it.graph.nodes)
            .map(|it| &it.event);
        let updates = events.filter_map(|event| match event {
            Event::Change(ChangeKind::Update, target) => Some(target.whole),
            _ => None,
        });
        self.functions.watched.updates = updates.collect();
        self.functions.watched.summaries = summaries;
    }

    /// Leaves out the state variables that are not `matched`. This ends, because no path is longer than its type is deep.
    pub(super) fn summaries(&self, bodies: &[BodyFlow], matched: &BTreeSet<Root>) -> Summaries {
        self.summaries_by(bodies, matched, changes)
    }

    /// The same with another opinion on what an event changes.
    pub(super) fn summaries_by(
        &self,
        bodies: &[BodyFlow],
        matched: &BTreeSet<Root>,
        changes: fn(&Event, &Summaries) -> Vec<Change>,
    ) -> Summaries {
        let mut summaries = Summaries::new();
        let mut grew = true;
        while std::mem::take(&mut grew) {
            for body in bodies.iter().rev() {
                let Some(id) = body.function else { continue };
                let signature = self.functions.instances[id.0].signature.as_ref();
                let parameters = signature.map_or(0, |it| it.parameters.len());
                let nodes = body.graph.nodes.iter();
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

    /// Reports the first use of a name after each change that may end its part.
    fn check_uses(
        &mut self,
        body: &BodyFlow,
        part: &MatchedPart,
        summaries: &Summaries,
    ) -> Option<WatchedPart> {
        let (mut seen, mut uses, mut causes) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for (index, node) in body.graph.nodes.iter().enumerate() {
            let used = match node.event {
                Event::Use(name, span) if name == part.name => span,
                _ => continue,
            };
            uses.insert(used);
            let mut found = Vec::new();
            body.graph.search(index, &mut seen, |event| {
                let made = changes(event, summaries);
                if let Some((path, _)) = made.iter().find(|it| part.is_ended_by(it))
                    && let Some((span, diagnostic)) = self.cause(event, part, path, used)
                    && !part.skips(span)
                {
                    causes.insert(span);
                    found.push(diagnostic);
                }
                !matches!(event, Event::Bind(local) if *local == part.subject)
            });
            if let Some(worst) = found.into_iter().min_by_key(|it| it.code.severity) {
                self.report(worst);
            }
        }
        (!causes.is_empty()).then(|| WatchedPart {
            name: part.text.clone(),
            alias: part.alias.prefix(part.fragile),
            subject: part.subject,
            uses,
            causes,
        })
    }

    /// The code of an event that may end a part by changing `path`, and the diagnostic for a later use.
    fn cause(
        &self,
        event: &Event,
        part: &MatchedPart,
        path: &Path,
        used: Span,
    ) -> Option<(Span, Diagnostic)> {
        let (target, callee) = match event {
            Event::Change(_, target) => (Some(target), None),
            Event::Call(function, places, span) => match self.function_name_of(*function) {
                (_, true) => (places.first().map(|it| &it.1), None),
                (name, false) => (None, Some((*span, format!("`{name}` may replace it")))),
            },
            _ => return None,
        };
        let is_certain =
            !path.steps.contains(&Step::Key(None)) && part.path.steps.starts_with(&path.steps);
        let message = "this value may no longer exist";
        let hint = "use it before it is replaced, or match the variable again";
        if let Some(target) =
            target.filter(|it| is_certain || !it.is_value && it.whole.end <= used.start)
        {
            let error = Diagnostic::new(&codes::CHANGED_TWICE, used, message);
            return Some((
                target.whole,
                error.label(target.span, "it is replaced here").hint(hint),
            ));
        }
        let (span, how) =
            callee.or(target.map(|it| (it.whole, "this may replace it".to_string())))?;
        let message = format!("{message}, which would be a runtime error");
        Some((
            span,
            Diagnostic::new(&codes::PART_MAY_BE_REPLACED, used, message)
                .label(span, how)
                .hint(hint),
        ))
    }
}
