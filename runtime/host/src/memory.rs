//! A disk in memory, for the tests of several crates. It can fail and lose power.

use crate::disk::{Append, Disk};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::rc::Rc;

#[derive(Clone, Default)]
struct File {
    content: Vec<u8>,
    /// How much of it survives a loss of power.
    synced: usize,
    /// Offsets and old bytes of what was overwritten since the last sync. A loss of power brings them back.
    before: Vec<(usize, Vec<u8>)>,
}

impl File {
    fn new(content: &[u8]) -> File {
        File {
            content: content.to_vec(),
            synced: content.len(),
            before: Vec::new(),
        }
    }

    fn write(&mut self, offset: usize, bytes: &[u8]) {
        let end = self.content.len().min(offset + bytes.len());
        let old: Vec<u8> = self
            .content
            .splice(offset..end, bytes.iter().copied())
            .collect();
        if !old.is_empty() && self.before.iter().all(|(known, _)| *known != offset) {
            self.before.push((offset, old));
        }
    }
}

/// A directory in memory. Clones are the same directory.
#[derive(Clone, Default)]
pub struct Memory {
    files: Rc<RefCell<BTreeMap<String, File>>>,
    until_failure: Rc<Cell<Option<u32>>>,
}

impl Memory {
    /// A directory with these files.
    pub fn of(files: BTreeMap<String, Vec<u8>>) -> Memory {
        let files = files.into_iter();
        let files = files.map(|(name, content)| (name, File::new(&content)));
        Memory {
            files: Rc::new(RefCell::new(files.collect())),
            until_failure: Rc::default(),
        }
    }

    /// All files.
    pub fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let files = self.files.borrow();
        let files = files.iter();
        files
            .map(|(name, file)| (name.clone(), file.content.clone()))
            .collect()
    }

    /// Makes the disk fail once, after this many writes and syncs; `None` turns this off.
    pub fn fail_after(&self, count: Option<u32>) {
        self.until_failure.set(count);
    }

    /// Only what was synced is left.
    pub fn lose_power(&self) {
        for file in self.files.borrow_mut().values_mut() {
            for (offset, old) in file.before.drain(..).rev() {
                file.content[offset..offset + old.len()].copy_from_slice(&old);
            }
            file.content.truncate(file.synced);
        }
    }

    fn work(&self) -> io::Result<()> {
        let left = self.until_failure.get();
        let after = left.and_then(|left| left.checked_sub(1));
        self.until_failure.set(after);
        match left {
            Some(0) => Err(io::Error::other("the disk fails")),
            _ => Ok(()),
        }
    }
}

impl Disk for Memory {
    type File = Open;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.files.borrow().keys().cloned().collect())
    }

    fn reader(&self, name: &str) -> io::Result<impl io::Read> {
        let files = self.files.borrow();
        let file = files.get(name).ok_or(ErrorKind::NotFound)?;
        Ok(io::Cursor::new(file.content.clone()))
    }

    fn replace(&self, name: &str, content: &[u8]) -> io::Result<()> {
        self.work()?;
        let mut files = self.files.borrow_mut();
        files.insert(name.to_owned(), File::new(content));
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.work()?;
        let mut files = self.files.borrow_mut();
        let file = files.remove(from).ok_or(ErrorKind::NotFound)?;
        files.insert(to.to_owned(), file);
        Ok(())
    }

    fn open(&self, name: &str, offset: usize) -> io::Result<Open> {
        Ok(Open {
            disk: self.clone(),
            name: name.to_owned(),
            offset,
        })
    }
}

/// A file that is open.
pub struct Open {
    disk: Memory,
    name: String,
    offset: usize,
}

impl Open {
    fn change(&self, change: impl FnOnce(&mut File)) -> io::Result<()> {
        let mut files = self.disk.files.borrow_mut();
        change(files.get_mut(&self.name).ok_or(ErrorKind::NotFound)?);
        Ok(())
    }
}

impl Append for Open {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let worked = self.disk.work();
        // A write that fails may have written a part.
        let length = match worked {
            Ok(()) => bytes.len(),
            Err(_) => bytes.len() / 2,
        };
        self.change(|file| file.write(self.offset, &bytes[..length]))?;
        self.offset += length;
        worked
    }

    fn sync(&mut self) -> io::Result<()> {
        self.disk.work()?;
        self.change(|file| {
            file.synced = file.content.len();
            file.before.clear();
        })
    }

    fn holds(&mut self, offset: u64, bytes: &[u8]) -> io::Result<bool> {
        let files = self.disk.files.borrow();
        let rest = files.get(&self.name);
        let rest = rest.and_then(|file| file.content.get(offset as usize..));
        Ok(rest.is_some_and(|rest| rest.starts_with(bytes)))
    }

    fn note(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.change(|file| file.write(0, bytes))
    }
}
