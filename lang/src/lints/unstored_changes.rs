//! Warns of a change to a copy of stored data that is read, for example by a reply, but never stored.
//!
//! A copy counts as stored if it goes into the state or to the caller, or if a part of it goes back to the variable that it
//! came from. Cursors and work lists also start as copies, so they are recognised and left alone.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::{Type, TypeId, TypeTable};

use super::Context;
use super::lost_changes::{live, working_form};
use super::origin::{Name, Original, Variable, variables};
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::{ChangeKind, Event, Flow, Node, Path, Sink, Target};
use crate::typed::{Function, LocalId, Root};

/// Whether each variable is stored, if it holds the whole copy or a part. It is `false` while that is being found out.
type Followed = BTreeMap<(LocalId, bool), bool>;

/// Follows the value of one copy through a body.
struct Follower<'f> {
    context: &'f Context<'f>,
    functions: &'f [Function],
    flow: &'f Flow<'f>,
    original: Original,
}

impl<'f> Follower<'f> {
    /// The nodes that may store a variable. `is_whole` says whether it holds the whole copy, `depth` steps down.
    fn stores(
        &self,
        local: LocalId,
        (is_whole, depth): (bool, usize),
        seen: &mut Followed,
    ) -> Vec<(usize, &'f Path)> {
        let mut found = Vec::new();
        for (index, Node { event, sinks, .. }) in self.flow.graph.nodes.iter().enumerate() {
            match event {
                Event::Read(path) if path.root == Root::Local(local) => {
                    let is_whole = is_whole && path.steps.len() <= depth;
                    if sinks.iter().any(|it| self.keeps(*it, is_whole, seen)) {
                        found.push((index, path));
                    }
                }
                Event::Call(function, places, _)
                    if places.len() > 1 || self.keeps(Sink::Argument(*function), false, seen) =>
                {
                    let paths = places.iter().map(|it| (index, &it.1.path));
                    found.extend(paths.filter(|it| it.1.root == Root::Local(local)));
                }
                _ => {}
            }
        }
        found
    }

    fn keeps(&self, sink: Sink, is_whole: bool, seen: &mut Followed) -> bool {
        let function = self.flow.function.map(|it| &self.functions[it.0]);
        let counts =
            |root| is_whole || !matches!(self.original, Original::Stored(it) if it != root);
        match sink {
            Sink::Variable(Root::Local(local))
                if local.0 >= function.map_or(0, |it| it.parameters.len()) =>
            {
                if let Some(known) = seen.get(&(local, is_whole)) {
                    return *known;
                }
                seen.insert((local, is_whole), false);
                let is_stored = !self.stores(local, (is_whole, usize::MAX), seen).is_empty();
                seen.insert((local, is_whole), is_stored);
                is_stored
            }
            Sink::Variable(root) => counts(root),
            Sink::Argument(callee) => self.functions[callee.0]
                .effects
                .writes
                .iter()
                .any(|it| counts(Root::State(*it))),
            Sink::Result => is_whole && !self.is_answer() || function.is_none(),
            Sink::Message => false,
        }
    }

    /// Whether the variable goes into a message or a result, directly or through another variable or a call.
    fn is_sent(&self, local: LocalId) -> bool {
        let (mut seen, mut open) = (BTreeSet::from([local]), vec![local]);
        while let Some(local) = open.pop() {
            let nodes = self.flow.graph.nodes.iter();
            let reads = nodes.filter(
                |it| matches!(&it.event, Event::Read(path) if path.root == Root::Local(local)),
            );
            for sink in reads.flat_map(|it| &it.sinks) {
                match *sink {
                    Sink::Message | Sink::Result => return true,
                    Sink::Argument(callee) if self.functions[callee.0].effects.sends => {
                        return true;
                    }
                    Sink::Variable(Root::Local(next)) if seen.insert(next) => open.push(next),
                    _ => {}
                }
            }
        }
        false
    }

    /// Whether the body returns a message.
    fn is_answer(&self) -> bool {
        let result = self
            .flow
            .function
            .and_then(|it| self.functions[it.0].result);
        result.is_some_and(|ty| self.context.names.message_of(ty).is_some())
    }

    /// The first change of the variable that is never stored.
    fn unstored(&self, variable: &'f Variable) -> Option<(&'f Name, &'f Target)> {
        let (graph, local) = (&self.flow.graph, variable.local);
        let mut changes = Vec::new();
        for (index, node) in graph.nodes.iter().enumerate() {
            match &node.event {
                Event::Change(kind, target) => changes.push((index, Some(*kind), target)),
                Event::Call(_, places, _) => {
                    changes.extend(places.iter().map(|it| (index, None, &it.1)))
                }
                _ => {}
            }
        }
        changes.retain(|it| it.2.path.root == Root::Local(local));
        let depth = usize::from(variable.name.is_none());
        let stores = self.stores(
            local,
            (true, depth),
            &mut Followed::from([((local, true), false), ((local, false), false)]),
        );
        let stored = live(graph, local, &[], &stores);
        let mut finishes = BTreeSet::new();
        graph.search(graph.exit?, &mut finishes, |_| true);
        let mut first = None;
        let loops = graph.loops_after(local);
        for (node, kind, target) in changes {
            let name = variable
                .name
                .as_ref()
                .or(variable.parts.get(&target.span))?;
            // A `var` in a pattern says that the original is meant.
            let is_meant = variable.name.is_none() && matches!(self.original, Original::Stored(_));
            if name.text.starts_with('_')
                || !is_meant
                    && self.is_scratch(
                        name,
                        kind,
                        target,
                        loops.iter().any(|it| it.contains(&node)),
                    )
            {
                return None;
            }
            if finishes.contains(&node)
                && !stored.contains(&node)
                && stores.iter().all(|it| it.0 != node)
            {
                first.get_or_insert((name, target));
            }
        }
        first
    }

    /// Whether a change shows that the variable only helps to compute something.
    fn is_scratch(
        &self,
        name: &Name,
        kind: Option<ChangeKind>,
        target: &Target,
        repeats: bool,
    ) -> bool {
        let Context { names, source, .. } = self.context;
        let Some(ty) = name.ty else {
            return true;
        };
        let is_reassigned = kind == Some(ChangeKind::Replace)
            && source.slice(target.span) == name.text
            && !source
                .slice(target.whole)
                .contains(&format!("..{}", name.text));
        let is_record = names.types.is_in_place(ty);
        let is_collection = names
            .types
            .get(ty)
            .is_some_and(|it| matches!(it, Type::List { .. }) || it.entries().is_some());
        let is_stored = match self.original {
            // A number that is not in a collection is usually the start of a calculation.
            Original::Stored(_) => {
                is_record
                    || is_collection
                    || !repeats && name.origin.place().is_some_and(|it| it.contains('['))
            }
            Original::Result(function) => {
                let effects = &self.functions[function.0].effects;
                let mut state = names.state.values().filter_map(|it| it.ty);
                is_record && effects.reads && state.any(|it| holds(&names.types, it, ty))
            }
        };
        !is_stored || is_reassigned || repeats && target.is_value
    }
}

/// Whether a variable of type `outer` is a `ty`, or a collection of them.
fn holds(types: &TypeTable, outer: TypeId, ty: TypeId) -> bool {
    outer == ty
        || match types.get(outer) {
            Some(
                Type::List { element: inner }
                | Type::Option { value: inner }
                | Type::Map { value: inner, .. }
                | Type::OrderedMap { value: inner, .. },
            ) => holds(types, *inner, ty),
            _ => false,
        }
}

pub(super) fn check(context: &mut Context<'_>, flow: &Flow<'_>, functions: &[Function]) {
    for variable in &variables(context, flow) {
        let Some(original) = variable.original else {
            continue;
        };
        let follower = Follower {
            context,
            functions,
            flow,
            original,
        };
        let Some((name, target)) = follower.unstored(variable) else {
            continue;
        };
        let message = format!("`{}` is a copy, and its change is never stored", name.text);
        let working = working_form(context, name, target);
        // Storing a copy that was edited for its receiver, say to hide a password, would destroy data.
        let hint = match follower.is_sent(variable.local) {
            true => format!(
                "if the change is only for the message, add `.copy()` where the copy is made. Only if the stored value must change too, {working}"
            ),
            false => working + "; if you only want a copy, add `.copy()`",
        };
        context.report(
            Diagnostic::new(&codes::LOST_CHANGE, name.span, message)
                .label(target.span, "this changes only the copy")
                .hint(hint),
        );
    }
}
