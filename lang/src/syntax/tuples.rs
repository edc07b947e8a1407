//! Tuple patterns where the tree has only a name: in a lambda, and for the key of a timer. The tuple gets a name that no program can
//! write, and the pattern is matched against that.

use super::ast::*;
use super::builder::Builder;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;

impl Builder<'_> {
    /// `on timer t((a, b)) { … }` becomes `on timer t(key) { let (a, b) = key; … }`.
    pub(crate) fn handler_of_tuple(
        &mut self,
        event: Event,
        pattern: Pattern,
        mut body: Block,
    ) -> ItemKind {
        let (start, end) = ends(pattern.span);
        let (name, value) = self.hidden_name(start);
        let kind = StatementKind::Let {
            changeable: false,
            pattern,
            ty: None,
            value,
            otherwise: None,
        };
        body.statements.insert(0, self.statement(kind, start, end));
        ItemKind::Handler(Handler {
            event,
            binding: Some(name),
            guard: None,
            body: self.block(body.statements, start, ends(body.span).1),
        })
    }

    /// `by (a, b) => body` becomes `by it => match it { (a, b) => body }`. The parts were parsed as expressions.
    pub(crate) fn lambda_of_tuple(
        &mut self,
        by: Option<Name>,
        parts: Vec<Expr>,
        (start, head_end): (usize, usize),
        body: Expr,
        end: usize,
    ) -> Expr {
        let open = by.as_ref().map_or(start, |it| ends(it.span).1);
        let pattern = self.tuple_pattern(parts, self.span(open, head_end));
        let Some(pattern) = pattern.filter(|_| by.is_none_or(|it| it.text == "by")) else {
            let message = "expected a name, or a tuple of names, before `=>`";
            let error = Diagnostic::new(&codes::SYNTAX, self.span(start, head_end), message);
            self.diagnostics
                .push(error.hint("write `x => x.key`, or `(key, value) => value`"));
            return self.expr(ExprKind::Error, start, end);
        };
        let (name, subject) = self.hidden_name(open);
        let (from, to) = ends(body.span);
        let value = self.statement(StatementKind::Value(body), from, to);
        let arms = vec![Arm {
            patterns: vec![pattern],
            condition: None,
            body: self.block(vec![value], from, to),
        }];
        let body = self.expr(ExprKind::Match(Match { subject, arms }.into()), open, end);
        self.expr(ExprKind::Lambda(name, body.into()), start, end)
    }

    fn hidden_name(&mut self, at: usize) -> (Name, Expr) {
        let name = self.name(&format!("the tuple at {at}"), at, at + 1);
        let value = self.expr(ExprKind::Name(name.text.clone()), at, at + 1);
        (name, value)
    }

    fn tuple_pattern(&mut self, parts: Vec<Expr>, span: Span) -> Option<Pattern> {
        let mut patterns = Vec::new();
        for Expr { kind, span, .. } in parts {
            let (start, end) = ends(span);
            patterns.push(match kind {
                ExprKind::Name(name) => self.pattern(PatternKind::Name(name), start, end),
                ExprKind::Tuple(parts) => self.tuple_pattern(parts, span)?,
                _ => return None,
            });
        }
        let (start, end) = ends(span);
        match patterns.len() {
            0 | 1 => patterns.pop(),
            _ => Some(self.pattern(PatternKind::Tuple(patterns), start, end)),
        }
    }
}

fn ends(span: Span) -> (usize, usize) {
    (span.start as usize, span.end as usize)
}
