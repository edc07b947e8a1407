//! A file and its declarations.

use super::*;

/// A whole file.
#[derive(Clone, Debug)]
pub struct Program {
    /// Lines of the `//!` comment.
    pub docs: Vec<String>,
    /// Declarations in the order of the text, without those that had errors.
    pub items: Vec<Item>,
}

/// A declaration.
#[derive(Clone, Debug)]
pub struct Item {
    /// Lines of the `///` comment before it.
    pub docs: Vec<String>,
    /// What it declares.
    pub kind: ItemKind,
    /// All of it.
    pub span: Span,
}

/// What a declaration declares.
#[derive(Clone, Debug)]
pub enum ItemKind {
    /// `use std.name` or `use "file.pasc"`
    Use(Use),
    /// `param name: type = value`
    Param(Variable),
    /// `const name: type = value`
    Const(Variable),
    /// `enum Name { variants }`
    Enum(Enum),
    /// `type Name = type`
    Alias(Alias),
    /// `fn name(parameters) -> type { body }`, or with `proc`
    Function(Function),
    /// `record Name { fields }`
    Record(Fields),
    /// `message Name { fields }`
    Message(Fields),
    /// `state { variables }`
    State(Vec<Variable>),
    /// `timer name(key)`
    Timer(Timer),
    /// `drop name`
    Drop(Dropped),
    /// `on Message(name) when guard { body }` and its like
    Handler(Handler),
    /// `migration number name(old: Old) { body }`
    Migration(Migration),
    /// `reliable mailbox "owner" for size`
    Mailbox(Mailbox),
    /// `invariant "title" { body }`
    Invariant(Invariant),
    /// `test "title" with values { steps }`
    Test(Test),
    /// `setup name(parameters) -> type { steps }`
    Setup(Setup),
    /// Something that could not be parsed.
    Error,
}

impl ItemKind {
    /// The name of the record, message, enum or alias that it declares.
    pub(crate) fn type_name(&self) -> Option<&Name> {
        match self {
            ItemKind::Record(declared) | ItemKind::Message(declared) => Some(&declared.name),
            ItemKind::Enum(declared) => Some(&declared.name),
            ItemKind::Alias(declared) => Some(&declared.name),
            _ => None,
        }
    }
}

/// What a file uses of other files.
#[derive(Clone, Debug)]
pub enum Use {
    /// A module of the standard library: `std.quorum`.
    Library(Vec<Name>),
    /// A file, as its path is written.
    File(String),
}

/// Another name for a type.
#[derive(Clone, Debug)]
pub struct Alias {
    /// The new name.
    pub name: Name,
    /// What it stands for.
    pub ty: Type,
}

/// An enum.
#[derive(Clone, Debug)]
pub struct Enum {
    /// Its name.
    pub name: Name,
    /// Variants in the order of declaration.
    pub variants: Vec<Variant>,
}

/// A declared variant.
#[derive(Clone, Debug)]
pub struct Variant {
    /// Its name.
    pub name: Name,
    /// The types of the values that it carries.
    pub fields: Vec<Type>,
}

/// A function.
#[derive(Clone, Debug)]
pub struct Function {
    /// Whether it is a `proc`, which may look at the state and have effects.
    pub is_proc: bool,
    /// Its name.
    pub name: Name,
    /// Types that each call chooses.
    pub(crate) type_parameters: Vec<TypeParameter>,
    /// Parameters in order.
    pub parameters: Vec<Parameter>,
    /// The type of its value, if it has one.
    pub result: Option<Type>,
    /// What it does.
    pub body: Block,
}

/// A type that each use of a generic function or record chooses.
#[derive(Clone, Debug)]
pub(crate) struct TypeParameter {
    /// Its name.
    pub name: Name,
    /// What is asked of it: `eq`, `ord`.
    pub(crate) bounds: Vec<Name>,
}

/// A parameter of a function.
#[derive(Clone, Debug)]
pub struct Parameter {
    /// Whether it is `var`: what the function does to it happens to the caller's place.
    pub changeable: bool,
    /// Its name.
    pub name: Name,
    /// Its type.
    pub ty: Type,
}

/// A parameter or a variable of the state.
#[derive(Clone, Debug)]
pub struct Variable {
    /// Whether a power failure may take its last changes.
    pub volatile: bool,
    /// Its name.
    pub name: Name,
    /// Its type.
    pub ty: Type,
    /// Its first value.
    pub value: Option<Expr>,
}

/// A record or a message.
#[derive(Clone, Debug)]
pub struct Fields {
    /// Its name.
    pub name: Name,
    /// Types that each use of a record chooses.
    pub(crate) type_parameters: Vec<TypeParameter>,
    /// `big_endian` or `little_endian`, for a record with a packed layout.
    pub byte_order: Option<Name>,
    /// What follows the name of a message.
    pub mark: Option<Mark>,
    /// Fields in the order of declaration.
    pub fields: Vec<Field>,
}

/// `internal`, `open` or `status 404`. The checker refuses other words.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The first word.
    pub word: String,
    /// The number after it, as it is written.
    pub number: Option<String>,
    /// All of it.
    pub span: Span,
}

/// A declared field.
#[derive(Clone, Debug)]
pub struct Field {
    /// Its name.
    pub name: Name,
    /// Its type.
    pub ty: Type,
    /// Its value where none is given.
    pub value: Option<Expr>,
}

/// A variable or timer that only earlier versions of the program have.
#[derive(Clone, Debug)]
pub struct Dropped {
    /// Whether it was a timer.
    pub(crate) is_timer: bool,
    /// Its name.
    pub name: Name,
}

/// A declared timer.
#[derive(Clone, Debug)]
pub struct Timer {
    /// Whether a power failure may take its last changes.
    pub volatile: bool,
    /// Its name.
    pub name: Name,
    /// The type of its keys, if it is one for each key.
    pub key: Option<Type>,
}

/// What a handler handles.
#[derive(Clone, Debug)]
pub enum Event {
    /// A message with one of these names.
    Message(Vec<Name>),
    /// The firing of a timer of this name.
    Timer(Name),
    /// The start of the process's work; the word's place.
    Start(Span),
    /// The end of the input; the word's place.
    End(Span),
    /// The state of another version was loaded; the word's place, and the type of what is handed over of it.
    Upgrade(Span, Option<Type>),
}

/// A handler.
#[derive(Clone, Debug)]
pub struct Handler {
    /// What it handles.
    pub event: Event,
    /// The name that the body gives to the message or the timer's key.
    pub binding: Option<Name>,
    /// The condition after `when`.
    pub guard: Option<Expr>,
    /// What it does.
    pub body: Block,
}

/// A change of the state that runs once.
#[derive(Clone, Debug)]
pub struct Migration {
    /// 0 if it is no whole number.
    pub number: u64,
    /// The name after the number.
    pub name: Name,
    /// The keyword, the number and the name.
    pub head: Span,
    /// The name that the body gives to the old variables.
    pub binding: Option<Name>,
    /// Their record.
    pub old: Option<Type>,
    /// What it does. Empty unless `has_body`.
    pub body: Block,
    /// False if only the head is left, to say that the program expects the change.
    pub has_body: bool,
}

impl Migration {
    /// The name under which states remember it, such as `migration 2 cents`.
    pub fn title(&self) -> String {
        format!("migration {} {}", self.number, self.name.text)
    }
}

/// A mailbox from which no letter is dropped.
#[derive(Clone, Debug)]
pub struct Mailbox {
    /// The caller whom it belongs to. The span includes the word `mailbox`.
    pub owner: Name,
    /// How many letters it holds.
    pub size: Option<Expr>,
}

impl Mailbox {
    /// The size if none is written.
    pub(crate) const DEFAULT_SIZE: u64 = 100_000;

    /// Its name in messages and outlines, such as `mailbox billing`.
    pub(crate) fn title(&self) -> Name {
        let text = format!("mailbox {}", self.owner.text);
        Name { text, ..self.owner }
    }
}

/// A condition that holds after every message.
#[derive(Clone, Debug)]
pub struct Invariant {
    /// What it says.
    pub title: String,
    /// A block whose value is the condition.
    pub body: Block,
}
