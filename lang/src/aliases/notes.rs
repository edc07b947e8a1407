//! What the code generator tells the analysis, and what the analysis answers.

use std::collections::BTreeMap;

use pasc_vm::instructions::Reg;
use pasc_vm::types::TypeId;

use crate::diagnostics::Diagnostic;
use crate::source::Span;
use crate::typed::FunctionId;

/// Something in the checked program about which there is a choice. It is the same each time the code is generated.
///
/// Sites are only looked up. Their order depends on addresses, so it must not reach the code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Site {
    /// The inlined call that it is part of.
    pub(crate) frame: usize,
    /// The address of a node of the tree.
    pub(crate) node: usize,
    /// Tells the sites of one node apart.
    pub(crate) part: u32,
}

/// What the code does at a site. A choice only ever gives way to a later one, so planning ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Choice {
    /// A value is a view, a store is an assignment, and a variable lies in the arena.
    Plain,
    /// A value in the arena gets a new owner, which takes no instruction.
    Reuse,
    /// A value is taken out of its place.
    Detach,
    /// A store takes over the parts of its value that were detached, or that the place already had.
    Adopt,
    /// A variable lies where the detached value does that it starts with.
    Hold,
    /// A loop changes only the element that it is at, and goes on from there.
    Resume,
    /// The same as `Plain`, after one of the choices in between turned out to be wrong.
    Pinned,
    /// A value is copied.
    Copy,
}

impl Choice {
    /// Whether a value with this choice is used where it lies.
    pub(crate) fn is_view(self) -> bool {
        matches!(self, Choice::Plain | Choice::Pinned)
    }
}

/// The choices for a program, and warnings about the copies among them.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    choices: BTreeMap<Site, Choice>,
    pub(crate) warnings: Vec<Diagnostic>,
}

impl Plan {
    pub(crate) fn choice(&self, site: Site) -> Choice {
        self.choices.get(&site).copied().unwrap_or(Choice::Plain)
    }

    /// Whether this changes the plan.
    pub(super) fn choose(&mut self, site: Site, choice: Choice) -> bool {
        let is_later = choice > self.choice(site);
        if is_later {
            self.choices.insert(site, choice);
        }
        is_later
    }

    /// Starts over for the next region.
    pub(crate) fn forget_choices(&mut self) {
        self.choices.clear();
    }
}

/// A value that was read from a variable, and has a register of its own.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Value {
    pub(crate) site: Site,
    pub(crate) choice: Choice,
    pub(crate) register: Reg,
    pub(crate) ty: TypeId,
    /// Where a copy is reported, unless it deserves no warning.
    pub(crate) span: Option<Span>,
    /// It is part of a built-in method, which documents what it builds.
    pub(crate) is_hidden: bool,
    pub(crate) may_reuse: bool,
    pub(crate) may_detach: bool,
    /// The loop that goes over it.
    pub(crate) looped: Option<Loop>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Loop {
    pub(crate) may_resume: bool,
}

/// Who needs a value that nothing else refers to.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Owner {
    /// A new variable that changes in place.
    Variable(Site, Choice, TypeId),
    /// Such a variable that is assigned to.
    Assignment,
    /// A list that `+` extends in place, and the site of the value that is then read from there. If the left operand cannot move,
    /// the sum is built as a new list instead.
    Sum {
        site: Site,
        choice: Choice,
        result: Site,
    },
    /// The caller of a function that is not inlined.
    Caller,
}

/// What an instruction does not say by itself.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Note {
    /// The next instruction loads a reference.
    Reference { is_string: bool },
    /// From here on, the register stands for what the value was at this point.
    Value(Value),
    /// The value in the register is read again where it came from.
    Reread(Reg),
    /// The value in the register gets an owner.
    Owned(Reg, Owner),
    /// The register holds the address of the variable with this number, which has a new value.
    Variable(Reg, u32),
    /// The register holds the address of an empty list, which is going to borrow its elements.
    Borrower(Reg, Site),
    /// The register holds a value that nothing else refers to.
    Made(Reg),
    /// The register holds a parameter.
    Parameter { register: Reg, changeable: bool },
    /// The next instruction stores the value in the place, or under a key of the map there.
    Store {
        site: Site,
        value: Reg,
        place: Reg,
        key: Option<Reg>,
    },
    /// The next instruction calls this function.
    Call(FunctionId),
    /// A resuming loop is done with the element that has this key or index.
    Resume {
        collection: Reg,
        key: Reg,
        reads_values: bool,
    },
}
