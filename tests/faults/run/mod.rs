//! Bits that flip in `pasc run` outside the machine: aimed at its buffers, constants and plans, and at random.
#![cfg(target_os = "linux")]

mod buffers;
#[cfg(target_arch = "x86_64")]
mod campaign;
mod constants;
mod copies;
mod plans;
mod zones;

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::Duration;

/// Waits until the process does nothing, because it waits for its input or for its reader. All threads must sleep: the main one also
/// does while it waits for the compiler's second thread.
fn wait_until_blocked(child: &Child) {
    let state = |thread: &Path| {
        let stat = std::fs::read_to_string(thread.join("stat")).ok()?;
        stat.rsplit(") ").next()?.chars().next()
    };
    let process = PathBuf::from(format!("/proc/{}", child.id()));
    let mut quiet = 0;
    while quiet < 20 {
        std::thread::sleep(Duration::from_millis(10));
        assert_ne!(state(&process), Some('Z'), "the run has ended");
        let mut threads = std::fs::read_dir(process.join("task")).unwrap().flatten();
        let sleeps = threads.all(|thread| state(&thread.path()) == Some('S'));
        quiet = if sleeps { quiet + 1 } else { 0 };
    }
}

/// Flips the lowest bit of the last byte of one copy of `needle`, in memory with these rights. Returns false if there are not that many copies.
fn flip(child: &Child, rights: &str, needle: &[u8], copy: usize) -> bool {
    flip_byte(child, rights, Aim::at(needle, needle.len() - 1), copy)
}

/// The byte at `index` in a copy of `needle` whose address is a multiple of `alignment`.
#[derive(Clone, Copy)]
struct Aim<'n> {
    needle: &'n [u8],
    index: usize,
    alignment: usize,
}

impl<'n> Aim<'n> {
    fn at(needle: &'n [u8], index: usize) -> Self {
        Aim {
            needle,
            index,
            alignment: 1,
        }
    }
}

/// Like [`flip`], for any byte.
fn flip_byte(child: &Child, rights: &str, aim: Aim, copy: usize) -> bool {
    let process = format!("/proc/{}", child.id());
    let memory = File::options()
        .read(true)
        .write(true)
        .open(format!("{process}/mem"))
        .unwrap();
    let maps = std::fs::read_to_string(format!("{process}/maps")).unwrap();
    let mut places = Vec::new();
    for map in maps.lines().filter(|map| map.contains(rights)) {
        let (start, end) = map.split(' ').next().unwrap().split_once('-').unwrap();
        let [start, end] = [start, end].map(|digits| u64::from_str_radix(digits, 16).unwrap());
        let mut bytes = vec![0; (end - start) as usize];
        if memory.read_exact_at(&mut bytes, start).is_ok() {
            let found = memchr::memmem::find_iter(&bytes, aim.needle);
            let aligned = found.filter(|at| at.is_multiple_of(aim.alignment));
            places.extend(aligned.map(|at| start + (at + aim.index) as u64));
        }
    }
    let flipped = [aim.needle[aim.index] ^ 1];
    places
        .get(copy)
        .inspect(|place| memory.write_all_at(&flipped, **place).unwrap())
        .is_some()
}
