//! Each side reads a regular file by itself, with its own descriptor and offset, so neither waits for the other.

use super::Source;
use crate::run::shared::Shared;
use crc32fast::Hasher;
use flate2::CrcReader;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::time::SystemTime;

struct Twin {
    file: File,
    /// The start offset, the current offset, and the CRC of the bytes in between.
    start: u64,
    offset: u64,
    crc: Hasher,
    /// The size and the time of the file when it was opened.
    size: u64,
    modified: Option<SystemTime>,
    ahead: Shared<Ahead>,
}

/// What the side that is ahead has found.
#[derive(Default)]
struct Ahead {
    /// The offset and length of each piece that the other side has still to read, and the CRC up to its end.
    pieces: VecDeque<(u64, usize, u32)>,
    end: Option<u64>,
}

impl Ahead {
    /// Whether the other side has read other bytes for this piece.
    fn differs(&mut self, offset: u64, count: usize, crc: u32) -> bool {
        let mut earlier = std::iter::from_fn(|| self.pieces.pop_front_if(|it| it.0 <= offset));
        earlier.any(|other| (other.0, other.1) == (offset, count) && other.2 != crc)
    }
}

/// Both start at the present position of the file, which need not be 0 for stdin.
pub(super) fn of(file: &File) -> io::Result<[Box<dyn Source>; 2]> {
    let ahead = Shared::default();
    let twin = || -> io::Result<Box<dyn Source>> {
        let (mut file, metadata) = (file.try_clone()?, file.metadata()?);
        let start = file.stream_position()?;
        Ok(Box::new(Twin {
            start,
            offset: start,
            crc: Hasher::new(),
            file,
            size: metadata.len(),
            modified: metadata.modified().ok(),
            ahead: ahead.clone(),
        }))
    };
    Ok([twin()?, twin()?])
}

/// Fails if a file that has ended is shorter than it was.
pub(super) fn refuse_early_end(file: &File, size: u64) -> io::Result<()> {
    if file.metadata()?.len() < size {
        return Err(changed("the file became shorter while it was read"));
    }
    Ok(())
}

/// Only one side may notice the change, so this kind of error counts as the system's.
fn changed(text: &str) -> io::Error {
    io::Error::new(ErrorKind::ResourceBusy, text)
}

fn overwritten() -> io::Error {
    changed("the file was overwritten while it was read")
}

impl Twin {
    fn was_modified(&self) -> io::Result<bool> {
        Ok(self.file.metadata()?.modified().ok() != self.modified)
    }

    /// A file may grow while it is read. Any other change would mix two versions.
    fn refuse_other_version(&self) -> io::Result<()> {
        if !self.was_modified()? {
            return Ok(());
        }
        (&self.file).seek(SeekFrom::Start(self.start))?;
        let mut again = CrcReader::new((&self.file).take(self.offset - self.start));
        io::copy(&mut again, &mut io::sink())?;
        if again.crc().sum() != self.crc.clone().finalize() {
            return Err(overwritten());
        }
        Ok(())
    }
}

impl Source for Twin {}

impl Read for Twin {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // The lock also protects the position, which both descriptors share.
        let ahead = &mut *self.ahead.lock();
        // The other side's end can only hide what was appended, so a damaged one cuts nothing off.
        let end = ahead.end.map_or(u64::MAX, |end| end.max(self.size));
        let room = end.saturating_sub(self.offset).min(buffer.len() as u64);
        self.file.seek(SeekFrom::Start(self.offset))?;
        let count = self.file.read(&mut buffer[..room as usize])?;
        if count == 0 && !buffer.is_empty() {
            refuse_early_end(&self.file, self.size)?;
            self.refuse_other_version()?;
            ahead.end.get_or_insert(self.offset);
            return Ok(0);
        }
        let offset = self.offset;
        self.crc.update(buffer.get(..count).unwrap_or_default());
        let crc = self.crc.clone().finalize();
        self.offset += count as u64;
        if ahead.pieces.back().is_none_or(|(last, ..)| *last < offset) {
            ahead.pieces.push_back((offset, count, crc));
        } else if ahead.differs(offset, count, crc) && self.was_modified()? {
            return Err(overwritten());
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    /// Changes a file after the first side has read all of it, and returns what the second side gets.
    fn read_after(change: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<String> {
        let mut file = tempfile::tempfile()?;
        file.write_all(b"old")?;
        file.set_modified(SystemTime::UNIX_EPOCH)?;
        file.rewind()?;
        let [first, second] = of(&file)?;
        assert_eq!(io::read_to_string(first)?, "old");
        change(&mut file)?;
        io::read_to_string(second)
    }

    #[test]
    fn both_sides_get_the_same_end_of_a_growing_file() {
        let read = read_after(|file| file.write_all(b"er"));
        assert_eq!(read.ok().as_deref(), Some("old"));
    }

    #[test]
    fn a_change_behind_both_sides_is_noticed_at_the_end() -> io::Result<()> {
        let mut file = tempfile::tempfile()?;
        file.write_all(b"old old")?;
        file.set_modified(SystemTime::UNIX_EPOCH)?;
        file.rewind()?;
        let mut sides = of(&file)?;
        for side in &mut sides {
            side.read_exact(&mut [0; 3])?;
        }
        file.rewind()?;
        file.write_all(b"new new")?;
        for side in sides {
            assert!(
                io::read_to_string(side).is_err_and(|it| it.to_string().contains("overwritten"))
            );
        }
        Ok(())
    }

    #[test]
    fn another_writer_is_not_taken_for_a_flipped_bit() {
        let overwritten = read_after(|file| file.rewind().and_then(|()| file.write_all(b"new")));
        let shortened = read_after(|file| file.set_len(1));
        for (read, word) in [(overwritten, "overwritten"), (shortened, "shorter")] {
            let error = read.expect_err("the file has changed");
            assert!(
                error.to_string().contains(word) && pasc_traces::unusable::is_from_system(&error)
            );
        }
    }
}
