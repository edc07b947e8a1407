//! What lints see of a program: its typed code, even where that has errors, and notes on how the code was written.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::Value;
use pasc_vm::types::{Field, TypeId};

use super::alias::PartName;
use super::behaviour::Actions;
use super::tree::*;
use crate::source::Span;

/// All code that typing has seen.
pub(crate) struct Annotated {
    /// In the order in which they were typed.
    pub(crate) bodies: Vec<AnnotatedBody>,
    /// What each [`FunctionId`] stands for.
    pub(crate) instances: Vec<Instance>,
    /// The functions with their effects; `None` if one of them has an error.
    pub(crate) functions: Option<Vec<Function>>,
    /// The constants that the machine builds once. Their [`ParamId`]s follow those of the parameters.
    pub(crate) prebuilt: Vec<(Field, Value)>,
    /// The declared functions that something calls.
    pub(crate) used_functions: BTreeSet<usize>,
    /// The constants that something names.
    pub(crate) used_constants: BTreeSet<usize>,
}

/// Code with its own locals, such as a handler, a function or a step of a test.
pub(crate) struct AnnotatedBody {
    pub(crate) span: Span,
    /// The function whose body it is.
    pub(crate) function: Option<FunctionId>,
    pub(crate) is_library: bool,
    /// Whether it is an invariant or a test, which may try nonsense on purpose.
    pub(crate) is_observer: bool,
    /// False for a constant, and for a body that typing gave up on. Its locals then say nothing about its code.
    pub(crate) is_finished: bool,
    pub(crate) code: Code,
    pub(crate) locals: Vec<LocalName>,
    /// The parameters that stand for functions, and are never used.
    pub(crate) unused_functions: Vec<(String, Span)>,
    /// Where `var` names from patterns are used, alone or as the start of a place.
    pub(crate) alias_uses: BTreeMap<Span, LocalId>,
    /// The statements that add the missing key of an entry, and so replace no value.
    pub(crate) added_keys: BTreeSet<Span>,
    /// The outermost code with errors. Typing may have skipped parts of it.
    pub(crate) rejected: Vec<Span>,
    pub(crate) notes: Vec<Note>,
    /// For a generic function that was typed with placeholder types, what its [`FunctionId`]s stand for. Such a body is no part
    /// of the program.
    pub(crate) trial_instances: Option<Vec<Instance>>,
}

/// What is left of the code of a body.
pub(crate) enum Code {
    Whole(Block),
    /// The statements without errors of the last block that had some.
    Remains(Block),
    Missing,
}

impl AnnotatedBody {
    /// The code, if the body was typed to its end.
    pub(crate) fn finished_block(&self) -> Option<&Block> {
        match &self.code {
            Code::Whole(block) | Code::Remains(block) if self.is_finished => Some(block),
            _ => None,
        }
    }

    /// Whether it has no errors. Otherwise, the missing code may read any variable.
    pub(crate) fn is_complete(&self) -> bool {
        matches!(self.code, Code::Whole(_)) && self.locals.iter().all(|local| local.ty.is_some())
    }
}

/// A construct that the user wrote. The tree cannot show that: it spells some constructs with others, and lacks those around which
/// there is an error.
pub(crate) enum Note {
    For(Clause, Block),
    While(Block),
    /// The condition after `when`.
    Guard(Expr, Span),
    /// `let name = value`, if the value is a duration.
    Duration(LocalId, Expr),
    /// A constant, by its index.
    Constant(usize, Expr),
    /// An `int` that is multiplied or converted.
    Conversion(Expr, Target),
    /// The divisor of a `/` that gives an `int`.
    Divisor(Span),
    /// Such a quotient of two literals.
    LiteralQuotient(Expr),
    /// A value that has this type only because a fraction is a `float` by default.
    UntypedFraction(Span, TypeId),
    /// A literal that has been typed again, as a `Decimal`.
    Exact(Span),
    /// A whole number between braces in a text.
    InsertedNumber(Span),
    /// A call of a method that takes a regular expression.
    Regex,
    /// A range after `in` in a condition.
    Range {
        from: Expr,
        to: Expr,
        is_inclusive: bool,
    },
    /// The range of a loop, between two literals.
    CountedRange(Expr, Expr),
    /// The fields of a `Date` literal.
    Date(Vec<Expr>, Span),
    /// The keys of a map literal.
    Keys(Vec<Expr>),
    /// `set timer in delay`
    TimerIn(Expr),
    /// `set timer at time`
    TimerAt(Expr, Span),
    /// An operation on constants that cannot succeed, with what it does.
    Failure(Span, &'static str),
    /// A value that a statement drops.
    Dropped(Dropped),
    /// A value of `debug`.
    Debugged(Span, Actions),
}

pub(crate) struct Dropped {
    pub(crate) span: Span,
    pub(crate) ty: TypeId,
    /// What its outermost operation does. Effects in operands do not excuse it.
    pub(crate) actions: Actions,
}

/// A use of an `int` in which a lost fraction would matter.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    Decimal,
    Float,
    Places,
    Product,
}

/// A local variable, as it was declared.
pub(crate) struct LocalName {
    pub(crate) name: String,
    /// `None` after an error in its value.
    pub(crate) ty: Option<TypeId>,
    pub(crate) changeable: bool,
    pub(crate) span: Span,
    pub(crate) used: bool,
    pub(crate) parts_only: bool,
    /// It is short for a part of another variable.
    pub(crate) alias: Option<PartName>,
    pub(crate) content: Content,
}

/// What a variable that is declared with `let` holds, for warnings and hints.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    /// A copy of the part of a changeable variable that is written at this span.
    Part(Span),
    Other,
}

impl LocalName {
    /// Whether the checker added it. Such a name has a space in it.
    pub(crate) fn is_hidden(&self) -> bool {
        self.name.contains(' ')
    }
}

/// The types of a function's parameters, without those that stand for functions, and of its value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Signature {
    pub(crate) parameters: Vec<(TypeId, bool)>,
    pub(crate) result: Option<TypeId>,
}

/// A function for certain types and with certain functions.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    /// Which of the declared functions it is.
    pub(crate) declared: usize,
    pub(crate) types: Vec<TypeId>,
    /// The functions that it is given.
    pub(crate) passed: Vec<FunctionId>,
    pub(crate) signature: Option<Signature>,
    /// It is a `proc`, or was given one.
    pub(crate) acts: bool,
}
