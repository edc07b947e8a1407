//! The flow graph of a body: what it reads, changes and calls, in the order in which that happens.
//!
//! The graph has every path that the code can take, and some that it cannot. Lints search it backwards, so a node knows only
//! its predecessors.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::exact::ExactPath;
use crate::source::Span;
use crate::typed::*;

/// A variable, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Path {
    pub(crate) root: Root,
    pub(crate) steps: Vec<Step>,
    /// The first step whose key is that of a loop, with the loop's variable. Each turn of that loop has another key.
    pub(crate) turn: Option<(usize, LocalId)>,
}

impl Path {
    pub(super) fn whole(root: Root) -> Path {
        Path {
            root,
            steps: Vec::new(),
            turn: None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Field(usize),
    /// A key or index, with its bytes if it is a literal.
    Key(Option<Vec<u8>>),
    /// After a key: only whether it is there.
    Presence,
}

/// How a path changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChangeKind {
    /// It gets a new value.
    Replace,
    /// An operator changes it. A list keeps the elements that it has.
    Update,
    /// The collection gets an element, and keeps the others where they are.
    Grow,
    /// The path ends in a key that is removed, or in an index whose element may be removed or moved.
    Remove,
}

/// A place that a statement or expression changes.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) path: Path,
    /// The place, without a key that is removed from it.
    pub(crate) exact: ExactPath,
    pub(crate) span: Span,
    /// The statement or expression that changes it.
    pub(crate) whole: Span,
    /// The code uses a value that the change returns, such as the element of `pop()`.
    pub(crate) is_value: bool,
    /// It is an element that gets the value of another one, which a variable has saved.
    pub(crate) is_swap: bool,
}

#[derive(Debug)]
pub(crate) enum Event {
    /// Paths meet, begin or end.
    Join,
    /// A variable is declared. The key of a loop is declared right after the loop's head.
    Bind(LocalId),
    Read(Path),
    /// A `var` name from a pattern is read or changed.
    Use(LocalId, Span),
    Change(ChangeKind, Target),
    /// A call, with the places that it gets by the number of their parameter.
    Call(FunctionId, Vec<(usize, Target)>, Span),
}

/// Where a value goes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sink {
    Variable(Root),
    Argument(FunctionId),
    Result,
    Message,
}

#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) event: Event,
    /// For a read, where the value, or something computed from it, may go.
    pub(crate) sinks: Vec<Sink>,
    pub(super) previous: Vec<usize>,
}

#[derive(Debug)]
pub(crate) struct Graph {
    pub(crate) nodes: Vec<Node>,
    /// The node at which the body ends, if it does.
    pub(crate) exit: Option<usize>,
}

impl Graph {
    /// The nodes of each loop that begins after a variable is declared.
    pub(crate) fn loops_after(&self, local: LocalId) -> Vec<RangeInclusive<usize>> {
        let start = self.declaration(local).unwrap_or(self.nodes.len());
        (start..self.nodes.len())
            .filter_map(|head| self.loop_at(head))
            .collect()
    }

    /// The nodes of the loop that has this head.
    pub(crate) fn loop_at(&self, head: usize) -> Option<RangeInclusive<usize>> {
        let last = *self.nodes[head].previous.iter().max()?;
        (last >= head).then_some(head..=last)
    }

    fn declaration(&self, local: LocalId) -> Option<usize> {
        self.nodes
            .iter()
            .position(|node| matches!(node.event, Event::Bind(it) if it == local))
    }

    /// The last node before the loop with this key.
    pub(crate) fn before_loop(&self, key: LocalId) -> Option<usize> {
        let head = self.declaration(key)? - 1;
        self.nodes[head].previous.first().copied()
    }

    /// The nodes of the loop with this key after which it can have another turn.
    pub(crate) fn before_next_turn(&self, key: LocalId) -> Vec<usize> {
        let Some(start) = self.declaration(key) else {
            return Vec::new();
        };
        let mut seen = BTreeSet::from_iter(self.before_loop(key));
        self.search(
            start - 1,
            &mut seen,
            |event| !matches!(event, Event::Bind(it) if *it == key),
        );
        seen.into_iter().filter(|node| *node > start).collect()
    }

    /// Walks backwards from `start`, and adds the nodes before it to `seen`. It does not go beyond a node that was
    /// seen before, or for which `passes` returns false.
    pub(crate) fn search(
        &self,
        start: usize,
        seen: &mut BTreeSet<usize>,
        mut passes: impl FnMut(&Event) -> bool,
    ) {
        let mut open = vec![start];
        while let Some(node) = open.pop() {
            for &previous in &self.nodes[node].previous {
                if seen.insert(previous) && passes(&self.nodes[previous].event) {
                    open.push(previous);
                }
            }
        }
    }
}
