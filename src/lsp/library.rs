//! Copies of the standard library's modules, so that an editor has a file to open for a definition in one of them.

use crate::lsp::text::Text;
use crate::lsp::uri::{self, canonical};
use crate::lsp::workspace::Document;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The folder for the copies, in the user's cache.
fn folder() -> Option<PathBuf> {
    let variable = |name| {
        env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    let cache = variable("XDG_CACHE_HOME").or_else(|| variable("LOCALAPPDATA"));
    let cache = cache.or_else(|| Some(env::home_dir()?.join(".cache")))?;
    Some(canonical(&cache.join("pasc").join("std")))
}

pub(crate) fn is_copy(path: &Path) -> bool {
    folder().is_some_and(|folder| path.starts_with(folder))
}

/// A module, as the file that an editor can open.
pub(crate) fn document(module: &str) -> Option<Document> {
    let text = Text::new(pasc_stdlib::module(module)?);
    Some(Document::new(
        uri::from_path(&copy_of(module)?)?,
        text,
        None,
    ))
}

/// The path of a read-only copy of a module. Each version has a folder of its own, because several versions of `pasc` may
/// run at once.
fn copy_of(module: &str) -> Option<PathBuf> {
    let text = pasc_stdlib::module(module)?;
    let folder = folder()?.join(format!("{:08x}", crc32fast::hash(text.as_bytes())));
    let path = folder.join(format!("{module}.pasc"));
    if fs::read_to_string(&path).ok().as_deref() != Some(text) {
        let unfinished = folder.join(format!("{module}.{}", std::process::id()));
        fs::create_dir_all(&folder).ok()?;
        fs::write(&unfinished, text).ok()?;
        let mut permissions = fs::metadata(&unfinished).ok()?.permissions();
        permissions.set_readonly(true);
        fs::set_permissions(&unfinished, permissions).ok()?;
        fs::rename(&unfinished, &path).ok()?;
    }
    Some(path)
}
