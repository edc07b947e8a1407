//! The calls of a simulated disk. Before each one, another job may run, the node may die, or the call may fail.

use super::errors::Call;
use super::{Computer, Ending, Os, jobs};
use pasc_core::system::{Access, File, FileSystem, Metadata};
use pasc_inject::framework::watch;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::MutexGuard;

/// All Unix systems agree on this number.
const EIO: i32 = 5;

/// The longest pause before a call, in microseconds, while several jobs are at work.
const MAX_JITTER: u64 = 400;

struct Handle {
    os: Os,
    inode: u64,
    position: usize,
    has_lock: std::cell::Cell<bool>,
}

impl Os {
    /// Lets time pass, and fails if the node is dead by then.
    fn begin(&self, call: Call) -> io::Result<MutexGuard<'_, Computer>> {
        let mut computer = self.computer();
        let pause = match call {
            Call::Sync => computer.sync_takes(),
            _ if computer.busy_jobs > 1 => computer.random.below(MAX_JITTER),
            _ => 0,
        };
        if pause > 0 && self.is_alive() {
            drop(computer);
            jobs::pause(pause);
            computer = self.computer();
        }
        if self.is_alive()
            && !matches!(call, Call::Read | Call::Lookup)
            && let Some(ending) = computer.count_change().or(self.count_change())
        {
            self.end(&mut computer, ending);
        }
        match self.is_alive() {
            true => Ok(computer),
            false => Err(io::Error::other("the node is dead")),
        }
    }

    fn call(&self, call: Call, path: &Path) -> io::Result<MutexGuard<'_, Computer>> {
        let mut computer = self.begin(call)?;
        if call != Call::Lookup {
            watch::note_effect(0, path.as_os_str().as_encoded_bytes());
        }
        if computer.errors.is_some() {
            computer.check(
                call,
                &path.file_name().unwrap_or_default().to_string_lossy(),
            )?;
        }
        Ok(computer)
    }
}

impl Computer {
    /// Returns how the node ends if it is interrupted before this change of the disk.
    fn count_change(&mut self) -> Option<Ending> {
        let (left, ending) = self.interruption?;
        self.interruption = left.checked_sub(1).map(|left| (left, ending));
        (left == 0).then_some(ending)
    }

    fn check(&mut self, call: Call, name: &str) -> io::Result<()> {
        let errors = self
            .errors
            .as_mut()
            .filter(|it| it.calls.is_none_or(|it| it == call) && name.starts_with(&it.files));
        let Some(errors) = errors else { return Ok(()) };
        if errors.after > 0 {
            errors.after -= 1;
            return Ok(());
        }
        if self.random.below(errors.one_in.into()) > 0 {
            return Ok(());
        }
        self.errors.take_if(|it| it.once);
        self.failed_calls += 1;
        Err(io::Error::from_raw_os_error(EIO))
    }

    fn check_file(&mut self, call: Call, inode: u64) -> io::Result<()> {
        if self.errors.is_none() {
            return Ok(());
        }
        let name = self.disk.inode(inode).name.clone();
        self.check(call, &name)
    }
}

impl FileSystem for Os {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn File>> {
        let call = match access {
            Access::Create | Access::Draft => Call::Name,
            Access::Read | Access::Write => Call::Lookup,
        };
        let disk = &mut self.call(call, path)?.disk;
        let inode = match access {
            Access::Create => disk.create(path, false)?,
            Access::Draft => disk.find(path).or_else(|_| disk.create(path, false))?,
            Access::Read | Access::Write => disk.find(path)?,
        };
        disk.inode(inode).handles += 1;
        Ok(Box::new(Handle {
            os: self.clone(),
            inode,
            position: 0,
            has_lock: false.into(),
        }))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let disk = &mut self.call(Call::Lookup, path)?.disk;
        Ok(disk.metadata(disk.find(path)?))
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        self.call(Call::Lookup, directory)?.disk.list(directory)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.call(Call::Name, from)?.disk.rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        let disk = &mut self.call(Call::Name, from)?.disk;
        disk.link(disk.find(from)?, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let disk = &mut self.call(Call::Name, path)?.disk;
        match disk.list(path)?.is_empty() {
            true => disk.remove(path),
            false => Err(ErrorKind::IsADirectory.into()),
        }
    }

    fn truncate(&self, path: &Path, length: u64) -> io::Result<()> {
        let disk = &mut self.call(Call::Write, path)?.disk;
        watch::note_effect(length, &[]);
        disk.resize(disk.find(path)?, length)
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        let disk = &mut self.call(Call::Name, path)?.disk;
        disk.find(path)
            .or_else(|_| disk.create(path, true))
            .map(drop)
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        self.call(Call::Name, path)?.disk.remove(path)
    }

    fn free_bytes(&self, directory: &Path) -> Option<u64> {
        Some(self.call(Call::Lookup, directory).ok()?.disk.free_bytes())
    }
}

impl Handle {
    fn call(&self, call: Call) -> io::Result<MutexGuard<'_, Computer>> {
        let mut computer = self.os.begin(call)?;
        computer.check_file(call, self.inode).map(|()| computer)
    }

    /// Like a real read, it stops short before a place that cannot be read, and fails only there.
    fn read_at(&self, into: &mut [u8], offset: usize) -> io::Result<usize> {
        let mut computer = self.os.begin(Call::Read)?;
        let length = computer.disk.inode(self.inode).cached.len();
        if offset >= length {
            return Ok(0);
        }
        let percent = computer
            .errors
            .as_ref()
            .map_or(100, |it| it.readable_percent.min(100));
        let mut end = length * usize::from(percent) / 100;
        if offset >= end {
            computer.check_file(Call::Read, self.inode)?;
            end = length;
        }
        let file = computer.disk.inode(self.inode);
        end = file
            .bad_sector
            .filter(|bad| (offset..end).contains(bad))
            .unwrap_or(end);
        if end == offset {
            return Err(io::Error::from_raw_os_error(EIO));
        }
        let count = into.len().min(end - offset);
        into[..count].copy_from_slice(&file.cached[offset..offset + count]);
        Ok(count)
    }

    /// A write that fails may have written a part.
    fn write_at(&self, bytes: &[u8], offset: usize) -> io::Result<usize> {
        let mut computer = self.os.begin(Call::Write)?;
        // A disk's contents are not in the node's heap.
        let _scope = watch::enter_simulator();
        watch::note_effect(self.inode << 32 ^ offset as u64, bytes);
        let checked = computer.check_file(Call::Write, self.inode);
        let length = if checked.is_ok() {
            bytes.len()
        } else {
            computer.random.below(bytes.len() as u64) as usize
        };
        checked.and(computer.disk.write(self.inode, offset, &bytes[..length]))
    }
}

impl File for Handle {
    fn read_exact_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < into.len() {
            match self.read_at(&mut into[done..], offset as usize + done)? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                count => done += count,
            }
        }
        Ok(())
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            done += self.write_at(&bytes[done..], offset as usize + done)?;
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut computer = self.os.begin(Call::Sync)?;
        let _scope = watch::enter_simulator();
        watch::note_effect(self.inode, &[]);
        #[cfg(test)]
        if let Some(fault) = computer.before_sync {
            fault(&mut computer.disk);
        }
        let checked = computer.check_file(Call::Sync, self.inode);
        match checked {
            Ok(()) => computer.disk.sync(self.inode),
            Err(_) => computer.disk.inode(self.inode).fail_sync(),
        }
        checked
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(self.call(Call::Lookup)?.disk.metadata(self.inode))
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        watch::note_effect(self.inode << 32 ^ length, &[]);
        let mut computer = self.call(Call::Write)?;
        let _scope = watch::enter_simulator();
        computer.disk.resize(self.inode, length)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn try_lock(&self) -> io::Result<bool> {
        let was_locked = std::mem::replace(
            &mut self.call(Call::Lookup)?.disk.inode(self.inode).is_locked,
            true,
        );
        self.has_lock.set(!was_locked);
        Ok(!was_locked)
    }

    fn is_only_handle(&self) -> bool {
        self.call(Call::Lookup)
            .is_ok_and(|mut it| it.disk.inode(self.inode).handles == 1)
    }
}

impl Read for Handle {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.read_at(into, self.position)
            .inspect(|count| self.position += count)
    }

    fn read_to_end(&mut self, into: &mut Vec<u8>) -> io::Result<usize> {
        let length = self.os.computer().disk.inode(self.inode).cached.len();
        self.os.allocate(length)?;
        into.reserve(length);
        self.take(u64::MAX).read_to_end(into)
    }
}

impl Write for Handle {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_at(bytes, self.position)
            .inspect(|count| self.position += count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for Handle {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.position = match to {
            SeekFrom::Start(offset) => offset as usize,
            SeekFrom::Current(offset) => self.position.saturating_add_signed(offset as isize),
            SeekFrom::End(offset) => self.metadata()?.length.saturating_add_signed(offset) as usize,
        };
        Ok(self.position as u64)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        let disk = &mut self.os.computer().disk;
        let file = disk.inode(self.inode);
        file.handles = file.handles.saturating_sub(1);
        file.is_locked &= !self.has_lock.get();
    }
}
