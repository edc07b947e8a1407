//! A locked data directory that is being written. It keeps the manifest, and makes the files follow it.

use super::directory::own_files;
use super::files::{Files, UNFINISHED, found, free};
use super::manifest::{Manifest, STAGED, checksum_of};
use super::notes::{self, MANIFEST};
use super::room::Room;
use super::view::View;
use crate::system::{File, lock_patiently};
use pasc_host::disk::Disk;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::log::{Foreign, SPARE, number_of};
use std::io;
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
        let (room, manifest) = (Arc::new(Room::new(files)), &view.manifest);
        let volume = Volume {
            files: files.with_room(&room),
            room,
            state: Mutex::new(State {
                manifest: Guarded::new("the manifest", manifest.clone()),
                is_settled: true,
            }),
        };
        match manifest.exists() {
            true if notes::has_copies(files, MANIFEST, manifest) => {}
            true => notes::write(&volume.files, MANIFEST, manifest)?,
            false => notes::copies_of(MANIFEST)
                .try_for_each(|name| found(files.remove(&name)).map(drop))?,
        }
        files.sync()?;
        volume.follow(manifest, false)?;
        let mut leftovers = own_files(files)?
            .into_iter()
            .filter(|name| name.ends_with(UNFINISHED) || name.starts_with(STAGED));
        leftovers.try_for_each(|name| files.remove(&name))?;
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
        let dropped = self.follow(state.manifest.get()?, keeps_spare)?;
        state.is_settled = true;
        Ok(dropped)
    }

    /// Gives staged files their final names, and drops old files of the log.
    fn follow(&self, manifest: &Manifest, keeps_spare: bool) -> io::Result<Dropped> {
        let (files, mut dropped) = (&self.files, Vec::new());
        let is_due =
            |name: &String| manifest.final_name(name).is_some() || manifest.has_dropped(name);
        let mut names = Vec::from_iter(files.list()?.into_iter().filter(is_due));
        // The new file of the log goes first, because its version keeps earlier releases away from the others.
        names.sort_by_key(|name| {
            (
                manifest.final_name(name).and_then(number_of).is_none(),
                number_of(name),
            )
        });
        for name in &names {
            let target = manifest
                .final_name(name)
                .or((keeps_spare && Some(name) == names.last()).then_some(SPARE));
            dropped.extend(files.writable(target.unwrap_or(name)));
            match target {
                Some(target) => files
                    .system()
                    .rename(&files.path().join(name), &files.path().join(target))?,
                None => files.remove(name)?,
            }
            if target.and_then(number_of).is_some() {
                files.sync()?;
            }
        }
        files.sync()?;
        match files.list()?.iter().any(is_due) {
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
