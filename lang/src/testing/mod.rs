//! What pasc's own tools need to test and debug programs.

mod joint;

use pasc_vm::Value;

pub use crate::codegen::Script;
use crate::syntax::{Token, lex, literals};
pub use crate::typed::script::*;
pub use crate::typing::Extras;
use crate::{Diagnostic, SourceFile};
pub use joint::Joint;

/// The warnings or errors that compiling a program with its tests would give, apart from those about the size of the code.
pub fn check(source: &SourceFile, extras: Extras) -> Result<Vec<Diagnostic>, Vec<Diagnostic>> {
    crate::checked(source, extras).map(|(_, _, warnings)| warnings)
}

/// The numbers, durations, texts and bytes that are written in a source, apart from titles. Each comes with the field that it
/// is given to or compared with, or with an empty name.
pub fn literals(text: &str) -> Vec<(&str, Value)> {
    let tokens = lex(text).tokens;
    let found = tokens.array_windows().filter_map(|[name, before, own]| {
        let value = match (before.1, own.1) {
            (Token::Test | Token::Invariant | Token::Use, _) => return None,
            (_, Token::Text(it)) => Value::Text(literals::text(it).ok()?),
            (_, Token::Bytes(it)) => Value::Bytes(literals::bytes(it).ok()?),
            (_, Token::Number(it)) => match literals::duration(it) {
                Some(micros) => Value::Duration(micros.ok()?.cast_signed()),
                None if literals::is_float(it) => Value::Float(literals::float(it).ok()?),
                None => Value::Int(literals::integer(it).ok()?.cast_signed()),
            },
            _ => return None,
        };
        let field = match before.1 {
            Token::From => "sender",
            Token::Colon
            | Token::Equal
            | Token::NotEqual
            | Token::Less
            | Token::LessEqual
            | Token::Greater
            | Token::GreaterEqual => &text[name.0..name.2],
            _ => "",
        };
        Some((field, value))
    });
    found.collect()
}
