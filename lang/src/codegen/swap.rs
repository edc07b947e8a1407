//! Swapping two parts of one variable: `let old = a[i]; a[i] = a[j]; a[j] = old`.
//!
//! The parts may be the same one, so `aliases` would not let either move. But taking both out and putting each into the
//! other's place is right even then.

use pasc_vm::instructions::Instruction;

use super::analysis::Part;
use super::code::Code;
use super::shapes::{is_place, key_reads};
use crate::typed::*;

impl Code<'_, '_> {
    /// Makes the code of three statements if they are a swap; whether they are.
    pub(super) fn swap(&mut self, statements: &[Statement; 3]) -> bool {
        use StatementKind::{Assign, Let};
        let [
            Let {
                local,
                value: first,
            },
            Assign {
                place: one,
                value: second,
            },
            Assign {
                place: other,
                value: old,
            },
        ] = statements.each_ref().map(|it| &it.kind)
        else {
            return false;
        };
        let is_unsettled = |step: &PathStep| match step {
            PathStep::Index { key, .. } => {
                key_reads(key, one.root) || key_reads(key, Root::Local(*local))
            }
            PathStep::Field { .. } => false,
        };
        let is_swap = matches!(old.kind, ExprKind::Local(it) if it == *local)
            && !self.body.locals[local.0].changeable
            && is_place(first, one.root, &one.path)
            && is_place(second, other.root, &other.path)
            && one.root == other.root
            && !one.path.is_empty()
            && !one.path.iter().chain(&other.path).any(is_unsettled);
        if !is_swap || !self.generator.optimises || self.module().types.is_plain(one.ty) {
            return false;
        }
        self.mark_changes(Part::Statement(&statements[1]));
        let (ty, span) = (one.ty, statements[0].span.to(statements[2].span));
        let places = [one, other].map(|place| self.place_address(place));
        let values = places.map(|at| self.detach(at.register, ty, None, span));
        for (at, value) in places.iter().zip(values.iter().rev()) {
            let (place, value) = (at.register, value.register);
            self.emit(Instruction::Adopt { place, value, ty }, span);
        }
        places
            .into_iter()
            .chain(values)
            .for_each(|it| self.release(it));
        // The old value is now where the second one was.
        self.let_statement(*local, second);
        true
    }
}
