//! Reads the books of a job without their lock. Another command can commit meanwhile, so the two sides may see different files.

use super::Places;
use crate::describe::job::history_of;
use crate::run::code_check;
use pasc_console::draft::hidden_name;
use pasc_console::exit::{Code, Failed};
use pasc_console::links::resolved;
use std::time::{Duration, SystemTime};

const ATTEMPTS: usize = 10;
const PAUSE: Duration = Duration::from_millis(20);

/// Tries again if a failure can come from another command's commit. `read` must print only once it has succeeded.
pub fn read_undisturbed<T>(
    places: &Places,
    mut read: impl FnMut() -> Result<T, Failed>,
) -> Result<T, Failed> {
    for _ in 0..ATTEMPTS {
        let before = last_changes(places);
        let failed = match read() {
            Ok(read) => return Ok(read),
            Err(failed) => failed,
        };
        // A commit replaces the results without touching the state or the history, but it holds the lock then.
        let may_be_locked = hidden_name(&resolved(&places.state)).exists();
        if last_changes(places) == before && !(failed.code == Code::Trap && may_be_locked) {
            return Err(failed);
        }
        code_check::check()?;
        std::thread::sleep(PAUSE);
    }
    let problem = "another command is changing it; try again once that has ended";
    Err(Failed::file(places.state.display(), problem))
}

/// When the state and the folders of its history were last written.
fn last_changes(places: &Places) -> [Option<(SystemTime, u64)>; 3] {
    let history = history_of(&places.state);
    [&places.state, &history.join("copies"), &history].map(|path| {
        let metadata = path.metadata().ok()?;
        Some((metadata.modified().ok()?, metadata.len()))
    })
}
