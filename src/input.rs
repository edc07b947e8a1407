//! Reading users' text files. Each kind of file has a size limit, which `docs/command.md` lists.

use crate::exit::Failed;
use pasc_traces::bounded;
use std::path::Path;

/// Reads a text file in UTF-8 or UTF-16, with or without a byte order mark. Lines end in `\n` afterwards. `what` names
/// the kind of file if it is too large, as in "a cluster file".
pub(crate) fn read_text(path: &Path, limit_bytes: usize, what: &str) -> Result<String, Failed> {
    bounded::read_text(path, limit_bytes, what)
        .map_err(|error| Failed::read(path.display(), &error))
}
