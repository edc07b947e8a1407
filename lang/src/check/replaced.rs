//! Refuses a `var` name from a pattern where the part that it stands for may no longer exist.
//!
//! The name is short for a path. That path leads to the matched part until something replaces an enum, option or
//! collection on the way, or removes or moves the element. So no path of control may lead from the match through such a
//! change to a use of the name. A call makes all changes that its function can make.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::{Type, TypeTable};

use super::alias;
use super::bodies::BodyFlow;
use super::checker::Checker;
use super::flow::{Builder, ChangeKind, Event, Path, Step};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::{FunctionId, LocalId, Root};

/// What a `var` name from a pattern stands for.
#[derive(Debug)]
pub(super) struct MatchedPart {
    name: LocalId,
    subject: LocalId,
    skipped_guards: Vec<Span>,
    path: Path,
    /// The number of steps up to the last one that can cease to exist: a key, or the value of a variant or option.
    fragile: usize,
}

/// A change that can end a part: a replacement or a removal.
type Replacement = (Path, ChangeKind);

/// The replacements that each function can make in the state and in its `var` parameters.
type Summaries = BTreeMap<FunctionId, BTreeSet<Replacement>>;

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
            subject: name.subject,
            skipped_guards: name.skipped_guards.clone(),
            path: body.path_of(&name.alias.value(local.span))?,
            fragile: last + 1,
        })
    });
    parts.collect()
}

impl MatchedPart {
    fn is_ended_by(&self, (path, kind): &Replacement) -> bool {
        let may_be_same = |steps: (&Step, &Step)| match steps {
            (Step::Key(None), _) | (_, Step::Key(None)) => true,
            (ours, theirs) => ours == theirs,
        };
        // A removal affects its last step, a replacement only the steps after that.
        let intact = path.steps.len() - usize::from(*kind == ChangeKind::Remove);
        path.root == self.path.root
            && intact < self.fragile
            && path.steps.iter().zip(&self.path.steps).all(may_be_same)
    }

    /// Whether the code at `span` lies in a guard that does not run before the arm of this name.
    fn skips(&self, span: Span) -> bool {
        let mut guards = self.skipped_guards.iter();
        guards.any(|guard| guard.start <= span.start && span.end <= guard.end)
    }
}

/// The replacements that an event can make.
fn replacements(event: &Event, summaries: &Summaries) -> Vec<Replacement> {
    match event {
        Event::Change(kind @ (ChangeKind::Replace | ChangeKind::Remove), target) => {
            vec![(target.path.clone(), *kind)]
        }
        Event::Call(function, places, _) => {
            let made = summaries.get(function).into_iter().flatten();
            let in_caller = |(path, kind): &Replacement| {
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
    pub(super) fn refuse_replaced_parts(&mut self, bodies: &[BodyFlow]) {
        let parts = bodies.iter().flat_map(|body| &body.parts);
        let matched: BTreeSet<Root> = parts.map(|part| part.path.root).collect();
        if matched.is_empty() {
            return;
        }
        let summaries = self.summaries(bodies, &matched);
        for body in bodies {
            for part in &body.parts {
                self.check_uses(body, part, &summaries);
            }
        }
    }

    /// Leaves out the state variables that are not `matched`. This ends, because no path is longer than its type is deep.
    fn summaries(&self, bodies: &[BodyFlow], matched: &BTreeSet<Root>) -> Summaries {
        let mut summaries = Summaries::new();
        let mut grew = true;
        while std::mem::take(&mut grew) {
            for body in bodies.iter().rev() {
                let Some(id) = body.function else { continue };
                let signature = self.functions.instances[id.0].signature.as_ref();
                let parameters = signature.map_or(0, |it| it.parameters.len());
                let nodes = body.graph.nodes.iter();
                let made = nodes.flat_map(|node| replacements(&node.event, &summaries));
                let made = made.filter(|(path, _)| match path.root {
                    Root::Local(local) => local.0 < parameters,
                    Root::State(_) => matched.contains(&path.root),
                });
                let made: BTreeSet<Replacement> = made.collect();
                grew |= made.len() > summaries.get(&id).map_or(0, BTreeSet::len);
                summaries.insert(id, made);
            }
        }
        summaries
    }

    /// Reports the first use of a name after each change that may end its part.
    fn check_uses(&mut self, body: &BodyFlow, part: &MatchedPart, summaries: &Summaries) {
        let mut seen = BTreeSet::new();
        for (index, node) in body.graph.nodes.iter().enumerate() {
            let used = match node.event {
                Event::Use(name, span) if name == part.name => span,
                _ => continue,
            };
            let mut cause = None;
            body.graph.search(index, &mut seen, |event| {
                let made = replacements(event, summaries);
                if cause.is_none() && made.iter().any(|it| part.is_ended_by(it)) {
                    cause = self.cause(event).filter(|(span, _)| !part.skips(*span));
                }
                !matches!(event, Event::Bind(local) if *local == part.subject)
            });
            if let Some((span, how)) = cause {
                let message = "this value may no longer exist";
                self.report(
                    Diagnostic::new(&codes::CHANGED_TWICE, used, message)
                        .label(span, how)
                        .hint("use it before it is replaced, or match the variable again"),
                );
            }
        }
    }

    /// The label for an event that ends a part.
    fn cause(&self, event: &Event) -> Option<(Span, String)> {
        let here = || "it is replaced here".to_string();
        Some(match event {
            Event::Change(_, target) => (target.span, here()),
            Event::Call(function, _, span) => match self.function_name_of(*function) {
                (_, true) => (*span, here()),
                (name, false) => (*span, format!("`{name}` may replace it")),
            },
            _ => return None,
        })
    }
}
