//! Reports a constant in a pattern that was probably meant as a new variable.
//!
//! Patterns may name constants, so the warning needs a further sign: the code goes on to read the name.

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;

impl Checker<'_> {
    /// Called for each constant that the code reads.
    pub(super) fn check_captured(&mut self, name: &str, used: Span) {
        if let Some(matched) = self
            .scope
            .matched_constants
            .iter()
            .rfind(|it| it.text == name)
        {
            self.report(captured(matched).label(used, "this is the constant too"));
        }
    }
}

pub(super) fn captured(ast::Name { text, span }: &ast::Name) -> Diagnostic {
    let message = format!("`{text}` is a constant, so this pattern matches only its value");
    let hint = format!(
        "choose another name for the variable; to compare, add the condition `… == {text}`"
    );
    Diagnostic::new(&codes::CONSTANT_IN_PATTERN, *span, message).hint(hint)
}
