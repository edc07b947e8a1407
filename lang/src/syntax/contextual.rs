//! Tells the statements `attempt` and `fail`, the declarations `migration`, `type` and `reliable mailbox`, the `at` of a timer, the operator `div`, and the steps
//! of tests from names that are spelt the same.
//!
//! The grammar does this for other words, but here the next token is not enough: `fail` alone is a statement inside an
//! attempt, and the value of a variable outside. So the words are turned into names before the parser sees them.

use super::token::{Spanned, Token};

/// What a pair of brackets holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    Declarations,
    /// Also a map or set, which looks like a block.
    Statements,
    Arms,
    /// Values or fields.
    Other,
}

/// What the next `{` opens, unless other brackets are opened first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Head {
    None,
    /// The body of an `if`, a loop, a `match`, a handler, a function or a test.
    Of(Content),
    /// The fields of a record in the pattern of an `if let`.
    Pattern,
}

/// An open bracket, or the file around all of them.
#[derive(Clone, Copy)]
struct Level {
    content: Content,
    head: Head,
    /// The head that an `if` or `match` inside it has interrupted.
    suspended: Option<Head>,
    in_attempt: bool,
    /// Whether it holds steps of a test, and is no part of an expression.
    has_steps: bool,
    /// Whether the current declaration or step is one whose blocks hold steps.
    opens_steps: bool,
}

/// Replaces `attempt` and `fail` with names wherever they do not begin their statement. Brackets are balanced.
pub(crate) fn mark_names<'s>(text: &'s str, tokens: &mut [Spanned<'s>]) {
    let mut outer = Vec::new();
    let mut level = Level {
        content: Content::Declarations,
        head: Head::None,
        suspended: None,
        in_attempt: false,
        has_steps: false,
        opens_steps: false,
    };
    let mut before = Token::Separator;
    let mut in_test = false;
    for index in 0..tokens.len() {
        let ahead = |steps: usize| tokens.get(index + steps).map(|next| next.1);
        let (start, token, end) = tokens[index];
        let written = text.get(start..end).unwrap_or("");
        let may_begin_step =
            in_test && !outer.is_empty() && matches!(before, Token::LeftBrace | Token::Separator);
        let after_migration = index >= 2 && tokens[index - 2].1 == Token::Migration;
        let token = match token {
            Token::Attempt if !level.is_attempt(before, [ahead(1), ahead(2)]) => {
                Token::Lower("attempt")
            }
            Token::Fail if !level.is_fail(before, ahead(1)) => Token::Lower("fail"),
            Token::Lower("migration")
                if outer.is_empty() && matches!(before, Token::Separator | Token::From) =>
            {
                Token::Migration
            }
            Token::Lower("reliable")
                if outer.is_empty()
                    && before == Token::Separator
                    && ahead(1) == Some(Token::Lower("mailbox")) =>
            {
                Token::Reliable
            }
            Token::Lower("setup") if outer.is_empty() && before == Token::Separator => Token::Setup,
            Token::Lower("type")
                if outer.is_empty()
                    && before == Token::Separator
                    && matches!(ahead(1), Some(Token::Upper(_))) =>
            {
                Token::Type
            }
            Token::Lower("div") if is_between_operands(before, ahead(1)) && !after_migration => {
                Token::Div
            }
            Token::If if before.is_operator() => Token::OperandIf,
            Token::Match if before.is_operator() => Token::OperandMatch,
            Token::Lower("error") if before == Token::Expect => Token::Error,
            Token::Lower("skip")
                if may_begin_step
                    && matches!(ahead(1), Some(Token::Upper(_) | Token::Lower(_))) =>
            {
                Token::Skip
            }
            Token::Lower("end") if outer.is_empty() && before == Token::On => Token::End,
            Token::Lower("end")
                if may_begin_step
                    && level.has_steps
                    && matches!(ahead(1), Some(Token::Separator | Token::RightBrace)) =>
            {
                Token::End
            }
            Token::Lower("all") if before == Token::Skip => Token::All,
            Token::Lower("until") if before == Token::Skip => Token::Until,
            _ if may_begin_step && begins_place(token, written, ahead(1)) => Token::Lower(written),
            _ => token,
        };
        if outer.is_empty() && before == Token::Separator {
            in_test = matches!(token, Token::Test | Token::Setup);
            level.opens_steps = in_test;
        } else if may_begin_step {
            level.opens_steps = level.has_steps && matches!(token, Token::If | Token::For);
        }
        if token == Token::Set
            && matches!(
                before,
                Token::LeftBrace | Token::Separator | Token::FatArrow
            )
        {
            mark_at(text, &mut tokens[index + 1..]);
        }
        match token {
            Token::LeftBrace | Token::LeftParen | Token::LeftBracket | Token::TextOpen(_) => {
                let inner = level.open(before, token);
                outer.push(std::mem::replace(&mut level, inner));
            }
            Token::RightBrace | Token::RightParen | Token::RightBracket | Token::TextClose(_) => {
                level = outer.pop().unwrap_or(level);
            }
            _ => level.follow(before, token),
        }
        (tokens[index].1, before) = (token, token);
    }
}

/// A word such as `to` may be a variable, or a keyword before a name. Only a variable can be followed by two more words.
fn is_between_operands(before: Token, next: Option<Token>) -> bool {
    use Token::*;
    match before {
        Lower(_) | Size(_) | Number(_) | RightParen | RightBracket | RightBrace => true,
        From | To | Start | State | Param | Record | Message | Test | Timer | Drop => {
            matches!(next, Some(Lower(_) | Number(_)))
        }
        _ => false,
    }
}

/// Marks the `at` in `name at`, `module.name at` or `name(key) at`, if the tokens after `set` begin so.
fn mark_at(text: &str, tokens: &mut [Spanned<'_>]) {
    let [(start, name, _), ..] = *tokens else {
        return;
    };
    let is_word =
        text[start..].starts_with(|first: char| first.is_ascii_lowercase() || first == '_');
    if !is_word || name.is_reserved() {
        return;
    }
    let is_qualified = matches!(tokens.get(1), Some((_, Token::Dot, _)));
    let mut depth = 0;
    let mut rest = tokens.iter_mut().skip(if is_qualified { 3 } else { 1 });
    let after_key = rest.find(|(_, token, _)| {
        let is_outside = depth == 0 && *token != Token::LeftParen;
        depth += i32::from(*token == Token::LeftParen) - i32::from(*token == Token::RightParen);
        is_outside
    });
    if let Some((_, token @ Token::Lower("at"), _)) = after_key {
        *token = Token::At;
    }
}

/// Whether a word at the start of a step names a variable, as in `start += 1s` or `to.push(1)`.
fn begins_place(token: Token, written: &str, next: Option<Token>) -> bool {
    use Token::*;
    let is_word = written.starts_with(|first: char| first.is_ascii_lowercase())
        && written.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let is_name = is_word && !token.is_reserved() && !token.is_closer() && token != Fail;
    is_name
        && match next {
            Some(Assign | AddAssign | SubAssign | MulAssign | DivAssign | RemAssign | Dot) => true,
            // As in `advance [1s, 2s][index]`.
            Some(LeftBracket) => token != Advance,
            _ => false,
        }
}

impl Level {
    fn begins_statement(self, before: Token) -> bool {
        match self.content {
            Content::Statements => matches!(before, Token::LeftBrace | Token::Separator),
            Content::Arms => before == Token::FatArrow,
            Content::Declarations | Content::Other => false,
        }
    }

    fn is_attempt(self, before: Token, ahead: [Option<Token>; 2]) -> bool {
        match ahead {
            [Some(Token::LeftBrace), _] => self.head == Head::None,
            // A mistake, for which the parser has a hint.
            [Some(Token::Separator), Some(Token::LeftBrace)] => {
                self.content == Content::Statements && self.begins_statement(before)
            }
            _ => false,
        }
    }

    fn is_fail(self, before: Token, next: Option<Token>) -> bool {
        use Token::*;
        self.begins_statement(before)
            && match next {
                // These can follow both the statement and a name.
                Some(Separator | RightBrace | LeftParen | LeftBracket | Minus | Not) => {
                    self.in_attempt
                }
                Some(Comma) => self.in_attempt && self.content == Content::Arms,
                // These can only follow a name.
                Some(
                    Assign | AddAssign | SubAssign | MulAssign | DivAssign | RemAssign | Equal
                    | NotEqual | Less | LessEqual | Greater | GreaterEqual | Plus | Star | Slash
                    | Percent | And | Or | In | For | Dot | Colon,
                ) => false,
                _ => true,
            }
    }

    /// The level inside a bracket that opens here.
    fn open(&mut self, before: Token, bracket: Token) -> Level {
        if before == Token::RightBrace && self.head == Head::None {
            self.head = self.suspended.take().unwrap_or(Head::None);
        }
        let has_steps = self.opens_steps
            && bracket == Token::LeftBrace
            && self.suspended.is_none()
            && self.head != Head::Pattern;
        let content = match (bracket, self.head, before) {
            (Token::LeftBrace, Head::Of(content), _) => {
                self.head = Head::None;
                content
            }
            (_, _, Token::Upper(_)) => Content::Other,
            (Token::LeftBrace, ..) => Content::Statements,
            _ => Content::Other,
        };
        Level {
            content,
            head: Head::None,
            suspended: None,
            in_attempt: self.in_attempt || before == Token::Attempt,
            has_steps,
            opens_steps: false,
        }
    }

    /// Notes where heads begin and end.
    fn follow(&mut self, before: Token, token: Token) {
        if matches!(token, Token::OperandIf | Token::OperandMatch) && self.head != Head::None {
            self.suspended = Some(self.head);
        } else if before == Token::RightBrace && token != Token::Else && self.head == Head::None {
            self.head = self.suspended.take().unwrap_or(Head::None);
        }
        let body = Head::Of(Content::Statements);
        let begins_item = self.content == Content::Declarations && before == Token::Separator;
        self.head = match (token, self.head) {
            (Token::If | Token::OperandIf | Token::While | Token::For, _)
            | (Token::Assign, Head::Pattern) => body,
            (Token::On | Token::Migration | Token::Test | Token::Fn | Token::Proc, _)
                if begins_item =>
            {
                body
            }
            (Token::Match | Token::OperandMatch, _) => Head::Of(Content::Arms),
            (Token::Let, Head::Of(_)) => Head::Pattern,
            (Token::FatArrow | Token::Separator, _) => Head::None,
            (_, head) => head,
        };
    }
}
