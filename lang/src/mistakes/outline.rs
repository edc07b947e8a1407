//! The tokens of a file with a rough idea of where each stands, which needs no parser.

use std::ops::Range;

use crate::syntax::{Token, lex};

/// Where a token stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Context {
    /// Outside all brackets.
    Top,
    /// In the braces of an enum.
    Variants,
    /// In the braces of a record, a message or the state.
    Fields,
    /// In the parentheses after `fn name`.
    Parameters,
    /// Directly in the parentheses of a call.
    Arguments,
    /// In an arm of a `match`, before its guard or `=>`.
    Pattern,
    /// Between the braces in a text.
    Text,
    /// Anywhere else.
    Code,
}

pub(super) struct Word<'s> {
    pub(super) token: Token<'s>,
    pub(super) text: &'s str,
    pub(super) range: Range<usize>,
    pub(super) context: Context,
    /// The number of brackets around it. A bracket is outside itself.
    pub(super) depth: usize,
}

/// An open bracket, or the file around all of them.
#[derive(Clone, Copy)]
struct Level<'s> {
    context: Context,
    /// The first token of the current statement.
    head: Option<Token<'s>>,
    /// The next `{` opens the arms of a `match`.
    awaits_arms: bool,
    holds_arms: bool,
}

impl<'s> Level<'s> {
    fn new(context: Context) -> Self {
        Level {
            context,
            head: None,
            awaits_arms: false,
            holds_arms: false,
        }
    }

    /// The level inside a bracket that opens here.
    fn open(&mut self, bracket: Token<'_>, before: Option<Token<'_>>) -> Level<'s> {
        use Token::{Enum, Fn, LeftBrace, LeftParen, Lower, Message, Proc, Record, State};
        if bracket == LeftBrace && std::mem::take(&mut self.awaits_arms) {
            return Level {
                holds_arms: true,
                ..Level::new(Context::Pattern)
            };
        }
        Level::new(match (self.context, self.head, bracket) {
            (_, _, Token::TextOpen(_)) => Context::Text,
            (Context::Top, Some(Enum), _) => Context::Variants,
            (Context::Top, Some(Record | Message | State), _) => Context::Fields,
            (Context::Top, Some(Fn | Proc), LeftParen) => Context::Parameters,
            (Context::Top, ..) => Context::Code,
            (Context::Code | Context::Arguments, ..) => match (before, bracket) {
                (Some(Lower(_)), LeftParen) => Context::Arguments,
                _ => Context::Code,
            },
            (outer, ..) => outer,
        })
    }

    fn follow(&mut self, token: Token<'s>) {
        self.head = (token != Token::Separator).then(|| self.head.unwrap_or(token));
        match token {
            Token::Match | Token::OperandMatch => self.awaits_arms = true,
            Token::FatArrow | Token::If if self.holds_arms => self.context = Context::Code,
            Token::Separator | Token::Comma if self.holds_arms => self.context = Context::Pattern,
            _ => {}
        }
    }
}

pub(super) fn outline(text: &str) -> Vec<Word<'_>> {
    let (mut level, mut outer) = (Level::new(Context::Top), Vec::new());
    let mut words: Vec<Word> = Vec::new();
    for (start, token, end) in lex(text).tokens {
        if token.is_closer() || matches!(token, Token::TextClose(_)) {
            level = outer.pop().unwrap_or(level);
        }
        let before = words.last().map(|word| word.token);
        words.push(Word {
            token,
            text: text.get(start..end).unwrap_or(""),
            range: start..end,
            context: level.context,
            depth: outer.len(),
        });
        level.follow(token);
        if token.closer().is_some() || matches!(token, Token::TextOpen(_)) {
            let inner = level.open(token, before);
            outer.push(std::mem::replace(&mut level, inner));
        }
    }
    words
}
