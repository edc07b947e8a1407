//! Attempts: blocks whose changes are undone if they fail.
//!
//! The machine does all the undoing: of the state, the registers and, after `track`, the arena. Only the value that an
//! attempt fails with is written so that it stays.

use std::collections::BTreeSet;

use pasc_vm::Program;
use pasc_vm::instructions::{Count, Instruction};
use pasc_vm::natives::Native;
use pasc_vm::types::Type;

use super::code::Code;
use super::shapes::appends;
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn attempt(&mut self, attempt: &Attempt, span: Span) {
        // The only variable around the attempt that it does not list is the one for its value.
        let is_listed = |local: &LocalId| attempt.variables.iter().any(|it| it.0 == *local);
        let last = self.open.last().map(|open| open.local);
        let outcome = last.filter(|it| self.body.locals[it.0].changeable && !is_listed(it));
        let (failed, end) = (self.mark(), self.mark());
        let registers = Count(self.registers.end());
        let to = self.target(failed);
        self.emit(Instruction::Attempt { registers, to }, span);
        self.emit(Instruction::Track {}, span);
        let outer = std::mem::replace(&mut self.outcome, outcome);
        self.attempts += 1;
        self.block(&attempt.body);
        self.attempts -= 1;
        self.outcome = outer;
        self.emit(Instruction::Keep {}, span);
        self.jump(end, span);
        self.place_mark(failed);
        self.block(&attempt.otherwise);
        self.place_mark(end);
    }

    /// Control leaves all attempts but so many. What they changed stays.
    pub(super) fn leave_attempts(&mut self, remaining: usize, span: Span) {
        for _ in remaining..self.attempts {
            self.emit(Instruction::Keep {}, span);
        }
    }

    /// Writes a part of the value that the attempt fails with; whether the place is such a part.
    pub(super) fn assign_outcome(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        if self.outcome.map(Root::Local) != Some(place.root) || place.path.is_empty() {
            return false;
        }
        let (new, at) = (self.value(value), self.place_address(place));
        let (ty, place, value) = (place.ty, at.register, new.register);
        self.emit(Instruction::AssignKept { place, value, ty }, span);
        self.release(at);
        self.release(new);
        true
    }
}

/// Lets the machine append to shared slices in place inside attempts. Only a program that may do so gets the mark, because earlier
/// releases refuse it.
pub(super) fn mark_appends(module: &Module, program: &mut Program) {
    let sharing = [
        Native::ShareBytes,
        Native::ShareText,
        Native::ShareTrimmed,
        Native::ShareAsBytes,
    ];
    if !sharing.into_iter().any(|native| program.calls(native)) {
        return;
    }
    let mut search = AppendSearch {
        module,
        is_in_attempt: false,
        open: Vec::new(),
        found: false,
    };
    let handlers = module.handlers.iter().map(|handler| &handler.body);
    for body in handlers.chain(module.functions.iter().map(|function| &function.body)) {
        walk::block(&mut search, &body.block);
    }
    search.is_in_attempt = true;
    let mut seen = BTreeSet::new();
    while let Some(function) = search.open.pop() {
        if seen.insert(function) {
            walk::block(&mut search, &module.functions[function.0].body.block);
        }
    }
    if search.found {
        program.enable(pasc_vm::program::features::Feature::AppendsInAttempts);
    }
}

/// Looks for an append to a text or bytes that runs inside an attempt.
struct AppendSearch<'m> {
    module: &'m Module,
    is_in_attempt: bool,
    /// The functions that attempts call, and that are still to be searched.
    open: Vec<FunctionId>,
    found: bool,
}

impl Visitor for AppendSearch<'_> {
    fn statement(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Attempt(attempt) if !self.is_in_attempt => {
                self.is_in_attempt = true;
                walk::block(self, &attempt.body);
                self.is_in_attempt = false;
            }
            StatementKind::Update { operator, .. } if self.is_in_attempt => {
                self.found |= *operator == Arithmetic::Join;
            }
            StatementKind::Assign { place, value } | StatementKind::Put { place, value }
                if self.is_in_attempt =>
            {
                let is_string = matches!(
                    self.module.types.get(place.ty),
                    Some(Type::Text | Type::Bytes)
                );
                self.found |= is_string && appends(place, value);
            }
            _ => {}
        }
    }

    fn call(&mut self, function: FunctionId) {
        if self.is_in_attempt {
            self.open.push(function);
        }
    }
}
