//! Where a value lies: a variable, and the way through its records and containers.
//!
//! Fields are told apart by their offsets. Two elements of a container may always be the same one, and certainly are if
//! their keys are equal terms.

use std::ops::RangeInclusive;
use std::rc::Rc;

use pasc_vm::instructions::{Opcode, Reg};
use pasc_vm::program::abi::TRACKED_DEPTH;

/// The owner of some memory. Numbers of type `usize` are those of the steps that make it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Root {
    /// The state variable with this number.
    State(u32),
    /// A `var` parameter.
    Place(Reg),
    /// A local variable that may lie in the state.
    Hold(usize),
    /// A local variable in the arena.
    Variable(u32),
    /// A finished value in the arena.
    Made(usize),
    /// Words in the arena that the code fills itself.
    Block(usize),
    /// What a `detach` with this slot took out of its place.
    Held(u8),
    /// The message, or a parameter of the program.
    Frozen,
    /// A parameter that is not `var`.
    Given,
}

impl Root {
    /// Whether a write there may free memory.
    pub(super) fn may_be_in_state(self) -> bool {
        matches!(self, Root::State(_) | Root::Place(_) | Root::Hold(_))
    }

    pub(super) fn is_in_arena(self) -> bool {
        matches!(self, Root::Variable(_)) || self.is_unnamed()
    }

    /// Whether it belongs to whichever register refers to it.
    pub(super) fn is_unnamed(self) -> bool {
        matches!(self, Root::Made(_) | Root::Block(_))
    }

    /// Whether someone can read it after the region has ended.
    pub(super) fn outlives_region(self) -> bool {
        matches!(self, Root::State(_) | Root::Place(_))
    }
}

/// A name for the value of a register, with all that it refers to. Equal terms stand for equal values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Term {
    /// What an instruction without register operands gives, by its opcode and constant.
    Constant(Opcode, u32),
    /// The value of a register after a step, the last time that the step ran.
    After(usize, Reg),
    /// What an instruction makes of two values.
    Computed(Opcode, Rc<(Term, Term)>),
}

impl Term {
    /// Whether it is quick to compare. Repeated arithmetic could double the size of a term with each step.
    pub(super) fn is_small(&self) -> bool {
        self.is_within(6)
    }

    fn is_within(&self, depth: u32) -> bool {
        match self {
            Term::Computed(_, terms) => {
                depth > 0 && terms.0.is_within(depth - 1) && terms.1.is_within(depth - 1)
            }
            _ => true,
        }
    }

    /// Whether it means something else once one of the steps has run again.
    pub(super) fn depends_on(&self, steps: &RangeInclusive<usize>) -> bool {
        match self {
            Term::Constant(..) => false,
            Term::After(at, _) => steps.contains(at),
            Term::Computed(_, terms) => terms.0.depends_on(steps) || terms.1.depends_on(steps),
        }
    }
}

/// Which element of a container a path goes through.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Key {
    Is(Term),
    Unknown,
    /// An entry that a loop came to. Its key is as easy to reach as its value, but must not change.
    Visited,
}

impl Key {
    /// Whether both certainly are the same key.
    pub(super) fn is(&self, other: &Key) -> bool {
        matches!(self, Key::Is(_)) && self == other
    }

    fn depends_on(&self, steps: &RangeInclusive<usize>) -> bool {
        matches!(self, Key::Is(term) if term.depends_on(steps))
    }

    /// Forgets which key it is, if these steps have named it.
    pub(super) fn forget(&mut self, steps: &RangeInclusive<usize>) {
        if self.depends_on(steps) {
            *self = Key::Unknown;
        }
    }

    /// Becomes a key that may also be the other one.
    pub(super) fn join(&mut self, other: &Key) {
        if *other == Key::Visited {
            *self = Key::Visited;
        } else if self != other && *self != Key::Visited {
            *self = Key::Unknown;
        }
    }
}

/// The words from `start` to `end` of a variable, or of an element of one of its containers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Path {
    pub(super) root: Root,
    /// The offset of each container in the element before it, and the key.
    pub(super) steps: Vec<(u32, Key)>,
    pub(super) start: u32,
    pub(super) end: u32,
}

impl Path {
    pub(super) fn whole(root: Root) -> Path {
        Path {
            root,
            steps: Vec::new(),
            start: 0,
            end: u32::MAX,
        }
    }

    /// The same without its first words.
    pub(super) fn plus(mut self, words: u32) -> Path {
        self.start += words;
        self
    }

    /// Its first words.
    pub(super) fn spanning(mut self, words: u32) -> Path {
        self.end = self.start + words;
        self
    }

    /// An element or entry of the container that is here.
    pub(super) fn inside(mut self, key: Key) -> Path {
        self.steps.push((self.start, key));
        (self.start, self.end) = (0, u32::MAX);
        self
    }

    /// Whether the verifier loses track of it.
    pub(super) fn is_too_deep(&self) -> bool {
        self.steps.len() > TRACKED_DEPTH
    }

    /// Whether the other path goes through all containers that this one does.
    fn goes_along(&self, other: &Path) -> bool {
        let mut steps = self.steps.iter().zip(&other.steps);
        self.root == other.root
            && self.steps.len() <= other.steps.len()
            && steps.all(|(own, other)| own.0 == other.0)
    }

    /// Whether both are the same but for their keys and lengths.
    pub(super) fn has_shape_of(&self, other: &Path) -> bool {
        self.goes_along(other) && (self.steps.len(), self.start) == (other.steps.len(), other.start)
    }

    /// Whether the other words may lie in a container that these words refer to.
    pub(super) fn leads_to(&self, other: &Path) -> bool {
        let next = other.steps.get(self.steps.len());
        next.is_some_and(|next| (self.start..self.end).contains(&next.0)) && self.goes_along(other)
    }

    /// Whether these words may be, or lead to, some of the other words.
    pub(super) fn reaches(&self, other: &Path) -> bool {
        let is_beside = self.steps.len() == other.steps.len() && self.goes_along(other);
        is_beside && self.start < other.end && other.start < self.end || self.leads_to(other)
    }

    /// Whether the two values may have a part in common.
    pub(super) fn meets(&self, other: &Path) -> bool {
        self.reaches(other) || other.leads_to(self)
    }

    /// Whether the other value certainly is a part of this one.
    pub(super) fn contains(&self, other: &Path) -> bool {
        let mut steps = self.steps.iter().zip(&other.steps);
        let has_words = self.steps.len() == other.steps.len()
            && self.start <= other.start
            && other.end <= self.end;
        self.goes_along(other)
            && steps.all(|(own, other)| own.1.is(&other.1))
            && (has_words || self.leads_to(other))
    }

    pub(super) fn is_visited(&self) -> bool {
        self.steps.iter().any(|step| step.1 == Key::Visited)
    }

    /// Whether one of its keys means something else once the step has run again.
    pub(super) fn depends_on(&self, step: usize) -> bool {
        self.steps.iter().any(|it| it.1.depends_on(&(step..=step)))
    }

    /// Forgets the keys that these steps have named.
    pub(super) fn forget_keys(&mut self, steps: &RangeInclusive<usize>) {
        self.steps.iter_mut().for_each(|it| it.1.forget(steps));
    }

    /// Becomes a path that may also be another one of the same shape.
    pub(super) fn join(&mut self, other: &Path) {
        self.end = self.end.max(other.end);
        for ((_, own), (_, other)) in self.steps.iter_mut().zip(&other.steps) {
            own.join(other);
        }
    }
}
