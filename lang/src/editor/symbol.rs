//! What an editor shows for a name.

/// Something that a name can stand for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Symbol {
    /// The name, without a module.
    pub name: String,
    /// What it is.
    pub kind: Kind,
    /// Its declaration or type, as code.
    pub signature: String,
    /// Its comment, as Markdown.
    pub docs: String,
    /// Where it is declared; `None` if it is built in.
    pub definition: Option<Definition>,
}

/// The kinds of symbols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A local variable, or a value of the language such as `sender`.
    Variable,
    /// A state variable or a parameter of the program.
    State,
    /// A constant.
    Constant,
    /// A `fn`, a `proc` or a built-in function.
    Function,
    /// A built-in method.
    Method,
    /// A field of a record, message or tuple.
    Field,
    /// A record.
    Record,
    /// A message.
    Message,
    /// An enum.
    Enum,
    /// A variant of an enum.
    Variant,
    /// A built-in type or a type parameter.
    Type,
    /// A timer.
    Timer,
    /// A module.
    Module,
    /// A keyword.
    Keyword,
    /// An expression that is not a name.
    Expression,
}

/// Where a name is declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    /// The file.
    pub file: File,
    /// The line, from 0.
    pub line: usize,
    /// The bytes of the name within that line.
    pub columns: std::ops::Range<usize>,
}

/// A file of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum File {
    /// The main file or one of its modules, by its [name](crate::SourceFile::name).
    Own(String),
    /// A module of the standard library, by its name without `std.`.
    Library(String),
}

impl Symbol {
    /// A symbol that has no declaration.
    pub(super) fn built_in(name: &str, kind: Kind, signature: impl Into<String>) -> Symbol {
        Symbol {
            name: name.to_owned(),
            kind,
            signature: signature.into(),
            docs: String::new(),
            definition: None,
        }
    }

    pub(super) fn is_type(&self) -> bool {
        matches!(
            self.kind,
            Kind::Record | Kind::Message | Kind::Enum | Kind::Type
        )
    }

    pub(super) fn is_callable(&self) -> bool {
        matches!(self.kind, Kind::Function | Kind::Method)
    }
}
