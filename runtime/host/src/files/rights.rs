//! Owners, modes and access lists of real files. Where a right cannot be copied, the new file gets fewer.

use super::Rights;

use nix::errno::Errno;
use nix::sys::stat::{Mode, umask};
use nix::unistd::{AccessFlags, access};
use std::fs::{File, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

const OWNER: u32 = 0o600;
const GROUP: u32 = 0o070;
const OTHERS: u32 = 0o007;
const SEARCH: u32 = 0o011;
const READ: u32 = 0o444;
const STICKY: u32 = 0o1000;

/// The mode of an ordinary new file. Only Linux shows the mask without setting it, which a fault could get wrong.
fn usual_mode() -> u32 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let shown = status.lines().find_map(|line| line.strip_prefix("Umask:"));
    let mask = shown.and_then(|digits| u32::from_str_radix(digits.trim(), 8).ok());
    0o666 & !mask.unwrap_or_else(|| *MASK)
}

/// Reading the mask sets it, so another thread may briefly create a more private file.
static MASK: LazyLock<u32> = LazyLock::new(|| {
    let mask = umask(Mode::S_IRWXG | Mode::S_IRWXO);
    umask(mask);
    #[allow(
        clippy::useless_conversion,
        reason = "the types differ between systems"
    )]
    u32::from(mask.bits())
});

pub(super) fn set(file: &File, rights: Rights) -> io::Result<()> {
    let mode = match rights {
        Rights::PrivateLike(model) if model.metadata()?.mode() & OTHERS != 0 => {
            adopt_owner(file, &model.metadata()?);
            OWNER
        }
        Rights::Like(model) | Rights::PrivateLike(model) => copy(file, model)?,
        Rights::Within(inputs) => within(file, inputs)?,
        Rights::Private => OWNER,
    };
    // Some file systems have no modes, and refuse this. The owner can always write, so that a rerun can take a draft over.
    let _ = file.set_permissions(Permissions::from_mode(mode | OWNER));
    Ok(())
}

/// Only root can give a file away, and others can choose only their own groups.
fn adopt_owner(file: &File, model: &Metadata) {
    let _ = fchown(file, None, Some(model.gid()));
    let _ = fchown(file, Some(model.uid()), None);
}

/// Returns the mode that the file is to get.
fn copy(file: &File, model: &Path) -> io::Result<u32> {
    let old = model.metadata()?;
    adopt_owner(file, &old);
    let mode = old.mode() & 0o777;
    if file.metadata()?.gid() != old.gid() {
        system::clear_list(file);
        // The members of the new group were among the others.
        return Ok(mode & !GROUP | (mode & OTHERS) << 3 & mode);
    }
    system::copy_list(file, model)?;
    Ok(mode)
}

fn within(file: &File, inputs: &[PathBuf]) -> io::Result<u32> {
    let mut mode = usual_mode();
    let group = file.metadata()?.gid();
    for path in inputs {
        let needed = if path.is_dir() { SEARCH } else { READ };
        match path.metadata() {
            Ok(input) if input.mode() & needed == needed => continue,
            Ok(input)
                if input.mode() & needed & GROUP != 0
                    && input.gid() == group
                    && !system::has_list(path) =>
            {
                mode &= !OTHERS
            }
            _ => mode &= OWNER,
        }
        system::clear_list(file);
    }
    Ok(mode)
}

pub(super) fn check_replaceable(path: &Path) -> io::Result<()> {
    let old = match path.metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        old => old?,
    };
    let folder = path.parent().unwrap_or(path).metadata()?;
    let user = nix::unistd::geteuid();
    let is_owner = user.is_root() || [old.uid(), folder.uid()].contains(&user.as_raw());
    // Only an immutable file gives `EPERM`.
    let is_locked = access(path, AccessFlags::W_OK) == Err(Errno::EPERM);
    Err(io::Error::other(if old.is_dir() {
        "it is a folder"
    } else if old.permissions().readonly() || is_locked {
        "it is read-only"
    } else if folder.mode() & STICKY != 0 && !is_owner {
        "it belongs to another user, and its folder lets only the owner replace it"
    } else if system::is_mounted(path) {
        "it is mounted by itself; mount its folder instead"
    } else {
        return Ok(());
    }))
}

#[cfg(target_os = "linux")]
mod system {
    use super::{File, Path, io};
    use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, XattrFlags};
    use rustix::fs::{fremovexattr, fsetxattr, getxattr, statx};
    use rustix::io::Errno;

    const POSIX: &str = "system.posix_acl_access";
    const NFS: &str = "system.nfs4_acl";
    /// The limit of Linux for one attribute.
    const MAX_BYTES: usize = 1 << 16;

    fn read(path: &Path, name: &str) -> io::Result<Option<Vec<u8>>> {
        let mut list = vec![0; MAX_BYTES];
        match getxattr(path, name, &mut list[..]) {
            Err(Errno::NODATA | Errno::NOTSUP | Errno::NOSYS) => Ok(None),
            length => Ok(Some(list[..length?].to_vec())),
        }
    }

    pub(super) fn has_list(path: &Path) -> bool {
        !matches!(read(path, POSIX), Ok(None))
    }

    /// Removes the list that a file has inherited from its folder, if any.
    pub(super) fn clear_list(file: &File) {
        let _ = fremovexattr(file, POSIX);
    }

    pub(super) fn copy_list(file: &File, model: &Path) -> io::Result<()> {
        clear_list(file);
        for name in [POSIX, NFS] {
            if let Some(list) = read(model, name)? {
                fsetxattr(file, name, &list, XattrFlags::empty())?;
            }
        }
        Ok(())
    }

    pub(super) fn is_mounted(path: &Path) -> bool {
        statx(CWD, path, AtFlags::empty(), StatxFlags::empty())
            .is_ok_and(|found| found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use super::{File, Path, io};

    pub(super) fn has_list(_: &Path) -> bool {
        false
    }

    pub(super) fn clear_list(_: &File) {}

    pub(super) fn copy_list(_: &File, _: &Path) -> io::Result<()> {
        Ok(())
    }

    pub(super) fn is_mounted(_: &Path) -> bool {
        false
    }
}
