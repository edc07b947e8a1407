//! Statements, patterns and expressions.

use super::*;

/// Statements between braces.
#[derive(Clone, Debug)]
pub struct Block {
    /// In order.
    pub statements: Vec<Statement>,
    /// With the braces.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}

/// A statement.
#[derive(Clone, Debug)]
pub struct Statement {
    /// What it does.
    pub kind: StatementKind,
    /// All of it.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}

/// What a statement does.
#[derive(Clone, Debug)]
pub enum StatementKind {
    /// `let pattern: type = value else { … }`, or with `var`
    Let {
        /// Whether it is `var`.
        changeable: bool,
        /// The new variables.
        pattern: Pattern,
        /// The type of the value, if written.
        ty: Option<Type>,
        /// The value.
        value: Expr,
        /// What is done if the value has not the shape of the pattern.
        otherwise: Option<Block>,
    },
    /// `place = value`
    Assign {
        /// What is assigned to.
        place: Expr,
        /// The operator of `+=` and its like.
        operator: Option<BinaryOperator>,
        /// The new value or right operand.
        value: Expr,
    },
    /// An expression.
    Expr(Expr),
    /// An arm's expression, whose value may be dropped.
    Value(Expr),
    /// `if`
    If(If),
    /// `match`
    Match(Match),
    /// `for first, second in source { body }`
    For {
        /// Names and source.
        clause: Box<ForClause>,
        /// What is done for each.
        body: Block,
    },
    /// `while condition { body }`
    While {
        /// While all of these hold.
        conditions: Vec<Condition>,
        /// This is done.
        body: Block,
    },
    /// `break`
    Break,
    /// `continue`
    Continue,
    /// `return` or `return value`
    Return(Option<Expr>),
    /// `attempt { … } else { … }`
    Attempt(Attempt),
    /// `fail` or `fail value`
    Fail(Option<Expr>),
    /// `assert condition, message`
    Assert(Assertion),
    /// `send address, Message { … }`
    Send {
        /// The receiver.
        to: Expr,
        /// The message.
        message: Expr,
    },
    /// `reply Message { … }`
    Reply(Expr),
    /// `broadcast addresses, Message { … }`
    Broadcast {
        /// The receivers.
        to: Expr,
        /// The message.
        message: Expr,
    },
    /// `set timer(key) in delay`
    SetTimer {
        /// The timer and its key.
        timer: TimerName,
        /// How long it takes to fire.
        delay: Expr,
    },
    /// `set timer(key) at time`
    SetTimerAt {
        /// The timer and its key.
        timer: TimerName,
        /// When it fires, on the clock of `now`.
        time: Expr,
    },
    /// `cancel timer(key)`
    CancelTimer(TimerName),
    /// Something that could not be parsed.
    Error,
}

/// What follows `assert`.
#[derive(Clone, Debug)]
pub struct Assertion {
    /// The condition, or a tuple of the condition and the message.
    pub first: Expr,
    /// The message after a comma.
    pub second: Option<Expr>,
}

impl Assertion {
    /// The condition and the message. Both may stand in one pair of parentheses.
    pub fn parts(&self) -> (&Expr, Option<&Expr>) {
        match (&self.first.kind, &self.second) {
            (ExprKind::Tuple(parts), None) if let [condition, message] = &parts[..] => {
                (condition, Some(message))
            }
            (_, message) => (&self.first, message.as_ref()),
        }
    }
}

/// `if a { … } else if b { … } else { … }`, as one list, so that a long chain is
/// no deep tree.
#[derive(Clone, Debug)]
pub struct If {
    /// Conditions, joined by `and`, with their blocks.
    pub arms: Vec<(Vec<Condition>, Block)>,
    /// The block after the last `else`.
    pub otherwise: Option<Block>,
}

/// One of the conditions that `if` and `while` join by `and`.
#[derive(Clone, Debug)]
pub enum Condition {
    /// Whether this is true.
    Holds(Expr),
    /// `let pattern = value`: whether the value has the shape.
    Matches(Pattern, Expr),
}

/// `match subject { arms }`
#[derive(Clone, Debug)]
pub struct Match {
    /// What is looked at.
    pub subject: Expr,
    /// In order.
    pub arms: Vec<Arm>,
}

/// `pattern or pattern if condition => body`
#[derive(Clone, Debug)]
pub struct Arm {
    /// The shapes for which it is taken.
    pub patterns: Vec<Pattern>,
    /// Only if this holds.
    pub condition: Option<Expr>,
    /// What it does; an expression is a block with that alone.
    pub body: Block,
}

/// A timer as statements name it.
#[derive(Clone, Debug)]
pub struct TimerName {
    /// The timer's name; `module.name` for a timer of another file.
    pub name: Name,
    /// The key in parentheses.
    pub key: Option<Expr>,
}

/// The shape of a value, with names for its parts.
#[derive(Clone, Debug)]
pub struct Pattern {
    /// What it is.
    pub kind: PatternKind,
    /// All of it.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}

/// What a pattern is.
#[derive(Clone, Debug)]
pub enum PatternKind {
    /// A name for whatever is there; `_` for nothing; `none`.
    Name(String),
    /// `var name`: a name through which the part that is there can be changed.
    Var(Name),
    /// `name(patterns)`, as in `some(x)`.
    Call(Name, Vec<Pattern>),
    /// `Enum.Variant(patterns)`; without the first name, a mistake.
    Variant(Option<Name>, Name, Vec<Pattern>),
    /// `(patterns)`
    Tuple(Vec<Pattern>),
    /// `Record { field, field: pattern }`
    Record(Name, Vec<(Name, Pattern)>),
    /// A literal, possibly with a minus sign, or a constant of a module.
    Literal(Box<Expr>),
    /// `from..to`, or with `..=` if the flag is set. One of the bounds may be missing.
    Range(Option<Box<Expr>>, Option<Box<Expr>>, bool),
}

/// `Name { field: value, … }`, a record or a message.
#[derive(Clone, Debug)]
pub struct Literal {
    /// The record's or message's name.
    pub name: Name,
    /// Fields and values; `{ field }` alone stands for `{ field: field }`.
    pub fields: Vec<(Name, Expr)>,
    /// All of it.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}

/// An expression.
#[derive(Clone, Debug)]
pub struct Expr {
    /// What it is.
    pub kind: ExprKind,
    /// All of it.
    pub span: Span,
    /// Height of the tree.
    pub depth: u32,
}

/// What an expression is.
#[derive(Clone, Debug)]
pub enum ExprKind {
    /// A number up to 2^63.
    Int(u64),
    /// `50ms` and its like, in microseconds up to 2^63.
    Duration(u64),
    /// `0.5` or `1e-3`: the nearest `float`, and the exact digits.
    Float(pasc_vm::Float, String),
    /// `true` or `false`
    Bool(bool),
    /// `"…"`
    Text(String),
    /// `b"…"`
    Bytes(Vec<u8>),
    /// `"a {value} b"`: texts, one more than values, and values between them.
    Interpolation(Vec<String>, Vec<Expr>),
    /// `value:format` between the braces of a text.
    Formatted(Box<Expr>, Format),
    /// A name.
    Name(String),
    /// `(a, b)`
    Tuple(Vec<Expr>),
    /// `Enum.Variant` or `Enum.Variant(values)`
    Variant(Name, Name, Option<Vec<Expr>>),
    /// `base[from..to]`
    Slice(Box<Expr>, Option<Box<Expr>>, Option<Box<Expr>>),
    /// `from..to` after `in`, or with `..=` if the flag is set.
    Range(Box<Expr>, Box<Expr>, bool),
    /// `name => body` as an argument, possibly after `by`
    Lambda(Name, Box<Expr>),
    /// `base.field`; the number of a tuple's element is a name too
    Field(Box<Expr>, Name),
    /// `base[index]`
    Index(Box<Expr>, Box<Expr>),
    /// `name(arguments)`
    Call(Name, Vec<Expr>),
    /// `base.name(arguments)`
    Method(Box<Expr>, Name, Vec<Expr>),
    /// `name(body for … in …)`
    Quantifier(Name, Box<Expr>, Box<ForClause>),
    /// `-x` or `not x`
    Unary(UnaryOperator, Box<Expr>),
    /// `a + b` and its like
    Binary(BinaryOperator, Box<Expr>, Box<Expr>),
    /// `Name { … }`
    Literal(Literal),
    /// `{ ..record, field: value }`, possibly with the record's name in front
    Update(Option<Name>, Box<Expr>, Vec<(Name, Expr)>),
    /// `{key: value, …}`
    Map(Vec<(Expr, Expr)>),
    /// `{key: value for … in …}`
    MapComprehension(Box<Expr>, Box<Expr>, Box<ForClause>),
    /// `[item, …]`
    List(Vec<Expr>),
    /// `[item for … in …]`
    ListComprehension(Box<Expr>, Box<ForClause>),
    /// `{item, …}`, not empty
    Set(Vec<Expr>),
    /// `{item for … in …}`
    SetComprehension(Box<Expr>, Box<ForClause>),
    /// `if` with a value
    If(Box<If>),
    /// `attempt { … } else { … }`
    Attempt(Box<Attempt>),
    /// `match` with a value
    Match(Box<Match>),
    /// Something that could not be parsed.
    Error,
}

/// An operator with one operand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnaryOperator {
    /// `-`
    Negate,
    /// `not`
    Not,
}

/// An operator with two operands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BinaryOperator {
    /// `+`
    Add,
    /// `-`
    Sub,
    /// `*`
    Mul,
    /// `/`
    Div,
    /// `div`
    WholeDiv,
    /// `%`
    Rem,
    /// `==`
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterEqual,
    /// `in`
    In,
    /// `not in`
    NotIn,
    /// `and`
    And,
    /// `or`
    Or,
}

impl BinaryOperator {
    /// As it is written.
    pub fn sign(self) -> &'static str {
        match self {
            BinaryOperator::Add => "+",
            BinaryOperator::Sub => "-",
            BinaryOperator::Mul => "*",
            BinaryOperator::Div => "/",
            BinaryOperator::WholeDiv => "div",
            BinaryOperator::Rem => "%",
            BinaryOperator::Equal => "==",
            BinaryOperator::NotEqual => "!=",
            BinaryOperator::Less => "<",
            BinaryOperator::LessEqual => "<=",
            BinaryOperator::Greater => ">",
            BinaryOperator::GreaterEqual => ">=",
            BinaryOperator::In => "in",
            BinaryOperator::NotIn => "not in",
            BinaryOperator::And => "and",
            BinaryOperator::Or => "or",
        }
    }
}

/// `attempt { … } else { … }`
#[derive(Clone, Debug)]
pub struct Attempt {
    /// What is undone if it fails.
    pub body: Block,
    /// The name after `else`, for the text that says why it failed.
    pub reason: Option<Name>,
    /// What runs after it failed.
    pub otherwise: Option<Block>,
}

/// What a `for` goes over.
#[derive(Clone, Debug)]
pub enum Source {
    /// The elements or entries of a value.
    Values(Expr),
    /// `from..to`: numbers from the first on, without the last. The parser turns `from..=to` into `from..to + 1`.
    Range(Expr, Expr),
}

/// `for first, second in source if condition`
#[derive(Clone, Debug)]
pub struct ForClause {
    /// The name for the element; for the key or index if there is a second name.
    pub first: Pattern,
    /// The name for the value or element.
    pub second: Option<Pattern>,
    /// What it goes over.
    pub source: Source,
    /// Only those for which this holds.
    pub condition: Option<Expr>,
    /// The later clauses of a comprehension, each of which runs inside the one before it. They have no `further` of their own.
    pub further: Vec<ForClause>,
}
