//! Checks that the machine code and the constants of this process and its libraries do not change. Needs Linux's `/proc`.
//!
//! It remembers the CRC of each page when it first finds that page in memory. Reading the other pages would load them.
//! The probes of tracers and debuggers come and go, so they are left out of the CRC.

use super::probes::differs_only_by_probes;
use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};

/// The bits of an entry of `/proc/self/pagemap` that say that the page is in memory, and that it is not a private copy.
const PRESENT: u64 = 1 << 63;
const SHARED: u64 = 1 << 61;

pub(super) struct Code {
    memory: File,
    page_map: File,
    page_bytes: u64,
    /// The read-only parts of the files that had code at the start.
    mappings: Vec<Mapping>,
    checksums: HashMap<u64, u32>,
}

struct Mapping {
    path: String,
    /// The file that had this path at the start.
    inode: Option<u64>,
    offset: u64,
    addresses: Range<u64>,
    is_executable: bool,
}

impl Code {
    pub(super) fn open() -> io::Result<Code> {
        let maps = fs::read_to_string("/proc/self/maps")?;
        let all: Vec<_> = maps.lines().filter_map(parse).collect();
        let has_code = |path| all.iter().any(|other| (other.0, other.1) == ("r-xp", path));
        let fixed = all
            .iter()
            .filter(|(mode, path, ..)| matches!(*mode, "r-xp" | "r--p") && has_code(*path));
        let mappings = fixed.map(|(mode, path, offset, addresses)| Mapping {
            path: (*path).to_owned(),
            inode: fs::metadata(path).ok().map(|file| file.ino()),
            offset: *offset,
            addresses: addresses.clone(),
            is_executable: *mode == "r-xp",
        });
        Ok(Code {
            memory: File::open("/proc/self/mem")?,
            page_map: File::open("/proc/self/pagemap")?,
            page_bytes: page_bytes()?,
            mappings: mappings.collect(),
            checksums: HashMap::new(),
        })
    }

    /// Describes the first page that has changed, if one has.
    pub(super) fn check(&mut self) -> io::Result<Option<String>> {
        let mut page = vec![0; self.page_bytes as usize];
        for mapping in &self.mappings {
            let Range { start, end } = mapping.addresses;
            let addresses = (start..end).step_by(page.len());
            for (address, entry) in addresses.zip(self.entries(start..end)?) {
                if entry & PRESENT == 0 {
                    continue;
                }
                crate::watchdog::beat();
                self.memory.read_exact_at(&mut page, address)?;
                if self.checksums.get(&address) != Some(&crc32fast::hash(&page))
                    && let Some(crc) = self.checksum_without_probes(mapping, address, &page)?
                    && *self.checksums.entry(address).or_insert(crc) != crc
                {
                    let (path, offset) = (&mapping.path, mapping.offset + address - start);
                    return Ok(Some(format!(
                        "the machine code of {path} has changed in memory, in the page at offset {offset:#x}"
                    )));
                }
            }
        }
        Ok(None)
    }

    /// Returns `None` if somebody may have put probes there, and the file cannot tell.
    fn checksum_without_probes(
        &self,
        mapping: &Mapping,
        address: u64,
        page: &[u8],
    ) -> io::Result<Option<u32>> {
        if !mapping.is_executable {
            return Ok(Some(crc32fast::hash(page)));
        }
        let mut original = vec![0; page.len()];
        let offset = mapping.offset + address - mapping.addresses.start;
        // The last page of a file ends in zeros.
        let read = (mapping.open()).and_then(|file| file.read_at(&mut original, offset).ok());
        let is_usable = match read {
            Some(_) if differs_only_by_probes(page, &original) => {
                return Ok(Some(crc32fast::hash(&original)));
            }
            Some(_) => true,
            None => self.entries(address..address + self.page_bytes)?[0] & SHARED != 0,
        };
        Ok(is_usable.then(|| crc32fast::hash(page)))
    }

    /// The entries of the page map for these addresses.
    fn entries(&self, addresses: Range<u64>) -> io::Result<Vec<u64>> {
        let [first, end] = [addresses.start, addresses.end].map(|at| at / self.page_bytes);
        let mut bytes = vec![0; 8 * (end - first) as usize];
        self.page_map.read_exact_at(&mut bytes, 8 * first)?;
        let entries = bytes.as_chunks().0.iter();
        Ok(entries.map(|entry| u64::from_ne_bytes(*entry)).collect())
    }
}

impl Mapping {
    /// Opens its file, unless an upgrade has replaced that. The running binary can always be opened.
    fn open(&self) -> Option<File> {
        let is_same = |file: &File| file.metadata().ok().map(|file| file.ino()) == self.inode;
        let paths = [self.path.as_str(), "/proc/self/exe"].into_iter();
        paths.flat_map(File::open).find(is_same)
    }
}

/// Mode, path, offset and addresses of a line of `/proc/self/maps`, if it is about a file.
fn parse(line: &str) -> Option<(&str, &str, u64, Range<u64>)> {
    let hex = |digits| u64::from_str_radix(digits, 16).ok();
    let mut fields = line.split(' ');
    let (start, end) = fields.next()?.split_once('-')?;
    let (mode, offset) = (fields.next()?, hex(fields.next()?)?);
    Some((
        mode,
        &line[line.find('/')?..],
        offset,
        hex(start)?..hex(end)?,
    ))
}

fn page_bytes() -> io::Result<u64> {
    let facts = fs::read_to_string("/proc/self/smaps")?;
    let line = facts
        .lines()
        .find_map(|line| line.strip_prefix("KernelPageSize:"));
    let kib = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    Ok(1024 * kib.ok_or(io::ErrorKind::Unsupported)?)
}
