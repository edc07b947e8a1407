//! The memory limit of the node's container or systemd unit, under cgroup v1 or v2.
//!
//! The kernel grants allocations beyond that limit, and kills the process when it uses them. So the node has to ask. The allocator
//! and a signal handler ask too, which is why the files stay open and are read without allocating.

use std::env;
use std::fs::{self, File};
use std::num::NonZeroU64;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Version 1 shows a missing limit as a huge number.
const UNLIMITED: u64 = 1 << 60;

/// Holds the number of nodes that one command has started. They are in the same groups, so each gets an equal part of the limit.
pub const NODES_VARIABLE: &str = "PASC_LOCAL_NODES";

static GROUPS: OnceLock<Vec<Group>> = OnceLock::new();

struct Names {
    /// The lowest counts. Above `memory.high`, the kernel stalls a process that has no swap.
    limits: &'static [&'static str],
    usage: &'static str,
    /// The lines of `memory.stat` for the cache of files. Shared memory, which cannot be dropped, is not among them.
    cache: [&'static str; 2],
}

const V1: Names = Names {
    limits: &["memory.limit_in_bytes"],
    usage: "memory.usage_in_bytes",
    cache: ["total_active_file", "total_inactive_file"],
};
const V2: Names = Names {
    limits: &["memory.max", "memory.high"],
    usage: "memory.current",
    cache: ["active_file", "inactive_file"],
};

/// A group that has a limit: the node's own, or one above it.
struct Group {
    names: &'static Names,
    limits: Vec<File>,
    usage: File,
    stat: File,
}

fn read<'b>(file: &File, buffer: &'b mut [u8]) -> Option<&'b str> {
    let length = file.read_at(buffer, 0).ok()?;
    str::from_utf8(&buffer[..length]).ok()
}

fn number(file: &File) -> Option<u64> {
    read(file, &mut [0; 32])?
        .trim()
        .parse()
        .ok()
        .filter(|number| *number < UNLIMITED)
}

impl Group {
    fn open(directory: &Path, names: &'static Names) -> Option<Group> {
        let open = |name: &str| File::open(directory.join(name)).ok();
        let group = Group {
            names,
            limits: names.limits.iter().copied().filter_map(open).collect(),
            usage: open(names.usage)?,
            stat: open("memory.stat")?,
        };
        group.limit().map(|_| group)
    }

    fn limit(&self) -> Option<u64> {
        self.limits.iter().filter_map(number).min()
    }

    fn cache(&self) -> u64 {
        let mut buffer = [0; 2048];
        let lines = read(&self.stat, &mut buffer)
            .unwrap_or_default()
            .lines()
            .filter_map(|line| line.split_once(' '));
        lines
            .filter(|(name, _)| self.names.cache.contains(name))
            .filter_map(|(_, bytes)| bytes.parse::<u64>().ok())
            .sum()
    }

    fn has_room(&self, bytes: u64) -> bool {
        let excess = number(&self.usage)
            .zip(self.limit())
            .and_then(|(usage, limit)| usage.saturating_add(bytes).checked_sub(limit));
        excess.is_none_or(|excess| excess <= self.cache())
    }
}

/// Takes the contents of `/proc/self/cgroup` and `/proc/self/mountinfo`.
fn find(memberships: &str, mounts: &str) -> Vec<Group> {
    let has_memory = |list: &str| list.split(',').any(|name| name == "memory");
    let locate = |mount: &str| -> Option<(PathBuf, PathBuf, &'static Names)> {
        let (place, kind) = mount.split_once(" - ")?;
        let is_v1 = kind.starts_with("cgroup ") && has_memory(kind.rsplit(' ').next()?);
        let is_own = |controllers: &str| {
            if is_v1 {
                has_memory(controllers)
            } else {
                controllers.is_empty() && kind.starts_with("cgroup2 ")
            }
        };
        let (_, own) = memberships
            .lines()
            .filter_map(|line| line.split_once(':')?.1.split_once(':'))
            .find(|(list, _)| is_own(list))?;
        // A container may see only its own part of the hierarchy.
        let mut paths = place
            .split(' ')
            .skip(3)
            .map(|path| path.replace("\\040", " ").replace("\\134", "\\"));
        let (root, point) = (paths.next()?, PathBuf::from(paths.next()?));
        Some((
            point.join(Path::new(own).strip_prefix(root).ok()?),
            point,
            if is_v1 { &V1 } else { &V2 },
        ))
    };
    let mut groups = Vec::new();
    for (own, point, names) in mounts.lines().filter_map(locate) {
        groups.extend(
            own.ancestors()
                .take_while(|path| path.starts_with(&point))
                .filter_map(|path| Group::open(path, names)),
        );
    }
    groups
}

/// This node's part of the lowest limit, in bytes. The first call looks for the groups.
pub(crate) fn limit() -> Option<u64> {
    let text = |path| String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned();
    let groups =
        GROUPS.get_or_init(|| find(&text("/proc/self/cgroup"), &text("/proc/self/mountinfo")));
    let limit = groups.iter().filter_map(Group::limit).min()?;
    let nodes = env::var(NODES_VARIABLE).ok().and_then(|it| it.parse().ok());
    Some(limit / nodes.unwrap_or(NonZeroU64::MIN))
}

/// Whether this much more memory fits under all limits, once the kernel has dropped its cache.
pub(crate) fn has_room(bytes: usize) -> bool {
    GROUPS
        .get()
        .into_iter()
        .flatten()
        .all(|group| group.has_room(bytes as u64))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_an_outer_group_counts_and_its_cache_does_not() {
        let top = env::temp_dir().join(format!("pasc-cgroup-{}", std::process::id()));
        for (names, unlimited, membership, root, kind) in [
            (
                &V1,
                "9223372036854771712",
                "5:cpu:/\n4:memory:/pod/node\n0::/",
                "/",
                "cgroup cgroup rw,memory",
            ),
            (
                &V1,
                "9223372036854771712",
                "4:memory:/docker/pod/node",
                "/docker",
                "cgroup cgroup rw,memory",
            ),
            (&V2, "max", "0::/pod/node", "/", "cgroup2 cgroup2 rw"),
        ] {
            fs::create_dir_all(top.join("pod/node")).unwrap();
            let stat = format!("shmem 77\n{} 200\n{} 100", names.cache[0], names.cache[1]);
            for (group, limit) in [("pod", "1000"), ("pod/node", unlimited)] {
                for (name, text) in [
                    (names.limits[0], unlimited),
                    (names.limits[names.limits.len() - 1], limit),
                    (names.usage, "900"),
                    ("memory.stat", &stat),
                ] {
                    fs::write(top.join(group).join(name), format!("{text}\n")).unwrap();
                }
            }
            let mounts = format!(
                "1 0 8:1 / / rw - ext4 disk rw\n2 1 0:9 {root} {} rw shared:4 - {kind}",
                top.display()
            );
            let groups = find(membership, &mounts);
            assert!(
                groups.len() == 1 && groups[0].has_room(400) && !groups[0].has_room(401),
                "{membership}"
            );
            fs::remove_dir_all(&top).unwrap();
        }
    }
}
