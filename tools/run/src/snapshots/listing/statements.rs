//! Splits source text into statements, and prints each in a form that does not depend on line breaks, spacing or comments.
//!
//! A built program carries its source but no syntax tree, and an earlier release may have compiled it. So this works on tokens and
//! accepts any text. It only decides how a listing reads: a wrong guess cannot hide a change in the instructions.

use super::tokens::{Token, is_word_character, tokens};

/// A statement appears above each group of its instructions, so a very long one is cut.
const MAX_STATEMENT_BYTES: usize = 240;
/// How many of a statement's words name its labels.
const MAX_SUBJECT_WORDS: usize = 4;

/// The keywords that a block follows.
const HEADS: [&str; 4] = ["if", "while", "for", "match"];
const WORD_OPERATORS: [&str; 4] = ["and", "or", "not", "in"];
/// The other keywords that an expression follows. Some of them are also names.
const PREFIXES: [&str; 14] = [
    "with",
    "return",
    "reply",
    "send",
    "broadcast",
    "assert",
    "if",
    "while",
    "match",
    "when",
    "fail",
    "let",
    "var",
    "for",
];

/// A simple statement, or the head of a block.
pub(super) struct Statement {
    start: usize,
    /// Empty if a listing leaves it out: a closing brace, or the head of a handler, which the title repeats.
    pub(super) text: String,
    /// Its first words, without keywords and numbers, such as `m_amount` for `if m.amount > 5 {`.
    pub(super) subject: String,
}

pub(super) struct Statements(Vec<Statement>);

impl Statements {
    pub(super) fn of(source: &str) -> Statements {
        let mut splitter = Splitter::default();
        let tokens = tokens(source);
        for (index, token) in tokens.iter().enumerate() {
            splitter.push(*token, &tokens[index + 1..]);
        }
        splitter.finish_statement();
        Statements(splitter.statements)
    }

    /// The index of the statement that contains a byte.
    pub(super) fn index_at(&self, byte: u32) -> Option<usize> {
        let after = self
            .0
            .partition_point(|statement| statement.start <= byte as usize);
        after.checked_sub(1)
    }

    pub(super) fn get(&self, index: usize) -> &Statement {
        &self.0[index]
    }
}

/// Whether a statement can end with this token.
fn can_end(token: &str) -> bool {
    let is_value = token.starts_with(is_word_character) || token.starts_with('"');
    is_value && !WORD_OPERATORS.contains(&token) || matches!(token, ")" | "]" | "}")
}

fn ends_operand(token: &str) -> bool {
    can_end(token) && !PREFIXES.contains(&token)
}

/// What an open bracket contains.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Contents {
    #[default]
    Statements,
    /// The arms of a `match`.
    Arms,
    /// The fields or elements of a literal in braces.
    Fields,
    /// Whatever stands in round or square brackets.
    Arguments,
}

#[derive(Default)]
struct Bracket<'s> {
    contents: Contents,
    /// Whether its statements are listed one by one. A block inside an argument or a literal stays in the outer statement.
    is_split: bool,
    /// The keyword whose block comes next.
    head: Option<&'s str>,
    /// Whether a pattern is being read, whose braces are not a block.
    is_in_pattern: bool,
    /// The subject of the statement that opened it.
    subject: String,
}

#[derive(Default)]
struct Splitter<'s> {
    statements: Vec<Statement>,
    open: Vec<Bracket<'s>>,
    current: Vec<Token<'s>>,
}

impl<'s> Splitter<'s> {
    fn last(&self) -> &'s str {
        self.current.last().map_or("", |token| token.text)
    }

    fn is_split(&self) -> bool {
        self.open.last().is_none_or(|bracket| bracket.is_split)
    }

    fn contents(&self) -> Contents {
        self.open
            .last()
            .map_or(Contents::Statements, |bracket| bracket.contents)
    }

    fn push(&mut self, token: Token<'s>, rest: &[Token]) {
        let may_end = can_end(self.last()) || self.last() == ">";
        let continues = matches!(
            token.text,
            "}" | ")" | "]" | "," | "." | "else" | "and" | "or"
        );
        if token.follows_newline && may_end && !continues && self.contents() != Contents::Arguments
        {
            self.separate(token);
        }
        match token.text {
            ";" => self.separate(token),
            "," if self.contents() == Contents::Arms || self.is_split() && declares(rest) => {
                self.separate(token)
            }
            "(" | "[" | "{" => self.open_bracket(token),
            ")" | "]" | "}" => self.close_bracket(token),
            word => {
                if word == "when" && self.open.is_empty() {
                    self.finish_statement();
                }
                self.note_keyword(word);
                self.current.push(token);
            }
        }
    }

    fn note_keyword(&mut self, word: &'s str) {
        let Some(bracket) = self.open.last_mut() else {
            return;
        };
        if HEADS.contains(&word) {
            bracket.head = Some(word);
        } else if word == "=>" {
            bracket.head = None;
        }
        bracket.is_in_pattern =
            matches!(word, "let" | "for") || bracket.is_in_pattern && !matches!(word, "=" | "in");
    }

    fn separate(&mut self, token: Token<'s>) {
        if let Some(bracket) = self.open.last_mut() {
            bracket.head = None;
        }
        if self.is_split() {
            self.finish_statement();
        } else {
            let text = if self.contents() == Contents::Statements {
                ";"
            } else {
                ","
            };
            self.current.push(Token { text, ..token });
        }
    }

    fn opens_block(&self) -> bool {
        let last = self.last();
        match self.open.last() {
            Some(bracket) if last.starts_with(char::is_uppercase) => {
                bracket.head.is_some() && !bracket.is_in_pattern
            }
            _ if matches!(self.current[..], [.., Token { text: ".", .. }, _]) => true,
            _ => ends_operand(last) || matches!(last, "=>" | ">"),
        }
    }

    fn open_bracket(&mut self, token: Token<'s>) {
        let contents = if token.text != "{" {
            Contents::Arguments
        } else if !self.opens_block() {
            Contents::Fields
        } else if self.open.last_mut().and_then(|bracket| bracket.head.take()) == Some("match") {
            Contents::Arms
        } else {
            Contents::Statements
        };
        let is_split = self.is_split() && matches!(contents, Contents::Statements | Contents::Arms);
        let mut bracket = Bracket {
            contents,
            is_split,
            ..Bracket::default()
        };
        self.current.push(token);
        if is_split {
            bracket.subject = subject(&self.current);
            self.finish_statement();
        }
        self.open.push(bracket);
    }

    fn close_bracket(&mut self, token: Token<'s>) {
        if matches!(self.last(), "," | ";") {
            self.current.pop();
        }
        match self.open.pop() {
            Some(Bracket {
                is_split: true,
                subject,
                ..
            }) => {
                self.finish_statement();
                self.statements.push(Statement {
                    start: token.start,
                    text: String::new(),
                    subject,
                });
            }
            _ => self.current.push(token),
        }
    }

    fn finish_statement(&mut self) {
        let tokens = std::mem::take(&mut self.current);
        let Some(first) = tokens.first() else {
            return;
        };
        let is_title = first.text == "on" && self.open.is_empty();
        self.statements.push(Statement {
            start: first.start,
            text: if is_title {
                String::new()
            } else {
                joined(&tokens)
            },
            subject: subject(&tokens),
        });
    }
}

/// Whether the tokens begin with the declaration of a variable, as in `state { a: int = 0, b: int = 0 }`.
fn declares(tokens: &[Token]) -> bool {
    matches!(tokens, [first, second, ..] if first.text == "volatile" || second.text == ":")
}

fn subject(tokens: &[Token]) -> String {
    let words = tokens.iter().map(|token| token.text);
    let clause = words.take_while(|word| !matches!(*word, "{" | "=" | "=>" | "and" | "or"));
    let names = clause.filter(|word| {
        let is_name = word.starts_with(char::is_alphabetic) && word.chars().all(is_word_character);
        let is_keyword = PREFIXES.contains(word)
            || WORD_OPERATORS.contains(word)
            || matches!(*word, "else" | "some");
        is_name && !is_keyword && word.len() <= MAX_STATEMENT_BYTES
    });
    Vec::from_iter(names.take(MAX_SUBJECT_WORDS)).join("_")
}

/// The tokens on one line, spaced in the usual way.
fn joined(tokens: &[Token]) -> String {
    let mut text = String::new();
    let mut last = "";
    let mut is_attached = true;
    let mut open_types = 0;
    for token in tokens {
        let word = token.text;
        let is_generic = last.starts_with(char::is_uppercase)
            || matches!(
                last,
                "list" | "map" | "set" | "option" | "ordered_map" | "ordered_set"
            );
        let opens_type = word == "<" && is_generic;
        let closes_type = word == ">" && open_types > 0;
        open_types = open_types + u32::from(opens_type) - u32::from(closes_type);
        let is_postfix = matches!(word, "(" | "[") && ends_operand(last);
        let is_tight =
            matches!(word, ")" | "]" | "," | ";" | ":" | "." | "..") || (last, word) == ("{", "}");
        if !(is_attached || is_postfix || is_tight || opens_type || closes_type) {
            text.push(' ');
        }
        text.push_str(word);
        is_attached = opens_type
            || matches!(word, "(" | "[" | "." | "..")
            || word == "-" && !ends_operand(last);
        last = word;
    }
    match text
        .char_indices()
        .find(|(at, _)| *at >= MAX_STATEMENT_BYTES)
    {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_end_where_the_language_ends_them() {
        let source = "
            state { a: map<int, text>
                b: int = -1, c: list<int> }
            on Go(m) when m.by > 0 { total += m.by
                if let Point { x } = m.with { return
                } else if x == Mode.Off { s = {1,2} } // why
                match x { A => f(if x { 1 } else { 2 }), B => { send to, \"}//\" } }
            }";
        let statements = Statements::of(source).0;
        let texts = statements.iter().map(|statement| statement.text.as_str());
        let expected = [
            "state {",
            "a: map<int, text>",
            "b: int = -1",
            "c: list<int>",
            "when m.by > 0 {",
            "total += m.by",
            "if let Point { x } = m.with {",
            "return",
            "else if x == Mode.Off {",
            "s = { 1, 2 }",
            "match x {",
            "A => f(if x { 1 } else { 2 })",
            "B => {",
            "send to, \"}//\"",
        ];
        assert_eq!(
            Vec::from_iter(texts.filter(|text| !text.is_empty())),
            expected
        );
    }
}
