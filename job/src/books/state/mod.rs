//! The state that a job carries from one run to the next, and its [history](super::history).
//!
//! The new state is committed after all results, so a run counts completely or not at all.

mod carried;
pub(crate) mod commit;
pub mod format;
pub(crate) mod places;
pub(crate) mod saved;
mod unlocked;

pub use carried::Carried;
pub use places::Places;
pub use unlocked::read_undisturbed;

use crate::books::history::History;
use crate::describe::job::history_of;
use crate::run::apply;
use format::{Flaw, Header};
use pasc_console::draft::Draft;
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_host::guard::Damaged;
use pasc_traces::shown;
use pasc_vm::record::stream::Image;
use saved::Saved;
use std::fs::File;
use std::path::Path;

pub(crate) const DAMAGED: Damaged = Damaged("the saved state");

/// Reads the state of a job, and checks that it is the last one in its history. Only a command with the lock can add to that.
pub(crate) fn open(
    places: &[Places; 2],
    lock: Option<&Draft>,
) -> Result<([History; 2], Saved), Failed> {
    if lock.is_none() {
        return read_undisturbed(&places[0], || read_books(places, false));
    }
    let (histories, saved) = read_books(places, true)?;
    apply(Vec::new(), |side| Ok(histories[side].finish_interrupted()))?;
    Ok((histories, saved))
}

fn read_books(places: &[Places; 2], may_write: bool) -> Result<([History; 2], Saved), Failed> {
    let mut histories = twice_with_files(DAMAGED.0, |side| History::list(&places[side]))?;
    let [exists, _] = twice_with_files(DAMAGED.0, |side| histories[side].find_state())?;
    let mut saved = Saved::default();
    if exists {
        pasc_traces::inputs::note(&places[0].old);
        saved = Saved::read(
            |side| File::open(&places[side].old),
            |flaw| refusal(&places[0].old, flaw, &places[0].history_command("rebuild")),
        )?;
    }

    twice_with_files(DAMAGED.0, |side| {
        histories[side].follow(&saved.headers[side], may_write)
    })?;

    Ok((histories, saved))
}

pub(crate) fn still_changing(path: &Path) -> Failed {
    Failed::file(
        shown(path, "stdin"),
        "the file changed while it was read; run the job again once it is complete",
    )
}

/// Reads a whole state, for a tool.
pub fn read(path: &Path) -> Result<(Header, Option<Image>), Failed> {
    let read = || {
        let mut file = File::open(path)?;
        let header = format::read_header(&mut file)?;
        format::read_entries(&mut file, &header, |_| ())?;
        let image = format::read_image(&mut file, &header)?;
        Ok((header, image))
    };
    // A flipped bit must not make anybody give up a sound file.
    read().map_err(|flaw| match read() {
        Ok(_) => DAMAGED.into(),
        Err(_) => refusal(path, flaw, "`pasc history rebuild`"),
    })
}

pub(crate) fn refusal(path: &Path, flaw: Flaw, rebuild: &str) -> Failed {
    let problem = match flaw {
        Flaw::Unreadable(error) => return Failed::read(path.display(), &error),
        Flaw::Damaged | Flaw::Foreign if history_of(path).is_dir() => {
            format!("the state is damaged\n   = {rebuild} builds it again from the history")
        }
        Flaw::Foreign => "this is not the state of a job; give `state` another name".to_owned(),
        Flaw::Newer => "a newer version of pasc has written this state; use that version".to_owned(),
        Flaw::Damaged if places::previous(path).exists() => {
            format!("the state is damaged\n   = keep a copy, and {}", places::way_back(path))
        }
        Flaw::Damaged => {
            "the state is damaged\n   = restore it from a backup, or move it away and run the job on all files with `--new-state`".to_owned()
        }
    };
    Failed::new(Code::Io, format!("{}: {problem}", path.display()))
}
