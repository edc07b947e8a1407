//! Opens a backup file, or the data directory of a stopped node, for reading.

use crate::load::{kinds_on, load_part};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_host::disk::{Append, Disk};
use pasc_host::log::MARK;
use pasc_node::backup::format::{self, Item, Part};
use pasc_node::backup::saved_node;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::UNIX_EPOCH;

/// A backup whose checksums are right.
pub struct Archive {
    pub(crate) path: PathBuf,
    /// The nodes, in the order in which they were taken.
    pub parts: Vec<Saved>,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// One node in a backup.
pub struct Saved {
    /// What is known about it.
    pub part: Part,
    pub(crate) files: Files,
}

impl Archive {
    /// Reads a file once from end to end, or opens the files of a directory.
    pub fn open(plan: &Plan, path: &Path) -> Result<Archive, Failed> {
        let opened = match path.is_dir() {
            true => open_directory(plan, path),
            false => open_file(path),
        };
        opened.map_err(|error| Failed::file(path.display(), pasc_traces::reason(&error)))
    }

    pub(crate) fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.path.display(), problem)
    }
}

fn open_file(path: &Path) -> io::Result<Archive> {
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("a backup must be a regular file"));
    }
    let file = Rc::new(File::open(path)?);
    let mut input = BufReader::new(&*file);
    format::read_start(&mut input)?;
    let mut parts = Vec::new();
    let end = loop {
        let part = match Item::read(&mut input)? {
            Item::Part(part) => part,
            Item::End(end) => break end,
        };
        let mut files = Files::default();
        for (name, length) in &part.files {
            let extent = (file.clone(), input.stream_position()?, *length);
            format::read_file(&mut input, *length, &mut io::sink())?;
            files.0.insert(name.clone(), extent);
        }
        parts.push(Saved { part, files });
    };
    if parts.is_empty() || end.parts != parts.len() || input.read(&mut [0])? > 0 {
        return Err(format::damaged());
    }
    Ok(Archive {
        path: path.to_owned(),
        parts,
        gaps: end.gaps,
    })
}

fn open_directory(plan: &Plan, path: &Path) -> io::Result<Archive> {
    let Ok(mark) = fs::metadata(path.join(MARK)) else {
        return Err(io::Error::other(format!(
            "this is not the directory of a node, which has the files `{MARK}` and `snapshot-…`"
        )));
    };
    let files = Files::of_directory(path)?;
    let by_name = || Some(path.file_name()?.to_str()?.to_owned());
    let node = saved_node(&files)?.or_else(by_name).unwrap_or_default();
    let Some(index) = plan.members.nodes.iter().position(|name| *name == node) else {
        let text = format!("it belongs to the node `{node}`, which the cluster file does not have");
        return Err(io::Error::other(text));
    };
    let age = mark.modified()?.duration_since(UNIX_EPOCH);
    let part = Part {
        node,
        taken: age.map_or(0, |age| age.as_secs()),
        kinds: kinds_on(plan, index),
        ..Part::default()
    };
    let mut saved = Saved { part, files };
    saved.part.verdict.is_replica = load_part(plan, &saved)?.is_replica()?;
    let gap = format!(
        "it is the directory of {}, which may have been behind the other nodes",
        saved.part.node
    );
    Ok(Archive {
        path: path.to_owned(),
        parts: vec![saved],
        gaps: Vec::from_iter((plan.members.nodes.len() > 1).then_some(gap)),
    })
}

/// A directory that can only be read, one file at a time. Each file is an open file, an offset and a length.
#[derive(Clone, Default)]
pub(crate) struct Files(BTreeMap<String, (Rc<File>, u64, u64)>);

impl Files {
    /// The files stay readable if a restore moves their directory aside.
    fn of_directory(path: &Path) -> io::Result<Files> {
        let directory = File::open(path)?;
        if let Err(fs::TryLockError::WouldBlock) = directory.try_lock() {
            let text = "a node is running in this directory; stop it, or use `pasc backup`";
            return Err(io::Error::other(text));
        }
        let mut files = Files::default();
        for name in pasc_node::own_files(path)? {
            let file = File::open(path.join(&name))?;
            let length = file.metadata()?.len();
            files.0.insert(name, (Rc::new(file), 0, length));
        }
        Ok(files)
    }
}

impl Disk for Files {
    type File = ReadOnly;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.0.keys().cloned().collect())
    }

    fn reader(&self, name: &str) -> io::Result<impl Read> {
        let (file, offset, length) = self.0.get(name).ok_or(ErrorKind::NotFound)?;
        let mut file: &File = file;
        file.seek(SeekFrom::Start(*offset))?;
        Ok(file.take(*length))
    }

    fn replace(&self, _: &str, _: &[u8]) -> io::Result<()> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }

    fn open(&self, _: &str, _: usize) -> io::Result<ReadOnly> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }
}

/// No file is ever open for writing.
pub(crate) enum ReadOnly {}

impl Append for ReadOnly {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        match *self {}
    }

    fn sync(&mut self) -> io::Result<()> {
        match *self {}
    }

    fn note(&mut self, _: &[u8]) -> io::Result<()> {
        match *self {}
    }
}
