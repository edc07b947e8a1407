//! Keeps files that are about to be replaced in a second directory, such as `n1.damaged-1`. They are linked where possible, so this
//! takes neither time nor room. If they cannot go beside the data directory, they go into `files.damaged-1` inside it.

use super::directory::{LOCK, Lock, blank, own_files};
use super::files::{Files, UNFINISHED, parent};
use super::manifest::STAGED;
use super::room::RESERVE;
use pasc_host::disk::Disk;
use pasc_host::guard::Damaged;
use pasc_host::log::SPARE;
use serde::Serialize;
use std::io;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    Damaged,
    Diverged,
    /// By an operator, who also deletes them.
    Replaced,
}

impl Reason {
    /// The word in the name, and how many directories are kept.
    fn rule(self) -> (&'static str, usize) {
        match self {
            Reason::Damaged => ("damaged", 3),
            Reason::Diverged => ("diverged", 8),
            Reason::Replaced => ("replaced", usize::MAX),
        }
    }

    fn path(self, place: &Path, number: u64) -> PathBuf {
        place.with_added_extension(format!("{}-{number}", self.rule().0))
    }
}

/// What the paths begin with: beside the directory, and inside it.
fn places(files: &Files) -> [PathBuf; 2] {
    [files.path().to_owned(), files.path().join("files")]
}

/// The directories that there are, with their numbers, the oldest first.
fn existing(files: &Files, reason: Reason) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut all = Vec::new();
    for place in places(files) {
        let names = match files.system().list(parent(&place)) {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => continue,
            names => names?,
        };
        all.extend(names.iter().filter_map(|name| {
            let number = name.rsplit_once('-')?.1.parse::<u32>().ok()?.into();
            Some((number, reason.path(&place, number))).filter(|(_, path)| path.ends_with(name))
        }));
    }
    all.sort();
    Ok(all)
}

/// A directory that was set aside.
#[derive(Clone, Serialize)]
pub struct SetAside {
    pub path: String,
    pub bytes: u64,
}

/// All directories that were set aside, as far as the disk tells.
pub fn list(files: &Files) -> Vec<SetAside> {
    let reasons = [Reason::Replaced, Reason::Damaged, Reason::Diverged];
    let paths = reasons
        .into_iter()
        .flat_map(|it| existing(files, it).unwrap_or_default());
    let measure = |(_, path): (u64, PathBuf)| {
        let aside = files.at(&path);
        let names = aside.list().unwrap_or_default();
        let sizes = names.iter().filter_map(|name| aside.metadata(name).ok());
        SetAside {
            path: path.display().to_string(),
            bytes: sizes.map(|it| it.length).sum(),
        }
    };
    paths.map(measure).collect()
}

/// A further sentence for an error about a full disk. Empty if nothing was set aside.
pub fn describe(all: &[SetAside]) -> String {
    let each = all
        .iter()
        .map(|it| format!("{} ({} MiB)", it.path, it.bytes.div_ceil(1 << 20)));
    match all {
        [] => String::new(),
        _ => format!(
            ". Old files take room in {}",
            Vec::from_iter(each).join(", ")
        ),
    }
}

/// The node's files, and snapshots whose first bytes are too damaged to tell.
fn contents(files: &Files) -> io::Result<Vec<String>> {
    let mut names = own_files(files)?;
    names.extend(
        files
            .list()?
            .into_iter()
            .filter(|name| name.starts_with("snapshot-") && !name.contains('.')),
    );
    names.sort();
    names.dedup();
    Ok(names)
}

/// Keeps the present files, and returns where. Nothing may write to them meanwhile, and the last change must be complete.
pub(crate) fn keep(files: &Files, reason: Reason) -> io::Result<PathBuf> {
    keep_if(files, reason, |name| !name.starts_with(STAGED))
}

fn keep_if(files: &Files, reason: Reason, is_wanted: fn(&str) -> bool) -> io::Result<PathBuf> {
    let (system, earlier, [beside, inside]) =
        (files.system(), existing(files, reason)?, places(files));
    let number = earlier.last().map_or(1, |(last, _)| last + 1);
    let device = |path: &Path| system.metadata(path).map(|it| it.id.0);
    let is_near = !system.is_symlink(&beside) && device(&beside)? == device(parent(&beside))?;
    let mut aside = files.at(&reason.path(&beside, number));
    if !is_near || aside.create_directory().is_err() {
        aside = files.at(&reason.path(&inside, number));
        aside.create_directory()?;
    }
    let is_needed = |name: &&String| {
        is_wanted(name)
            && !name.ends_with(UNFINISHED)
            && ![LOCK, SPARE, RESERVE].contains(&name.as_str())
    };
    let kept = contents(files).and_then(|names| {
        names
            .iter()
            .filter(is_needed)
            .try_for_each(|name| link(files, &aside, name))?;
        // The originals are about to go, so a fault must not have left one out.
        let linked = system.list(aside.path())?;
        match contents(files)?
            .iter()
            .filter(is_needed)
            .all(|name| linked.contains(name))
        {
            true => Ok(()),
            false => Err(Damaged("the list of the node's files").into()),
        }
    });
    kept.and_then(|()| aside.sync())
        .inspect_err(|_| _ = delete(&aside))?;
    // The first one stays, because the node may never have caught up since.
    for (_, path) in earlier.iter().skip(1).rev().skip(reason.rule().1 - 2) {
        delete(&files.at(path))?;
    }
    Ok(aside.path().to_owned())
}

fn link(from: &Files, to: &Files, name: &str) -> io::Result<()> {
    from.system()
        .link(&from.path().join(name), &to.path().join(name))
        .or_else(|_| {
            let mut file = to.create_file(name)?;
            io::copy(&mut from.readable(name)?, &mut file)?;
            file.sync_all()
        })
}

/// Leaves whatever somebody else has put there. Returns whether there was anything to delete.
fn delete(aside: &Files) -> io::Result<bool> {
    let names = contents(aside)?;
    names.iter().try_for_each(|name| aside.remove(name))?;
    if aside.system().list(aside.path())?.is_empty() {
        aside.system().remove_directory(aside.path())?;
    }
    Ok(!names.is_empty())
}

/// Deletes the oldest directory of damaged files, and returns its path. The files of another history are left to the operator, because
/// no peer can replace their writes.
pub(crate) fn delete_oldest_damaged(files: &Files) -> io::Result<Option<PathBuf>> {
    for (_, path) in existing(files, Reason::Damaged)? {
        if delete(&files.at(&path))? {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

/// Keeps the files as they are, and leaves the directory without state.
pub(crate) fn move_away(files: &Files, reason: Reason) -> io::Result<PathBuf> {
    let aside = keep_if(files, reason, |_| true)?;
    blank(files).map(|()| aside)
}

/// Moves the saved state aside, and returns where. Fails if a node is running.
pub fn set_state_aside(files: &Files) -> io::Result<PathBuf> {
    let _lock = Lock::new(files)?;
    move_away(files, Reason::Replaced)
}
