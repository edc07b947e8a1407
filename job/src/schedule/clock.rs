//! Finds the handlers that depend on the time.

use pasc_vm::Program;
use pasc_vm::instructions::Instruction;
use pasc_vm::program::{Handler, HandlerKind, Region};
use std::collections::{BTreeMap, BTreeSet};

/// The kinds of input whose handlers or guards can read `now`, directly or in a function.
pub(crate) fn readers(program: &Program) -> Vec<HandlerKind> {
    let code = BTreeMap::from_iter(program.instructions().filter(|(_, instruction)| {
        matches!(
            instruction,
            Instruction::Now { .. } | Instruction::Call { .. }
        )
    }));
    let reads_now = |handler: &&Handler| {
        let mut regions: Vec<Region> = handler.guard.into_iter().chain([handler.body]).collect();
        let mut called = BTreeSet::new();
        while let Some(region) = regions.pop() {
            for (_, instruction) in code.range(region.start.0..region.end.0) {
                let Instruction::Call { to, .. } = instruction else {
                    return true;
                };
                if called.insert(to.0) {
                    regions.extend(program.function_at(*to).map(|function| function.region));
                }
            }
        }
        false
    };
    let handlers = program.handlers.iter().filter(reads_now);
    handlers.map(|handler| handler.kind).collect()
}

pub(super) fn depends_on_time(program: &Program) -> bool {
    !program.timers.is_empty() || !readers(program).is_empty()
}
