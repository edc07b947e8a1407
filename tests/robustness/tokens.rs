//! Changes programs token by token, so that many of them still compile.

use super::dice::Dice;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    /// A name with a small first letter, or a keyword.
    Lower,
    /// A name with a capital first letter.
    Upper,
    Number,
    Text,
    Operator,
    Open,
    Close,
    Newline,
}

#[derive(Clone, Copy, Debug)]
struct Token {
    kind: Kind,
    start: usize,
    end: usize,
}

/// Tokens that often fit in each other's place.
const ALTERNATIVES: [&[&str]; 15] = [
    &["+", "-", "*", "/", "%"],
    &["==", "!=", "<", "<=", ">", ">="],
    &["=", "+=", "-=", "*="],
    &["and", "or"],
    &["..", "..="],
    &["true", "false"],
    &["let", "var"],
    &["break", "continue", "return"],
    &["int", "bool", "text", "bytes", "duration", "address"],
    &["list", "set", "option"],
    &["sum", "min", "max", "count", "any", "all"],
    &[
        "reversed", "sorted", "clone", "to_list", "to_set", "keys", "values", "entries",
    ],
    &[
        "push", "add", "insert", "remove", "contains", "index_of", "extend", "get",
    ],
    &[
        "pop", "clear", "first", "last", "min", "max", "len", "is_empty",
    ],
    &[
        "union",
        "intersection",
        "difference",
        "is_subset",
        "starts_with",
        "ends_with",
        "find",
        "split",
    ],
];

const NUMBERS: [&str; 12] = [
    "0",
    "1",
    "2",
    "3",
    "7",
    "8",
    "63",
    "64",
    "1000",
    "-1",
    "9223372036854775807",
    "-9223372036854775808",
];

/// Code around a statement, which takes the place of `@`.
const AROUND: [&str; 8] = [
    "if true {\n@\n}",
    "if now > 1s {\n@\n}",
    "for _ in 0..3 {\n@\n}",
    "for fresh in [1, 2, 5] {\n@\n}",
    "while true {\n@\nbreak\n}",
    "while true {\n@\nif random(3) == 0 { break }\n}",
    "if random(2) == 0 {\n@\n} else { return }",
    "match random(3) { 0 => {\n@\n}\n_ => {}\n}",
];

/// Code around an expression, which takes the place of `@`.
const WITHIN: [&str; 14] = [
    "(@)",
    "(@ + 1)",
    "(-@)",
    "(not @)",
    "(if true { @ } else { @ })",
    "[@][0]",
    "{0: @}[0]",
    "(@, 1).0",
    "some(@).get_or(@)",
    "[@ for _ in 0..2][1]",
    "@.len()",
    "@.to_text()",
    "\"{@}\"",
    "(@ == @)",
];

/// Changes a program in one place.
pub(crate) fn mutate(text: &mut String, dice: &mut Dice) {
    let tokens = scan(text);
    if tokens.is_empty() {
        return;
    }
    let at = dice.below(tokens.len() as u64) as usize;
    match dice.below(20) {
        0..6 => replace_token(text, &tokens, at, dice),
        6..12 => replace_expression(text, &tokens, at, dice),
        12..14 => wrap_expression(text, &tokens, at, dice),
        _ => change_statement(text, &tokens, at, dice),
    }
}

/// Inserts a statement or declaration of another program.
pub(crate) fn insert(text: &mut String, other: &str, dice: &mut Dice) {
    let (tokens, theirs) = (scan(text), scan(other));
    let at = dice.pick(&tokens).map_or(0, |it| it.start);
    if let Some(piece) = statement(&theirs, dice.below(theirs.len() as u64 + 1) as usize) {
        text.insert_str(line_start(text, at), &format!("{}\n", &other[piece]));
    }
}

/// Puts another token of its kind in the place of one.
fn replace_token(text: &mut String, tokens: &[Token], at: usize, dice: &mut Dice) {
    let token = tokens[at];
    let old = &text[token.start..token.end];
    let lists: Vec<_> = ALTERNATIVES.iter().filter(|it| it.contains(&old)).collect();
    let new = if let Some(list) = dice.pick(&lists) {
        dice.pick(list).copied().unwrap_or(old)
    } else if token.kind == Kind::Number && dice.one_in(2) {
        dice.pick(&NUMBERS).copied().unwrap_or(old)
    } else {
        let alike: Vec<_> = tokens.iter().filter(|it| it.kind == token.kind).collect();
        dice.pick(&alike).map_or(old, |it| &text[it.start..it.end])
    };
    let new = new.to_owned();
    text.replace_range(token.start..token.end, &new);
}

/// Puts an expression in the place of another one.
fn replace_expression(text: &mut String, tokens: &[Token], at: usize, dice: &mut Dice) {
    let from = dice.below(tokens.len() as u64) as usize;
    if let (Some(old), Some(new)) = (expression(text, tokens, at), expression(text, tokens, from)) {
        let new = text[new].to_owned();
        text.replace_range(old, &new);
    }
}

/// Makes an expression a part of a larger one.
fn wrap_expression(text: &mut String, tokens: &[Token], at: usize, dice: &mut Dice) {
    if let Some(old) = expression(text, tokens, at)
        && let Some(code) = dice.pick(&WITHIN)
    {
        let new = code.replace('@', &text[old.clone()]);
        text.replace_range(old, &new);
    }
}

/// Deletes, repeats, moves or wraps a statement or declaration.
fn change_statement(text: &mut String, tokens: &[Token], at: usize, dice: &mut Dice) {
    let Some(piece) = statement(tokens, at) else {
        return;
    };
    let copy = text[piece.clone()].to_owned();
    let to = line_start(text, tokens[dice.below(tokens.len() as u64) as usize].start);
    match dice.below(6) {
        0 => text.replace_range(piece, ""),
        1 | 2 => text.insert_str(to, &format!("{copy}\n")),
        3 if to >= piece.end => {
            text.insert_str(to, &format!("{copy}\n"));
            text.replace_range(piece, "");
        }
        _ => {
            if let Some(code) = dice.pick(&AROUND) {
                text.replace_range(piece, &code.replace('@', &copy));
            }
        }
    }
}

/// A name, literal or group with the fields, calls and indices behind it.
fn expression(text: &str, tokens: &[Token], at: usize) -> Option<Range<usize>> {
    let first = tokens[at];
    let mut last = match first.kind {
        Kind::Open => closing(tokens, at)?,
        Kind::Lower | Kind::Upper | Kind::Number | Kind::Text => at,
        _ => return None,
    };
    while let Some(next) = tokens.get(last + 1)
        && next.start == tokens[last].end
    {
        let word = &text[next.start..next.end];
        if word == "." && last + 2 < tokens.len() {
            last += 2;
        } else if word == "(" || word == "[" {
            last = closing(tokens, last + 1)?;
        } else {
            break;
        }
    }
    Some(first.start..tokens[last].end)
}

/// The bracket that closes the one at `open`.
fn closing(tokens: &[Token], open: usize) -> Option<usize> {
    let mut depth = 0usize;
    for (index, token) in tokens.iter().enumerate().skip(open) {
        match token.kind {
            Kind::Open => depth += 1,
            Kind::Close => depth = depth.checked_sub(1)?,
            _ => {}
        }
        if depth == 0 {
            return Some(index);
        }
    }
    None
}

/// The line of a token, up to where all brackets that it opens are closed.
fn statement(tokens: &[Token], at: usize) -> Option<Range<usize>> {
    let before = tokens.get(..at)?;
    let newline = before.iter().rposition(|it| it.kind == Kind::Newline);
    let start = newline.map_or(0, |index| index + 1);
    let mut index = start;
    while let Some(token) = tokens.get(index) {
        match token.kind {
            Kind::Newline => break,
            Kind::Open => index = closing(tokens, index)? + 1,
            Kind::Close => return None,
            _ => index += 1,
        }
    }
    (index > start).then(|| tokens[start].start..tokens[index - 1].end)
}

fn line_start(text: &str, at: usize) -> usize {
    text[..at].rfind('\n').map_or(0, |newline| newline + 1)
}

/// The tokens of a text, without comments.
fn scan(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut start = 0;
    while let Some(first) = text[start..].chars().next() {
        let rest = &text[start..];
        let run = |fits: fn(char) -> bool| rest.find(|it| !fits(it)).unwrap_or(rest.len());
        let in_word = |it: char| it.is_ascii_alphanumeric() || it == '_';
        let (kind, length) = match first {
            '\n' => (Some(Kind::Newline), 1),
            '/' if rest.starts_with("//") => (None, run(|it| it != '\n')),
            '"' => (Some(Kind::Text), quoted(rest)),
            'b' if rest.starts_with("b\"") => (Some(Kind::Text), 1 + quoted(&rest[1..])),
            'a'..='z' | '_' => (Some(Kind::Lower), run(in_word)),
            'A'..='Z' => (Some(Kind::Upper), run(in_word)),
            '0'..='9' => (Some(Kind::Number), run(in_word)),
            '(' | '[' | '{' => (Some(Kind::Open), 1),
            ')' | ']' | '}' => (Some(Kind::Close), 1),
            '+' | '-' | '*' | '/' | '%' | '=' | '!' | '<' | '>' | '.' => {
                (Some(Kind::Operator), run(|it| "+-*/%=!<>.".contains(it)))
            }
            ',' | ':' => (Some(Kind::Operator), 1),
            _ => (None, first.len_utf8()),
        };
        let end = start + length;
        tokens.extend(kind.map(|kind| Token { kind, start, end }));
        start = end;
    }
    tokens
}

/// The length of a literal with its quotes.
fn quoted(text: &str) -> usize {
    let mut escaped = false;
    for (at, letter) in text.char_indices().skip(1) {
        match letter {
            '"' if !escaped => return at + 1,
            '\n' => return at,
            _ => escaped = letter == '\\' && !escaped,
        }
    }
    text.len()
}
