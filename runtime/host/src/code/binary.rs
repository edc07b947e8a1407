//! Checks the file of this program, which may have been damaged on its disk or in the system's cache before it started.
//!
//! A package has its checksum at its end. Any other build records one at its first start, under the id that the linker has given it.
//! That one leaves out the symbols, which are never loaded.

use super::{FILE_SUMS, SUM_BYTES, auxiliary_value, own_mapping};
use memmap2::MmapOptions;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{FileExt, symlink};
use std::path::PathBuf;

/// `packaging/stamp` appends the CRC and then this.
const STAMP: [u8; 8] = *b"PASCSUM1";
const TRAILER_BYTES: u64 = 4 + STAMP.len() as u64;
/// Mapping the file in parts keeps the process small.
const WINDOW_BYTES: u64 = 2 << 20;
/// The notes of an ELF file follow its headers.
const HEADER_BYTES: usize = 4096;
/// What stands between the length of a build id and the id: the type of its note, and the note's owner.
const BUILD_ID: &[u8] = if cfg!(target_endian = "little") {
    b"\x03\0\0\0GNU\0"
} else {
    b"\0\0\0\x03GNU\0"
};

/// Describes the damage, if there is any.
pub(super) fn find_damage() -> io::Result<Option<String>> {
    let file = open_own_file()?;
    let length = file.metadata()?.len();
    let mut trailer = [0; TRAILER_BYTES as usize];
    let body = length.saturating_sub(TRAILER_BYTES);
    file.read_exact_at(&mut trailer, body)?;
    let [a, b, c, d, mark @ ..] = trailer;
    if mark == STAMP {
        let is_intact = checksum(&file, body)? == u32::from_le_bytes([a, b, c, d]);
        return Ok((!is_intact).then(|| describe("it was packaged", "")));
    }
    let Some(record) = record_of(&file, length)? else {
        return Ok(None);
    };
    // A link is made in one step, so it is never seen half written.
    let sum = checksum(&file, own_mapping()?.1.min(length))?;
    let found = format!("{sum:08x}");
    match record.read_link() {
        Ok(known) if known.as_os_str() != &*found => {
            let advice = format!(
                "; if the error stays, that first start saw the damage, so remove {}",
                record.display()
            );
            return Ok(Some(describe("its first start", &advice)));
        }
        Ok(_) => {}
        // A user without a home has no place for the record.
        Err(_) => drop(
            fs::create_dir_all(record.with_file_name("")).and_then(|()| symlink(found, &record)),
        ),
    }
    Ok(None)
}

/// After `ld.so pasc`, the executable of the process is the loader. The kernel has then loaded no further one.
fn open_own_file() -> io::Result<File> {
    const AT_BASE: usize = 7;
    if cfg!(target_feature = "crt-static") || auxiliary_value(AT_BASE)? != 0 {
        return File::open("/proc/self/exe");
    }
    File::open(own_mapping()?.0)
}

fn describe(since: &str, advice: &str) -> String {
    let (path, _) = own_mapping().unwrap_or_default();
    format!("{path} has changed since {since}, so nothing was run\n   = install pasc again{advice}")
}

/// Stripping a file keeps its build id, so the name has its length too.
///
/// If damage changes the name, no record is found, and the check is skipped. So the name is built without `format!`, `memchr` or
/// `Path::join`. Results depend on those too, so one flip in them could both spoil a result and skip the check.
fn record_of(file: &File, length: u64) -> io::Result<Option<PathBuf>> {
    let mut header = [0; HEADER_BYTES];
    file.read_exact_at(&mut header, 0)?;
    let note = (header.windows(BUILD_ID.len())).position(|bytes| bytes == BUILD_ID);
    let id = note.and_then(|at| {
        let bytes = u32::from_ne_bytes(*header[..at].last_chunk()?);
        header[at + BUILD_ID.len()..].get(..bytes as usize)
    });
    Ok(cache().zip(id).map(|(mut path, id)| {
        path.extend(b"/pasc/binaries/");
        for byte in id.iter().chain(&length.to_be_bytes()) {
            path.extend([b'a' + (byte >> 4), b'a' + (byte & 15)]);
        }
        OsString::from_vec(path).into()
    }))
}

fn cache() -> Option<Vec<u8>> {
    let chosen = std::env::var_os("XDG_CACHE_HOME").map(OsString::into_vec);
    let absolute = chosen.filter(|folder| folder.starts_with(b"/"));
    absolute.or_else(|| {
        let mut home = std::env::home_dir()?.into_os_string().into_vec();
        home.extend(b"/.cache");
        Some(home)
    })
}

#[allow(
    unsafe_code,
    reason = "reading a copy of the file takes three times as long"
)]
fn checksum(file: &File, length: u64) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut sums = vec![0];
    for start in (0..length).step_by(WINDOW_BYTES as usize) {
        let bytes = WINDOW_BYTES.min(length - start) as usize;
        // SAFETY: the code of this process is mapped from the same file, so nobody may write to it.
        let window = unsafe { MmapOptions::new().offset(start).len(bytes).map(file) }?;
        let (pieces, rest) = window.as_chunks::<SUM_BYTES>();
        for piece in pieces {
            hasher.update(piece);
            sums.push(hasher.clone().finalize());
        }
        hasher.update(rest);
    }
    FILE_SUMS.get_or_init(|| sums);
    Ok(hasher.finalize())
}
