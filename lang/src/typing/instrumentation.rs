//! Code that reports to testing tools: `debug` statements, and marks that show which statements run.
//!
//! Ordinary builds check `debug` statements, but have no code for either.

use pasc_vm::natives::Native;
use pasc_vm::program::debugging::Site;

use super::checker::Checker;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::behaviour::Actions;
use crate::typed::*;

pub(super) const DEBUG: &str = "debug";

/// The code that a build has in addition.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Extras {
    /// Accepts likely mistakes, and stores stale copies without a check. The search for miscompiles needs both.
    pub is_lenient: bool,
    /// That of `debug` statements.
    pub debug: bool,
    /// A mark before each statement.
    pub coverage: bool,
    /// Probes for the sides of the comparisons in tests.
    pub sides: bool,
    /// The tests of the test files that the main file uses; see `testing::Joint`.
    pub joint: bool,
}

impl Checker<'_> {
    /// The mark for a statement of the user's handlers and functions.
    pub(super) fn reach(&self, span: Span) -> Option<Statement> {
        let is_wanted = self.extras.coverage
            && matches!(
                self.scope.region,
                Region::Handler
                    | Region::Alone
                    | Region::Upgrade
                    | Region::Procedure
                    | Region::Pure
            )
            && !self.names.module(&self.functions.module).is_library;
        is_wanted.then(|| {
            self.report_with(
                Native::Reach,
                vec![self.number(span.start.into(), span)],
                span,
            )
        })
    }

    /// The values in `debug(…)`, unless the program has its own function of that name.
    pub(super) fn debugged<'e>(&self, call: &'e ast::Expr) -> Option<&'e [ast::Expr]> {
        let ast::ExprKind::Call(name, values) = &call.kind else {
            return None;
        };
        let is_built_in = name.text == DEBUG
            && self.names.function(&self.functions.module, DEBUG).is_none()
            && self.scope.passed.iter().all(|it| it.name.text != DEBUG);
        is_built_in.then_some(values)
    }

    /// Each value is computed in an attempt, so that its runtime error does not fail the handler.
    pub(super) fn debug(
        &mut self,
        values: &[ast::Expr],
        span: Span,
        out: &mut Vec<Statement>,
    ) -> Option<()> {
        if values.is_empty() {
            return self.reject(Diagnostic::new(
                &codes::WRONG_COUNT,
                span,
                "`debug` needs a value to print",
            ));
        }
        for written in values {
            // A value must not leave the loops and attempts around it.
            let outer = (
                std::mem::take(&mut self.scope.loops),
                std::mem::take(&mut self.scope.attempts),
            );
            let value = self.expr(written, None);
            (self.scope.loops, self.scope.attempts) = outer;
            let value = value?;
            self.note(Note::Debugged(written.span, Actions::of(&value)));
            if self.extras.debug && self.scope.region != Region::Constant {
                let (place, text) = (self.line_of(span), self.source.slice(written.span));
                let label = match written.kind {
                    ast::ExprKind::Text(_) | ast::ExprKind::Interpolation(..) => {
                        format!("{place}: ")
                    }
                    _ => format!("{place}: {text} = "),
                };
                let failed = self.show(
                    format!("{place}: {text} fails with a runtime error"),
                    None,
                    span,
                );
                out.push(Statement::attempt(
                    vec![self.show(label, Some(value), span)],
                    vec![failed],
                    span,
                ));
            }
        }
        Some(())
    }

    fn show(&self, label: String, value: Option<Expr>, span: Span) -> Statement {
        let basic = self.names.basic;
        let site = Site::encode(label, self.types(), value.as_ref().map(|it| it.ty));
        let value = value.map_or(ExprKind::Blob(Vec::new()), |it| ExprKind::Encode(it.into()));
        let arguments = [
            (ExprKind::Blob(site), basic.bytes),
            (value, basic.bytes),
            (ExprKind::SelfAddress, basic.address),
        ];
        self.report_with(
            Native::Show,
            arguments.map(|(kind, ty)| Expr::new(kind, ty, span)).into(),
            span,
        )
    }

    fn report_with(&self, native: Native, arguments: Vec<Expr>, span: Span) -> Statement {
        let kind = StatementKind::Expr(self.native_expr(native, arguments, span));
        Statement { kind, span }
    }

    /// `file:line`
    fn line_of(&self, span: Span) -> String {
        let part = self.files.part_at(span);
        let file = match part.module.is_empty() {
            true => self.source.name.clone(),
            false => self.source.path_of(&part.name),
        };
        let before = &self.source.text[part.span.start as usize..span.start as usize];
        format!("{file}:{}", before.matches('\n').count() + 1)
    }
}
