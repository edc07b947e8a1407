//! The one way in which a directory gets new snapshots or a new log: at a start, an upgrade or a restore, and when it is
//! compacted, healed or given a copy.
//!
//! The new files are staged beside the old ones and read back. One rename of the manifest then commits them, and only after that
//! does anything old go. A change that is dropped before its commit removes its files.

use super::files::{PIECE, found};
use super::manifest::{Manifest, checksum_of, staged_name};
use super::notes;
use super::view::View;
use super::volume::Volume;
use crate::error::{into_io, is_full};
use crate::system::File;
use pasc_host::compact::{check_snapshots_reach, snapshot_name};
use pasc_host::disk::{Check, Disk};
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::log::{self, Log, MARK, SPARE, number_of};
use pasc_host::machine::Machine;
use pasc_host::store::{Beginning, Run};
use pasc_vm::record::stream::{Reader, Writer, flaw};
use serde::Serialize;
use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Write};
use std::sync::Arc;

pub(crate) struct Change {
    volume: Arc<Volume>,
    tag: u32,
    /// By their final names.
    staged: BTreeSet<String>,
    /// The snapshots that have not been synced and read back yet.
    unverified: Vec<(String, Box<dyn File>)>,
    /// The files whose checksums go into the manifest.
    listed: BTreeSet<String>,
    first_log: Option<u64>,
    keeps_spare: bool,
}

/// What happens after each [`PIECE`] of a snapshot.
#[derive(Clone, Copy)]
pub(crate) enum Pace<'p> {
    /// Sync each piece, so that a sync of the log never queues behind a large write.
    Sync,
    /// The loop is writing, and must not wait for the disk. This shows that it makes progress.
    Beat(&'p dyn Fn()),
}

struct Sink<'s> {
    file: &'s dyn File,
    length: u64,
    pace: Pace<'s>,
}

impl Write for Sink<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A socket refuses a write with an offset, so a damaged descriptor cannot send the state to a client.
        self.file.write_all_at(bytes, self.length)?;
        let pieces = self.length / PIECE as u64;
        self.length += bytes.len() as u64;
        match self.pace {
            Pace::Sync if self.length / PIECE as u64 > pieces => self.file.sync_data()?,
            Pace::Sync => {}
            Pace::Beat(beat) => beat(),
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Preparing.
impl Change {
    pub(crate) fn new(volume: &Arc<Volume>) -> Change {
        volume.room.begin_change();
        Change {
            tag: volume.files.system().random() as u32,
            volume: volume.clone(),
            staged: BTreeSet::new(),
            unverified: Vec::new(),
            listed: BTreeSet::new(),
            first_log: None,
            keeps_spare: false,
        }
    }

    fn stage(&mut self, name: &str) -> String {
        self.staged.insert(name.to_owned());
        staged_name(self.tag, name)
    }

    fn put(&mut self, name: &str, content: &[u8], is_right: Check) -> io::Result<()> {
        let (staged, volume) = (self.stage(name), &self.volume);
        volume.room.insist(&staged, || {
            volume.files.write_checked(&staged, content, is_right)
        })
    }

    pub(crate) fn put_note(&mut self, name: &str, content: &impl Serialize) -> io::Result<()> {
        let text = notes::encode(content)?;
        notes::copies_of(name)
            .try_for_each(|name| self.put(&name, text.as_bytes(), &notes::is_intact))
    }

    /// Stages a snapshot of this length. It takes its room first, so that the log cannot.
    pub(crate) fn put_snapshot(
        &mut self,
        address: &str,
        bytes: u64,
        pace: Pace,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let name = snapshot_name(address);
        let (staged, volume) = (self.stage(&name), &self.volume);
        volume.room.make(bytes)?;
        let file = volume.files.create_file(&staged)?;
        // Some file systems cannot allocate in advance.
        file.allocate(bytes)
            .or_else(|error| if is_full(&error) { Err(error) } else { Ok(()) })?;
        write(&mut Sink {
            file: &*file,
            length: 0,
            pace,
        })?;
        self.unverified.push((staged, file));
        self.listed.insert(name);
        Ok(())
    }

    /// Stages the snapshot of a process. If its copies differ, the error has the kind `InvalidData`.
    pub(crate) fn put_machine(
        &mut self,
        address: &str,
        machine: &mut Machine,
        pace: Pace,
    ) -> io::Result<()> {
        let parts = machine.snapshot_parts();
        let (head, words, tail) = parts
            .map_err(|why| io::Error::new(ErrorKind::InvalidData, format!("{address}: {why}")))?;
        let write = |out: &mut dyn Write| {
            let mut writer = Writer::new(out, head);
            writer.write(words)?;
            writer.finish(&tail)
        };
        self.put_snapshot(address, write(&mut io::sink())?, pace, |out| {
            write(out).map(drop)
        })
    }

    /// Stages the next file of a log, and its mark. An empty log begins a new history, which replaces all files of the present one.
    pub(crate) fn put_log(
        &mut self,
        log: &Log,
        processes: Vec<String>,
        connections: Vec<(usize, u64)>,
        run: Option<Run>,
    ) -> io::Result<Beginning> {
        debug_assert!(
            self.first_log.is_none(),
            "the change already says where the log begins"
        );
        let files = self.volume.files.clone();
        let mut newest = log.newest();
        if log.segments.is_empty() {
            newest = self
                .volume
                .view()?
                .list()?
                .iter()
                .filter_map(|name| number_of(name))
                .max()
                .unwrap_or(0);
            // Its old batches could pass for later ones of the new log.
            found(files.remove(SPARE))?;
        }
        let first = log
            .segments
            .first()
            .map_or(newest + 1, |oldest| oldest.header.file);
        self.first_log = Some(first);
        self.listed.extend((first..=newest + 1).map(log::name));
        self.listed.extend(
            processes
                .iter()
                .filter(|it| !it.is_empty())
                .map(|address| snapshot_name(address)),
        );
        let file = (newest + 1, files.system().random());
        let beginning = Beginning::new(log, processes, connections, run, file).map_err(into_io)?;
        self.put(&beginning.name(), &beginning.bytes, &|file| {
            beginning.is_right(&files, file)
        })?;
        self.put(MARK, &beginning.mark(), &|_| Ok(true))?;
        Ok(beginning)
    }

    /// Adds a file with which the running log has gone on.
    pub(crate) fn add_log(&mut self, file: u64) {
        debug_assert!(
            !self.begins_log(),
            "a change that begins a log lists all files itself"
        );
        self.listed.insert(log::name(file));
    }

    /// Drops the files of the log before this one, which the snapshots must cover. The last of them may be kept for reuse.
    pub(crate) fn drop_log_before(&mut self, file: u64, keeps_spare: bool) {
        debug_assert!(
            self.first_log.is_none(),
            "the change already says where the log begins"
        );
        (self.first_log, self.keeps_spare) = (Some(file), keeps_spare);
    }

    /// Opens the staged snapshot of a process.
    pub(crate) fn snapshot(&self, address: &str) -> io::Result<Box<dyn File>> {
        self.volume
            .files
            .readable(&staged_name(self.tag, &snapshot_name(address)))
    }

    /// The checksum of the state in a staged snapshot that has been verified.
    pub(crate) fn state_checksum(&self, address: &str) -> io::Result<u32> {
        debug_assert!(
            self.unverified.is_empty(),
            "a snapshot has not been verified"
        );
        let (file, mut checksum) = (self.snapshot(address)?, [0; 4]);
        // Only the CRC of the file follows it.
        file.read_exact_at(&mut checksum, file.metadata()?.length.saturating_sub(8))?;
        Ok(u32::from_le_bytes(checksum))
    }

    /// Takes the snapshot of a process out again.
    pub(crate) fn withdraw(&mut self, address: &str) -> io::Result<()> {
        let name = snapshot_name(address);
        let staged = staged_name(self.tag, &name);
        debug_assert!(self.staged.contains(&name), "`{name}` has not been staged");
        self.volume.files.remove(&staged)?;
        self.unverified.retain(|(other, _)| *other != staged);
        self.staged.remove(&name);
        self.listed.remove(&name);
        Ok(())
    }
}

/// Verifying and committing.
impl Change {
    /// Gets the snapshots to the disk, and reads them back.
    pub(crate) fn verify(&mut self) -> io::Result<()> {
        for (staged, file) in std::mem::take(&mut self.unverified) {
            file.sync_all()?;
            let read =
                Reader::new(&mut self.volume.files.readable(&staged)?).and_then(Reader::finish);
            read.map_err(|error| {
                flaw(&error).map_or(error, |_| Damaged("the new snapshot").into())
            })?;
        }
        Ok(())
    }

    /// After an error, a restart finds either the old files or the new ones.
    pub(crate) fn commit(mut self) -> io::Result<()> {
        self.verify()?;
        let volume = self.volume.clone();
        volume.files.sync()?;
        self.confirm_names()?;
        let state = volume.lock()?;
        let manifest = Guarded::new("the manifest", self.applied_to(state.manifest.get()?)?);
        // A wrong checksum would make a start refuse intact files.
        if self.applied_to(state.manifest.get()?)? != *manifest.get()? {
            return Err(Damaged("the manifest").into());
        }
        // A start has loaded its snapshots, and a new history needs no records.
        if self.first_log.is_some() && !self.begins_log() {
            let view = View::of(&volume.files, manifest.get()?.clone())?;
            check_snapshots_reach(&view, manifest.get()?.first_log).map_err(into_io)?;
        }
        debug_assert!(
            self.unverified.is_empty(),
            "a snapshot would be committed before it is verified"
        );
        self.staged.clear();
        volume.switch(state, manifest, self.keeps_spare)
    }

    /// A file that a fault has staged under another name would be left out. Listed files need no check, because the manifest reads them.
    fn confirm_names(&self) -> io::Result<()> {
        for name in self.staged.difference(&self.listed) {
            found(self.volume.files.metadata(&staged_name(self.tag, name)))?
                .ok_or(Damaged("the name of a file"))?;
        }
        Ok(())
    }

    /// Such a change lists all files itself.
    fn begins_log(&self) -> bool {
        self.staged.contains(MARK)
    }

    fn applied_to(&self, old: &Manifest) -> io::Result<Manifest> {
        let mut new = Manifest {
            generation: old.generation + 1,
            tag: self.tag,
            first_log: self.first_log.unwrap_or(old.first_log),
            ..Manifest::default()
        };
        debug_assert!(
            self.begins_log() || new.first_log >= old.first_log,
            "the manifest would need files of the log that it has dropped"
        );
        new.files = old
            .files
            .clone()
            .into_iter()
            .filter(|(name, _)| !new.has_dropped(name) && !self.begins_log())
            .collect();
        for name in &self.listed {
            let staged = self
                .staged
                .contains(name)
                .then(|| staged_name(self.tag, name));
            new.files.insert(
                name.clone(),
                checksum_of(&self.volume.files, name, staged.as_ref().unwrap_or(name))?,
            );
        }
        Ok(new)
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        for name in &self.staged {
            // The next start removes what is left.
            let _ = self.volume.files.remove(&staged_name(self.tag, name));
        }
        self.volume.room.end_change();
    }
}
