//! Keeps the built-in programs after compiling them, so that the next start, and each further node, need not compile them again.
//!
//! A file counts only for the binary that wrote it. It has a CRC and the digest of both compilations, and the machine verifies it
//! like any program. If anything is wrong, the program is simply compiled.

use pasc_vm::{Program, cores, file};
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::PathBuf;

/// The place of one program in the cache.
pub(super) struct Entry {
    path: PathBuf,
    /// What the file begins with.
    stamp: String,
}

impl Entry {
    /// `None` if the user has no folder for caches.
    pub(super) fn of(name: &str) -> Option<Entry> {
        let folders = [
            ("CACHE_DIRECTORY", ""),
            ("XDG_CACHE_HOME", "pasc"),
            ("HOME", ".cache/pasc"),
        ];
        let folder = folders.into_iter().find_map(|(variable, below)| {
            let base = PathBuf::from(std::env::var_os(variable)?);
            (base.is_absolute() && is_private(&base.metadata().ok()?)).then(|| base.join(below))
        })?;
        let binary = fs::metadata("/proc/self/exe")
            .or_else(|_| std::env::current_exe()?.metadata())
            .ok()?;
        let identity = (
            binary.ino(),
            binary.len(),
            binary.ctime(),
            binary.ctime_nsec(),
        );
        Some(Entry {
            path: folder.join(name.replace([':', '/'], "-") + ".cache"),
            stamp: format!("{name} {identity:?} {}\n", cores::has_second_core()),
        })
    }

    pub(super) fn read(&self) -> Option<Program> {
        let (mut saved, mut bytes) = (File::open(&self.path).ok()?, Vec::new());
        is_private(&saved.metadata().ok()?).then_some(())?;
        saved.read_to_end(&mut bytes).ok()?;
        let program = file::read(bytes.strip_prefix(self.stamp.as_bytes())?).ok()?;
        program.is_intact().then_some(program)
    }

    /// Another process may read the file before it is complete, which its CRC shows.
    pub(super) fn write(&self, program: &Program) -> io::Result<()> {
        let bytes = file::write(program).map_err(io::Error::other)?;
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(self.path.with_file_name(""))?;
        let _ = fs::remove_file(&self.path);
        let mut saved = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&self.path)?;
        saved.write_all(&[self.stamp.as_bytes(), &bytes].concat())
    }
}

/// Whether no other user can have written it. A new pipe tells who this user is.
fn is_private(found: &fs::Metadata) -> bool {
    let own = io::pipe().and_then(|(end, _)| File::from(OwnedFd::from(end)).metadata());
    own.is_ok_and(|own| own.uid() == found.uid()) && found.mode() & 0o022 == 0
}
