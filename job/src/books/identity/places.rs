//! The names under which a file is remembered and compared.
//!
//! What a name means depends on links and folders. A run records the answers that it got from the file system, and its replay uses those.

use super::Identity;
use crate::describe::file::patterns::covers;
use crate::describe::options::files::Scope;
use crate::read::intake::command::is_command;
use crate::run::shared::Shared;
use pasc_console::links::resolved;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The name of every pipe.
pub(crate) const PIPE: &str = "-";

pub(crate) fn is_pipe(path: &Path) -> bool {
    path.as_os_str() == PIPE
        || is_command(path)
        || path.metadata().is_ok_and(|found| !found.is_file())
}

/// A name that stays right if the job's folder moves. A link keeps its own name, because tomorrow it may lead to another file.
pub(crate) fn name_of(folder: &Path, path: &Path) -> String {
    if is_pipe(path) {
        return PIPE.to_owned();
    }
    let whole = resolved(path.parent().unwrap_or(path)).join(path.file_name().unwrap_or_default());
    let name = match path.strip_prefix(folder) {
        Ok(written) if written.is_relative() => written,
        _ => whole.strip_prefix(resolved(folder)).unwrap_or(&whole),
    };
    name.to_string_lossy().into_owned()
}

/// The answers of the file system that the names alone would not give.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Layout {
    /// Where a name leads, from the job's folder.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    links: BTreeMap<String, String>,
    /// Each input with a folder that is [astray](Locator::is_astray).
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    astray: BTreeSet<(String, String)>,
    /// Each input with a folder that it has [taken over](Locator::has_taken_over).
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    taken_over: BTreeSet<(String, String)>,
}

impl Layout {
    pub(crate) fn is_plain(&self) -> bool {
        *self == Layout::default()
    }
}

/// Finds out what names mean. It asks the file system only once about each, so all answers of a run fit together.
#[derive(Clone, Default)]
pub struct Locator {
    /// That of the job file.
    folder: PathBuf,
    is_replayed: bool,
    links: Shared<BTreeMap<String, String>>,
    astray: Answers,
    taken_over: Answers,
}

/// Yes or no, for an input and a folder.
#[derive(Clone, Default)]
struct Answers(Shared<BTreeMap<(String, String), bool>>);

impl Answers {
    fn of(yes: &BTreeSet<(String, String)>) -> Answers {
        Answers(Shared::new(
            yes.iter().map(|key| (key.clone(), true)).collect(),
        ))
    }

    fn get(&self, input: &str, folder: &Path, ask: impl FnOnce() -> bool) -> bool {
        let key = (input.to_owned(), folder.display().to_string());
        *self.0.lock().entry(key).or_insert_with(ask)
    }

    fn yes(&self) -> BTreeSet<(String, String)> {
        let mut all = self.0.lock().clone();
        all.retain(|_, answer| *answer);
        all.into_keys().collect()
    }
}

impl Locator {
    pub(crate) fn new(folder: &Path) -> Locator {
        Locator {
            folder: folder.to_owned(),
            ..Locator::default()
        }
    }

    /// Gives the answers of an earlier run.
    pub(crate) fn replaying(layout: &Layout) -> Locator {
        Locator {
            folder: PathBuf::new(),
            is_replayed: true,
            links: Shared::new(layout.links.clone()),
            astray: Answers::of(&layout.astray),
            taken_over: Answers::of(&layout.taken_over),
        }
    }

    pub(crate) fn layout(&self) -> Layout {
        let mut links = self.links.lock().clone();
        links.retain(|name, target| name != target);
        Layout {
            links,
            astray: self.astray.yes(),
            taken_over: self.taken_over.yes(),
        }
    }

    /// The shortest way from the job's folder to what a name leads to.
    pub(crate) fn target(&self, name: &str) -> PathBuf {
        let mut links = self.links.lock();
        if let Some(target) = links.get(name) {
            return target.into();
        }
        if self.is_replayed {
            return name.into();
        }
        let target = way_between(&resolved(&self.folder), &resolved(&self.folder.join(name)));
        let target = target.to_string_lossy().into_owned();
        links.insert(name.to_owned(), target.clone());
        target.into()
    }

    /// What all names of one file have in common, even once it has been compressed. A pipe has no place.
    pub(crate) fn place(&self, name: &str) -> Option<PathBuf> {
        if name == PIPE {
            return None;
        }
        let path = Path::new(name.strip_suffix(".gz").unwrap_or(name));
        let folder = path.parent().and_then(Path::to_str).unwrap_or_default();
        Some(self.target(folder).join(path.file_name()?))
    }

    /// Whether a file is in none of the folders that are an input's sources, because its own was renamed or never one of them.
    pub(crate) fn is_astray(&self, identity: &Identity, place: Option<&Path>) -> bool {
        if identity.scope != Some(Scope::Folder) {
            return false;
        }
        let Some(own) = place.and_then(Path::parent) else {
            return true;
        };
        let ask = || !self.is_replayed && !self.is_source(identity, own);
        self.astray.get(&identity.input, own, ask)
    }

    /// Whether one of an input's files is beside a counted file whose own input is gone.
    pub(crate) fn has_taken_over(&self, input: &str, files: &[PathBuf], counted: &str) -> bool {
        let own = self.folder.join(counted);
        let ask = || !self.is_replayed && files.iter().any(|it| it.parent() == own.parent());
        let folder = Path::new(counted).parent().unwrap_or(Path::new(""));
        self.taken_over.get(input, folder, ask)
    }

    fn is_source(&self, identity: &Identity, own: &Path) -> bool {
        let own = resolved(&self.folder.join(own));
        let patterns = &identity.patterns;
        let mut folders = (patterns.iter()).filter_map(|it| Path::new(it).parent()?.to_str());
        own.is_dir() && (patterns.is_empty() || folders.any(|it| covers(&self.folder, it, &own)))
    }
}

/// Both paths are absolute.
fn way_between(start: &Path, end: &Path) -> PathBuf {
    let shared = start.iter().zip(end).take_while(|(a, b)| a == b).count();
    let up = start.iter().skip(shared).map(|_| "..".as_ref());
    up.chain(end.iter().skip(shared)).collect()
}
