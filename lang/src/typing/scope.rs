//! What the checker knows about the body that it is checking: its variables, effects and calls.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::TypeId;

use super::sketch::Sketch;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::{Content, LocalName, Note};
use crate::typed::{Block, Effects, Expr, FunctionId, LocalId, MAX_REGISTERS, Root};

/// The kind of code that is being checked, which decides what it may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Region {
    /// A message handler may do everything.
    Handler,
    /// The handler of a timer, the start or the end has no sender.
    Alone,
    /// `on upgrade` has no sender and cannot send messages.
    Upgrade,
    /// A guard may read the state and the message.
    Guard,
    /// An invariant or a test may read the state.
    Observer,
    /// A `proc` may do whatever its caller may.
    Procedure,
    /// A `fn` may read only its arguments.
    Pure,
    /// An initial value may read only parameters.
    Initial,
    /// A constant may read nothing.
    Constant,
}

impl Region {
    /// Whether a message is being handled.
    pub(super) fn has_sender(self) -> bool {
        matches!(self, Region::Handler | Region::Guard | Region::Procedure)
    }

    /// Whether `now` is available.
    pub(super) fn has_time(self) -> bool {
        !matches!(self, Region::Observer | Region::Initial)
    }

    /// The name of a region that restricts effects, for diagnostics.
    pub(super) fn name(self) -> &'static str {
        match self {
            Region::Guard => "a guard",
            Region::Observer => "an invariant or test",
            Region::Upgrade => "a migration or `on upgrade`",
            _ => "an initial value",
        }
    }
}

/// A place in the code that calls a function.
#[derive(Debug)]
pub(super) struct CallSite {
    pub(super) callee: FunctionId,
    pub(super) span: Span,
    pub(super) region: Region,
    /// The function whose body it is in.
    pub(super) caller: Option<FunctionId>,
    /// The roots that are given to be changed.
    pub(super) changed: Vec<(Root, Span)>,
}

/// Where an attempt puts its value.
pub(super) struct Outcome {
    pub(super) option: LocalId,
    /// The type of the value, once that is known.
    pub(super) ty: Option<TypeId>,
    /// It may fail with a value.
    pub(super) fails_with: bool,
    /// While the attempt is only sketched: what the values after `fail` say about its type.
    pub(super) sketch: Option<Sketch>,
}

/// A parameter that stands for a function.
#[derive(Debug)]
pub(super) struct Passed {
    pub(super) name: ast::Name,
    pub(super) function: FunctionId,
    pub(super) used: bool,
}

/// One body and what is known about it so far.
pub(super) struct Scope {
    pub(super) region: Region,
    /// The parameters that stand for functions.
    pub(super) passed: Vec<Passed>,
    /// All locals of the body.
    pub(super) locals: Vec<LocalName>,
    /// Those that are to be seen, the innermost last.
    pub(super) visible: Vec<LocalId>,
    /// How many loops surround the statement.
    pub(super) loops: usize,
    /// The attempts that surround the statement, with where they put their value if they have one.
    pub(super) attempts: Vec<Option<Outcome>>,
    /// Whether the `else` of the innermost attempt asks why it has failed.
    pub(super) explains_failure: bool,
    /// How many `if` with a value surround the statement, which is then a part of an
    /// expression.
    pub(super) values: usize,
    pub(super) unstable: Vec<Root>,
    /// The name of the method in the latest assignment of the form `xs = xs.method(…)`.
    pub(super) replacing_method: Option<Span>,
    /// What the code may do itself.
    pub(super) effects: Effects,
    /// Where `var` names from patterns are used, alone or as the start of a place.
    pub(super) alias_uses: BTreeMap<Span, LocalId>,
    /// The defaults of the entries whose places are being checked, by the span of their keys.
    pub(super) entry_defaults: BTreeMap<Span, Expr>,
    /// The statements that add the missing key of an entry, and so replace no value.
    pub(super) added_keys: BTreeSet<Span>,
    /// The sketches of expressions that were needed so far.
    pub(super) sketches: BTreeMap<Span, Sketch>,
    /// The statements without errors of the last block that had some.
    pub(super) remains: Option<Block>,
    /// The outermost code with errors. The checker may have skipped parts of it.
    pub(super) rejected: Vec<Span>,
    pub(super) notes: Vec<Note>,
    /// The values on which `unchecked` is called.
    pub(super) unchecked: BTreeSet<Span>,
    /// The constants in patterns that would be in scope if they were variables.
    pub(super) matched_constants: Vec<ast::Name>,
    /// What it calls.
    pub(super) calls: Vec<CallSite>,
    /// The type of the function's value: `None` outside of functions.
    pub(super) result: Option<Option<TypeId>>,
    /// The first variable that is one too many.
    pub(super) too_many: Option<Span>,
}

impl Scope {
    pub(super) fn new(region: Region) -> Self {
        Scope {
            region,
            passed: Vec::new(),
            locals: Vec::new(),
            visible: Vec::new(),
            loops: 0,
            attempts: Vec::new(),
            explains_failure: false,
            values: 0,
            unstable: Vec::new(),
            replacing_method: None,
            effects: Effects::default(),
            alias_uses: BTreeMap::new(),
            entry_defaults: BTreeMap::new(),
            added_keys: BTreeSet::new(),
            sketches: BTreeMap::new(),
            remains: None,
            rejected: Vec::new(),
            notes: Vec::new(),
            unchecked: BTreeSet::new(),
            matched_constants: Vec::new(),
            calls: Vec::new(),
            result: None,
            too_many: None,
        }
    }

    pub(super) fn note_rejected(&mut self, span: Span) {
        let is_inside = |inner: &mut Span| span.start <= inner.start && inner.end <= span.end;
        while self.rejected.pop_if(is_inside).is_some() {}
        self.rejected.push(span);
    }

    pub(super) fn find(&self, name: &str) -> Option<LocalId> {
        self.visible
            .iter()
            .rev()
            .copied()
            .find(|local| self.locals[local.0].name == name)
    }

    /// Adds an immutable local, unless too many are in scope: each of them takes a register.
    pub(super) fn push(&mut self, name: String, ty: Option<TypeId>, span: Span) -> Option<LocalId> {
        if self.visible.len() >= MAX_REGISTERS {
            self.too_many.get_or_insert(span);
            return None;
        }
        let id = LocalId(self.locals.len());
        self.locals.push(LocalName {
            name,
            ty,
            changeable: false,
            span,
            used: false,
            parts_only: false,
            alias: None,
            content: Content::Other,
        });
        self.visible.push(id);
        Some(id)
    }
}
