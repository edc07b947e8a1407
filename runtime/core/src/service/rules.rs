//! Everything in this crate that decides what a replica stores or answers, and that a later release might want to change.
//!
//! All replicas are equal word for word, even while their nodes run different releases. So a change to the handlers that this crate
//! runs, to their cost in fuel, to a stored text or to the layout of memory must take effect at one slot of the log. To make one:
//!
//! 1. Add a [`Revision`], and make it the latest.
//! 2. Add a field to [`Rules`], or turn a constant of this file into one. Earlier revisions keep the old value.
//! 3. Move the code that only earlier revisions need to `released/`.
//!
//! A member offers its program with the latest revision, which is part of the version's id. The leader starts a switch once all
//! members offer the same id. Until then, and whenever it replays earlier slots, a member follows the active version's revision.
//! A release refuses a version whose revision it does not know.
//!
//! A change inside the `.pasc` module needs no revision, because the module is part of the program, and so of the version.

use crate::service::released;
use pasc_host::revision::Revision;
use pasc_vm::error::ErrorCode;
use pasc_vm::process::Described;
use pasc_vm::program::Debug;

/// What differs between revisions.
#[derive(Clone, Copy)]
pub(crate) struct Rules {
    /// Whether the host runs a whole batch of calls. Otherwise, the module asks for each call.
    pub(crate) runs_batches: bool,
    /// The fuel for each kind of work in one slot. Work beyond it waits for a later slot.
    pub(crate) fuel_budget: u64,
    pub(crate) reclaims_memory: bool,
    /// Whether timers follow `schedule.rs`, and not `released/schedule.rs`.
    pub(crate) retries_timers_in_rounds: bool,
    /// Whether the log decides on a switch to such a version, and its module hears of the versions before it.
    pub(crate) commits_switches: bool,
    /// Picks the place that a failed handler reports, given the source offsets of the failed instruction and of the calls to it.
    failure_place: fn(&Debug, u32, &[u32]) -> String,
    /// Whether `PascRan` has the field `error`.
    pub(crate) reports_error_codes: bool,
    /// Whether a switch to such a version is aborted if its migrations break an invariant. `Version::executable` selects its other guards.
    pub(crate) checks_invariants: bool,
    /// Whether such a version answers with decimals and dates in the form of the version before it; see `released/forms.rs`.
    pub(crate) inherits_forms: bool,
}

const LATEST: Rules = Rules {
    runs_batches: true,
    fuel_budget: 10_000_000,
    reclaims_memory: true,
    retries_timers_in_rounds: true,
    commits_switches: true,
    failure_place: place_in_own_code,
    reports_error_codes: true,
    checks_invariants: true,
    inherits_forms: true,
};

impl Rules {
    pub(crate) const fn of(revision: Revision) -> Rules {
        match revision {
            Revision::InheritedForms => LATEST,
            Revision::GuardedDeploys => Rules {
                inherits_forms: false,
                ..Rules::of(Revision::InheritedForms)
            },
            Revision::ErrorCodes => Rules {
                checks_invariants: false,
                ..Rules::of(Revision::GuardedDeploys)
            },
            Revision::Batches => Rules {
                failure_place: |debug, failed, calls| {
                    released::place_among_shown_calls(|it| place(debug, it), failed, calls)
                },
                reports_error_codes: false,
                ..Rules::of(Revision::ErrorCodes)
            },
            Revision::SingleCalls => Rules {
                runs_batches: false,
                fuel_budget: u64::MAX,
                reclaims_memory: false,
                retries_timers_in_rounds: false,
                commits_switches: false,
                failure_place: |debug, failed, _| place(debug, failed),
                ..Rules::of(Revision::Batches)
            },
        }
    }

    pub(crate) fn failure(&self, described: &Described, debug: &Debug) -> HandlerFailure {
        let Described { error, offsets, .. } = described;
        let (failed, calls) = offsets.split_first().unwrap_or((&0, &[]));
        let cause = match (error.code, &error.values[..]) {
            (ErrorCode::Assertion, [message]) => message,
            (code, _) => stored_cause(code),
        };
        HandlerFailure {
            code: error.code,
            place: (self.failure_place)(debug, *failed, calls),
            cause: cause.to_owned(),
        }
    }
}

/// The body of the answer to a call that has just failed on this machine, for the simulator's model.
pub fn failure_answer(machine: &pasc_host::machine::Machine) -> Vec<u8> {
    let answer = |it| LATEST.failure(it, &machine.program().debug).answer();
    machine.last_error(0).map(answer).unwrap_or_default()
}

/// The module gets the answers that it must keep for idempotency keys once they take this much.
pub(crate) const MAX_KEPT_BYTES: usize = 1 << 20;
/// Less free memory than this is reclaimed only if the state is full.
pub(crate) const MIN_RECLAIMED_WORDS: u64 = 8 << 10;
/// How many timers fire in one slot. The others wait for the next slot.
pub(crate) const MAX_TIMERS: usize = 1_000;
/// The first and the longest pause before a failed timer is tried again.
pub(crate) const RETRY_MICROS: [u64; 2] = [100_000, 10_000_000];
/// A failed retry delays the next one by `RETRY_COST_MICROS`, and by a further microsecond for this much fuel that it has wasted.
pub(crate) const FUEL_PER_MICRO: u64 = 20;
pub(crate) const RETRY_COST_MICROS: u64 = 100;
/// Retries may start this far behind their schedule, so that several cheap ones share a slot.
pub(crate) const RETRY_BURST_MICROS: u64 = 20_000;
/// If two timers of one declaration fail in a row and each wastes this much fuel, first attempts are delayed too.
pub(crate) const COSTLY_FUEL: u64 = 1_000_000;
/// The state remembers this many earlier versions even if it needs none of their messages. A front may still get answers from them.
pub(crate) const RECENT_VERSIONS: usize = 3;
/// During a switch, an invariant gets the limits of a handler, and this much more for each word of the state.
pub(crate) const INVARIANT_INSTRUCTIONS_PER_WORD: u64 = 100;
pub(crate) const INVARIANT_WORDS_PER_WORD: u64 = 32;
/// If it needs more than this, the state is rebuilt, so that a job does the check.
pub(crate) const INVARIANT_INSTRUCTIONS_IN_PLACE: u64 = 2_000_000;

/// A runtime error in a handler of the program.
pub(crate) struct HandlerFailure {
    pub(crate) code: ErrorCode,
    place: String,
    cause: String,
}

impl HandlerFailure {
    /// The body of the answer, which the module keeps if the call has an idempotency key.
    pub(crate) fn answer(&self) -> Vec<u8> {
        format!("{}\n{}\n{}", self.code.code(), self.place, self.cause).into_bytes()
    }

    /// What the state remembers about a timer whose handler has failed.
    pub(crate) fn timer_reason(&self) -> String {
        format!("keeps failing with {} at {}", self.code.code(), self.place)
    }
}

/// What the state remembers about a timer whose handler would send to a full receiver.
pub(crate) fn full_timer_reason(receiver: &str) -> String {
    format!("waits until `{receiver}` has room for a message")
}

pub(crate) const UNHANDLED_TIMER_REASON: &str = "is due, but no handler takes it";

/// The machine has the same texts for people. These are stored, so rewording the machine's must not change them.
fn stored_cause(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::Overflow => "integer overflow",
        ErrorCode::DivisionByZero => "division by zero",
        ErrorCode::MissingKey => "key not found in map",
        ErrorCode::OutOfFuel => "the limit `instructions` was reached",
        ErrorCode::ArenaFull => "the limit `temporary_words` was reached",
        ErrorCode::StateFull => "the limit `state_words` was reached",
        ErrorCode::MessageTooLarge => "the limit `message_bytes` was reached",
        ErrorCode::TooManyOutputs => "the limit `outputs` was reached",
        ErrorCode::BadAddress => "invalid address: an address must have 1 to 63 bytes",
        ErrorCode::OutOfMemory => "the host is out of memory",
        ErrorCode::IndexOutOfRange => "index out of range",
        ErrorCode::BadBound => "`random(n)` needs a positive n",
        ErrorCode::BadDelay => "a timer delay cannot be negative",
        ErrorCode::CallDepth => "the limit `call_depth` was reached",
        ErrorCode::BadArgument => "argument out of range",
        ErrorCode::DoesNotFit => "the value does not fit into this many bytes",
        ErrorCode::NotText => "the bytes are not valid UTF-8, or the index is inside a character",
        ErrorCode::Assertion => "assertion failed",
        ErrorCode::NotANumber => "the result is not a number",
    }
}

fn place(debug: &Debug, offset: u32) -> String {
    let (line, column) = debug.line_and_column(offset);
    format!("{}:{line}:{column}", debug.file_at(offset))
}

/// For an error inside the standard library, the place of the call that has led there.
fn place_in_own_code(debug: &Debug, failed: u32, calls: &[u32]) -> String {
    let mut offsets = [failed].into_iter().chain(calls.iter().copied());
    place(
        debug,
        offsets
            .find(|it| !debug.is_library_at(*it))
            .unwrap_or(failed),
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
    use super::*;
    use pasc_host::config::ModeName;
    use pasc_host::machine::{End, Machine};
    use pasc_lang::SourceFile;
    use pasc_vm::process::{Batch, Input, Options};

    /// The answer to a call that fails inside the standard library, under each revision.
    fn answers(file: &str) -> [String; 3] {
        let text = "use std.date\nfn days() -> int { date.days_in_month(2000, 13) }\nstate { n: int = 0 }\non start { n = days() }\n";
        let program = pasc_lang::compile_once(&SourceFile::new(file, text), false).unwrap();
        let mut machine =
            Machine::start(ModeName::Plain, &program, &Options::reproducible("p")).unwrap();
        let start = pasc_vm::timer::start_input();
        let End::Failed(_) = machine.handle(Input::new(1, 0, &start), &mut Batch::default()) else {
            panic!("the handler must fail");
        };
        [
            Revision::SingleCalls,
            Revision::Batches,
            Revision::ErrorCodes,
        ]
        .map(|revision| {
            let failure =
                Rules::of(revision).failure(machine.last_error(0).unwrap(), &program.debug);
            String::from_utf8(failure.answer()).unwrap()
        })
    }

    #[test]
    fn each_revision_keeps_the_place_that_its_release_has_stored() {
        let [innermost, shown, own] = answers("shop.pasc");
        assert!(innermost.starts_with("R18\nstd.date:"), "{innermost}");
        assert_eq!(
            [&shown, &own],
            ["R18\nshop.pasc:2:20\nthere is no month 13"; 2]
        );

        let [innermost, shown, own] = answers("std.shop.pasc");
        assert_eq!(shown, innermost);
        assert!(own.contains("std.shop.pasc:2:20"), "{own}");

        let [_, shown, own] = answers("a: b.pasc");
        assert!(shown.starts_with("R18\na\n") && own.contains("a: b.pasc:2:20"));
    }
}
