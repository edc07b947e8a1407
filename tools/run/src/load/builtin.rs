//! Paths such as `builtin:paxos`, which name a file inside the binary. `pasc` embeds those files and `pasc-run` does not.

use pasc_lang::SourceFile;
use pasc_vm::Program;
use std::path::Path;
use std::sync::OnceLock;

pub const PREFIX: &str = "builtin:";

/// The programs that a binary embeds.
pub trait Builtins: Sync {
    /// A program with the files that it uses. The error is a sentence.
    fn source(&self, path: &Path) -> Result<SourceFile, String>;

    /// The result of an earlier compilation of this source.
    fn cached(&self, source: &SourceFile) -> Option<Program>;

    /// Saves the result of a compilation, if that is possible.
    fn cache(&self, source: &SourceFile, program: &Program);
}

static BUILTINS: OnceLock<&dyn Builtins> = OnceLock::new();

/// Call this before any program is loaded.
pub fn register(builtins: &'static dyn Builtins) {
    BUILTINS.get_or_init(|| builtins);
}

/// Whether a path names an embedded file rather than one on disk.
pub fn is_builtin(path: &Path) -> bool {
    path.to_str().is_some_and(|path| path.starts_with(PREFIX))
}

/// The embedded programs, if the path names one and this binary has any.
pub(super) fn provider(path: &Path) -> Option<&'static dyn Builtins> {
    BUILTINS.get().copied().filter(|_| is_builtin(path))
}

pub(super) fn source(path: &Path) -> Result<SourceFile, String> {
    let builtins = provider(path).ok_or("only the full `pasc` command has built-in programs")?;
    builtins.source(path)
}
