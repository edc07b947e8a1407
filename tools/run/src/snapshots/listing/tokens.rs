//! Splits any text into words, literals and operators, and drops the comments.

const LONG_OPERATORS: [&str; 12] = [
    "..", "=>", "->", "+=", "-=", "*=", "/=", "%=", "==", "!=", "<=", ">=",
];

#[derive(Clone, Copy)]
pub(super) struct Token<'s> {
    pub(super) start: usize,
    pub(super) text: &'s str,
    pub(super) follows_newline: bool,
}

pub(super) fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

pub(super) fn tokens(source: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut start = 0;
    let mut follows_newline = false;
    while let Some(first) = source[start..].chars().next() {
        let rest = &source[start..];
        let text = &rest[..token_length(rest, first)];
        if first.is_whitespace() || text.starts_with("//") {
            follows_newline |= first == '\n';
        } else {
            tokens.push(Token {
                start,
                text,
                follows_newline,
            });
            follows_newline = false;
        }
        start += text.len();
    }
    tokens
}

fn token_length(rest: &str, first: char) -> usize {
    let length = match rest.as_bytes() {
        [b'/', b'/', ..] => rest.find('\n'),
        [b'"', ..] => literal_length(rest, 1, '"'),
        [b'b', quote @ (b'"' | b'\''), ..] => literal_length(rest, 2, char::from(*quote)),
        _ if is_word_character(first) => rest.find(|character| !is_word_character(character)),
        _ if LONG_OPERATORS
            .iter()
            .any(|operator| rest.starts_with(operator)) =>
        {
            Some(2)
        }
        _ => Some(first.len_utf8()),
    };
    length.unwrap_or(rest.len())
}

fn literal_length(rest: &str, opening: usize, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    for (at, character) in rest.char_indices().skip(opening) {
        if character == '\n' || character == quote && !is_escaped {
            return Some(at + usize::from(character == quote));
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    None
}
