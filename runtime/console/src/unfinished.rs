//! Files and folders that are not complete yet. They have another name until they are, and are removed if the
//! command fails or a signal ends it.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// What is removed if a signal ends the process.
static UNFINISHED: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

fn all() -> MutexGuard<'static, Vec<PathBuf>> {
    UNFINISHED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A file or folder under its temporary name.
pub struct Unfinished {
    path: PathBuf,
    /// Its name once it is complete.
    place: PathBuf,
}

impl Unfinished {
    /// Creates a file or folder, by a function that gets the temporary name.
    pub fn create<T, E>(
        place: &Path,
        create: impl FnOnce(&Path) -> Result<T, E>,
    ) -> Result<(T, Unfinished), E> {
        signals::watch();
        // A link stays a link: the file that it names is replaced.
        let place = crate::links::resolved(place);
        let mut name = place.clone().into_os_string();
        name.push(format!(".{}.part", std::process::id()));
        let new = Unfinished {
            path: PathBuf::from(name),
            place,
        };
        // A signal has to wait for the lock, so it finds everything that there is.
        let mut unfinished = all();
        unfinished.push(new.path.clone());
        let created = create(&new.path);
        drop(unfinished);
        Ok((created?, new))
    }

    /// Its temporary name, and the one that it is to get.
    pub fn names(&self) -> (&Path, &Path) {
        (&self.path, &self.place)
    }

    /// Gives it its name; it replaces a file of that name.
    pub fn finish(self) -> std::io::Result<()> {
        std::fs::rename(&self.path, &self.place)
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        let mut unfinished = all();
        unfinished.retain(|path| *path != self.path);
        remove(&self.path);
    }
}

/// While this exists, a signal that ends the process removes a file.
pub(crate) struct Watched(PathBuf);

impl Watched {
    /// A signal that arrives while the file is created waits for it.
    pub(crate) fn create<T, E>(
        create: impl FnOnce() -> Result<T, E>,
        path_of: impl FnOnce(&T) -> &Path,
    ) -> Result<(T, Watched), E> {
        signals::watch();
        let mut unfinished = all();
        let file = create()?;
        let path = path_of(&file).to_owned();
        unfinished.push(path.clone());
        Ok((file, Watched(path)))
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        all().retain(|path| *path != self.0);
    }
}

/// Call this before the process ends abruptly. Nothing new can be created while the result is held.
pub(crate) fn remove_all() -> MutexGuard<'static, Vec<PathBuf>> {
    let unfinished = all();
    unfinished.iter().for_each(|path| remove(path));
    unfinished
}

/// Removes what is there; nothing is, if it was finished.
fn remove(path: &Path) {
    // The command has failed already, and says so.
    let _ = match path.is_dir() {
        true => std::fs::remove_dir_all(path),
        false => std::fs::remove_file(path),
    };
}

#[cfg(not(unix))]
mod signals {
    pub(super) fn watch() {}
}

#[cfg(unix)]
pub(crate) mod signals {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
    use signal_hook::iterator::Signals;
    use signal_hook::low_level::emulate_default_handler;
    use std::sync::Once;

    /// From now on, a signal that ends the process removes what is unfinished first.
    pub(super) fn watch() {
        static WATCHED: Once = Once::new();
        WATCHED.call_once(|| {
            let ends = [SIGHUP, SIGINT, SIGTERM];
            let ends = ends.into_iter().filter(|signal| !is_ignored(*signal));
            // Without the watch, files may be left behind and nothing else is different.
            let Ok(mut signals) = Signals::new(ends) else {
                return;
            };
            std::thread::spawn(move || {
                for signal in signals.forever() {
                    let _unfinished = super::remove_all();
                    crate::output::mark_failure(true);
                    let _ = emulate_default_handler(signal);
                }
            });
        });
    }

    /// Whether the process was started with this signal ignored, as `nohup` does.
    #[allow(
        unsafe_code,
        reason = "no crate asks for an action without setting one"
    )]
    pub(crate) fn is_ignored(signal: i32) -> bool {
        let mut action = std::mem::MaybeUninit::<libc::sigaction>::zeroed();
        // SAFETY: the new action is null, so the call only writes the present one, for which there is room; a
        // `sigaction` may be all zeros, should the call fail.
        let action = unsafe {
            libc::sigaction(signal, std::ptr::null(), action.as_mut_ptr());
            action.assume_init()
        };
        action.sa_sigaction == libc::SIG_IGN
    }
}
