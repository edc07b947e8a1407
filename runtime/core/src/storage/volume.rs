//! A locked data directory that is being written. It keeps the manifest, and makes the files follow it.

use super::directory::own_files;
use super::files::{Files, UNFINISHED, found, free};
use super::manifest::{Manifest, STAGED, checksum_of};
use super::notes::{self, MANIFEST};
use super::room::Room;
use super::view::View;
use crate::system::{Access, File, lock_patiently};
use pasc_host::disk::Disk;
use pasc_host::guard::{Damaged, Guarded, twice};
use pasc_host::log::{Foreign, SPARE, number_of};
use std::hint::black_box;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

pub(crate) struct Volume {
    /// Writes through these draw on the reserve.
    pub(crate) files: Files,
    pub(crate) room: Arc<Room>,
    state: Mutex<State>,
}

/// Files keep their names while this is locked.
pub(super) struct State {
    pub(super) manifest: Guarded<Manifest>,
    /// False after a commit has failed. The disk may then have this manifest or the previous one, so nothing else may change first.
    is_settled: bool,
}

/// Files that have lost their names, and whose space is still to be freed.
pub(super) type Dropped = Vec<Box<dyn File>>;

impl Volume {
    /// Completes the last change if it was committed, and removes the files of any other.
    pub(crate) fn open(files: &Files, view: &View<Files>) -> io::Result<Arc<Volume>> {
        let (room, guarded) = (Arc::new(Room::new(files)), view.confirmed_manifest()?);
        let volume = Volume {
            files: files.with_room(&room),
            room,
            state: Mutex::new(State {
                manifest: guarded.clone(),
                is_settled: true,
            }),
        };
        let manifest = guarded.get()?;
        match manifest.exists() {
            true if notes::has_copies(files, MANIFEST, manifest) => {}
            true => notes::write(&volume.files, MANIFEST, manifest)?,
            false => notes::copies_of(MANIFEST)
                .try_for_each(|name| found(files.remove(&name)).map(drop))?,
        }
        files.sync()?;
        volume.follow(&guarded, false)?;
        let names = own_files(files)?;
        let [leftovers, _] = twice("the list of unfinished files", |_| {
            let is_leftover =
                |name: &&String| name.ends_with(UNFINISHED) || name.starts_with(STAGED);
            io::Result::Ok(Vec::from_iter(
                names
                    .iter()
                    .filter(is_leftover)
                    .map(|name| files.path().join(name)),
            ))
        })?;
        leftovers
            .iter()
            .try_for_each(|path| files.system().remove(path))?;
        Ok(Arc::new(volume))
    }

    pub(super) fn lock(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = lock_patiently(&self.state, self.files.system());
        if !state.is_settled {
            self.settle(&mut state, false)?;
        }
        Ok(state)
    }

    pub(crate) fn view(&self) -> io::Result<View<Files>> {
        View::of(&self.files, self.lock()?.manifest.get()?.clone())
    }

    /// Commits a manifest. With `keeps_spare`, the last file that the log drops is kept for reuse.
    pub(super) fn switch(
        &self,
        mut state: MutexGuard<State>,
        manifest: Guarded<Manifest>,
        keeps_spare: bool,
    ) -> io::Result<()> {
        *state = State {
            manifest,
            is_settled: false,
        };
        // Each step can be repeated, and the second attempt writes new files instead of trusting a sync that has failed.
        let dropped = self
            .settle(&mut state, keeps_spare)
            .or_else(|_| self.settle(&mut state, false))?;
        drop(state);
        dropped.into_iter().try_for_each(free)
    }

    fn settle(&self, state: &mut State, keeps_spare: bool) -> io::Result<Dropped> {
        notes::write(&self.files, MANIFEST, state.manifest.get()?)?;
        // A fault can make a rename report success although it has not happened.
        for name in notes::copies_of(MANIFEST) {
            if notes::read_file(&self.files, &name)?.as_ref() != Some(state.manifest.get()?) {
                return Err(Damaged("the manifest").into());
            }
        }
        let dropped = self.follow(&state.manifest, keeps_spare)?;
        state.is_settled = true;
        Ok(dropped)
    }

    /// Gives staged files their final names, and drops old files of the log.
    fn follow(&self, guarded: &Guarded<Manifest>, keeps_spare: bool) -> io::Result<Dropped> {
        let (files, mut dropped) = (&self.files, Vec::new());
        let (system, names) = (files.system(), files.list()?);
        let [moves, _] = twice("the list of old files", |_| {
            io::Result::Ok(plan(guarded.unchecked(), files.path(), &names, keeps_spare))
        })?;
        // Both plans come from the same copy, so it must still be intact after them.
        let manifest = guarded.get()?;
        for Move {
            name,
            from,
            to,
            needs_sync,
        } in &moves
        {
            dropped.extend(system.open(to.as_ref().unwrap_or(from), Access::Write));
            match to {
                Some(to) => system.rename(from, to)?,
                // One flipped flag must not delete a file that only needs its final name.
                None if manifest.has_dropped(black_box(name)) => system.remove(from)?,
                None => return Err(Damaged("the name of a file").into()),
            }
            if *needs_sync {
                files.sync()?;
            }
        }
        files.sync()?;
        match files.list()?.iter().any(|name| is_due(manifest, name)) {
            true => Err(Damaged("the name of a file").into()),
            false => Ok(dropped),
        }
    }

    /// A file of the manifest that somebody has deleted. This does not wait for a change that is under way.
    pub(crate) fn missing_file(&self) -> Option<String> {
        let state = self
            .state
            .try_lock()
            .ok()
            .filter(|state| state.is_settled)?;
        let mut names = state.manifest.get().ok()?.files.keys();
        names
            .find(|name| matches!(found(self.files.metadata(name)), Ok(None)))
            .cloned()
    }

    /// Writes the manifest again if one of its copies is damaged, and returns whether it has. Fails if one of these files has
    /// been exchanged.
    pub(crate) fn check(&self, names: &[String]) -> io::Result<bool> {
        let state = self.lock()?;
        let manifest = state.manifest.get()?;
        for (name, checksum) in manifest
            .files
            .iter()
            .filter(|(name, _)| names.contains(name))
        {
            if checksum_of(&self.files, name, name)? != *checksum {
                return Err(io::Error::other(format!("`{name}`: {Foreign}")));
            }
        }
        match notes::has_copies(&self.files, MANIFEST, manifest) {
            true => Ok(false),
            false => notes::write(&self.files, MANIFEST, manifest).map(|()| true),
        }
    }
}

/// Renames a file, or deletes it if there is no `to`.
#[derive(PartialEq)]
struct Move<'n> {
    name: &'n str,
    from: PathBuf,
    to: Option<PathBuf>,
    /// Whether the new name must reach the disk before the next move.
    needs_sync: bool,
}

fn is_due(manifest: &Manifest, name: &str) -> bool {
    manifest.final_name(name).is_some() || manifest.has_dropped(name)
}

/// The moves that make a directory with these files follow the manifest.
fn plan<'n>(
    manifest: &Manifest,
    directory: &Path,
    names: &'n [String],
    keeps_spare: bool,
) -> Vec<Move<'n>> {
    let is_new_log = |name: &str| manifest.final_name(name).and_then(number_of).is_some();
    let mut due = Vec::from_iter(names.iter().filter(|name| is_due(manifest, name)));
    // The new file of the log goes first, because its version keeps earlier releases away from the others.
    due.sort_by_key(|name| (!is_new_log(name), number_of(name)));
    let moves = due.iter().map(|name| {
        let spare = (keeps_spare && Some(name) == due.last()).then_some(SPARE);
        Move {
            name,
            from: directory.join(name),
            to: manifest
                .final_name(name)
                .or(spare)
                .map(|it| directory.join(it)),
            needs_sync: is_new_log(name),
        }
    });
    moves.collect()
}
