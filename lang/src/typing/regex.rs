//! The methods that take a regular expression.

use pasc_vm::program::pattern;

use super::call::Given;
use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::constant::evaluate;
use crate::typed::*;

impl Checker<'_> {
    pub(super) fn regex_method(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let [written] = self.arguments(name, arguments)?;
        let regex = self.expr_of(written, self.names.basic.text)?;
        self.note(Note::Regex);
        if let Some(text) = self.constant_text(&regex)
            && let Err(problem) = pattern::parse(&text)
        {
            let message = format!("invalid regular expression: {problem}");
            let hint = r#"to match a sign such as `(` or `*`, put `\` before it in a raw text: `r"\(\d+\)"`"#;
            return self
                .reject(Diagnostic::new(&codes::BAD_REGEX, written.span, message).hint(hint));
        }
        let function = self.receiver(base.ty).prelude_function(&name.text);
        let given = vec![Given::Value(base), Given::Value(regex)];
        self.prelude_value(&function, given, name, None, span)
    }

    fn constant_text(&self, value: &Expr) -> Option<String> {
        let known = match value.kind {
            ExprKind::Prebuilt(id, _) => {
                let index = id.0.checked_sub(self.names.params.len())?;
                self.prebuilt.constants.get(index)?.1.clone()
            }
            _ => evaluate(value, self.types()).ok()?,
        };
        match known {
            pasc_vm::Value::Text(text) => Some(text),
            _ => None,
        }
    }
}
