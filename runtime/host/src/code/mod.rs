//! Checks that the machine code and the constants of this process and its libraries do not change. Needs Linux's `/proc`.
//!
//! For this program's own pages, the check before the start has left CRCs. For any other, it takes one when it first finds the page in memory. Reading the other pages would load them. A page that appears
//! later as a private copy must still match its file. The probes of tracers and debuggers come and go, so they are left out of the CRC.

#[cfg(target_os = "linux")]
mod binary;
mod checker;
mod probes;

pub use checker::{Checker, Finding};
use probes::differs_only_by_probes;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::sync::OnceLock;

/// The bits of an entry of `/proc/self/pagemap` that say that the page is in memory or swapped out, and that it is not a private copy.
const LOADED: u64 = 0b11 << 62;
const SHARED: u64 = 1 << 61;

const C_LIBRARY: [&str; 2] = ["/libc.so", "/ld-linux"];

/// The CRC of each start of this program's file whose length is a multiple of [`SUM_BYTES`].
static FILE_SUMS: OnceLock<Vec<u32>> = OnceLock::new();
const SUM_BYTES: usize = 4096;

/// Describes how the file of this program is damaged, if it is. Only Linux has this check.
pub fn damage_before_start() -> io::Result<Option<String>> {
    #[cfg(target_os = "linux")]
    return binary::find_damage();
    #[cfg(not(target_os = "linux"))]
    Ok(None)
}

/// The read-only pages of the files that had code at the start.
struct Pages {
    memory: File,
    page_map: File,
    page_bytes: usize,
    mappings: Vec<Mapping>,
    is_first_pass: bool,
}

struct Mapping {
    path: String,
    /// The file that had this path at the start.
    inode: Option<u64>,
    offset: u64,
    addresses: Range<u64>,
    is_executable: bool,
    /// Whether it is of the file that holds this code, or of the C library. Any other library could be unloaded during a check.
    stays_mapped: bool,
    /// One for each page.
    checksums: Vec<Option<u32>>,
    /// If the checksums come from [`FILE_SUMS`], each continues the CRC of the bytes before its page.
    seeds: Vec<u32>,
}

impl Pages {
    fn open() -> io::Result<Pages> {
        let page_bytes = page_bytes()?;
        let maps = fs::read("/proc/self/maps")?;
        let maps = String::from_utf8_lossy(&maps);
        let all: Vec<_> = maps.lines().filter_map(parse).collect();
        let here = own_address();
        let code_of = |path| {
            all.iter()
                .filter(move |other| (other.0, other.1) == ("r-xp", path))
        };
        let fixed = all.iter().filter(|(mode, path, ..)| {
            matches!(*mode, "r-xp" | "r--p") && code_of(*path).next().is_some()
        });
        let mappings = fixed.map(|(mode, path, offset, addresses)| {
            let is_own = code_of(*path).any(|(.., addresses)| addresses.contains(&here));
            let mut mapping = Mapping {
                path: (*path).to_owned(),
                inode: inode(fs::metadata(path)),
                offset: *offset,
                addresses: addresses.clone(),
                is_executable: *mode == "r-xp",
                stays_mapped: is_own || C_LIBRARY.iter().any(|name| path.contains(name)),
                checksums: vec![None; (addresses.end - addresses.start) as usize / page_bytes],
                seeds: Vec::new(),
            };
            // The loader may have written to any other part.
            if is_own && (mapping.is_executable || *offset == 0) {
                mapping.adopt_file_sums(page_bytes);
            }
            mapping
        });
        Ok(Pages {
            memory: File::open("/proc/self/mem")?,
            page_map: File::open("/proc/self/pagemap")?,
            page_bytes,
            mappings: mappings.collect(),
            is_first_pass: true,
        })
    }

    /// Describes the first page that has changed, if one has. It calls `beat` for each page.
    fn check(&mut self, beat: &dyn Fn()) -> io::Result<Option<String>> {
        self.visit(&|_| true, beat)
    }

    /// Like [`Pages::check`], for only the pages that have no checksum yet.
    fn add_new(&mut self) -> io::Result<Option<String>> {
        self.visit(&|checksum| checksum.is_none(), &|| ())
    }

    fn visit(
        &mut self,
        is_wanted: &dyn Fn(Option<u32>) -> bool,
        beat: &dyn Fn(),
    ) -> io::Result<Option<String>> {
        let is_first_pass = std::mem::take(&mut self.is_first_pass);
        let mut page = vec![0; self.page_bytes];
        for mapping in &mut self.mappings {
            if !mapping.checksums.iter().copied().any(is_wanted) {
                continue;
            }
            let first = mapping.addresses.start / self.page_bytes as u64;
            // The pages whose first checksum relies on their being shared with the file.
            let mut trusted = Vec::new();
            for (index, entry) in
                entries(&self.page_map, first, mapping.checksums.len())?.enumerate()
            {
                let known = mapping.checksums[index];
                if entry & LOADED == 0 || !is_wanted(known) {
                    continue;
                }
                beat();
                let start = (index * self.page_bytes) as u64;
                let crc = mapping.checksum(&self.memory, index, &mut page)?;
                if known == Some(crc)
                    || known.is_none()
                        && (entry & SHARED != 0 || is_first_pass && !mapping.is_executable)
                {
                    mapping.checksums[index] = Some(crc);
                    trusted.extend((known.is_none() && mapping.is_executable).then_some(index));
                    continue;
                }
                // A probe may come or go at any time, so the rest works on a copy.
                at(&self.memory, mapping.addresses.start + start)?.read_exact(&mut page)?;
                let original = mapping.original(start, page.len());
                let crc = match &original {
                    Some(original)
                        if mapping.is_executable && differs_only_by_probes(&page, original) =>
                    {
                        mapping.crc(index, original)
                    }
                    // Somebody may have put probes into this private copy, and the file cannot tell.
                    None if mapping.is_executable
                        && entries(&self.page_map, first + index as u64, 1)?
                            .all(|entry| entry & SHARED == 0) =>
                    {
                        continue;
                    }
                    _ => mapping.crc(index, &page),
                };
                let expected = original
                    .filter(|_| !is_first_pass)
                    .map_or(crc, |original| mapping.crc(index, &original));
                if *mapping.checksums[index].get_or_insert(expected) != crc {
                    return Ok(Some(format!(
                        "the machine code of {} has changed in memory, in the page at offset {:#x}",
                        mapping.path,
                        mapping.offset + start
                    )));
                }
            }
            mapping.forget_private(&self.page_map, first, &trusted)?;
        }
        Ok(None)
    }
}

impl Mapping {
    fn adopt_file_sums(&mut self, page_bytes: usize) {
        let all = FILE_SUMS.get().into_iter().flatten().copied();
        let sums = all
            .skip(self.offset as usize / SUM_BYTES)
            .step_by(page_bytes / SUM_BYTES);
        self.seeds = sums.take(self.checksums.len() + 1).collect();
        for (checksum, sum) in self.checksums.iter_mut().zip(self.seeds.iter().skip(1)) {
            *checksum = Some(*sum);
        }
    }

    /// The checksum that the page with this index has with these bytes.
    fn crc(&self, index: usize, page: &[u8]) -> u32 {
        let seed = self.seeds.get(index).copied().unwrap_or(0);
        let mut hasher = crc32fast::Hasher::new_with_initial(seed);
        hasher.update(page);
        hasher.finalize()
    }

    /// The checksum that the page with this index has now.
    #[allow(
        unsafe_code,
        reason = "reading through the kernel takes several times as long"
    )]
    fn checksum(&self, memory: &File, index: usize, buffer: &mut [u8]) -> io::Result<u32> {
        let address = self.addresses.start + (index * buffer.len()) as u64;
        if self.stays_mapped {
            let page = std::ptr::with_exposed_provenance(address as usize);
            // SAFETY: the page is read-only, and stays mapped while this code runs. The buffer has the size of one page.
            return Ok(self.crc(index, unsafe {
                std::slice::from_raw_parts(page, buffer.len())
            }));
        }
        at(memory, address)?.read_exact(buffer)?;
        Ok(self.crc(index, buffer))
    }

    /// A probe may have arrived since the page map was read, and be part of a new checksum. The next check compares such a page with its file.
    fn forget_private(&mut self, page_map: &File, first: u64, indexes: &[usize]) -> io::Result<()> {
        if indexes.is_empty() {
            return Ok(());
        }
        let entries = Vec::from_iter(entries(page_map, first, self.checksums.len())?);
        for &index in indexes {
            if entries[index] & LOADED != 0 && entries[index] & SHARED == 0 {
                self.checksums[index] = None;
            }
        }
        Ok(())
    }

    /// The same page from its file, unless an upgrade has replaced that. The running binary can always be opened.
    fn original(&self, start: u64, page_bytes: usize) -> Option<Vec<u8>> {
        let paths = [self.path.as_str(), "/proc/self/exe"].into_iter();
        let file = paths
            .flat_map(File::open)
            .find(|file| inode(file.metadata()) == self.inode)?;
        let mut page = Vec::with_capacity(page_bytes);
        at(&file, self.offset + start)
            .ok()?
            .take(page_bytes as u64)
            .read_to_end(&mut page)
            .ok()?;
        // The last page of a file ends in zeros.
        page.resize(page_bytes, 0);
        Some(page)
    }
}

/// An address in this program's code.
fn own_address() -> u64 {
    (Pages::open as *const ()).addr() as u64
}

/// The path of this program's file, and how much of it is mapped, from its start.
#[cfg(target_os = "linux")]
fn own_mapping() -> io::Result<(String, u64)> {
    let maps = fs::read("/proc/self/maps")?;
    let maps = String::from_utf8_lossy(&maps);
    let all = || maps.lines().filter_map(parse);
    let own = all().find(|(.., addresses)| addresses.contains(&own_address()));
    let (_, own_path, ..) = own.ok_or(io::ErrorKind::NotFound)?;
    let parts = all().filter(|(_, path, ..)| *path == own_path);
    let ends = parts.map(|(.., offset, addresses)| offset + addresses.end - addresses.start);
    Ok((own_path.to_owned(), ends.max().unwrap_or(0)))
}

fn at(mut file: &File, offset: u64) -> io::Result<&File> {
    file.seek(SeekFrom::Start(offset)).map(|_| file)
}

/// The entries of the page map, from the page with the number `first` on.
fn entries(page_map: &File, first: u64, count: usize) -> io::Result<impl Iterator<Item = u64>> {
    let mut entries = vec![[0; 8]; count];
    at(page_map, 8 * first)?.read_exact(entries.as_flattened_mut())?;
    Ok(entries.into_iter().map(u64::from_ne_bytes))
}

fn inode(metadata: io::Result<fs::Metadata>) -> Option<u64> {
    #[cfg(unix)]
    return Some(std::os::unix::fs::MetadataExt::ino(&metadata.ok()?));
    #[cfg(not(unix))]
    metadata.ok().and(None)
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

fn page_bytes() -> io::Result<usize> {
    const AT_PAGESZ: usize = 6;
    auxiliary_value(AT_PAGESZ)
}

/// A value that the kernel has given the process at its start.
fn auxiliary_value(wanted: usize) -> io::Result<usize> {
    let bytes = fs::read("/proc/self/auxv")?;
    let words = Vec::from_iter(
        bytes
            .as_chunks()
            .0
            .iter()
            .copied()
            .map(usize::from_ne_bytes),
    );
    let found = words.as_chunks().0.iter().find(|[key, _]| *key == wanted);
    Ok(found.ok_or(io::ErrorKind::Unsupported)?[1])
}

#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use super::*;
    use std::os::unix::fs::FileExt;

    #[test]
    fn a_probe_that_arrives_during_the_first_check_can_leave_again() -> io::Result<()> {
        let mut pages = Pages::open()?;
        pages
            .mappings
            .retain(|mapping| mapping.addresses.contains(&own_address()));
        // The last byte of the code is never executed. Reading it loads its page.
        let address = pages.mappings[0].addresses.end - 1;
        let memory = File::options()
            .read(true)
            .write(true)
            .open("/proc/self/mem")?;
        let mut original = [0];
        memory.read_exact_at(&mut original, address)?;
        // Some kernels forbid such writes, and then no probe can arrive.
        let write = |byte: u8| _ = memory.write_all_at(&[byte], address);
        assert_eq!(pages.check(&|| write(0xcc))?, None);
        write(original[0]);
        assert_eq!(pages.check(&|| {})?, None);
        Ok(())
    }
}
