//! A file system in memory that promises only what POSIX does.
//!
//! Each file and directory has two contents: what the cache shows, and what is on the disk. A power cut keeps any of the
//! unsynced sectors and changes of names, in any combination. Only a sector and a rename are atomic.

use crate::random::Random;
use pasc_core::system::Metadata;
use pasc_vm::record::stream::Reader;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};

const SECTOR_BYTES: usize = 512;
const ROOT: u64 = 0;

type Names = BTreeMap<String, u64>;

/// Names that get or lose an inode, all at once.
type Change = Vec<(String, Option<u64>)>;

#[derive(Clone, Default)]
pub(super) struct Inode {
    /// Its latest name, by which faults choose it.
    pub(super) name: String,
    pub(super) handles: u32,
    pub(super) is_locked: bool,
    /// Reads fail at this offset until it is overwritten.
    pub(super) bad_sector: Option<usize>,
    pub(super) cached: Vec<u8>,
    durable: Vec<u8>,
    dirty: Vec<Range<usize>>,
    /// The length that was allocated without being written.
    reserved: u64,
    write_end: usize,
    links: u64,
    is_directory: bool,
    names: Names,
    durable_names: Names,
    changes: Vec<Change>,
}

#[derive(Clone)]
pub(crate) struct Disk {
    inodes: BTreeMap<u64, Inode>,
    last_inode: u64,
    capacity: Option<u64>,
}

fn apply(change: &Change, names: &mut Names) {
    for (name, inode) in change {
        match inode {
            Some(inode) => names.insert(name.clone(), *inode),
            None => names.remove(name),
        };
    }
}

/// Looks at the words themselves, because the file has masks between them.
fn snapshot_holds(mut snapshot: &[u8], bytes: &[u8]) -> bool {
    let mut expanded = Vec::new();
    Reader::new(&mut snapshot)
        .and_then(|reader| reader.expand(&mut expanded))
        .is_ok()
        && memchr::memmem::find(&expanded, bytes).is_some()
}

impl Inode {
    fn length(&self) -> u64 {
        self.reserved.max(self.cached.len() as u64)
    }

    fn save(&mut self, range: Range<usize>) {
        let end = range.end.min(self.cached.len()).min(self.durable.len());
        let start = range.start.min(end);
        self.durable[start..end].copy_from_slice(&self.cached[start..end]);
    }

    fn sync(&mut self) {
        self.durable.resize(self.cached.len(), 0);
        while let Some(range) = self.dirty.pop() {
            self.save(range);
        }
        for change in self.changes.drain(..) {
            apply(&change, &mut self.durable_names);
        }
    }

    /// After a failed sync, Linux marks the pages clean. Reads still see them, but no later sync writes them.
    pub(super) fn fail_sync(&mut self) {
        self.dirty.clear();
    }

    fn lose_power(&mut self, random: &mut Random) {
        let survival = [0.0, 0.0, 0.5, 0.9][random.below(4) as usize];
        let (old, new) = (self.durable.len() as u64, self.cached.len() as u64);
        let length =
            [old, new, random.between(old.min(new), old.max(new))][random.below(3) as usize];
        self.durable.resize(length as usize, 0);
        let sectors = self
            .dirty
            .drain(..)
            .flat_map(|it| it.start / SECTOR_BYTES..it.end.div_ceil(SECTOR_BYTES));
        for sector in BTreeSet::from_iter(sectors) {
            if random.chance(survival) {
                self.save(sector * SECTOR_BYTES..(sector + 1) * SECTOR_BYTES);
            }
        }
        for change in self.changes.drain(..).filter(|_| random.chance(survival)) {
            apply(&change, &mut self.durable_names);
        }
        (self.cached, self.names) = (self.durable.clone(), self.durable_names.clone());
    }

    /// Damages a sector, and says how. Half of the time it is one of the last, where damage can hide.
    fn damage(&mut self, random: &mut Random) -> String {
        self.sync();
        let bytes = &mut self.cached;
        let sectors = bytes
            .len()
            .min(self.write_end)
            .max(1)
            .div_ceil(SECTOR_BYTES) as u64;
        let among = if random.chance(0.5) {
            sectors.min(3)
        } else {
            sectors
        };
        let start = (sectors - 1 - random.below(among)) as usize * SECTOR_BYTES;
        let end = bytes.len().min(start + SECTOR_BYTES);
        let how = match random.below(5) {
            0 => {
                bytes[start + random.below((end - start) as u64) as usize] ^= 1 << random.below(8);
                "has a flipped bit in the block at"
            }
            1 => {
                bytes[start..end].fill(0);
                "has zeros in the block at"
            }
            2 => {
                bytes[start..].fill(0);
                "has only zeros from"
            }
            3 => {
                self.bad_sector = Some(start);
                "cannot be read at"
            }
            _ => {
                bytes.truncate(start);
                "is cut off at"
            }
        };
        self.durable = self.cached.clone();
        format!("`{}` {how} byte {start}", self.name)
    }
}

impl Default for Disk {
    fn default() -> Disk {
        let root = Inode {
            is_directory: true,
            ..Inode::default()
        };
        Disk {
            inodes: BTreeMap::from([(ROOT, root)]),
            last_inode: ROOT,
            capacity: None,
        }
    }
}

/// The calls.
impl Disk {
    pub(super) fn inode(&mut self, inode: u64) -> &mut Inode {
        self.inodes.entry(inode).or_default()
    }

    pub(super) fn find(&self, path: &Path) -> io::Result<u64> {
        // Only a fault makes such a path, and no real disk would have it.
        let path = path.to_str().filter(|it| !it.contains('\0'));
        let mut names = path
            .ok_or(ErrorKind::InvalidFilename)?
            .split('/')
            .filter(|name| !["", "."].contains(name));
        let found = names.try_fold(ROOT, |inode, name| {
            self.inodes.get(&inode)?.names.get(name).copied()
        });
        found.ok_or(ErrorKind::NotFound.into())
    }

    /// The directory of a path, and the name in it.
    fn split(&self, path: &Path) -> io::Result<(u64, String)> {
        let (parent, name) = path
            .parent()
            .zip(path.file_name())
            .ok_or(ErrorKind::InvalidInput)?;
        Ok((self.find(parent)?, name.to_string_lossy().into_owned()))
    }

    pub(super) fn metadata(&mut self, inode: u64) -> Metadata {
        let it = self.inode(inode);
        Metadata {
            is_file: !it.is_directory,
            is_directory: it.is_directory,
            modified: None,
            length: it.length(),
            links: it.links,
            id: (0, inode),
        }
    }

    pub(super) fn list(&mut self, path: &Path) -> io::Result<Vec<String>> {
        Ok(self.inode(self.find(path)?).names.keys().cloned().collect())
    }

    pub(super) fn create(&mut self, path: &Path, is_directory: bool) -> io::Result<u64> {
        self.last_inode += 1;
        self.inode(self.last_inode).is_directory = is_directory;
        self.link(self.last_inode, path).map(|()| self.last_inode)
    }

    pub(super) fn link(&mut self, inode: u64, path: &Path) -> io::Result<()> {
        if self.find(path).is_ok() {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let (directory, name) = self.split(path)?;
        self.change(directory, vec![(name, Some(inode))]);
        Ok(())
    }

    /// A node renames only within a directory.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let (inode, (directory, old), (other, new)) =
            (self.find(from)?, self.split(from)?, self.split(to)?);
        if directory != other {
            return Err(ErrorKind::CrossesDevices.into());
        }
        self.change(directory, vec![(old, None), (new, Some(inode))]);
        Ok(())
    }

    pub(crate) fn remove(&mut self, path: &Path) -> io::Result<()> {
        let (directory, name) = self.find(path).and(self.split(path))?;
        self.change(directory, vec![(name, None)]);
        Ok(())
    }

    fn change(&mut self, directory: u64, change: Change) {
        for (name, inode) in &change {
            if let Some(inode) = inode {
                self.inode(*inode).name = name.clone();
            }
        }
        let directory = self.inode(directory);
        apply(&change, &mut directory.names);
        directory.changes.push(change);
        self.count_links();
    }

    /// Also forgets the files that not even a power cut could bring back.
    fn count_links(&mut self) {
        let (mut links, mut kept, mut todo) = (BTreeMap::new(), BTreeSet::from([ROOT]), vec![ROOT]);
        while let Some(inode) = todo.pop() {
            *links.entry(inode).or_insert(0) += 1;
            todo.extend(self.inode(inode).names.values());
        }
        for it in self.inodes.values() {
            kept.extend(it.durable_names.values());
            kept.extend(it.changes.iter().flatten().filter_map(|(_, inode)| *inode));
        }
        self.inodes.retain(|inode, it| {
            it.links = links.get(inode).copied().unwrap_or(0);
            it.handles > 0 || kept.contains(inode)
        });
    }

    /// Writes as many of the bytes as fit.
    pub(super) fn write(&mut self, inode: u64, offset: usize, bytes: &[u8]) -> io::Result<usize> {
        let free = self.free_bytes();
        let it = self.inode(inode);
        let count = bytes
            .len()
            .min((it.length() + free).saturating_sub(offset as u64) as usize);
        if count == 0 && !bytes.is_empty() {
            return Err(ErrorKind::StorageFull.into());
        }
        let range = offset..offset + count;
        it.cached.resize(it.cached.len().max(range.end), 0);
        it.cached[range.clone()].copy_from_slice(&bytes[..count]);
        it.write_end = range.end;
        it.bad_sector.take_if(|bad| range.contains(bad));
        if it.dirty.last() != Some(&range) {
            it.dirty.push(range);
        }
        Ok(count)
    }

    pub(super) fn resize(&mut self, inode: u64, length: u64) -> io::Result<()> {
        if length > self.inode(inode).length() + self.free_bytes() {
            return Err(ErrorKind::StorageFull.into());
        }
        let it = self.inode(inode);
        it.cached.truncate(length as usize);
        it.reserved = length;
        Ok(())
    }

    pub(super) fn sync(&mut self, inode: u64) {
        self.inode(inode).sync();
    }

    pub(super) fn free_bytes(&self) -> u64 {
        self.capacity
            .map_or(1 << 40, |all| all.saturating_sub(self.used_bytes()))
    }

    fn used_bytes(&self) -> u64 {
        self.inodes
            .values()
            .filter(|it| it.links > 0 || it.handles > 0)
            .map(Inode::length)
            .sum()
    }
}

/// The faults, and what the checks need to know.
impl Disk {
    /// Leaves this much space, or plenty. If it is negative, that much must be freed before anything fits.
    pub(crate) fn set_free_bytes(&mut self, free: Option<i64>) {
        self.capacity = free.map(|free| self.used_bytes().saturating_add_signed(free));
    }

    pub(super) fn is_limited(&self) -> bool {
        self.capacity.is_some()
    }

    pub(super) fn lose_power(&mut self, random: &mut Random) {
        self.inodes
            .values_mut()
            .for_each(|it| it.lose_power(random));
        self.count_links();
    }

    pub(super) fn close_all(&mut self) {
        for it in self.inodes.values_mut() {
            (it.handles, it.is_locked) = (0, false);
        }
    }

    /// A copy of all files as they are now.
    pub(crate) fn image(&self) -> Disk {
        let mut image = Disk {
            capacity: None,
            ..self.clone()
        };
        image.close_all();
        for it in image.inodes.values_mut() {
            it.sync();
        }
        image
    }

    /// Equal for disks whose files differ at most in their random numbers.
    #[cfg(test)]
    pub(super) fn shape(&self) -> Vec<(u64, [usize; 5])> {
        let shape = |it: &Inode| {
            [
                it.name.len(),
                it.cached.len(),
                it.durable.len(),
                it.dirty.len(),
                it.changes.len(),
            ]
        };
        self.inodes
            .values()
            .filter(|it| it.links > 0)
            .map(|it| (it.links, shape(it)))
            .collect()
    }

    fn files_in(&self, directory: &Path) -> impl Iterator<Item = (&String, u64, &Inode)> {
        let directory = self
            .find(directory)
            .ok()
            .and_then(|it| self.inodes.get(&it));
        let names = directory.into_iter().flat_map(|it| &it.names);
        names.filter_map(|(name, inode)| Some((name, *inode, self.inodes.get(inode)?)))
    }

    pub(crate) fn directories_in(&self, directory: &Path) -> impl Iterator<Item = PathBuf> {
        let entries = self.files_in(directory);
        let directories = entries.filter(|(.., inode)| inode.is_directory);
        directories.map(|(name, ..)| directory.join(name))
    }

    /// The checksum of each file in a directory, as a reader would find it now.
    pub(crate) fn contents(&self, directory: &Path) -> BTreeMap<String, u32> {
        let files = self.files_in(directory);
        files
            .map(|(name, _, it)| (name.clone(), crc32fast::hash(&it.cached)))
            .collect()
    }

    pub(crate) fn file(&self, path: &Path) -> Option<&[u8]> {
        Some(&self.inodes.get(&self.find(path).ok()?)?.cached)
    }

    /// The files of a directory that a start would find after any power cut. A staged file is renamed only once it is committed.
    fn durable_files(&self, directory: &Path) -> impl Iterator<Item = (&String, &Inode)> {
        let step = |parent: &Inode, name: &str| {
            let cached = parent.names.get(name)?;
            let was_staged = parent
                .durable_names
                .iter()
                .any(|(name, inode)| inode == cached && name.starts_with("next-"));
            self.inodes.get(if was_staged {
                cached
            } else {
                parent.durable_names.get(name)?
            })
        };
        let directory = self.inodes.get(&ROOT).and_then(|root| {
            directory
                .iter()
                .try_fold(root, |parent, name| step(parent, name.to_str()?))
        });
        directory.into_iter().flat_map(move |parent| {
            parent
                .names
                .keys()
                .filter_map(move |name| Some((name, step(parent, name)?)))
        })
    }

    pub(crate) fn durable_file(&self, directory: &Path, wanted: &str) -> Option<&[u8]> {
        self.durable_files(directory)
            .find(|(name, _)| *name == wanted)
            .map(|(_, it)| &it.durable[..])
    }

    /// Whether these bytes are safe in a file, at most `reach` bytes before the latest write to it.
    pub(crate) fn holds(&self, directory: &Path, bytes: &[u8], reach: usize) -> bool {
        let finder = memchr::memmem::Finder::new(bytes);
        // They are usually in the latest batch.
        [reach.min(4 << 10), reach].into_iter().any(|reach| {
            self.durable_files(directory).any(|(_, it)| {
                let end = it.write_end.min(it.durable.len());
                finder
                    .find(&it.durable[end.saturating_sub(reach)..end])
                    .is_some()
            })
        }) || self
            .durable_files(directory)
            .any(|(name, it)| name.starts_with("snapshot-") && snapshot_holds(&it.durable, bytes))
    }

    /// Damages or deletes a file of a directory, and says which.
    pub(crate) fn damage(&mut self, directory: &Path, random: &mut Random) -> String {
        let files = self
            .files_in(directory)
            .filter(|(.., it)| !it.cached.is_empty());
        let files = Vec::from_iter(files.map(|(name, inode, _)| (name.clone(), inode)));
        // The newest file of the log matters most.
        let newest = files
            .iter()
            .filter(|it| it.0.starts_with("log-"))
            .max_by_key(|it| (it.0.len(), &it.0));
        match newest
            .filter(|_| random.chance(0.5))
            .or(random.pick(&files))
        {
            None => "it has no data to damage".to_owned(),
            Some((name, _))
                if random.chance(0.15) && self.remove(&directory.join(name)).is_ok() =>
            {
                format!("`{name}` is deleted")
            }
            Some((_, inode)) => self.inode(*inode).damage(random),
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;

    /// What power cuts can leave of the file `a`.
    fn remains(disk: &Disk) -> BTreeSet<Option<Vec<u8>>> {
        let cut = |seed| {
            let mut disk = disk.clone();
            disk.lose_power(&mut Random::new(seed, 0));
            Some(disk.inode(disk.find("a".as_ref()).ok()?).cached.clone())
        };
        (0..300).map(cut).collect()
    }

    #[test]
    fn a_file_is_safe_only_once_it_and_its_directory_are_synced() {
        let (mut disk, whole) = (Disk::default(), vec![1; 2 * SECTOR_BYTES]);
        let file = disk.create("a".as_ref(), false).unwrap();
        disk.write(file, 0, &whole).unwrap();
        assert!(remains(&disk).contains(&Some([[0; SECTOR_BYTES], [1; SECTOR_BYTES]].concat())));
        disk.sync(file);
        assert_eq!(remains(&disk), [None, Some(whole.clone())].into());
        disk.sync(ROOT);
        assert_eq!(remains(&disk), [Some(whole)].into());
    }

    #[test]
    fn a_second_sync_does_not_make_up_for_one_that_failed() {
        let mut disk = Disk::default();
        let file = disk.create("a".as_ref(), false).unwrap();
        disk.write(file, 0, &[1]).unwrap();
        disk.inode(file).fail_sync();
        [file, ROOT].into_iter().for_each(|it| disk.sync(it));
        assert_eq!(disk.inode(file).cached, [1]);
        assert_eq!(remains(&disk), [Some(vec![0])].into());
    }

    #[test]
    fn a_full_disk_takes_a_part_and_gets_space_back() {
        let mut disk = Disk::default();
        let [one, other] = ["a", "b"].map(|name| disk.create(name.as_ref(), false).unwrap());
        disk.set_free_bytes(Some(3));
        assert_eq!(disk.write(one, 0, &[1; 5]).unwrap(), 3);
        assert!(disk.write(other, 0, &[1]).is_err());
        disk.remove("a".as_ref()).unwrap();
        assert_eq!(disk.write(other, 0, &[1]).unwrap(), 1);
    }
}
