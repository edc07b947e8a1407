//! Programs that need no second verification. The simulator restarts nodes thousands of times, and `pasc test` starts several
//! processes for each test, so both would spend most of their time on verifying. Real nodes add none, so they verify whatever they load.

use pasc_vm::Program;
use pasc_vm::verify::{Fault, Verified};
use std::sync::{PoisonError, RwLock};

/// They stay in memory for good.
const MAX_PROGRAMS: usize = 64;

static KNOWN: RwLock<Vec<Verified<'static>>> = RwLock::new(Vec::new());

/// Verifies a program once for all later calls of [`verify`].
pub fn add(program: &Program) {
    let mut known = KNOWN.write().unwrap_or_else(PoisonError::into_inner);
    if known.len() < MAX_PROGRAMS && known.iter().all(|it| it.program() != program) {
        known.extend(Verified::new(Box::leak(program.clone().into())));
    }
}

/// Verifies a program, unless an equal one is known.
pub fn verify(program: &Program) -> Result<Verified<'_>, Fault> {
    let known = KNOWN
        .read()
        .ok()
        .and_then(|known| known.iter().copied().find(|it| it.program() == program));
    known.map_or_else(|| Verified::new(program), Ok)
}
