//! What a command needs from outside: files, and running nodes. The simulator has its own, and so runs the same commands.

use pasc_cluster::{Plan, remote};
use pasc_console::unfinished::Unfinished;
use pasc_core::storage::files::{Files, found, parent};
use pasc_core::system::{Access, File, Metadata, System};
use pasc_node::backup::TARGET;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long a node may stay silent, beyond the time that it waits for its cluster.
const PATIENCE: Duration = Duration::from_secs(15);

pub trait Environment {
    /// Where a path leads. The clocks of that system must stand still, so that work can be repeated with the same result.
    fn locate(&self, path: &Path) -> Place;

    /// Begins a file that will get this path.
    fn create(&self, path: &Path) -> io::Result<NewFile> {
        let Place { system, path } = self.locate(path);
        let temporary = path.with_added_extension("part");
        found(system.remove(&temporary))?;
        let file = system.open(&temporary, Access::Create)?;
        Ok(NewFile {
            file,
            temporary: Place::new(&system, &temporary),
            path,
            _cleanup: None,
        })
    }

    /// The identity of the cluster that a node is running in, if it answers.
    fn cluster_of(&self, plan: &Plan, node: usize) -> Option<String>;

    /// What a node sends for a backup, after it has had this long to catch up.
    fn request_backup(&self, plan: &Plan, node: usize, wait: Duration)
    -> io::Result<Box<dyn Read>>;
}

/// A path on some machine.
#[derive(Clone)]
pub struct Place {
    pub(crate) system: Arc<dyn System>,
    pub(crate) path: PathBuf,
}

impl Place {
    pub fn new(system: &Arc<dyn System>, path: &Path) -> Place {
        Place {
            system: system.clone(),
            path: path.to_owned(),
        }
    }

    pub(crate) fn metadata(&self) -> io::Result<Metadata> {
        self.system.metadata(&self.path)
    }

    pub(crate) fn is_file(&self) -> bool {
        self.metadata().is_ok_and(|it| it.is_file)
    }

    pub(crate) fn is_directory(&self) -> bool {
        self.metadata().is_ok_and(|it| it.is_directory)
    }

    pub(crate) fn open(&self) -> io::Result<Box<dyn File>> {
        self.system.open(&self.path, Access::Read)
    }

    pub(crate) fn join(&self, name: &str) -> Place {
        Place::new(&self.system, &self.path.join(name))
    }

    pub(crate) fn files(&self) -> Files {
        Files::new(&self.system, &self.path)
    }

    /// Whether a node is running in this directory.
    pub(crate) fn is_locked(&self) -> bool {
        self.open()
            .and_then(|it| it.try_lock())
            .is_ok_and(|is_free| !is_free)
    }
}

/// A file that only its owner can read. It gets its name once it is complete and synced, and is removed if it is dropped before.
pub struct NewFile {
    pub(crate) file: Box<dyn File>,
    pub(crate) temporary: Place,
    path: PathBuf,
    /// Removes the file if a signal ends the command.
    _cleanup: Option<Unfinished>,
}

impl NewFile {
    pub(crate) fn finish(self) -> io::Result<()> {
        let Place { system, path } = &self.temporary;
        self.file.sync_all()?;
        system.rename(path, &self.path)?;
        Files::new(system, parent(&self.path)).sync()
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        // Either it has been renamed, or the command fails and says why.
        let _ = self.temporary.system.remove(&self.temporary.path);
    }
}

/// The machine that the command really runs on.
pub struct ThisMachine(Arc<dyn System>);

impl Default for ThisMachine {
    fn default() -> ThisMachine {
        ThisMachine(pasc_node::stopped_system())
    }
}

impl Environment for ThisMachine {
    fn locate(&self, path: &Path) -> Place {
        Place::new(&self.0, path)
    }

    fn create(&self, path: &Path) -> io::Result<NewFile> {
        let (file, unfinished) = Unfinished::create(path, |it| self.0.open(it, Access::Create))?;
        let (temporary, path) = unfinished.names();
        Ok(NewFile {
            file,
            temporary: self.locate(temporary),
            path: path.to_owned(),
            _cleanup: Some(unfinished),
        })
    }

    fn cluster_of(&self, plan: &Plan, node: usize) -> Option<String> {
        let status = remote::status(&plan.endpoint(node).ok()?).ok()?;
        status["identity"].as_str().map(str::to_owned)
    }

    fn request_backup(
        &self,
        plan: &Plan,
        node: usize,
        wait: Duration,
    ) -> io::Result<Box<dyn Read>> {
        let endpoint = plan
            .endpoint(node)
            .map_err(|failed| io::Error::other(failed.text))?;
        let target = format!("{TARGET}?{}", wait.as_millis());
        Ok(Box::new(remote::get(&endpoint, &target, wait + PATIENCE)?))
    }
}
