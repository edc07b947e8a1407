//! The small files of a data directory: one line of JSON, then a line with its CRC-32 in hexadecimal.
//!
//! Those that a node cannot do without are saved twice.

use super::files::Files;
use crate::error::{is_from_system, is_unreadable};
use crate::logbook::Logbook;
use crate::system::Level;
use crate::system::{Bell, LOST_JOB, Next, System, Task};
use pasc_host::disk::Disk;
use pasc_host::guard::{Damaged, twice};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Weak};
use std::time::Duration;

pub(crate) const IDENTITY: &str = "identity";
pub(crate) const CLOCK: &str = "clock";
pub(crate) const MANIFEST: &str = "manifest";
pub(crate) const OPTIONS: &str = "pasc-options";
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Note<T> {
    version: u32,
    #[serde(flatten)]
    content: T,
}

/// The files that hold a note, in the order in which they are written.
pub(crate) fn copies_of(name: &str) -> impl Iterator<Item = String> {
    let has_copy = ![CLOCK, OPTIONS].contains(&name);
    std::iter::once(name.to_owned()).chain(has_copy.then(|| format!("{name}-copy")))
}

/// Whether each file of a note has this content.
pub(crate) fn has_copies<T: DeserializeOwned + PartialEq>(
    files: &impl Disk,
    name: &str,
    content: &T,
) -> bool {
    copies_of(name)
        .all(|name| read_file(files, &name).is_ok_and(|found| found.as_ref() == Some(content)))
}

/// Checks that `content`, which was read from this note earlier, has not been damaged in memory since. A file that has become
/// unreadable proves nothing, so it counts as a match.
pub(crate) fn confirm<T: DeserializeOwned + PartialEq>(
    files: &impl Disk,
    name: &str,
    content: &T,
) -> Result<(), Damaged> {
    let may_match = |copy: String| match read_file(files, &copy) {
        Ok(found) => found.as_ref() == Some(content),
        Err(error) => is_from_system(&error),
    };
    match copies_of(name).any(may_match) {
        true => Ok(()),
        false => Err(Damaged("the content of the manifest or the identity")),
    }
}

/// Reads the first intact file of a note, or returns `None` if it has no files.
pub(crate) fn read<T: DeserializeOwned>(files: &impl Disk, name: &str) -> io::Result<Option<T>> {
    let mut result = Ok(None);
    for name in copies_of(name) {
        match read_file(files, &name) {
            Ok(Some(content)) => return Ok(Some(content)),
            other => result = result.and(other),
        }
    }
    result
}

pub(super) fn read_file<T: DeserializeOwned>(
    files: &impl Disk,
    name: &str,
) -> io::Result<Option<T>> {
    let bytes = match files.read(name) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        bytes => bytes?,
    };
    let Some(json) = checked(&bytes) else {
        return Err(io::Error::new(
            ErrorKind::InvalidData,
            "the file is damaged",
        ));
    };
    match serde_json::from_str(json) {
        Ok(Note {
            version: VERSION,
            content,
        }) => Ok(Some(content)),
        _ => Err(io::Error::other(
            "it was written by a later version of pasc",
        )),
    }
}

/// The JSON of a note, if its CRC is right.
fn checked(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(bytes).ok()?;
    let json = text.lines().next()?;
    let is_intact = text.trim_end().lines().eq(with_crc(json).lines());
    is_intact.then_some(json)
}

pub(super) fn write(files: &Files, name: &str, content: &impl Serialize) -> io::Result<()> {
    let text = encode(content)?;
    copies_of(name).try_for_each(|name| files.replace_checked(&name, text.as_bytes(), &is_intact))
}

pub(super) fn is_intact(file: &mut dyn io::Read) -> io::Result<bool> {
    let mut found = Vec::new();
    file.read_to_end(&mut found)?;
    Ok(checked(&found).is_some())
}

/// Runs twice, because a bit may flip before the text has its CRC.
pub(super) fn encode(content: &impl Serialize) -> io::Result<String> {
    let version = VERSION;
    let [text, _] = twice("a note", |_| {
        io::Result::Ok(with_crc(&serde_json::to_string(&Note {
            version,
            content,
        })?))
    })?;
    Ok(text)
}

fn with_crc(json: &str) -> String {
    format!("{json}\n{:08x}\n", crc32fast::hash(json.as_bytes()))
}

/// Compares a file with its copy in memory. If it is the copy that is damaged, the file replaces it.
fn needs_saving(files: &impl Disk, name: &str, copy: &mut Vec<u8>) -> bool {
    match files.read(name) {
        Ok(found) if checked(copy).is_none() => {
            *copy = found;
            false
        }
        Ok(found) => found != *copy,
        Err(error) => {
            (error.kind() == ErrorKind::NotFound || is_unreadable(&error))
                && checked(copy).is_some()
        }
    }
}

enum Chore {
    Save(&'static str, io::Result<String>),
    Check,
}

/// Saves notes in the background, so that the loop never waits for the disk. Dropping it waits for the last one.
pub struct Notes {
    queue: Sender<(Chore, Arc<()>)>,
    /// Each chore holds a clone until it is done.
    busy: Arc<()>,
    bell: Bell,
    job: Weak<()>,
    system: Arc<dyn System>,
}

struct Keeper {
    files: Files,
    log: Logbook,
    saved: BTreeMap<String, Vec<u8>>,
    chores: Receiver<(Chore, Arc<()>)>,
    life: Arc<()>,
}

impl Notes {
    pub(crate) fn start(files: Files, log: Logbook) -> io::Result<Notes> {
        let ((queue, chores), system) = (channel(), files.system().clone());
        let read = |name: String| files.read(&name).ok().map(|bytes| (name, bytes));
        let saved = [IDENTITY, CLOCK]
            .into_iter()
            .flat_map(copies_of)
            .filter_map(read)
            .collect();
        let mut keeper = Keeper {
            files,
            log,
            saved,
            chores,
            life: Arc::default(),
        };
        Ok(Notes {
            queue,
            busy: Arc::default(),
            job: Arc::downgrade(&keeper.life),
            bell: system.spawn(Task::Notes, Box::new(move || keeper.work()))?,
            system,
        })
    }

    pub(crate) fn save(&self, name: &'static str, content: &impl Serialize) {
        self.queue(Chore::Save(name, encode(content)));
    }

    /// Writes the notes again whose files have changed, unless it is the copy in memory that has.
    pub(crate) fn check(&self) {
        self.queue(Chore::Check);
    }

    /// Fails if the job has ended, because notes would no longer be saved.
    pub(crate) fn check_job(&self) -> Result<(), Damaged> {
        self.job.upgrade().map(drop).ok_or(LOST_JOB)
    }

    pub(crate) fn is_idle(&self) -> bool {
        Arc::strong_count(&self.busy) == 1
    }

    fn queue(&self, chore: Chore) {
        // The job lasts as long as its bell.
        let _ = self.queue.send((chore, self.busy.clone()));
        (self.bell)();
    }
}

impl Drop for Notes {
    fn drop(&mut self) {
        while !self.is_idle() {
            self.system.sleep(Duration::from_millis(1));
        }
    }
}

impl Keeper {
    fn work(&mut self) -> Next {
        let save = |name: &str, bytes: io::Result<&[u8]>| {
            if let Err(error) =
                bytes.and_then(|bytes| self.files.replace_checked(name, bytes, &is_intact))
            {
                self.log
                    .write(Level::Warning, &format!("cannot save `{name}`: {error}"));
            }
        };
        for (chore, _busy) in self.chores.try_iter() {
            match chore {
                Chore::Save(name, Ok(text)) => {
                    for name in copies_of(name) {
                        save(&name, Ok(text.as_bytes()));
                        self.saved.insert(name, text.clone().into_bytes());
                    }
                }
                Chore::Save(name, Err(error)) => save(name, Err(error)),
                Chore::Check => {
                    for (name, bytes) in &mut self.saved {
                        if needs_saving(&self.files, name, bytes) {
                            let text = format!("`{name}` was damaged or deleted; writing it again");
                            self.log.write(Level::Error, &text);
                            save(name, Ok(bytes));
                        }
                    }
                }
            }
        }
        Next::AtBell
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_host::memory::Memory;

    #[test]
    fn only_an_intact_copy_replaces_a_note() {
        let good = with_crc("{}").into_bytes();
        let disk = |bytes: &[u8]| Memory::of([(CLOCK.to_owned(), bytes.to_vec())].into());
        // The line end after the CRC may change without harm.
        for bit in 0..8 * (good.len() - 1) {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(needs_saving(&disk(&bad), CLOCK, &mut good.clone()));
            assert!(!needs_saving(&disk(&good), CLOCK, &mut bad), "bit {bit}");
            assert_eq!(bad, good);
        }
    }
}
