//! Finds or creates the key of a cluster's node ports.
//!
//! The key is beside the nodes' directories. The user's home has a copy under the cluster's name, so that this user's tools find it from any
//! cluster file, and so do further or emptied members on this machine.

use super::Plan;
use pasc_console::exit::Failed;
use pasc_core::options::SavedOptions;
use pasc_node::Key;
use pasc_traces::json::hex;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

const FILE: &str = "cluster.key";

impl Plan {
    /// Whether clients need a password, a token or a certificate.
    pub fn needs_credential(&self) -> bool {
        SavedOptions::of(&self.config, &self.members).needs_credential()
    }

    /// Whether that is so, or the program can check its clients in another way.
    pub fn has_credentials(&self) -> bool {
        // Only ZooKeeper has this parameter, and its clients can always set access lists.
        let mut params = self.programs.iter().flat_map(|program| &program.params);
        self.needs_credential()
            || self
                .config
                .process
                .iter()
                .any(|kind| !kind.secrets.is_empty())
            || params.any(|it| it.name == "super_digest")
    }

    /// The key for a node that is about to start, if its cluster has or needs one.
    pub fn provide_key(&self, node: usize) -> Result<Option<Key>, Failed> {
        let requires_tls = self
            .config
            .tls
            .as_ref()
            .is_some_and(|tls| tls.is_required());
        let path = self.directory().join(FILE);
        if requires_tls || !self.has_credentials() && !path.exists() {
            return Ok(None);
        }
        if !path.exists() {
            let marker = Key::marker(&self.directory().join(&self.members.nodes[node]));
            if marker.exists() && self.members.nodes.len() > 1 {
                return Err(Failed::in_file(
                    &path,
                    format!(
                        "the cluster's key is gone; copy it from another member. If none has it, delete {} and its like on each",
                        marker.display()
                    ),
                ));
            }
            let written = self.new_key().and_then(|text| create(&path, &text));
            written.map_err(|error| Failed::write(path.display(), &error))?;
        }
        Key::read(&path)
            .map(Some)
            .map_err(|error| Failed::read(path.display(), &error))
    }

    /// The key for a tool, if this user can read one.
    pub(super) fn find_key(&self) -> Option<Key> {
        let mut paths = [self.directory().join(FILE)]
            .into_iter()
            .chain(self.users_key());
        paths.find_map(|path| Key::read(&path).ok())
    }

    fn new_key(&self) -> io::Result<Vec<u8>> {
        let mut random = [0; 32];
        File::open("/dev/urandom")?.read_exact(&mut random)?;
        let new = format!("{}\n", hex(&random)).into_bytes();
        // A user without a home shares the key by copying it.
        let shared = self
            .users_key()
            .filter(|path| path.exists() || create(path, &new).is_ok());
        shared.map_or(Ok(new), fs::read)
    }

    fn users_key(&self) -> Option<PathBuf> {
        let chosen = std::env::var_os("XDG_STATE_HOME")
            .map(PathBuf::from)
            .filter(|it| it.is_absolute());
        let home = chosen.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?;
        Some(
            home.join("pasc/keys")
                .join(self.config.name.replace('/', "_") + ".key"),
        )
    }
}

/// Writes a private file, unless another node has been faster.
fn create(path: &Path, content: &[u8]) -> io::Result<()> {
    let directory = path
        .parent()
        .filter(|it| !it.is_empty())
        .unwrap_or(Path::new("."))
        .to_owned();
    pasc_node::create_directory(&directory)?;
    let name = format!("{FILE}.{}", std::process::id());
    pasc_node::replace_file(&directory, &name, content)?;
    let linked = fs::hard_link(directory.join(&name), path);
    fs::remove_file(directory.join(name))?;
    match linked {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => File::open(directory)?.sync_all(),
    }
}
