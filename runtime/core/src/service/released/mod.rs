//! Runs a service's stored version of an earlier revision, as a directory or a backup of an earlier release holds it.
//!
//! A member executes its log under the rules of that version until the next switch. `rules.rs` says which revision uses what.

mod forms;
mod schedule;

pub use forms::RecordForms;
pub(crate) use forms::tells_form;
pub(crate) use schedule::Schedule;

use crate::service::protocol::{Decode, Encode, PascRan};
use pasc_host::machine::Machine;
use pasc_host::version::Version;
use pasc_vm::Program;
use pasc_vm::timer::Setting;

/// Variables of the module of 0.1.0-d that a dump leaves out.
pub(crate) const DROPPED_VARIABLES: [&str; 2] = ["pasc_failed", "pasc_mail_order"];

/// The place that 0.1.1 reports for a failed handler. It read the calls from the error's text, which has only the five innermost
/// and the five outermost. It also took any file whose name begins with `std.` for a part of the standard library.
pub(crate) fn place_among_shown_calls(
    place: impl Fn(u32) -> String,
    failed: u32,
    calls: &[u32],
) -> String {
    let hidden = 5..calls.len().saturating_sub(5);
    let shown = (0..calls.len())
        .filter(|it| !hidden.contains(it))
        .map(|it| {
            let mut text = place(calls[it]);
            text.truncate(text.find(": ").unwrap_or(text.len()));
            text
        });
    let mut places = [place(failed)].into_iter().chain(shown);
    places
        .find(|it| !it.starts_with("std."))
        .unwrap_or_else(|| place(failed))
}

/// The body of a `PascRan` without its last field, `error`.
pub(crate) fn ran_without_error(ran: &PascRan) -> Vec<u8> {
    let mut body = ran.to_body();
    body.truncate(body.len() - size_of_val(&ran.error));
    body
}

/// The `PascAdvance` of 0.1.0-d has two more fields after the time: the last attempt at a timer that failed.
pub(crate) fn failed_attempt(advance: &[u8]) -> Setting {
    let field = |index: usize| {
        advance
            .get(8 * index..)
            .and_then(u64::from_body)
            .unwrap_or(0)
    };
    Setting {
        deadline: field(1),
        generation: field(2),
    }
}

/// Whether a switch that 0.1.0-d has begun needs no decision, because it converts nothing.
pub(crate) fn is_certain_switch(old: &Program, new: &Program) -> bool {
    old.schema() == new.schema()
}

/// A state of 0.1.0-d does not record which programs it has belonged to. This tells the machine, so that it recognises a rollback.
/// `earlier` has the latest version first.
pub(crate) fn note_lineage(machine: &mut Machine, active: &Version, earlier: &[Version]) {
    let oldest_first = earlier.iter().rev().chain([active]);
    machine.descend_from(&Vec::from_iter(oldest_first.map(|it| &it.program)));
}
