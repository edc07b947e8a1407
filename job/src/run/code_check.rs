//! Checks the machine code and the constants of a run. Both sides and both lanes share them, so no comparison finds their damage.
//!
//! These functions do nothing before [`start`], and on other systems than Linux.

use pasc_console::exit::{self, Code, Failed};
use pasc_console::report::say;
use pasc_host::code::{Checker, Finding};
use std::io;
use std::sync::{Once, OnceLock};
use std::thread;

const STACK_BYTES: usize = 256 << 10;

static CHECKER: OnceLock<Checker> = OnceLock::new();

/// Takes the checksums. A thread then checks them, even while the run waits or is in a long handler, and ends the process on damage.
pub fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        if let Err(error) = watch() {
            warn(&error);
        }
    });
}

/// Ends the process if its file was damaged before it started. Call this first.
pub fn refuse_damaged_binary() {
    match pasc_host::code::damage_before_start() {
        Ok(None) => {}
        Ok(Some(damage)) => exit::trap(&format!("corruption detected: {damage}")),
        Err(error) => warn(&error),
    }
}

fn warn(error: &io::Error) {
    let reason = pasc_traces::reason(error);
    say(format!(
        "warning: cannot check the machine code for flipped bits: {reason}"
    ));
}

fn watch() -> io::Result<()> {
    let Some(checker) = Checker::start()? else {
        return Ok(());
    };
    let checker = CHECKER.get_or_init(|| checker);
    let rest = |time| {
        thread::sleep(time);
        true
    };
    let repeat = move || {
        if let Err(finding) = checker.watch(&|| (), rest) {
            exit::abort(&failure(finding));
        }
    };
    thread::Builder::new()
        .stack_size(STACK_BYTES)
        .spawn(repeat)
        .map(drop)
}

/// Takes the checksums of the pages that the system has loaded since.
pub(crate) fn add_new() -> Result<(), Failed> {
    let added = CHECKER.get().map_or(Ok(()), Checker::add_new);
    added.map_err(failure)
}

pub fn check() -> Result<(), Failed> {
    let checked = CHECKER.get().map_or(Ok(()), |it| it.check(&|| ()));
    checked.map_err(failure)
}

fn failure(finding: Finding) -> Failed {
    match finding {
        Finding::Changed(change) => Failed::new(
            Code::Trap,
            format!(
                "corruption detected: {change}, so all results so far are doubtful\n   = the system may keep the damaged page in its cache; reinstall that file or reboot, and then run this again"
            ),
        ),
        Finding::Unreadable(error) => Failed::io(format!(
            "the check of the machine code has failed, so all results so far are doubtful: {error}"
        )),
    }
}
