//! Replaces one file: in one step, durably, and only with bytes that both sides have made.
//!
//! A *draft* grows beside its place, under a hidden name. The first side supplies its bytes and its name. The second side checks the
//! name, reads the bytes back, and compares them with its own. The hidden name is the same in every run, and the run that
//! writes it holds its lock. So a second run stays out, and a rerun takes over whatever a killed run has left.

use crate::exit::Failed;
use crate::sum::Sum;
use pasc_host::files::{Access, File, FileSystem, Rights};
use pasc_host::guard::{Damaged, agree};
use pasc_host::sides::{both, on_second_core, twice};
use pasc_traces::inputs;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::hint::black_box;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

const DAMAGED: Damaged = Damaged("a result");

pub type Disk = Arc<dyn FileSystem + Send + Sync>;

/// A file that is to be replaced, and who may use the new one.
#[derive(Clone, PartialEq)]
pub struct Destination {
    pub path: PathBuf,
    /// The file whose rights it gets, if that exists.
    pub model: Option<PathBuf>,
    /// Whether it holds a state, which not everybody may read.
    pub is_private: bool,
}

impl Destination {
    pub fn new(path: impl Into<PathBuf>) -> Destination {
        Destination {
            path: path.into(),
            model: None,
            is_private: false,
        }
    }

    /// A file that is as private as this state.
    pub fn private_like(path: impl Into<PathBuf>, state: &Path) -> Destination {
        Destination {
            path: path.into(),
            model: Some(state.to_owned()),
            is_private: true,
        }
    }
}

/// What one side knows of a draft.
#[derive(PartialEq)]
struct Names {
    destination: Destination,
    /// Absolute, and no link.
    place: PathBuf,
    draft: PathBuf,
}

impl Names {
    fn of(destination: &Destination, disk: &Disk) -> Names {
        let place = disk.resolve(&destination.path);
        Names {
            destination: destination.clone(),
            draft: hidden_name(&place),
            place,
        }
    }

    /// Returns the mode that the file has then. `if_new` applies if there is no file to take the rights from.
    fn set_rights(&self, disk: &Disk, file: &dyn File, if_new: Rights) -> io::Result<u32> {
        let Destination {
            model, is_private, ..
        } = &self.destination;
        for model in model.iter().chain([&self.place]) {
            match disk.metadata(model) {
                Ok(_) if *is_private => return file.set_rights(Rights::PrivateLike(model)),
                Ok(_) => return file.set_rights(Rights::Like(model)),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        file.set_rights(if_new)
    }

    fn set_final_rights(&self, disk: &Disk, file: &dyn File) -> io::Result<u32> {
        if self.destination.is_private {
            return self.set_rights(disk, file, Rights::Private);
        }
        self.set_rights(disk, file, Rights::Within(&guards_of_inputs(&self.place)))
    }
}

/// The name of the draft for this place.
pub fn hidden_name(place: &Path) -> PathBuf {
    let name = place.file_name().unwrap_or_default();
    place.with_file_name(OsString::from_iter([
        ".".as_ref(),
        name,
        ".pasc-new".as_ref(),
    ]))
}

pub struct Draft {
    disk: Disk,
    /// A Windows share lets only the descriptor with the lock read a file, so there is no other.
    file: Box<dyn File>,
    folder: Box<dyn File>,
    /// One for each side.
    names: [Names; 2],
    /// Whether the second side has read it back.
    is_confirmed: bool,
    /// The file that was in its place then.
    replaced: Option<Version>,
}

/// The inode of a file, and when it was written.
type Version = ((u64, u64), Option<SystemTime>);

impl Draft {
    /// Takes the destination from each side, and fails now if the draft could not be installed later. A link stays a link: the file
    /// that it names is replaced.
    pub fn create(disk: &Disk, destinations: [&Destination; 2]) -> Result<Draft, Failed> {
        let shown = destinations[0].path.display();
        let failed = |error| Failed::write(&shown, &error);
        let names = twice(DAMAGED.0, |side| {
            Ok::<_, Failed>(Names::of(destinations[side], disk))
        })?;
        let [Names { place, draft, .. }, _] = &names;
        disk.check_replaceable(place).map_err(failed)?;
        let folder = disk.open(place.parent().unwrap_or(place), Access::Read);
        let folder = folder.map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => Failed::file(
                &shown,
                "cannot be written safely: syncing its folder takes the right to read that folder",
            ),
            _ => failed(error),
        })?;
        let file = disk
            .open(draft, Access::Draft)
            .map_err(|error| match disk.metadata(draft) {
                Ok(_) => Failed::write(draft.display(), &error),
                Err(_) => failed(error),
            })?;
        // The run that had the lock may have renamed the file since it was opened.
        if !file.try_lock().map_err(failed)? || !is_at(disk, &*file, draft).map_err(failed)? {
            let problem = "another run is writing it; try again once that has ended";
            return Err(Failed::file(&shown, problem));
        }
        let draft = Draft {
            disk: disk.clone(),
            file,
            folder,
            names,
            is_confirmed: false,
            replaced: None,
        };
        let emptied = draft.check_name().and_then(|()| draft.file.set_len(0));
        let ready =
            emptied.and_then(|()| draft.names[0].set_rights(disk, &*draft.file, Rights::Private));
        ready.map_err(failed)?;
        Ok(draft)
    }

    /// Like [`Draft::create`], but also creates the folder so that it survives a power cut.
    pub fn create_with_folder(
        disk: &Disk,
        destinations: [&Destination; 2],
    ) -> Result<Draft, Failed> {
        let path = &destinations[0].path;
        let place = disk.resolve(path);
        let above = place.ancestors().skip(1);
        let missing = Vec::from_iter(above.take_while(|folder| disk.metadata(folder).is_err()));
        for folder in missing.into_iter().rev() {
            let created = disk.create_open_directory(folder);
            created.map_err(|error| Failed::write(path.display(), &error))?;
            sync_folder_of(disk, folder)?;
        }
        Draft::create(disk, destinations)
    }

    /// The file as the command names it.
    pub fn path(&self) -> &Path {
        &self.names[0].destination.path
    }

    pub(crate) fn hidden_path(&self) -> &Path {
        &self.names[0].draft
    }

    /// Gives the complete draft its rights, and syncs it.
    pub fn sync(&mut self) -> Result<(), Failed> {
        self.check_name().map_err(|error| self.failed(&error))?;
        let Draft {
            disk, file, names, ..
        } = self;
        let [first, second] = both(|side| {
            // Only a unique borrow of a file can go to another thread.
            let file: &mut Box<dyn File> = file;
            names[side].set_final_rights(disk, &**file)
        });
        let synced = first.and_then(|first| {
            agree(
                "the rights of a file",
                [first, second?].map(Ok::<_, Damaged>),
            )?;
            self.file.sync_all()
        });
        synced.map_err(|error| self.failed(&error))
    }

    /// The second side reads the draft back. Only if it finds its own content can the draft be installed.
    pub fn confirm(
        &mut self,
        is_right: impl FnOnce(&mut dyn Read) -> io::Result<bool>,
    ) -> Result<(), Failed> {
        self.replaced = self
            .present_version()
            .map_err(|error| self.failed(&error))?;
        let read = self.file.rewind().and_then(|()| is_right(&mut self.file));
        self.is_confirmed = read.map_err(|error| self.failed(&error))?;
        if !self.is_confirmed {
            return Err(DAMAGED.into());
        }
        Ok(())
    }

    /// Syncs the draft, and confirms that it has exactly these bytes.
    pub fn seal(&mut self, expected: &Sum) -> Result<(), Failed> {
        self.sync()?;
        on_second_core(|| self.confirm(|file| expected.describes(file)))
    }

    /// Gives the confirmed draft its place.
    pub fn install(&self) -> Result<(), Failed> {
        let [names, other] = &self.names;
        if !self.is_confirmed {
            return Err(DAMAGED.into());
        }
        let renamed = rename(
            &self.disk,
            [&names.draft, &names.place],
            [&other.draft, &other.place],
        );
        renamed.map_err(|error| self.failed(&error))?;
        folder_synced(self.folder.sync_all()).map_err(|error| self.failed(&error))
    }

    /// Whether the draft has replaced the file, as the second side sees it.
    ///
    /// Its lock ends with its rename, so another command may have replaced it since. Then it has no name at all, and a third file is in its place.
    pub fn is_installed(&self) -> Result<bool, Failed> {
        let is_installed = || {
            let own = self.file.metadata()?;
            let present = self.present_version()?;
            let was_overtaken = self.is_confirmed && own.links == 0 && present != self.replaced;
            Ok(present.is_some_and(|(id, _)| id == own.id || was_overtaken))
        };
        is_installed().map_err(|error| self.failed(&error))
    }

    fn present_version(&self) -> io::Result<Option<Version>> {
        match self.disk.metadata(&self.names[1].place) {
            Ok(found) => Ok(Some((found.id, found.modified))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn check_name(&self) -> io::Result<()> {
        if is_at(&self.disk, &*self.file, &self.names[1].draft)? {
            return Ok(());
        }
        Err(io::Error::other(
            "its draft has disappeared; run the command again",
        ))
    }

    pub fn failed(&self, error: &io::Error) -> Failed {
        Failed::write(self.path().display(), error)
    }
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A damaged descriptor could be that of stdout.
        self.check_name()?;
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // Once the draft is installed, its name may belong to the next run.
        if is_at(&self.disk, &*self.file, self.hidden_path()).unwrap_or(false) {
            let _ = self.disk.remove(self.hidden_path());
        }
    }
}

/// Takes the old and the new name from each side. A wrong name could cost a file, so they are compared as late as possible.
#[inline(never)]
pub fn rename(disk: &Disk, first: [&Path; 2], second: [&Path; 2]) -> io::Result<()> {
    let names = first.map(Path::to_owned);
    if *black_box(&names) != second {
        return Err(DAMAGED.into());
    }
    let [from, to] = black_box(&names);
    disk.rename(from, to)
}

/// Some network file systems cannot sync a folder. Their server has answered the rename.
fn folder_synced(synced: io::Result<()>) -> io::Result<()> {
    match synced {
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidInput | ErrorKind::Unsupported
            ) =>
        {
            Ok(())
        }
        synced => synced,
    }
}

/// Makes the name of a file survive a power cut.
pub fn sync_folder_of(disk: &Disk, file: &Path) -> Result<(), Failed> {
    let folder = file
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    let folder = disk.open(folder.unwrap_or(Path::new(".")), Access::Read);
    let synced = folder.and_then(|folder| folder_synced(folder.sync_all()));
    synced.map_err(|error| Failed::write(file.display(), &error))
}

fn is_at(disk: &Disk, file: &dyn File, path: &Path) -> io::Result<bool> {
    match disk.metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        named => Ok(named?.id == file.metadata()?.id),
    }
}

#[cfg(unix)]
pub fn real_disk() -> Result<Disk, Failed> {
    struct Os;
    impl pasc_host::files::Real for Os {}
    Ok(Arc::new(Os))
}

#[cfg(not(unix))]
pub fn real_disk() -> Result<Disk, Failed> {
    Err(Failed::io("pasc cannot write files on this system"))
}

/// The inputs, and the folders above them that do not also hold this file.
fn guards_of_inputs(file: &Path) -> Vec<PathBuf> {
    let own = Path::new(".")
        .join(file.with_file_name(""))
        .canonicalize()
        .unwrap_or_default();
    let inputs = inputs::all();
    let above = inputs.iter().flat_map(|input| input.ancestors());
    let guards = BTreeSet::from_iter(above.filter(|path| !own.starts_with(path)));
    guards.into_iter().map(Path::to_owned).collect()
}
