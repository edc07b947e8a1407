//! The small files of a data directory: one line of JSON, then a line with its CRC-32 in hexadecimal.

use super::files::Files;
use crate::logbook::Logbook;
use crate::setup::Level;
use pasc_host::disk::Disk;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, JoinHandle};

pub(crate) const IDENTITY: &str = "identity";
pub(super) const CLOCK: &str = "clock";
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Note<T> {
    version: u32,
    #[serde(flatten)]
    content: T,
}

/// Reads a note, or returns `None` if there is no such file.
pub(crate) fn read<T: DeserializeOwned>(files: &impl Disk, name: &str) -> io::Result<Option<T>> {
    let bytes = match files.read(name) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        bytes => bytes?,
    };
    let text = String::from_utf8_lossy(&bytes);
    let json = text.lines().next().unwrap_or_default();
    if !text.trim_end().lines().eq(with_crc(json).lines()) {
        return Err(io::Error::other("the file is damaged"));
    }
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

pub(super) fn write(files: &Files, name: &str, content: &impl Serialize) -> io::Result<()> {
    files.replace(name, encode(content)?.as_bytes())
}

fn encode(content: &impl Serialize) -> io::Result<String> {
    let version = VERSION;
    Ok(with_crc(&serde_json::to_string(&Note {
        version,
        content,
    })?))
}

fn with_crc(json: &str) -> String {
    format!("{json}\n{:08x}\n", crc32fast::hash(json.as_bytes()))
}

enum Task {
    Save(&'static str, io::Result<String>),
    Check,
}

/// Saves notes in the background, so that the loop never waits for the disk. Dropping it waits for the last one.
pub(crate) struct Notes {
    queue: Option<Sender<Task>>,
    thread: Option<JoinHandle<()>>,
}

impl Notes {
    pub(super) fn start(files: Files, log: Logbook) -> io::Result<Notes> {
        let (queue, tasks) = channel();
        let read = |name| Some((name, files.read(name).ok()?));
        let mut saved: BTreeMap<_, _> = [IDENTITY, CLOCK].into_iter().filter_map(read).collect();
        let work = move || {
            let save = |name: &str, bytes: io::Result<&[u8]>| {
                if let Err(error) = bytes.and_then(|bytes| files.replace(name, bytes)) {
                    log.write(Level::Warning, &format!("cannot save `{name}`: {error}"));
                }
            };
            for task in tasks {
                match task {
                    Task::Save(name, Ok(text)) => {
                        save(name, Ok(text.as_bytes()));
                        saved.insert(name, text.into_bytes());
                    }
                    Task::Save(name, Err(error)) => save(name, Err(error)),
                    Task::Check => {
                        let is_lost = |name, bytes: &[u8]| match files.read(name) {
                            Ok(found) => found != bytes,
                            Err(error) => error.kind() == ErrorKind::NotFound,
                        };
                        for (name, bytes) in saved.iter().filter(|it| is_lost(*it.0, it.1)) {
                            let text = format!("`{name}` was damaged or deleted; writing it again");
                            log.write(Level::Error, &text);
                            save(name, Ok(bytes));
                        }
                    }
                }
            }
        };
        let thread = thread::Builder::new()
            .name("notes".to_owned())
            .spawn(work)?;
        Ok(Notes {
            queue: Some(queue),
            thread: Some(thread),
        })
    }

    pub(crate) fn save(&self, name: &'static str, content: &impl Serialize) {
        self.queue(Task::Save(name, encode(content)));
    }

    /// Writes the notes again whose files have changed.
    pub(crate) fn check(&self) {
        self.queue(Task::Check);
    }

    fn queue(&self, task: Task) {
        if let Some(queue) = &self.queue {
            // The thread ends only when the queue does.
            let _ = queue.send(task);
        }
    }
}

impl Drop for Notes {
    fn drop(&mut self) {
        self.queue = None;
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
