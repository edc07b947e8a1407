//! Quick fixes: the edits that a hint proposes.
//!
//! A hint is text, with its code between backticks. Each piece of code is tried in place of the tokens around the diagnostic, the fewest
//! first. An edit is offered only if it keeps the user's names and values, and the compiler then has nothing new to say.

use std::ops::Range;

use super::context::is_word_character;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::{SourceFile, Span};
use crate::syntax::parse;

/// An edit that makes a diagnostic go away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// What to replace.
    pub span: Span,
    /// What to write there.
    pub text: String,
}

/// The names that stand for the user's own in a hint.
const PLACEHOLDERS: &str = "a b c i k n v x xs y address condition default field key map more name real value Message Name T";
/// How many tokens before and after the place an edit may replace.
const REACH: usize = 3;
/// The most edits that are checked for one diagnostic. Each costs a check of the whole program.
const MAX_CHECKS: usize = 24;

/// The edits that the hint of `diagnostic` proposes. `all` are the [diagnostics](super::diagnostics) of the program.
pub fn fixes(program: &SourceFile, all: &[Diagnostic], diagnostic: &Diagnostic) -> Vec<Fix> {
    let hint = diagnostic.hint.as_deref().unwrap_or("");
    let (advice, replaced) = hint.split_once(" instead of ").unwrap_or((hint, ""));
    let mut checks = 0;
    let mut found = Vec::new();
    for code in advice.split('`').skip(1).step_by(2) {
        let mut candidates = candidates(program, diagnostic, code, replaced).into_iter();
        let fix = candidates.find(|fix| {
            let edited = apply(program, fix);
            parses_at(&edited, fix) && {
                checks += 1;
                checks <= MAX_CHECKS && mends(&edited, fix, all, diagnostic)
            }
        });
        found.extend(fix.filter(|fix| !found.contains(fix)));
    }
    found
}

/// The program after an edit.
pub fn apply(program: &SourceFile, fix: &Fix) -> SourceFile {
    let (changed, span) = program.find(fix.span);
    let edit = |file: &SourceFile| {
        let mut text = file.text.clone();
        if std::ptr::eq(file, changed) {
            text.replace_range(span.start as usize..span.end as usize, &fix.text);
        }
        SourceFile::new(&file.name, text)
    };
    edit(program).with_modules(program.modules.iter().map(edit).collect())
}

/// The new text of an edit, in the edited program.
fn written(fix: &Fix) -> Span {
    Span::new(
        fix.span.start as usize,
        fix.span.start as usize + fix.text.len(),
    )
}

fn touches(a: Span, b: Span) -> bool {
    a.start <= b.end + 1 && b.start <= a.end + 1
}

fn parses_at(edited: &SourceFile, fix: &Fix) -> bool {
    let (file, span) = edited.find(written(fix));
    !parse(file)
        .diagnostics
        .iter()
        .any(|it| touches(it.span, span))
}

fn mends(edited: &SourceFile, fix: &Fix, before: &[Diagnostic], mended: &Diagnostic) -> bool {
    let after = super::diagnostics(edited);
    let count =
        |all: &[Diagnostic], message: &str| all.iter().filter(|it| it.message == message).count();
    // A syntax error hides the next one on its line.
    let is_hidden = |it: &Diagnostic| {
        it.message == mended.message && it.span.start > written(fix).end && is_syntax(it)
    };
    let is_left = count(&after, &mended.message) >= count(before, &mended.message)
        && !after.iter().any(is_hidden);
    let is_new =
        |it: &&Diagnostic| touches(it.span, written(fix)) || count(before, &it.message) == 0;
    !is_left && !after.iter().filter(is_new).any(Diagnostic::is_error)
}

fn is_syntax(diagnostic: &Diagnostic) -> bool {
    diagnostic.code == &codes::SYNTAX || diagnostic.code == &codes::BAD_CHARACTER
}

/// The edits that one piece of a hint's code may mean. `replaced` is the part of the hint that names what goes away.
fn candidates(
    program: &SourceFile,
    diagnostic: &Diagnostic,
    code: &str,
    replaced: &str,
) -> Vec<Fix> {
    if let Some(module) = code
        .strip_prefix("use std.")
        .filter(|_| !is_syntax(diagnostic))
    {
        return vec![import(program, diagnostic.span, module)];
    }
    let mut found = Vec::new();
    if [&codes::MISMATCH, &codes::BAD_OPERAND].contains(&diagnostic.code) {
        found.extend(conversion(program, diagnostic.span, code));
    }
    let labels = diagnostic
        .labels
        .iter()
        .map(|label| label.span)
        .filter(|_| !replaced.is_empty());
    for place in labels.chain([diagnostic.span]) {
        let (file, span) = program.find(place);
        let offset = (place.start - span.start) as usize;
        let blamed = file.slice(span);
        for range in ranges(&file.text, span) {
            let old = &file.text[range.clone()];
            let is_in = |text: &str, word: &str| words(text).any(|it| it == word);
            let may_go = |word: &str| {
                word == blamed && place == diagnostic.span
                    || is_in(replaced, word)
                    || ["self", "this"].contains(&word)
            };
            for new in forms(code) {
                let keeps = words(old).all(|word| {
                    is_in(new, word) || new.contains(word) && word.len() < 3 || may_go(word)
                });
                let invents = words(new)
                    .any(|word| is_in(PLACEHOLDERS, word) && !is_in(old, word) && code != word);
                if keeps && !invents && old != new {
                    let span = Span::new(offset + range.start, offset + range.end);
                    found.push(Fix {
                        span,
                        text: spaced(&file.text, &range, new),
                    });
                }
            }
        }
    }
    found
}

/// A `use` before the first line of the file that is no comment.
fn import(program: &SourceFile, place: Span, module: &str) -> Fix {
    let (file, span) = program.find(place);
    let comments = file
        .text
        .split_inclusive('\n')
        .take_while(|line| line.starts_with("//"));
    let length: usize = comments.map(str::len).sum();
    let is_heading =
        file.text[length..].starts_with(['\n', '\r']) || file.text[length..].starts_with("use ");
    let at = (place.start - span.start) as usize + if is_heading { length } else { 0 };
    Fix {
        span: Span::new(at, at),
        text: format!("use std.{module}\n"),
    }
}

/// Code such as `.to_float()`, `[x]` or `x != 0`, around the value that has the wrong type.
fn conversion(program: &SourceFile, place: Span, code: &str) -> Option<Fix> {
    let (file, span) = program.find(place);
    let value = file.slice(span);
    let operand = if value.contains(' ') && !value.starts_with('"') {
        format!("({value})")
    } else {
        value.to_owned()
    };
    let text = match code {
        "[x]" | "some(x)" => code.replace('x', value),
        _ if code.starts_with('.') && code.ends_with("()") => format!("{operand}{code}"),
        _ => format!(
            "{operand}{}",
            code.strip_prefix('x')
                .filter(|rest| words(rest).all(|word| word != "x"))?
        ),
    };
    Some(Fix { span: place, text })
}

/// The code up to its first gap, and then only its leading name or keywords, which leave the user's arguments in place.
fn forms(code: &str) -> Vec<&str> {
    let code = code
        .strip_prefix('.')
        .filter(|rest| rest.starts_with(is_word_character))
        .unwrap_or(code);
    let whole = code.split('…').next().unwrap_or(code).trim_end();
    let keywords = ["else if", "if not", "while not"]
        .into_iter()
        .find(|it| code.starts_with(it));
    let name = &code[..code.find(|c| !is_word_character(c)).unwrap_or(code.len())];
    let is_head =
        !code[name.len()..].starts_with('.') && !PLACEHOLDERS.split(' ').any(|it| it == name);
    let mut forms = vec![whole, keywords.unwrap_or(if is_head { name } else { "" })];
    forms.retain(|form| !form.is_empty());
    forms.dedup();
    forms
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c| !is_word_character(c))
        .filter(|word| !word.is_empty())
}

/// The rows of tokens on the line of a place that an edit may replace, the shortest first. A token is a word or any other character.
fn ranges(text: &str, span: Span) -> Vec<Range<usize>> {
    let (start, end) = (span.start as usize, span.end as usize);
    let is_joined = |at: &usize| {
        text[..*at].ends_with(is_word_character) && text[*at..].starts_with(is_word_character)
    };
    let is_edge = |at: &usize| text.is_char_boundary(*at) && !is_joined(at);
    let line_start = text[..start].rfind('\n').map_or(0, |at| at + 1);
    let line_end = text[end..].find('\n').map_or(text.len(), |at| end + at);
    let starts = (line_start..=start)
        .rev()
        .filter(is_edge)
        .filter(|at| !text[*at..].starts_with(char::is_whitespace));
    let is_end = |at: &usize| is_edge(at) && !text[..*at].ends_with(char::is_whitespace);
    let just_before = (line_start..=start).rev().filter(is_end).take(1);
    let ends = Vec::from_iter(just_before.chain((end..=line_end).filter(is_end).take(REACH + 1)));
    let mut all = Vec::from_iter(
        starts
            .take(REACH + 1)
            .flat_map(|from| ends.iter().map(move |to| from..*to)),
    );
    all.retain(|range| range.start < range.end);
    all.sort_by_key(Range::len);
    all
}

/// The new code, with the spaces that keep a word apart from its neighbours.
fn spaced(text: &str, range: &Range<usize>, new: &str) -> String {
    let is_operator = ["and", "or", "not"].contains(&new);
    let joins = |edge: Option<char>, neighbour: Option<char>| {
        let is_word =
            |c: char| is_word_character(c) || is_operator && c == '(' && edge == new.chars().last();
        edge.is_some_and(is_word_character) && neighbour.is_some_and(is_word)
    };
    let before = joins(new.chars().next(), text[..range.start].chars().last());
    let after = joins(new.chars().last(), text[range.end..].chars().next());
    format!(
        "{}{new}{}",
        if before { " " } else { "" },
        if after { " " } else { "" }
    )
}
