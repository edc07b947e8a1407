//! The calls that the clients of a simulated service make if the user gives no trace.

use crate::run::explore::{INPUTS_BEFORE_TRACE, subject};
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_run::explore::{Explorer, Scope, Walk};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use std::path::Path;

const INPUTS: usize = 300;

/// The calls do not depend on the seed of the run, so a replay file repeats them.
pub(super) fn calls(
    path: &Path,
    program: &Program,
    own: &str,
    params: &[(String, String)],
) -> Result<Vec<Vec<u8>>, Failed> {
    let mut params = params.to_vec();
    params.retain(|(name, _)| program.params.iter().any(|it| it.name == *name));
    let subject = subject(path, Some(own), &params)?;
    let scope = Scope {
        messages: pasc_core::service::routes(program),
        senders: Vec::new(),
        pauses: false,
        seed: 0,
    };
    if scope.messages.is_empty() {
        return Err(Failed::in_file(
            path,
            "it handles no message that a client can send",
        ));
    }
    let explorer = Explorer::search(&subject, &scope, INPUTS_BEFORE_TRACE)?;
    if let Some(it) = &explorer.violation {
        say(format!(
            "warning: the invariant \"{}\" can break without any fault; `pasc explore {}` shows how",
            it.invariant, subject.name
        ));
    }
    let frames = Walk::new(explorer, 0).take(INPUTS).map(|it| it.frame);
    // A service delivers its timers and its messages to `self` by itself.
    Ok(frames
        .filter(|it| Frame::parse(it).is_ok_and(|it| it.sender != own))
        .collect())
}
