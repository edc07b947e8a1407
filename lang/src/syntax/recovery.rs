//! Syntax errors: their wording, and which of them are worth reporting.

use std::collections::BTreeSet;
use std::convert::Infallible;

use lalrpop_util::ParseError;

use super::builder::{Builder, Skipped};
use super::token::Token;
use crate::diagnostics::{Cause, Diagnostic, Expected, MAX_DIAGNOSTICS, codes};
use crate::source::{Lines, Span};

impl<'s> Builder<'s> {
    /// Words an error of the parser. [`Builder::report_syntax`] decides later whether to report it.
    pub(crate) fn syntax_error(
        &mut self,
        error: ParseError<usize, Token<'s>, Infallible>,
        skipped: Skipped,
    ) {
        let (mut span, mut token, expected) = match error {
            ParseError::UnrecognizedToken {
                token: (start, token, end),
                expected,
            } => (self.span(start, end), Some(token), expected),
            ParseError::UnrecognizedEof { location, expected } => {
                (self.span(location, location), None, expected)
            }
            ParseError::ExtraToken {
                token: (start, token, end),
            } => (self.span(start, end), Some(token), Vec::new()),
            ParseError::InvalidToken { location } => {
                (self.span(location, location), None, Vec::new())
            }
            ParseError::User { error } => match error {},
        };
        if token == Some(Token::Bad) {
            return; // The lexer has reported it.
        }
        let mut expected: Vec<&str> = expected.iter().map(|name| name.trim_matches('"')).collect();
        // These stand for tokens that the list has anyway, or would make it too long to show.
        expected.retain(|name| !["operand-if", "operand-match", "format", "end"].contains(name));
        if expected == ["("]
            && let Some((variant, at)) = self.small_variant(span)
        {
            // A call of `unpack` may begin so, but hardly anybody means that.
            (token, span, expected) = (Some(variant), at, vec!["upper"]);
        }
        if skipped == Skipped::Step
            && expected.contains(&"(")
            && expected.contains(&"+=")
            && let Some(&(start, name, end)) = self.lexed.tokens[..self
                .lexed
                .tokens
                .partition_point(|it| it.0 < span.start as usize)]
                .last()
        {
            // A name that is neither called nor changed is more likely a misspelt step.
            (token, span, expected) = (Some(name), self.span(start, end), vec!["start", "expect"]);
        }
        let found = match token {
            None => "unexpected end of file".to_string(),
            Some(Token::Separator) => "unexpected end of line".to_string(),
            Some(_) => format!("unexpected `{}`", self.source.slice(span)),
        };
        let (message, cause) = match expectation(&expected, skipped) {
            Some((words, kind)) => (format!("{found}, expected {words}"), Cause::Syntax(kind)),
            None => (found, Cause::Other),
        };
        let hint = match token {
            Some(Token::Separator) if self.token_after(span) == Some(Token::LeftBrace) => {
                Some("put the opening `{` on the same line")
            }
            Some(Token::LeftBrace) if expected == ["."] => Some(
                "put a record in parentheses: `(Point { … })`; write a variant after its enum: `Role.Leader`",
            ),
            Some(_) if expected.len() <= 2 && expected.contains(&".") => {
                Some("write the enum before its variant: `Role.Leader`")
            }
            Some(Token::Upper(_)) if expected.contains(&"lower") => {
                Some("names of variables, fields and parameters start with a lowercase letter")
            }
            Some(Token::Lower(_)) if expected.contains(&"upper") => Some(
                "names of messages, records, enums and variants start with an uppercase letter",
            ),
            Some(Token::Assign) if expected.contains(&"==") => Some("use `==` to compare"),
            _ => None,
        };
        let diagnostic = Diagnostic::new(&codes::SYNTAX, span, message).because(cause);
        self.syntax
            .push((skipped, diagnostic.maybe_hint(hint.map(str::to_string))));
    }

    /// The name before `span`, if it stands where the variant of an enum does.
    fn small_variant(&self, span: Span) -> Option<(Token<'s>, Span)> {
        let tokens = &self.lexed.tokens;
        let next = tokens.partition_point(|token| token.0 < span.start as usize);
        match tokens.get(next.checked_sub(3)?..next)? {
            [
                (_, Token::Upper(_), _),
                (_, Token::Dot, _),
                (start, name @ Token::Lower(_), end),
            ] => Some((*name, self.span(*start, *end))),
            _ => None,
        }
    }

    /// The token that follows the one at `span`.
    fn token_after(&self, span: Span) -> Option<Token<'s>> {
        let tokens = &self.lexed.tokens;
        let next = tokens.partition_point(|token| token.0 <= span.start as usize);
        tokens.get(next).map(|token| token.1)
    }

    /// Whether a brace stands between `start` and the end of its line: the parser may
    /// have gone on there with another idea of what the brace opens or closes.
    fn meets_brace(&self, start: u32, line: u32, lines: &Lines) -> bool {
        let tokens = &self.lexed.tokens;
        let first = tokens.partition_point(|token| token.0 < start as usize);
        let rest = tokens[first..].iter();
        let rest = rest.take_while(|token| lines.line(token.0 as u32) == line);
        let mut rest = rest.map(|token| token.1);
        rest.any(|token| matches!(token, Token::LeftBrace | Token::RightBrace))
    }

    /// Whether a place is inside brackets that hold no statements, such as the arms of a `match` or the fields of a literal. The parser
    /// goes on with a statement after an error, and so misreads the rest.
    fn is_outside_statements(&self, at: u32) -> bool {
        use Token::*;
        let tokens = &self.lexed.tokens;
        let before = &tokens[..tokens.partition_point(|token| token.0 < at as usize)];
        let start = self
            .lexed
            .item_starts
            .iter()
            .rfind(|start| **start <= at as usize);
        let first = before.partition_point(|token| Some(&token.0) < start);
        let (mut open, mut is_in_match, mut last) = (Vec::new(), false, Separator);
        for (_, token, _) in &before[first..] {
            let is_literal = matches!(
                last,
                Upper(_) | Assign | Colon | Comma | LeftParen | LeftBracket
            );
            match token {
                Match | OperandMatch => is_in_match = true,
                LeftBrace => {
                    open.push(std::mem::take(&mut is_in_match) || is_literal && !open.is_empty())
                }
                _ if token.closer().is_some() => open.push(false),
                _ if token.is_closer() => _ = open.pop(),
                _ => {}
            }
            last = *token;
        }
        open.contains(&true)
    }

    /// Keeps the errors that are no mere consequences: at most one on a line, and none in the rest of a declaration in which the parser
    /// may have lost its way.
    pub(crate) fn report_syntax(&mut self) {
        // Finding the lines takes a pass over all files of the program.
        if self.syntax.is_empty() {
            return;
        }
        let chunk = |span: Span| {
            self.lexed
                .item_starts
                .partition_point(|&start| start <= span.start as usize)
        };
        let lines = Lines::new(&self.source.text);
        let mut spoilt: BTreeSet<usize> = self
            .diagnostics
            .iter()
            .filter(|diagnostic| diagnostic.code == &codes::UNBALANCED)
            .map(|diagnostic| chunk(diagnostic.span))
            .collect();
        let has_unbalanced = !spoilt.is_empty();
        // What cannot be a token makes nonsense of what follows it.
        let bad = self.diagnostics.iter();
        let bad: Vec<Span> = bad
            .filter(|diagnostic| diagnostic.code == &codes::BAD_CHARACTER)
            .map(|diagnostic| diagnostic.span)
            .collect();
        let follows_bad = |span: Span| {
            bad.iter()
                .any(|bad| bad.start <= span.start && chunk(*bad) == chunk(span))
        };
        let mut kept = Vec::new();
        let mut last_line = 0;
        self.syntax.sort_by_key(|(_, diagnostic)| diagnostic.span);
        for (skipped, diagnostic) in &self.syntax {
            let at = chunk(diagnostic.span);
            let line = lines.line(diagnostic.span.start);
            // The brackets that a declaration leaves open are closed where the next one starts.
            let just_before = chunk(Span {
                start: diagnostic.span.start.saturating_sub(1),
                ..diagnostic.span
            });
            if spoilt.contains(&at)
                || spoilt.contains(&just_before) && has_unbalanced
                || follows_bad(diagnostic.span)
                || line == last_line
            {
                continue;
            }
            last_line = line;
            if *skipped == Skipped::Declaration
                || self.meets_brace(diagnostic.span.start, line, &lines)
                || self.is_outside_statements(diagnostic.span.start)
            {
                spoilt.insert(at);
            }
            kept.push(diagnostic.clone());
            if kept.len() > MAX_DIAGNOSTICS {
                break;
            }
        }
        self.diagnostics.extend(kept);
    }
}

/// What could have stood at the place of an error, in words, if that is short.
fn expectation(expected: &[&str], skipped: Skipped) -> Option<(String, Expected)> {
    let has = |name: &str| expected.contains(&name);
    if has("param") && has("record") && !has("lower") {
        let words = "a declaration such as `on`, `message` or `state`";
        return Some((words.to_string(), Expected::Declaration));
    }
    if skipped == Skipped::Step && has("start") && has("expect") && !has("param") {
        let words = "`start`, `send`, `advance`, `expect` or `assert`";
        return Some((words.to_string(), Expected::Other));
    }
    if has("let") && has("return") {
        return Some(("a statement".to_string(), Expected::Other));
    }
    if has("number") && has("true") {
        return Some(("an expression".to_string(), Expected::Other));
    }
    let tokens: Vec<&str> = expected
        .iter()
        .copied()
        .filter(|name| *name != "bad" && (!has("lower") || !is_contextual(name)))
        // Sizes are for packed records, which few write.
        .filter(|name| *name != "number" || !has("fn") || has("true"))
        .collect();
    let kind = match tokens[..] {
        ["text"] => Expected::Text,
        [":"] => Expected::Colon,
        ["="] => Expected::Assign,
        ["from"] => Expected::From,
        ["{"] => Expected::LeftBrace,
        _ if tokens.contains(&".") => Expected::Dot,
        _ => Expected::Other,
    };
    let words: Vec<String> = tokens
        .iter()
        .map(|name| match *name {
            "separator" => "the end of the line".to_string(),
            "number" => "a number".to_string(),
            "lower" => "a name".to_string(),
            "upper" => "a capitalized name".to_string(),
            "text" => "a text in quotes".to_string(),
            sign => format!("`{sign}`"),
        })
        .collect();
    match words.as_slice() {
        [] => None,
        [one] => Some((one.clone(), kind)),
        [first @ .., last] if words.len() <= 4 => {
            Some((format!("{} or {last}", first.join(", ")), kind))
        }
        _ => None,
    }
}

/// Whether the grammar takes this word as a name too.
fn is_contextual(name: &str) -> bool {
    const WORDS: [&str; 25] = [
        "size",
        "use",
        "const",
        "enum",
        "fn",
        "proc",
        "by",
        "param",
        "record",
        "message",
        "state",
        "on",
        "when",
        "invariant",
        "test",
        "with",
        "from",
        "to",
        "start",
        "expect",
        "nothing",
        "timer",
        "set",
        "cancel",
        "advance",
    ];
    WORDS.contains(&name)
}
