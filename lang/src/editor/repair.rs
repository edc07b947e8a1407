//! Makes unfinished code parse, by completing or cutting the lines that have syntax errors.
//!
//! The parser alone would drop a whole record for one unfinished field, or a whole function for a mistake in its first
//! line. A repair only changes the ends of lines, so all other code keeps its line and column.

use std::cmp::Reverse;

use crate::diagnostics::{Diagnostic, codes};
use crate::source::SourceFile;
use crate::syntax::{Token, lex, parse};

/// How many bytes may be parsed to try out repairs in one file.
const MAX_TRIED_BYTES: usize = 2 << 20;

/// The syntax errors of a text.
pub(super) fn syntax_errors(text: &str) -> Vec<Diagnostic> {
    parse(&SourceFile::new("", text)).diagnostics
}

/// Splits a text where declarations seem to start.
pub(super) fn declarations(text: &str) -> Vec<&str> {
    let mut starts = lex(text).item_starts;
    starts.insert(0, 0);
    starts.push(text.len());
    starts
        .windows(2)
        .map(|pair| &text[pair[0]..pair[1]])
        .collect()
}

/// The text with as few syntax errors as possible.
pub(super) fn repaired(text: &str) -> String {
    if syntax_errors(text).is_empty() {
        return text.to_owned();
    }
    let mut budget = MAX_TRIED_BYTES;
    let repair = |declaration: &str| {
        let mut best = Version::new(declaration.to_owned());
        while let Some(better) = best.improved(&mut budget) {
            best = better;
        }
        best.closed
    };
    declarations(text).into_iter().map(repair).collect()
}

/// The offset in `repaired` that has the same line and column as `offset` in `text`.
pub(super) fn moved(offset: usize, text: &str, repaired: &str) -> usize {
    let (line, column) = line_and_column(text, offset);
    let mut lines = repaired.split('\n');
    let start: usize = lines.by_ref().take(line).map(|line| line.len() + 1).sum();
    start + column.min(lines.next().map_or(0, str::len))
}

/// The line of an offset, and its distance in bytes from the start of that line; both count from 0.
fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text.as_bytes()[..offset.min(text.len())];
    let column = before
        .iter()
        .rev()
        .take_while(|byte| **byte != b'\n')
        .count();
    (before.iter().filter(|byte| **byte == b'\n').count(), column)
}

/// A version of one declaration.
struct Version {
    text: String,
    /// The text with the closing braces that it lacks.
    closed: String,
    badness: Badness,
    /// The line and column of the first error.
    first: Option<(usize, usize)>,
}

/// How far a version is from parsing. An unbalanced bracket hides all other errors, and any error can hide later ones,
/// so the number of errors says the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Badness {
    unbalanced: usize,
    first_line: Reverse<usize>,
    errors: usize,
    missing_braces: usize,
}

impl Version {
    fn new(text: String) -> Version {
        let tokens = written_tokens(&text);
        let count = |brace| tokens.iter().filter(|token| token.1 == brace).count();
        let missing_braces = count(Token::LeftBrace).saturating_sub(count(Token::RightBrace));
        let (code, rest) = text.split_at(tokens.last().map_or(0, |token| token.2));
        let closed = [code, &"}".repeat(missing_braces), rest].concat();
        let errors = syntax_errors(&closed);
        let is_unbalanced = |error: &&Diagnostic| error.code == &codes::UNBALANCED;
        // An open quote can hide a closing bracket, so it comes first.
        let first = errors
            .iter()
            .min_by_key(|error| (is_unbalanced(error), error.span));
        let first = first.map(|error| line_and_column(&closed, error.span.start as usize));
        let badness = Badness {
            unbalanced: errors.iter().filter(is_unbalanced).count(),
            first_line: Reverse(first.map_or(usize::MAX, |(line, _)| line)),
            errors: errors.len(),
            missing_braces,
        };
        Version {
            text,
            closed,
            badness,
            first,
        }
    }

    /// The best repair of the first error, if any helps.
    fn improved(&self, budget: &mut usize) -> Option<Version> {
        let (line, column) = self.first?;
        let lines: Vec<&str> = self.text.split('\n').collect();
        // A made-up name would be an unknown type in a list of fields.
        let first = lex(lines[0]).tokens.first().map(|token| token.1);
        let has_code = matches!(
            first,
            Some(
                Token::On | Token::Fn | Token::Proc | Token::Test | Token::Setup | Token::Invariant
            )
        );
        // The parser notices an unfinished line only at the next token.
        let previous = (0..line).rfind(|index| !lex(lines[*index]).tokens.is_empty());
        let suspects = previous
            .map(|index| (index, lines[index].len()))
            .into_iter()
            .chain([(line, column)]);
        let mut edits = Vec::new();
        for (index, column) in suspects {
            edits.extend(
                endings(lines[index], column, has_code)
                    .into_iter()
                    .map(|new| (index, new)),
            );
        }
        // Those that lose the least code come first.
        edits.sort_by_key(|(index, new)| {
            let kept = lines[*index]
                .bytes()
                .zip(new.bytes())
                .take_while(|(a, b)| a == b);
            lines[*index].len() - kept.count()
        });
        let mut best: Option<Version> = None;
        for (index, new) in edits {
            *budget = budget.checked_sub(self.text.len())?;
            let version = Version::new(
                [&lines[..index], &[&new], &lines[index + 1..]]
                    .concat()
                    .join("\n"),
            );
            if version.first.is_none() && version.badness.missing_braces == 0 {
                return Some(version);
            }
            if version.badness < best.as_ref().unwrap_or(self).badness {
                best = Some(version);
            }
        }
        best
    }
}

/// Other ways to end a line that has an error at `column`: each keeps a part of the line, and closes what it opens.
fn endings(line: &str, column: usize, has_code: bool) -> Vec<String> {
    let tokens = written_tokens(line);
    let end = tokens.last().map_or(0, |token| token.2);
    let is_comma = |token: &&(usize, Token, usize)| token.1 == Token::Comma && token.0 < column;
    let comma = tokens.iter().rfind(is_comma).map(|token| token.0);
    let mut endings = Vec::new();
    for cut in [end, column.min(end)]
        .into_iter()
        .chain(tokens.last().map(|token| token.0))
        .chain(comma)
    {
        let Some(kept) = line.get(..cut) else {
            continue;
        };
        let added = lex(kept)
            .tokens
            .into_iter()
            .filter(|(start, _, end)| start == end);
        let closers: String = added.filter_map(|token| closer(token.1)).collect();
        for filler in ["", " _missing"]
            .into_iter()
            .take(1 + usize::from(has_code))
        {
            for closers in [closers.trim_end_matches('}'), &closers] {
                endings.extend(
                    ["", " {}", " {"].map(|block| format!("{kept}{filler}{closers}{block}")),
                );
            }
        }
    }
    endings.push(String::new());
    let mut seen = std::collections::BTreeSet::from([line.to_owned()]);
    endings.retain(|ending| seen.insert(ending.clone()));
    endings
}

/// The tokens of a text without its separators, and without the closing brackets that the lexer adds.
fn written_tokens(text: &str) -> Vec<(usize, Token<'_>, usize)> {
    let mut tokens = lex(text).tokens;
    tokens.retain(|(start, token, end)| start < end && *token != Token::Separator);
    tokens
}

fn closer(token: Token) -> Option<char> {
    match token {
        Token::RightParen => Some(')'),
        Token::RightBracket => Some(']'),
        Token::RightBrace => Some('}'),
        _ => None,
    }
}
