//! Begins and ends bodies, and keeps what lints need of each.

use super::checker::Checker;
use super::scope::{Region, Scope};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Code};
use crate::typed::*;

impl Checker<'_> {
    /// Replaces the current scope with an empty one. Constants and failed steps of tests are never finished, so their notes are kept here.
    pub(super) fn begin_scope(&mut self, region: Region) {
        let scope = std::mem::replace(&mut self.scope, Scope::new(region));
        if !scope.notes.is_empty() {
            let body = AnnotatedBody {
                is_library: false,
                is_finished: false,
                ..self.annotated(scope, None, Span::default())
            };
            self.bodies.push(body);
        }
    }

    /// Ends the current scope with a body that is one value.
    pub(super) fn finish_value(&mut self, value: Option<Expr>) -> Option<Body> {
        let span = value.as_ref().map_or(Span::default(), |value| value.span);
        let block = value.map(|value| Block::with_value(Vec::new(), value));
        self.finish(block, span)
    }

    /// Ends the current scope with this body.
    pub(super) fn finish(&mut self, mut block: Option<Block>, span: Span) -> Option<Body> {
        let region = self.scope.region;
        if let (Some(block), Region::Handler | Region::Alone) = (&mut block, region) {
            block.statements.splice(..0, self.reach(span));
        }
        let mut scope = std::mem::replace(&mut self.scope, Scope::new(region));
        self.functions.calls.append(&mut scope.calls);
        let too_many = scope.too_many;
        let unstable = std::mem::take(&mut scope.unstable);
        let locals = scope.locals.iter().map(|local| Local {
            name: local.name.clone(),
            changeable: local.changeable,
            parts_only: local.parts_only,
        });
        let locals = locals.collect();
        let annotated = self.annotated(scope, block.clone(), span);
        let is_complete = annotated.is_complete();
        self.bodies.push(annotated);
        if let Some(name) = too_many {
            let message = format!("more than {MAX_REGISTERS} variables are in scope here");
            return self.reject(
                Diagnostic::new(&codes::TOO_MANY_REGISTERS, name, message).hint(
                    "declare variables in the block that uses them, or group them in records",
                ),
            );
        }
        is_complete.then_some(Body {
            locals,
            block: block?,
            unstable,
            span,
        })
    }

    fn annotated(&self, scope: Scope, block: Option<Block>, span: Span) -> AnnotatedBody {
        let unused = scope.passed.into_iter().filter(|passed| !passed.used);
        AnnotatedBody {
            span,
            function: self.functions.current,
            is_library: self.is_in_library(),
            is_observer: scope.region == Region::Observer,
            is_finished: scope.too_many.is_none(),
            code: match (block, scope.remains) {
                (Some(block), _) => Code::Whole(block),
                (None, Some(remains)) => Code::Remains(remains),
                (None, None) => Code::Missing,
            },
            locals: scope.locals,
            unused_functions: unused
                .map(|passed| (passed.name.text, passed.name.span))
                .collect(),
            alias_uses: scope.alias_uses,
            added_keys: scope.added_keys,
            rejected: scope.rejected,
            notes: scope.notes,
            trial_instances: None,
        }
    }
}
