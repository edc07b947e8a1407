//! Reports a change to a copy that nothing reads afterwards, which was probably meant for the original.
//!
//! A change is lost if no path of control leads from it to a read of the part that it changed. Further changes, such as
//! `+=` or `push`, do not count as reads. The graph has more paths than the code can take, so the error is never wrong.

use std::collections::{BTreeMap, BTreeSet};

use super::Context;
use super::origin::{Name, Origin, Variable, variables};
use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::overlap;
use crate::flow::{ChangeKind, Event, Flow, Graph, Path, Step, Target};
use crate::resolve::{DECIMAL, PRELUDE};
use crate::typed::{FunctionId, LocalId, Root};

/// The longest statement that a hint repeats, in bytes.
const MAX_QUOTED_BYTES: usize = 80;

/// The `var` parameters that have a change which only the caller can read.
type Outputs = BTreeSet<(FunctionId, usize)>;

/// A change at a node of the graph.
struct Change<'g> {
    node: usize,
    target: &'g Target,
    /// `None` for a call, unless it is that of a built-in method or operator.
    kind: Option<ChangeKind>,
}

/// What a body does with one of its variables.
#[derive(Default)]
struct Accesses<'g> {
    changes: Vec<Change<'g>>,
    reads: Vec<(usize, &'g Path)>,
    /// Calls that can pass on what they read only through the variable itself.
    silent_calls: Vec<(usize, &'g Path)>,
}

/// The names and numbers in a piece of code.
fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
}

/// The nodes after which one of `reads` can see the value that a variable has at `steps`.
pub(super) fn live(
    graph: &Graph,
    local: LocalId,
    steps: &[Step],
    reads: &[(usize, &Path)],
) -> BTreeSet<usize> {
    live_in_turn(graph, local, steps, None, reads)
}

/// The same for a part that is named by the key of a loop. Later turns of that loop read other elements.
fn live_in_turn(
    graph: &Graph,
    local: LocalId,
    steps: &[Step],
    turn: Option<(usize, LocalId)>,
    reads: &[(usize, &Path)],
) -> BTreeSet<usize> {
    let keeps = |event: &Event| match event {
        Event::Bind(bound) => *bound != local,
        Event::Change(ChangeKind::Replace, Target { path, .. }) => {
            path.root != Root::Local(local)
                || !steps.starts_with(&path.steps)
                || path.steps.iter().any(|step| matches!(step, Step::Key(_)))
        }
        _ => true,
    };
    let (mut seen, mut seen_in_turn) = (BTreeSet::new(), BTreeSet::new());
    for (node, path) in reads.iter().filter(|read| overlap(&read.1.steps, steps)) {
        match turn {
            Some((_, key)) if path.turn == turn => {
                let is_turn = |event: &Event| matches!(event, Event::Bind(it) if *it == key);
                graph.search(*node, &mut seen_in_turn, |event| {
                    keeps(event) && !is_turn(event)
                });
                // The whole loop may run again.
                if let Some(before) = graph
                    .before_loop(key)
                    .filter(|it| keeps(&graph.nodes[*it].event))
                {
                    graph.search(before, &mut seen, keeps);
                }
            }
            _ => graph.search(*node, &mut seen, keeps),
        }
    }
    seen.append(&mut seen_in_turn);
    seen
}

impl<'g> Accesses<'g> {
    /// The changes that nothing in the body reads.
    fn unread(&self, graph: &Graph, local: LocalId) -> Vec<&Change<'g>> {
        let mut reads = self.reads.clone();
        let mut searched = BTreeMap::new();
        for &(node, path) in &self.silent_calls {
            let search = || live_in_turn(graph, local, &path.steps, path.turn, &self.reads);
            if searched.entry(path).or_insert_with(search).contains(&node) {
                reads.push((node, path));
            }
        }
        let mut by_part: BTreeMap<_, Vec<&Change>> = BTreeMap::new();
        for change in &self.changes {
            let steps = change.target.path.steps.iter().map(|step| match step {
                Step::Key(_) => Step::Key(None),
                other => other.clone(),
            });
            let part = (steps.collect::<Vec<Step>>(), change.target.path.turn);
            by_part.entry(part).or_default().push(change);
        }
        let mut unread = Vec::new();
        for ((steps, turn), changes) in by_part {
            let is_read = live_in_turn(graph, local, &steps, turn, &reads);
            unread.extend(changes.into_iter().filter(|it| !is_read.contains(&it.node)));
        }
        unread.sort_by_key(|change| change.node);
        unread
    }

    /// Whether an unread change looks like one that was meant for another variable.
    fn is_surprise(&self, change: &Change<'_>, origin: &Origin) -> bool {
        let is_part = !change.target.path.steps.is_empty();
        match origin {
            // A variable that nothing reads has the warning that it is never used.
            Origin::New if change.target.is_value || self.reads.is_empty() => false,
            Origin::New => match change.kind {
                // Emptying a variable after its last use is harmless.
                Some(ChangeKind::Replace) => is_part,
                Some(_) => true,
                // A function may need a `var`, such as a budget, whose new value its caller does not.
                None => is_part && self.reads.iter().any(|read| read.1.steps.is_empty()),
            },
            // Only a `var` can be asked to `pop()`, and there is no original that could be asked instead.
            // A variable that is only assigned has the warning that it is never used.
            Origin::Value => {
                let is_only_assigned =
                    !is_part && self.reads.is_empty() && change.kind == Some(ChangeKind::Replace);
                !change.target.is_value && !is_only_assigned
            }
            _ => true,
        }
    }
}

pub(super) fn check(context: &mut Context<'_>, flows: &[Flow<'_>]) {
    let outputs = outputs(context, flows);
    for flow in flows {
        let variables = variables(context, flow);
        if variables.is_empty() {
            continue;
        }
        let accesses = accesses(context, &flow.graph, &outputs);
        // A change that is always undone by `fail` is lost on purpose.
        let mut finishes = BTreeSet::new();
        if let Some(exit) = flow.graph.exit {
            flow.graph.search(exit, &mut finishes, |_| true);
        }
        for variable in &variables {
            let Some(accesses) = accesses.get(&variable.local) else {
                continue;
            };
            let mut lost = accesses.unread(&flow.graph, variable.local);
            lost.retain(|change| finishes.contains(&change.node));
            report_lost(context, &flow.graph, variable, accesses, &lost);
        }
    }
}

fn outputs(context: &Context<'_>, flows: &[Flow<'_>]) -> Outputs {
    let mut open = Vec::new();
    for flow in flows {
        let Some(id) = flow.function else { continue };
        let signature = context.instances[id.0].signature.iter();
        let parameters = signature.flat_map(|it| &it.parameters).enumerate();
        let changeable = parameters.filter(|(_, (_, changeable))| *changeable);
        open.extend(changeable.map(|(index, _)| (id, index, &flow.graph)));
    }
    // The index that `unpack` moves has to be a `var`, even if only the record is wanted.
    open.retain(|(id, ..)| context.function_name_of(*id) != ("unpack_at", true));
    let mut outputs = Outputs::new();
    loop {
        let before = open.len();
        open.retain(|&(id, index, graph)| {
            let accesses = accesses(context, graph, &outputs).remove(&LocalId(index));
            let unread = accesses.map_or(0, |it| it.unread(graph, LocalId(index)).len());
            outputs.extend((unread > 0).then_some((id, index)));
            unread == 0
        });
        if open.len() == before {
            return outputs;
        }
    }
}

fn accesses<'g>(
    context: &Context<'_>,
    graph: &'g Graph,
    outputs: &Outputs,
) -> BTreeMap<LocalId, Accesses<'g>> {
    let mut all: BTreeMap<Root, Accesses> = BTreeMap::new();
    for (node, event) in graph.nodes.iter().map(|it| &it.event).enumerate() {
        match event {
            Event::Read(path) => all.entry(path.root).or_default().reads.push((node, path)),
            Event::Change(kind, target) => {
                let (accesses, kind) = (all.entry(target.path.root).or_default(), Some(*kind));
                accesses.changes.push(Change { node, target, kind });
            }
            Event::Call(function, places, _) => {
                let instance = &context.instances[function.0];
                let acts = instance.acts;
                let module = context.names.functions[instance.declared].module;
                let is_built_in = [PRELUDE, DECIMAL].contains(&module);
                for (index, target) in places {
                    let accesses = all.entry(target.path.root).or_default();
                    let is_output = outputs.contains(&(*function, *index));
                    if acts || target.is_value || places.len() > 1 || !is_output {
                        accesses.reads.push((node, &target.path));
                    } else {
                        accesses.silent_calls.push((node, &target.path));
                    }
                    if is_output {
                        let kind = is_built_in.then_some(ChangeKind::Update);
                        accesses.changes.push(Change { node, target, kind });
                    }
                }
            }
            Event::Join | Event::Bind(_) | Event::Use(..) => {}
        }
    }
    let locals = all.into_iter().filter_map(|(root, accesses)| match root {
        Root::Local(local) => Some((local, accesses)),
        Root::State(_) => None,
    });
    locals.collect()
}

/// Reports the first lost change of each name.
fn report_lost(
    context: &mut Context<'_>,
    graph: &Graph,
    variable: &Variable,
    accesses: &Accesses<'_>,
    lost: &[&Change<'_>],
) {
    let mut reported = BTreeSet::new();
    for change in lost {
        let target = change.target;
        let Some(name) = variable.name.as_ref().or(variable.parts.get(&target.span)) else {
            continue;
        };
        if name.text.starts_with('_')
            || !accesses.is_surprise(change, &name.origin)
            || !reported.insert(name.span)
        {
            continue;
        }
        let is_unused =
            |it: &Diagnostic| it.span == name.span && it.code == &codes::UNUSED_VARIABLE;
        context.found.retain(|it| !is_unused(it));
        let message = match name.origin {
            Origin::New => format!("a change to `{}` is lost", name.text),
            _ => format!("`{}` is a copy, so a change to it is lost", name.text),
        };
        let hint = match name.origin.place() {
            Some(place) if may_have_moved(context, graph, variable, change.node, place) => format!(
                "store `{}` after the change; by then, `{place}` may no longer be the original",
                name.text
            ),
            _ => working_form(context, name, target),
        };
        context.report(
            Diagnostic::new(&codes::LOST_CHANGE, name.span, message)
                .label(target.span, "nothing reads this change")
                .hint(hint)
                .with_own_form(),
        );
    }
}

/// Whether something that `place` names may change between the variable's declaration and a node.
fn may_have_moved(
    context: &Context<'_>,
    graph: &Graph,
    variable: &Variable,
    node: usize,
    place: &str,
) -> bool {
    let is_named = |target: &Target| {
        let changed = words(context.source.slice(target.span)).next();
        words(place).any(|word| Some(word) == changed)
    };
    let before = graph.nodes[..node].iter().rev().map(|it| &it.event);
    let mut between =
        before.take_while(|it| !matches!(it, Event::Bind(it) if *it == variable.local));
    between.any(|event| match event {
        Event::Change(_, target) => is_named(target),
        Event::Call(function, places, _) => {
            context.instances[function.0].acts || places.iter().any(|it| is_named(&it.1))
        }
        _ => false,
    })
}

/// How to make the change last.
pub(super) fn working_form(context: &Context<'_>, name: &Name, target: &Target) -> String {
    let copy = &name.text;
    match &name.origin {
        Origin::Place(place) => match rewritten(context, target, copy, place) {
            Some(direct) => {
                format!(
                    "change the original, `{direct}`, or store the copy afterwards: `{place} = {copy}`"
                )
            }
            None => format!("store the copy after the change: `{place} = {copy}`"),
        },
        Origin::Entry(place) => format!("store the copy after the change: `{place} = {copy}`"),
        Origin::Lookup(place) => format!("change `{place}` itself, if it exists"),
        Origin::Inside(place) => format!(
            "match `{place}` itself, with `var` before the name inside the pattern: `if let …(var {copy}) = {place}`"
        ),
        Origin::Value => format!(
            "store `{copy}` after the change, or change the original in place, as in `accounts[name].balance += 1`"
        ),
        Origin::New => format!(
            "assignments and calls copy values, so change `{copy}` before you store or pass it"
        ),
    }
}

/// The code that changes `copy`, with `place` instead of that name.
fn rewritten(context: &Context<'_>, target: &Target, copy: &str, place: &str) -> Option<String> {
    let whole = context.source.slice(target.whole);
    let start = target.span.start.checked_sub(target.whole.start)?;
    let (before, rest) = whole.split_at_checked(start as usize)?;
    let after = rest.strip_prefix(copy)?;
    let is_other_name = after.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_');
    let is_short = whole.len() <= MAX_QUOTED_BYTES && !whole.contains('\n');
    (is_short && !is_other_name).then(|| format!("{before}{place}{after}"))
}
