//! Which commits must be synced before outputs leave: those that change a variable that is not volatile.
//!
//! A program with volatile variables marks these commits itself. Code writes [`MUST_SYNC`] before it changes
//! another variable, once in a row of statements.

use pasc_vm::abi::MUST_SYNC;
use pasc_vm::instructions::{Immediate, Instruction, StateOffset};
use pasc_vm::program::TimerId;

use super::analysis::Part;
use super::code::Code;
use crate::source::Span;
use crate::typed::walk;
use crate::typed::*;

impl Code<'_, '_> {
    /// Marks the commit if a part of the body changes more than volatile variables. What functions change that it
    /// calls is their business.
    pub(super) fn mark_changes(&mut self, part: Part<'_>) {
        if self.is_marked || !self.generator.marks {
            return;
        }
        let mut lasting = Lasting {
            module: self.module(),
            changed: false,
        };
        let span = match part {
            Part::Statement(statement) => {
                walk::head(&mut lasting, statement);
                statement.span
            }
            Part::Value(value) => {
                walk::expr(&mut lasting, value);
                value.span
            }
        };
        if lasting.changed {
            self.mark_commit(span);
        }
    }

    /// Marks the commit. What comes to another place of the code by a jump may not have been here.
    pub(super) fn mark_commit(&mut self, span: Span) {
        if self.generator.marks {
            let one = self.take();
            let (dst, value) = (one.register, Immediate(1));
            self.emit(Instruction::Const { dst, value }, span);
            let to = StateOffset(MUST_SYNC);
            self.emit(Instruction::StoreState { src: dst, to }, span);
            self.release(one);
            self.is_marked = true;
        }
    }
}

/// Looks for changes that must last.
struct Lasting<'m> {
    module: &'m Module,
    changed: bool,
}

impl walk::Visitor for Lasting<'_> {
    fn place(&mut self, place: &Place) {
        if let Root::State(state) = place.root {
            self.changed |= !self.module.state[state.0].volatile;
        }
    }

    fn timer(&mut self, timer: TimerId) {
        let variable = self.module.timers[timer.0 as usize].variable;
        self.changed |= !self.module.state[variable.0].volatile;
    }
}
