//! The state that a job carries from one run to the next.
//!
//! The new state is committed after all results, so a run counts completely or not at all.

pub mod format;

use crate::feed::{Feed, Reading};
use crate::identity::Origin;
use crate::job::previous;
use format::{CountedFile, Flaw, Header};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::quoted;
use pasc_host::guard::Damaged;
use pasc_traces::{json, shown};
use pasc_vm::record::stream::Image;
use std::convert::Infallible;
use std::fs::File;
use std::path::{Path, PathBuf};

pub(crate) const DAMAGED: Damaged = Damaged("the saved state");

/// Where a run finds its state, and where it puts the new one.
#[derive(PartialEq)]
pub struct Places {
    pub old: PathBuf,
    pub new: PathBuf,
    /// Whether the user has asked for an empty state.
    pub starts_empty: bool,
}

/// What one side knows of the state that its run continues.
pub struct Carried {
    pub(crate) places: Places,
    pub(crate) old: Header,
    /// The new header, before the run has added to it.
    pub(crate) next: Header,
    /// The files that each input is to add.
    pub(crate) expected: Vec<Vec<CountedFile>>,
    /// The indices of the variables that start from their initial values.
    pub(crate) table_variables: Vec<usize>,
}

pub(crate) fn still_changing(path: &Path) -> Failed {
    Failed::file(
        shown(path, "stdin"),
        "the file changed while it was read; run the job again once it is complete",
    )
}

/// Reads a whole state, for a tool.
pub fn read(path: &Path) -> Result<(Header, Image), Failed> {
    let read = || {
        let mut file = File::open(path)?;
        let header = format::read_header(&mut file)?;
        let image = format::read_image(&mut file, &header)?;
        Ok((header, image))
    };
    // A flipped bit must not make anybody give up a sound file.
    read().map_err(|flaw| match read() {
        Ok(_) => DAMAGED.into(),
        Err(_) => refusal(path, flaw),
    })
}

pub(crate) fn replaced(path: &Path) -> Failed {
    Failed::file(
        path.display(),
        "the state was replaced during this run; run the job again",
    )
}

pub(crate) fn way_back(path: &Path) -> String {
    let [state, previous] = [path, &previous(path)].map(|path| quoted(&path.to_string_lossy()));
    format!(
        "restore it from a backup, or go back one run with `cp {previous} {state}`; then run the job on the files since"
    )
}

pub(crate) fn refusal(path: &Path, flaw: Flaw) -> Failed {
    let problem = match flaw {
        Flaw::Unreadable(error) => return Failed::read(path.display(), &error),
        Flaw::Foreign => "this is not the state of a job; give `state` another name".to_owned(),
        Flaw::Newer => "a newer version of pasc has written this state; use that version".to_owned(),
        Flaw::Damaged if previous(path).exists() => {
            format!("the state is damaged\n   = keep a copy, and {}", way_back(path))
        }
        Flaw::Damaged => {
            "the state is damaged\n   = restore it from a backup, or move it away and run the job on all files with `--new-state`".to_owned()
        }
    };
    Failed::new(Code::Io, format!("{}: {problem}", path.display()))
}

impl Carried {
    /// The header with the files that the feed has read, which must be those that the survey saw. The caller adds the machine's part.
    pub(crate) fn header_after(&self, feed: &Feed, reading: &Reading) -> Result<Header, Failed> {
        let mut header = self.next.clone();
        for (input, expected) in self.expected.iter().enumerate() {
            let read = feed.finished_files(input);
            for (index, file) in expected.iter().enumerate() {
                let found = read.get(index).ok_or(Damaged("an input"))?;
                if found.digest.is_none_or(|it| json::hex(&it) != file.sha256) {
                    return Err(still_changing(&reading.sources[input].files[index]));
                }
            }
        }
        let ledger = feed.ledger();
        for seen in &ledger.files[header.files.len()..] {
            let Origin::ThisRun(input, index) = seen.origin else {
                return Err(Damaged("an input").into());
            };
            header.files.push(CountedFile {
                records: seen.learned.entries,
                ..self.expected[input][index].clone()
            });
        }
        for (file, seen) in header.files.iter_mut().zip(&ledger.files) {
            file.learned = (seen.learned.rows > 0).then(|| seen.learned.clone());
        }
        let (mut count, mut crc) = (0, crc32fast::Hasher::new());
        let Ok(()) = ledger.entries.each_sorted(|piece| {
            count += piece.len() as u64;
            crc.update(piece.as_flattened());
            Ok::<_, Infallible>(())
        });
        let setup = header.setup.get_or_insert_default();
        setup.entries = (count, crc.finalize());
        setup.shapes = feed.shapes.clone().unwrap_or_default();
        Ok(header)
    }

    /// Whether the last run may have had another program.
    pub fn has_new_program(&self) -> bool {
        let [old, next] = [&self.old, &self.next].map(|it| it.setup.as_ref().map(|it| it.program));
        old != next
    }
}
