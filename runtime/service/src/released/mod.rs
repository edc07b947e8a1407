//! What only versions of earlier revisions need. `rules.rs` says which revision uses what.

mod schedule;

pub(crate) use schedule::Schedule;

use crate::protocol::{Decode, Encode, PascRan};
use crate::rules::place;
use crate::switch::Rule;
use crate::versions::earlier_versions;
use crate::{Error, Version};
use pasc_host::machine::Machine;
use pasc_vm::Program;
use pasc_vm::program::Debug;
use pasc_vm::timer::Setting;

/// Variables of the module of `f147907` that a dump leaves out.
pub(crate) const DROPPED_VARIABLES: [&str; 2] = ["pasc_failed", "pasc_mail_order"];

/// The place that `7fa589d` reports for a failed handler. It read the calls from the error's text, which has only the five innermost
/// and the five outermost. It also took any file whose name begins with `std.` for a part of the standard library.
pub(crate) fn place_among_shown_calls(debug: &Debug, failed: u32, calls: &[u32]) -> String {
    let hidden = 5..calls.len().saturating_sub(5);
    let shown = (0..calls.len())
        .filter(|it| !hidden.contains(it))
        .map(|it| {
            let mut place = place(debug, calls[it]);
            place.truncate(place.find(": ").unwrap_or(place.len()));
            place
        });
    let mut places = [place(debug, failed)].into_iter().chain(shown);
    places
        .find(|it| !it.starts_with("std."))
        .unwrap_or_else(|| place(debug, failed))
}

/// The body of a `PascRan` without its last field, `error`.
pub(crate) fn ran_without_error(ran: &PascRan) -> Vec<u8> {
    let mut body = ran.to_body();
    body.truncate(body.len() - size_of_val(&ran.error));
    body
}

/// The `PascAdvance` of `f147907` has two more fields after the time: the last attempt at a timer that failed.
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

/// Who decides on a switch that `f147907` has begun.
pub(crate) fn switch_rule(old: &Program, new: &Program) -> Rule {
    match old.schema() == new.schema() {
        true => Rule::Certain,
        false => Rule::Released,
    }
}

/// A state of `f147907` does not record which programs it has belonged to. This tells the machine, so that it recognises a rollback.
pub(crate) fn note_lineage(machine: &mut Machine, active: &Version) -> Result<(), Error> {
    let earlier = earlier_versions(machine)?;
    let oldest_first = earlier.iter().rev().chain([active]);
    machine.descend_from(&Vec::from_iter(oldest_first.map(|it| &it.program)));
    Ok(())
}
