//! The tokens of a source as text, for snapshots.

use std::fmt::Write;

use super::lexer::lex;
use super::token::Token;
use crate::source::SourceFile;

/// The tokens that the parser sees: a line of source on each line, `⏎` for a
/// separator, and `name:`, `Name:`, `word:` or nothing before the token's text.
pub fn dump_tokens(source: &SourceFile) -> String {
    let lexed = lex(&source.text);
    let mut out = String::new();
    let mut line = 0;
    for &(start, token, end) in &lexed.tokens {
        let here = source.position(start as u32).line;
        if here != line {
            if line != 0 {
                out.push('\n');
            }
            let _ = write!(out, "{here:>4}");
            line = here;
        }
        let text = &source.text[start..end];
        let _ = match token {
            Token::Separator => write!(out, " ⏎"),
            Token::Lower(_) | Token::Size(_) => write!(out, " name:{text}"),
            Token::Upper(_) => write!(out, " Name:{text}"),
            Token::Number(_)
            | Token::Text(_)
            | Token::TextOpen(_)
            | Token::TextMiddle(_)
            | Token::TextClose(_)
            | Token::Format(_)
            | Token::Bytes(_) => write!(out, " literal:{text}"),
            Token::Bad => write!(out, " bad:{text}"),
            _ => write!(out, " {text}"),
        };
    }
    out.push('\n');
    out
}
