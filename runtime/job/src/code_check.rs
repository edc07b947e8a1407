//! Checks the machine code and the constants of a run. Both sides and both lanes share them, so no comparison finds their damage.
//!
//! These functions do nothing before [`start`], and on other systems than Linux.

use pasc_console::exit::{self, Code, Failed};
use pasc_console::report::say;
use pasc_host::code::Pages;
use std::io;
use std::sync::{Mutex, Once, PoisonError};
use std::thread;
use std::time::Duration;

const PERIOD: Duration = Duration::from_secs(2);
const STACK_BYTES: usize = 256 << 10;

static PAGES: Mutex<Option<Pages>> = Mutex::new(None);

/// Takes the checksums. A thread then checks them, even while the run waits or is in a long handler, and ends the process on damage.
pub fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        if cfg!(target_os = "linux")
            && let Err(error) = watch()
        {
            warn(&error);
        }
    });
}

fn watch() -> io::Result<()> {
    let mut pages = Pages::open()?;
    pages.add_new()?;
    *PAGES.lock().unwrap_or_else(PoisonError::into_inner) = Some(pages);
    let repeat = || loop {
        thread::sleep(PERIOD);
        if let Err(failed) = check() {
            exit::trap(&failed.text);
        }
    };
    thread::Builder::new()
        .stack_size(STACK_BYTES)
        .spawn(repeat)
        .map(drop)
}

/// Takes the checksums of the pages that the system has loaded since.
pub fn add_new() -> Result<(), Failed> {
    inspect(Pages::add_new)
}

pub fn check() -> Result<(), Failed> {
    inspect(|pages| pages.check(&|| ()))
}

fn inspect(find_damage: fn(&mut Pages) -> io::Result<Option<String>>) -> Result<(), Failed> {
    let mut pages = PAGES.lock().unwrap_or_else(PoisonError::into_inner);
    match pages.as_mut().map_or(Ok(None), find_damage) {
        Ok(None) => Ok(()),
        Ok(Some(damage)) => Err(Failed::new(
            Code::Trap,
            format!(
                "corruption detected: {damage}, so all results so far are doubtful\n   = the system may keep the damaged page in its cache; reinstall that file or reboot, and then run this again"
            ),
        )),
        Err(error) => Err(Failed::new(
            Code::Trap,
            format!(
                "the check of the machine code has failed, so all results so far are doubtful: {error}"
            ),
        )),
    }
}

fn warn(error: &io::Error) {
    say(format!(
        "warning: cannot check the machine code for flipped bits: {}",
        pasc_traces::reason(error)
    ));
}
