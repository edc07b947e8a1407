//! Tells from the tokens before a name what kind of name it is. This needs no syntax tree, so it also works in a
//! statement that does not parse.

use std::ops::Range;

use crate::source::SourceFile;
use crate::syntax::{Token, ast, lex, parse};

/// What can stand at a place.
pub(super) enum Context<'s> {
    /// The start of a declaration.
    Declaration,
    /// The name after `use std.`.
    Library,
    /// The name after `on`.
    Event,
    /// The name of a timer, possibly after that of a module.
    Timer(Option<&'s str>),
    /// A name after a dot, with the code before the dot.
    Member(&'s str),
    /// The name of a field in a literal or pattern. The code is the record's name, or the value that `..` copies.
    Field(&'s str),
    /// The name of a parameter that a test sets.
    Setting,
    Type,
    /// A statement, an expression or a pattern.
    Code,
}

/// The tokens of a file. Their brackets are balanced.
pub(super) struct Tokens<'s> {
    text: &'s str,
    tokens: Vec<(usize, Token<'s>, usize)>,
}

pub(super) fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

/// Parses an expression.
pub(super) fn expression(code: &str) -> Option<ast::Expr> {
    let mut items = parse(&SourceFile::new("", format!("const c: int = ({code})")))
        .program
        .items;
    match items.pop()?.kind {
        ast::ItemKind::Const(constant) => constant.value,
        _ => None,
    }
}

impl<'s> Tokens<'s> {
    pub(super) fn new(text: &'s str) -> Self {
        let tokens = lex(text).tokens;
        Tokens { text, tokens }
    }

    /// The index and place of the token at an offset. A word also counts if it ends there.
    pub(super) fn at(&self, offset: usize) -> Option<(usize, Range<usize>)> {
        let next = self.tokens.partition_point(|token| token.2 <= offset);
        let holds = self
            .tokens
            .get(next)
            .is_some_and(|token| token.0 <= offset && token.1 != Token::Separator);
        let mut ending = (0..next)
            .rev()
            .take_while(|index| self.tokens[*index].2 == offset);
        let word = ending.find(|index| self.word(*index).is_some());
        let index = word
            .filter(|_| !holds || self.word(next).is_none())
            .or(holds.then_some(next))?;
        Some((index, self.tokens[index].0..self.tokens[index].2))
    }

    pub(super) fn get(&self, index: usize) -> Option<Token<'s>> {
        self.tokens.get(index).map(|token| token.1)
    }

    /// The token that is `steps` before the one at `index`.
    pub(super) fn before(&self, index: usize, steps: usize) -> Option<Token<'s>> {
        self.get(index.checked_sub(steps)?)
    }

    /// The text of a name or keyword, or the number of a tuple's part.
    pub(super) fn word(&self, index: usize) -> Option<&'s str> {
        let code = self.code(index..index + 1)?;
        let is_number = code.starts_with(|first: char| first.is_ascii_digit());
        let is_word = !code.is_empty() && code.chars().all(is_word_character);
        (is_word && (!is_number || self.before(index, 1) == Some(Token::Dot))).then_some(code)
    }

    fn code(&self, range: Range<usize>) -> Option<&'s str> {
        let (first, last) = (
            self.tokens.get(range.start)?,
            self.tokens.get(range.end.checked_sub(1)?)?,
        );
        self.text.get(first.0..last.2)
    }

    /// The method call whose name is at `index`, with its receiver and arguments.
    pub(super) fn call(&self, index: usize) -> Option<&'s str> {
        let mut depth = 0;
        let end = (index + 1..self.tokens.len()).find(|at| {
            let token = self.tokens[*at].1;
            depth += i32::from(token.closer().is_some()) - i32::from(token.is_closer());
            depth <= 0
        })?;
        self.code(self.operand_start(index)?..end + 1)
    }

    /// The offset of the name of the innermost call that is open at `offset`, and how many of its commas come before that.
    pub(super) fn enclosing_call(&self, offset: usize) -> Option<(usize, usize)> {
        // The lexer closes an open bracket with a token of no length.
        let mut inside = self.tokens.partition_point(|token| token.0 < offset);
        loop {
            let open = self.opener(inside)?;
            let name = open.checked_sub(1)?;
            if self.get(open) == Some(Token::LeftParen)
                && self.word(name).is_some()
                && self.tokens[name].2 == self.tokens[open].0
            {
                let is_comma = |at: &usize| {
                    self.get(*at) == Some(Token::Comma) && self.opener(*at) == Some(open)
                };
                return Some((self.tokens[name].0, (open..inside).filter(is_comma).count()));
            }
            inside = open;
        }
    }

    /// What can stand in place of the word at `index`.
    pub(super) fn context(&self, index: usize) -> Context<'s> {
        use Token::*;
        let bracket = self.opener(index);
        match [2, 1].map(|steps| self.before(index, steps)) {
            [Some(Lower("std")), Some(Dot)] if self.before(index, 3) == Some(Use) => {
                Context::Library
            }
            [_, Some(Dot)] if self.is_timer(index.saturating_sub(2)) => {
                Context::Timer(self.word(index - 2))
            }
            [_, Some(Dot)] => {
                let start = index
                    .checked_sub(2)
                    .and_then(|last| self.operand_start(last));
                Context::Member(
                    start
                        .and_then(|start| self.code(start..index - 1))
                        .unwrap_or(""),
                )
            }
            _ if self.is_timer(index) => Context::Timer(None),
            [_, None | Some(Separator)] if bracket.is_none() => Context::Declaration,
            [_, Some(On)] if bracket.is_none() => Context::Event,
            _ if self.is_type(index) => Context::Type,
            [_, Some(With | Comma)] if bracket.is_none() => Context::Setting,
            [_, Some(LeftBrace | Comma | Separator)] => bracket
                .and_then(|brace| self.record(brace))
                .map_or(Context::Code, Context::Field),
            _ => Context::Code,
        }
    }

    fn is_timer(&self, index: usize) -> bool {
        use Token::*;
        matches!(
            [2, 1].map(|steps| self.before(index, steps)),
            [Some(On), Some(Timer)] | [_, Some(Set | Cancel)]
        )
    }

    fn is_type(&self, index: usize) -> bool {
        use Token::*;
        // Go back to the start of a type such as `map<int, (text, Name)>`.
        let is_inside = |at: &usize| {
            let is_sign = matches!(
                self.tokens[*at].1,
                Less | Greater | Comma | LeftParen | RightParen
            );
            is_sign || self.word(*at).is_some()
        };
        let Some(sign) = (0..index).rfind(|at| !is_inside(at)) else {
            return false;
        };
        let between = self.tokens[sign + 1..index].iter().map(|token| token.1);
        let depth: i32 = between
            .map(|it| {
                i32::from(matches!(it, Less | LeftParen))
                    - i32::from(matches!(it, Greater | RightParen))
            })
            .sum();
        let is_first = sign + 1 == index || matches!(self.before(index, 1), Some(Size(_)));
        (is_first || depth > 0)
            && (self.get(sign) == Some(Arrow)
                || self.get(sign) == Some(Colon) && self.declares(sign))
    }

    /// Whether a colon comes before a type, and not before the value of a field or key.
    fn declares(&self, colon: usize) -> bool {
        use Token::*;
        let Some(bracket) = self.opener(colon) else {
            return true;
        };
        let is_list_of_fields = || {
            let start = (0..bracket).rfind(|at| self.get(*at) == Some(Separator));
            matches!(
                self.get(start.map_or(0, |at| at + 1)),
                Some(Record | Message | State)
            )
        };
        matches!(self.before(colon, 2), Some(Let | Var))
            || self.get(bracket) == Some(LeftParen)
            || self.opener(bracket).is_none() && is_list_of_fields()
    }

    /// The code that tells which record the braces at `brace` hold the fields of.
    fn record(&self, brace: usize) -> Option<&'s str> {
        use Token::*;
        if self.get(brace) != Some(LeftBrace) {
            return None;
        }
        // At the top level, a name before a brace is the head of a declaration, unless it is a value.
        let is_value = self.opener(brace).is_some() || self.before(brace, 2) == Some(Assign);
        match (self.before(brace, 2), self.before(brace, 1)) {
            (before, Some(Upper(name))) if is_value && before != Some(Dot) => Some(name),
            _ if self.get(brace + 1) == Some(DotDot) => {
                let is_end =
                    |at: &usize| self.get(*at) == Some(Comma) && self.opener(*at) == Some(brace);
                self.code(brace + 2..(brace + 2..self.tokens.len()).find(is_end)?)
            }
            _ => None,
        }
    }

    /// The opening bracket of the pair that the token at `index` is in, or that it closes.
    fn opener(&self, index: usize) -> Option<usize> {
        let mut depth = 0;
        (0..index).rfind(|at| {
            let token = self.tokens[*at].1;
            depth += i32::from(token.is_closer()) - i32::from(token.closer().is_some());
            depth < 0
        })
    }

    /// The first token of the operand that ends with the token at `last`, such as `a.b(c)[d]`.
    fn operand_start(&self, mut last: usize) -> Option<usize> {
        loop {
            let token = self.get(last)?;
            let first = match token {
                Token::TextClose(_) => {
                    (0..last).rfind(|at| matches!(self.get(*at), Some(Token::TextOpen(_))))?
                }
                _ if token.is_closer() => self.opener(last)?,
                _ => last,
            };
            last = match self.before(first, 1) {
                Some(Token::Dot) => first.checked_sub(2)?,
                Some(Token::Upper(_)) if token.is_closer() => first - 1,
                // A call or an index follows its operand without a space, unlike the bracket in `if (a).b`.
                Some(before)
                    if token.is_closer()
                        && token != Token::RightBrace
                        && self.tokens[first - 1].2 == self.tokens[first].0
                        && (before.is_closer() || self.word(first - 1).is_some()) =>
                {
                    first - 1
                }
                _ => return Some(first),
            };
        }
    }
}
