//! The one routine that replaces a file: in one step, durably, and only with bytes that both sides have made.
//!
//! A *draft* grows beside its place, under a hidden name. The first side supplies its bytes and its name. The second side checks the
//! name, reads the bytes back, and compares them with its own checksum. The hidden name is the same in every run, and the run that
//! writes it holds its lock. So a second run stays out, and a rerun takes over whatever a killed run has left.

use crate::exit::Failed;
use crate::links::resolved;
use crate::sum::Sum;
use pasc_host::files::{Access, File, FileSystem, Rights};
use pasc_host::guard::Damaged;
use pasc_host::sides::{on_second_core, twice};
use pasc_traces::inputs;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const DAMAGED: Damaged = Damaged("a result");

pub type Disk = Arc<dyn FileSystem + Send + Sync>;

#[derive(PartialEq)]
struct Names {
    place: PathBuf,
    draft: PathBuf,
}

impl Names {
    fn of(place: PathBuf) -> Names {
        let name = place.file_name().unwrap_or_default();
        let hidden = OsString::from_iter([".".as_ref(), name, ".pasc-new".as_ref()]);
        Names {
            draft: place.with_file_name(hidden),
            place,
        }
    }
}

pub struct Draft {
    disk: Disk,
    /// A Windows share lets only the descriptor with the lock read a file, so there is no other.
    file: Box<dyn File>,
    folder: Box<dyn File>,
    /// One for each side.
    names: [Names; 2],
    /// The file whose rights it gets, if that exists.
    pub model: Option<PathBuf>,
    /// Whether it holds a state, which not everybody may read.
    is_private: bool,
    /// The file as messages name it.
    pub shown: String,
}

impl Draft {
    /// Takes the path of a file from each side. A link stays a link: the file that it names is replaced.
    pub fn create(paths: [&Path; 2], is_private: bool) -> Result<Draft, Failed> {
        let shown = paths[0].display().to_string();
        let disk = real_disk().map_err(|error| Failed::write(&shown, &error))?;
        let places = twice(DAMAGED.0, |side| Ok::<_, Failed>(resolved(paths[side])))?;
        Draft::create_on(disk, places, shown, is_private)
    }

    /// Fails now if the draft could not be installed later. The places are absolute, and no links.
    pub fn create_on(
        disk: Disk,
        places: [PathBuf; 2],
        shown: String,
        is_private: bool,
    ) -> Result<Draft, Failed> {
        let failed = |error| Failed::write(&shown, &error);
        let names = places.map(Names::of);
        let [Names { place, draft }, _] = &names;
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
        if !file.try_lock().map_err(failed)? || !is_at(&disk, &*file, draft).map_err(failed)? {
            let problem = "another run is writing it; try again once that has ended";
            return Err(Failed::file(&shown, problem));
        }
        let draft = Draft {
            disk,
            file,
            folder,
            names,
            model: None,
            is_private,
            shown,
        };
        let emptied = draft.check_name().and_then(|()| draft.file.set_len(0));
        let ready = emptied.and_then(|()| draft.set_rights(Rights::Private));
        ready.map_err(|error| draft.failed(&error))?;
        Ok(draft)
    }

    /// Its hidden name.
    pub(crate) fn path(&self) -> &Path {
        &self.names[0].draft
    }

    /// `if_new` applies if there is no file to take the rights from.
    fn set_rights(&self, if_new: Rights) -> io::Result<()> {
        for model in self.model.iter().chain([&self.names[0].place]) {
            match self.disk.metadata(model) {
                Ok(_) if self.is_private => {
                    return self.file.set_rights(Rights::PrivateLike(model));
                }
                Ok(_) => return self.file.set_rights(Rights::Like(model)),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        let rights = if self.is_private {
            Rights::Private
        } else {
            if_new
        };
        self.file.set_rights(rights)
    }

    /// Gives the complete draft its rights, syncs it, and lets the second side read it.
    pub fn read_back<T: Send>(
        &mut self,
        read: impl FnOnce(&mut dyn Read) -> io::Result<T> + Send,
    ) -> Result<T, Failed> {
        let read_back = |draft: &mut Draft| {
            draft.check_name()?;
            draft.set_rights(Rights::Within(&guards_of_inputs(&draft.names[0].place)))?;
            draft.file.sync_all()?;
            let file = &mut draft.file;
            on_second_core(|| file.rewind().and_then(|()| read(file)))
        };
        read_back(self).map_err(|error| self.failed(&error))
    }

    /// Checks that the disk has exactly these bytes.
    pub fn seal(&mut self, expected: &Sum) -> Result<(), Failed> {
        let mut found = Sum::default();
        self.read_back(|file| io::copy(file, &mut found))?;
        if found.value() != expected.value() {
            return Err(DAMAGED.into());
        }
        Ok(())
    }

    /// Gives the sealed draft its place.
    pub fn install(&self) -> Result<(), Failed> {
        let both = &self.names;
        let [names, _] = twice(DAMAGED.0, |side| Ok::<_, Failed>(&both[side]))?;
        let renamed = self.disk.rename(&names.draft, &names.place);
        renamed.map_err(|error| self.failed(&error))?;
        folder_synced(self.folder.sync_all()).map_err(|error| self.failed(&error))
    }

    /// Whether the draft has replaced the file, as the second side sees it.
    pub fn is_installed(&self) -> Result<bool, Failed> {
        is_at(&self.disk, &*self.file, &self.names[1].place).map_err(|error| self.failed(&error))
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
        Failed::write(&self.shown, error)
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
        if is_at(&self.disk, &*self.file, self.path()).unwrap_or(false) {
            let _ = self.disk.remove(self.path());
        }
    }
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
pub fn sync_folder_of(file: &Path) -> Result<(), Failed> {
    let folder = std::fs::File::open(file.with_file_name("."));
    let synced = folder.and_then(|folder| folder_synced(folder.sync_all()));
    synced.map_err(|error| Failed::write(file.display(), &error))
}

/// Creates the folder of a file so that it survives a power cut.
pub fn create_folder_of(file: &Path) -> Result<(), Failed> {
    let place = resolved(file);
    let missing = place
        .ancestors()
        .skip(1)
        .take_while(|folder| !folder.exists());
    for folder in Vec::from_iter(missing).into_iter().rev() {
        let created = std::fs::create_dir_all(folder);
        created.map_err(|error| Failed::write(file.display(), &error))?;
        sync_folder_of(folder)?;
    }
    Ok(())
}

fn is_at(disk: &Disk, file: &dyn File, path: &Path) -> io::Result<bool> {
    match disk.metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        named => Ok(named?.id == file.metadata()?.id),
    }
}

#[cfg(unix)]
fn real_disk() -> io::Result<Disk> {
    struct Os;
    impl pasc_host::files::Real for Os {}
    Ok(Arc::new(Os))
}

#[cfg(not(unix))]
fn real_disk() -> io::Result<Disk> {
    Err(ErrorKind::Unsupported.into())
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
