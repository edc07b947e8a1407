//! Finds the uses of a `var` name from a pattern where the part that it stands for may no longer exist.
//!
//! The name is short for a path. That path leads to the matched part until something replaces an enum, option or
//! collection on the way, or removes or moves the element. A direct change of this kind before a use is an error. If a change
//! only might hit the part, as in a call, there is a warning, and `lowering/watched/` adds a check at run time.

use std::collections::BTreeSet;

use pasc_vm::types::{Type, TypeTable};

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::{
    Change, Summaries, WatchedPart, WatchedParts, changes, ends, summaries,
};
use crate::flow::{ChangeKind, Event, Flow, Path, Step};
use crate::source::Span;
use crate::typed::{LocalId, Root, alias};

/// What a `var` name from a pattern stands for.
#[derive(Debug)]
struct MatchedPart {
    name: LocalId,
    text: String,
    alias: alias::Alias,
    subject: LocalId,
    skipped_guards: Vec<Span>,
    path: Path,
    /// The number of steps up to the last one that can cease to exist: a key, or the value of a variant or option.
    fragile: usize,
}

/// The `var` names in the patterns of a body.
fn matched_parts(flow: &Flow<'_>, types: &TypeTable) -> Vec<MatchedPart> {
    let is_fragile = |step: &alias::Step| match *step {
        alias::Step::Field { record, .. } => {
            matches!(types.get(record), Some(Type::Option { .. }))
                || types.variants(record).len() > 1
        }
        alias::Step::Index { .. } => true,
    };
    let locals = flow.body.locals.iter().enumerate();
    let parts = locals.filter_map(|(index, local)| {
        let name = local.alias.as_ref()?;
        let last = name.alias.path.iter().rposition(is_fragile)?;
        Some(MatchedPart {
            name: LocalId(index),
            text: local.name.clone(),
            alias: name.alias.clone(),
            subject: name.subject,
            skipped_guards: name.skipped_guards.clone(),
            path: flow.path_of(&name.alias.value(local.span))?,
            fragile: last + 1,
        })
    });
    parts.collect()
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

pub(super) fn check(context: &mut Context<'_>, flows: &[Flow<'_>]) -> WatchedParts {
    let types = context.types();
    let parts = Vec::from_iter(flows.iter().map(|flow| matched_parts(flow, types)));
    let matched: BTreeSet<Root> = parts.iter().flatten().map(|part| part.path.root).collect();
    let mut watched = WatchedParts::default();
    if matched.is_empty() {
        return watched;
    }
    watched.summaries = summaries(context.instances, flows, &matched);
    for (flow, parts) in flows.iter().zip(parts) {
        let parts = parts
            .iter()
            .filter_map(|part| check_uses(context, flow, part, &watched.summaries));
        let instances = watched.parts.entry(flow.body.span).or_default();
        instances.push_back(parts.collect());
    }
    for node in flows.iter().flat_map(|flow| &flow.graph.nodes) {
        if let Event::Change(ChangeKind::Update, target) = &node.event {
            watched.updates.insert(target.whole);
        }
    }
    watched
}

/// Reports the first use of a name after each change that may end its part.
fn check_uses(
    context: &mut Context<'_>,
    flow: &Flow<'_>,
    part: &MatchedPart,
    summaries: &Summaries,
) -> Option<WatchedPart> {
    let (mut seen, mut uses, mut causes) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for (index, node) in flow.graph.nodes.iter().enumerate() {
        let used = match node.event {
            Event::Use(name, span) if name == part.name => span,
            _ => continue,
        };
        uses.insert(used);
        let mut found = Vec::new();
        flow.graph.search(index, &mut seen, |event| {
            let made = changes(event, summaries);
            if let Some((path, _)) = made.iter().find(|it| part.is_ended_by(it))
                && let Some((span, diagnostic)) = cause(context, event, part, path, used)
                && !part.skips(span)
            {
                causes.insert(span);
                found.push(diagnostic);
            }
            !matches!(event, Event::Bind(local) if *local == part.subject)
        });
        if let Some(worst) = found.into_iter().min_by_key(|it| it.code.severity) {
            context.report(worst);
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
    context: &Context<'_>,
    event: &Event,
    part: &MatchedPart,
    path: &Path,
    used: Span,
) -> Option<(Span, Diagnostic)> {
    let (target, callee) = match event {
        Event::Change(_, target) => (Some(target), None),
        Event::Call(function, places, span) => match context.function_name_of(*function) {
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
    let (span, how) = callee.or(target.map(|it| (it.whole, "this may replace it".to_string())))?;
    let message = format!("{message}, which would be a runtime error");
    Some((
        span,
        Diagnostic::new(&codes::PART_MAY_BE_REPLACED, used, message)
            .label(span, how)
            .hint(hint),
    ))
}
