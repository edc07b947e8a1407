//! Reports a change that is read, for example by a reply, but never stored. The variable is a copy of stored data, or has been
//! stored itself.
//!
//! A copy counts as stored if it goes into the state or to the caller, or if a part of it goes back to the variable that it
//! came from. A cursor also starts as a copy, so it is left alone.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use pasc_vm::types::{Type, TypeId, TypeTable};

use super::Context;
use super::lost_changes::{live, working_form};
use super::origin::{Name, Original, Variable, variables};
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::{ChangeKind, Event, Flow, Initial, Node, Path, Sink, Step, Target};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::{Expr, ExprKind, Function, ListChange, LocalId, Root, Statement, StatementKind};

/// Whether each variable is stored, if it holds the whole copy or a part. It is `false` while that is being found out.
type Followed = BTreeMap<(LocalId, bool), bool>;

/// Follows the value of one copy through a body.
struct Follower<'f> {
    context: &'f Context<'f>,
    functions: &'f [Function],
    flow: &'f Flow<'f>,
    original: Original,
    /// If the variable is no copy: the statement that stores it. Only later changes matter then.
    stored_by: Option<Span>,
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
            if name.text.starts_with('_') {
                return None;
            }
            let is_read_in = |nodes: &RangeInclusive<usize>| {
                graph.nodes[nodes.clone()].iter().any(
                    |it| matches!(&it.event, Event::Read(path) if path.root == Root::Local(local)),
                )
            };
            let is_cursor = kind.is_none() && target.is_value
                || loops.iter().any(|it| it.contains(&node) && is_read_in(it));
            if (is_meant || !self.is_scratch(name, kind, target, is_cursor))
                && finishes.contains(&node)
                && !stored.contains(&node)
                && stores.iter().all(|it| it.0 != node)
                && self.follows_store(local, node)
            {
                first.get_or_insert((name, target));
            }
        }
        first
    }

    /// Whether a variable starts as the values of a map.
    fn is_listing(&self, target: &Target) -> bool {
        let Root::Local(local) = target.path.root else {
            return false;
        };
        matches!(self.flow.initial.get(&local), Some(Initial::Value(Expr { kind: ExprKind::Call(function, _), .. }))
            if matches!(self.context.function_name_of(*function), ("map_values" | "ordered_map_values", true)))
    }

    fn follows_store(&self, local: LocalId, node: usize) -> bool {
        let Some(store) = self.stored_by else {
            return true;
        };
        let mut follows = false;
        self.flow
            .graph
            .search(node, &mut BTreeSet::new(), |event| match event {
                Event::Bind(bound) => *bound != local,
                Event::Change(kind, target) => {
                    follows |= target.whole == store;
                    *kind != ChangeKind::Replace
                        || target.path.root != Root::Local(local)
                        || !target.path.steps.is_empty()
                }
                _ => true,
            });
        follows
    }

    /// Whether a change only helps to compute something: it gives the variable another value, advances a cursor, or rearranges a new list.
    fn is_scratch(
        &self,
        name: &Name,
        kind: Option<ChangeKind>,
        target: &Target,
        is_cursor: bool,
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
        let is_record = names.types.is_in_place(ty) && names.decimal != Some(ty);
        let is_collection = names
            .types
            .get(ty)
            .is_some_and(|it| matches!(it, Type::List { .. }) || it.entries().is_some());
        let changes_element = target
            .path
            .steps
            .iter()
            .any(|step| matches!(step, Step::Field(_)));
        let is_stored = match self.original {
            _ if is_collection && self.is_listing(target) => changes_element,
            Original::Stored(_) if is_record || is_collection => true,
            Original::Stored(root) => {
                let is_entry = name.origin.place().is_some_and(|it| it.contains('['));
                (is_entry || matches!(root, Root::State(_)))
                    && !is_cursor
                    && self.stored_by.is_none()
            }
            Original::Result(function) => {
                let effects = &self.functions[function.0].effects;
                let mut state = names.state.values().filter_map(|it| it.ty);
                is_record && effects.reads && state.any(|it| holds(&names.types, it, ty))
            }
        };
        !is_stored || is_reassigned
    }
}

/// Finds the statements that put a whole variable into the state.
#[derive(Default)]
struct Stores(Vec<Stored>);

struct Stored {
    local: LocalId,
    root: Root,
    statement: Span,
}

impl Stores {
    fn add(&mut self, value: &Expr, root: Root, statement: Span) {
        match &value.kind {
            ExprKind::Local(local) => self.0.push(Stored {
                local: *local,
                root,
                statement,
            }),
            ExprKind::Record(parts) | ExprKind::List(parts) => parts
                .iter()
                .for_each(|part| self.add(part, root, statement)),
            _ => {}
        }
    }
}

impl Visitor for Stores {
    fn statement(&mut self, statement: &Statement) {
        use StatementKind::*;
        if let Assign { place, value }
        | Put { place, value }
        | Update { place, value, .. }
        | Change {
            place,
            change: ListChange::Push(value) | ListChange::Insert(_, value),
        } = &statement.kind
            && matches!(place.root, Root::State(_))
        {
            self.add(value, place.root, statement.span);
        }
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
    let variables = variables(context, flow);
    let mut stores = Stores::default();
    if let Some(block) = flow.body.finished_block().filter(|_| !variables.is_empty()) {
        walk::block(&mut stores, block);
    }
    for variable in &variables {
        let follower = |original, stored_by| Follower {
            context,
            functions,
            flow,
            original,
            stored_by,
        };
        let as_copy = variable
            .original
            .and_then(|original| copy_error(&follower(original, None), variable));
        let error = as_copy.or_else(|| {
            let mut own = stores
                .0
                .iter()
                .filter(|store| store.local == variable.local);
            own.find_map(|store| {
                let (name, target) = follower(Original::Stored(store.root), Some(store.statement))
                    .unstored(variable)?;
                Some(late_change_error(name, target, store))
            })
        });
        context.found.extend(error);
    }
}

fn copy_error(follower: &Follower<'_>, variable: &Variable) -> Option<Diagnostic> {
    let (name, target) = follower.unstored(variable)?;
    let message = format!("`{}` is a copy, and its change is never stored", name.text);
    let working = working_form(follower.context, name, target);
    // Storing a copy that was edited for its receiver, say to hide a password, would destroy data.
    let hint = if follower.is_sent(variable.local) {
        format!(
            "if the change is only for the message, add `.copy()` where the copy is made. Only if the stored value must change too, {working}"
        )
    } else {
        working + "; if you only want a copy, add `.copy()`"
    };
    let error = Diagnostic::new(&codes::LOST_CHANGE, name.span, message)
        .label(target.span, "this changes only the copy")
        .hint(hint);
    Some(error.with_own_form())
}

fn late_change_error(name: &Name, target: &Target, store: &Stored) -> Diagnostic {
    let Name { text, span, .. } = name;
    let message = format!("`{text}` is changed after it was stored, so the state lacks the change");
    let hint = format!(
        "make the change first; if the state must keep the earlier value, store `{text}.copy()`"
    );
    Diagnostic::new(&codes::LOST_CHANGE, *span, message)
        .label(store.statement, "a copy is stored here")
        .label(target.span, "this changes only the variable")
        .hint(hint)
        .with_own_form()
}
