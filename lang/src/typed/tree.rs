//! The declarations, statements and expressions of a checked program.

use std::collections::BTreeSet;

use pasc_vm::natives::Native;
use pasc_vm::packing::{Packing, PackingId};
use pasc_vm::program::{FieldDefault, MessageId, TimerId};
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::{Float, Value};

use crate::source::Span;

/// How many registers the code of one handler may use at once; the rest of what an
/// instruction can name is kept for the machine.
pub const MAX_REGISTERS: usize = 240;

/// How many functions a program may come to, those for each set of types counted apart.
pub(crate) const MAX_FUNCTIONS: usize = 4000;

/// A local variable: an index into [`Body::locals`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LocalId(pub(crate) usize);

/// A variable of the state: an index into [`Module::state`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StateId(pub(crate) usize);

/// A parameter or a prebuilt constant: a field of [`Module::params_record`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ParamId(pub(crate) usize);

/// A function for certain types: an index into [`Module::functions`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FunctionId(pub(crate) usize);

/// What code may do besides computing a value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Effects {
    /// Variables of the state that it changes.
    pub(crate) writes: BTreeSet<StateId>,
    /// It looks at the state.
    pub(crate) reads: bool,
    /// It changes the state, draws random numbers or sets timers.
    pub(crate) acts: bool,
    /// It sends or sets timers.
    pub(crate) sends: bool,
    /// It sends messages.
    pub(crate) messages: bool,
    /// It asks for the sender.
    pub(crate) sender: bool,
    /// It asks for the time.
    pub(crate) time: bool,
}

impl Effects {
    /// Adds those of what it calls.
    pub(crate) fn add(&mut self, other: &Effects) {
        self.writes.extend(&other.writes);
        self.reads |= other.reads;
        self.acts |= other.acts;
        self.sends |= other.sends;
        self.messages |= other.messages;
        self.sender |= other.sender;
        self.time |= other.time;
    }
}

/// A function for certain types.
#[derive(Clone, Debug)]
pub(crate) struct Function {
    pub(crate) name: String,
    /// Whether its text is that of the compiler, which nobody is shown.
    pub(crate) hidden: bool,
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) result: Option<TypeId>,
    pub(crate) body: Body,
    pub(crate) effects: Effects,
}

/// A parameter of a function; the locals of its body begin with them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parameter {
    pub(crate) local: LocalId,
    pub(crate) ty: TypeId,
    /// It is a place of the caller.
    pub(crate) changeable: bool,
}

/// What a call gives.
#[derive(Clone, Debug)]
pub(crate) enum Argument {
    Value(Expr),
    Place(Place),
}

impl Argument {
    pub(crate) fn value(&self) -> Option<&Expr> {
        match self {
            Argument::Value(value) => Some(value),
            Argument::Place(_) => None,
        }
    }

    /// The place, if the function may change this argument.
    pub(crate) fn place(&self) -> Option<&Place> {
        match self {
            Argument::Place(place) => Some(place),
            Argument::Value(_) => None,
        }
    }
}

/// A whole program.
#[derive(Debug)]
pub(crate) struct Module {
    pub(crate) types: TypeTable,
    pub(crate) params_record: TypeId,
    pub(crate) params: Vec<Param>,
    pub(crate) state_record: TypeId,
    pub(crate) state: Vec<StateVariable>,
    pub(crate) messages: Vec<Message>,
    pub(crate) timers: Vec<Timer>,
    pub(crate) defaults: Vec<FieldDefault>,
    /// What only earlier versions have in their state.
    pub(crate) dropped: Vec<String>,
    pub(crate) handlers: Vec<Handler>,
    pub(crate) functions: Vec<Function>,
    pub(crate) packings: Vec<Packing>,
    pub(crate) invariants: Vec<Probe>,
    pub(crate) tests: Vec<Test>,
    pub(crate) probes: Vec<TestProbe>,
    /// For each probe, the variables of its test that it uses.
    pub(crate) probe_uses: Vec<Vec<String>>,
    /// The hidden messages of the probes, which are numbered after [`Module::messages`].
    pub(crate) probe_messages: Vec<TypeId>,
}

/// The ids of the types without parts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Basic {
    pub(crate) int: TypeId,
    pub(crate) bool: TypeId,
    pub(crate) text: TypeId,
    pub(crate) bytes: TypeId,
    pub(crate) address: TypeId,
    pub(crate) duration: TypeId,
    pub(crate) float: TypeId,
}

#[derive(Debug)]
pub(crate) struct Param {
    pub(crate) name: String,
    pub(crate) ty: TypeId,
    pub(crate) default: Option<Value>,
}

#[derive(Debug)]
pub(crate) struct StateVariable {
    /// Whether a power failure may take its last changes.
    pub(crate) volatile: bool,
    pub(crate) name: String,
    pub(crate) ty: TypeId,
    /// The first value with the locals that it needs; `None` stands for the empty value.
    pub(crate) initial: Option<Probe>,
    pub(crate) span: Span,
}

#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) record: TypeId,
}

/// A timer with the hidden variable of the state that holds what is set.
#[derive(Debug)]
pub(crate) struct Timer {
    pub(crate) name: String,
    /// A record without fields if it has no keys.
    pub(crate) key: TypeId,
    pub(crate) variable: StateId,
}

/// Code with its own locals.
#[derive(Clone, Debug)]
pub(crate) struct Body {
    pub(crate) locals: Vec<Local>,
    pub(crate) block: Block,
    /// Roots that a part of a larger expression changes, so that a view of them does
    /// not even last to the end of that expression.
    pub(crate) unstable: Vec<Root>,
    pub(crate) span: Span,
}

/// A local variable.
#[derive(Clone, Debug)]
pub(crate) struct Local {
    pub(crate) name: String,
    pub(crate) changeable: bool,
    /// Only its fields are looked at, never the whole: the subject of a pattern.
    pub(crate) parts_only: bool,
}

/// What a handler handles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Message(MessageId),
    Timer(TimerId),
    Start,
    /// The end of the input, which is the last of [`Module::messages`].
    End,
    Upgrade,
}

#[derive(Debug)]
pub(crate) struct Handler {
    pub(crate) name: String,
    pub(crate) event: Event,
    /// The local that is the message or the timer's key, the first of both bodies, and
    /// its type.
    pub(crate) binding: Option<(LocalId, TypeId)>,
    pub(crate) guard: Option<Body>,
    pub(crate) body: Body,
}

/// Code that gives one value: an invariant, an assertion, an initial value; or
/// sends one message.
#[derive(Debug)]
pub(crate) struct Probe {
    pub(crate) title: String,
    pub(crate) body: Body,
}

#[derive(Debug)]
pub(crate) struct Test {
    pub(crate) title: String,
    pub(crate) span: Span,
    pub(crate) with: Vec<(String, Value)>,
    /// The process's own address, if the test gives it one.
    pub(crate) own: Option<String>,
    pub(crate) steps: Vec<super::script::Step>,
}

#[derive(Debug)]
pub(crate) enum TestProbe {
    Plain(Probe),
    /// It gets variables of its test in a message.
    WithVariables(Handler),
}

/// Statements and, for blocks that have one, their value.
#[derive(Clone, Debug)]
pub(crate) struct Block {
    pub(crate) statements: Vec<Statement>,
    pub(crate) value: Option<Box<Expr>>,
}

impl Block {
    /// A block without a value.
    pub(crate) fn new(statements: Vec<Statement>) -> Self {
        let value = None;
        Block { statements, value }
    }

    pub(crate) fn with_value(statements: Vec<Statement>, value: Expr) -> Self {
        let value = Some(value.into());
        Block { statements, value }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Statement {
    pub(crate) kind: StatementKind,
    pub(crate) span: Span,
}

/// A block that runs if all its conditions hold.
#[derive(Clone, Debug)]
pub(crate) struct Arm {
    /// Not empty.
    pub(crate) conditions: Vec<Condition>,
    pub(crate) block: Block,
}

impl Arm {
    /// An arm with one condition.
    pub(crate) fn new(condition: Expr, block: Block) -> Self {
        let condition = Condition {
            bound: Vec::new(),
            holds: condition,
        };
        Arm {
            conditions: vec![condition],
            block,
        }
    }

    /// Where its first condition stands.
    pub(crate) fn span(&self) -> Span {
        self.conditions[0].holds.span
    }
}

/// One of the conditions of an arm.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    /// Variables with their values. This condition, those after it and the block see them.
    pub(crate) bound: Vec<(LocalId, Expr)>,
    pub(crate) holds: Expr,
}

#[derive(Clone, Debug)]
pub(crate) enum StatementKind {
    Let {
        local: LocalId,
        value: Expr,
    },
    Assign {
        place: Place,
        value: Expr,
    },
    /// Gives the key at the end of the place, which is computed before the value, that value.
    Put {
        place: Place,
        value: Expr,
    },
    Update {
        place: Place,
        operator: Arithmetic,
        value: Expr,
    },
    /// A call for its effect; the value is dropped.
    Expr(Expr),
    If {
        arms: Vec<Arm>,
        otherwise: Option<Block>,
    },
    Block(Block),
    For {
        clause: Clause,
        body: Block,
    },
    While {
        condition: Expr,
        body: Block,
    },
    Break,
    Continue,
    Attempt(Attempt),
    /// The innermost attempt has failed.
    Undo,
    Return(Option<Expr>),
    /// A call whose value, if there is one, is dropped.
    Call(FunctionId, Vec<Argument>),
    Send {
        to: Expr,
        message: MessageLiteral,
    },
    /// To each address of a list or set.
    Broadcast {
        to: Expr,
        message: MessageLiteral,
    },
    SetTimer {
        timer: TimerId,
        key: Option<Expr>,
        delay: Expr,
    },
    CancelTimer {
        timer: TimerId,
        key: Option<Expr>,
    },
    /// A change of the list in a place.
    Change {
        place: Place,
        change: ListChange,
    },
}

/// A block whose changes are undone if it fails.
#[derive(Clone, Debug)]
pub(crate) struct Attempt {
    pub(crate) body: Block,
    /// Runs after it failed.
    pub(crate) otherwise: Block,
    /// The variables around it that can change.
    pub(crate) variables: Vec<(LocalId, TypeId)>,
}

/// What changes in a list.
#[derive(Clone, Debug)]
pub(crate) enum ListChange {
    /// A value is put at the end.
    Push(Expr),
    /// A value (second) is put at an index (first).
    Insert(Expr, Expr),
    /// Only so many elements stay.
    Truncate(Expr),
}

/// A message to be sent; fields that are `None` (in `expect`) do not matter.
#[derive(Clone, Debug)]
pub(crate) struct MessageLiteral {
    /// What binds values of fields that are written in another order than they are declared.
    pub(crate) before: Vec<Statement>,
    pub(crate) message: MessageId,
    pub(crate) record: TypeId,
    pub(crate) fields: Vec<Option<Expr>>,
    pub(crate) span: Span,
}

/// Where a place begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Root {
    Local(LocalId),
    State(StateId),
}

/// A variable or a part of one, that can be assigned to.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub(crate) root: Root,
    pub(crate) path: Vec<PathStep>,
    pub(crate) ty: TypeId,
    pub(crate) span: Span,
}

impl Place {
    /// The expression that reads it.
    pub(crate) fn value(&self) -> Expr {
        self.prefix(self.path.len())
    }

    /// The expression that reads what its first `steps` lead to.
    pub(crate) fn prefix(&self, steps: usize) -> Expr {
        let ty = match self.path.get(steps) {
            Some(PathStep::Field { record: ty, .. } | PathStep::Index { container: ty, .. }) => *ty,
            None => self.ty,
        };
        let base = || self.prefix(steps - 1).into();
        let kind = match (self.path[..steps].last(), self.root) {
            (None, Root::Local(local)) => ExprKind::Local(local),
            (None, Root::State(state)) => ExprKind::State(state),
            (Some(PathStep::Field { index, .. }), _) => ExprKind::Field(base(), *index),
            (Some(PathStep::Index { key, .. }), _) => ExprKind::Index(base(), key.clone().into()),
        };
        Expr::new(kind, ty, self.span)
    }
}

#[derive(Clone, Debug)]
pub(crate) enum PathStep {
    /// The field with this number of a record of this type.
    Field { record: TypeId, index: usize },
    /// The value under a key of a map, or at an index of a list, of this type.
    Index { container: TypeId, key: Expr },
}

/// What a clause goes over.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    Values(Box<Expr>),
    Range(Box<Expr>, Box<Expr>),
}

/// A range of an ordered map or set. The default is all of it, in ascending order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Window {
    /// Each narrows what those before it left. They are computed after the collection is read.
    pub(crate) bounds: Vec<Bound>,
    pub(crate) reversed: bool,
}

impl Window {
    /// Whether it is the default.
    pub(crate) fn is_whole(&self) -> bool {
        self.bounds.is_empty() && !self.reversed
    }
}

/// One limit of a [`Window`].
#[derive(Clone, Debug)]
pub(crate) struct Bound {
    pub(crate) kind: BoundKind,
    /// A key, or for `Skip` and `Limit` a number of entries.
    pub(crate) value: Expr,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BoundKind {
    From,
    After,
    Before,
    UpTo,
    Skip,
    Limit,
}

/// What [`ExprKind::Query`] asks for. A key that it gives is a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    /// The number of keys below a key.
    Rank,
    /// The key with a rank.
    Nth,
    /// The key that a random number picks.
    Sample,
    /// The key that follows a key; that key itself if it is missing or the last.
    After,
}

/// `for key, value in source if condition`
#[derive(Clone, Debug)]
pub(crate) struct Clause {
    /// A map's key, a set's element, a list's index, a range's number.
    pub(crate) key: Option<LocalId>,
    /// A map's value, a list's element.
    pub(crate) value: Option<LocalId>,
    pub(crate) source: Source,
    /// The part of an ordered map or set that the loop visits.
    pub(crate) window: Window,
    /// What names the parts of key and value.
    pub(crate) parts: Vec<Statement>,
    pub(crate) condition: Option<Box<Expr>>,
}

impl Clause {
    /// A clause without variables and without a condition.
    pub(crate) fn over(source: Source) -> Clause {
        Clause {
            key: None,
            value: None,
            source,
            window: Window::default(),
            parts: Vec::new(),
            condition: None,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Expr {
    pub(crate) kind: ExprKind,
    pub(crate) ty: TypeId,
    pub(crate) span: Span,
}

impl Expr {
    pub(crate) fn new(kind: ExprKind, ty: TypeId, span: Span) -> Self {
        Expr { kind, ty, span }
    }

    pub(crate) fn local(local: LocalId, ty: TypeId, span: Span) -> Self {
        Expr::new(ExprKind::Local(local), ty, span)
    }

    /// The literal of a small prebuilt constant, which is cheaper to build than to copy.
    pub(crate) fn small_literal(&self) -> Option<&Expr> {
        match &self.kind {
            ExprKind::Prebuilt(_, literal) => literal.as_deref(),
            _ => None,
        }
    }

    /// An expression at `span` that runs the statements, and then gives this value.
    pub(crate) fn after(self, statements: Vec<Statement>, span: Span) -> Self {
        if statements.is_empty() {
            return self;
        }
        let ty = self.ty;
        let block = Block::with_value(statements, self);
        Expr::new(ExprKind::Block(block.into()), ty, span)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Add,
    Sub,
    Mul,
    Div,
    Rem,
    /// An operator on floats, by its native function.
    Float(Native),
    /// An operation on the record of `std.decimal`, which has this type. Only that module uses these.
    Decimal(OnDecimals, TypeId),
    /// `+` on text or bytes.
    Join,
    /// `+` on lists of this type.
    JoinLists(TypeId),
    /// The texts or bytes in a list of this type, with the right side between them.
    JoinItems(TypeId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnDecimals {
    Mul,
    Div,
    /// The right operand is the precision.
    Round,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessEqual,
    Greater,
    GreaterEqual,
}

impl Comparison {
    /// The comparison that the machine has, and whether its sides are the other way round. Which side is
    /// computed first is another question: always the left one.
    pub(crate) fn turned(self) -> (Comparison, bool) {
        match self {
            Comparison::Greater => (Comparison::Less, true),
            Comparison::GreaterEqual => (Comparison::LessEqual, true),
            other => (other, false),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum ExprKind {
    Int(i64),
    Float(Float),
    Bool(bool),
    /// Text, bytes or an address.
    Blob(Vec<u8>),
    /// The value of its type whose words are all 0.
    Empty,
    Local(LocalId),
    Param(ParamId),
    /// A constant that the machine has built, which is read like a parameter. A small one comes with its literal.
    Prebuilt(ParamId, Option<Box<Expr>>),
    State(StateId),
    SelfAddress,
    Sender,
    Now,
    /// A number from 0 on, below the bound.
    Random(Box<Expr>),
    /// An address as text.
    ToText(Box<Expr>),
    Field(Box<Expr>, usize),
    Index(Box<Expr>, Box<Expr>),
    Negate(Box<Expr>),
    Not(Box<Expr>),
    Arithmetic(Arithmetic, Box<Expr>, Box<Expr>),
    /// `>` and `>=` have changed sides.
    Compare(Comparison, Box<Expr>, Box<Expr>),
    And(Box<Expr>, Box<Expr>),
    Or(Box<Expr>, Box<Expr>),
    /// Whether the map or set (second) has the key (first).
    Contains(Box<Expr>, Box<Expr>),
    /// Whether the list (second) has the element (first).
    ListContains(Box<Expr>, Box<Expr>),
    /// A question to a map or set (first) about a key or number (second).
    Query(Query, Box<Expr>, Box<Expr>),
    /// Of a map or set.
    MapLen(Box<Expr>),
    ListLen(Box<Expr>),
    BytesLen(Box<Expr>),
    /// What the map has under a key, as an option.
    Get(Box<Expr>, Box<Expr>),
    /// Map, key, value if there is none.
    GetOr(Box<Expr>, Box<Expr>, Box<Expr>),
    /// Takes a key out of a map or set: whether it was there.
    Remove(Box<Place>, Box<Expr>),
    /// Puts an element into a set: whether it is new.
    Insert(Box<Place>, Box<Expr>),
    /// Takes the element at an index out of a list.
    Take(Box<Place>, Box<Expr>),
    /// Values of all fields in the order of declaration; of all slots of a tuple, option
    /// or enum.
    Record(Vec<Expr>),
    Map(Vec<(Expr, Expr)>),
    MapComprehension {
        key: Box<Expr>,
        value: Box<Expr>,
        clause: Clause,
    },
    List(Vec<Expr>),
    ListComprehension {
        item: Box<Expr>,
        clause: Clause,
    },
    Set(Vec<Expr>),
    SetComprehension {
        item: Box<Expr>,
        clause: Clause,
    },
    /// The sum of all values.
    Sum {
        body: Box<Expr>,
        clause: Clause,
    },
    /// `all` if true, else `any`.
    Quantifier {
        all: bool,
        body: Box<Expr>,
        clause: Clause,
    },
    If {
        arms: Vec<Arm>,
        otherwise: Block,
    },
    Call(FunctionId, Vec<Argument>),
    /// A function of the machine, with one argument at least.
    Native(Native, Vec<Expr>),
    /// The elements of a list from one index on, without the other.
    ListSlice(Box<Expr>, Box<Expr>, Box<Expr>),
    /// The elements of a list in ascending order.
    Sorted(Box<Expr>),
    /// The bytes of a value on the wire.
    Encode(Box<Expr>),
    /// The bytes of a record in its packed layout.
    Pack(PackingId, Box<Expr>),
    /// The packed record that begins in bytes (first) at an index (second), as an option, and the index after it.
    Unpack(PackingId, Box<Expr>, Box<Expr>),
    /// Statements, then a value.
    Block(Box<Block>),
}

impl ExprKind {
    /// Whether it makes a list, set or map from its parts.
    pub(crate) fn is_collection(&self) -> bool {
        matches!(
            self,
            ExprKind::List(_)
                | ExprKind::ListComprehension { .. }
                | ExprKind::Set(_)
                | ExprKind::SetComprehension { .. }
                | ExprKind::Map(_)
                | ExprKind::MapComprehension { .. }
        )
    }
}
