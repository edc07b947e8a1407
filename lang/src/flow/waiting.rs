//! The values that a statement has computed, but not yet used, when one of its parts changes something.
//!
//! In `total + fee()`, the value of `total` waits while `fee` runs. The arguments of `fee` do not wait, and neither does a condition
//! that has been tested. The values form a stack, which is kept as a tree so that each change can remember its top.

use super::Path;
use crate::source::Span;
use crate::typed::FunctionId;

/// The top of the stack at some moment.
pub(crate) type Top = Option<usize>;

#[derive(Clone, Debug)]
pub(crate) enum Computed {
    Read(Path),
    /// The result of a call. Its arguments lie between it and this earlier top.
    Result(FunctionId, Top),
}

#[derive(Clone, Debug)]
pub(crate) struct Waiting {
    pub(crate) value: Computed,
    pub(crate) span: Span,
    pub(crate) below: Top,
}

/// A change or call at a node of the graph, with what waits for it.
#[derive(Debug)]
pub(crate) struct Interruption {
    pub(crate) node: usize,
    pub(crate) top: Top,
    /// If set, only reads of this place count. The statement goes on to assign it.
    pub(crate) assigned: Option<Path>,
}

#[derive(Default, Debug)]
pub(crate) struct WaitingValues {
    pub(crate) all: Vec<Waiting>,
    pub(crate) interruptions: Vec<Interruption>,
    pub(super) top: Top,
}

impl WaitingValues {
    pub(super) fn push(&mut self, value: Computed, span: Span) {
        let below = self.top.replace(self.all.len());
        self.all.push(Waiting { value, span, below });
    }

    pub(super) fn interrupt(&mut self, node: usize, top: Top, assigned: Option<Path>) {
        if top.is_some() {
            self.interruptions.push(Interruption {
                node,
                top,
                assigned,
            });
        }
    }

    /// Goes back to an earlier top, and returns the indices of the values above it, from the bottom up.
    pub(super) fn take_above(&mut self, top: Top) -> Vec<usize> {
        let mut taken = Vec::new();
        while let Some(index) = self.top.filter(|_| self.top > top) {
            taken.push(index);
            self.top = self.all[index].below;
        }
        taken.reverse();
        taken
    }

    /// Lets values wait again that [`WaitingValues::take_above`] has returned.
    pub(super) fn put_back(&mut self, taken: Vec<usize>) {
        let mut moved: Vec<(Top, Top)> = Vec::new();
        for index in taken {
            let Waiting {
                mut value,
                span,
                below,
            } = self.all[index].clone();
            moved.push((below, self.top));
            if let Computed::Result(_, start) = &mut value {
                let new = moved.iter().rfind(|(old, _)| old == start);
                *start = new.map_or(self.top, |(_, new)| *new);
            }
            self.push(value, span);
        }
    }
}
