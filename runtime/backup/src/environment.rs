//! What a command needs from outside: files, and running nodes. The simulator has its own, and so runs the same commands.

use crate::owner::Owner;
use pasc_cluster::{Plan, remote};
use pasc_console::report::say;
use pasc_console::unfinished::Unfinished;
use pasc_core::identity::Identity;
use pasc_core::roles::Placement;
use pasc_core::storage::files::{Files, found, parent};
use pasc_core::system::{Access, File, Metadata, System};
use pasc_node::Endpoint;
use pasc_node::backup::{IDENTITY_TARGET, TARGET};
use std::io::{self, Read};
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long a node may stay silent, beyond the time that it waits for its cluster.
const PATIENCE: Duration = Duration::from_secs(15);
/// A node whose loop is busy answers after two seconds, with its last report.
const IDENTITY_PATIENCE: Duration = Duration::from_secs(4);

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

    /// What the node at this address says about itself. The error has the kind `Unsupported` if its release is too old for that.
    fn look_at(&self, node: &str, place: &str) -> io::Result<Identity>;

    /// Who must get the files that a restore writes into the directory of a node, unless it is the user who runs the command.
    fn owner_of(&self, _directory: &Path) -> Option<Owner> {
        None
    }

    fn warn(&self, _text: &str) {}

    /// Where a node says that its cluster keeps the data, if its programs say so.
    fn placement(&self, _plan: &Plan, _node: usize) -> io::Result<Option<Placement>> {
        Ok(None)
    }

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
    /// Where it will be once it is complete.
    pub(crate) fn place(&self) -> Place {
        Place::new(&self.temporary.system, &self.path)
    }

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

    fn look_at(&self, _node: &str, place: &str) -> io::Result<Identity> {
        let address = place.to_socket_addrs()?.next();
        let endpoint = Endpoint::from(address.ok_or(io::ErrorKind::NotFound)?);
        let body = endpoint.get(IDENTITY_TARGET, IDENTITY_PATIENCE)?;
        Ok(serde_json::from_reader(body)?)
    }

    fn owner_of(&self, directory: &Path) -> Option<Owner> {
        Owner::of(&[directory, parent(directory)])
    }

    fn warn(&self, text: &str) {
        say(format!("warning: {text}"));
    }

    fn placement(&self, plan: &Plan, node: usize) -> io::Result<Option<Placement>> {
        let endpoint = plan
            .endpoint(node)
            .map_err(|failed| io::Error::other(failed.text.plain()))?;
        let mut status = remote::status(&endpoint)?;
        let placement = status.get_mut("placement").map(serde_json::Value::take);
        Ok(placement.map(serde_json::from_value).transpose()?)
    }

    fn request_backup(
        &self,
        plan: &Plan,
        node: usize,
        wait: Duration,
    ) -> io::Result<Box<dyn Read>> {
        let endpoint = plan
            .endpoint(node)
            .map_err(|failed| io::Error::other(failed.text.plain()))?;
        let target = format!("{TARGET}?{}", wait.as_millis());
        Ok(Box::new(endpoint.get(&target, wait + PATIENCE)?))
    }
}
