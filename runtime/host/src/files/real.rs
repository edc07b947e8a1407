//! Files on a real disk.

use crate::files::{self as system, Access, FileSystem, Metadata, Rights, rights};
use nix::libc::{EMFILE, ENFILE, O_NOFOLLOW};
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Makes a type the file system of this computer.
pub trait Real {
    /// Registers a new descriptor, until the result is dropped. An error means that the descriptor belongs to somebody else.
    fn claim(&self, _file: &File) -> io::Result<Box<dyn Send>> {
        Ok(Box::new(()))
    }
}

struct RealFile {
    _claim: Box<dyn Send>,
    file: File,
}

fn describe(file: fs::Metadata) -> Metadata {
    Metadata {
        is_file: file.is_file(),
        is_directory: file.is_dir(),
        length: file.len(),
        links: file.nlink(),
        id: (file.dev(), file.ino()),
        modified: file.modified().ok(),
    }
}

impl<T: Real> FileSystem for T {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn system::File>> {
        let mut options = File::options();
        options
            .read(matches!(access, Access::Read | Access::Draft))
            .write(access != Access::Read);
        options.create_new(access == Access::Create).mode(0o600);
        if access == Access::Draft {
            options.create(true).custom_flags(O_NOFOLLOW);
        }
        let file = options.open(path)?;
        match self.claim(&file) {
            Ok(_claim) => Ok(Box::new(RealFile { _claim, file })),
            Err(damaged) => {
                // Closing it would hit the other owner.
                std::mem::forget(file);
                Err(damaged)
            }
        }
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        fs::metadata(path).map(describe)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(directory)? {
            names.extend(entry?.file_name().into_string());
        }
        Ok(names)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        // One flipped bit turns `unlink` into `mkdir`, and the empty directory would then block every start.
        fs::remove_file(path).or_else(|error| match error.kind() {
            io::ErrorKind::NotFound => Err(error),
            _ => fs::remove_dir(path).map_err(|_| error),
        })
    }

    fn truncate(&self, path: &Path, length: u64) -> io::Result<()> {
        Ok(nix::unistd::truncate(path, length as _)?)
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        // Being recursive, it succeeds if another node has just created the same directory.
        DirBuilder::new().mode(0o700).recursive(true).create(path)
    }

    fn create_open_directory(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    #[allow(
        clippy::useless_conversion,
        reason = "the types differ between systems"
    )]
    fn free_bytes(&self, directory: &Path) -> Option<u64> {
        let disk = nix::sys::statvfs::statvfs(directory).ok()?;
        let free = u64::from(disk.blocks_available()).saturating_mul(disk.fragment_size());
        (disk.blocks() > 0).then_some(free)
    }

    fn is_symlink(&self, path: &Path) -> bool {
        path.is_symlink()
    }

    fn resolve(&self, path: &Path) -> PathBuf {
        super::links::resolved(path)
    }

    fn check_replaceable(&self, path: &Path) -> io::Result<()> {
        rights::check_replaceable(path)
    }

    fn make_private(&self, path: &Path) {
        let mode = if path.is_dir() { 0o700 } else { 0o600 };
        // A mounted volume may belong to somebody else.
        let _ = fs::set_permissions(path, fs::Permissions::from_mode(mode));
    }

    #[cfg(target_os = "linux")]
    fn drop_from_cache(&self, path: &Path) {
        use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
        if let Ok(file) = File::open(path) {
            let _ = posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
        }
    }

    fn has_spare_descriptors(&self) -> bool {
        let opened = [(); 4].map(|()| File::open("/dev/null"));
        let mut errors = opened.iter().filter_map(|file| file.as_ref().err());
        !errors.any(|error| matches!(error.raw_os_error(), Some(EMFILE | ENFILE)))
    }
}

impl system::File for RealFile {
    fn read_exact_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(into, offset)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    fn metadata(&self) -> io::Result<Metadata> {
        self.file.metadata().map(describe)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    #[cfg(target_os = "linux")]
    fn allocate(&self, length: u64) -> io::Result<()> {
        let start = self.file.metadata()?.len();
        match length.saturating_sub(start) {
            0 => Ok(()),
            more => Ok(nix::fcntl::posix_fallocate(
                &self.file, start as _, more as _,
            )?),
        }
    }

    #[cfg(not(target_os = "linux"))]
    fn allocate(&self, length: u64) -> io::Result<()> {
        let zeros = vec![0; 1 << 20];
        let mut starts = (self.file.metadata()?.len()..length).step_by(zeros.len());
        starts.try_for_each(|start| {
            self.file
                .write_all_at(&zeros[..zeros.len().min((length - start) as usize)], start)
        })
    }

    fn try_lock(&self) -> io::Result<bool> {
        match self.file.try_lock() {
            Ok(()) => Ok(true),
            Err(TryLockError::WouldBlock) => Ok(false),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    fn is_only_handle(&self) -> bool {
        is_only_handle(&self.file)
    }

    fn set_rights(&self, wanted: Rights) -> io::Result<u32> {
        rights::set(&self.file, wanted)?;
        Ok(self.file.metadata()?.mode())
    }
}

impl Read for RealFile {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.file.read(into)
    }

    /// A file knows its length, and so takes no more memory than it needs.
    fn read_to_end(&mut self, into: &mut Vec<u8>) -> io::Result<usize> {
        self.file.read_to_end(into)
    }
}

impl Write for RealFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Seek for RealFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

/// Whether nobody else has the file open. Only then does Linux grant a write lease.
#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "no safe interface exists")]
fn is_only_handle(file: &File) -> bool {
    use nix::libc::{F_SETLEASE, F_UNLCK, F_WRLCK, SIGURG, fcntl};
    use std::os::fd::AsRawFd;
    // Opening a leased file signals the holder. The default signal would end the node, but SIGURG is ignored.
    const F_SETSIG: i32 = 10;
    let steps = [
        (F_SETSIG, SIGURG),
        (F_SETLEASE, F_WRLCK),
        (F_SETLEASE, F_UNLCK),
    ];
    // SAFETY: the descriptor is open, and these commands take an integer and touch no memory.
    steps
        .iter()
        .all(|&(command, argument)| unsafe { fcntl(file.as_raw_fd(), command, argument) } == 0)
}

#[cfg(not(target_os = "linux"))]
fn is_only_handle(_: &File) -> bool {
    false
}
