//! Limits that fit a job. The defaults keep one message from stalling a server, but a report has to visit the whole state.

use crate::describe::plan::Plan;
use crate::run::machine::Process;
use pasc_console::report::grouped;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_vm::error::ErrorCode;
use pasc_vm::limits::Limits;

/// What each word of the state adds to a limit: enough to sort all values, and to send each one.
const PER_WORD: [(&str, u64); 3] = [
    ("instructions", 1000),
    ("temporary_words", 32),
    ("message_bytes", 16),
];

/// The limits for a handler that may visit the whole state of a process.
pub fn grown(plan: &Plan, process: usize, machine: &mut Process) -> Limits {
    let words = machine.words().len() as u64;
    let grows = |name: &str| plan.fixed_limits.iter().all(|fixed| fixed != name);
    let mut limits = plan.subjects[process].options.limits;
    for (name, per_word) in PER_WORD.into_iter().filter(|(name, _)| grows(name)) {
        let value = limits.get(name).unwrap_or(0) + per_word * words;
        raise(&mut limits, name, value);
    }
    // This may pass the highest value that a user can set, which is meant for servers.
    if grows("outputs") {
        limits.outputs += words;
    }
    limits
}

/// Raises a limit to a value, or as far as it goes.
pub(crate) fn raise(limits: &mut Limits, name: &str, value: u64) {
    if let Some((_, _, highest, _)) = Limits::TABLE.iter().find(|(known, ..)| *known == name)
        && limits.get(name) < Some(value)
    {
        // The name is known, and the value is within its range.
        let _ = limits.set(name, value.min(*highest));
    }
}

/// For the error of a limit: a hint with its value and its setting.
pub(crate) fn hint(code: ErrorCode, limits: &Limits) -> Option<Phrase> {
    let name = match code {
        ErrorCode::OutOfFuel => "instructions",
        ErrorCode::ArenaFull => "temporary_words",
        ErrorCode::StateFull => "state_words",
        ErrorCode::MessageTooLarge => "message_bytes",
        ErrorCode::TooManyOutputs => "outputs",
        ErrorCode::CallDepth => "call_depth",
        _ => return None,
    };
    let value = grouped(limits.get(name)?);
    Some(phrase!(
        "the limit is {value}; {} changes it",
        setting("limit", format!("{name}=NUMBER"))
    ))
}
