//! The tokens of the language, as logos finds them.
//!
//! A name's case makes two tokens of it, so that `if a < b {` and
//! `Nack { promised }` never look alike to the parser. Words that mean something
//! in one place only are tokens of their own, which the grammar also takes as names.

use logos::Logos;

/// A token with its first byte and the first byte after it.
pub(crate) type Spanned<'s> = (usize, Token<'s>, usize);

/// One token; the text of names and literals is borrowed from the source.
#[derive(Logos, Clone, Copy, Debug, PartialEq, Eq)]
#[logos(skip r"[ \t\r]+")]
pub(crate) enum Token<'s> {
    /// The end of a line, before the newline rule; never reaches the parser.
    #[token("\n")]
    Newline,
    /// Any comment, before the lexer sorts them; never reaches the parser.
    #[regex(r"//[^\n]*", allow_greedy = true)]
    Comment,
    /// A text or bytes literal without its closing quote; never reaches the parser.
    #[regex(r#"b?"([^"\\\n]|\\[^\n])*\\?"#)]
    OpenQuote,

    /// The end of a statement: a newline that ends one, or `;`.
    #[token(";")]
    Separator,

    /// A name with a small first letter, or `_`.
    #[regex(r"[a-z_][A-Za-z0-9_]*", |lex| lex.slice())]
    Lower(&'s str),
    /// The size of a part of a packed record, also a name.
    #[regex(r"[iu](8|16|24|32|40|48|56|64)", |lex| lex.slice(), priority = 100)]
    #[token("null_terminated", |lex| lex.slice(), priority = 100)]
    Size(&'s str),
    /// A name with a capital first letter.
    #[regex(r"[A-Z][A-Za-z0-9_]*", |lex| lex.slice())]
    Upper(&'s str),
    /// A number, not yet read: digits, letters and `_`, perhaps with a fraction or an exponent; or a byte in quotes.
    #[regex(r"[0-9][A-Za-z0-9_]*", |lex| lex.slice())]
    #[regex(r"[0-9][0-9_]*\.[0-9][A-Za-z0-9_]*", |lex| lex.slice())]
    #[regex(r"[0-9][0-9_]*(\.[0-9][0-9_]*)?[eE][+\-][0-9][A-Za-z0-9_]*", |lex| lex.slice())]
    #[regex(r"b'([^'\\\n]|\\[^\n])*'", |lex| lex.slice())]
    Number(&'s str),
    /// A text literal with its quotes, and its `r` if it is raw.
    #[regex(r#""([^"\\\n]|\\[^\n])*""#, text)]
    #[regex(r#"r"[^"\n]*""#, |lex| lex.slice())]
    Text(&'s str),
    /// A bytes literal with its `b` and quotes.
    #[regex(r#"b"([^"\\\n]|\\[^\n])*""#, |lex| lex.slice())]
    Bytes(&'s str),
    /// The part of a text literal from its quote up to the `{` of a value.
    TextOpen(&'s str),
    /// The part of a text literal from a `}` up to the next `{`.
    TextMiddle(&'s str),
    /// The part of a text literal from the last `}` up to its quote.
    TextClose(&'s str),
    /// The format after a value in a text, with its colon.
    Format(&'s str),
    /// Characters that no token begins with.
    Bad,

    // Reserved words.
    #[token("let")]
    Let,
    #[token("var")]
    Var,
    #[token("if")]
    If,
    #[token("else")]
    Else,
    #[token("for")]
    For,
    #[token("in")]
    In,
    #[token("while")]
    While,
    #[token("break")]
    Break,
    #[token("continue")]
    Continue,
    #[token("return")]
    Return,
    #[token("match")]
    Match,
    #[token("and")]
    And,
    #[token("or")]
    Or,
    #[token("not")]
    Not,
    #[token("true")]
    True,
    #[token("false")]
    False,
    #[token("send")]
    Send,
    #[token("reply")]
    Reply,
    #[token("broadcast")]
    Broadcast,
    #[token("assert")]
    Assert,
    /// `attempt`, unless [`super::contextual`] finds that it is a name.
    #[token("attempt")]
    Attempt,
    /// `fail`, likewise.
    #[token("fail")]
    Fail,

    // Words that are also names.
    #[token("param")]
    Param,
    #[token("record")]
    Record,
    #[token("message")]
    Message,
    #[token("state")]
    State,
    #[token("on")]
    On,
    #[token("when")]
    When,
    #[token("invariant")]
    Invariant,
    #[token("test")]
    Test,
    #[token("with")]
    With,
    #[token("from")]
    From,
    #[token("to")]
    To,
    #[token("start")]
    Start,
    #[token("expect")]
    Expect,
    #[token("nothing")]
    Nothing,
    #[token("unordered")]
    Unordered,
    #[token("drop")]
    Drop,
    #[token("upgrade")]
    Upgrade,
    /// These two are names, until `contextual.rs` finds them at the start of a declaration.
    Migration,
    Reliable,
    /// Likewise `type`.
    Type,
    /// `if` and `match` after an operator, where they are its operand.
    OperandIf,
    OperandMatch,
    /// Likewise `setup`, and `error` after `expect`.
    Setup,
    Error,
    /// Likewise `skip` at the start of a step, and `all` and `until` after it.
    Skip,
    All,
    Until,
    /// Likewise `end` after `on`, and alone as a step.
    End,
    /// Likewise `at` after `set` and a timer.
    At,
    /// Likewise `div` between two operands.
    Div,
    #[token("volatile")]
    Volatile,
    #[token("timer")]
    Timer,
    #[token("set")]
    Set,
    #[token("cancel")]
    Cancel,
    #[token("advance")]
    Advance,

    #[token("use")]
    Use,
    #[token("const")]
    Const,
    #[token("enum")]
    Enum,
    #[token("fn")]
    Fn,
    #[token("proc")]
    Proc,
    #[token("by")]
    By,

    // Punctuation.
    #[token("{")]
    LeftBrace,
    #[token("}")]
    RightBrace,
    #[token("(")]
    LeftParen,
    #[token(")")]
    RightParen,
    #[token("[")]
    LeftBracket,
    #[token("]")]
    RightBracket,
    #[token(",")]
    Comma,
    #[token(":")]
    Colon,
    #[token(".")]
    Dot,
    #[token("..")]
    DotDot,
    #[token("..=")]
    DotDotEqual,
    #[token("=>")]
    FatArrow,
    #[token("->")]
    Arrow,
    #[token("=")]
    Assign,
    #[token("+=")]
    AddAssign,
    #[token("-=")]
    SubAssign,
    #[token("*=")]
    MulAssign,
    #[token("/=")]
    DivAssign,
    #[token("%=")]
    RemAssign,
    #[token("==")]
    Equal,
    #[token("!=")]
    NotEqual,
    #[token("<")]
    Less,
    #[token("<=")]
    LessEqual,
    #[token(">")]
    Greater,
    #[token(">=")]
    GreaterEqual,
    #[token("+")]
    Plus,
    #[token("-")]
    Minus,
    #[token("*")]
    Star,
    #[token("/")]
    Slash,
    #[token("%")]
    Percent,
}

/// Extends a text literal beyond the quotes between its braces.
fn text<'s>(lexer: &mut logos::Lexer<'s, Token<'s>>) -> &'s str {
    let span = lexer.span();
    if let Some(nested) = super::quoted::nested(&lexer.source()[span.start..], span.len())
        .filter(|nested| !nested.is_ambiguous)
    {
        lexer.bump(nested.length - span.len());
    }
    lexer.slice()
}

impl Token<'_> {
    /// Whether an operand must follow this token.
    pub(crate) fn is_operator(self) -> bool {
        use Token::*;
        matches!(
            self,
            Plus | Minus
                | Star
                | Slash
                | Div
                | Percent
                | Equal
                | NotEqual
                | Less
                | LessEqual
                | Greater
                | GreaterEqual
                | And
                | Or
                | Not
        )
    }

    /// Whether a newline after this token ends nothing.
    pub(crate) fn continues_after(self) -> bool {
        use Token::*;
        matches!(
            self,
            Separator
                | Comma
                | LeftBrace
                | LeftParen
                | LeftBracket
                | Colon
                | Dot
                | DotDot
                | DotDotEqual
                | FatArrow
                | Arrow
                | Assign
                | AddAssign
                | SubAssign
                | MulAssign
                | DivAssign
                | RemAssign
                | Equal
                | NotEqual
                | Less
                | LessEqual
                | GreaterEqual
                | Plus
                | Minus
                | Star
                | Slash
                | Percent
                | And
                | Or
                | Not
                | In
        )
    }

    /// Whether this is a word that cannot be a name.
    pub(crate) fn is_reserved(self) -> bool {
        use Token::*;
        matches!(
            self,
            Let | Var
                | If
                | Else
                | For
                | In
                | While
                | Break
                | Continue
                | Return
                | Match
                | And
                | Or
                | Not
                | True
                | False
                | Send
                | Reply
                | Broadcast
                | Assert
        )
    }

    /// Whether a newline before this token ends nothing.
    pub(crate) fn continues_before(self) -> bool {
        use Token::*;
        matches!(
            self,
            RightBrace | Else | Dot | And | Or | RightParen | RightBracket | Comma
        )
    }

    /// The closing bracket of an opening one.
    pub(crate) fn closer(self) -> Option<Token<'static>> {
        match self {
            Token::LeftBrace => Some(Token::RightBrace),
            Token::LeftParen => Some(Token::RightParen),
            Token::LeftBracket => Some(Token::RightBracket),
            _ => None,
        }
    }

    /// Whether this is a closing bracket.
    pub(crate) fn is_closer(self) -> bool {
        matches!(
            self,
            Token::RightBrace | Token::RightParen | Token::RightBracket
        )
    }

    /// Whether a declaration can begin with this token followed by `next`.
    pub(crate) fn starts_item(self, next: Option<Token<'_>>) -> bool {
        match self {
            Token::Param | Token::Timer | Token::Const | Token::Fn | Token::Proc => {
                matches!(next, Some(Token::Lower(_)))
            }
            Token::Use => matches!(next, Some(Token::Lower(_) | Token::Text(_))),
            Token::Record | Token::Message | Token::Enum => matches!(next, Some(Token::Upper(_))),
            Token::On => matches!(
                next,
                Some(Token::Upper(_) | Token::Start | Token::Timer | Token::Lower("end"))
            ),
            Token::Lower("migration") => matches!(next, Some(Token::Number(_))),
            Token::Lower("type") => matches!(next, Some(Token::Upper(_))),
            Token::Lower("setup") => matches!(next, Some(Token::Lower(_))),
            Token::State => next == Some(Token::LeftBrace),
            Token::Invariant | Token::Test => matches!(next, Some(Token::Text(_))),
            _ => false,
        }
    }
}
