//! Turns the errors that a construct of another language causes into one error that names it.
//!
//! A row of `constructs.rs` is tried only where the lexer or parser has found an error, so it cannot refuse a valid program.

use std::collections::BTreeSet;
use std::ops::Range;

use super::constructs::{CONSTRUCTS, Construct, REPORTED_ONCE};
use super::outline::{Word, outline};
use crate::diagnostics::{Cause, Diagnostic, MAX_DIAGNOSTICS, codes, lacks};
use crate::source::{SourceFile, Span};
use crate::syntax::Token;

/// The most tokens that a pattern has before the one with the error.
const MAX_LEADING_TOKENS: usize = 24;

/// Rewords the errors at constructs that the language lacks, and drops those that follow from them.
pub(super) fn name_constructs(diagnostics: &mut Vec<Diagnostic>, source: &SourceFile) {
    if !diagnostics.iter().any(Diagnostic::is_error) {
        return;
    }
    diagnostics.sort_by_key(|diagnostic| diagnostic.span);
    for (file, offset) in source.files() {
        name_in_file(diagnostics, &file.text, offset);
    }
    let mut named = BTreeSet::new();
    diagnostics.retain(|diagnostic| match diagnostic.cause {
        Cause::Lacks(name) if REPORTED_ONCE.contains(&name) => named.insert(name),
        _ => true,
    });
}

fn is_syntax_error(diagnostic: &Diagnostic) -> bool {
    diagnostic.code == &codes::SYNTAX || diagnostic.code == &codes::BAD_CHARACTER
}

fn name_in_file(diagnostics: &mut Vec<Diagnostic>, text: &str, offset: usize) {
    let position = |diagnostic: &Diagnostic| {
        let at = (diagnostic.span.start as usize).checked_sub(offset);
        at.filter(|at| *at <= text.len())
    };
    if !diagnostics
        .iter()
        .any(|it| is_syntax_error(it) && position(it).is_some())
    {
        return;
    }
    let words = outline(text);
    // The parser may have misread the rest of the statement, and the checker the rest of the declaration.
    let (mut statement_end, mut declaration_end) = (0, 0);
    let mut unknown = 0;
    diagnostics.retain_mut(|diagnostic| {
        let Some(at) = position(diagnostic) else {
            return true;
        };
        let is_named = matches!(diagnostic.cause, Cause::Lacks(_));
        if !is_syntax_error(diagnostic) {
            return at >= declaration_end || is_named;
        }
        if at < statement_end || is_named || unknown > MAX_DIAGNOSTICS {
            return at >= statement_end;
        }
        let error = words.partition_point(|word| word.range.end <= at);
        let Some((construct, found)) = construct_at(&words, error) else {
            unknown += 1;
            return true;
        };
        let (first, last) = (&words[found.start], &words[found.end - 1]);
        let span = Span::new(offset + first.range.start, offset + last.range.end);
        *diagnostic = Diagnostic {
            labels: std::mem::take(&mut diagnostic.labels),
            ..lacks(diagnostic.code, span, (construct.name, construct.hint))
        };
        let end = |depth| {
            let mut rest = words[found.end..].iter();
            let end = rest.find(|word| word.token == Token::Separator && word.depth <= depth);
            end.map_or(text.len() + 1, |word| word.range.start)
        };
        (statement_end, declaration_end) = (end(first.depth), end(0));
        true
    });
}

/// The first construct with a pattern that covers the token `error`, and the tokens to underline.
fn construct_at(words: &[Word<'_>], error: usize) -> Option<(&'static Construct, Range<usize>)> {
    words.get(error)?;
    CONSTRUCTS.iter().find_map(|construct| {
        let mut starts = (error.saturating_sub(MAX_LEADING_TOKENS)..=error).rev();
        let found = starts.find_map(|start| {
            let contexts = construct.contexts;
            (contexts.is_empty() || contexts.contains(&words[start].context)).then_some(())?;
            let mut patterns = construct.patterns.iter();
            patterns.find_map(|it| matched(it, words, start).filter(|(_, end)| error < *end))
        });
        Some((construct, found?.0))
    })
}

/// If a pattern matches at `start`: the tokens to underline, and the index after its last token.
fn matched(pattern: &str, words: &[Word<'_>], start: usize) -> Option<(Range<usize>, usize)> {
    let (mut next, mut from, mut to) = (start, start, None);
    for element in pattern.split(' ') {
        match element {
            "«" => from = next,
            "»" => to = Some(next),
            "START" => {
                let before = next.checked_sub(1).map(|before| words[before].token);
                let begins = matches!(before, None | Some(Token::Separator | Token::LeftBrace));
                begins.then_some(())?;
            }
            "(…)" => {
                let open = words.get(next).filter(|word| word.text == "(")?;
                let mut inside = words[next + 1..].iter().take(MAX_LEADING_TOKENS);
                next += 2 + inside.position(|word| word.depth == open.depth)?;
            }
            _ => {
                is_match(element, words.get(next)?).then_some(())?;
                next += 1;
            }
        }
    }
    Some((from..to.unwrap_or(next), next))
}

fn is_match(element: &str, word: &Word<'_>) -> bool {
    let is_name = word
        .text
        .starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && !word.text.contains(['"', '\''])
        && !word.token.is_reserved();
    match element {
        "ANY" => true,
        "END" => matches!(word.token, Token::Separator | Token::RightBrace),
        "NAME" => is_name,
        "UPPER" => matches!(word.token, Token::Upper(_)),
        "CAPITALS" => {
            matches!(word.token, Token::Upper(name) if name.len() > 1 && name == name.to_uppercase())
        }
        "NUMBER" => matches!(word.token, Token::Number(_)),
        "VALUE" => {
            is_name
                || matches!(word.text, ")" | "]")
                || matches!(word.token, Token::Number(_) | Token::Text(_))
        }
        words if words.starts_with(char::is_alphabetic) => {
            words.split('|').any(|it| it == word.text)
        }
        sign => sign == word.text,
    }
}
