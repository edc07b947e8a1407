//! The facts behind a diagnostic from which `mistakes/` chooses a hint. No stage reads the text of a message.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The code uses the construct of another language that has this name.
    Lacks(&'static str),
    Syntax(Expected),
    /// A value does not have the type with this name.
    WrongType(Box<str>),
    /// The type with this name, without its arguments, lacks a field or method.
    UnknownMember(Box<str>),
    /// Another file declares the name.
    DeclaredElsewhere,
    /// A likely mistake that code can confirm, so its hint need not name the comment for that.
    HasOwnForm,
    Other,
}

impl Cause {
    pub(crate) fn unknown_member(ty: &str) -> Cause {
        let name = ty.split_once('<').map_or(ty, |(name, _)| name);
        Cause::UnknownMember(name.into())
    }
}

/// What the parser expected. Except for `Dot`, each means that nothing else would have fitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expected {
    Declaration,
    Text,
    Colon,
    Assign,
    From,
    LeftBrace,
    /// One of a few tokens, including `.`.
    Dot,
    Other,
}
