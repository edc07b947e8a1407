//! Opens a backup file, or the data directory of a stopped node, for reading.

use crate::environment::{Environment, Place, ThisMachine};
use crate::load::{kinds_on, load_part, load_with_loss};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::recovery::saved_node;
use pasc_core::storage::directory::{has_state, own_files};
use pasc_core::system::{File, System};
use pasc_host::disk::{Append, Disk};
use pasc_host::log::{MARK, Unusable};
use pasc_host::verify::verify;
use pasc_node::backup::format::{self, Item, Part};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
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
    /// Whether loading stops at the first damage, instead of failing.
    pub(crate) salvages: bool,
    /// The machine that has the files.
    pub(crate) system: Arc<dyn System>,
}

impl Archive {
    /// Reads a file once from end to end, or opens the files of a directory.
    pub(crate) fn open(plan: &Plan, path: &Path) -> Result<Archive, Failed> {
        let mut archive = Archive::open_at(plan, &ThisMachine::default().locate(path), false)?;
        // A directory has no date of its own.
        if let Ok(changed) = path.join(MARK).metadata().and_then(|it| it.modified()) {
            let age = changed.duration_since(UNIX_EPOCH).unwrap_or_default();
            archive.parts[0].part.taken = age.as_secs();
        }
        Ok(archive)
    }

    pub(crate) fn open_at(plan: &Plan, place: &Place, salvages: bool) -> Result<Archive, Failed> {
        let opened = match place.is_directory() {
            true => open_directory(plan, place, salvages),
            false => open_file(place, salvages),
        };
        let failed = |error| Failed::file(place.path.display(), pasc_traces::reason(&error));
        let mut archive = opened.map_err(failed)?;
        if salvages {
            archive.add_losses(plan, place)?;
        }
        Ok(archive)
    }

    fn add_losses(&mut self, plan: &Plan, Place { system, path }: &Place) -> Result<(), Failed> {
        for saved in &self.parts {
            let (_, loss) = load_with_loss(plan, saved).map_err(|error| self.error(error))?;
            self.gaps
                .push(format!("{} was salvaged. {loss}", saved.part.node));
        }
        let name = path.file_name().map(|name| path.with_file_name(name));
        let earlier = name.map(|path| path.with_added_extension("damaged-1"));
        let mut earlier = earlier.into_iter().chain([path.join("files.damaged-1")]);
        if let Some(earlier) = earlier.find(|path| Place::new(system, path).is_directory()) {
            self.gaps.push(format!(
                "this node has replaced damaged files before. Unless it has caught up since, it lacks more; \
                 its log, or a salvage of {}, says what",
                earlier.display()
            ));
        }
        Ok(())
    }

    pub(crate) fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.path.display(), problem)
    }
}

pub(crate) fn open_file(place: &Place, salvages: bool) -> io::Result<Archive> {
    if !place.metadata()?.is_file {
        return Err(io::Error::other(
            "a backup or a dump must be a regular file",
        ));
    }
    let file: SharedFile = Rc::new(RefCell::new(place.open()?));
    let mut borrowed = file.borrow_mut();
    let mut input = BufReader::new(&mut *borrowed);
    format::read_start(&mut input)?;
    let mut parts = Vec::new();
    let end = loop {
        let part = match Item::read(&mut input)? {
            Item::Part(part) => part,
            Item::End(end) => break end,
        };
        let mut files = Files::default();
        for (name, length) in &part.files {
            let start = input.stream_position()?;
            let read = format::read_file(&mut input, *length, &mut io::sink());
            // The node's own checksums tell where in the file the damage is.
            if !salvages || input.stream_position()? - start <= *length {
                read?;
            }
            files.0.insert(name.clone(), (file.clone(), start, *length));
        }
        parts.push(Saved {
            part,
            files,
            salvages,
            system: place.system.clone(),
        });
    };
    if parts.is_empty() || end.parts != parts.len() || input.read(&mut [0])? > 0 {
        return Err(format::damaged());
    }
    Ok(Archive {
        path: place.path.clone(),
        parts,
        gaps: end.gaps,
    })
}

fn open_directory(plan: &Plan, place: &Place, salvages: bool) -> io::Result<Archive> {
    let is_marked = [MARK, "manifest"]
        .iter()
        .any(|name| place.join(name).metadata().is_ok());
    if !(is_marked || salvages && has_state(&place.files())?) {
        return Err(no_node());
    }
    let (path, files) = (&place.path, Files::of_directory(place)?);
    let by_name = || {
        Some(
            path.file_name()?
                .to_str()?
                .split(".damaged-")
                .next()?
                .to_owned(),
        )
    };
    let only = || {
        plan.members
            .nodes
            .first()
            .filter(|_| plan.members.nodes.len() == 1)
    };
    let node = match saved_node(&files) {
        Err(_) if salvages => only().cloned(),
        node => node?,
    };
    let node = node.or_else(by_name).unwrap_or_default();
    let Some(index) = plan.members.nodes.iter().position(|name| *name == node) else {
        let text = format!("it belongs to the node `{node}`, which the cluster file does not have");
        return Err(io::Error::other(text));
    };
    let part = Part {
        node,
        kinds: kinds_on(plan, index),
        ..Part::default()
    };
    let mut saved = Saved {
        part,
        files,
        salvages,
        system: place.system.clone(),
    };
    saved.part.verdict.is_replica = load_part(plan, &saved)?.is_replica()?;
    let gap = directory_gap(&saved.part.node);
    Ok(Archive {
        path: path.to_owned(),
        parts: vec![saved],
        gaps: Vec::from_iter((plan.members.nodes.len() > 1).then_some(gap)),
    })
}

pub(crate) fn no_node() -> io::Error {
    io::Error::other(format!(
        "this is not the directory of a node, which has the files `{MARK}` and `snapshot-…`"
    ))
}

/// Why the directory of one node may lack acknowledged writes.
pub(crate) fn directory_gap(node: &str) -> String {
    format!("it is the directory of {node}, which may have been behind the other nodes")
}

type SharedFile = Rc<RefCell<Box<dyn File>>>;

/// A directory that can only be read. Each file is an open file, an offset and a length.
#[derive(Clone, Default)]
pub(crate) struct Files(BTreeMap<String, (SharedFile, u64, u64)>);

impl Files {
    fn open_extent(&self, name: &str) -> Extent {
        Extent(self.0.get(name).cloned())
    }

    /// The files stay readable if a restore moves their directory aside.
    pub(crate) fn of_directory(place: &Place) -> io::Result<Files> {
        if place.is_locked() {
            let text = "a node is running in this directory; stop it, or use `pasc backup`";
            return Err(io::Error::other(text));
        }
        let mut files = Files::default();
        for name in own_files(&place.files())? {
            let file = place.join(&name).open()?;
            let length = file.metadata()?.length;
            files
                .0
                .insert(name, (Rc::new(RefCell::new(file)), 0, length));
        }
        Ok(files)
    }
}

impl Saved {
    /// Checks that a restart could read the files, without loading them.
    pub(crate) fn verify(&self) -> Result<(), Unusable> {
        let names = self.part.files.iter().map(|(name, _)| name);
        let open = |name: &String| (name.clone(), self.files.open_extent(name));
        verify(names.map(open))
    }
}

/// A file among [`Files`], with its own position.
struct Extent(Option<(SharedFile, u64, u64)>);

impl Read for Extent {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let (file, offset, length) = self.0.as_mut().ok_or(ErrorKind::NotFound)?;
        let most = into.len().min(*length as usize);
        let mut file = file.borrow_mut();
        file.seek(SeekFrom::Start(*offset))?;
        let count = file.read(&mut into[..most])?;
        (*offset, *length) = (*offset + count as u64, *length - count as u64);
        Ok(count)
    }
}

impl Disk for Files {
    type File = ReadOnly;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.0.keys().cloned().collect())
    }

    fn reader(&self, name: &str) -> io::Result<impl Read> {
        self.0.get(name).ok_or(ErrorKind::NotFound)?;
        Ok(self.open_extent(name))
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
