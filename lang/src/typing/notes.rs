//! Leaves notes on how the code was written, for `lints/`. The standard library gets none, because users cannot change it.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use super::scope::Region;
use super::sketch::Sketch;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::{Dropped, Note, Target};
use crate::typed::behaviour::Actions;
use crate::typed::*;

impl Checker<'_> {
    pub(super) fn note(&mut self, note: Note) {
        if !self.is_in_library() {
            self.scope.notes.push(note);
        }
    }

    /// Notes constants that may make no sense, except in a test, which may try them on purpose.
    pub(super) fn note_outside_tests(&mut self, note: Note) {
        if self.scope.region != Region::Observer {
            self.note(note);
        }
    }

    pub(super) fn note_conversion(&mut self, value: &Expr, target: Target) {
        if value.ty == self.names.basic.int {
            self.note(Note::Conversion(value.clone(), target));
        }
    }

    /// Notes a value whose sketch leaves a fraction open, now that it gets its default type.
    pub(super) fn defaulted(&mut self, sketch: &Sketch, span: Span) -> Option<TypeId> {
        let ty = self.default_type(sketch)?;
        if sketch.has_fraction() {
            self.note(Note::UntypedFraction(span, ty));
        }
        Some(ty)
    }

    /// Notes the value, if any, of an expression that stands as a statement.
    pub(super) fn note_dropped(&mut self, written: &ast::Expr, statement: &StatementKind) {
        use ast::ExprKind::{Attempt, Call, If, Match, Method};
        let (ty, actions) = match statement {
            StatementKind::Call(function, _) => {
                let signature = self.functions.instances[function.0].signature.as_ref();
                (
                    signature.and_then(|it| it.result),
                    Actions::of_call(*function),
                )
            }
            StatementKind::Expr(value) => match written.kind {
                Call(..) | Method(..) | If(_) | Match(_) | Attempt(_) => {
                    (Some(value.ty), Actions::of(value))
                }
                _ => (Some(value.ty), Actions::default()),
            },
            _ => return,
        };
        if let Some(ty) = ty {
            self.note(Note::Dropped(Dropped {
                span: written.span,
                ty,
                actions,
            }));
        }
    }
}
