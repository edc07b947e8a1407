//! Replaces a result or a state in one step, and only with bytes that both sides have made.
//!
//! A *draft* grows beside its place, under a hidden name. The first side supplies its bytes and its name. The second side reads it back
//! by its own name for it, and compares it with its own checksum. The hidden name is the same in every run, and the run that writes it
//! holds its lock. So a second run stays out, and a rerun takes over whatever a killed run has left.

use crate::file::patterns::resolved;
use pasc_console::exit::Failed;
use pasc_console::sum::Sum;
use pasc_host::guard::Damaged;
use pasc_host::sides::on_second_core;
use pasc_host::sides::twice;
use std::ffi::OsString;
use std::fs::{self, File, Metadata, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

const DAMAGED: Damaged = Damaged("a result");

#[derive(PartialEq)]
struct Names {
    /// A link stays a link: this is the file that it names.
    place: PathBuf,
    draft: PathBuf,
}

impl Names {
    fn of(path: &Path) -> Names {
        let place = resolved(path);
        let name = place.file_name().unwrap_or_default();
        let hidden = OsString::from_iter([".".as_ref(), name, ".pasc-new".as_ref()]);
        Names {
            draft: place.with_file_name(hidden),
            place,
        }
    }

    fn folder(&self) -> &Path {
        self.place.parent().unwrap_or(&self.place)
    }
}

pub(crate) struct Draft {
    file: File,
    /// One for each side.
    names: [Names; 2],
    /// The result as messages name it.
    pub(crate) shown: String,
}

impl Draft {
    /// Takes the path of a result from each side.
    pub(crate) fn create(paths: [&Path; 2]) -> Result<Draft, Failed> {
        let shown = paths[0].display().to_string();
        let failed = |error| Failed::write(&shown, &error);
        let names = twice("a result", |side| Ok::<_, Failed>(Names::of(paths[side])))?;
        let [own, _] = &names;
        create_folder(own.folder()).map_err(failed)?;
        let mut options = File::options();
        options.write(true).create(true).truncate(false);
        let file = options.open(&own.draft).map_err(failed)?;
        match file.try_lock() {
            // The run that had the lock may have renamed the file since it was opened.
            Ok(()) if is_at(&file, &own.draft).map_err(failed)? => {}
            Ok(()) | Err(TryLockError::WouldBlock) => {
                return Err(Failed::file(
                    &shown,
                    "another run is writing it; try again once that has ended",
                ));
            }
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        let draft = Draft { file, names, shown };
        draft.check_name()?;
        draft
            .file
            .set_len(0)
            .map_err(|error| draft.failed(&error))?;
        draft.resemble(&draft.names[0].place)?;
        Ok(draft)
    }

    /// Takes the owner and the permissions of a file, if that exists.
    pub(crate) fn resemble(&self, model: &Path) -> Result<(), Failed> {
        match model.metadata() {
            Ok(model) => system::resemble(&self.file, &model),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(self.failed(&error)),
        }
        Ok(())
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        self.fill(|file| file.write_all(bytes))
    }

    pub(crate) fn fill(
        &mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Failed> {
        // A damaged descriptor could be that of stdout.
        self.check_name()?;
        write(&mut self.file).map_err(|error| self.failed(&error))
    }

    /// Syncs the draft, and lets the second side read it by its own name for it.
    pub(crate) fn read_back<T: Send>(
        &self,
        read: impl FnOnce(&mut File) -> io::Result<T> + Send,
    ) -> Result<T, Failed> {
        let synced = self.file.sync_all();
        let read = || read(&mut File::open(&self.names[1].draft)?);
        let found = synced.and_then(|()| on_second_core(read));
        found.map_err(|error| self.failed(&error))
    }

    /// Checks that the disk has exactly these bytes.
    pub(crate) fn seal(&self, expected: &Sum) -> Result<(), Failed> {
        let mut found = Sum::default();
        self.read_back(|file| io::copy(file, &mut found))?;
        if found.value() != expected.value() {
            return Err(DAMAGED.into());
        }
        Ok(())
    }

    /// Gives the sealed draft its place.
    pub(crate) fn install(&self) -> Result<(), Failed> {
        let [names, _] = twice("a result", |side| Ok::<_, Failed>(&self.names[side]))?;
        let renamed = fs::rename(&names.draft, &names.place);
        let synced = renamed.and_then(|()| system::sync_folder(names.folder()));
        synced.map_err(|error| self.failed(&error))
    }

    /// Whether the draft has replaced the result, as the second side sees it.
    pub(crate) fn is_installed(&self) -> Result<bool, Failed> {
        is_at(&self.file, &self.names[1].place).map_err(|error| self.failed(&error))
    }

    fn check_name(&self) -> Result<(), Failed> {
        if is_at(&self.file, &self.names[1].draft).map_err(|error| self.failed(&error))? {
            return Ok(());
        }
        Err(Failed::file(
            &self.shown,
            "its draft has disappeared; run the command again",
        ))
    }

    fn failed(&self, error: &io::Error) -> Failed {
        Failed::write(&self.shown, error)
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // Once the draft is installed, its name may belong to the next run.
        if is_at(&self.file, &self.names[0].draft).unwrap_or(false) {
            let _ = fs::remove_file(&self.names[0].draft);
        }
    }
}

/// Creates a folder so that it survives a power cut.
fn create_folder(folder: &Path) -> io::Result<()> {
    match folder.parent() {
        Some(parent) if !folder.exists() => {
            create_folder(parent)?;
            fs::create_dir_all(folder)?;
            system::sync_folder(parent)
        }
        _ => Ok(()),
    }
}

fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    match path.symlink_metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        named => Ok(system::identity(&named?) == system::identity(&file.metadata()?)),
    }
}

#[cfg(unix)]
mod system {
    use super::{File, Metadata, Path, io};
    use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};

    pub(super) fn identity(file: &Metadata) -> (u64, u64) {
        (file.dev(), file.ino())
    }

    /// Keeps the owner and the permissions as far as the system allows. The owner can always write, so that a rerun can take over.
    pub(super) fn resemble(file: &File, old: &Metadata) {
        let _ = fchown(file, None, Some(old.gid()));
        let _ = fchown(file, Some(old.uid()), None);
        let _ = file.set_permissions(PermissionsExt::from_mode(old.mode() | 0o600));
    }

    pub(super) fn sync_folder(folder: &Path) -> io::Result<()> {
        File::open(folder)?.sync_all()
    }
}

#[cfg(not(unix))]
mod system {
    use super::{File, Metadata, Path, io};

    pub(super) fn identity(file: &Metadata) -> Option<std::time::SystemTime> {
        file.created().ok()
    }

    pub(super) fn resemble(_: &File, _: &Metadata) {}

    pub(super) fn sync_folder(_: &Path) -> io::Result<()> {
        Ok(())
    }
}
