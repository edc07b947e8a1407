//! Checks that the machine code and the constants of this process and its libraries do not change. Needs Linux's `/proc`.
//!
//! It remembers the CRC of each page when it first finds that page in memory. Reading the other pages would load them.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

/// The bit of an entry of `/proc/self/pagemap` that says that the page is in memory.
const PRESENT: u64 = 1 << 63;

pub(super) struct Code {
    memory: File,
    page_map: File,
    page_bytes: u64,
    /// The read-only parts of the files that had code at the start: path, offset in the file, and addresses.
    mappings: Vec<(String, u64, Range<u64>)>,
    checksums: HashMap<u64, u32>,
}

impl Code {
    pub(super) fn open() -> io::Result<Code> {
        let maps = fs::read_to_string("/proc/self/maps")?;
        let all: Vec<_> = maps.lines().filter_map(parse).collect();
        let has_code = |path| all.iter().any(|other| (other.0, other.1) == ("r-xp", path));
        let fixed = all
            .iter()
            .filter(|(mode, path, ..)| matches!(*mode, "r-xp" | "r--p") && has_code(*path));
        Ok(Code {
            memory: File::open("/proc/self/mem")?,
            page_map: File::open("/proc/self/pagemap")?,
            page_bytes: page_bytes()?,
            mappings: fixed
                .map(|(_, path, offset, range)| ((*path).to_owned(), *offset, range.clone()))
                .collect(),
            checksums: HashMap::new(),
        })
    }

    /// Describes the first page that has changed, if one has.
    pub(super) fn check(&mut self) -> io::Result<Option<String>> {
        let mut page = vec![0; self.page_bytes as usize];
        for (path, offset, range) in &self.mappings {
            let (first, end) = (range.start / self.page_bytes, range.end / self.page_bytes);
            let mut entries = vec![0; 8 * (end - first) as usize];
            self.page_map.read_exact_at(&mut entries, 8 * first)?;
            let entries = entries
                .as_chunks()
                .0
                .iter()
                .map(|entry| u64::from_ne_bytes(*entry));
            for (number, _) in (first..)
                .zip(entries)
                .filter(|(_, entry)| entry & PRESENT != 0)
            {
                self.memory
                    .read_exact_at(&mut page, number * self.page_bytes)?;
                let crc = crc32fast::hash(&page);
                if *self.checksums.entry(number).or_insert(crc) != crc {
                    let offset = offset + (number - first) * self.page_bytes;
                    return Ok(Some(format!(
                        "the machine code of {path} has changed in memory, in the page at offset {offset:#x}"
                    )));
                }
            }
        }
        Ok(None)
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
