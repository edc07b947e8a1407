//! The checks that follow the flow of control. They run last, because they need to know what each function changes.

use super::checker::Checker;
use super::disturbed_traversals::Traversal;
use super::dropped_values::{Actions, Dropped};
use super::flow::{Builder, Graph};
use super::origin::{Variable, variables};
use super::replaced_parts::{MatchedPart, matched_parts};
use super::scope::Scope;
use super::stale_copies::WriteBack;
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::typed::{Block, Function, FunctionId};

/// What those checks keep of a body.
#[derive(Debug)]
pub(super) struct BodyFlow {
    /// The function whose body it is.
    pub(super) function: Option<FunctionId>,
    pub(super) span: Span,
    pub(super) graph: Graph,
    dropped: Vec<Dropped>,
    debugged: Vec<(Span, Actions)>,
    /// Its `var` names from patterns.
    pub(super) parts: Vec<MatchedPart>,
    /// Its `var` variables, without the parameters.
    pub(super) variables: Vec<Variable>,
    pub(super) write_backs: Vec<WriteBack>,
    pub(super) traversals: Vec<Traversal>,
}

impl Checker<'_> {
    /// Keeps the flow of a body that was checked in `scope`. If it is not complete, what is missing may read any change.
    pub(super) fn note_flow(
        &mut self,
        block: &Block,
        span: Span,
        scope: &mut Scope,
        is_complete: bool,
    ) {
        let dropped = std::mem::take(&mut scope.dropped);
        self.warn_of_converted_variables(block, scope);
        let builder = Builder::new(block, scope);
        let is_library = self.names.module(&self.functions.module).is_library;
        let body = BodyFlow {
            function: self.functions.current.filter(|_| is_complete),
            parts: matched_parts(&builder, self.types()),
            variables: match self.functions.module == PRELUDE || !is_complete {
                true => Vec::new(),
                false => variables(self, &builder),
            },
            write_backs: if is_library {
                Vec::new()
            } else {
                self.write_backs(&builder)
            },
            traversals: if is_library {
                Vec::new()
            } else {
                self.traversals(&builder)
            },
            graph: builder.finish(),
            span,
            dropped,
            debugged: std::mem::take(&mut scope.debugged),
        };
        self.functions.bodies.push(body);
    }

    /// `functions` have their effects, and are `None` if one of them has an error.
    pub(super) fn check_flows(&mut self, functions: Option<&[Function]>) {
        let bodies = std::mem::take(&mut self.functions.bodies);
        self.check_replaced_parts(&bodies);
        self.warn_of_lost_changes(&bodies);
        self.warn_of_stale_copies(&bodies);
        self.warn_of_disturbed_traversals(&bodies);
        let Some(functions) = functions else { return };
        for body in &bodies {
            self.warn_of_unstored(body, functions);
            for (span, _) in body.debugged.iter().filter(|it| it.1.has_effect(functions)) {
                self.report(super::instrumentation::has_effect(*span));
            }
            for dropped in &body.dropped {
                self.warn_of_dropped(dropped, functions);
            }
        }
    }

    /// The name of a function, and whether it belongs to the prelude.
    pub(super) fn function_name_of(&self, function: FunctionId) -> (&str, bool) {
        let row = &self.names.functions[self.functions.instances[function.0].declared];
        (&row.declared.name.text, row.module == PRELUDE)
    }
}
